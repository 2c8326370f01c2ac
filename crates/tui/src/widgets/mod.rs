//! Widgets: drawing code shared by screens and dialogs. They draw from data or from the model.

pub(crate) mod change_page;
pub(crate) mod chart;
pub(crate) mod counts;
pub mod editor;
pub(crate) mod finding;
pub(crate) mod frame;
pub(crate) mod hint;
pub(crate) mod image_checks;
pub(crate) mod line_builder;
pub(crate) mod line_input;
pub(crate) mod live_log;
pub(crate) mod node_page;
pub(crate) mod node_summary;
pub(crate) mod pane;
pub(crate) mod plan_summary;
pub(crate) mod popup;
pub(crate) mod styled_text;
pub(crate) mod symbols;
pub(crate) mod table;

pub(crate) mod step_table;
pub(crate) mod task_table;
pub(crate) mod timeline_table;
pub(crate) mod usage;
