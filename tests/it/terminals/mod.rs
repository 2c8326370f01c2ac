//! The console in real terminals.

mod colors;
mod console;
pub(crate) mod demo;
pub(crate) mod end_to_end;
mod incidents;
mod recording;
mod shell;
mod stopped;
mod tmux;
