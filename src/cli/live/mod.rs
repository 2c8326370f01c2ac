//! The verbs that show what runs now.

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
