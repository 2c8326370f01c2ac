//! The states of a change, and the marks and holds of its steps.

use serde::{Deserialize, Serialize};
use strum::{EnumString, IntoStaticStr};

/// The state of a change, as its ticket stores it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, IntoStaticStr, EnumString)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase")]
pub enum ChangeState {
    /// An owner holds the change.
    #[default]
    Running,
    /// Released unfinished; any manager may resume the change.
    Detached,
    /// Every step is at its target.
    Done,
    /// A step failed, and no step has the new spec.
    Failed,
    /// Rolled back on an operator's order.
    #[serde(rename = "undone")]
    #[strum(serialize = "undone")]
    RolledBackByUser,
    /// Partial: the change ended, and steps have the new spec that should not have it, or not all steps
    /// have it.
    #[serde(rename = "left")]
    #[strum(serialize = "left")]
    Partial,
    /// Abandoned: the change was closed before it began.
    #[serde(rename = "void")]
    #[strum(serialize = "void")]
    Abandoned,
}

impl ChangeState {
    /// Returns the state's word for screens and JSON. Stored tickets have other words for three states.
    pub fn label(self) -> &'static str {
        match self {
            Self::RolledBackByUser => "rolled-back",
            Self::Partial => "partial",
            Self::Abandoned => "abandoned",
            _ => self.as_str(),
        }
    }

    /// Returns the state's name as a ticket stores it.
    pub fn as_str(self) -> &'static str {
        self.into()
    }

    /// Returns the state of a name; `None` if the name is unknown.
    pub fn from_word(word: &str) -> Option<Self> {
        word.parse().ok()
    }

    /// Returns whether the state is terminal. A terminal ticket is never written again.
    pub fn is_terminal(self) -> bool {
        !matches!(self, Self::Running | Self::Detached)
    }
}

/// What was seen of the two versions of a step. The ticket keeps the marks, for a takeover and for the history.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum StepMark {
    /// The step failed by itself, and was not only rolled back along with another one.
    Culprit,
    /// The tasks of the new version stayed up until the step was rolled back.
    StayedUp,
    /// The old version was restored, and its tasks failed.
    RollbackFailed,
    /// The step was taken again after that.
    Returned,
}

impl StepMark {
    pub const ALL: [Self; 4] = [Self::Culprit, Self::StayedUp, Self::RollbackFailed, Self::Returned];
}

/// Where a step with a canary stands.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum HoldState {
    #[default]
    None,
    /// The hold is in the spec.
    Standing,
    /// An operator has ordered its release; the ticket does not say so yet.
    Ordered,
    Released,
    /// It was released although the probe decided nothing, so that is not asked again.
    Overruled,
}

impl HoldState {
    pub fn stands(self) -> bool {
        matches!(self, Self::Standing | Self::Ordered)
    }

    pub fn is_released(self) -> bool {
        matches!(self, Self::Released | Self::Overruled)
    }
}
