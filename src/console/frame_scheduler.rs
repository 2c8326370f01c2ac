//! Decides when to draw a frame. Background updates are rate-limited, but the first service list and the response to a
//! key are drawn immediately.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

/// The minimum average interval between frames.
const FRAME: Duration = Duration::from_millis(50);
/// The number of frames that may be drawn in quick succession, without waiting for `FRAME` between them.
const AT_ONCE: usize = 5;
/// The longest polling interval while the terminal has not yet accepted the previous frame.
const BEHIND: Duration = Duration::from_millis(20);

pub(super) struct FrameScheduler {
    /// True if the state has changed since the last frame.
    pub(super) dirty: bool,
    /// True if the next frame responds to a key press, and so must not be delayed.
    pub(super) answers_key: bool,
    /// The times of the last `AT_ONCE` frames, oldest first.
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
    pub(super) fn new() -> Self {
        Self { dirty: true, answers_key: false, last: VecDeque::new(), list: ListStage::Absent }
    }

    /// Records how far the service list has loaded, and returns true if the list has reached a later stage.
    ///
    /// Each new stage permits another burst of frames. Otherwise, the smaller responses that arrive first would use up
    /// the burst, and delay the frame that shows the list.
    pub(super) fn note_list(&mut self, list: ListStage) -> bool {
        let is_later = list > self.list;
        if is_later {
            // Keep the newest time, which `wait` uses to estimate when the terminal will be ready.
            self.last.drain(..self.last.len().saturating_sub(1));
        }
        self.list = list;
        is_later
    }

    /// Returns the time until the next frame may be drawn, or [`Duration::MAX`] if nothing has changed.
    ///
    /// A short burst of frames is allowed, so that data that arrives in pieces, such as the first tasks, appears
    /// without delay. Over longer periods, the minimum interval applies. Keys are exempt, because they are rare, and a
    /// held key would otherwise stutter.
    pub(super) fn wait(&self, is_ready: bool) -> Duration {
        match (self.dirty, is_ready) {
            (false, _) => Duration::MAX,
            // A local terminal accepts a frame almost immediately, so poll quickly at first.
            (true, false) => self.last.back().map_or(BEHIND, Instant::elapsed).clamp(BEHIND / 40, BEHIND),
            (true, true) if self.answers_key || self.last.len() < AT_ONCE => Duration::ZERO,
            (true, true) => {
                let room = FRAME * u32::try_from(AT_ONCE).unwrap_or(1);
                self.last.front().map_or(Duration::ZERO, |oldest| room.saturating_sub(oldest.elapsed()))
            }
        }
    }

    /// True if the state has changed and a frame may be drawn right now. `is_ready` says whether the terminal can
    /// accept a frame.
    pub(super) fn is_due(&self, is_ready: bool) -> bool {
        self.dirty && self.wait(is_ready).is_zero()
    }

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
        assert!(!frames.note_list(ListStage::Absent));
        assert!(!frames.is_due(true));

        assert!(frames.note_list(ListStage::Checking));
        assert!(frames.is_due(true));
        assert!(!frames.is_due(false), "the terminal has not taken the last frame");

        frames.last = used_up;
        assert!(!frames.note_list(ListStage::Checking));
        assert!(!frames.is_due(true), "later lists keep the interval");
    }
}
