//! The questions that a change asks the operator, and the commands that answer them.

use serde::{Deserialize, Serialize};

use crate::plan::Plan;
use crate::swarm::id::{ChangeId, ServiceId};
use crate::text::sanitize::clean;

/// A question to the operator. A change waits for the answer, except for [`Self::Stuck`]. `unit` is the step's index in the plan.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Question {
    /// A step has failed, and the operator must decide about the other steps.
    Failed { unit: usize },
    /// Another tool changed a step's service in the meantime.
    #[serde(rename = "overtaken")]
    Superseded { unit: usize },
    /// The rollback of at least one step has failed.
    #[serde(rename = "not-back")]
    RollbackFailed,
    /// The operator stopped the change, or took the change over from another process without saying how to proceed.
    Stopped,
    /// In step mode, one step is done and others remain.
    #[serde(rename = "next")]
    StepPause,
    /// A step's canary tasks are updated, and its other tasks wait for the operator. The step is still watched.
    Held { unit: usize },
    /// A step has neither failed nor finished its rollout. The step is still watched, and the question is withdrawn if
    /// the step makes progress.
    Stuck { unit: usize },
}

impl Question {
    pub fn worded(&self, plan: &Plan) -> OpenQuestion {
        let name = |at: &usize| plan.steps.get(*at).map_or("a service", |step| &step.name).to_owned();
        OpenQuestion::new(self.clone(), None, &self.describe(name))
    }

    /// Returns the question's text. `name` maps a step's index to the name to show.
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

    pub fn choices(&self) -> &'static [OperatorCommand] {
        match self {
            Self::RollbackFailed => &[OperatorCommand::RollBack, OperatorCommand::KeepAsIs],
            // No `KeepAsIs`: ending the change restores the update policy, which would update the remaining tasks.
            Self::Held { .. } => &[OperatorCommand::Continue, OperatorCommand::RollBack],
            _ => &[OperatorCommand::Continue, OperatorCommand::RollBack, OperatorCommand::KeepAsIs],
        }
    }
}

/// A risk that makes a change halt, or warn before a step. An operator who continues has accepted the risk, and is not
/// asked again.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ChangeRisk {
    /// Another unfinished change touches the same tasks.
    OtherChange(ChangeId),
    /// The node with this host name can no longer run tasks, because it was drained, is down or left the swarm.
    AbsentHost(String),
    /// The step with this index stops a cluster member although Patroni cannot be queried.
    WithoutPatroni(usize),
    /// The step with this index starts a member of a stopped Patroni cluster, although the cluster's last primary has
    /// not become the primary again.
    WithoutLeader(usize),
    /// The step with this index restarts a member of a broken cluster.
    BrokenCluster(usize),
    /// The database server of this primary was seen to crash. The risk lasts until the service is rolled back.
    FailingPrimary(ServiceId),
    /// This replica applies the write-ahead log (WAL) with a delay.
    DelayedReplica(ServiceId),
    /// A task of pgEdge's control plane could not be cancelled.
    OpenTask(String),
}

/// An unanswered question. It is stored in the change's ticket (its progress in the journal), so that other operators
/// can see the question.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OpenQuestion {
    pub question: Question,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub concern: Option<ChangeRisk>,
    /// The wording of the question, for display only.
    pub text: String,
}

impl OpenQuestion {
    /// When a long question is shortened, this many bytes are kept at each end of the text.
    const KEPT: usize = 400;

    pub fn new(question: Question, concern: Option<ChangeRisk>, text: &str) -> Self {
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

/// An operator's command to a running change. No command cancels a POST that has already started.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum OperatorCommand {
    /// Continues with the remaining steps, also after a failure.
    Continue,
    /// Stops after the current step, and asks the operator how to proceed.
    Stop,
    /// Rolls back every step that has, or may have, the new spec.
    #[serde(rename = "put-back")]
    RollBack,
    /// Ends the change and leaves every service as it is now.
    #[serde(rename = "leave")]
    KeepAsIs,
    /// Gives up ownership of the unfinished change, so that any manager can resume it.
    Detach,
    /// Skips the rest of the time in which pinnace watches the services for new problems, and ends the change as done.
    EndWatch,
}

impl OperatorCommand {
    /// True if sending this command to an unfinished change of `plan` restores the previous version. Undoing a rollback
    /// does not count, because that would bring back the version that the operator wanted to remove.
    pub(crate) fn returns_to_what_ran(self, plan: &Plan) -> bool {
        self == Self::RollBack && !plan.is_rollback()
    }

    /// Returns the command's name in the journal and in JSON output. These names are stored, so they must not change.
    pub fn code(self) -> &'static str {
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

/// A command to a running change, and what triggered the command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SentCommand {
    pub command: OperatorCommand,
    /// The cause, such as `SIGTERM`, if the command did not come from an operator.
    pub signal: Option<&'static str>,
    /// True if nobody will answer questions after this command. The change then detaches instead of asking.
    pub is_last: bool,
}

impl From<OperatorCommand> for SentCommand {
    fn from(command: OperatorCommand) -> Self {
        Self { command, signal: None, is_last: false }
    }
}
