//! The row of a service in a chart: the service's nodes, and what the service logged in each time slice.

use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::diagnosis::calls::host_names;
use crate::history::Past;
use crate::report::summary::{Condition, Status};
use crate::swarm::{HealthState, Service, member_of};
use crate::text::clean;
use crate::time::Time;
use crate::timeline::activity::{Period, SLICES, Tally, slices};
use crate::world::{ChartedLog, World};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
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
    /// When the service refused requests that it used to serve.
    #[serde(skip)]
    pub(super) refusing: Vec<Period>,
    /// When the rollout began, if the service's first failures have paused it.
    #[serde(skip)]
    pub(super) paused_rollout: Option<Time>,
}

/// What a service logged in one time slice, excluding health checks.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ChartSlice {
    pub state: SliceState,
    /// True if the log of some task was not read for this slice, so that the counts are lower bounds.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_partial: bool,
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
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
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
            is_partial: sum.is_partial || slice.is_partial,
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
    /// Builds a service's row. `gaps` are the periods for which the service's logs are incomplete.
    pub(super) fn of(
        world: &World,
        service: &Service,
        log: &ChartedLog,
        gaps: &[Period],
        from: Time,
        until: Time,
    ) -> Self {
        let lives: Vec<Period> = world.tasks(&service.id).iter().filter_map(|task| world.life(task, until)).collect();
        let runs = world.timeline(service).runs;
        let crashes: Vec<Time> = runs.iter().filter(|run| run.has_failed()).filter_map(|run| run.task.since).collect();
        let slice = |(place, period): (usize, Period)| {
            let (tally, read) = log.slices.get(place).copied().unwrap_or_default();
            let Tally { requests, refused, failed, lines, errors } = tally;
            let meets = |periods: &[Period]| periods.iter().any(|other| !other.overlap(period).is_zero());
            let is_partial = meets(gaps);
            let state = if !read.is_zero() || requests + lines > 0 {
                SliceState::Read
            } else if is_partial || meets(&lives) {
                SliceState::Unread
            } else {
                SliceState::NoTask
            };
            ChartSlice {
                state,
                is_partial,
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
        let health = world.health(&service.id).filter(|_| service.is_rollout_paused());
        Self {
            name: clean(&service.name),
            member: short_name(service),
            nodes: nodes.into_iter().map(clean).collect(),
            state: status.word.to_owned(),
            is_failing: status.condition <= Condition::AtRisk,
            is_cut: log.is_cut,
            slices: slices(from).enumerate().map(slice).collect(),
            is_up: world.state(&service.id) == HealthState::Ok,
            is_changing: status.condition == Condition::Changing,
            paused_rollout: health.and_then(|health| {
                health.since.filter(|_| !health.since_or_earlier && !Past::of(world, service).undoes_failed_rollout())
            }),
            refusing: log.refusals.iter().map(|series| series.period).collect(),
        }
    }

    /// True if the service is well, answered no request, and logged no error and at most a line a minute.
    pub(super) fn is_quiet(&self) -> bool {
        let ChartSlice { requests, lines, errors, crashes, .. } = ChartSlice::sum(&self.slices);
        let minutes = SLICES as usize / 6;
        !self.is_failing && !self.is_changing && requests + errors + crashes == 0 && lines <= minutes
    }

    /// Names a quiet service, and says why it is quiet if its tasks or its logs are missing.
    pub(super) fn describe_quiet(&self) -> String {
        if !self.is_up {
            format!("{} ({})", self.member, self.state)
        } else if ChartSlice::sum(&self.slices).is_partial {
            format!("{} (log not read in full)", self.member)
        } else {
            self.member.clone()
        }
    }
}

pub(super) fn short_name(service: &Service) -> String {
    clean(&member_of(service))
}
