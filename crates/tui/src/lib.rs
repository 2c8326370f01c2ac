//! The console without its terminal: configuration, state, update and view. No clock, no IO, no async.
//!
//! Imports point one way: [`app`] knows the [`screens`] and [`dialogs`], these know the [`widgets`], and all know the [`model`].
//!
//! This crate is internal to pinnace. It is published only so that `cargo install pinnace` works, and any release may change it.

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
pub mod wrap;

pub use app::State;
pub use app::update::{TickRate, pace, update};
pub use app::view::view;
pub use model::clusters::ClusterState;
pub use msg::{ArrivedMsg, Effect, Msg};
