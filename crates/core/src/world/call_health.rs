//! Tracks failed writes and slow responses of a cluster that is otherwise reachable.

use std::time::Duration;

use crate::time::Time;

/// A response that takes at least this long counts as slow.
const SLOW: Duration = Duration::from_secs(2);
/// A response that takes less than this counts as fast.
const FAST: Duration = Duration::from_secs(1);
/// A cluster counts as slow after this many consecutive slow responses. A single slow response may be chance.
const SLOW_ANSWERS: u32 = 2;
/// A cluster stops counting as slow after this many consecutive fast responses.
const FAST_ANSWERS: u32 = 3;

/// Whether the latest API calls to a cluster were slow, or failed to write.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CallHealth {
    /// The first write that the managers did not accept. Cleared once a later write is accepted.
    pub failed_write: Option<FailedWrite>,
    /// The current period of slow responses, if any.
    pub slow: Option<SlowAnswers>,
}

/// A write that the managers did not accept, because they did not respond in time or lost their leader.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FailedWrite {
    /// When the failed write was sent.
    pub since: Time,
    /// The engine's error, or a note that the engine did not respond.
    pub why: String,
}

/// A period in which the engine responds slowly.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SlowAnswers {
    /// The time at which the first slow call was sent.
    pub since: Time,
    /// The duration of the slowest call, rounded to whole seconds.
    pub seconds: u64,
}

/// Decides from response times whether a cluster is slow. The verdict changes only after several responses, so that the
/// display does not flicker.
#[derive(Clone, Debug, Default)]
pub struct AnswerTimes {
    slow: Option<SlowAnswers>,
    /// The number of consecutive slow responses, and the period that they span. A response that is not slow resets this
    /// to `None`.
    row: Option<(u32, SlowAnswers)>,
    fast: u32,
    /// When the last counted response arrived.
    counted: Option<Time>,
}

impl AnswerTimes {
    /// Records a response, and returns the current slow period, if any.
    ///
    /// Concurrent calls are slow for the same reason, so only the first response among them counts. This also keeps one
    /// large list among small ones from making the engine look slow.
    pub fn record(&mut self, sent: Time, answered: Time) -> Option<SlowAnswers> {
        if self.counted.is_some_and(|counted| sent < counted) {
            return self.slow;
        }
        self.counted = Some(answered);
        let took = answered.since(sent);
        self.fast = if took < FAST { self.fast + 1 } else { 0 };
        if took < SLOW {
            self.row = None;
        } else {
            let seconds = (took + Duration::from_millis(500)).as_secs();
            let (count, first) = self.row.unwrap_or((0, SlowAnswers { since: sent, seconds }));
            let row = (count + 1, SlowAnswers { seconds: first.seconds.max(seconds), ..first });
            self.row = Some(row);
            if row.0 >= SLOW_ANSWERS {
                let known = self.slow.unwrap_or(row.1);
                self.slow = Some(SlowAnswers { seconds: known.seconds.max(row.1.seconds), ..known });
            }
        }
        if self.fast >= FAST_ANSWERS {
            self.slow = None;
        }
        self.slow
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// When a call is sent, how long it takes, and the expected verdict: since when responses are slow, and how many
    /// seconds they take.
    type RecordedCall = (i64, i64, Option<(i64, u64)>);

    #[test]
    fn answers_are_slow_after_two_and_fast_after_three() {
        let slow = |since, seconds| Some((since, seconds));
        let table: [(&str, &[RecordedCall]); 7] = [
            ("one slow answer is chance", &[(0, 9_000, None), (10_000, 20, None), (20_000, 9_000, None)]),
            ("two are slow", &[(0, 2_000, None), (5_000, 4_400, slow(0, 4)), (10_000, 3_000, slow(0, 4))]),
            ("calls at the same time count once", &[(0, 3_000, None), (10, 3_000, None), (20, 9_000, None)]),
            (
                "a long list beside fast answers",
                &[(0, 20, None), (1, 5_000, None), (6_000, 20, None), (6_001, 5_000, None)],
            ),
            (
                "it ends after three fast answers",
                &[
                    (0, 3_000, None),
                    (5_000, 3_000, slow(0, 3)),
                    (10_000, 20, slow(0, 3)),
                    (11_000, 1_500, slow(0, 3)),
                    (15_000, 20, slow(0, 3)),
                    (16_000, 20, slow(0, 3)),
                    (17_000, 20, None),
                    (18_000, 3_000, None),
                ],
            ),
            (
                "an answer between fast and slow is no proof",
                &[(0, 3_000, None), (5_000, 1_500, None), (10_000, 3_000, None)],
            ),
            (
                "a later time of slow answers has its own start",
                &[(0, 3_000, None), (5_000, 20, None), (10_000, 2_600, None), (15_000, 2_000, slow(10_000, 3))],
            ),
        ];
        for (name, calls) in table {
            let mut times = AnswerTimes::default();
            for (sent, took, said) in calls {
                let slow = times.record(Time(*sent), Time(sent + took));
                assert_eq!(slow.map(|slow| (slow.since.0, slow.seconds)), *said, "{name}: at {sent}");
            }
        }
    }
}
