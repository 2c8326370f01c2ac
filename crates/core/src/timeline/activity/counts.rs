//! Counts how often an event happened in each second.

use std::time::Duration;

use crate::time::Time;

/// A span of time that includes both `from` and `to`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Period {
    pub from: Time,
    pub to: Time,
}

impl Period {
    pub(super) const ALWAYS: Self = Self { from: Time(i64::MIN / 2), to: Time(i64::MAX / 2) };

    pub(crate) fn since(from: Time) -> Self {
        Self { from, ..Self::ALWAYS }
    }

    pub(crate) fn before(time: Time) -> Self {
        Self { to: Time(time.0 - 1), ..Self::ALWAYS }
    }

    pub(crate) fn ending(to: Time, length: Duration) -> Self {
        Self { from: to.before(length), to }
    }

    pub(super) fn second_of(time: Time) -> Self {
        let from = start_of_second(time);
        Self { from, to: Time(from.0 + 999) }
    }

    pub(crate) fn overlap(self, other: Self) -> Duration {
        self.to.min(other.to).since(self.from.max(other.from))
    }
}

pub(super) fn start_of_second(time: Time) -> Time {
    Time(time.0 - time.0.rem_euclid(1000))
}

/// How often something, such as a request or an error, was logged within one second.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Second {
    /// The time of the first occurrence within the second.
    pub at: Time,
    pub count: usize,
}

pub(super) fn total(seconds: &[Second]) -> usize {
    seconds.iter().map(|second| second.count).sum()
}

/// The seconds in which an event happened, oldest first.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Counts(Vec<Second>);

impl Counts {
    pub fn sum<'a>(all: impl IntoIterator<Item = &'a Self>) -> Self {
        let mut seconds: Vec<Second> = all.into_iter().flat_map(Self::all).copied().collect();
        seconds.sort_by_key(|second| second.at);
        seconds.dedup_by(|next, kept| {
            let is_same = start_of_second(next.at) == start_of_second(kept.at);
            kept.count += if is_same { next.count } else { 0 };
            is_same
        });
        Self(seconds)
    }

    pub fn count(&mut self, at: Time) {
        let place = self.0.partition_point(|second| second.at < start_of_second(at));
        match self.0.get_mut(place).filter(|second| start_of_second(second.at) == start_of_second(at)) {
            Some(second) => second.count += 1,
            None => self.0.insert(place, Second { at, count: 1 }),
        }
    }

    pub fn all(&self) -> &[Second] {
        &self.0
    }

    pub fn within(&self, period: Period) -> &[Second] {
        let rest = &self.0[self.0.partition_point(|second| second.at < period.from)..];
        &rest[..rest.partition_point(|second| second.at <= period.to)]
    }

    pub fn forget(&mut self, period: Period) {
        self.0.retain(|second| second.at < period.from || second.at > period.to);
    }
}
