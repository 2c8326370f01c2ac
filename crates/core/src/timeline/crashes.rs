//! Statistics about a service's crashes: how many there were, how often they happened, and how the tasks ended.

use std::collections::BTreeSet;
use std::time::Duration;

use super::Timeline;
use super::limits::{RECENT, SETTLED};
use crate::swarm::HealthCheck;
use crate::swarm::reason::{Reason, exit_code, reports_out_of_memory};
use crate::text::size::memory;
use crate::time::{Time, span};

/// The most recent crashes of a service. A crash is a task of the current revision that ended on its own, although the
/// swarm wanted the task to keep running.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CrashSeries {
    /// The number of crashes in the ten minutes up to and including the newest crash.
    pub count: u64,
    /// The number of slots in which tasks crashed. For a global service, the number of nodes.
    pub places: u64,
    /// The duration of the series, from the start of the first crashed task to the last crash. The time before the
    /// first crash is capped at one interval between crashes, so that a task that ran well for a while does not stretch
    /// the series.
    pub within: Duration,
    /// The mean time between two crashes in the same slot. `None` for a single crash, or if the intervals vary widely.
    pub every: Option<Duration>,
    pub exits: BTreeSet<i64>,
    /// The engine's error for the newest crash. Empty for exit code 0.
    pub error: String,
    /// The memory limit of each task, in bytes. `None` if there is no limit.
    pub memory_limit: Option<u64>,
    /// True if the newest error, or the container of a crashed task, reports that memory ran out.
    pub is_out_of_memory: bool,
    /// The service's health check. It counts as disabled if the newest crashed task ended too early for the check to
    /// have stopped it.
    pub health_check: HealthCheck,
    /// The number of crashes in the last hour, of any revision.
    pub last_hour: CrashCount,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CrashCount {
    pub count: u64,
    /// True if no crash can have been missed. The engine keeps only five tasks per slot.
    pub is_complete: bool,
}

impl CrashSeries {
    /// Describes the series, such as `4 crashes in 2 min, about every 26 s, exit 3`.
    pub fn describe(&self) -> String {
        // A single interval is not enough to state a rate.
        let every = match self.every.filter(|_| self.count > self.places + 1).map(span) {
            None => String::new(),
            Some(every) if self.places == 1 => format!(", about every {every}"),
            Some(every) => format!(", about every {every} per task"),
        };
        format!("{}{every}{}", self.counted(), self.exit())
    }

    /// Describes the series without the interval, such as `4 crashes in 2 min, exit 3`. If the engine killed the
    /// container, the cause is shown instead of the exit code.
    pub fn brief(&self) -> String {
        let cause = match self.error.as_str() {
            error if Reason::of(error) == Reason::Unhealthy => ", health check failed".to_owned(),
            _ if self.is_out_of_memory => ", out of memory".to_owned(),
            _ if self.may_be_unhealthy() => ", exit 0: health check?".to_owned(),
            _ => self.exit(),
        };
        format!("{}{cause}", self.counted())
    }

    /// True if every task in the series exited with code 0. Such exits still count as crashes, because the tasks were
    /// meant to keep running.
    pub(crate) fn is_without_failure(&self) -> bool {
        self.exits.iter().all(|exit| *exit == 0) && !self.exits.is_empty()
    }

    /// True if a failed health check could explain exit code 0. The engine reports no error when it stops an unhealthy
    /// container whose program then exits with 0.
    fn may_be_unhealthy(&self) -> bool {
        self.is_without_failure() && matches!(self.health_check, HealthCheck::Defined { .. })
    }

    fn counted(&self) -> String {
        // A program that exits with code 0 did not crash, but the service was meant to keep running.
        let noun = match (self.is_without_failure(), self.count) {
            (true, 1) => "restart",
            (true, _) => "restarts",
            (false, 1) => "crash",
            (false, _) => "crashes",
        };
        if self.count == 1 { format!("1 {noun}") } else { format!("{} {noun} in {}", self.count, span(self.within)) }
    }

    fn exit(&self) -> String {
        let exits: Vec<String> = self.exits.iter().map(ToString::to_string).collect();
        if exits.is_empty() { String::new() } else { format!(", exit {}", exits.join(" or ")) }
    }

    /// Explains why the program was killed or may have been stopped. `None` if the program ended in another way.
    ///
    /// The engine kills containers that exceed their memory limit, and containers that do not stop in time. Only the
    /// error distinguishes the two cases, and only sometimes: `container init was OOM-killed` (runc).
    pub fn explain(&self) -> Option<String> {
        if Reason::of(&self.error) == Reason::Unhealthy {
            return Some("stopped because its health check failed".to_owned());
        }
        if self.may_be_unhealthy() {
            return Some("a failed health check may have stopped the task".to_owned());
        }
        let limit = self.memory_limit.map_or("no memory limit".to_owned(), |limit| format!("limit {}", memory(limit)));
        if self.is_out_of_memory {
            return Some(format!("out of memory ({limit})"));
        }
        self.exits.contains(&137).then(|| format!("killed, possibly out of memory ({limit})"))
    }

    /// Describes the number of crashes in the last hour, such as `at least 41 in the last hour`. Returns `None` if that
    /// would only repeat the series' own count.
    pub fn describe_hour(&self) -> Option<String> {
        let CrashCount { count, is_complete } = self.last_hour;
        let adds = count > self.count || (!is_complete && self.count > 1);
        adds.then(|| format!("{}{count} in the last hour", if is_complete { "" } else { "at least " }))
    }

    /// Describes the series together with its likely cause and the number of crashes in the last hour.
    pub fn describe_all(&self) -> String {
        let of_image = self.is_without_failure() && self.health_check == HealthCheck::Inherited;
        let of_image = of_image.then(|| "the task exited, or the image's health check stopped it".to_owned());
        let explained = self.explain().or(of_image).map_or_default(|text| format!(": {text}"));
        let hour = self.describe_hour().map_or_default(|text| format!(" · {text}"));
        format!("{}{explained}{hour}", self.describe())
    }
}

/// Returns the mean time between two crashes in the same slot, given the crash times of each slot.
///
/// Returns `None` if a mean would mislead: when the intervals are irregular, for example because one task ran well, or
/// when a slot had only one crash.
fn interval(places: impl Iterator<Item = Vec<Time>>) -> Option<Duration> {
    let mut intervals: Vec<Duration> = Vec::new();
    for mut ends in places {
        ends.sort();
        let known = intervals.len();
        intervals.extend(ends.windows(2).filter_map(|pair| Some(pair.last()?.since(*pair.first()?))));
        if intervals.len() == known {
            return None;
        }
    }
    let (shortest, longest) = (intervals.iter().min()?, intervals.iter().max()?);
    let is_regular = *longest <= (*shortest * 2).max(*shortest + SETTLED);
    let mean = intervals.iter().sum::<Duration>() / u32::try_from(intervals.len()).ok()?;
    is_regular.then_some(mean)
}

impl CrashSeries {
    /// Summarizes the most recent crashes of the current revision. `None` if there are no crashes.
    pub(super) fn of(timeline: &Timeline<'_>) -> Option<Self> {
        // A task of another revision between two crashes ends the earlier series.
        let slots =
            timeline.slots().map(|slot| slot.iter().take_while(|run| run.is_current).filter(|run| run.has_crashed()));
        let newest = slots.clone().flatten().max_by_key(|run| run.task.since)?.task;
        let last = newest.since?;
        let slots = slots.map(|runs| runs.map(|run| run.task).filter(|task| task.since > Some(last.before(RECENT))));
        let tasks = slots.clone().flatten();
        let mut ends: Vec<Vec<Time>> = slots.map(|tasks| tasks.filter_map(|task| task.since).collect()).collect();
        ends.retain(|ends| !ends.is_empty());
        let first_crash = *ends.iter().flatten().min()?;
        let places = ends.len() as u64;
        let every = interval(ends.into_iter());
        // A task that ran for longer than the interval must not stretch the length of the series.
        let start = tasks.clone().filter(|task| task.lifetime() < RECENT).filter_map(|task| task.created).min();
        let lead = first_crash.since(start.unwrap_or(first_crash)).min(every.unwrap_or(RECENT));
        let count = tasks.clone().count() as u64;
        Some(Self {
            count,
            places,
            within: last.since(first_crash) + lead,
            every,
            exits: tasks.filter_map(|task| task.exit_code.or_else(|| exit_code(&task.error))).collect(),
            error: newest.error.to_string(),
            memory_limit: timeline.service.memory_limit,
            is_out_of_memory: reports_out_of_memory(&newest.error),
            health_check: timeline.service.health_check.after(newest.lifetime()),
            last_hour: CrashCount { count, is_complete: false },
        })
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::sample;
    use crate::swarm::{Service, ServiceMode, Task, TaskState};
    use crate::timeline::Health;

    /// Returns the health of a service with ended tasks, each given as `(slot, seconds ago, exit code)`. Each task was
    /// created 20 s before it ended, and a new task is starting.
    fn health(service: &Service, ends: &[(u64, i64, i64)], error: &str) -> Health {
        let end = |(at, (slot, ago, exit)): (usize, &(u64, i64, i64))| Task {
            slot: Some(*slot),
            desired: TaskState::Shutdown,
            exit_code: Some(*exit),
            error: if error.is_empty() { format!("task: non-zero exit ({exit})").into() } else { error.into() },
            created: Some(Time(sample::NOW.0 - (ago + 20) * 1000)),
            ..sample::task(&at.to_string(), service, "a", TaskState::Failed, *ago)
        };
        let mut tasks: Vec<Task> = ends.iter().enumerate().map(end).collect();
        tasks.push(sample::task("new", service, "a", TaskState::Starting, 1));
        sample::health(service, &tasks, &BTreeMap::new())
    }

    #[test]
    fn crashes_in_figures() {
        let service = Service { memory_limit: Some(512 << 20), ..sample::service("web", "r/web:1") };
        let unlimited = sample::service("web", "r/web:1");
        let four = [(1, 84, 3), (1, 58, 3), (1, 32, 3), (1, 6, 3)];
        let killed = "killed, possibly out of memory (limit 512 MiB)";
        for (service, ends, error, said) in [
            (&service, &four[..], "", "4 crashes in 98 s, about every 26 s, exit 3"),
            (&service, &[(1, 10, 3), (1, 8, 3), (1, 6, 3)], "", "3 crashes in 6 s, about every 2 s, exit 3"),
            (&service, &[(1, 9, 137)], "", &format!("1 crash, exit 137: {killed}")),
            (&unlimited, &[(1, 9, 137)], "", "1 crash, exit 137: killed, possibly out of memory (no memory limit)"),
            (
                &service,
                &[(1, 9, 137)],
                "container init was OOM-killed",
                "1 crash, exit 137: out of memory (limit 512 MiB)",
            ),
            (
                &service,
                &[(1, 9, 137)],
                "task: non-zero exit (137): dockerexec: unhealthy container",
                "1 crash, exit 137: stopped because its health check failed",
            ),
            (&service, &[(1, 40, 1), (1, 9, 2)], "", "2 crashes in 51 s, exit 1 or 2"),
            (
                &service,
                &[(1, 40, 1), (2, 30, 1), (1, 10, 1), (2, 0, 1)],
                "",
                "4 crashes in 60 s, about every 30 s per task, exit 1",
            ),
            // A run that went well is between two series.
            (&service, &[(1, 330, 1), (1, 310, 1), (1, 29, 1), (1, 9, 1)], "", "4 crashes in 6 min, exit 1"),
            (&service, &[(1, 60, 1), (1, 30, 1), (1, 0, 1), (2, 0, 1)], "", "4 crashes in 80 s, exit 1"),
            // A crash of yesterday is no part of the series.
            (&service, &[(1, 86_400, 1), (1, 9, 1)], "", "1 crash, exit 1"),
        ] {
            let crashes = health(service, ends, error).crashes.unwrap();
            let explained = crashes.explain().map_or_default(|text| format!(": {text}"));
            assert_eq!(format!("{}{explained}", crashes.describe()), said);
        }
        assert_eq!(health(&service, &[], "").crashes, None);
    }

    #[test]
    fn crashes_before_another_image_are_another_series() {
        let (service, good) = (sample::service("web", "r/web:2"), sample::service("web", "r/web:1"));
        let ended = |nth: i64, service: &Service, state: TaskState| Task {
            desired: TaskState::Shutdown,
            created: Some(Time(sample::NOW.0 - nth * 10_000)),
            error: "task: non-zero exit (1)".into(),
            ..sample::task(&nth.to_string(), service, "a", state, nth * 10 - 5)
        };
        let crash = |nth| ended(nth, &service, TaskState::Failed);
        let tasks = [crash(1), crash(2), ended(4, &good, TaskState::Shutdown), crash(8), crash(9)];
        let crashes = sample::health(&service, &tasks, &BTreeMap::new()).crashes.unwrap();
        assert_eq!((crashes.count, crashes.every.map(|every| every.as_secs())), (2, Some(10)));
    }

    #[test]
    fn only_the_present_image_and_template_count() {
        let service = sample::service("web", "r/web:2");
        let before = sample::service("web", "r/web:1");
        let crash = |service: &Service, ago: i64| Task {
            desired: TaskState::Shutdown,
            ..sample::task(&ago.to_string(), service, "a", TaskState::Failed, ago)
        };
        let template = Task { rest: Some(crate::swarm::UntouchedHash("other".into()).into()), ..crash(&service, 30) };
        let tasks = [crash(&before, 50), template, crash(&service, 10)];
        let health = sample::health(&service, &tasks, &BTreeMap::new());
        assert_eq!(health.crashes.unwrap().count, 1);
    }

    #[test]
    fn a_short_line_has_the_cause_instead_of_the_exit_code_of_a_kill() {
        for (error, exit, expected) in [
            (
                "task: non-zero exit (137): dockerexec: unhealthy container",
                137,
                "4 crashes in 60 s, health check failed",
            ),
            ("task: non-zero exit (137): container init was OOM-killed", 137, "4 crashes in 60 s, out of memory"),
            ("task: non-zero exit (3)", 3, "4 crashes in 60 s, exit 3"),
        ] {
            let crashes = CrashSeries {
                count: 4,
                places: 1,
                health_check: HealthCheck::Inherited,
                within: Duration::from_secs(60),
                every: None,
                exits: [exit].into(),
                error: error.to_owned(),
                memory_limit: None,
                is_out_of_memory: error.contains("OOM"),
                last_hour: CrashCount::default(),
            };
            assert_eq!(crashes.brief(), expected);
        }
    }

    /// Returns how many seconds ago the service's state began. Each task is
    /// `(state, desired state, created, entered its state)`, with times in seconds ago.
    fn began(service: &Service, tasks: &[(TaskState, TaskState, i64, i64)]) -> Option<(i64, bool)> {
        let ago = |seconds: i64| Some(Time(sample::NOW.0 - seconds * 1000));
        let task = |(at, (state, desired, created, since)): (usize, &(TaskState, TaskState, i64, i64))| Task {
            desired: desired.clone(),
            created: ago(*created),
            since: ago(*since),
            ..sample::task(&at.to_string(), service, "a", state.clone(), 0)
        };
        let tasks: Vec<Task> = tasks.iter().enumerate().map(task).collect();
        let start = sample::timeline(service, &tasks).onset()?;
        Some(((sample::NOW.0 - start.at.0) / 1000, start.or_earlier))
    }

    #[test]
    fn the_tasks_show_since_when_a_service_is_in_trouble() {
        use TaskState::{Failed, Pending, Running, Shutdown};
        let service = sample::service("web", "r/web:1");
        let crash = |created: i64| (Failed, Shutdown, created, created - 20);
        for (tasks, wanted) in [
            (vec![(Running, Running, 5000, 4990)], None),
            // The task ran for an hour, and was not replaced.
            (vec![(Failed, Shutdown, 4000, 300)], Some((300, false))),
            // The engine forgot what was before the oldest crash.
            (vec![(Running, Running, 5, 3), crash(30), crash(60), crash(90)], Some((70, true))),
            (vec![crash(30), crash(60), (Failed, Shutdown, 9000, 90)], Some((90, false))),
            // The service crashed while starting, and then ran well for two minutes.
            (vec![crash(30), (Failed, Shutdown, 150, 30), crash(170)], Some((30, false))),
            // One longer run does not end a crash loop.
            (vec![(Failed, Shutdown, 150, 30), crash(170), crash(190)], Some((170, true))),
            // The program leaks memory.
            (vec![(Failed, Shutdown, 150, 30), (Failed, Shutdown, 290, 150)], Some((150, true))),
            // The node of the newest attempt went down.
            (vec![(Pending, Running, 5, 5), (TaskState::Preparing, Shutdown, 9, 9), crash(60)], Some((40, true))),
            // An update or a drain stopped the task before.
            (vec![crash(30), crash(60), (Shutdown, Shutdown, 9000, 62)], Some((40, false))),
            (vec![(Pending, Running, 700, 700), (Running, Shutdown, 9000, 8990)], Some((700, false))),
            (vec![(Pending, Running, 700, 700)], Some((700, true))),
            // The first task of a new service.
            (vec![(Pending, Running, 86_399, 86_399)], Some((86_399, false))),
        ] {
            assert_eq!(began(&service, &tasks), wanted, "{tasks:?}");
        }
    }

    #[test]
    fn a_job_is_tried_again_on_another_node() {
        let job = Service { mode: ServiceMode::ReplicatedJob(1), ..sample::service("import", "r/web:1") };
        let task = |node: &str, state: TaskState, created: i64, since: i64| Task {
            // The engine leaves out the number of a job's first slot.
            slot: None,
            desired: TaskState::Complete,
            created: Some(Time(sample::NOW.0 - created * 1000)),
            ..sample::task(node, &job, node, state, since)
        };
        let tasks = [task("a", TaskState::Failed, 5000, 4900), task("b", TaskState::Running, 4899, 4890)];
        assert_eq!(sample::timeline(&job, &tasks).onset(), None, "it runs well since");
    }
}
