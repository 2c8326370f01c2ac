//! The pieces that a stream sends again when it is opened again.

use std::collections::{BTreeMap, VecDeque};

use crate::docker::LogPiece;

/// The most pieces of each task that are read again when a stream is opened again.
pub(super) const REPEATED: u32 = 1000;

/// The last pieces of a service, by their hashes. Equal pieces are counted: one stream never repeats itself, however much its
/// pieces are alike.
#[derive(Debug, Default)]
pub(super) struct RepeatFilter {
    by_task: BTreeMap<Option<String>, VecDeque<u64>>,
    /// How often the present stream may still repeat each hash.
    expected: BTreeMap<u64, usize>,
}

impl RepeatFilter {
    /// Begins another stream, which may repeat each piece of the earlier ones.
    pub(super) fn reopen(&mut self) {
        self.expected.clear();
        for hash in self.by_task.values().flatten() {
            *self.expected.entry(*hash).or_default() += 1;
        }
    }

    /// Notes a piece; returns whether it is a new one.
    pub(super) fn note(&mut self, piece: &LogPiece) -> bool {
        if let Some(count) = self.expected.get_mut(&piece.hash).filter(|count| **count > 0) {
            *count -= 1;
            return false;
        }
        let hashes = self.by_task.entry(piece.task.clone()).or_default();
        hashes.push_back(piece.hash);
        if hashes.len() > REPEATED as usize {
            hashes.pop_front();
        }
        true
    }
}

#[cfg(test)]
mod tests {
    use pinnace_core::swarm::logs::LogOrigin;

    use super::*;

    #[test]
    fn equal_pieces_are_dropped_only_as_often_as_earlier_streams_had_them() {
        let mut filter = RepeatFilter::default();
        let mut new_in = |hashes: &[u64]| -> Vec<u64> {
            let (source, text) = (LogOrigin::Out, bytes::Bytes::new());
            let piece =
                LogPiece { source, at: None, stamp: None, task: None, node: None, text, is_partial: true, hash: 0 };
            filter.reopen();
            hashes.iter().copied().filter(|hash| filter.note(&LogPiece { hash: *hash, ..piece.clone() })).collect()
        };
        assert_eq!(new_in(&[1, 7, 7]), [1, 7, 7]);
        assert_eq!(new_in(&[1, 7, 7, 7, 7, 2]), [7, 7, 2]);
        assert_eq!(new_in(&[7, 7, 7, 7, 2, 2]), [2]);
    }
}
