//! The pure core: data types and decisions, without IO, async code, a clock or a terminal.
//!
//! This crate is internal to pinnace. It is published only so that `cargo install pinnace` works, and any release may change it.

#![cfg_attr(not(test), deny(clippy::disallowed_methods, clippy::disallowed_types))]

pub mod admission;
mod base_system;
pub mod change;
pub mod check;
pub mod checkup;
pub mod contract;
pub mod databases;
pub mod export;
pub mod finding;
pub mod fuzzy;
pub mod handover;
pub mod history;
pub mod id;
pub mod image;
pub mod image_search;
pub mod image_tag;
pub mod inspect;
pub mod journal;
pub mod logs;
pub mod name_list;
pub mod node_report;
pub mod pins;
pub mod placement_diagnosis;
pub mod plan;
pub mod problem;
pub mod product;
pub mod recording;
pub mod redacted;
pub mod registry;
mod release;
#[cfg(any(test, feature = "test-support"))]
pub mod sample;
pub mod sanitize;
pub mod saved_text;
pub mod secret_reference;
pub mod selector;
pub mod settings;
pub mod size;
pub mod spread;
pub mod stack_file;
pub mod swarm;
pub mod time;
pub mod updates;
pub mod wire;
pub mod world;
