//! The console without its terminal: configuration, state, update and view. No clock, no IO, no async.
//!
//! Each screen has a folder below [`screens`] with its state, its update and its view. Windows over a screen
//! are in [`dialogs`], and drawing code shared by several views is in [`widgets`].

pub mod action;
pub mod attention;
pub mod availability;
pub mod banner;
pub mod clusters;
pub mod config;
pub mod dialogs;
mod external_deploys;
pub mod filter;
pub mod last_lines;
pub mod layout;
pub mod mouse;
pub mod msg;
mod permanent_fix;
mod pinned_image_facts;
pub mod reading_time;
pub mod remembered;
mod rollback_target;
pub mod screens;
pub mod selection;
pub mod state;
pub mod tour;
pub mod update;
pub mod view;
pub mod widgets;
mod wrap;

pub use msg::{ArrivedMsg, Effect, Msg};
pub use state::{ClusterState, Screen, State};
pub use update::{TickRate, pace, update};
pub use view::view;
