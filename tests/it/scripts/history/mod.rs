//! The journal, and what is known of the past.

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
