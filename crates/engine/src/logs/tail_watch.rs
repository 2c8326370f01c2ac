//! Notices when a stream's `tail` has left lines out. Docker does not say so itself.

use std::collections::BTreeMap;

use pinnace_core::time::Time;

use crate::docker::LogPiece;

/// Counts the existing pieces that one stream sends for each task.
pub(super) struct TailWatch {
    tail: Option<u32>,
    /// Pieces from this time on are new, so the `tail` does not apply to them. `None` if the stream has no new pieces.
    new_from: Option<Time>,
    /// The count for each task, or `None` once the task has repeated a piece, which proves that nothing is missing.
    counts: BTreeMap<Option<String>, Option<u32>>,
    is_cut: bool,
}

impl TailWatch {
    pub(super) fn new(tail: Option<u32>, new_from: Option<Time>) -> Self {
        Self { tail, new_from, counts: BTreeMap::new(), is_cut: false }
    }

    /// Counts a piece. `is_repeat` is true if an earlier stream has sent the piece too.
    pub(super) fn note(&mut self, piece: &LogPiece, is_repeat: bool) {
        if self.tail.is_none() || self.new_from.is_some_and(|from| piece.at >= Some(from)) {
            return;
        }
        let count = self.counts.entry(piece.task.clone()).or_insert(Some(0));
        *count = count.filter(|_| !is_repeat).map(|count| count + 1);
        self.is_cut |= *count == self.tail;
    }

    /// Returns the `tail` if a task has reached it since the last call.
    pub(super) fn take_cut(&mut self) -> Option<u32> {
        self.tail.filter(|_| std::mem::take(&mut self.is_cut))
    }
}
