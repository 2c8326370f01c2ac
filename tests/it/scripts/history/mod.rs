//! Tests of the journal and the history.

mod change_ids;
mod drift;
mod events;
mod history_events;
mod journal;
pub(crate) mod journal_faults;
mod returned;
mod run_evidence;
mod service_events;
mod unreadable_records;
