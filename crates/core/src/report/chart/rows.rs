//! The row of a service in a chart: its nodes, and what it logged in each slice of time.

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
    /// The name without the prefix of the stack.
    pub member: String,
    /// The nodes on which it runs, or else the one on which it ran last.
    pub nodes: Vec<String>,
    /// The word that `status` shows.
    pub state: String,
    /// Set if its tasks fail, or run with problems.
    pub is_failing: bool,
    /// Set if its logs were too large to be read back to the start of the chart.
    pub is_cut: bool,
    pub slices: Vec<ChartSlice>,
    /// Set if its tasks run as they should, whatever they log.
    #[serde(skip)]
    pub(super) is_up: bool,
    /// Set while its tasks are being replaced.
    #[serde(skip)]
    pub(super) is_changing: bool,
}

/// What a service logged in one slice of time. Health checks are left out.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChartSlice {
    pub state: SliceState,
    /// How many seconds of the slice were read.
    pub seconds: u64,
    pub requests: usize,
    /// The requests with a 4xx status.
    pub refused: usize,
    /// The requests with a 5xx status.
    pub failed: usize,
    /// The other lines, including errors.
    pub lines: usize,
    pub errors: usize,
    /// The tasks that failed.
    pub crashes: usize,
}

/// In a bar of several slices, the greatest state counts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum SliceState {
    #[default]
    NoTask,
    /// A task may have run, but its log was not read.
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

/// Lists the times in which a service may have had a running task. Docker keeps only a few tasks, so that includes the time before the
/// oldest one.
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
