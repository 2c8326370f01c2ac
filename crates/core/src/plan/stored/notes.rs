//! Stores a step's notes as two lists of texts, one for reasons and one for other notes. Parallel lists hold the codes
//! and ranks.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::plan::{Rank, Step, StepNote};

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub(super) struct StoredNotes {
    reasons: Vec<String>,
    notes: Vec<String>,
    /// The code of each sentence in `reasons`, in the same order. Older plans lack the codes and ranks.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    reason_codes: Vec<String>,
    /// The code of each sentence in `notes`, in the same order.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    note_codes: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    note_ranks: Vec<Rank>,
}

impl StoredNotes {
    pub(super) fn of(step: &Step) -> Self {
        let mut stored = Self::default();
        for note in &step.notes {
            let has_code = !note.code.is_empty();
            if note.rank == Rank::Reason {
                stored.reasons.push(note.text.clone());
                stored.reason_codes.extend(has_code.then(|| note.code.clone()));
            } else {
                stored.notes.push(note.text.clone());
                stored.note_codes.extend(has_code.then(|| note.code.clone()));
                stored.note_ranks.extend(has_code.then_some(note.rank));
            }
        }
        stored
    }

    pub(super) fn into_notes(self) -> Vec<StepNote> {
        let mut notes = Vec::new();
        for (at, text) in self.reasons.into_iter().enumerate() {
            let code = self.reason_codes.get(at).cloned().unwrap_or_default();
            notes.push(StepNote { code, rank: Rank::Reason, text });
        }
        for (at, text) in self.notes.into_iter().enumerate() {
            let code = self.note_codes.get(at).cloned().unwrap_or_default();
            notes.push(StepNote { code, rank: self.note_ranks.get(at).copied().unwrap_or(Rank::Detail), text });
        }
        notes
    }
}
