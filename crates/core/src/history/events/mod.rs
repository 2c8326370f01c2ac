//! What happened in a cluster, for people: changes, what other tools did, and the trouble of services and nodes.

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
