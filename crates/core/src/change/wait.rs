//! Describes why a step is not done yet. A step counts as making progress whenever its [`Wait`] changes.

use std::fmt;
use std::time::Duration;

use super::failure_hints::{activate, for_pending};
use crate::plan::GateWait;
use crate::swarm::{Availability, HealthState, NodeState, TaskState};
use crate::text::command::Command;
use crate::text::hint::Hint;
use crate::text::name_list::{join_names, plural};
use crate::time::{age, span};

/// The maximum number of services to name in a message about a wait.
pub(crate) const NAMED: usize = 3;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Wait {
    Tasks {
        up: u64,
        wanted: u64,
        next: Option<NextTask>,
    },
    FirstTasks {
        up: u64,
        wanted: u64,
    },
    /// A task has not started. The text is Docker's error for the task.
    Scheduler(String),
    NoNodeTakesTasks,
    OldTaskKept {
        host: String,
        state: NodeState,
        availability: Availability,
    },
    OldTaskStops {
        host: String,
    },
    EngineWillRollBack {
        failure: String,
    },
    EngineRollsBack,
    PausedWithoutFault {
        cause: String,
    },
    JudgedAfterDelay(Duration),
    MonitorPeriod,
    JobRuns {
        host: String,
    },
    /// Docker has started a job more often than requested, and may start it again.
    FurtherRun,
    /// Tasks have crashed, and the step waits for a replacement task to stay up longer than the crashed tasks did.
    Recovery,
    /// The service is in this state, and the step waits for it to become healthy.
    Health(HealthState),
    EndsNotChosen,
    Ending {
        host: String,
        more: usize,
    },
    EndingUnheard {
        node: SilentNode,
        more: usize,
    },
    Promotion,
    Demotion,
    Leaving {
        tasks: usize,
        services: Vec<String>,
        grace: Option<Duration>,
    },
    Moved {
        is_empty: bool,
        up: usize,
        wanted: usize,
        service: String,
        successor: Successor,
        others: Vec<String>,
    },
    Gate(GateWait),
}

/// What the next task of a rollout is doing or waiting for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NextTask {
    AfterDelay(Duration),
    Unheard(SilentNode),
    AfterOldTask,
    AfterUnplacedTask,
    In { state: TaskState, host: String },
}

/// The state of the task that replaces a task on a drained node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Successor {
    NotCreated,
    /// The replacement tasks keep failing. This variant names no host, because a failure on a different node each time
    /// would otherwise look like progress.
    Fails {
        state: TaskState,
        error: String,
    },
    Unplaced {
        error: String,
    },
    In {
        state: TaskState,
        host: String,
    },
}

#[derive(Clone, Debug, PartialEq, Eq, derive_more::Display)]
#[display("{host}, which does not respond ({})", state.as_ref().map_or("gone", NodeState::as_str))]
pub struct SilentNode {
    pub host: String,
    /// The node's state; `None` if the node has left the swarm.
    pub state: Option<NodeState>,
}

impl Wait {
    /// True if waiting longer is unlikely to help.
    pub fn is_stuck(&self) -> bool {
        match self {
            Self::Tasks {
                next: Some(NextTask::Unheard(_) | NextTask::In { state: TaskState::Pending, .. }), ..
            }
            | Self::Scheduler(_)
            | Self::NoNodeTakesTasks
            | Self::OldTaskKept { .. }
            | Self::EndingUnheard { .. }
            | Self::Moved { successor: Successor::Fails { .. } | Successor::Unplaced { .. }, .. } => true,
            Self::Gate(wait) => wait.is_stuck(),
            _ => false,
        }
    }

    /// Returns advice for the operator in case the wait does not end.
    pub fn hint(&self, service: &str) -> Hint {
        const OTHERWISE: &str = "check the service's tasks, and the Docker daemon's log on the node";
        let advice = match self {
            Self::Scheduler(error)
            | Self::Moved { successor: Successor::Fails { error, .. } | Successor::Unplaced { error }, .. } => {
                return for_pending(error, service).unwrap_or_else(|| OTHERWISE.into());
            }
            Self::Tasks { next: Some(NextTask::In { state, .. }), .. } => match state {
                TaskState::New => {
                    return "one of the service's networks likely has no free address: "
                        + Command::WhyPending(service.to_owned()).lists("the networks");
                }
                TaskState::Preparing => "check that node's connection to the registry (speed and DNS)",
                TaskState::Starting => {
                    "the health check has not passed: check its command, and whether the application has started"
                }
                _ => OTHERWISE,
            },
            Self::OldTaskKept { .. } => return activate(),
            Self::Tasks { next: Some(NextTask::Unheard(_)), .. } | Self::EndingUnheard { .. } => {
                return "check the node and its network; " + Hint::nodes();
            }
            Self::Tasks { next: Some(NextTask::AfterOldTask), .. }
            | Self::OldTaskStops { .. }
            | Self::Ending { .. }
            | Self::Gate(GateWait::TwoServers { .. }) => {
                "the old process has not exited: Docker kills it after the service's stop grace period"
            }
            Self::JobRuns { .. } => "if the service is meant to keep running, add the label `pinnace.workload=server`",
            Self::Gate(GateWait::Site(_)) => "check the proxy, and its route to the service",
            Self::MonitorPeriod => "nothing to do: Docker is waiting for the service's monitor period and update delay",
            _ => OTHERWISE,
        };
        advice.into()
    }

    /// Describes the wait with a `waiting:` prefix where needed, for places that do not already show that the step is
    /// waiting.
    pub fn standalone(&self) -> String {
        match self {
            Self::Ending { .. } | Self::Gate(GateWait::OldServer { .. } | GateWait::Turn) => self.to_string(),
            _ => format!("waiting: {self}"),
        }
    }
}

impl fmt::Display for Wait {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Tasks { up, wanted, next: None } => write!(out, "{up} of {wanted} tasks ready"),
            Self::Tasks { up, wanted, next: Some(next) } => {
                write!(out, "{up} of {wanted} tasks ready; {next}")
            }
            Self::FirstTasks { up, wanted } => write!(out, "{up} of {wanted} canary tasks running"),
            Self::Scheduler(error) => out.write_str(error),
            Self::NoNodeTakesTasks => write!(out, "none of the service's nodes accepts new tasks now"),
            Self::OldTaskKept { host, state, availability } => {
                write!(out, "{host} ({state}, {availability}) accepts no new tasks, and still has the old task")
            }
            Self::OldTaskStops { host } => {
                write!(out, "the new tasks are running; waiting for the old task on {host} to stop")
            }
            Self::EngineWillRollBack { failure } => {
                write!(out, "a new task failed ({failure}); waiting for Docker to roll back")
            }
            Self::EngineRollsBack => write!(out, "Docker is rolling back"),
            Self::PausedWithoutFault { cause } => {
                write!(out, "{cause}; Docker paused the update, and pinnace will resume it")
            }
            Self::JudgedAfterDelay(delay) => {
                write!(out, "a task has exited; Docker reacts after the update delay ({})", span(*delay))
            }
            Self::MonitorPeriod => write!(out, "all tasks running; watching for crashes"),
            Self::JobRuns { host } => write!(out, "the job is still running on {host}"),
            Self::FurtherRun => {
                write!(out, "Docker has started the job more often than requested, and may do so again")
            }
            Self::Recovery => write!(out, "tasks have failed, and their replacements are not working yet"),
            Self::Health(state) => write!(out, "the service's state is {}", state.label()),
            Self::EndsNotChosen => write!(out, "Docker has not yet chosen which tasks to stop"),
            Self::Ending { host, more } => write!(out, "waiting for the task on {host} to stop{}", and_for(*more)),
            Self::EndingUnheard { node, more } => {
                write!(out, "a task may still be running on {node}{}", and_for(*more))
            }
            Self::Promotion => write!(out, "the other managers cannot reach the node yet"),
            Self::Demotion => write!(out, "the other managers still count the node as a manager"),
            Self::Leaving { tasks, services, grace } => {
                write!(
                    out,
                    "{tasks} {} still stopping on the node: {}",
                    plural(*tasks, "task"),
                    join_names(services, NAMED)
                )?;
                grace.map_or(Ok(()), |grace| write!(out, ", within {}", age(grace)))
            }
            Self::Moved { is_empty, up, wanted, service, successor, others } => {
                let empty = if *is_empty { "the node is empty; " } else { "" };
                write!(out, "{empty}{up} of {wanted} moved tasks running; {service}: {successor}")?;
                if !others.is_empty() {
                    write!(out, "; also not running yet: {}", join_names(others, NAMED))?;
                }
                Ok(())
            }
            Self::Gate(wait) => wait.fmt(out),
        }
    }
}

fn and_for(more: usize) -> String {
    if more == 0 { String::new() } else { format!(", and {more} more") }
}

impl fmt::Display for NextTask {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::AfterDelay(delay) => write!(out, "the next task follows after the update delay ({})", span(*delay)),
            Self::Unheard(node) => write!(out, "a task is on {node}"),
            Self::AfterOldTask => write!(out, "the next task is waiting for an old task to stop"),
            Self::AfterUnplacedTask => write!(out, "Docker waits a minute for an old task that was never scheduled"),
            Self::In { state: TaskState::Pending, .. } => write!(out, "the next task has no node yet (pending)"),
            Self::In { state: TaskState::Preparing, host } => {
                write!(out, "{host} is pulling the image (preparing)")
            }
            Self::In { state: TaskState::Starting, host } => {
                write!(out, "the next task is starting on {host}")
            }
            Self::In { state, .. } => write!(out, "the next task is {state}"),
        }
    }
}

impl fmt::Display for Successor {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NotCreated => write!(out, "the replacement task has not been created yet"),
            Self::Fails { state, error } => write!(out, "the replacement tasks end as {state}: {error}"),
            Self::Unplaced { error } => write!(out, "not scheduled: {error}"),
            Self::In { state: TaskState::Preparing, host } => write!(out, "{host} is pulling the image"),
            Self::In { state, host } => write!(out, "the replacement task is {state} on {host}"),
        }
    }
}
