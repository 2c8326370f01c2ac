//! pinnace: a terminal console and command-line tool for Docker Swarm.
//!
//! This crate contains the two front ends: the commands ([`cli`]) and the console's event loop ([`console`]). Start at
//! [`cli::run`]. Both front ends share the crates under `crates/`, which ARCHITECTURE.md introduces.

mod background_writer;
pub mod cli;
pub mod console;
mod out;
mod program_log;
mod recorder;
