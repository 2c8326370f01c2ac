//! The commands that need no real swarm.
//!
//! `config.rs` implements `config` and `keys`, and `completion.rs` provides shell completion and the manual page.
//! `demo/`, `replay.rs` and `sim.rs` each implement the command of the same name.

pub(super) mod completion;
pub(super) mod config;
pub(super) mod demo;
pub(super) mod replay;
pub(super) mod sim;
