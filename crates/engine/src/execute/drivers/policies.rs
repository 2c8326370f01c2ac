//! Restores a service's own update policy after a rollback or a canary has replaced it temporarily.
//!
//! The ticket lists a temporary policy from before it is posted until the original is restored, and the change cannot
//! end before then. Restoring needs no announcement: the write is made at the version that was read, and a second
//! attempt finds nothing to do.

use pinnace_core::change::{OpenQuestion, OperatorCommand, Question};
use pinnace_core::plan::{ImageStep, StepState};
use pinnace_core::swarm::{Service, TaskState, UpdateState};

use super::spec_edit::{self};
use crate::docker::{PacedUpdate, ServiceRevision};
use crate::execute::edited_object::RETRY;
use crate::execute::edited_object::TRIES;
use crate::execute::lease::LeaseLost;
use crate::execute::run::ChangeRun;

impl ChangeRun {
    /// Remembers the temporary update policy that `update` would set, so that the next write stores the policy in the
    /// journal. Returns true if there is such a policy, and it was not yet known.
    pub(in crate::execute) fn add_policy(&mut self, update: &PacedUpdate) -> bool {
        let Some(policy) = update.policy.as_ref().filter(|policy| !self.policies.contains(policy)) else {
            return false;
        };
        self.policies.push(policy.clone());
        true
    }

    /// Returns the steps whose services may currently have a temporary update policy.
    fn paced_steps(&self) -> Vec<(usize, ImageStep)> {
        let steps = self.record.plan.image_updates();
        let steps = steps.filter(|placed| self.policies.iter().any(|policy| policy.service == placed.image.service));
        steps.map(|placed| (placed.at, placed.image.clone())).collect()
    }

    /// Restores the original update policy of each service whose step is done or rolled back.
    pub(super) async fn restore_settled_policies(&mut self) -> Result<(), LeaseLost> {
        for (at, step) in self.paced_steps() {
            if self.doubt.is_none() && matches!(self.state_of(at), StepState::Done | StepState::RolledBack) {
                self.restore_policy(&step).await?;
            }
        }
        Ok(())
    }

    /// Restores the services' original update policies before a change ends. If restoring one would do harm, leaves the
    /// change unfinished (detached), so that an operator can decide.
    pub(in crate::execute) async fn restore_policies_or_detach(&mut self) -> Result<(), LeaseLost> {
        let mut obstacle = None;
        for (at, step) in self.paced_steps() {
            // The tasks behind a canary may follow only once the canary is released. If another tool has deployed
            // since, its tasks must not be held back.
            let state = self.state_of(at);
            let name = self.record.plan.steps[at].name.clone();
            let has_hold = self.policies.iter().any(|policy| policy.service == step.service && policy.is_hold());
            if has_hold
                && !self.progress.hold(at).is_released()
                && matches!(state, StepState::Updating | StepState::Failed)
                && spec_edit::read(&step, self, &mut 0).await?.is_some_and(|now| now.service.is_held())
            {
                obstacle = Some(if self.progress.hold(at).stands() && state == StepState::Updating {
                    Question::Held { unit: at }.worded(&self.record.plan)
                } else {
                    let text = format!("the canary of {name} is still held: only a rollback ends the hold");
                    OpenQuestion::new(Question::Stopped, None, &text)
                });
                continue;
            }
            let is_answered = self.obeyed.contains(&OperatorCommand::KeepAsIs)
                || self.progress.passed.contains(&at)
                || (has_hold && state == StepState::Superseded);
            if !is_answered && let Some(harm) = self.harm_of_restoring(at, &step).await? {
                let text = format!("{name} still has a temporary update policy: restoring the original policy {harm}");
                obstacle = Some(OpenQuestion::new(Question::Stopped, None, &text));
            } else {
                self.restore_policy(&step).await?;
            }
        }
        match obstacle {
            Some(open) => self.halt(open, OperatorCommand::Detach),
            // A policy that belongs to no step can never be restored.
            None => self.policies.clear(),
        }
        Ok(())
    }

    /// Describes the harm that restoring a service's update policy would do, or returns `None` if it is safe. Any write
    /// resumes a paused rollout and overwrites the previous spec.
    async fn harm_of_restoring(&mut self, at: usize, step: &ImageStep) -> Result<Option<&'static str>, LeaseLost> {
        let Some(now) = spec_edit::read(step, self, &mut 0).await?.filter(ServiceRevision::is_paced) else {
            return Ok(None);
        };
        let (service, state) = (&now.service, self.state_of(at));
        if matches!(state, StepState::Done | StepState::RolledBack) {
            return Ok(None);
        }
        let is_over = service.update.as_ref().is_none_or(|update| update.state == UpdateState::Completed);
        let tasks = self.cluster.docker.tasks_of(&service.id).await;
        let has_old = tasks.iter().flatten().any(|task| {
            let is_old = task.image != service.image() || task.rest.as_deref() != Some(&service.template);
            is_old && task.is_up()
        });
        if !is_over && (has_old || tasks.is_err()) {
            return Ok(Some("would continue the rollout, and replace tasks that still run"));
        }
        let is_last_copy =
            step.restore().is_some_and(|restore| !restore.origin_failed && now.previous_has(&restore.from.copy));
        Ok(is_last_copy.then_some("would drop Docker's copy of the previous revision"))
    }

    /// Restores a service's original update policy, then removes the temporary policy from the journal. If it is safe,
    /// the update is sent a second time, so that Docker's `PreviousSpec` has the original policy too.
    async fn restore_policy(&mut self, step: &ImageStep) -> Result<(), LeaseLost> {
        let hold = self.policies.iter().find(|policy| policy.service == step.service && policy.is_hold()).cloned();
        let mut may_return = false;
        let mut tries = 0;
        while let Some(now) = spec_edit::read(step, self, &mut tries).await? {
            // A second write would continue a rollout that the first write has resumed.
            let is_quiet =
                matches!(now.service.update.as_ref().map(|update| &update.state), None | Some(UpdateState::Completed))
                    || (hold.is_some() && !now.service.is_rollout_paused());
            let has_arrived = self.paced_steps().iter().any(|(at, paced)| {
                paced.service == step.service && matches!(self.state_of(*at), StepState::Done | StepState::RolledBack)
            });
            may_return = now.was_paced(&self.policies);
            // If another tool's deploy is running fine, the previous spec is only an unreleased canary and can be
            // overwritten.
            let is_needless =
                may_return && is_quiet && (has_arrived || (hold.is_some() && self.runs_whole(&now.service).await));
            if !now.is_paced() && !is_needless {
                break;
            }
            self.keeper.fresh().await?;
            match self.cluster.docker.post_own_policy(&now).await {
                Ok(_) if tries < TRIES => {}
                Err(fault) if tries < TRIES && !fault.is_final() => tokio::time::sleep(RETRY).await,
                Err(fault) => return Err(LeaseLost::Stuck(fault.to_string())),
                Ok(_) => {
                    return Err(LeaseLost::Stuck(format!(
                        "the original update policy of {} could not be restored",
                        now.service.name
                    )));
                }
            }
            tries += 1;
        }
        self.policies.retain(|policy| policy.service != step.service);
        self.write(move |labels| {
            if may_return && let Some(hold) = &hold {
                labels.set_former_hold(hold);
            }
        })
        .await
    }

    /// True if all current tasks of a service are running its current spec, and no task has failed with that spec.
    async fn runs_whole(&self, service: &Service) -> bool {
        let Ok(tasks) = self.cluster.docker.tasks_of(&service.id).await else { return false };
        tasks.iter().all(|task| {
            let is_new = service.is_revision_of(task);
            if task.desired <= TaskState::Running {
                is_new && task.state == TaskState::Running
            } else {
                !(is_new && task.failed())
            }
        })
    }
}
