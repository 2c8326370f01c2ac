//! What a screen hands to a dialog: a text to show, a question to ask, the purpose of an input line, the pins to choose
//! an image for.

use std::time::Duration;

use pinnace_core::change::OperatorCommand;
use pinnace_core::pins::PinScope;
use pinnace_core::swarm::GroupKey;
use pinnace_core::swarm::id::ServiceId;

use crate::action::{Action, KeyContext};
use crate::config::Keymap;
use crate::model::clusters::ClusterId;

/// A text in full, in a window.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TextDialog {
    /// The title of the window.
    pub title: String,
    /// The lines of the text, before wrapping.
    pub lines: Vec<String>,
    /// The first line shown, counted after wrapping.
    pub top: usize,
    /// What the key for copying copies here.
    pub copy: Option<Copyable>,
}

impl TextDialog {
    pub fn new(title: String, lines: Vec<String>) -> Self {
        Self { title, lines, top: 0, copy: None }
    }
}

/// A text for the clipboard, and what it is.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Copyable {
    pub what: String,
    pub text: String,
}

/// The purpose of an input line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FooterInputPurpose {
    /// The filter of the rows.
    Filter,
    /// The operator's reason for applying a plan.
    Reason,
    /// The reason that this action needs on a protected cluster; the cluster's name is asked for after it.
    ReasonFor(ActionToConfirm),
    /// The name of a protected cluster, typed to confirm this action there.
    ClusterName(ActionToConfirm),
    /// The number of replicas to plan.
    Replicas,
    /// The label to set on a node.
    NodeLabel,
    /// The text that the shown lines of a log must have.
    LogFilter,
    /// The text to search in a log.
    LogSearch,
    /// The time from which a log is read.
    LogSince,
}

impl FooterInputPurpose {
    pub(crate) fn is_reason(self) -> bool {
        matches!(self, Self::Reason | Self::ReasonFor(_))
    }

    /// Returns whether the text is used only once it is entered, and not while it is typed.
    pub(crate) fn counts_once_complete(self) -> bool {
        matches!(self, Self::Replicas | Self::NodeLabel | Self::LogSince | Self::ClusterName(_))
    }

    /// Returns the label before the line, and a hint for typing it.
    pub(crate) fn words(self, keymap: &Keymap) -> (&'static str, String) {
        let confirm = keymap.name_keys(KeyContext::FooterInput, Action::Open);
        match self {
            Self::Filter => ("filter ", "text !not state: image: node: member: label:k=v".into()),
            Self::Reason => ("reason ", format!("shown in the history; press {confirm} to save")),
            Self::ReasonFor(_) => ("reason ", format!("protected: type a reason, and press {confirm} to continue")),
            // The footer's hint names the cluster.
            Self::ClusterName(_) => ("cluster ", String::new()),
            Self::Replicas => ("replicas ", format!("a number, +N or -N, then {confirm}; 0 stops the service")),
            Self::NodeLabel => ("label ", format!("KEY=VALUE, then {confirm} for the plan")),
            Self::LogFilter => {
                ("only lines with ", "!text hides matching lines; lines marked ! are from stderr".into())
            }
            Self::LogSearch => {
                let next = keymap.name_keys(KeyContext::Logs, Action::NextMatch);
                let previous = keymap.name_keys(KeyContext::Logs, Action::PreviousMatch);
                ("search ", format!("press {confirm}, then {next} and {previous} for the next and the previous match"))
            }
            Self::LogSince => ("since ", "5m, 2h30m or 03:10; empty for the last lines".into()),
        }
    }
}

/// A question that must be confirmed before an action.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Confirmation {
    pub what: ActionToConfirm,
    /// The question, shown as the window's title.
    pub title: String,
    /// The lines of explanation.
    pub lines: Vec<String>,
}

/// The action that a question confirms.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ActionToConfirm {
    /// Ending the console.
    Quit,
    /// Applying the plan.
    Apply,
    StartSampler,
    /// Sending this order to a change.
    OperatorCommand(OperatorCommand),
}

impl ActionToConfirm {
    /// Returns whether an action means yes: the general one, or the order that is asked about.
    pub(crate) fn is_confirmed_by(self, action: Action) -> bool {
        let order = match self {
            Self::OperatorCommand(OperatorCommand::Continue) => Some(Action::ResumeContinue),
            Self::OperatorCommand(OperatorCommand::RollBack) => Some(Action::ResumeRollBack),
            Self::OperatorCommand(OperatorCommand::KeepAsIs) => Some(Action::ResumeKeep),
            _ => None,
        };
        action == Action::Open || Some(action) == order
    }

    /// Returns the label of the key that means yes: what it does.
    pub(crate) fn label(self) -> &'static str {
        match self {
            Self::Quit => "quit",
            Self::StartSampler => "start it",
            Self::Apply => Action::Apply.label(),
            Self::OperatorCommand(OperatorCommand::Continue) => Action::ContinuePastFailure.label(),
            Self::OperatorCommand(OperatorCommand::RollBack) => Action::Rollback.label(),
            Self::OperatorCommand(OperatorCommand::KeepAsIs) => Action::ResumeKeep.label(),
            Self::OperatorCommand(_) => "confirm",
        }
    }
}

/// A pin that gets the chosen image.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PinTarget {
    pub cluster: ClusterId,
    pub group: GroupKey,
    pub key: PinScope,
}

/// A request to choose an image.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ImageRequest {
    pub target: PinTarget,
    /// What the image is for, for the title.
    pub name: String,
    pub purpose: ImagePurpose,
}

/// What becomes of a chosen image.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ImagePurpose {
    /// It is pinned by a plan.
    Update {
        /// The other pins that get the same tag.
        others: Vec<PinTarget>,
        /// The one service that is meant. Its earlier revisions are offered too, as rollbacks.
        service: Option<ServiceId>,
    },
    /// The service is rolled back to it. Whole revisions are offered too.
    Rollback { service: ServiceId, name: String },
    /// It goes into a draft of the pins.
    Pin {
        draft: String,
        /// What the input line begins with.
        typed: String,
        /// The section of the keymap: the table and the text of the pins each have one for this.
        context: KeyContext,
    },
}

/// The pause after the last edit before an image is looked up, or a draft is saved.
pub(crate) const TYPING_PAUSE: Duration = Duration::from_millis(300);
