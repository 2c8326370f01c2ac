//! Builds the timeline of a cluster: pinnace's changes, what other tools did, and problems with services and nodes.
//!
//! Start at `history_entries` in `entries.rs` to see how the timeline is shown, and at `Recorder::look` in `recording/`
//! to see how events are collected.
//!
//! - `external_event_detection.rs` finds events in the state of the swarm, and `remembered_events.rs` in Docker's event
//!   log.
//! - `service_update.rs` decides whether pinnace made a service's last update.
//! - `health_watch.rs` turns lasting health changes into events.
//! - `external_deploy_detection.rs` finds working images that are not on record yet.
//! - `episodes.rs` groups timeline entries by cause.
//! - `node_condition.rs` explains why a node takes no tasks.
//! - `recent.rs` lists recent events for the diagnosis and the activity chart.

pub(super) mod entries;
pub(super) mod episodes;
pub mod external_deploy_detection;
pub(super) mod external_event_detection;
pub(super) mod health_watch;
pub(super) mod node_condition;
pub(crate) mod recent;
pub mod recording;
pub(super) mod remembered_events;
pub(super) mod service_update;
