//! The questions that a change asks, and the orders that answer them.

use serde::{Deserialize, Serialize};

use crate::plan::Plan;
use crate::swarm::id::{ChangeId, ServiceId};
use crate::text::sanitize::clean;

/// A question to the operator. A change waits for the answer, except for [`Self::Stuck`]. `unit` is the step's index in the plan.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Question {
    /// A failed step: how to proceed with the other steps?
    Failed { unit: usize },
    /// A step whose service another tool changed in the meantime.
    #[serde(rename = "overtaken")]
    Superseded { unit: usize },
    /// Steps whose rollback failed.
    #[serde(rename = "not-back")]
    RollbackFailed,
    /// A change that the operator stopped, or took over without an order.
    Stopped,
    /// The pause of step mode: one step is done, others remain.
    #[serde(rename = "next")]
    StepPause,
    /// A step whose first tasks are new, while the others wait. It is still watched.
    Held { unit: usize },
    /// A step that neither fails nor converges. The step is still watched; the question is withdrawn when
    /// the step progresses.
    Stuck { unit: usize },
}

impl Question {
    /// An older program recognizes a hold by this end of its stored question.
    pub(crate) const STORED_HOLD: &str = " is held: release the rest, or take the canary back";

    pub fn worded(&self, plan: &Plan) -> OpenQuestion {
        let name = |at: &usize| plan.steps.get(*at).map_or("a service", |step| &step.name).to_owned();
        let text = match self {
            Self::Held { unit } => format!("{:.100}{}", name(unit), Self::STORED_HOLD),
            _ => self.describe(name),
        };
        OpenQuestion::new(self.clone(), None, &text)
    }

    /// `name` names the step of an index.
    pub fn describe(&self, name: impl Fn(&usize) -> String) -> String {
        match self {
            Self::Failed { unit } => format!("{} failed", name(unit)),
            Self::Superseded { unit } => format!("another tool changed {}", name(unit)),
            Self::RollbackFailed => "not every service could be rolled back".to_owned(),
            Self::Stopped => "the change is stopped".to_owned(),
            Self::StepPause => "continue with the next step?".to_owned(),
            Self::Held { unit } => format!("{} is held: update the rest, or roll the canary back", name(unit)),
            Self::Stuck { unit } => format!("{} is making no progress", name(unit)),
        }
    }

    /// Returns the orders that answer the question.
    pub fn choices(&self) -> &'static [OperatorCommand] {
        match self {
            Self::RollbackFailed => &[OperatorCommand::RollBack, OperatorCommand::KeepAsIs],
            // The write that restores the update policy would release the rest.
            Self::Held { .. } => &[OperatorCommand::Continue, OperatorCommand::RollBack],
            _ => &[OperatorCommand::Continue, OperatorCommand::RollBack, OperatorCommand::KeepAsIs],
        }
    }
}

/// What a change halts for, or notes before a step. An operator who continues has accepted it, and is not asked about it again.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Concern {
    /// An unfinished change that touches the same tasks.
    OtherChange(ChangeId),
    /// A host that no longer runs tasks.
    AbsentHost(String),
    /// The step of this index stops a member although Patroni cannot be asked.
    WithoutPatroni(usize),
    /// The step of this index starts a member although the last primary does not lead.
    WithoutLeader(usize),
    /// The step of this index restarts a member while its cluster is broken.
    BrokenCluster(usize),
    /// A primary whose server was seen to crash, until it is rolled back.
    FailingPrimary(ServiceId),
    /// A replica that replays its WAL later than it receives it.
    DelayedReplica(ServiceId),
    /// A task of the control plane that could not be cancelled.
    OpenTask(String),
}

/// A question as the ticket shows it to other operators.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OpenQuestion {
    pub question: Question,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub concern: Option<Concern>,
    /// For display only.
    pub text: String,
}

impl OpenQuestion {
    /// The most bytes that are kept of the beginning of a text, and of its end.
    const KEPT: usize = 400;

    pub fn new(question: Question, concern: Option<Concern>, text: &str) -> Self {
        let mut text = clean(text);
        if text.len() > 2 * Self::KEPT {
            text.replace_range(
                text.floor_char_boundary(Self::KEPT)..text.ceil_char_boundary(text.len() - Self::KEPT),
                "…",
            );
        }
        Self { question, concern, text }
    }
}

/// An operator's order to a running change. No order cancels a POST that was started.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum OperatorCommand {
    /// Continues with the remaining steps, also after a failure.
    Continue,
    /// Stops after the current step and asks.
    Stop,
    /// Rolls back every step that has, or may have, the new spec.
    #[serde(rename = "put-back")]
    RollBack,
    /// Ends the change and leaves every service as it is now.
    #[serde(rename = "leave")]
    KeepAsIs,
    /// Releases the change unfinished, so that any manager can resume it.
    Detach,
    /// Ends a change that is only being watched, as done. It is in no event, which an older program could not read.
    EndWatch,
}

impl OperatorCommand {
    /// Returns whether the order to an unfinished change brings back what ran before. The rollback of a rollback does not: it
    /// brings back what the operator wanted to get rid of.
    pub(crate) fn returns_to_what_ran(self, plan: &Plan) -> bool {
        self == Self::RollBack && !plan.is_rollback()
    }

    /// Returns the order's word, which tickets and JSON store too.
    pub fn label(self) -> &'static str {
        match self {
            Self::Continue => "continue",
            Self::Stop => "stop",
            Self::RollBack => "roll back",
            Self::KeepAsIs => "keep as is",
            Self::Detach => "detach",
            Self::EndWatch => "end the watch",
        }
    }
}

/// An order with its origin.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SentCommand {
    pub command: OperatorCommand,
    /// The cause, such as `SIGTERM`, if no operator gave the order.
    pub signal: Option<&'static str>,
    /// Set if nobody will answer a question after this order: the change is then detached instead.
    pub is_last: bool,
}

impl From<OperatorCommand> for SentCommand {
    fn from(command: OperatorCommand) -> Self {
        Self { command, signal: None, is_last: false }
    }
}
