//! The verbs about the journal and the history.

pub(super) mod events;
pub(super) mod history;
mod history_change;
mod history_text;
pub(super) mod journal;
pub(super) mod record;
pub(super) mod report;
pub(super) mod rollback_candidates;
