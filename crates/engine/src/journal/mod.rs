//! Storage for the history of changes. Start at [`Journal`].
//!
//! A change is recorded in two places. The *journal* is shared by all operators as Docker configs, or is kept in a
//! folder on this machine if configs cannot be created. The *local log* is a file on this machine. Core's `journal`
//! module defines the stored values; this module only reads and writes them.
//!
//! - `store.rs` implements the journal's protocol, on top of `object_store.rs`.
//! - `file_store.rs` emulates Docker configs in a folder.
//! - `local_log.rs` reads and appends to the local log.

/// The warning shown when the journal is kept on disk instead of in the swarm.
pub const LOCAL_JOURNAL: &str =
    "the journal is on this machine only: pinnace on other machines cannot see past or running changes";

mod file_store;
mod local_log;
mod object_store;
mod store;

pub(crate) use local_log::off_thread;
pub use local_log::{LoadedLog, LocalLog, LocalLogError};
pub use store::{ClaimResult, Journal, Liveness, is_given_up};
