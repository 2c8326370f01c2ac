//! Drops the log pieces that a reopened stream sends a second time.

use std::collections::{BTreeMap, VecDeque};

use crate::docker::LogPiece;

/// The maximum number of log pieces per task that are requested again when a stream is reopened.
pub(super) const REPEATED: u32 = 1000;

/// Detects repeated log pieces by the hashes of a service's most recent pieces. Equal pieces are counted, not merged,
/// because within a single stream they are distinct lines.
#[derive(Debug, Default)]
pub(super) struct RepeatFilter {
    by_task: BTreeMap<Option<String>, VecDeque<u64>>,
    /// For each hash, how many pieces with that hash were received before the stream was reopened, and have not arrived
    /// again yet.
    expected: BTreeMap<u64, usize>,
}

impl RepeatFilter {
    /// Call this when a new stream is opened. The new stream may repeat each remembered piece once.
    pub(super) fn reopen(&mut self) {
        self.expected.clear();
        for hash in self.by_task.values().flatten() {
            *self.expected.entry(*hash).or_default() += 1;
        }
    }

    /// Records a log piece. Returns false if the piece is a repeat from an earlier stream.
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
