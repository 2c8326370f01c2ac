//! The integration tests of pinnace.
#![cfg(test)]
// The compiler exceeds the default limit while proving that a change's future is `Send`.
#![recursion_limit = "256"]

mod changes;
mod connections;
mod faults;
mod formats;
mod process;
mod registries;
mod support;
mod terminals;

mod conformance;
mod docker_cli;
#[path = "../../crates/tui/tests/it/drawing.rs"]
mod drawing;
mod lab;
mod rollouts;
mod scripts;
mod sources;
