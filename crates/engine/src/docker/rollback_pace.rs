//! The posts that go at another pace than the service's own: a rollback, and a canary with its release.

use pinnace_core::journal::TemporaryPolicy;
use pinnace_core::plan::{Direction, ImageStep, Pace, PaceChoice, PaceMeans, SpecEdit};
use pinnace_core::swarm::{FailureAction, HOLD_DELAY, Service, UPDATE_POLICY};
use serde_json::{Value, json};

use super::client::Docker;
use super::error::DockerError;
use super::restore::SourceSpec;
use super::service_update::{ServiceRevision, UpdateCredentials, UpdateReply};
use super::spec_parts::meaning;
use super::{json_decoder, spec_fields, splice};

/// The update that a step posts to one version of a service.
pub struct PacedUpdate {
    body: String,
    is_engine_rollback: bool,
    /// The policy that it posts in place of the service's own.
    pub policy: Option<TemporaryPolicy>,
}

fn with_policy(raw: &str, before: Option<&Value>, after: Option<&Value>) -> Result<String, String> {
    let edit = SpecEdit { path: UPDATE_POLICY.to_owned(), before: before.cloned(), after: after.cloned(), kept: false };
    splice::splice(raw, &[edit], Direction::Forward).map_err(|why| why.to_string())
}

/// Returns the entry of the temporary policy that a spec of a service has.
fn standing<'a>(spec: &Value, service: &Service, policies: &'a [TemporaryPolicy]) -> Option<&'a TemporaryPolicy> {
    let has = meaning(spec.pointer(UPDATE_POLICY)?);
    policies.iter().find(|policy| policy.service == service.id && meaning(&policy.temporary) == has)
}

impl ServiceRevision {
    /// Returns the revision as it would be with the service's own update policy. Its parsed service keeps the policy in force.
    #[must_use]
    pub(crate) fn behind(mut self, policies: &[TemporaryPolicy]) -> Self {
        let own = standing(&self.spec, &self.service, policies).map(|policy| policy.own.as_ref());
        if let Some((own, Ok(raw))) =
            own.map(|own| (own, with_policy(&self.raw, self.spec.pointer(UPDATE_POLICY), own)))
        {
            super::spec_parts::set(&mut self.spec, UPDATE_POLICY, own.cloned());
            self.paced = Some(std::mem::replace(&mut self.raw, raw));
        }
        self
    }

    /// Returns whether a temporary policy stands in the spec.
    pub(crate) fn is_paced(&self) -> bool {
        self.paced.is_some()
    }

    /// Returns whether the previous spec is a hold, or this one with a temporary policy, which `docker service rollback` would bring back.
    pub(crate) fn was_paced(&self, policies: &[TemporaryPolicy]) -> bool {
        self.previous_spec().is_some_and(|mut previous| {
            let had = standing(&previous, &self.service, policies);
            super::spec_parts::set(&mut previous, UPDATE_POLICY, self.spec.pointer(UPDATE_POLICY).cloned());
            had.is_some_and(|had| had.is_hold() || previous == self.spec)
        })
    }

    /// Returns the pace at which a step goes back: by the service's own rollback policy, not by one that a failed deploy brought.
    pub(crate) fn pace_back(&self, step: &ImageStep) -> Option<Pace> {
        let mut spec = self.spec.clone();
        for edit in step.rewrite.iter().flat_map(|rewrite| &rewrite.settings) {
            super::spec_parts::set(&mut spec, &edit.path, edit.before.clone());
        }
        let target = json_decoder::policy(&spec);
        let mut service = Service { policy: json_decoder::policy(&self.spec), ..self.service.clone() };
        service.policy.rollback = target.rollback.clone();
        let pace = Pace::toward(&service, target.orders(), PaceChoice::default())?;
        // The previous spec has the credentials from before the step.
        Some(if step.renews_login() { pace } else { Pace { by: PaceMeans::EngineRollback, ..pace } })
    }

    /// Builds the update that gives a step's image to so many tasks, and holds the others. A failure pauses it however late it comes.
    pub(crate) fn held(
        &self,
        step: &ImageStep,
        source: Option<&SourceSpec>,
        tasks: u64,
    ) -> Result<PacedUpdate, String> {
        let body = self.planned(step, Direction::Forward, source)?;
        let planned: Value = serde_json::from_str(&body).map_err(|_| "the spec cannot be read")?;
        let order = if json_decoder::policy(&planned).start_first { "start-first" } else { "stop-first" };
        let hold = json!({ "Parallelism": tasks, "Delay": HOLD_DELAY, "FailureAction": "pause", "Monitor": HOLD_DELAY, "MaxFailureRatio": 0, "Order": order });
        self.with_temporary(&body, planned.pointer(UPDATE_POLICY), hold)
    }

    /// Builds the update that lets the other tasks follow. The engine's rollback would return to the hold, so it pauses instead.
    pub(crate) fn released(&self) -> Result<PacedUpdate, String> {
        let own = self.spec.pointer(UPDATE_POLICY);
        let Some(mut policy) =
            own.cloned().filter(|_| json_decoder::policy(&self.spec).on_failure == FailureAction::Rollback)
        else {
            return Ok(PacedUpdate { body: self.raw.clone(), is_engine_rollback: false, policy: None });
        };
        policy["FailureAction"] = "pause".into();
        self.with_temporary(&self.raw, own, policy)
    }

    fn with_temporary(&self, body: &str, own: Option<&Value>, temporary: Value) -> Result<PacedUpdate, String> {
        let body = with_policy(body, own, Some(&temporary))?;
        let policy = TemporaryPolicy { service: self.service.id.clone(), temporary, own: own.cloned() };
        Ok(PacedUpdate { body, is_engine_rollback: false, policy: Some(policy) })
    }

    /// Builds the update of a step. The engine's rollback is used only if `pace` allows it and it gives the same spec. `known` are the
    /// temporary policies that may stand already.
    pub(crate) fn update(
        &self,
        step: &ImageStep,
        direction: Direction,
        source: Option<&SourceSpec>,
        pace: Option<Pace>,
        known: &[TemporaryPolicy],
    ) -> Result<PacedUpdate, String> {
        let body = self.planned(step, direction, source)?;
        let Some(pace) = pace else { return Ok(PacedUpdate { body, is_engine_rollback: false, policy: None }) };
        let planned: Value = serde_json::from_str(&body).map_err(|_| "the spec cannot be read")?;
        let service = Service { policy: json_decoder::policy(&planned), ..self.service.clone() };
        let is_previous = || {
            pace.by == PaceMeans::EngineRollback
                && !self.service.may_act_on_failure()
                && self.previous_spec().is_some_and(|previous| is_same(previous, planned.clone()))
        };
        let by = pace.with_means(&service, is_previous).by;
        if by != PaceMeans::TemporaryPolicy {
            return Ok(PacedUpdate { body, is_engine_rollback: by == PaceMeans::EngineRollback, policy: None });
        }
        let own = planned.pointer(UPDATE_POLICY).cloned();
        let mut policy = TemporaryPolicy { service: service.id.clone(), temporary: temporary(&service, pace, 0), own };
        // What stands in the spec has to tell which own policy belongs to it, and must not be that one.
        let is_ambiguous = |policy: &TemporaryPolicy| {
            let is_rival = |other: &TemporaryPolicy| {
                (&other.service, &other.temporary) == (&policy.service, &policy.temporary) && other != policy
            };
            known.iter().any(is_rival)
                || self.spec.pointer(UPDATE_POLICY).is_some_and(|now| meaning(now) == meaning(&policy.temporary))
        };
        for nanoseconds in 1..=known.len() as u64 + 1 {
            if is_ambiguous(&policy) {
                policy.temporary = temporary(&service, pace, nanoseconds);
            }
        }
        let body = with_policy(&body, policy.own.as_ref(), Some(&policy.temporary))?;
        Ok(PacedUpdate { body, is_engine_rollback: false, policy: Some(policy) })
    }
}

/// Returns an update policy with a pace, and otherwise like the rollback policy. `longer` nanoseconds are added to its monitor time.
fn temporary(service: &Service, pace: Pace, longer: u64) -> Value {
    let rollback = &service.policy.rollback;
    json!({
        "Parallelism": pace.parallelism,
        "Delay": pace.delay,
        "FailureAction": rollback.on_failure.as_str(),
        "Monitor": u64::try_from(rollback.monitor.as_nanos()).unwrap_or(u64::MAX).saturating_add(longer),
        "MaxFailureRatio": 0,
        "Order": if pace.start_first { "start-first" } else { "stop-first" },
    })
}

/// Returns whether two specs mean the same, and have the same text in their templates.
fn is_same(mut one: Value, mut other: Value) -> bool {
    let editable_fields = |spec: &Value| {
        let editable_fields = spec_fields::editable_fields(spec);
        (
            editable_fields.image,
            editable_fields.platforms.value.filter(Value::is_array),
            editable_fields.force.value.filter(|count| *count != 0),
        )
    };
    spec_fields::differences(&one, &other).is_empty()
        && editable_fields(&one) == editable_fields(&other)
        && spec_fields::spec_hashes(&mut one).template == spec_fields::spec_hashes(&mut other).template
}

impl Docker {
    /// Posts an update at the version that it was built for.
    pub(crate) async fn post_update(
        &self,
        revision: &ServiceRevision,
        update: &PacedUpdate,
        auth: &UpdateCredentials,
    ) -> Result<UpdateReply, DockerError> {
        let what = format!("updating service {}", revision.service.name);
        // The engine ignores the body of a rollback, except that it refuses one which names a removed secret.
        let query = if update.is_engine_rollback { "&rollback=previous" } else { "" };
        self.post_body(&what, revision, update.body.clone(), auth, query).await
    }

    /// Posts the spec with the service's own update policy.
    pub(crate) async fn post_own_policy(&self, revision: &ServiceRevision) -> Result<UpdateReply, DockerError> {
        let what = format!("restoring the update policy of {}", revision.service.name);
        self.post_body(&what, revision, revision.raw.clone(), &UpdateCredentials::Stored, "").await
    }
}
