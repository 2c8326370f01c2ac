//! The states that a ticket stores: of the whole change, of what was seen of each step, and of canary holds.

use serde::{Deserialize, Serialize};
use strum::{EnumString, IntoStaticStr};

/// The state of a change, as its ticket stores it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, IntoStaticStr, EnumString)]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase")]
pub enum ChangeState {
    /// A process owns the change and is applying it.
    #[default]
    Running,
    /// The change is unfinished, and no process is applying it. An operator can resume it through any manager.
    Detached,
    /// Every step was applied successfully.
    Done,
    /// A step failed, and none of the change's steps remains applied.
    Failed,
    /// The operator had the change rolled back.
    #[serde(rename = "undone")]
    #[strum(serialize = "undone")]
    RolledBackByUser,
    /// The change ended with only some steps applied, or with steps still applied that should have been rolled back.
    #[serde(rename = "left")]
    #[strum(serialize = "left")]
    Partial,
    /// The change was closed before it began.
    #[serde(rename = "void")]
    #[strum(serialize = "void")]
    Abandoned,
}

impl ChangeState {
    /// Returns the state's name for screens and JSON output. The journal stores other names for `RolledBackByUser`,
    /// `Partial` and `Abandoned`.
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

    /// Parses a state's name as a ticket stores it; `None` if the name is unknown.
    pub fn from_word(word: &str) -> Option<Self> {
        word.parse().ok()
    }

    /// True if the change has ended. The ticket of an ended change is never written again.
    pub fn is_terminal(self) -> bool {
        !matches!(self, Self::Running | Self::Detached)
    }
}

/// An observation about how the old or new version of a step's service behaved. Marks are stored in the change's ticket
/// (its progress in the journal), for the history and for any process that takes the change over.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum StepMark {
    /// The step itself failed, as opposed to being rolled back because another step failed.
    Culprit,
    /// The tasks of the new version stayed up until the step was rolled back.
    StayedUp,
    /// The old version was restored, and its tasks failed.
    RollbackFailed,
    /// The new version was applied again after the rollback had failed.
    Returned,
    /// The new version broke a service, and was kept.
    Harmful,
}

impl StepMark {
    pub const ALL: [Self; 5] = [Self::Culprit, Self::StayedUp, Self::RollbackFailed, Self::Returned, Self::Harmful];
}

/// Whether a step's update is held after its canary. A hold is an update policy with a very long delay, which keeps
/// Docker from updating the remaining tasks.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum HoldState {
    #[default]
    None,
    /// The service's spec contains the long update delay, so Docker does not update the remaining tasks.
    Standing,
    /// An operator has asked to continue the rollout, but the journal does not say so yet.
    Ordered,
    Released,
    /// The rollout was continued although the step's probe (its test command) was inconclusive, so the probe is not run
    /// again.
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
