//! Tests of changes, from plan to outcome.

mod automatic_rollback;
mod clocks;
mod follow_change;
mod habits;
mod heartbeats;
mod hotfix_keys;
mod jobs;
mod kills;
mod marks;
mod node_labels;
mod node_screen;
pub(crate) mod nodes;
mod one_shots;
mod outages;
mod pin_table;
mod rollback_candidates;
mod scale;
mod takeovers;
