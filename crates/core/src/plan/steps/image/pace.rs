//! Decides how fast a rollback replaces tasks. A rollback follows the service's rollback policy, and is start-first if
//! the service's updates are.
//!
//! Docker applies the rollback policy only in its own rollback to the previous spec. For any other target, pinnace
//! replaces the update policy for the duration of the rollback, unless that policy already has the same pace.

use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::plan::UpdateOrderOption;
use crate::swarm::{Database, FailureAction, PublishMode, Service, ServiceMode, StartFirst, UpdatePolicy, UpdateState};

/// How fast a rollback replaces the tasks of a service.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Pace {
    /// The number of tasks that are replaced at once; 0 means all.
    pub parallelism: u64,
    /// The delay between batches, in nanoseconds.
    pub delay: u64,
    pub start_first: bool,
    pub by: PaceMeans,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub all_at_once: bool,
    /// True if the step runs in parallel with the other steps that have this flag, instead of waiting for its turn.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub together: bool,
}

/// How pinnace makes Docker replace tasks at the planned pace.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum PaceMeans {
    /// Uses a plain update, because the service's update policy already has the planned pace.
    UpdatePolicy,
    /// Uses Docker's own rollback, which results in exactly the planned spec.
    EngineRollback,
    /// Replaces the update policy for the rollback, and restores it afterwards.
    TemporaryPolicy,
}

/// The operator's overrides of how a rollback replaces tasks.
#[derive(Clone, Copy, Debug, Default)]
pub struct PaceChoice {
    pub all_at_once: bool,
    /// Forces start-first (`true`) or stop-first (`false`); `None` follows the rollback policy.
    pub start_first: Option<bool>,
}

impl PaceChoice {
    pub fn for_restore(order: UpdateOrderOption, all_at_once: bool) -> Self {
        Self { all_at_once, start_first: (order == UpdateOrderOption::StopFirst).then_some(false) }
    }

    /// True if the operator left the pace at its default, which a canary requires. A canary sets its own update
    /// policies, and so would ignore the operator's choices.
    pub fn allows_canary(self) -> bool {
        !self.all_at_once && self.start_first.is_none()
    }
}

impl Pace {
    /// Returns the pace of a rollback that leaves the service's update order and rollback order unchanged. `None` for a
    /// job or a service without replicas.
    pub fn of(service: &Service, choice: PaceChoice) -> Option<Self> {
        Self::toward(service, service.policy.orders(), choice)
    }

    /// Returns the pace of a rollback to a spec whose update and rollback orders are `target`; `None` for a job or a
    /// service without replicas.
    ///
    /// A database is always rolled back one task at a time and stop-first, whatever its policy and the operator say.
    pub fn toward(service: &Service, target: StartFirst, choice: PaceChoice) -> Option<Self> {
        if service.mode.is_job() || service.mode == ServiceMode::Replicated(0) {
            return None;
        }
        let (policy, is_database) = (&service.policy.rollback, Database::of(service).is_some());
        let all_at_once = choice.all_at_once && !is_database;
        let delay = if all_at_once { 0 } else { u64::try_from(policy.delay.as_nanos()).unwrap_or(u64::MAX) };
        let parallelism = match (is_database, all_at_once) {
            (true, _) => 1,
            (false, true) => 0,
            (false, false) => policy.parallelism,
        };
        let start_first = !is_database && choice.start_first.unwrap_or_else(|| goes_back_start_first(service, target));
        let pace = Self { parallelism, delay, start_first, by: PaceMeans::UpdatePolicy, all_at_once, together: false };
        Some(pace.with_means(service, || false))
    }

    /// Returns the pace for a restart that spreads tasks across nodes: one at a time, and stop-first.
    ///
    /// With start-first, Docker's scheduler still counts the task that is being replaced, and can put all new tasks on
    /// the node that was empty.
    pub(crate) fn spreading(service: &Service) -> Self {
        let delay = u64::try_from(service.policy.delay.as_nanos()).unwrap_or(u64::MAX);
        Self {
            parallelism: 1,
            delay,
            start_first: false,
            by: PaceMeans::TemporaryPolicy,
            all_at_once: false,
            together: false,
        }
    }

    /// Chooses how to make Docker keep this pace. `is_previous` returns whether Docker's previous spec is exactly the
    /// planned spec.
    ///
    /// A plain update is preferred, because Docker's own rollback also restores the previous spec's registry
    /// credentials, which may have expired.
    #[must_use]
    pub fn with_means(self, service: &Service, is_previous: impl FnOnce() -> bool) -> Self {
        let by = if self.is_kept_by(&service.policy, service) {
            PaceMeans::UpdatePolicy
        } else if self.is_kept_by(&service.policy.in_rollback(), service) && is_previous() {
            PaceMeans::EngineRollback
        } else {
            PaceMeans::TemporaryPolicy
        };
        Self { by, ..self }
    }

    fn is_kept_by(self, policy: &UpdatePolicy, service: &Service) -> bool {
        let slots = if let ServiceMode::Replicated(replicas) = service.mode { replicas } else { u64::MAX };
        let batch = |parallelism: u64| if parallelism == 0 { slots } else { parallelism.min(slots) };
        batch(policy.parallelism) == batch(self.parallelism)
            && policy.delay == Duration::from_nanos(self.delay)
            && policy.start_first == self.start_first
            && policy.on_failure == service.policy.rollback.on_failure
    }

    /// Returns the update policy that Docker effectively follows at this pace. `own` is the service's configured
    /// policy.
    pub(crate) fn policy(self, own: &UpdatePolicy) -> UpdatePolicy {
        if self.by == PaceMeans::UpdatePolicy {
            return own.clone();
        }
        let Self { parallelism, start_first, .. } = self;
        UpdatePolicy {
            parallelism,
            start_first,
            delay: Duration::from_nanos(self.delay),
            explicit: true,
            ..own.in_rollback()
        }
    }
}

/// True if a rollback should start new tasks first. Docker's own rollback defaults to stop-first, even for a service
/// whose updates cause no downtime.
fn goes_back_start_first(service: &Service, target: StartFirst) -> bool {
    if service.policy.rollback.start_first || target.on_rollback {
        return true;
    }
    if !service.policy.start_first || service.names.ports.iter().any(|port| port.mode == PublishMode::Host) {
        return false;
    }
    // Two versions may write to one mount if both were deployed as start-first.
    !service.exclusive || target.on_update
}

impl Service {
    /// True if Docker may still apply its failure action to the current update. Docker checks the last batch only after
    /// the update delay.
    ///
    /// A plain update cancels the pending failure action, but a request for Docker's own rollback does not. Docker
    /// would then pause that rollback, or return to the bad spec.
    pub fn may_act_on_failure(&self) -> bool {
        self.policy.on_failure != FailureAction::Continue
            && self.update.as_ref().is_some_and(|update| update.state == UpdateState::Updating)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::sample;
    use crate::swarm::{PublishedPort, UpdateStatus};

    #[test]
    fn a_rollback_starts_first_where_updates_do() {
        for (kind, is_start_first, was_start_first, expected) in [
            ("plain", true, true, true),
            ("plain", true, false, true),
            ("plain", false, true, false),
            ("mount", true, true, true),
            ("mount", true, false, false),
            ("mount", false, true, false),
            ("host port", true, true, false),
            ("database", true, true, false),
        ] {
            let mut service = sample::service("web", if kind == "database" { "postgres:17" } else { "r.io/web:2" });
            service.policy.start_first = is_start_first;
            service.exclusive = kind != "plain";
            if kind == "host port" {
                service.names.ports =
                    PublishedPort::of_endpoint(&json!({ "Ports": [{ "TargetPort": 80, "PublishMode": "host" }] }));
            }
            let target = StartFirst { on_update: was_start_first, on_rollback: false };
            let pace = Pace::toward(&service, target, PaceChoice::default()).unwrap();
            assert_eq!(pace.start_first, expected, "{kind} {is_start_first} {was_start_first}");
        }
    }

    #[test]
    fn the_engine_may_act_on_a_failure_until_its_update_ends() {
        for (state, action, expected) in [
            ("updating", "rollback", true),
            ("updating", "pause", true),
            ("updating", "continue", false),
            ("paused", "pause", false),
            ("completed", "rollback", false),
        ] {
            let mut service = sample::service("web", "r.io/web:2");
            service.policy.on_failure = action.into();
            service.update =
                Some(UpdateStatus { state: state.into(), message: String::new(), started: None, completed: None });
            assert_eq!(service.may_act_on_failure(), expected, "{state} {action}");
        }
    }
}
