//! Widgets: drawing code shared by screens and dialogs. They draw from data or from the model.

pub(crate) mod counts;
pub(crate) mod detail_lines;
pub(crate) mod diagnosis;
pub(crate) mod finding;
pub(crate) mod hint;
pub(crate) mod line_builder;
pub(crate) mod line_input;
pub(crate) mod node_summary;
pub(crate) mod pane;
pub(crate) mod popup;
pub(crate) mod service_facts;
pub(crate) mod symbols;
pub(crate) mod table;
pub mod tag_list;
pub(crate) mod tasks;
pub(crate) mod timeline_table;
pub(crate) mod unit_details;
pub(crate) mod usage;
