//! Connects a command to its clusters.
//!
//! Start at `Session::open` in `session.rs`. `config_files.rs` reads the configuration, and `clusters.rs` resolves
//! cluster names to addresses. `cluster_guard.rs` admits writes, `guarded_swarms.rs` finds the swarm behind each guard,
//! and `console_clusters.rs` collects the clusters for the console.

pub(super) mod cluster_guard;
pub(super) mod clusters;
pub(super) mod config_files;
pub(super) mod console_clusters;
mod guarded_swarms;
pub(super) mod session;
