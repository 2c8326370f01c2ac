//! The pace of a rollback: that of the service's rollback policy, and start-first if its updates are.
//!
//! The engine follows the rollback policy only on its own rollback to the previous spec. For any other target, the update policy is
//! replaced for the time of the rollback, unless it has the same pace.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::plan::UpdateOrderOption;
use crate::swarm::{Database, FailureAction, PublishMode, Service, ServiceMode, StartFirst, UpdatePolicy, UpdateState};

/// How fast a rollback replaces the tasks of a service.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Pace {
    /// The number of tasks that are replaced at once; 0 means all.
    pub parallelism: u64,
    /// The delay between batches, in nanoseconds.
    pub delay: u64,
    pub start_first: bool,
    pub by: PaceMeans,
    /// Set if the operator chose to replace all tasks at once.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub all_at_once: bool,
    /// Set if the step is posted with the others that have this set, and watched with them.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub together: bool,
}

/// How the engine is made to keep a pace.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum PaceMeans {
    /// The update policy has that pace already.
    UpdatePolicy,
    /// The engine's own rollback gives the planned spec.
    EngineRollback,
    /// The update policy is replaced, and restored afterwards.
    TemporaryPolicy,
}

/// What the operator chose about the pace.
#[derive(Clone, Copy, Debug, Default)]
pub struct PaceChoice {
    pub all_at_once: bool,
    /// The order, if it is not left to the rollback policy.
    pub start_first: Option<bool>,
}

impl PaceChoice {
    pub fn for_restore(order: UpdateOrderOption, all_at_once: bool) -> Self {
        Self { all_at_once, start_first: (order == UpdateOrderOption::StopFirst).then_some(false) }
    }

    /// A canary has update policies of its own, which would override any choice.
    pub fn allows_canary(self) -> bool {
        !self.all_at_once && self.start_first.is_none()
    }
}

impl Pace {
    /// Returns the pace of a rollback to a spec with the same policies.
    pub fn of(service: &Service, choice: PaceChoice) -> Option<Self> {
        Self::toward(service, service.policy.orders(), choice)
    }

    /// Returns the pace of a rollback to a spec with these orders; `None` for a service whose tasks are not replaced by a rollout. A
    /// database goes one task at a time and stop-first, whatever its policy and the operator say.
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

    /// Returns the pace at which a redeploy spreads tasks. Start-first, the scheduler counts the task that is being replaced, and can put
    /// all new ones on the node that was empty (moby#24103).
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

    /// Chooses the means. `is_previous` says whether the engine's previous spec is exactly the planned one. A plain update comes
    /// first: the engine's rollback also brings back the registry credentials of that spec, which may have expired.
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

    /// Returns the policy by which the engine replaces the tasks.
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

/// Docker's own rollback stops first unless it is told otherwise, also where updates leave no gap.
fn goes_back_start_first(service: &Service, target: StartFirst) -> bool {
    if service.policy.rollback.start_first || target.on_rollback {
        return true;
    }
    if !service.policy.start_first || service.names.ports.iter().any(|port| port.mode == PublishMode::Host) {
        return false;
    }
    // Two versions may write to one mount if both were deployed to run side by side.
    !service.exclusive || target.on_update
}

impl Service {
    /// Returns whether the engine may still have a failed task to act on: it looks at the last batch only after the update delay. A plain
    /// update cancels that. A requested rollback does not, and would be paused, or rolled back to the bad spec.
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
