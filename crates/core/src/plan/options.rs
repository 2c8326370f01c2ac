//! The operator's options for a plan, such as the order of services, registry credentials and allowed errors.
//!
//! The plan must decide whose credentials an update sends, because sent credentials replace those stored in the
//! service, which cannot be read back.
//!
//! Start-first writes the whole update policy. Given only the order, Docker Engine 20.10 stores a parallelism of 0 and
//! replaces all tasks at once.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::swarm::{EditableFields, Service, ServiceId, SpecField, TaskPair, shared_database};

/// The operator's options for a plan. They are input to the planner, so different options give a different plan.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct PlanOptions {
    pub sending: CredentialPolicy,
    /// Whether new tasks start before or after the old tasks stop.
    pub replacing: UpdateOrderOption,
    /// The ids of services in the order that the operator chose; the other services follow in the planner's
    /// order.
    pub order: Vec<ServiceId>,
    /// The codes of the errors that the operator overrides. Only errors based on a guess can be overridden.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub allow: BTreeSet<String>,
    #[serde(skip_serializing_if = "RollbackOptions::is_default")]
    pub rollback: RollbackOptions,
    /// Whether pinnace or the control plane updates a pgEdge database; `None` uses the settings.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub via: Option<Via>,
    /// The file that contains the complete spec of the pgEdge database.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub spec_file: Option<String>,
    #[serde(skip_serializing_if = "CareOptions::is_default")]
    pub care: CareOptions,
    /// True to update independent services at the same time.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub parallel: bool,
    /// The names of the services that the plan must not change.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub left_out: BTreeSet<String>,
    /// True for the dry run of a deploy that would first wait for an unfinished deploy, or take it over.
    #[serde(skip)]
    pub follows_unfinished: bool,
    /// True if the plan is made in the console. Unless configured otherwise, the console updates a pgEdge database
    /// through its control plane whenever possible.
    #[serde(skip)]
    pub is_interactive: bool,
}

/// The precautions that the operator chose for an update. A field that is `None` uses the service's own setting.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct CareOptions {
    pub pull_first: Option<bool>,
    /// The number of tasks to update first, as a canary.
    pub canary: Option<u64>,
    /// How many seconds the canary runs before the other tasks follow automatically.
    pub canary_for: Option<u64>,
    pub probe: Option<String>,
}

impl CareOptions {
    pub fn is_default(&self) -> bool {
        *self == Self::default()
    }
}

/// Whether pinnace updates a pgEdge database's services itself, or asks the control plane to.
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
    /// True to restore only the image, even if the service is failing.
    pub image_only: bool,
    /// True to replace all tasks of a service at once, unless the service is a database.
    pub all_at_once: bool,
    /// True to also roll back the healthy services that changed in the same deploy as the failing ones.
    pub whole_deploy: bool,
    /// True to undo the whole last deploy of a healthy service or stack, and not only its images.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub last_deploy: bool,
    /// The parts of the spec that the operator included or excluded, overriding the default. Later entries win.
    pub parts: Vec<PartChoice>,
    /// For an automatic rollback, the names of the services that failed. Any other service is only rolled back along
    /// with one of these. Empty for a rollback that the operator requested.
    #[serde(skip)]
    pub failed: Vec<String>,
}

impl RollbackOptions {
    pub(crate) fn is_default(&self) -> bool {
        *self == Self::default()
    }
}

/// The operator's choice to include parts of a spec in a rollback, or to exclude them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PartChoice {
    /// One part (`environment.DB_URL`, `DB_URL`, `image`), a whole field (`secrets`), or `all`. The prefix `SERVICE:`
    /// limits the choice to one service.
    pub name: String,
    #[serde(rename = "taken")]
    pub is_taken: bool,
}

/// Decides whose registry credentials an update uses.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum CredentialPolicy {
    /// Keeps the credentials stored in the service, but sends the operator's credentials if the service moves to
    /// another registry.
    #[default]
    Auto,
    /// Always keeps the credentials stored in the service.
    Stored,
    /// Sends the operator's credentials if there are any, replacing the credentials stored in the service.
    Operator,
}

/// Whether Docker starts a service's new tasks before or after it stops the old tasks.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum UpdateOrderOption {
    /// Uses the order in the service's own update policy.
    #[default]
    AsItIs,
    /// Starts new tasks before the old tasks stop, in each service that can run both side by side.
    StartFirst,
    /// Stops the old tasks before the new tasks start, in each service that cannot safely run both side by side.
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

/// True if the service is set to start-first although an old and a new task could clash.
pub fn needs_stop_first(service: &Service) -> bool {
    service.policy.start_first && !service.mode.is_job() && forbids_start_first(service).is_some()
}

/// Returns whether the update policy in these fields is start-first; `None` if there is no update policy.
pub(crate) fn has_start_first(editable_fields: &EditableFields) -> Option<bool> {
    Some(editable_fields.update.as_ref()?.value.as_ref()?.get("Order").is_some_and(|order| order == "start-first"))
}

/// Returns what `GET /services/{id}?insertDefaults=true` shows for a service without an update policy.
pub(crate) fn default_policy(order: &str) -> serde_json::Value {
    serde_json::json!({
        "Parallelism": 1, "FailureAction": "pause", "Monitor": 5_000_000_000_u64, "MaxFailureRatio": 0, "Order": order
    })
}

/// Returns a copy of the fields whose update policy has the given order.
///
/// If there is no policy, Docker's defaults are written out in full. Given only the order, Docker Engine 20.10 would
/// replace all tasks at once.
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
