//! What the swarm shows of a running change: whether a step is done, why it failed, and what other tools did meanwhile.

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
pub use conflict_descriptions::{OTHER_REVISION, meddled, node_overtaken, overtaken, replicas_set};
pub use convergence::Convergence;
pub use excuse::{Crash, Excuse};
pub use external_edits::{contradicted, edited_by_others, has_target};
pub use image::{assess_canary, assess_image, assess_recovery};
pub use node::{NodeObservation, assess_node};
pub use parts::{CrashedSteps, Parts};
pub use pull_diagnosis::{AssignedNode, ImageLookups, cause};
pub use scale::assess_scale;
pub use service_observation::{EditedFieldsState, ReplicaChange, ServiceObservation};
use start::assess_start;
pub use unchanged::assess_unchanged;
pub use verification::{LABEL_DISCOVERY, SiteAnswer, Verification, may_route};
