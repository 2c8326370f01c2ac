//! The pure core: data types and decisions, without IO, async code, a clock or a terminal.
//!
//! This crate is internal to pinnace. It is published only so that `cargo install pinnace` works, and any release may change it.

#![cfg_attr(not(test), warn(clippy::disallowed_methods, clippy::disallowed_types))]

pub mod admission;
pub mod change;
pub mod diagnosis;
pub mod finding;
pub mod history;
pub mod image;
pub mod journal;
pub mod pinning;
pub mod pins;
pub mod plan;
pub mod planner;
pub mod queue;
pub mod reference;
pub mod refresh;
pub mod report;
pub mod rollout;
#[cfg(any(test, feature = "test-support"))]
pub mod sample;
pub mod settings;
pub mod swarm;
pub mod text;
pub mod time;
pub mod timeline;
pub mod wire;
pub mod world;
