//! The states of a change and of its holds.

use serde::{Deserialize, Serialize};

/// The state of a change, as its slot stores it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ChangeState {
    /// An owner holds the change.
    Running,
    /// Released unfinished; any manager may resume the change.
    Detached,
    /// Every step is at its target.
    Done,
    /// A step failed, and no step has the new spec.
    Failed,
    /// Rolled back on an operator's order.
    #[serde(rename = "undone")]
    RolledBackByUser,
    /// Partial: the change ended, and steps have the new spec that should not have it, or not all steps
    /// have it.
    #[serde(rename = "left")]
    Partial,
    /// Abandoned: the change was closed before it began.
    #[serde(rename = "void")]
    Abandoned,
}

impl ChangeState {
    const ALL: [(Self, &'static str); 7] = [
        (Self::Running, "running"),
        (Self::Detached, "detached"),
        (Self::Done, "done"),
        (Self::Failed, "failed"),
        (Self::RolledBackByUser, "undone"),
        (Self::Partial, "left"),
        (Self::Abandoned, "void"),
    ];

    /// Returns the state's word for screens and JSON. Stored slots have other words for three states.
    pub fn label(self) -> &'static str {
        match self {
            Self::RolledBackByUser => "rolled-back",
            Self::Partial => "partial",
            Self::Abandoned => "abandoned",
            _ => self.as_str(),
        }
    }

    /// Returns the state's name as a slot stores it.
    pub fn as_str(self) -> &'static str {
        Self::ALL.iter().find(|(state, _)| *state == self).map_or("running", |(_, word)| word)
    }

    /// Returns the state of a name; `None` if the name is unknown.
    pub fn from_word(word: &str) -> Option<Self> {
        Self::ALL.iter().find(|(_, w)| *w == word).map(|(state, _)| *state)
    }

    /// Returns whether the state is terminal. A terminal slot is never written again.
    pub fn is_terminal(self) -> bool {
        !matches!(self, Self::Running | Self::Detached)
    }
}

/// Where a step with a canary stands.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum HoldState {
    #[default]
    None,
    /// The hold is in the spec.
    Standing,
    /// An operator has ordered its release; the slot does not say so yet.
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
