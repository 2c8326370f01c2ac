//! Judges one running step from what the swarm shows: whether the step is done, why it failed, and what other tools did
//! meanwhile.
//!
//! Each `assess_*` function takes one observation of a service or node and its tasks, and returns a [`Convergence`].
//! This module does not order steps or decide what follows a failure; `change` does that.
//!
//! Start at [`assess_image`] and [`ServiceObservation`].
//!
//! - `image`, `scale`, `node` and `unchanged`: the verdict for each kind of step.
//! - `service_observation`: which tasks are new, and which have failed.
//! - `verification`: whether a site responds after a deploy.
//! - `excuse` and `parts`: which crashes a deploy waits out.
//! - `pull_diagnosis`: why a node could not pull an image.
//! - `external_edits` and `conflict_descriptions`: what other tools changed.
//! - `choice_descriptions`: what each of the operator's commands would do.
//! - `awaited` and `start`: deploys that another tool made, for `pinnace wait`.

pub mod awaited;
mod choice_descriptions;
mod conflict_descriptions;
mod convergence;
mod excuse;
mod external_edits;
pub mod image;
pub mod node;
mod parts;
mod pull_diagnosis;
pub mod scale;
mod service_observation;
mod start;
mod unchanged;
mod verification;

pub use choice_descriptions::{CommandContext, contradiction_note, has_effect, offer};
pub use conflict_descriptions::{OTHER_REVISION, describe_other_edits, node_overtaken, overtaken, replicas_set};
pub use convergence::Convergence;
pub use excuse::{Crash, Excuse};
pub use external_edits::{contradicted, edited_by_others, has_target};
pub use image::{assess_canary, assess_image, assess_recovery};
pub use node::{NodeObservation, assess_node};
pub use parts::{CrashedSteps, DeployState};
pub use pull_diagnosis::{AssignedNode, ImageLookups, cause};
pub use scale::assess_scale;
pub use service_observation::{EditedFieldsState, ReplicaChange, ServiceObservation};
use start::assess_start;
pub use unchanged::assess_unchanged;
pub use verification::{LABEL_DISCOVERY, SiteAnswer, Verification, may_route};
