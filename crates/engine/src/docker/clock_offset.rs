//! Times of other machines on this machine's clock.
//!
//! Every age on the screen is a difference of two times. The swarm's leader writes those of all objects, a node that of a
//! task's state (swarmkit, `manager/state/store` and `agent/exec`), and this machine's clock may disagree with both.
//!
//! Any manager answers, and only its own clock is known at once. So its time counts until the leader's is known, from
//! events: they have the time at which the leader wrote the object, and arrive a moment later.

use std::sync::Mutex;

use crate::lock;
use pinnace_core::swarm::TaskState;
use pinnace_core::time::{ClockOffset, SwarmTime, Time};

/// The least difference between two clocks that is corrected, in milliseconds: an HTTP date has whole seconds only, and
/// its answer was on its way for a while.
const LEAST: i64 = 5_000;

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

    pub(super) fn get(&self) -> ClockOffset {
        ClockOffset(lock(&self.0).offset)
    }
}

/// Returns the time at which a task entered its state, by the leader's clock as far as possible. The node's clock says
/// it; if that is not between the task's creation and its last write, the node's clock is wrong.
pub(super) fn entered(
    state: &TaskState,
    by_node: Option<SwarmTime>,
    created: Option<SwarmTime>,
    written: Option<SwarmTime>,
) -> Option<SwarmTime> {
    match (by_node, created, written) {
        (Some(at), Some(created), Some(written)) if created <= written && !(created..=written).contains(&at) => {
            // A running task was written last when it started. The end of another one is not known: a life that is too
            // long would prove a run that never was.
            Some(if *state == TaskState::Running || at > written { written } else { created })
        }
        _ => by_node,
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

    #[test]
    fn a_node_whose_clock_is_off_does_not_lengthen_a_run() {
        let (created, written) = (Some(swarm(1_000)), Some(swarm(5_000)));
        for (state, by_node, at) in [
            (TaskState::Running, 4_900, 4_900),
            // Three hours behind, and three hours ahead.
            (TaskState::Running, -10_795_100, 5_000),
            (TaskState::Running, 10_804_900, 5_000),
            (TaskState::Failed, -10_795_100, 1_000),
            (TaskState::Failed, 10_804_900, 5_000),
        ] {
            assert_eq!(entered(&state, Some(swarm(by_node)), created, written), Some(swarm(at)), "{state} {by_node}");
        }
        assert_eq!(entered(&TaskState::Running, Some(swarm(7)), None, None), Some(swarm(7)));
    }
}
