//! The planner: decides everything that a change will do, and does nothing itself.
//!
//! `plan` is total and pure: equal inputs give an equal plan. Missing information comes back as
//! [`FactQuery`](crate::registry::FactQuery)s; a draft with wants cannot be applied.

mod concurrent_changes;
mod consent;
mod drain_forecast;
mod drift;
mod edits;
mod forecast_lines;
mod freshness;
mod goal;
mod manager_votes;
mod model;
mod node_notes;
mod node_plan;
mod node_removal;
mod notes;
mod options;
mod other_causes;
mod overrides;
mod planner;
mod redeploy;
mod rollback;
mod saved;
mod scale;
mod task_forecast;
mod unit_checks;
mod unit_order;
mod unit_planning;
mod untrusted_rollback;
mod update_delay;
mod value_edit;

pub use concurrent_changes::{Interference, may_touch};
pub use consent::Consent;
pub(crate) use drain_forecast::{DrainForecast, queries as drain_queries, tasks_on};
pub use edits::edits;
pub use forecast_lines::ForecastLine;
pub use freshness::moved;
pub use goal::{DriftResolution, Goal, NodeAction, RedeployImage, ReplicaTarget, RollbackChoice, Scope};
pub(crate) use manager_votes::ManagerVotes;
pub use model::{
    CandidateNode, ChangeRecord, CredentialOrigin, Plan, PlanKind, SpecEdit, SpecImage, TaskImpact, Unit, UnitAction,
    UnitObject, UnknownKeys,
};
pub(crate) use model::{FIRST_FORMAT, NEWEST_FORMAT};
pub use node_removal::{REJOIN, removal_obstacle};
pub use options::{CredentialPolicy, PlanOptions, UpdateOrderOption, needs_stop_first};
pub use overrides::GUESSES;
pub use planner::{PlanDraft, identity, plan, plural};
pub use saved::{SavedPlan, SavedPlanError};
pub use scale::forbids_scaling;
pub use task_forecast::{OtherInstances, TaskFate, TaskForecast, at_most};
pub use value_edit::counted as counted_replicas;
