//! The row of a service in a chart: the service's nodes, and what the service logged in each time slice.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::diagnosis::calls::host_names;
use crate::report::summary::{Condition, Status};
use crate::swarm::{HealthState, NodeState, Service, Task, TaskState, member_of};
use crate::text::clean;
use crate::time::Time;
use crate::timeline::activity::{Period, Tally, slices};
use crate::timeline::limits::USUAL_START;
use crate::world::{ChartedLog, World};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[expect(clippy::struct_excessive_bools, reason = "the flags are independent, and two are fields of the JSON")]
pub struct ChartRow {
    pub name: String,
    /// The service's name without the stack prefix.
    pub member: String,
    /// The hostnames of the nodes that run the service. If no task is running, the node of the newest task.
    pub nodes: Vec<String>,
    /// The service's state, as `pinnace status` shows it.
    pub state: String,
    /// True if the service's tasks fail, or run with problems.
    pub is_failing: bool,
    /// True if the service's logs were too large to read back to the start of the chart.
    pub is_cut: bool,
    pub slices: Vec<ChartSlice>,
    /// True if the service's tasks are running as they should, regardless of what they log.
    #[serde(skip)]
    pub(super) is_up: bool,
    #[serde(skip)]
    pub(super) is_changing: bool,
}

/// What a service logged in one time slice, excluding health checks.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChartSlice {
    pub state: SliceState,
    /// How many seconds of the slice were read.
    pub seconds: u64,
    pub requests: usize,
    /// The number of requests answered with a 4xx status.
    pub refused: usize,
    /// The number of requests answered with a 5xx status.
    pub failed: usize,
    /// The number of log lines that are not requests, including errors.
    pub lines: usize,
    pub errors: usize,
    /// The number of tasks that failed during the slice.
    pub crashes: usize,
}

/// Whether the logs of a time slice were read. When a bar covers several slices, the variant that is declared last
/// wins.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum SliceState {
    #[default]
    NoTask,
    /// A task may have run during the slice, but the task's log was not read.
    Unread,
    Read,
}

impl ChartSlice {
    pub(super) fn sum(slices: &[Self]) -> Self {
        slices.iter().fold(Self::default(), |sum, slice| Self {
            state: sum.state.max(slice.state),
            seconds: sum.seconds + slice.seconds,
            requests: sum.requests + slice.requests,
            refused: sum.refused + slice.refused,
            failed: sum.failed + slice.failed,
            lines: sum.lines + slice.lines,
            errors: sum.errors + slice.errors,
            crashes: sum.crashes + slice.crashes,
        })
    }
}

impl ChartRow {
    pub(super) fn of(world: &World, service: &Service, log: Option<&ChartedLog>, from: Time, until: Time) -> Self {
        let lives = lives(world, service, until);
        let runs = world.timeline(service).runs;
        let crashes: Vec<Time> = runs.iter().filter(|run| run.has_failed()).filter_map(|run| run.task.since).collect();
        let slice = |(place, period): (usize, Period)| {
            let (tally, read) = log.and_then(|log| log.slices.get(place)).copied().unwrap_or_default();
            let Tally { requests, refused, failed, lines, errors } = tally;
            let state = if !read.is_zero() || requests + lines > 0 {
                SliceState::Read
            } else if lives.iter().any(|life| !life.overlap(period).is_zero()) {
                SliceState::Unread
            } else {
                SliceState::NoTask
            };
            ChartSlice {
                state,
                seconds: (read + Duration::from_millis(500)).as_secs(),
                requests,
                refused,
                failed,
                lines,
                errors,
                crashes: crashes.iter().filter(|at| (period.from..period.to).contains(at)).count(),
            }
        };

        let mut nodes = host_names(world, world.running_tasks(&service.id).filter_map(|task| task.node.as_ref()));
        if nodes.is_empty() {
            let placed = world.tasks(&service.id).iter().filter(|task| task.node.is_some());
            nodes = host_names(
                world,
                placed.max_by_key(|task| task.created).and_then(|task| task.node.as_ref()).into_iter(),
            );
        }
        let status = Status::of(world, service);
        Self {
            name: clean(&service.name),
            member: short_name(service),
            nodes: nodes.into_iter().map(clean).collect(),
            state: status.word.to_owned(),
            is_failing: status.condition <= Condition::AtRisk,
            is_cut: log.is_some_and(|log| log.is_cut),
            slices: slices(from).enumerate().map(slice).collect(),
            is_up: world.state(&service.id) == HealthState::Ok,
            is_changing: status.condition == Condition::Changing,
        }
    }
}

pub(super) fn short_name(service: &Service) -> String {
    clean(&member_of(service))
}

/// Lists the periods in which a service may have had a running task. Docker keeps only a few tasks, so the time before
/// the oldest known task is included.
fn lives(world: &World, service: &Service, until: Time) -> Vec<Period> {
    let tasks = world.tasks(&service.id);
    let life = |task: &Task| {
        let created = task.created.filter(|_| task.container.is_some())?;
        let is_lost = world.node_of(task).is_some_and(|node| node.state != NodeState::Ready);
        Some(match task.since {
            Some(ended) if task.state.is_over() => Period { from: created, to: ended },
            Some(started) if task.state == TaskState::Running && !is_lost => Period { from: started, to: until },
            _ => Period { from: created, to: until },
        })
    };
    let oldest = tasks.iter().filter_map(|task| task.created).min().or(service.updated).unwrap_or(until);
    let forgotten =
        service.created.filter(|created| oldest.since(*created) > USUAL_START).map(|from| Period { from, to: oldest });
    tasks.iter().filter_map(life).chain(forgotten).collect()
}
