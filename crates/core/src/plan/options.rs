//! The operator's options for a plan: order, credentials, update order, allowed errors.
//!
//! The plan decides whose credentials an update sends: a header replaces those stored in the service, which cannot be read
//! back. Start-first edits the whole update policy: with the order alone, engine 20.10 stores a parallelism of 0 and replaces
//! all tasks at once.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::swarm::{EditableFields, Service, ServiceId, SpecField, TaskPair, shared_database};

/// The operator's options for a plan. They are part of its input: other options give another plan.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct PlanOptions {
    /// The source of the registry credentials for the updates.
    pub sending: CredentialPolicy,
    /// The order in which the engine replaces a service's tasks.
    pub replacing: UpdateOrderOption,
    /// The ids of services in the order that the operator chose; the other services follow in the planner's
    /// order.
    pub order: Vec<ServiceId>,
    /// The codes of the guessed errors that the operator allows. Left out if empty, as in the plans of earlier versions, whose
    /// checksum covers the options.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub allow: BTreeSet<String>,
    /// Left out unless one is set, for the same reason.
    #[serde(skip_serializing_if = "RollbackOptions::is_default")]
    pub rollback: RollbackOptions,
    /// Who updates a database of pgEdge; `None` leaves that to the settings.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub via: Option<Via>,
    /// The file with that database's complete spec.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub spec_file: Option<String>,
    #[serde(skip_serializing_if = "CareOptions::is_default")]
    pub care: CareOptions,
    /// Set to update independent services together.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub parallel: bool,
    /// The names of the services that stay as they are.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub left_out: BTreeSet<String>,
    /// Set for the dry run of a deploy that would first wait for the unfinished one, or take it over.
    #[serde(skip)]
    pub follows_unfinished: bool,
    /// Set in the console, where pins go through pgEdge's control plane whenever that can work.
    #[serde(skip)]
    pub is_interactive: bool,
}

/// The operator's choice of precautions; `None` leaves one to the service.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct CareOptions {
    pub pull_first: Option<bool>,
    /// The number of tasks that go first.
    pub canary: Option<u64>,
    /// The seconds after which the others follow without an order.
    pub canary_for: Option<u64>,
    pub probe: Option<String>,
}

impl CareOptions {
    pub fn is_default(&self) -> bool {
        *self == Self::default()
    }
}

/// Who updates the services of a database.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Via {
    Direct,
    ControlPlane,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[expect(clippy::struct_excessive_bools, reason = "one for each flag")]
pub struct RollbackOptions {
    /// Set to restore only the image, also of a failing service.
    pub image_only: bool,
    /// Set to replace all tasks of a service together, unless it is a database.
    pub all_at_once: bool,
    /// Set to add the healthy services that changed in the same deploy as the failing ones.
    pub whole_deploy: bool,
    /// Set to undo all of the last deploy of a healthy service or stack, and not only its images.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub last_deploy: bool,
    /// The parts that are taken or left out against the default; a later one wins.
    pub parts: Vec<PartChoice>,
    /// The services that were seen to fail, by name. If there are any, the others only go along.
    #[serde(skip)]
    pub failed: Vec<String>,
}

impl RollbackOptions {
    pub(crate) fn is_default(&self) -> bool {
        *self == Self::default()
    }
}

/// The operator's word on parts of a rollback.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PartChoice {
    /// A part (`environment.DB_URL`, `DB_URL`, `image`), all of a field (`secrets`) or `all`; after `SERVICE:`, in that service only.
    pub name: String,
    #[serde(rename = "taken")]
    pub is_taken: bool,
}

/// The rule for the source of registry credentials.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum CredentialPolicy {
    /// The credentials stored in the service; the operator's if the service moves to another registry.
    #[default]
    Auto,
    /// Always the credentials stored in the service.
    Stored,
    /// The operator's credentials wherever there are any; they replace the stored ones.
    Operator,
}

/// The order in which the engine replaces a service's tasks.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum UpdateOrderOption {
    /// The order of the service's own update policy.
    #[default]
    AsItIs,
    /// New tasks start before old ones stop, where nothing forbids it.
    StartFirst,
    /// Old tasks stop before new ones start, where two tasks could clash.
    StopFirst,
}

/// Returns the reason why a service cannot run an old and a new task side by side; `None` if it can.
pub fn forbids_start_first(service: &Service) -> Option<&'static str> {
    if service.mode.is_job() {
        Some("an update does not replace a job's tasks")
    } else if service.exclusive {
        Some("two tasks could clash: the service writes to its node's disk, or publishes a host-mode port")
    } else {
        shared_database(service, TaskPair::OldAndNew).map(|_| "two database servers would use the same data")
    }
}

/// Returns whether a service has the order start-first although two of its tasks could clash.
pub fn needs_stop_first(service: &Service) -> bool {
    service.policy.start_first && !service.mode.is_job() && forbids_start_first(service).is_some()
}

/// Returns whether the update policy in these fields has the order start-first; `None` if they have no policy.
pub(crate) fn has_start_first(editable_fields: &EditableFields) -> Option<bool> {
    Some(editable_fields.update.as_ref()?.value.as_ref()?.get("Order").is_some_and(|order| order == "start-first"))
}

/// Returns what `GET /services/{id}?insertDefaults=true` shows for a service without an update policy.
pub(crate) fn default_policy(order: &str) -> serde_json::Value {
    serde_json::json!({
        "Parallelism": 1, "FailureAction": "pause", "Monitor": 5_000_000_000_u64, "MaxFailureRatio": 0, "Order": order
    })
}

/// Returns the fields with the order of the update policy set. If there is no policy, the
/// engine's defaults are written out in full: with the order alone, the engine would replace all tasks at
/// once (Docker Engine 20.10).
pub(crate) fn with_order(editable_fields: &EditableFields, order: &str) -> EditableFields {
    let Some(now) = &editable_fields.update else { return editable_fields.clone() };
    let mut value = match &now.value {
        Some(value) if value.is_object() => value.clone(),
        _ => default_policy(order),
    };
    value["Order"] = order.into();
    EditableFields { update: Some(SpecField { value: Some(value), ..now.clone() }), ..editable_fields.clone() }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;
    use crate::swarm::ServiceMode;

    #[test]
    fn start_first_writes_the_whole_policy() {
        let editable_fields = sample::editable_fields("r/a:1");
        let value = with_order(&editable_fields, "start-first").update.unwrap().value.unwrap();
        assert_eq!((&value["Parallelism"], &value["Order"]), (&1.into(), &"start-first".into()));
        let mut own = editable_fields;
        own.update.as_mut().unwrap().value = Some(serde_json::json!({"Parallelism": 3, "Order": "stop-first"}));
        let value = with_order(&own, "start-first").update.unwrap().value.unwrap();
        assert_eq!(
            value,
            serde_json::json!({"Parallelism": 3, "Order": "start-first"}),
            "the rest stays to the letter"
        );
    }

    #[test]
    fn what_clashes_stays_stop_first() {
        let mut service = sample::service("pg", "r/pg:1");
        assert_eq!(forbids_start_first(&service), None);
        service.exclusive = true;
        assert!(forbids_start_first(&service).is_some_and(|why| why.contains("clash")));
        service.mode = ServiceMode::ReplicatedJob(1);
        assert!(forbids_start_first(&service).is_some_and(|why| why.contains("job")));
    }
}
