//! Changes on a real swarm.

mod custom_images;
mod drains;
mod failures;
mod plan_options;
mod plans;
pub(crate) mod revisions;
mod rollback;
mod scaling;
mod without_registry;
