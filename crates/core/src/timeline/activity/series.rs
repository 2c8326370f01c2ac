//! Decides which occurrences of an error belong together. A *series* ends at a pause in which the error, at its usual
//! rate, would have occurred many times.

use std::time::Duration;

use super::counts::{Second, total};
use super::logged_error::ErrorSign;
use super::{Activity, Period};
use crate::time::Time;
use crate::timeline::limits::{END_OF_SERIES, SAME_ONSET, SETTLED};

/// How many times longer than usual a pause must be to end a series.
const UNUSUAL: u8 = 10;

impl Activity {
    /// Iterates over the pauses between consecutive entries of `seconds`, counting only the time for which the log was
    /// read.
    pub(super) fn gaps(&self, seconds: &[Second]) -> impl Iterator<Item = Duration> {
        pauses(seconds).map(|pause| self.covered(pause))
    }

    /// Returns the occurrences of an error since the last pause that ended a series.
    ///
    /// Errors often come in bursts, so an unusual pause must also be long. A shorter pause is enough if the same paths
    /// were served meanwhile, or if one of the `restarts` lies within it.
    pub(super) fn latest_series<'a>(&self, sign: &ErrorSign, errors: &'a [Second], restarts: &[Time]) -> &'a [Second] {
        let successes = self.counts_of(|event| sign.has_route_of(event) && !sign.is(event));
        let served = |pause: Period| total(successes.within(pause));
        let unusual_time = median(self.gaps(errors)) * u32::from(UNUSUAL);
        let unusual_count = (median(pauses(errors).map(served)) + 1) * usize::from(UNUSUAL);
        let is_end = |pause: Period| {
            let has_restart = restarts.iter().any(|at| (pause.from..pause.to).contains(at));
            let length = self.covered(pause);
            length > unusual_time.max(if has_restart { SETTLED } else { END_OF_SERIES })
                || (length > SAME_ONSET && served(pause) >= unusual_count)
        };
        &errors[pauses(errors).rposition(is_end).map_or(0, |at| at + 1)..]
    }
}

fn pauses(seconds: &[Second]) -> impl DoubleEndedIterator<Item = Period> + ExactSizeIterator {
    seconds.array_windows().map(|[last, next]| Period { from: last.at, to: next.at })
}

fn median<T: Copy + Default + Ord>(values: impl Iterator<Item = T>) -> T {
    let mut sorted: Vec<T> = values.collect();
    sorted.sort_unstable();
    sorted.get(sorted.len().saturating_sub(1) / 2).copied().unwrap_or_default()
}
