//! The versioned JSON formats of plan files, `--json` output and the journal.
//!
//! All three use the same types, which are in [`v1`]. Within a version, fields are only ever added, and readers keep
//! the keys that they do not know. `spec_hashes.rs` removes the hashes of service specs from a plan before the plan is
//! printed.

mod schemas;
mod spec_hashes;
pub mod v1;

pub use spec_hashes::{PrintedPlan, without_spec_hashes};
