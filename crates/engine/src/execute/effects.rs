//! Runs the *change watch* at the end of a change, and fails the steps that broke a service.
//!
//! The watch compares the updated services, their clients and the rest of the group with how they behaved before the
//! change. Core's `diagnosis::change_watch` gives each service a `ServiceEffect`. This module marks the harmful steps
//! as failed, so that the usual failure policy rolls them back.
//!
//! The watch finishes before the ticket is closed, so whoever takes over an interrupted change repeats the watch. A
//! watch that a signal cuts short proves nothing, and leaves the change unfinished.

use std::collections::{BTreeMap, BTreeSet};

use pinnace_core::change::{
    ChangeEventKind, ChangeState, Decision, Harm, OnErrors, OperatorCommand, Progress, ServiceEffect, StepMark,
};
use pinnace_core::diagnosis::change_watch::{Patience, WatchedChange};
use pinnace_core::plan::{Inverse, StepState};
use pinnace_core::text::problem::Problem;

use super::lease::LeaseLost;
use super::run::ChangeRun;
use crate::change_watch::ChangeWatcher;

impl ChangeRun {
    fn watched_change(&self, progress: &Progress) -> WatchedChange {
        WatchedChange::of(&self.record.plan, progress, self.claimed, self.options.settle, self.options.stuck)
    }

    /// Starts reading logs in the background once all new tasks are up. The change watch, which later checks whether
    /// any service is worse off, can then finish sooner.
    pub(super) fn read_ahead(&mut self) {
        if !self.watch.ahead.is_empty()
            || self.options.settle.is_zero()
            || !self.progress.is_only_watched(&self.record.plan)
        {
            return;
        }
        let mut finished = self.progress.clone();
        for step in finished.steps.iter_mut().filter(|step| step.state == StepState::Updating) {
            step.state = StepState::Done;
        }
        self.watch.ahead.spawn(ChangeWatcher::read_ahead(self.cluster.clone(), self.watched_change(&finished)));
    }

    /// Checks whether any service is worse off (the change watch) before `decision` ends the change. If errors
    /// could roll a deploy back, also checks before its first irreversible step. Returns true if the check ran, in
    /// which case the caller must decide again.
    pub(super) async fn watch_before(&mut self, decision: &Decision) -> Result<bool, LeaseLost> {
        let patience = match decision {
            _ if self.doubt.is_some() || !self.policies.is_empty() => return Ok(false),
            Decision::Forward(_) if self.may_roll_back_for_errors() && self.relies_on_servers(decision) => {
                Patience::ForRequests
            }
            Decision::End(ChangeState::Done) => Patience::ForRequests,
            Decision::End(ChangeState::Failed | ChangeState::RolledBackByUser) => Patience::ForRecovery,
            Decision::End(_) | Decision::EndKeeping(_) => Patience::None,
            _ => return Ok(false),
        };
        if self.watch.watched_states == self.progress.letters() {
            return Ok(false);
        }
        self.watch_services(patience).await;
        let is_decided = self.progress.going_back || self.progress.order == Some(OperatorCommand::KeepAsIs);
        if patience == Patience::ForRequests && !is_decided {
            self.fail_harmful_steps().await?;
        }
        Ok(true)
    }

    fn may_roll_back_for_errors(&self) -> bool {
        match self.options.chosen.on_errors {
            Some(chosen) => chosen == OnErrors::RollBack,
            None => self.progress.undoes_outage(&self.record.plan),
        }
    }

    /// True if the operator has ended the change watch, or if this process has been told to exit. A request to stop
    /// after the current step does not end the watch, because the watch belongs to the last step.
    fn has_to_end_watch(&self) -> bool {
        self.is_signalled
            || self.obeyed.contains(&OperatorCommand::EndWatch)
            || matches!(self.progress.order, Some(OperatorCommand::Detach | OperatorCommand::KeepAsIs))
    }

    /// Watches the affected services to see whether the change harmed or fixed them, and reports the effect on each.
    /// `patience` limits the wait, and a command from the operator ends it early.
    pub(super) async fn watch_services(&mut self, patience: Patience) {
        self.watch.watched_states = self.progress.letters();
        self.forget_replaced_versions();
        let mut change = self.watched_change(&self.progress);
        if let Some(since) = self.watch.harm_found {
            let harmed = self.progress.effects.iter().filter(|(_, effect)| effect.harm.is_some());
            change = change.undone_for(harmed.map(|(name, _)| name.clone()), since);
        }
        change.patience = change.patience.min(patience);
        if self.options.settle.is_zero() {
            change = change.without_neighbours();
            change.patience = Patience::None;
        }
        if change.is_empty() {
            return;
        }
        if self.has_to_end_watch() {
            self.watch.is_cut_short |= change.patience != Patience::None;
            change.patience = Patience::None;
        }

        let earlier = self.watch.ahead.join_next().await.and_then(Result::ok).flatten();
        let effects = match Box::pin(ChangeWatcher::begin(&self.cluster, change.clone(), earlier)).await {
            Ok(watcher) => Box::pin(self.follow(watcher)).await,
            Err(fault) => ChangeWatcher::not_begun(&change, &fault),
        };
        for (service, later) in effects {
            // After a rollback, keep the recorded harm and add the recovery to it.
            let effect = match self.progress.effects.get(&service).filter(|earlier| earlier.harm.is_some()) {
                Some(earlier) => ServiceEffect { repair: later.repair, ..earlier.clone() },
                None => later,
            };
            self.emit(ChangeEventKind::Watched { service, effect: Box::new(effect) });
        }
    }

    /// Discards what was observed about the rolled-back services, because it describes a version that no longer runs.
    /// The reason for the rollback is kept: the harm, the steps blamed for it, and the new error.
    fn forget_replaced_versions(&mut self) {
        for (_, step) in self.steps_in(|state| state == StepState::RolledBack) {
            if let Some(ServiceEffect { harm, culprits, new_error, .. }) =
                self.progress.effects.get(&step.name).cloned()
            {
                let effect = Box::new(ServiceEffect { harm, culprits, new_error, ..ServiceEffect::default() });
                self.emit(ChangeEventKind::Watched { service: step.name, effect });
            }
        }
    }

    async fn follow(&mut self, mut watcher: ChangeWatcher) -> BTreeMap<String, ServiceEffect> {
        while let Some(text) = watcher.look().await {
            if text != self.progress.awaited {
                self.emit(ChangeEventKind::Awaits { text });
            }
            tokio::time::sleep(ChangeWatcher::PAUSE).await;
            let was_ordered_back = self.progress.ordered_back;
            self.take_orders();
            if self.has_to_end_watch() || self.progress.ordered_back != was_ordered_back || self.keeper.lost().is_some()
            {
                self.watch.is_cut_short = true;
                break;
            }
        }
        if !self.progress.awaited.is_empty() {
            self.emit(ChangeEventKind::Awaits { text: String::new() });
        }
        watcher.end()
    }

    /// Fails the finished steps that are blamed for making a service worse off.
    ///
    /// In `pinnace refresh`, any harm counts. Other updates fail for crashes and for an outage. `--on-errors`
    /// overrides which errors count.
    async fn fail_harmful_steps(&mut self) -> Result<(), LeaseLost> {
        let record = self.record.clone();
        let plan = &record.plan;
        let mut failed = BTreeSet::new();
        for (service, effect) in self.progress.effects.clone() {
            let Some(harm) = &effect.harm else { continue };
            let fails_for_errors = match self.options.chosen.on_errors {
                Some(OnErrors::RollBack) => effect.is_broken(),
                Some(OnErrors::Keep) => false,
                None => effect.is_outage() && self.progress.undoes_outage(plan),
            };
            let fails_for_crashes =
                effect.crashes() && plan.is_update() && !self.progress.has_started_irreversible_step(plan);
            if !(plan.refresh || fails_for_errors || fails_for_crashes) {
                continue;
            }
            for &at in &effect.culprits {
                let step = &plan.steps[at];
                let can_go_back = plan.stops_in_rollback(step)
                    || (step.inverse() == Inverse::Restore && (plan.refresh || !step.is_member()));
                if self.state_of(at) != StepState::Done || !can_go_back || !failed.insert(at) {
                    continue;
                }
                // This text is stored in the journal, so it must not quote any log.
                let why = match harm {
                    Harm::Crashes(_) if step.name != service => format!("{service} began to crash after this update"),
                    _ if step.name != service => format!("{service} began to fail after this update"),
                    Harm::Crashes(_) => "the new tasks ran at first, then began to crash".to_owned(),
                    Harm::Errors if effect.new_error.as_ref().is_some_and(|error| error.is_compared) => {
                        "the new tasks keep logging an error that the old ones did not".to_owned()
                    }
                    Harm::Errors => "the new tasks keep logging an error".to_owned(),
                    Harm::Refusals { .. } => "the new tasks refuse requests that the old ones served".to_owned(),
                };
                self.fail(at, Problem::new(why, ""));
                self.add_mark(at, StepMark::Culprit);
                if step.name != service || !effect.crashes() {
                    self.add_mark(at, StepMark::StayedUp);
                }
            }
        }
        if failed.is_empty() {
            return Ok(());
        }
        self.watch.harm_found = Some(self.cluster.docker.clock().now());
        self.mark_all(&Vec::from_iter(failed), StepState::Failed).await
    }
}
