//! The commands that show the current state of the swarm: `status`, `why`, `logs`, `top`, `tasks` and `pins`.
//!
//! Start at `run` in `status.rs` or `why.rs`. `status_text.rs` and `stack_text.rs` lay out the text of those two
//! commands, and `show_pins.rs` implements `pins`.
//!
//! Several commands share the modules that read extra information: `databases.rs`, `diagnoses.rs`, `drift.rs`,
//! `measure.rs`, `node_conditions.rs` and `returned.rs`.

pub(super) mod databases;
pub(super) mod diagnoses;
mod drift;
pub(super) mod logs;
pub mod measure;
pub(super) mod node_conditions;
pub(super) mod returned;
pub(super) mod show_pins;
mod stack_text;
pub(super) mod status;
mod status_text;
pub(super) mod tasks;
pub mod top;
pub(super) mod why;
