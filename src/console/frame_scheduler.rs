//! The schedule of frames: news are drawn at intervals, and the first list and the answer to a key at once.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

/// The minimum average interval between frames.
const FRAME: Duration = Duration::from_millis(50);
/// The number of frames that may be drawn without that interval.
const AT_ONCE: usize = 5;
/// The longest poll interval while the terminal has not taken the last frame.
const BEHIND: Duration = Duration::from_millis(20);

/// The schedule of frames.
pub(super) struct FrameScheduler {
    /// Set if the screen is older than the state.
    pub(super) dirty: bool,
    /// Set if the next frame shows the effect of a key.
    pub(super) answers_key: bool,
    /// The times of the last frames, the oldest first; at most `AT_ONCE`.
    last: VecDeque<Instant>,
    list: ListStage,
}

#[derive(Clone, Copy, PartialEq, PartialOrd)]
pub(super) enum ListStage {
    Absent,
    Checking,
    Checked,
}

impl FrameScheduler {
    /// Returns the schedule of a console that has drawn nothing yet.
    pub(super) fn new() -> Self {
        Self { dirty: true, answers_key: false, last: VecDeque::new(), list: ListStage::Absent }
    }

    /// Notes whether there is a list of services to show, and whether their tasks are still being read.
    ///
    /// The frames before the list, and before the checked one, do not count: the smaller answers that overtake it would use up those that need no
    /// interval.
    pub(super) fn note_list(&mut self, list: ListStage) {
        if list > self.list {
            // The newest stays, as it tells how soon the terminal will be ready.
            self.last.drain(..self.last.len().saturating_sub(1));
        }
        self.list = list;
    }

    /// Returns the time until the next frame may be drawn; [`Duration::MAX`] if nothing changed.
    ///
    /// A few frames may follow each other at once, so that data which arrives piece by piece after the first list,
    /// as the first tasks do, appears without delay. Over any longer time the interval between frames is kept, except
    /// for keys: nobody presses many, and a held key would stutter.
    pub(super) fn wait(&self, is_ready: bool) -> Duration {
        match (self.dirty, is_ready) {
            (false, _) => Duration::MAX,
            // A terminal nearby has taken the frame within moments.
            (true, false) => self.last.back().map_or(BEHIND, Instant::elapsed).clamp(BEHIND / 40, BEHIND),
            (true, true) if self.answers_key || self.last.len() < AT_ONCE => Duration::ZERO,
            (true, true) => {
                let room = FRAME * u32::try_from(AT_ONCE).unwrap_or(1);
                self.last.front().map_or(Duration::ZERO, |oldest| room.saturating_sub(oldest.elapsed()))
            }
        }
    }

    /// Returns whether a frame has to be drawn now.
    pub(super) fn is_due(&self, is_ready: bool) -> bool {
        self.dirty && self.wait(is_ready).is_zero()
    }

    /// Records that a frame was drawn.
    pub(super) fn drawn(&mut self) {
        self.dirty = false;
        self.answers_key = false;
        self.last.push_back(Instant::now());
        if self.last.len() > AT_ONCE {
            self.last.pop_front();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_held_key_does_not_wait_for_the_next_frame_and_news_do() {
        let mut frames = FrameScheduler::new();
        let mut drawn = |answers_key: bool| {
            (frames.dirty, frames.answers_key) = (true, answers_key);
            let is_due = frames.is_due(true);
            if is_due {
                frames.drawn();
            }
            assert!(!frames.is_due(false), "the terminal has not taken the last frame");
            is_due
        };
        assert!((0..30).all(|_| drawn(true)));
        assert!(!(0..30).any(|_| drawn(false)), "frames of news keep their interval");
    }

    #[test]
    fn the_first_list_does_not_wait_for_the_frames_before_it() {
        // Frames in the future do not age while the test runs.
        let used_up = VecDeque::from([Instant::now() + Duration::from_secs(1000); AT_ONCE]);
        let mut frames = FrameScheduler { last: used_up.clone(), ..FrameScheduler::new() };
        frames.note_list(ListStage::Absent);
        assert!(!frames.is_due(true));

        frames.note_list(ListStage::Checking);
        assert!(frames.is_due(true));
        assert!(!frames.is_due(false), "the terminal has not taken the last frame");

        frames.last = used_up;
        frames.note_list(ListStage::Checking);
        assert!(!frames.is_due(true), "later lists keep the interval");
    }
}
