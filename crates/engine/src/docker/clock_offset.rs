//! Estimates how far the swarm leader's clock is from this machine's.
//!
//! The leader timestamps all swarm objects (swarmkit, `manager/state/store`). If this machine's clock disagrees with
//! the leader's, every displayed age would be wrong. `node_clocks` handles the clocks of the other nodes.
//!
//! The connected manager may not be the leader, and at first only that manager's clock is known. It serves as the
//! estimate until events reveal the leader's clock: an event carries the time at which the leader wrote the object, and
//! arrives a moment later.

use std::sync::Mutex;

use crate::lock;
use pinnace_core::time::{ClockOffset, SwarmTime, Time};

/// The smallest clock difference that is corrected, in milliseconds. An HTTP date has only whole seconds, and the
/// response takes time to arrive.
pub(super) const LEAST: i64 = 5_000;

/// How far apart two events must arrive to confirm a clock offset, in milliseconds. A manager that was disconnected
/// receives minutes of old events at once.
const APART: i64 = 1_000;

/// The current estimate of how far the leader's clock is ahead of this machine's.
#[derive(Debug, Default)]
pub(super) struct LeaderClock(Mutex<LearnedOffset>);

#[derive(Debug, Default)]
struct LearnedOffset {
    /// How far the swarm's clock is ahead of this machine's, in milliseconds.
    offset: i64,
    /// True once events have confirmed the offset. Until then, the offset comes from the connected manager's clock.
    is_of_leader: bool,
    /// How far the connected manager's clock is ahead of the leader's, in milliseconds.
    manager_lead: i64,
    /// The offset that an earlier event suggested, and when that event arrived. A later event has to confirm the
    /// offset.
    last: Option<(i64, Time)>,
}

impl LearnedOffset {
    /// Changes the offset only if the new value is clearly different. Otherwise, the corrected timestamps of a task or
    /// service would shift a little each time they are read.
    fn set(&mut self, offset: i64) {
        if (offset - self.offset).abs() >= LEAST {
            self.offset = if offset.abs() < LEAST { 0 } else { offset };
        }
    }
}

impl LeaderClock {
    /// Estimates the offset from the connected manager's time, unless the leader's clock is already known.
    pub(super) fn learn(&self, theirs: SwarmTime, ours: Time) {
        let mut known = lock(&self.0);
        if !known.is_of_leader {
            known.set(ClockOffset::between(theirs, ours).0);
        }
    }

    /// Estimates the offset from an event's timestamp and its time of arrival. The estimate is used once two events
    /// agree.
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

    /// Sets how far the connected manager's clock is ahead of the leader's, in milliseconds.
    pub(super) fn set_manager_lead(&self, lead: i64) {
        lock(&self.0).manager_lead = lead;
    }

    /// Returns the milliseconds that [`Self::get`] subtracts because the connected manager's clock is ahead of the
    /// leader's. Zero once events have revealed the leader's own clock.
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
        // The manager was disconnected, and receives five minutes of events at once.
        for late in [300, 240, 20] {
            offset.hear(swarm(-late * 1000), Time(late));
        }
        assert_eq!(offset.get().0, 3 * hour);
        offset.hear(swarm(9_900), Time(10_000));
        offset.hear(swarm(12_800), Time(13_000));
        assert_eq!(offset.get().0, 0);
        offset.learn(swarm(3 * hour), Time(20_000));
        assert_eq!(offset.get().0, 0);
        // A new leader is elected, whose clock is an hour behind.
        offset.hear(swarm(30_000 - hour), Time(30_100));
        offset.hear(swarm(32_000 - hour), Time(32_100));
        assert_eq!(offset.get().0, -hour - 100);
    }
}
