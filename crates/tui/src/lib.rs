//! pinnace's interactive console, without the terminal. This crate has no clock, IO or async code. The terminal and the
//! event loop are in the main crate, in `src/console/`.
//!
//! The console follows the Elm architecture. Keys, timers and observations of a cluster arrive as a [`Msg`].
//! [`update()`] applies the message to the [`State`] and returns a list of [`Effect`]s, and [`view()`] draws the state.
//! The event loop carries out the effects, and reports their results as new messages. Effects are plain data and each
//! message carries its arrival time, so the same messages always lead to the same state.
//!
//! Observations come from the engine crate's `ClusterWatch`. The console has one watch for each cluster, which also
//! answers queries and records what other tools deploy.
//!
//! Start reading at [`update()`]. Imports point one way, down this list:
//!
//! - [`app`] holds the stack of screens and the open dialog.
//! - [`screens`] and [`dialogs`] each see only the model and their own state.
//! - [`widgets`] is the drawing code that screens and dialogs share.
//! - [`model`] is the data that all of them may read.
//!
//! The other modules support those layers:
//!
//! - `action` lists the actions that a key can be bound to, and `config` parses settings, keymaps and themes.
//! - `prompts` defines a screen's requests for a dialog, and `filter` has the filters that narrow a list.
//! - `layout` divides the screen, and `motion` moves the cursor and scrolls.
//! - `wrap` measures and wraps text, `distinct` shortens similar names, and `ascii` converts a frame to ASCII.
//!
//! This crate is internal to pinnace. It is published only so that `cargo install pinnace` works, and any release may
//! change it.

#![cfg_attr(not(test), warn(clippy::disallowed_methods, clippy::disallowed_types))]
pub mod action;
pub mod app;
pub mod ascii;
mod clipboard;
pub mod config;
pub mod dialogs;
mod distinct;
pub mod filter;
pub mod layout;
pub mod model;
pub mod motion;
pub mod msg;
mod named_enum;
pub mod prompts;
pub mod screens;
pub mod widgets;

pub use app::State;
pub use app::update::{TickRate, pace, update};
pub use app::view::view;
pub use model::clusters::ClusterState;
pub use msg::{ArrivedMsg, Effect, Msg};
