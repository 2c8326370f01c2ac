//! The state of a step while a plan is applied, and whether the step is going forward or being rolled back.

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
    /// The step was applied, and its rollout has finished.
    #[serde(rename = "d")]
    Done,
    /// The rollback is being posted, or its rollout is being watched.
    #[serde(rename = "u")]
    RollingBack,
    /// The step was rolled back, so its service or node has the original values again.
    #[serde(rename = "U")]
    RolledBack,
    /// The step failed. The service may still have the new spec.
    #[serde(rename = "f")]
    Failed,
    /// Another tool changed the service.
    #[serde(rename = "o")]
    Superseded,
}

impl StepState {
    /// Returns the state's name for display. A step that failed without changing anything is `refused` rather than
    /// `rolled-back`.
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

    /// True if the step has not begun or is still in progress.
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

    /// Parses a letter from a ticket; `None` if the letter is unknown.
    pub(crate) fn from_letter(letter: char) -> Option<Self> {
        Self::ALL.iter().find(|(_, l, _)| *l == letter).map(|(state, ..)| *state)
    }
}

/// Whether a step is being applied, or rolled back to its original values.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, derive_more::Display)]
pub enum Direction {
    #[default]
    #[serde(rename = "to")]
    #[display("to")]
    Forward,
    #[serde(rename = "back")]
    #[display("back")]
    Back,
}
