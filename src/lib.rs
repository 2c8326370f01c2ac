//! pinnace: a terminal console for Docker Swarm.
//!
//! This crate holds the verbs ([`cli`]) and the console's loop ([`console`]); everything they use is in the
//! crates below `crates/`. ARCHITECTURE.md describes the dependencies between them.

mod background_writer;
pub mod cli;
pub mod console;
mod out;
mod program_log;
mod recorder;
