//! Tests of pins, plans and changes.

pub(crate) mod change_screens;
pub(crate) mod completion;
pub(crate) mod completion_states;
pub(crate) mod failed_task;
pub(crate) mod image_picker;
pub(crate) mod last_lines;
pub(crate) mod plan_options;
pub(crate) mod protected_changes;
pub(crate) mod reading_time;
pub(crate) mod running_change;
pub(crate) mod scaling;
pub(crate) mod stuck_question;
