//! What the logs of a change's services show: errors that a deploy has brought, and errors that a repair has not ended.

use std::collections::BTreeMap;

use pinnace_core::change::{ChangeEventKind, ChangeState, Decision, OperatorCommand};
use pinnace_core::diagnosis::log_watch::Purpose;
use pinnace_core::plan::{Plan, PlanKind, StepState};
use pinnace_core::swarm::{GroupKey, Service};
use pinnace_core::text::problem::Problem;
use pinnace_core::timeline::activity::LogCheck;
use pinnace_core::world::World;

use super::lease::LeaseLost;
use super::run::ChangeRun;
use crate::log_watch::{LogsWatch, WatchedChange};

/// Whether an error has to come once more before it counts against a change.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Confirmation {
    Awaited,
    /// No change is blamed then.
    Skipped,
}

fn purpose_of(plan: &Plan) -> Option<Purpose> {
    match plan.kind {
        _ if plan.goes_back() || plan.is_hotfix() => Some(Purpose::Repair),
        _ if plan.deploys_file() || plan.refresh => Some(Purpose::Deploy),
        PlanKind::Redeploy => Some(Purpose::Restart),
        _ => None,
    }
}

impl ChangeRun {
    /// Checks the logs of the servers that are done, unless that was done before. An order ends the watch.
    pub(super) async fn check_logs(&mut self, confirmation: Confirmation) {
        let record = self.record.clone();
        let Some(purpose) = purpose_of(&record.plan) else { return };
        let done =
            || record.plan.active().filter(|(at, _)| self.state_of(*at) == StepState::Done).map(|(_, step)| step);
        let restarted =
            done().filter(|step| step.settles() && step.rolls_out() && step.effect.restarts + step.effect.starts > 0);
        let restarted: Vec<&str> = restarted.map(|step| step.name.as_str()).collect();
        let has_run_job = purpose == Purpose::Deploy && done().any(|step| step.is_job() && step.rolls_out());
        let is_brief = confirmation == Confirmation::Skipped
            || self.options.settle.is_zero()
            || self.obeyed.contains(&OperatorCommand::EndWatch);
        let is_checked = |name: &str| self.progress.log_checks.contains_key(name);
        if restarted.iter().all(|name| is_checked(name)) && !has_run_job {
            return;
        }

        let purpose = |world: &World, service: &Service| match service.name.as_str() {
            name if is_checked(name) => None,
            name if restarted.contains(&name) => Some(purpose),
            _ if has_run_job && GroupKey::of(service) == record.plan.group => {
                world.is_serving(&service.id).then_some(Purpose::Bystander)
            }
            _ => None,
        };
        let change =
            WatchedChange { began: self.progress.begun, all_up: self.progress.all_up_since(&record.plan), is_brief };
        let cluster = self.cluster.clone();
        let checks = match LogsWatch::begin(&cluster, change, purpose).await {
            Ok(watch) => self.follow_watch(watch).await,
            Err(fault) => LogsWatch::not_begun(&restarted, &fault),
        };
        for (service, check) in checks {
            self.emit(ChangeEventKind::LogChecked { service, check });
        }
    }

    async fn follow_watch(&mut self, mut watch: LogsWatch<'_>) -> BTreeMap<String, LogCheck> {
        while let Some(text) = watch.look().await {
            if text != self.progress.awaited_in_logs {
                self.emit(ChangeEventKind::WatchesLogs { text });
            }
            tokio::time::sleep(LogsWatch::PAUSE).await;
            if !self.orders.is_empty() {
                break;
            }
        }
        if !self.progress.awaited_in_logs.is_empty() {
            self.emit(ChangeEventKind::WatchesLogs { text: String::new() });
        }
        watch.end()
    }

    /// In a refresh, or if the operator has asked for that, fails the steps whose release is blamed for errors, before a deploy ends or does what is
    /// never rolled back. Returns whether there were any.
    pub(super) async fn fail_erring_steps(&mut self, decision: &Decision) -> Result<bool, LeaseLost> {
        let is_due = self.relies_on_servers(decision) || matches!(decision, Decision::End(ChangeState::Done));
        if !(self.options.fails_on_errors || self.record.plan.refresh) || !is_due {
            return Ok(false);
        }
        self.check_logs(Confirmation::Awaited).await;

        let done = self.steps_in(|state| state == StepState::Done);
        let is_blamed = |name: &str| self.progress.log_checks.get(name).is_some_and(LogCheck::is_blamed);
        let erring = done.iter().filter(|(_, step)| step.rolls_out() && is_blamed(&step.name));
        let erring: Vec<usize> = erring.map(|(at, _)| *at).collect();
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
