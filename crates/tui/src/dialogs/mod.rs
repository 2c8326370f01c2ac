//! Dialogs are windows that open over a screen and receive all keys. Each dialog sees only the model and its own state.
//!
//! `app/dialog.rs` opens the dialogs and passes keys to them. `texts.rs` has the simplest ones: messages, details and
//! confirmations. `palette/` and `picker.rs` are searchable lists, `footer_input.rs` is the input line, and `help.rs`
//! lists the keys.
//!
//! The other dialogs each handle one subject:
//!
//! - `login.rs` asks for registry credentials, and `login_check.rs` is shown while a registry checks credentials.
//! - `variables/` edits a service's environment variables, limits and constraints for a hotfix.
//! - `part_values.rs` shows the current and earlier values of the settings that a rollback restores.
//! - `node_actions.rs` lists the actions on nodes, such as drain and promote.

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
