//! The commands that plan and apply changes.
//!
//! Most commands build a goal, turn the goal into a plan with `PlanWithInput` (`planning.rs`), and pass the plan to
//! `show_or_apply` (`apply.rs`). Start reading there.
//!
//! The output has three parts: the plan's page, the progress (`progress_text.rs`), and the page of the outcome, which
//! `result.rs` collects and prints.
//!
//! `pin_edit.rs`, `update.rs`, `paused_update.rs` and `trust_coverage.rs` are helpers. Each of the other modules
//! implements the command that it is named after. `service.rs` has `update` and `set`, `deploy/` also `rollback --release`, and
//! `stack_file.rs` implements `pins --write` and `check --stack-file`.

pub(super) mod apply;
pub(super) mod check;
pub(super) mod deploy;
pub(super) mod node;
mod paused_update;
pub(super) mod pin_edit;
pub(super) mod plan;
pub(super) mod planning;
mod progress_text;
pub(super) mod refresh;
pub(super) mod remove;
mod result;
pub(super) mod resume;
pub(super) mod rotate;
pub(super) mod scale;
pub(super) mod service;
pub(super) mod stack_file;
pub(super) mod trust_coverage;
mod update;
pub(super) mod wait;
