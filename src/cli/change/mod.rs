//! The verbs that plan and apply changes.

pub(super) mod apply;
pub(super) mod check;
pub(super) mod node;
pub(super) mod pin_edit;
pub(super) mod plan;
pub(super) mod planning;
pub(super) mod resume;
pub(super) mod scale;
pub(super) mod stack_file;
mod update;
mod wish;
