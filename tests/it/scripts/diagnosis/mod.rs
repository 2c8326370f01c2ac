//! Tests of what pinnace reports about failing services.

mod crashes;
mod cut_output;
pub(crate) mod demo_world;
pub(crate) mod first_screen;
mod handover;
pub(crate) mod logs;
mod placement;
mod secrets;
mod trouble;
mod wording;
