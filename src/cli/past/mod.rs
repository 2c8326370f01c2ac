//! The commands about the past: `history`, `events`, `report`, `record` and `journal`.
//!
//! Each command is in the file of the same name. Start at `run` in `history.rs`.

pub(super) mod events;
pub(super) mod history;
pub(super) mod journal;
pub(super) mod record;
pub(super) mod report;
