//! Builds the service updates that do not follow the service's own update policy: rollbacks and canaries.
//!
//! A *pace* is the parallelism, delay and order in which tasks are replaced. To get another pace, pinnace uses Docker's
//! own rollback, or posts a *temporary policy* in `UpdateConfig` and restores the service's own policy afterwards. A
//! *hold* is a temporary policy with the longest possible delay, which stops a canary update after its first batch of
//! tasks.

use pinnace_core::journal::TemporaryPolicy;
use pinnace_core::plan::{Direction, ImageStep, Pace, PaceChoice, PaceMeans, SpecEdit};
use pinnace_core::swarm::{FailureAction, HOLD_DELAY, Service, UPDATE_POLICY};
use serde_json::{Value, json};

use super::client::Docker;
use super::error::DockerError;
use super::restore::SourceSpec;
use super::service_update::{ServiceRevision, UpdateCredentials, UpdateReply};
use super::spec_parts::without_zero_fields;
use super::{json_decoder, spec_fields, splice};

/// A service update that is ready to post. It is valid only for the service version that it was built from.
pub struct PacedUpdate {
    body: String,
    kind: UpdateKind,
    /// The update policy that pinnace puts into the spec for this rollout only. `None` if the spec keeps the service's
    /// own policy.
    pub policy: Option<TemporaryPolicy>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum UpdateKind {
    Plain,
    EngineRollback,
    /// The update only adds the temporary constraint, so that the spec which Docker would roll back to has it too. The
    /// step's own update follows.
    OnlyStay,
}

impl PacedUpdate {
    fn plain(body: String) -> Self {
        Self { body, kind: UpdateKind::Plain, policy: None }
    }
}

fn with_policy(raw: &str, before: Option<&Value>, after: Option<&Value>) -> Result<String, String> {
    let edit = SpecEdit { path: UPDATE_POLICY.to_owned(), before: before.cloned(), after: after.cloned(), kept: false };
    splice::splice(raw, &[edit], Direction::Forward).map_err(|why| why.to_string())
}

/// Returns the entry of `policies` that matches the `UpdateConfig` in `spec`. A match means that pinnace set that
/// policy for one rollout, and that it is not the service's own.
fn active_temporary_policy<'a>(
    spec: &Value,
    service: &Service,
    policies: &'a [TemporaryPolicy],
) -> Option<&'a TemporaryPolicy> {
    let has = without_zero_fields(spec.pointer(UPDATE_POLICY)?);
    policies.iter().find(|policy| policy.service == service.id && without_zero_fields(&policy.temporary) == has)
}

impl ServiceRevision {
    /// Puts the service's own update policy back into this copy of the spec, if the spec has one of pinnace's temporary
    /// `policies`. Nothing is sent to Docker, and the parsed `service` field still shows the temporary policy.
    #[must_use]
    pub(crate) fn behind(mut self, policies: &[TemporaryPolicy]) -> Self {
        let own = active_temporary_policy(&self.spec, &self.service, policies).map(|policy| policy.own.as_ref());
        if let Some((own, Ok(raw))) =
            own.map(|own| (own, with_policy(&self.raw, self.spec.pointer(UPDATE_POLICY), own)))
        {
            super::spec_parts::set(&mut self.spec, UPDATE_POLICY, own.cloned());
            self.paced = Some(std::mem::replace(&mut self.raw, raw));
        }
        self
    }

    /// True if the service's spec in the swarm has one of pinnace's temporary update policies.
    pub(crate) fn is_paced(&self) -> bool {
        self.paced.is_some()
    }

    /// True if `docker service rollback` would bring back an update policy that pinnace set only temporarily. This
    /// happens if the previous spec has the policy that pauses a canary, or differs from the current spec only by a
    /// temporary policy.
    pub(crate) fn was_paced(&self, policies: &[TemporaryPolicy]) -> bool {
        self.previous_spec().is_some_and(|mut previous| {
            let had = active_temporary_policy(&previous, &self.service, policies);
            super::spec_parts::set(&mut previous, UPDATE_POLICY, self.spec.pointer(UPDATE_POLICY).cloned());
            had.is_some_and(|had| had.is_hold() || previous == self.spec)
        })
    }

    /// Returns how fast tasks are replaced when a step is rolled back. The pace follows the rollback policy from before
    /// the step, not a policy that the failed deploy introduced.
    pub(crate) fn pace_back(&self, step: &ImageStep) -> Option<Pace> {
        let mut spec = self.spec.clone();
        for edit in step.rewrite.iter().flat_map(|rewrite| &rewrite.settings) {
            super::spec_parts::set(&mut spec, &edit.path, edit.before.clone());
        }
        let target = json_decoder::policy(&spec);
        let mut service = Service { policy: json_decoder::policy(&self.spec), ..self.service.clone() };
        service.policy.rollback = target.rollback.clone();
        let pace = Pace::toward(&service, target.orders(), PaceChoice::default())?;
        // Docker's rollback would also restore the registry credentials from before the step, so avoid it if the step
        // renews them.
        Some(if step.renews_login() { pace } else { Pace { by: PaceMeans::EngineRollback, ..pace } })
    }

    /// Builds a canary update, which applies the step to `tasks` tasks and leaves the others waiting. A task failure
    /// pauses the update, however late the failure occurs.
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

    /// Builds the update that ends a canary and updates the remaining tasks. A failure action of `rollback` is
    /// temporarily changed to `pause`, because Docker would roll back to the canary's spec.
    pub(crate) fn released(&self) -> Result<PacedUpdate, String> {
        self.without_engine_rollback(self.raw.clone())
    }

    /// Builds an update to the spec in `body`, during which Docker pauses instead of rolling back.
    fn without_engine_rollback(&self, body: String) -> Result<PacedUpdate, String> {
        let spec: Value = serde_json::from_str(&body).map_err(|_| "the spec cannot be read")?;
        let own = spec.pointer(UPDATE_POLICY);
        let rolls_back = json_decoder::policy(&spec).on_failure == FailureAction::Rollback;
        let Some(mut policy) = own.cloned().filter(|_| rolls_back) else { return Ok(PacedUpdate::plain(body)) };
        policy["FailureAction"] = "pause".into();
        self.with_temporary(&body, own, policy)
    }

    fn with_temporary(&self, body: &str, own: Option<&Value>, temporary: Value) -> Result<PacedUpdate, String> {
        let body = with_policy(body, own, Some(&temporary))?;
        let policy = TemporaryPolicy { service: self.service.id.clone(), temporary, own: own.cloned() };
        Ok(PacedUpdate { body, kind: UpdateKind::Plain, policy: Some(policy) })
    }

    /// Builds the service update that applies or reverts a step at the given `pace`. Docker's own rollback is used only
    /// if `pace` allows it and it results in the same spec. Otherwise the update may need a temporary update policy,
    /// which is made distinguishable from the `known` ones.
    pub(crate) fn update(
        &self,
        step: &ImageStep,
        direction: Direction,
        source: Option<&SourceSpec>,
        pace: Option<Pace>,
        known: &[TemporaryPolicy],
    ) -> Result<PacedUpdate, String> {
        let body = self.planned(step, direction, source)?;
        let Some(pace) = pace else {
            return match (self.stays.is_new(), step.engine_rolls_back && !self.service.is_rollout_paused()) {
                (false, _) => Ok(PacedUpdate::plain(body)),
                (true, true) => Ok(PacedUpdate { body: self.raw.clone(), kind: UpdateKind::OnlyStay, policy: None }),
                (true, false) => self.without_engine_rollback(body),
            };
        };
        let planned: Value = serde_json::from_str(&body).map_err(|_| "the spec cannot be read")?;
        let service = Service { policy: json_decoder::policy(&planned), ..self.service.clone() };
        let is_previous = || {
            pace.by == PaceMeans::EngineRollback
                && !self.service.may_act_on_failure()
                && self.stays.previous == self.stays.next
                && self.previous_spec().is_some_and(|previous| {
                    !self.needs_empty_placement(&previous) && is_same(previous, planned.clone())
                })
        };
        let by = pace.with_means(&service, is_previous).by;
        if by != PaceMeans::TemporaryPolicy {
            let kind = if by == PaceMeans::EngineRollback { UpdateKind::EngineRollback } else { UpdateKind::Plain };
            return Ok(PacedUpdate { body, kind, policy: None });
        }
        let own = planned.pointer(UPDATE_POLICY).cloned();
        let mut policy = TemporaryPolicy { service: service.id.clone(), temporary: temporary(&service, pace, 0), own };
        // The posted policy must identify which original policy to restore, and must differ from the service's own
        // policy. Add nanoseconds until it is unique.
        let is_ambiguous = |policy: &TemporaryPolicy| {
            let is_rival = |other: &TemporaryPolicy| {
                (&other.service, &other.temporary) == (&policy.service, &policy.temporary) && other != policy
            };
            known.iter().any(is_rival)
                || self
                    .spec
                    .pointer(UPDATE_POLICY)
                    .is_some_and(|now| without_zero_fields(now) == without_zero_fields(&policy.temporary))
        };
        for nanoseconds in 1..=known.len() as u64 + 1 {
            if is_ambiguous(&policy) {
                policy.temporary = temporary(&service, pace, nanoseconds);
            }
        }
        let body = with_policy(&body, policy.own.as_ref(), Some(&policy.temporary))?;
        Ok(PacedUpdate { body, kind: UpdateKind::Plain, policy: Some(policy) })
    }
}

/// Builds a temporary `UpdateConfig` from `pace` and the service's rollback policy. `longer` is added to the monitor
/// period, in nanoseconds, so that the caller can make this policy distinguishable from an otherwise equal one.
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

/// True if two specs have the same effect. Their task templates are compared exactly, while other fields only need to
/// be equivalent.
pub(super) fn is_same(mut one: Value, mut other: Value) -> bool {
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
    /// Posts a prepared update. `revision` must be the revision that the update was built from.
    pub(crate) async fn post_update(
        &self,
        revision: &ServiceRevision,
        update: &PacedUpdate,
        auth: &UpdateCredentials,
    ) -> Result<UpdateReply, DockerError> {
        let what = format!("updating service {}", revision.service.name);
        // The engine ignores the body of a rollback, except that it refuses a body that refers to a removed secret.
        let query = if update.kind == UpdateKind::EngineRollback { "&rollback=previous" } else { "" };
        // With new credentials, the constraint would replace the task.
        let auth = if update.kind == UpdateKind::OnlyStay { &UpdateCredentials::Stored } else { auth };
        self.post_body(&what, revision, update.body.clone(), auth, query).await
    }

    /// Ends a temporary update policy by posting the spec with the service's own policy.
    pub(crate) async fn post_own_policy(&self, revision: &ServiceRevision) -> Result<UpdateReply, DockerError> {
        let what = format!("restoring the update policy of {}", revision.service.name);
        self.post_body(&what, revision, revision.raw.clone(), &UpdateCredentials::Stored, "").await
    }
}
