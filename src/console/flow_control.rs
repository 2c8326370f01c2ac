//! Limits how much output may be in flight to the terminal.
//!
//! Over SSH, buffers accept each frame immediately, and can hold seconds of output on a slow connection. Only the
//! terminal knows what has arrived. Each frame therefore ends with a status query, which the terminal answers once it
//! has processed the frame.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

/// The status query (DSR 5) that ends a frame.
pub const QUERY: &[u8] = b"\x1b[5n";
/// The terminal's answer to the status query.
pub const ANSWER: &[u8] = b"\x1b[0n";

/// The longest time that a frame should be queued behind earlier frames.
const QUEUE: Duration = Duration::from_millis(100);
/// The time after which an answer counts as lost. Even a full screen over a very slow connection takes less.
const LOST: Duration = Duration::from_secs(10);
/// The size in bytes up to which a frame's transmission time is negligible compared with the connection's latency.
const SMALL: usize = 1200;
/// The initial limit on the bytes in flight, before the connection has been measured. This is half a second on a very
/// slow connection.
const START: usize = 4096;

/// Tracks the frames that the terminal has not acknowledged yet, and limits the bytes in flight.
#[derive(Debug)]
pub struct FlowControl {
    unanswered: VecDeque<SentFrame>,
    in_flight: usize,
    /// No further frame is sent while at least this many bytes are in flight.
    window: usize,
    /// The round-trip time of a frame that is not queued behind others. `None` until the terminal first answers.
    round_trip: Option<Duration>,
}

#[derive(Debug)]
struct SentFrame {
    at: Instant,
    bytes: usize,
    /// The bytes in flight when this frame was sent, including the frame itself.
    in_flight: usize,
}

impl Default for FlowControl {
    fn default() -> Self {
        Self { unanswered: VecDeque::new(), in_flight: 0, window: START, round_trip: None }
    }
}

impl FlowControl {
    /// Records that a frame of `bytes` bytes was sent, ending with a status query.
    pub fn sent(&mut self, bytes: usize, now: Instant) {
        if self.is_lost(now) {
            self.forget();
        }
        self.in_flight += bytes;
        self.unanswered.push_back(SentFrame { at: now, bytes, in_flight: self.in_flight });
    }

    /// Records the terminal's answer to the oldest frame, and adapts the limit on bytes in flight to the measured
    /// delay.
    pub fn answered(&mut self, now: Instant) {
        let Some(frame) = self.unanswered.pop_front() else { return };
        self.in_flight -= frame.bytes;
        let took = now.duration_since(frame.at).max(Duration::from_micros(1));
        let is_alone = frame.in_flight == frame.bytes && frame.bytes <= SMALL;
        let round_trip = self.round_trip.filter(|least| *least < took && !is_alone).unwrap_or(took);
        self.round_trip = Some(round_trip);
        // All bytes that were in flight were delivered within `took`, which gives the throughput.
        let longest = round_trip + QUEUE;
        let fits = frame.in_flight as u128 * longest.as_micros() / took.as_micros();
        let fits = usize::try_from(fits).unwrap_or(usize::MAX);
        // A quick answer never shrinks the window, because a small frame says nothing about the capacity.
        self.window = if took > longest { fits } else { fits.max(self.window) };
    }

    /// True if the next frame may be sent. A terminal that has never answered a status query is not throttled.
    pub fn is_open(&self, now: Instant) -> bool {
        self.round_trip.is_none() || self.in_flight == 0 || self.in_flight < self.window || self.is_lost(now)
    }

    /// True if a status query is still unanswered, on a terminal that is known to answer such queries.
    pub fn awaits_answer(&self) -> bool {
        self.round_trip.is_some() && !self.unanswered.is_empty()
    }

    /// Stops waiting for the frames in flight. Another program that had the terminal may have consumed their answers.
    pub fn forget(&mut self) {
        self.unanswered.clear();
        self.in_flight = 0;
    }

    fn is_lost(&self, now: Instant) -> bool {
        self.unanswered.front().is_some_and(|oldest| now.duration_since(oldest.at) > LOST)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A simulated connection. `round_trip` is in milliseconds, and `rate` is in bytes per millisecond.
    struct Line {
        round_trip: u64,
        rate: u64,
        /// The time at which the connection will have transmitted all frames sent so far.
        free: u64,
        answers: VecDeque<u64>,
    }

    /// Simulates holding a key for ten seconds, with a 500-byte frame for each repeat unless the connection is full.
    /// Returns the number of frames, and the longest time that a frame was queued.
    fn hold_key(line: &mut Line, gives_answers: bool) -> (usize, u64) {
        let (begun, mut flow) = (Instant::now(), FlowControl::default());
        let (mut frames, mut longest, mut is_behind) = (0, 0, false);
        for now in 0..10_000 {
            let at = begun + Duration::from_millis(now);
            while line.answers.front().is_some_and(|answer| *answer <= now) {
                line.answers.pop_front();
                flow.answered(at);
            }
            is_behind |= now % 33 == 0;
            if is_behind && flow.is_open(at) {
                longest = longest.max(line.free.saturating_sub(now));
                line.free = line.free.max(now) + 500 / line.rate;
                if gives_answers {
                    line.answers.push_back(line.free + line.round_trip);
                }
                flow.sent(500, at);
                (is_behind, frames) = (false, frames + 1);
            }
        }
        (frames, longest)
    }

    #[test]
    fn a_slow_line_gets_as_many_frames_as_it_takes() {
        let slow = || Line { round_trip: 400, rate: 8, free: 0, answers: VecDeque::new() };
        let (frames, longest) = hold_key(&mut slow(), true);
        assert!(longest <= 500, "a frame waited {longest} ms for others");
        assert!(frames >= 120, "{frames} frames, and the line could take 160");
        let (frames, _) = hold_key(&mut slow(), false);
        assert_eq!(frames, 304, "without answers nothing is known of the line");
    }

    #[test]
    fn a_fast_line_gets_every_frame() {
        for round_trip in [1, 40, 200] {
            let mut fast = Line { round_trip, rate: 500, free: 0, answers: VecDeque::new() };
            assert_eq!(hold_key(&mut fast, true).0, 304, "{round_trip} ms");
        }
    }

    #[test]
    fn a_lost_answer_does_not_stop_the_screen() {
        let (begun, mut flow) = (Instant::now(), FlowControl::default());
        flow.sent(10, begun);
        flow.answered(begun + Duration::from_millis(1));
        flow.sent(100_000, begun);
        assert!(!flow.is_open(begun + Duration::from_secs(1)));
        assert!(flow.is_open(begun + Duration::from_secs(11)));
    }
}
