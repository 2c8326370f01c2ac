//! The planner: decides everything that a change will do, and does nothing itself.
//!
//! `plan` is total and pure: equal inputs give an equal plan. Missing information comes back as
//! [`FactQuery`](crate::image::registry::FactQuery)s; a draft with wants cannot be applied.

mod blocking;
mod brief;
pub mod check;
mod concurrent_changes;
mod control_plane;
mod database_members;
mod deploy;
mod duration;
mod edits;
mod ended_hold;
pub mod finding;
mod freshness;
mod goal;
mod hotfix;
mod interruptions;
mod labelled_members;
mod left_out;
mod model;
mod options;
mod patroni;
mod patroni_start;
mod planner;
mod precautions;
mod proposal;
mod record;
mod saved;
mod stakes;
mod step_checks;
mod steps;
mod stored;
mod summary;
mod waves;

pub use blocking::GUESSES;
pub use concurrent_changes::{Interference, may_touch};
pub use edits::{SpecEdit, edits};
pub use ended_hold::EndedHold;
pub use freshness::moved;
pub use goal::{DriftResolution, Goal, RedeployImage, ReplicaTarget, RollbackChoice, Scope};
pub use hotfix::{Hotfix, HotfixTargets};
pub use model::{Acceptance, PlacedImageStep, Plan, PlanKind, identity};
pub use options::{
    CareOptions, CredentialPolicy, PartChoice, PlanOptions, RollbackOptions, UpdateOrderOption, Via,
    forbids_start_first, needs_stop_first,
};
pub use planner::{PlanDraft, plan};
pub use precautions::{forbids_canary, ignored_labels};
pub use proposal::{DeploySource, Proposal, ProposedService, ServiceFate};
pub use record::ChangeRecord;
pub use saved::{SavedPlan, SavedPlanError};
pub use stakes::data_at_stake;
pub use steps::gate::{Canary, GateWait, PlannedGate, Pull};
pub use steps::image::NoWayBack;
pub use steps::image::judge::{assess_canary, assess_image};
pub use steps::image::pace::{Pace, PaceChoice, PaceMeans};
pub use steps::image::{CredentialOrigin, ImageStep};
pub(crate) use steps::node::drain_forecast::{DrainForecast, queries as drain_queries, tasks_on};
pub use steps::node::judge::{NodeObservation, assess_node};
pub use steps::node::labels::NodeLabels;
pub(crate) use steps::node::manager_votes::ManagerVotes;
pub use steps::node::planning::{REJOIN, removal_obstacle};
pub use steps::node::task_forecast::{ForecastLine, OtherInstances, TaskFate, TaskForecast};
pub use steps::node::{NodeAction, NodeStep};
pub(crate) use steps::object::Stage;
pub use steps::object::{ObjectStep, Resource, assess_start};
pub use steps::remark::Remark;
pub use steps::revision::{PlannedPart, Restore, RestoreEnd, StepParts};
pub use steps::rewrite::{ChangeRow, PartChange, PartEdit, Replaced, Rewrite, RewriteEnd};
pub use steps::scale::judge::assess_scale;
pub use steps::scale::planning::forbids_scaling;
pub use steps::scale::{Replicas, ScaleStep, counted_replicas};
pub use steps::unknown::UnknownStep;
pub use steps::{
    CandidateNode, DelegatedStep, EditedObject, HeldValues, ImageRecord, Inverse, SpecChange, SpecImage, Step,
    StepAction, StepKind, StepService, Target, TaskImpact, TaskWords, UnknownKeys, Values,
};
