//! Changes on a real swarm.

mod builds;
mod careful;
mod clusters;
mod custom_images;
mod deploys;
mod drains;
mod failures;
mod helper_jobs;
mod node_labels;
mod patroni;
mod plan_options;
mod plans;
mod refresh;
mod revisions;
pub mod rollback;
mod scaling;
mod stack_files;
mod ways_out;
mod without_registry;
