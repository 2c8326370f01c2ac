//! The leader's clock, compared with this machine's.
//!
//! Every age on the screen is a difference of two times. The swarm's leader writes those of all objects (swarmkit,
//! `manager/state/store`), and this machine's clock may disagree with it. The clocks of the other nodes are in `node_clocks`.
//!
//! Any manager answers, and only its own clock is known at once. So its time counts until the leader's is known, from
//! events: they have the time at which the leader wrote the object, and arrive a moment later.

use std::sync::Mutex;

use crate::lock;
use pinnace_core::time::{ClockOffset, SwarmTime, Time};

/// The least difference between two clocks that is corrected, in milliseconds: an HTTP date has whole seconds only, and
/// its answer was on its way for a while.
pub(super) const LEAST: i64 = 5_000;

/// The least time between two events that confirm each other, in milliseconds: a manager that was cut off gets those of
/// minutes at once.
const APART: i64 = 1_000;

/// How far the leader's clock is ahead of this machine's, as far as it is known.
#[derive(Debug, Default)]
pub(super) struct LeaderClock(Mutex<LearnedOffset>);

#[derive(Debug, Default)]
struct LearnedOffset {
    /// The offset in milliseconds.
    offset: i64,
    /// Set once the leader's clock is known.
    is_of_leader: bool,
    /// How far the answering manager's clock is ahead of the leader's, in milliseconds.
    manager_lead: i64,
    /// The offset that the last event showed, and the time of its arrival.
    last: Option<(i64, Time)>,
}

impl LearnedOffset {
    /// Changes the offset if it is clearly another one, so that objects that are read again have the same times.
    fn set(&mut self, offset: i64) {
        if (offset - self.offset).abs() >= LEAST {
            self.offset = if offset.abs() < LEAST { 0 } else { offset };
        }
    }
}

impl LeaderClock {
    /// Compares the time of the manager that answers with this machine's.
    pub(super) fn learn(&self, theirs: SwarmTime, ours: Time) {
        let mut known = lock(&self.0);
        if !known.is_of_leader {
            known.set(ClockOffset::between(theirs, ours).0);
        }
    }

    /// Compares the time at which the leader wrote an object with that at which its event arrived.
    pub(super) fn hear(&self, written: SwarmTime, arrived: Time) {
        let mut known = lock(&self.0);
        let offset = ClockOffset::between(written, arrived).0;
        match known.last {
            Some((last, at)) if (offset - last).abs() < LEAST => {
                if arrived.0 - at.0 >= APART {
                    known.is_of_leader = true;
                    known.set(offset);
                }
            }
            _ => known.last = Some((offset, arrived)),
        }
    }

    /// Sets how far the answering manager's clock is ahead of the leader's, in milliseconds.
    pub(super) fn set_manager_lead(&self, lead: i64) {
        lock(&self.0).manager_lead = lead;
    }

    /// Returns the part of that lead which [`Self::get`] subtracts: none, once events have shown the leader's own clock.
    pub(super) fn assumed_manager_lead(&self) -> i64 {
        let known = lock(&self.0);
        if known.is_of_leader { 0 } else { known.manager_lead }
    }

    pub(super) fn get(&self) -> ClockOffset {
        let lead = self.assumed_manager_lead();
        let offset = lock(&self.0).offset - lead;
        ClockOffset(if offset.abs() < LEAST { 0 } else { offset })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn swarm(millis: i64) -> SwarmTime {
        SwarmTime::from_millis(millis)
    }

    #[test]
    fn an_engine_whose_clock_is_off_is_corrected() {
        let offset = LeaderClock::default();
        let local = |at: i64| offset.get().to_local(swarm(at)).0;
        for (theirs, ours, ten_million) in [
            (1_000_900, 1_000_000, 10_000_000),
            (8_200_000, 1_000_000, 2_800_000),
            (8_203_000, 1_002_000, 2_800_000),
            (1_003_000, 1_004_000, 10_000_000),
        ] {
            offset.learn(swarm(theirs), Time(ours));
            assert_eq!(local(10_000_000), ten_million, "{theirs} {ours}");
        }
    }

    #[test]
    fn the_leaders_clock_counts_and_not_that_of_the_manager_that_answers() {
        let offset = LeaderClock::default();
        let hour = 3_600_000;
        offset.learn(swarm(3 * hour), Time(0));
        assert_eq!(offset.get().0, 3 * hour, "the leader's clock is not known");
        // The manager was cut off, and gets the events of five minutes at once.
        for late in [300, 240, 20] {
            offset.hear(swarm(-late * 1000), Time(late));
        }
        assert_eq!(offset.get().0, 3 * hour);
        offset.hear(swarm(9_900), Time(10_000));
        offset.hear(swarm(12_800), Time(13_000));
        assert_eq!(offset.get().0, 0);
        offset.learn(swarm(3 * hour), Time(20_000));
        assert_eq!(offset.get().0, 0);
        // Another manager leads now, whose clock is an hour behind.
        offset.hear(swarm(30_000 - hour), Time(30_100));
        offset.hear(swarm(32_000 - hour), Time(32_100));
        assert_eq!(offset.get().0, -hour - 100);
    }
}
