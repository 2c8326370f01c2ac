//! The two places where a change is recorded: the journal, in the swarm's Raft store or instead in a folder of
//! this machine, and the local log on this machine's disk.

/// The note shown when the journal is on disk.
pub const LOCAL_JOURNAL: &str =
    "the journal is on this machine only: pinnace on other machines cannot see past or running changes";

mod file_store;
mod local_log;
mod object_store;
mod store;

pub(crate) use local_log::off_thread;
pub use local_log::{LoadedLog, LocalLog, LocalLogError};
pub use store::{ClaimResult, Journal, Liveness, is_given_up};
