//! What plans contain, and when they are refused.

mod brevity;
mod builds;
mod custom_images;
mod cut_refresh;
mod databases;
mod fleet;
mod gate;
mod left_out;
mod nights;
mod other_edits;
mod outdated;
mod permanent;
mod plan_options;
mod prune;
mod refresh;
mod registry_requests;
mod rejections;
mod rollback_parts;
mod saved_plans;
mod stale_plans;
mod versions;
