//! How far a step has come, and in which direction it goes.

use serde::{Deserialize, Serialize};

/// The state of a step; a ticket stores one letter per step.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum StepState {
    /// The initial state: the service was not touched.
    #[default]
    #[serde(rename = "-")]
    Untouched,
    /// The update is being posted, or its rollout is being watched.
    #[serde(rename = "p")]
    Updating,
    /// Converged on the target.
    #[serde(rename = "d")]
    Done,
    /// The rollback is being posted, or its rollout is being watched.
    #[serde(rename = "u")]
    RollingBack,
    /// Rolled back to the original values.
    #[serde(rename = "U")]
    RolledBack,
    /// Failed; the service may have the new spec.
    #[serde(rename = "f")]
    Failed,
    /// Superseded: another tool changed the service.
    #[serde(rename = "o")]
    Superseded,
}

impl StepState {
    /// Returns its word for a reader, who must not take a refusal for a rollback.
    pub fn word(self, is_refused: bool) -> &'static str {
        if is_refused && self == Self::RolledBack { "refused" } else { self.label() }
    }

    const ALL: [(Self, char, &'static str); 7] = [
        (Self::Untouched, '-', "untouched"),
        (Self::Updating, 'p', "updating"),
        (Self::Done, 'd', "done"),
        (Self::RollingBack, 'u', "rolling-back"),
        (Self::RolledBack, 'U', "rolled-back"),
        (Self::Failed, 'f', "failed"),
        (Self::Superseded, 'o', "superseded"),
    ];

    /// Returns whether the step has no result yet.
    pub fn is_open(self) -> bool {
        matches!(self, Self::Untouched | Self::Updating | Self::RollingBack)
    }

    /// Returns the letter that a ticket stores.
    pub fn letter(self) -> char {
        Self::ALL.iter().find(|(state, ..)| *state == self).map_or('-', |(_, letter, _)| *letter)
    }

    /// Returns the state's name, in lower case with hyphens.
    pub fn label(self) -> &'static str {
        Self::ALL.iter().find(|(state, ..)| *state == self).map_or("untouched", |(.., word)| word)
    }

    /// Returns the state of a letter; `None` if the letter is unknown.
    pub(crate) fn from_letter(letter: char) -> Option<Self> {
        Self::ALL.iter().find(|(_, l, _)| *l == letter).map(|(state, ..)| *state)
    }
}

/// The direction of a POST: forward to the plan's target, or back to the original values.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, derive_more::Display)]
pub enum Direction {
    /// Forward to the target.
    #[default]
    #[serde(rename = "to")]
    #[display("to")]
    Forward,
    /// Back to the original values.
    #[serde(rename = "back")]
    #[display("back")]
    Back,
}
