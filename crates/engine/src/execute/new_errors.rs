//! The errors that the new tasks of a deploy keep logging.

use pinnace_core::change::{ChangeEventKind, ChangeState, Decision};
use pinnace_core::plan::StepState;
use pinnace_core::text::problem::Problem;

use super::lease::LeaseLost;
use super::run::ChangeRun;
use crate::deploy_errors::Confirmation;

impl ChangeRun {
    pub(super) async fn look_for_new_errors(&mut self, confirmation: Confirmation) {
        if !self.record.plan.deploys_file() || self.record.plan.restored_release().is_some() {
            return;
        }
        let mut steps = self.steps_in(|state| state == StepState::Done);
        steps.retain(|(_, step)| step.settles() && step.rolls_out() && step.effect.restarts + step.effect.starts > 0);
        let names: Vec<String> = steps.iter().map(|(_, step)| step.name.clone()).collect();
        let all_up = self.progress.all_up_since(&self.record.plan);
        for (name, error) in self.cluster.new_errors(&names, all_up, confirmation).await {
            if let Some((unit, _)) = steps.iter().find(|(_, step)| step.name == name) {
                self.emit(ChangeEventKind::Erring { unit: *unit, error });
            }
        }
    }

    /// If the operator has asked for that, fails the steps whose release is blamed for errors, before a deploy ends or does what is
    /// never rolled back. Returns whether there were any.
    pub(super) async fn fail_erring_steps(&mut self, decision: &Decision) -> Result<bool, LeaseLost> {
        let is_due = self.relies_on_servers(decision) || matches!(decision, Decision::End(ChangeState::Done));
        if !self.options.fails_on_errors || !is_due {
            return Ok(false);
        }
        self.look_for_new_errors(Confirmation::Awaited).await;

        let is_erring =
            |at: &usize| self.state_of(*at) == StepState::Done && self.progress.steps[*at].has_erring_release();
        let erring: Vec<usize> = (0..self.progress.steps.len()).filter(is_erring).collect();
        for at in &erring {
            // The journal keeps this text, so it quotes no log.
            self.fail(*at, Problem::new("its new tasks keep logging an error that the old ones did not", ""));
        }
        if !erring.is_empty() {
            self.mark_all(&erring, StepState::Failed).await?;
        }
        Ok(!erring.is_empty())
    }
}
