//! The commands that plan and apply changes.
//!
//! Most commands build a goal, turn the goal into a plan with `PlanWithInput` (`planning.rs`), and pass the plan to
//! `show_or_apply` (`apply.rs`). Start reading there.
//!
//! The output has three parts: `plan_text.rs` prints the plan, `progress_text.rs` the progress, and `outcome_text.rs`
//! the result, which `result.rs` collects. The core crate decides what a plan and an outcome contain; these files only
//! lay them out.
//!
//! `pin_edit.rs`, `update.rs`, `paused_update.rs` and `trust_coverage.rs` are helpers. Each of the other modules
//! implements the commands that its first comment names.

pub(super) mod apply;
pub(super) mod check;
pub(super) mod deploy;
pub(super) mod node;
mod outcome_text;
mod paused_update;
pub(super) mod pin_edit;
pub(super) mod plan;
mod plan_text;
pub(super) mod planning;
mod progress_text;
pub(super) mod refresh;
mod result;
pub(super) mod resume;
pub(super) mod scale;
pub(super) mod stack_file;
mod trust_coverage;
mod update;
pub(super) mod wait;
