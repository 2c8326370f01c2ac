//! From a command line to its clusters: configuration, addresses, guards and the session of a verb.

pub(super) mod cluster_guard;
pub(super) mod clusters;
pub(super) mod config_files;
pub(super) mod console_clusters;
pub(super) mod session;
