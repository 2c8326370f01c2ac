//! The verbs that plan and apply changes.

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
