//! pinnace: a terminal console and command-line tool for Docker Swarm.
//!
//! This crate contains the two front ends: the commands ([`cli`]) and the console's event loop ([`console`]). Start at
//! [`cli::run`]. Both front ends share the crates under `crates/`, which ARCHITECTURE.md introduces.
//!
//! `out` prints the output of all commands, and `recorder` records a cluster for `pinnace record --follow`.
//! `program_log` is pinnace's own log (`--log FILE`), and `background_writer` writes to a file on a separate thread.

mod background_writer;
pub mod cli;
pub mod console;
mod out;
mod program_log;
mod recorder;
