//! Docker engines, registries, credentials and the journal; a cluster, which is one handle over all of them;
//! and the use cases of that handle: observe, resolve, execute. Depends on the core crate only.
//!
//! This crate is internal to pinnace. It is published only so that `cargo install pinnace` works, and any release may change it.

pub mod change_watch;
mod chart_logs;
pub mod clock;
pub mod cluster;
pub mod credentials;
mod databases;
pub mod docker;
pub mod execute;
mod fact_lookup;
mod helper_image;
mod http;
mod image_config;
pub mod journal;
pub mod logs;
pub mod observe;
pub mod pin_drafts;
pub mod private_files;
pub mod process;
mod proposed_logins;
pub mod registry;
mod running_logs;
pub mod shared_files;
pub mod signatures;
pub mod sites;
mod task_checks;
pub mod text_files;
mod usage;
pub mod version_manifest;
pub mod watch;
mod watched_times;

use std::sync::{Mutex, MutexGuard, PoisonError};

pub use http::install_crypto;

/// Locks a mutex, also after a thread panicked with it.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
