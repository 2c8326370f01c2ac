//! Reconstructs what happened to services and nodes, whether pinnace or another tool did it.
//!
//! This module stores nothing. It joins the journal, the tasks and Docker's events into the deploys of a service and
//! the events of a swarm. The `journal` module, in contrast, defines what pinnace stores about its own changes.
//!
//! Start at `Past::of`, which lists the deploys of one service. Rollback targets, the console's rollback list, the
//! report of a change and the diagnosis all read that list and the evidence about it.
//!
//! - `past/` builds the list of deploys.
//! - `evidence/` judges whether each image and revision worked.
//! - `targets/` chooses what a rollback restores.
//! - `releases/` decides which releases are stored and kept.
//! - `events/` detects what happened without pinnace, and builds the timeline of a cluster.
//! - `divergence/` finds services that have drifted from a pin, or whose rollback was undone.
//! - `images/` tracks which nodes had an image, and images that were rebuilt on a node.
//! - `edit_description.rs` describes spec edits, and `tag_versions.rs` finds the versions behind a moving tag.

mod divergence;
mod edit_description;
mod events;
mod evidence;
mod images;
mod past;
pub mod releases;
mod tag_versions;
mod targets;

pub use divergence::pins_in_force::in_force;
pub(crate) use divergence::pins_in_force::pinned_by;
pub use divergence::{drift, returned};
pub(crate) use edit_description::describe_edits;
pub use edit_description::field_word;
pub(crate) use edit_description::{edit_word, part_with_values, part_words, worth_naming};
pub use events::entries::{HistoryEntry, history_entries, incident_entries, since};
pub use events::episodes::{Episode, episodes};
pub(crate) use events::external_event_detection::{EventSearch, search_events};
pub use events::external_event_detection::{external_event_queries, external_events};
pub use events::health_watch::HealthWatch;
pub use events::node_condition::{ConditionOrigin, NodeCondition, condition_queries, node_conditions};
pub(crate) use events::recent;
pub(crate) use events::service_update::{MAYBE_CONTROL_PLANE, likely_client};
pub use events::{external_deploy_detection, recording};
pub(crate) use evidence::revisions::{has_own_trouble, is_failing, revision_of};
pub use evidence::revisions::{offered, revisions};
pub use evidence::{FailedBuilds, Reversal, RolledBack, evidence, failed_here};
pub(crate) use evidence::{
    Outages, claimed_by, fails_since_new_image, is_known_beside_journal, last_healthy, ran_here, was_replaced_by_choice,
};
pub use images::image_cache::describe;
pub(crate) use images::image_cache::{ImagePlaces, describe_nodes, landings, nodes_by_text, nodes_that_ran};
pub use images::rebuilt;
pub use past::candidate_source::CandidateSource;
pub use past::docker_rollback::DockerRollback;
pub(crate) use past::docker_rollback::has_forgotten_rollout;
pub(crate) use past::earlier_fields::{fields_before, redone};
pub use past::queries::CHANGES;
pub(crate) use past::queries::{past_queries, unread};
pub use past::revision::Revision;
pub(crate) use past::revision::is_revision_id;
pub(crate) use past::{Deploy, Past, last_deploy};
pub(crate) use tag_versions::{compared_versions, tag_versions};
pub(crate) use targets::before_last_deploy::{before_last_deploy, before_last_edit, widen_to_last_deploy};
pub use targets::candidates::{
    EngineCopy, ImageRunOutcome, ListedRevision, OFFERED_TAGS, Pullable, RollbackCandidate, date_queries, earlier,
    images_had, known, queries, wants_of,
};
pub use targets::default::{TargetSearch, undoes_rollback};
pub(crate) use targets::default::{
    before_last_change, default_target, earlier_image, is_fixed_by_docker_rollback, last_resort,
};
pub use targets::last_worked::{RevisionChange, changed_since_good};
pub(crate) use targets::last_worked::{only_in_previous_spec, worked_with_other_parts};
pub use targets::part_names::NamedPart;
pub use targets::revision_list::{newest_first, offers_parts, revision_list};
pub(crate) use targets::rewrites::{before_rewrite, hotfixes, last_deploy_of, last_step_on, rotations_in_effect};
pub use targets::rollback_target::RollbackTarget;
pub(crate) use targets::stack_deploy::{StackDeploy, Together};
pub(crate) use targets::standing::{PassedDeploy, PastDeployOutcome, passed};
