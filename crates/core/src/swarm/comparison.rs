//! Compares the canary tasks of a held rollout with the service's old tasks.

use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::{ProbeAnswer, Service, ServiceId, Task, TaskState};
use crate::time::Time;

/// The longest time over which log lines are counted.
const WINDOW: Duration = Duration::from_secs(300);

/// Log lines are not counted during this many milliseconds after a new task starts.
const START_MILLIS: i64 = 2000;

/// Returns the message for a rollout that updated more tasks than the planned number of canaries.
pub fn describe_spread(new: u64, planned: u64) -> String {
    format!(
        "{new} tasks were updated instead of {planned}, because of a leader election, a drain, a crash or another \
         tool's edit"
    )
}

/// A table that compares the canary tasks with the old tasks, and the last log lines of a canary.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct CanaryComparison {
    /// Each row has a heading, the value for the new tasks, and the value for the old tasks.
    pub rows: Vec<[String; 3]>,
    pub last_lines: Vec<String>,
}

/// A request to compare the canary tasks of a held service with its old tasks.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ComparisonQuery {
    pub service: ServiceId,
    /// The planned number of canary tasks.
    pub(crate) canaries: u64,
    pub(crate) has_health_check: Option<bool>,
    pub(crate) has_probe: bool,
}

/// How many lines one task logged within a period.
#[derive(Clone, Copy, Debug, Default)]
pub struct LogCount {
    pub lines: u32,
    /// How many of the counted lines went to stderr.
    pub errors: u32,
    pub span: Duration,
}

/// One side of a canary comparison: either the new tasks or the old tasks.
#[derive(Clone, Debug, Default)]
pub struct Side {
    /// The ids of this side's running tasks.
    pub running: Vec<String>,
    starting: usize,
    restarts: usize,
    pub answers: Vec<ProbeAnswer>,
    /// Line counts for a sample of this side's tasks; empty if no log can be read.
    pub logs: Vec<LogCount>,
}

impl Side {
    /// Splits a service's tasks into the new side and the old side, in that order. Also returns the time from which log
    /// lines should be counted.
    pub fn both(service: &Service, tasks: &[Task], now: Time) -> ([Self; 2], Time) {
        let is_wanted = |task: &&Task| task.desired <= TaskState::Running;
        let began = service.update.as_ref().and_then(|update| update.started);
        let began = tasks
            .iter()
            .filter(is_wanted)
            .filter(|task| service.is_up_to_date(task))
            .filter_map(|task| task.created)
            .chain(began)
            .min();
        let side = |is_new: bool| {
            let all = || tasks.iter().filter(|task| service.is_up_to_date(task) == is_new);
            let (running, starting): (Vec<&Task>, Vec<&Task>) =
                all().filter(is_wanted).partition(|task| task.state == TaskState::Running);
            let restarts = all()
                .filter(|task| (task.failed() || task.state == TaskState::Complete) && task.since >= began)
                .count();
            Self {
                running: running.iter().map(|task| task.id.clone()).collect(),
                starting: starting.len(),
                restarts,
                ..Self::default()
            }
        };
        let earliest = Time(now.0 - i64::try_from(WINDOW.as_millis()).unwrap_or(0));
        // Skip the new tasks' startup messages. The old tasks logged theirs long ago.
        let new = tasks.iter().filter(|task| task.state == TaskState::Running && service.is_up_to_date(task));
        let started = new.filter_map(|task| task.since).max().map(|since| Time(since.0 + START_MILLIS).min(now));
        ([side(true), side(false)], started.or(began).unwrap_or(earliest).max(earliest))
    }

    fn rate(&self, count: impl Fn(&LogCount) -> u32) -> String {
        let seconds: f64 = self.logs.iter().map(|log| log.span.as_secs_f64().max(1.0)).sum();
        let lines: f64 = self.logs.iter().map(|log| f64::from(count(log))).sum();
        if self.logs.is_empty() { "not known".to_owned() } else { format!("{:.1}", lines * 60.0 / seconds) }
    }

    fn probe(&self) -> String {
        let worst = self.answers.iter().min_by_key(|answer| answer.passes());
        worst.map_or_else(|| "not probed".to_owned(), ToString::to_string)
    }
}

impl CanaryComparison {
    /// Builds the comparison table from `sides`, which holds the new tasks first and the old tasks second. Running
    /// tasks count as healthy, because Docker reports `running` only after the health check has passed.
    pub fn of(sides: &[Side; 2], asked: &ComparisonQuery, last_lines: Vec<String>) -> Self {
        let row = |name: &str, value: &dyn Fn(&Side) -> String| [name.to_owned(), value(&sides[0]), value(&sides[1])];
        let health = |side: &Side| match (side.starting, asked.has_health_check) {
            (1.., _) => format!("{} not up", side.starting),
            (0, Some(true)) => "healthy".to_owned(),
            (0, Some(false)) => "up, no check".to_owned(),
            (0, None) => "up".to_owned(),
        };
        let mut rows = vec![
            [String::new(), "new".to_owned(), "old".to_owned()],
            row("tasks running", &|side| side.running.len().to_string()),
            row("restarts", &|side| side.restarts.to_string()),
            row("health", &health),
        ];
        rows.extend(asked.has_probe.then(|| row("probe", &Side::probe)));
        rows.push(row("log lines/min per task", &|side| side.rate(|log| log.lines)));
        rows.push(row("stderr lines/min per task", &|side| side.rate(|log| log.errors)));
        let new = (sides[0].running.len() + sides[0].starting) as u64;
        if new > asked.canaries {
            rows.push([describe_spread(new, asked.canaries), String::new(), String::new()]);
        }
        Self { rows, last_lines }
    }

    pub fn lines(&self) -> impl Iterator<Item = String> {
        self.rows.iter().map(|[name, new, old]| format!("{name:<26}{new:<14}{old}").trim_end().to_owned())
    }
}
