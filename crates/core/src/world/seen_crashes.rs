//! The crashes that were seen in the last hour. The engine forgets tasks, five a slot, so a crash loop soon outruns its
//! history.

use std::collections::BTreeMap;
use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};
use std::time::Duration;

use crate::swarm::id::ServiceId;
use crate::swarm::{CrashCount, LONG_RUN, Service, Task, has_crashed, tasks_by_slot};
use crate::time::Time;

const MINUTE: i64 = 60_000;
const HOUR: i64 = 60 * MINUTE;
/// The minutes for which a counted task is remembered after it left the history.
const KEPT: i64 = 10;

/// The crashes seen of each service, by its id.
#[derive(Clone, Debug, Default)]
pub(super) struct SeenCrashes(BTreeMap<ServiceId, ServiceCrashes>);

/// The crashes of one service, whatever image its tasks had: an update or a rollback takes none of them back.
#[derive(Clone, Debug, Default)]
struct ServiceCrashes {
    /// The tasks of the newest history, by their [`fingerprint`], sorted.
    known: Box<[u64]>,
    /// The crashed tasks that are counted, each with the minute when it was last in the history. While an engine starts, its
    /// tasks can be missing there for a moment.
    counted: BTreeMap<u64, i64>,
    /// The number of crashes in each minute since the epoch.
    by_minute: BTreeMap<i64, u64>,
    /// The time since which no crash can be missing.
    complete_since: Time,
    /// The newest crash before its last update.
    before_update: Option<Box<Task>>,
}

/// Returns a hash of a task's id, which takes a ninth of its memory.
fn fingerprint(task: &Task) -> u64 {
    BuildHasherDefault::<DefaultHasher>::new().hash_one(&task.id)
}

impl super::World {
    /// Returns a task that crashed shortly before an update, also if the engine has since forgotten it. The end of a long
    /// run does not count: it may have been the only one.
    pub(crate) fn crash_just_before(&self, service: &Service, update: Time) -> Option<&Task> {
        let remembered = self.crashes.0.get(&service.id).and_then(|seen| seen.before_update.as_deref());
        let shortly = Duration::from_secs(20) + service.restart_delay;
        let mut crashed = self.tasks(&service.id).iter().filter(|task| has_crashed(service, task)).chain(remembered);
        crashed.find(|task| {
            task.lifetime() < LONG_RUN && task.since.is_some_and(|at| at < update && update.since(at) < shortly)
        })
    }
}

impl SeenCrashes {
    /// Counts what is new in a service's task history.
    pub(super) fn learn(&mut self, service: &Service, tasks: &[Task], now: Time) {
        let crashes: Vec<&Task> = tasks.iter().filter(|task| has_crashed(service, task)).collect();
        if crashes.is_empty() && !self.0.contains_key(&service.id) {
            return;
        }
        let seen = self.0.entry(service.id.clone()).or_default();
        for tasks in tasks_by_slot(service, tasks) {
            // The engine removes the oldest first: if one that was known is still there, no newer one is missing.
            let is_whole = tasks.iter().any(|task| seen.known.binary_search(&fingerprint(task)).is_ok());
            let oldest = tasks.iter().filter_map(|task| task.created).min().filter(|_| !is_whole);
            seen.complete_since = seen.complete_since.max(oldest.unwrap_or_default());
        }
        for crash in crashes {
            if crash.since < service.last_update()
                && seen.before_update.as_ref().is_none_or(|known| known.since < crash.since)
            {
                seen.before_update = Some(Box::new(crash.clone()));
            }
            if seen.counted.insert(fingerprint(crash), now.0 / MINUTE).is_none() {
                let at = crash.since.or(crash.created).unwrap_or(now);
                *seen.by_minute.entry(at.0 / MINUTE).or_default() += 1;
            }
        }
        seen.counted.retain(|_, minute| *minute >= now.0 / MINUTE - KEPT);
        seen.known = tasks.iter().map(fingerprint).collect();
        seen.known.sort_unstable();
        seen.by_minute.retain(|minute, _| *minute >= (now.0 - HOUR) / MINUTE);
        if seen.by_minute.is_empty() && seen.counted.is_empty() {
            self.forget(&service.id);
        }
    }

    /// Returns the crashes of a service in the last hour; `None` if none was seen.
    pub(super) fn last_hour(&self, service: &ServiceId, now: Time) -> Option<CrashCount> {
        let seen = self.0.get(service)?;
        let since = now.0 - HOUR;
        let count = seen.by_minute.range(since / MINUTE..).map(|(_, count)| count).sum();
        Some(CrashCount { count, is_complete: seen.complete_since.0 <= since })
    }

    /// Removes a service.
    pub(super) fn forget(&mut self, service: &ServiceId) {
        self.0.remove(service);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;
    use crate::swarm::TaskState;
    use crate::world::{Observation, World};

    const EVERY: i64 = 30;

    /// Returns the five tasks that the engine still knows when the crash with this number just happened.
    fn history(service: &Service, newest: i64) -> Vec<Task> {
        let crash = |nth: i64| {
            let at = Time(sample::NOW.0 + nth * EVERY * 1000);
            Task {
                desired: TaskState::Shutdown,
                created: Some(Time(at.0 - EVERY * 1000)),
                since: Some(at),
                ..sample::task(&format!("t{nth}"), service, "a", TaskState::Failed, 0)
            }
        };
        ((newest - 4).max(0)..=newest).map(crash).collect()
    }

    /// Returns the count after the histories at these crashes were read.
    fn counted(read: impl Iterator<Item = i64>) -> CrashCount {
        let service = sample::service("web", "r/web:1");
        let mut world = World::default();
        world.apply(Observation::Services(vec![service.clone()]), sample::NOW);
        for newest in read {
            let now = Time(sample::NOW.0 + newest * EVERY * 1000 + 500);
            world.apply(Observation::Tasks { service: service.id.clone(), tasks: history(&service, newest) }, now);
        }
        world.health(&service.id).unwrap().crashes.as_ref().unwrap().last_hour
    }

    #[test]
    fn a_loop_is_counted_beyond_what_the_engine_remembers() {
        let count = |count, is_complete| CrashCount { count, is_complete };
        assert_eq!(counted([40].into_iter()), count(5, false), "one look knows five");
        assert_eq!(counted((0..=40).step_by(4)), count(41, false), "watched, but not for an hour");
        assert_eq!(counted((0..=200).step_by(4)), count(121, true), "watched throughout");
        assert_eq!(counted((0..=200).step_by(20)), count(31, false), "most of them were missed");
    }

    #[test]
    fn a_task_that_was_missing_for_a_moment_counts_once() {
        let service = sample::service("web", "r/web:1");
        let mut log = SeenCrashes::default();
        let all = history(&service, 4);
        for tasks in [&all[..], &all[3..], &all[..]] {
            log.learn(&service, tasks, sample::NOW);
        }
        assert_eq!(log.last_hour(&service.id, sample::NOW).unwrap().count, 5);
    }

    #[test]
    fn an_update_takes_no_crash_back() {
        let (old, new) = (sample::service("web", "r/web:1"), sample::service("web", "r/web:2"));
        let mut log = SeenCrashes::default();
        log.learn(&old, &history(&old, 4), sample::NOW);
        let mut tasks = history(&old, 4);
        tasks.extend(history(&new, 5).pop());
        log.learn(&new, &tasks, sample::NOW);
        let last_hour = |log: &SeenCrashes| log.last_hour(&new.id, sample::NOW).unwrap();
        assert_eq!(last_hour(&log), CrashCount { count: 6, is_complete: false });
        // A console that starts now finds an older task, and cannot know what was before it.
        let mut other = SeenCrashes::default();
        other.learn(&new, &tasks[4..], sample::NOW);
        assert_eq!(last_hour(&other), CrashCount { count: 2, is_complete: false });
        // Tasks that run well replace the crashed ones in the engine's history.
        let well = sample::task("well", &new, "a", TaskState::Running, 5);
        log.learn(&new, &[well], sample::NOW);
        assert_eq!(last_hour(&log).count, 6);
    }
}
