//! Decides what a service can be rolled back to.
//!
//! Start at `default_target` in `default.rs`, which picks the target when the operator names none. Only
//! `last_worked.rs` decides which deploy worked last.
//!
//! - `rollback_target.rs` defines the target.
//! - `standing.rs` judges earlier deploys, and lists those that a rollback skips.
//! - `before_last_deploy.rs` finds what the last deploy replaced.
//! - `rewrites.rs` looks up pinnace's stack deploys and hotfixes in the journal.
//! - `candidates.rs` and `revision_list.rs` list the images and revisions that an operator can choose from.
//! - `part_names.rs` matches the spec parts that an operator includes or excludes.
//! - `stack_deploy.rs` decides which updates belong to one deploy of a stack.

pub(super) mod before_last_deploy;
pub(super) mod candidates;
pub(super) mod default;
mod forward;
pub(super) mod last_worked;
pub(super) mod part_names;
pub(super) mod revision_list;
pub(super) mod rewrites;
pub(super) mod rollback_target;
pub(super) mod stack_deploy;
pub(super) mod standing;
