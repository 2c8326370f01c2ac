//! The events of a change.

use std::cmp::Ordering;

use serde::{Deserialize, Serialize};

use crate::change::{ChangeState, OpenQuestion, OperatorCommand, Question, ServiceEffect, StepMark, Wait};
use crate::plan::{Direction, Step, StepState};
use crate::swarm::postmortem::OutputLine;
use crate::swarm::{TaskState, has_started};
use crate::text::hint::Hint;
use crate::time::Time;

/// One event of a change. The first is [`ChangeEventKind::Begun`]; [`ChangeEventKind::Ended`] reports the outcome, [`ChangeEventKind::Lost`]
/// the loss of the claim.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangeEvent {
    /// The number of events before this one in the log of this run; [`ChangeEventKind::Tasks`] events are not logged
    /// and not counted.
    pub index: u64,
    /// The time by the executor's clock; for display only.
    pub at: Time,
    pub kind: ChangeEventKind,
}

/// A phase of applying one step, in order of execution.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, strum::IntoStaticStr)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
pub enum StepPhase {
    /// A repeated look-up of the image. It is skipped for an image that ran in the service before, and for
    /// a step that is being put back.
    Verify,
    /// A comparison of the service and its nodes with the plan.
    #[strum(serialize = "recheck")]
    Check,
    /// The POST of the edited spec.
    Update,
    /// The replacement of the service's tasks.
    Converge,
    /// The settle time: the same tasks have to stay up.
    Settle,
}

impl StepPhase {
    /// All phases, in order of execution.
    pub const ALL: [Self; 5] = [Self::Verify, Self::Check, Self::Update, Self::Converge, Self::Settle];

    /// Returns the operator's word for the phase.
    pub fn label(self) -> &'static str {
        match self {
            Self::Converge => "starting",
            Self::Settle => "watching",
            other => other.as_str(),
        }
    }

    /// Returns the operator's word for the phase of this step: one that takes replicas away starts nothing.
    pub fn label_in(self, step: Option<&Step>, direction: Direction) -> &'static str {
        let fewer = if direction == Direction::Forward { Ordering::Less } else { Ordering::Greater };
        let stops = step.and_then(Step::replicas).is_some_and(|replicas| replicas.to.cmp(&replicas.from) == fewer);
        if self == Self::Converge && stops { "stopping" } else { self.label() }
    }

    /// Returns the phase's word in JSON.
    pub fn as_str(self) -> &'static str {
        self.into()
    }
}

/// A task as the change screen shows it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TaskLine {
    /// The engine's id of the task.
    pub id: String,
    /// The name of its service, where the step does not say it: for a step that changes a node.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub service: String,
    /// The number of the replica; `None` for a task of a global service.
    pub slot: Option<u64>,
    /// The node's host name; empty if the task has no node, or an unknown one.
    pub node: String,
    /// Docker's word for the task's state.
    pub state: String,
    /// The engine's error text; empty if there is none.
    pub error: String,
    /// The time at which the task entered its state; `None` once it was told to stop.
    pub since: Option<Time>,
    /// Set when the task runs the image that the step goes to.
    pub fresh: bool,
}

impl TaskLine {
    /// Returns the new task whose log may explain a failed step: one that does not become healthy, else the newest that runs.
    /// `None` if a new task has ended with an error, because the diagnosis reads that one.
    pub fn surviving(tasks: &[Self]) -> Option<&Self> {
        let mut new = tasks.iter().filter(|task| task.fresh);
        if new.clone().any(|task| task.is_over() && !task.error.is_empty()) {
            return None;
        }
        let starting = new.clone().find(|task| task.state == TaskState::Starting.as_str());
        starting.or_else(|| new.find(|task| !task.is_over() && has_started(&task.state.clone().into(), &task.error)))
    }

    /// True if the task's program has started, and has ended with an error.
    pub fn has_crashed(&self) -> bool {
        self.is_over() && !self.error.is_empty() && has_started(&self.state.clone().into(), &self.error)
    }

    /// Returns whether the task has ended.
    pub fn is_over(&self) -> bool {
        TaskState::from(self.state.clone()).is_over()
    }

    /// Returns the word for its state: Docker's, except for a task that was told to stop.
    pub fn word(&self) -> &str {
        if self.since.is_none() && self.state == TaskState::Running.as_str() { "stopping" } else { &self.state }
    }
}

/// The kinds of events. `unit` is the step's index in the plan.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", tag = "what")]
pub enum ChangeEventKind {
    /// The change was claimed, or an unfinished change was taken over.
    Begun {
        /// The change's number within its group, from 1.
        seq: u64,
        /// The operator who applies the change.
        by: String,
        /// The current state of each step, in the plan's order.
        units: Vec<StepState>,
        /// The POST in doubt as `unit:index:direction`, if an unfinished change was taken over with one.
        post: Option<String>,
    },
    /// A step changed its state.
    Unit {
        unit: usize,
        state: StepState,
    },
    /// A step's POST is made at this version index. The ticket has it, so the event is not kept.
    Announced {
        unit: usize,
        index: u64,
    },
    /// A step entered a phase.
    Phase {
        unit: usize,
        phase: StepPhase,
        direction: Direction,
    },
    /// An observation of the current step's tasks; it replaces the previous one.
    Tasks {
        unit: usize,
        /// The service's tasks: those that should run first, then newest first; limited to what the screen
        /// shows.
        tasks: Vec<TaskLine>,
        /// The engine's update state and message as `state: message`; empty if the engine reports none.
        update: String,
        #[serde(skip)]
        wait: Option<Wait>,
    },
    Failed {
        unit: usize,
        why: String,
        hint: Hint,
    },
    /// The end of the log of a new task that still ran when its step failed; it is not kept.
    Quoted {
        unit: usize,
        #[serde(skip)]
        output: Vec<OutputLine>,
    },
    /// What the watch at the end of the change waits for; empty once that is over. It is not kept.
    Awaits {
        text: String,
    },
    /// What the change has done to a service; it is not kept.
    Watched {
        service: String,
        #[serde(skip)]
        effect: Box<ServiceEffect>,
    },
    /// Something about a step that its state does not say. The ticket has it, so the event is not kept.
    Marked {
        unit: usize,
        mark: StepMark,
    },
    /// The engine keeps starting the job of a step that is about to be done; it is not kept.
    Repeats {
        unit: usize,
    },
    /// A note about a step that does not stop it.
    Noted {
        unit: usize,
        text: Hint,
    },
    /// A line in the log of the control plane's task; like [`Self::Tasks`], it is not kept.
    Logged {
        unit: usize,
        text: String,
    },
    /// The hold of a step began, or is released.
    Hold {
        unit: usize,
        state: super::HoldState,
    },
    /// The new tasks of a held step beside the old ones; it has log lines, and is not kept.
    Compared {
        unit: usize,
        comparison: crate::swarm::Comparison,
    },
    /// The tasks of a step replace tasks that crashed, and are watched for this long.
    Repairs {
        unit: usize,
        watch: std::time::Duration,
        /// Why that will not prove them.
        doubt: Option<String>,
    },
    /// What was checked of a step that is about to be done.
    Checked {
        unit: usize,
        text: String,
    },
    /// A problem that delays the change: a step takes too long, or the swarm takes no writes.
    Trouble {
        /// The problem, for display; empty once it is over.
        text: String,
    },
    /// A step has to be taken before the one that was next, because roles have moved.
    Preferred {
        unit: usize,
    },
    /// The reason for the stop or the detachment that follows.
    Halted {
        open: OpenQuestion,
    },
    Asked {
        question: Question,
    },
    /// The end of the open question, because the stuck step progresses again or is no longer watched.
    Withdrawn,
    /// An order of the operator, or of the executor if no operator can be asked.
    Ordered {
        order: OperatorCommand,
    },
    /// The claim is lost to another tool; from here on the change is only watched.
    Lost {
        why: String,
    },
    /// What works after the change was stored as a release.
    Kept {
        release: u64,
    },
    /// The end of the change.
    Ended {
        /// The outcome, a terminal state.
        state: ChangeState,
        /// The summary line that the ticket keeps.
        text: String,
    },
}

impl ChangeEventKind {
    /// Returns whether the change's log keeps it. Observations are too many, and the ticket has the rest.
    pub fn is_kept(&self) -> bool {
        !matches!(
            self,
            Self::Announced { .. }
                | Self::Tasks { .. }
                | Self::Logged { .. }
                | Self::Quoted { .. }
                | Self::Awaits { .. }
                | Self::Watched { .. }
                | Self::Marked { .. }
                | Self::Repeats { .. }
                | Self::Compared { .. }
                | Self::Preferred { .. }
                | Self::Halted { .. }
        )
    }
}
