//! The new tasks of a held service beside its old ones.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{ProbeAnswer, Service, ServiceId, Task, TaskState};
use crate::time::Time;

/// The longest time over which log lines are counted.
const WINDOW: Duration = Duration::from_secs(300);

/// The time after a task's start whose log lines are not counted, in milliseconds.
const START_MILLIS: i64 = 2000;

/// Says that more tasks are new than were to go first.
pub fn describe_spread(new: u64, planned: u64) -> String {
    format!(
        "{new} tasks were updated instead of {planned}, because of a leader election, a drain, a crash or another \
         tool's edit"
    )
}

/// A table, and what the new task said last.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Comparison {
    /// What is compared, its value in the new tasks, and in the old ones.
    pub rows: Vec<[String; 3]>,
    pub last_lines: Vec<String>,
}

/// What is needed to compare the tasks of a held step.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ComparisonQuery {
    pub service: ServiceId,
    /// The number of tasks that were to go first.
    pub(crate) canaries: u64,
    pub(crate) has_health_check: Option<bool>,
    pub(crate) has_probe: bool,
}

/// The log of one task, in figures.
#[derive(Clone, Copy, Debug, Default)]
pub struct LogCount {
    pub lines: u32,
    /// Those of them on the error stream.
    pub errors: u32,
    pub span: Duration,
}

/// The new tasks or the old ones.
#[derive(Clone, Debug, Default)]
pub struct Side {
    /// The ids of those that run.
    pub running: Vec<String>,
    starting: usize,
    restarts: usize,
    pub answers: Vec<ProbeAnswer>,
    /// Of some of them; empty if no log can be read.
    pub logs: Vec<LogCount>,
}

impl Side {
    /// Returns the new side and the old one, and the time from which their logs count.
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
        // The old tasks wrote what a start writes long ago.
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

impl Comparison {
    /// Compares the sides. A task runs only once its health check has passed.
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

    /// Returns the rows as aligned lines.
    pub fn lines(&self) -> impl Iterator<Item = String> {
        self.rows.iter().map(|[name, new, old]| format!("{name:<26}{new:<14}{old}").trim_end().to_owned())
    }
}
