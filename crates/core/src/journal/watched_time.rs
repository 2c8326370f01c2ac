//! Tracks when this machine was watching a cluster. Events from the unwatched periods may be missing from the timeline.

use std::time::Duration;

use crate::time::Time;

/// A process that watches the cluster records a heartbeat once a minute. After this long without a heartbeat, the
/// process counts as ended.
const SILENT: Duration = Duration::from_secs(150);

/// A period in which a pinnace console or command was following the cluster's events.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct WatchedTime {
    pub from: Time,
    /// The end of the period. For a watcher that is still running or was killed, this is its last sign of life.
    pub until: Time,
    /// True if the watching process recorded its own exit. False if the process is still running, or was killed.
    pub is_ended: bool,
}

/// A period in which nothing on this machine watched the cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct UnwatchedTime {
    /// The start of the period, or `None` if no earlier watcher is known.
    pub from: Option<Time>,
    pub until: Time,
}

/// Returns the gaps between the watched periods up to `now`, oldest first. Even the shortest gap counts, because a
/// service can be removed within a second.
pub fn unwatched(mut watched: Vec<WatchedTime>, now: Time) -> Vec<UnwatchedTime> {
    // A time in the future means that the clock was ahead or has been set back, so the end of that period is unknown.
    watched.retain(|time| time.from <= now);
    for entry in &mut watched {
        if entry.until.since(now) >= SILENT {
            entry.until = entry.from;
        } else if !entry.is_ended && now.since(entry.until) < SILENT {
            // The watcher may still be running.
            entry.until = now;
        }
    }
    watched.sort();
    watched.push(WatchedTime { from: now, until: now, is_ended: false });
    let (mut gaps, mut covered) = (Vec::new(), None::<Time>);
    for entry in watched {
        if covered.is_none_or(|covered| entry.from > covered) {
            gaps.push(UnwatchedTime { from: covered, until: entry.from });
        }
        covered = covered.max(Some(entry.until));
    }
    gaps
}

#[cfg(test)]
mod tests {
    use super::*;

    fn minutes(count: i64) -> Time {
        Time(count * 60_000)
    }

    #[test]
    fn watchers_at_the_same_time_cover_each_other() {
        let watched = [(100, 130), (10, 40), (20, 90), (30, 35), (92, 95)];
        let watched =
            watched.map(|(from, until)| WatchedTime { from: minutes(from), until: minutes(until), is_ended: false });
        let gap = |from: Option<i64>, until| UnwatchedTime { from: from.map(minutes), until: minutes(until) };
        let gaps = unwatched(watched.into(), minutes(131));
        assert_eq!(gaps, [gap(None, 10), gap(Some(90), 92), gap(Some(95), 100)]);
        let gaps = unwatched(watched.into(), minutes(200));
        assert_eq!(gaps.last(), Some(&gap(Some(130), 200)), "nobody watches now");
        assert_eq!(unwatched(Vec::new(), minutes(5)), [gap(None, 5)]);
        let ahead = [(10, 500), (400, 500)];
        let ahead =
            ahead.map(|(from, until)| WatchedTime { from: minutes(from), until: minutes(until), is_ended: false });
        assert_eq!(unwatched(ahead.into(), minutes(100)), [gap(None, 10), gap(Some(10), 100)]);
    }

    #[test]
    fn a_short_time_without_a_watcher_is_a_gap_once_its_end_is_known() {
        let second = |count: i64| Time(count * 1000);
        let gaps = |is_ended, now| {
            let first = WatchedTime { from: second(0), until: second(100), is_ended };
            let next = WatchedTime { from: second(129), until: second(now), is_ended: false };
            unwatched(vec![first, next], second(now)).split_off(1)
        };
        let gap = [UnwatchedTime { from: Some(second(100)), until: second(129) }];
        assert_eq!(gaps(true, 130), gap);
        assert_eq!(gaps(false, 130), [], "it may still run");
        assert_eq!(gaps(false, 250), gap, "it was killed");
    }
}
