//! The commands about the past: `history`, `events`, `report`, `record` and `journal`.
//!
//! Each command is in the file of the same name. Start at `run` in `history.rs`. `history_change.rs`, `history_text.rs`
//! and `rollback_candidates.rs` build the output of `history`.

pub(super) mod events;
pub(super) mod history;
pub(super) mod journal;
pub(super) mod record;
pub(super) mod report;
pub(super) mod rollback_candidates;
