//! Dialogs: windows over a screen that receive all keys. Each sees the model and its own state.

pub(crate) mod footer_input;
pub(crate) mod help;
pub mod login;
pub mod login_check;
pub(crate) mod node_actions;
pub mod palette;
pub mod part_values;
pub(crate) mod picker;
pub(crate) mod texts;
pub mod variables;
