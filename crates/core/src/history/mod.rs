//! The history of a service: the images that ran in it, and its rollback candidates. The sources are the journal, the
//! engine's previous spec, the task history, and the observations that consoles and `pinnace record` made.

mod candidates;
mod deploy_origin;
mod deploys;
mod docker_rollback;
pub mod drift;
mod earlier_orders;
mod edit_description;
mod episodes;
mod evidence;
pub mod external_deploy_detection;
mod external_event_detection;
mod health_watch;
mod image_cache;
mod last_deploy;
mod needed_images;
mod node_condition;
mod part_names;
mod pins_in_force;
pub mod rebuilt;
pub mod recording;
pub mod releases;
mod remembered_events;
pub mod returned;
mod revision;
mod revision_list;
mod revisions;
mod rewrites;
mod rollback_target;
pub(crate) mod service_steps;
mod service_update;
mod skipped_deploys;
mod target;
mod timeline;

pub(crate) use candidates::replaced_targets;
pub use candidates::{
    CHANGES, EngineCopy, ImageRunOutcome, ListedRevision, Pullable, RollbackCandidate, date_queries, earlier,
    had_others, known, queries, wants_of,
};
pub(crate) use deploy_origin::deploy_origin;
pub(crate) use deploys::{NewestDeploy, Together, Write};
pub use docker_rollback::DockerRollback;
pub(crate) use docker_rollback::has_forgotten_rollout;
pub(crate) use earlier_orders::earlier_orders;
pub(crate) use edit_description::describe_edits;
pub use edit_description::field_word;
pub(crate) use edit_description::{changed_amounts, edit_word, part_words};
pub use episodes::{Episode, episodes};
pub(crate) use evidence::{Outages, claimed_by, is_known_beside_journal, last_healthy, ran_here};
pub use evidence::{Reversal, RolledBack, evidence, failed_here};
pub use external_event_detection::external_events;
pub(crate) use external_event_detection::{EventSearch, search_events};
pub use health_watch::HealthWatch;
pub use image_cache::describe;
pub(crate) use image_cache::{ImagePlaces, describe_nodes, landings, nodes_by_text, nodes_that_ran};
pub(crate) use last_deploy::{before_last_deploy, before_last_edit, has_gone_back, widen_to_last_deploy};
pub use needed_images::{NeededImage, needed_image_queries, needed_images};
pub use node_condition::{ConditionOrigin, NodeCondition, condition_queries, node_conditions};
pub use part_names::NamedPart;
pub use pins_in_force::in_force;
pub use revision::Revision;
pub(crate) use revision::is_revision_id;
pub use revision_list::{newest_first, offers_parts, revision_list};
pub use revisions::{RevisionChange, changed_since_good, offered, revisions};
pub(crate) use revisions::{has_own_trouble, is_failing, last_good};
pub(crate) use rewrites::{before_rewrite, last_deploy_of, last_step_on, standing_hotfixes};
pub use rollback_target::RollbackTarget;
pub use service_steps::{CandidateSource, ServiceChangeEntry, steps};
pub(crate) use service_steps::{redone, unread};
pub(crate) use service_update::MAYBE_CONTROL_PLANE;
pub(crate) use skipped_deploys::{SkippedDeploy, is_previous};
pub use target::{TargetSearch, undoes_rollback};
pub(crate) use target::{image_way_back, is_mended_by_docker, journal_way, last_resort, whole_way_back};
pub use timeline::{TimelineEntry, incident_timeline, since, timeline};
