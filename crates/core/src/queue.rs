//! A queue of plans that are applied one after another.
//!
//! A change belongs to one group of one swarm, so an action on several groups or clusters is a [`Queue`] of plans, and
//! so is a refresh. Each plan becomes a separate change, with one owner and its own rollback. The queue tracks which
//! plan is next, whether that plan is still up to date, and how each change ended.
//!
//! A failure stops the queue, except in a refresh or the undo of a refresh. The queue exists only in the memory of one
//! command or console. If that process exits, the remaining plans are not applied. The journal shows that for a
//! refresh (`journal/refresh_run.rs`).

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::Serialize;

use crate::admission::Freshness;
use crate::change::{ChangeState, OperatorCommand, Progress};
use crate::finding::{Code, Finding, Severity};
use crate::plan::{Goal, Plan, Step, StepState, WaitingUpdates, identity};
use crate::planner::PlanDraft;
use crate::report::outcome::{EndedChange, Verdict};
use crate::swarm::Naming;
use crate::text::problem::not_started;
use crate::text::{clean, join_names};
use crate::world::World;

/// The maximum number of services listed in the name of an entry that comes from `pinnace refresh`.
const NAMED: usize = 4;

#[derive(Clone, Debug, Default)]
pub struct Queue {
    entries: Vec<QueueEntry>,
    /// Why the remaining plans are not applied. `None` unless the queue has stopped.
    stop: Option<String>,
}

#[derive(Clone, Debug)]
pub struct QueueEntry {
    /// The display name of the plan's group.
    group: String,
    /// The plan that was shown to the operator. Once the entry starts, this is the plan that is being applied.
    pub plan: Plan,
    pub fate: Fate,
    undoes_refresh: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Fate {
    Waits,
    Runs,
    /// The change has ended. The string describes the outcome, and is empty after a success.
    Ended(Verdict, String),
    NotStarted(String),
}

/// What became of a queued plan, as reports count it. Summaries list the outcomes in this order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, derive_more::Display, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[display(rename_all = "lowercase")]
pub enum EntryOutcome {
    Planned,
    Updated,
    /// A rollback succeeded.
    Undone,
    /// An update failed, and was rolled back.
    #[display("rolled back")]
    RolledBack,
    /// A rollback failed.
    Failed,
    #[display("not started")]
    NotStarted,
    Unfinished,
}

impl QueueEntry {
    /// Returns the entry's display name. For `pinnace refresh` and its undo, this lists the updated services. Otherwise
    /// it is the group's name.
    pub fn name(&self) -> String {
        let names: Vec<String> = self.updates().map(|step| clean(&step.name)).collect();
        if (self.plan.refresh || self.undoes_refresh) && !names.is_empty() {
            join_names(&names, NAMED)
        } else {
            self.group.clone()
        }
    }

    fn updates(&self) -> impl Iterator<Item = &Step> {
        self.plan.image_updates().map(|placed| placed.step)
    }

    pub fn outcome(&self) -> EntryOutcome {
        let is_rollback = self.plan.is_rollback() || self.undoes_refresh;
        match self.fate {
            Fate::Waits => EntryOutcome::Planned,
            Fate::Ended(Verdict::Done, _) if is_rollback => EntryOutcome::Undone,
            Fate::Ended(Verdict::Done, _) => EntryOutcome::Updated,
            Fate::Ended(Verdict::Failed | Verdict::Undone, _) if is_rollback => EntryOutcome::Failed,
            Fate::Ended(Verdict::Failed | Verdict::Undone, _) => EntryOutcome::RolledBack,
            Fate::NotStarted(_) => EntryOutcome::NotStarted,
            Fate::Ended(..) | Fate::Runs => EntryOutcome::Unfinished,
        }
    }

    /// Returns the details to show after the entry's name, such as the reason for a failure. Empty if there is nothing
    /// to add.
    pub fn describe(&self) -> String {
        match &self.fate {
            Fate::Waits | Fate::Runs => String::new(),
            Fate::Ended(_, text) => text.clone(),
            Fate::NotStarted(why) => not_started(why),
        }
    }
}

impl Queue {
    pub fn push(&mut self, group: String, goal: Option<&Goal>, plan: Plan) {
        let undoes_refresh = goal.is_some_and(Goal::undoes_refresh);
        self.entries.push(QueueEntry { group, plan, fate: Fate::Waits, undoes_refresh });
    }

    /// Adds an unfinished change of an earlier refresh, which is about to get `order`.
    pub fn push_takeover(&mut self, group: String, plan: Plan, order: OperatorCommand) {
        let undoes_refresh = order == OperatorCommand::RollBack;
        self.entries.push(QueueEntry { group, plan, fate: Fate::Waits, undoes_refresh });
    }

    pub fn entries(&self) -> &[QueueEntry] {
        &self.entries
    }

    pub fn running(&self) -> Option<usize> {
        self.entries.iter().position(|entry| entry.fate == Fate::Runs)
    }

    /// Returns the index of the next plan to apply, or `None` if no plan is waiting or the queue has stopped.
    pub fn next_turn(&self) -> Option<usize> {
        self.entries.iter().position(|entry| entry.fate == Fate::Waits)
    }

    pub fn why_stopped(&self) -> Option<&str> {
        self.stop.as_deref()
    }

    /// Checks whether the queued plan at index `at` is still current, by comparing it with `again`, which was planned
    /// for the same goal just now.
    ///
    /// In `pinnace refresh`, earlier updates may have changed the pins of the same group, so different pins do not make
    /// the plan stale. New warnings and errors do.
    pub fn freshness(&self, at: usize, again: &PlanDraft, world: &World) -> Freshness {
        let shown = &self.entries[at].plan;
        if !shown.refresh {
            return Freshness::of(shown, again, world);
        }
        if !again.wants.is_empty() {
            return Freshness::Checking;
        }
        let Plan { parent, pins_before, pins_after, .. } = again.plan.clone();
        let mut rebased = Plan { parent, pins_before, pins_after, ..shown.clone() };
        rebased.id = identity(&rebased);
        let is_new = |found: &&Finding| {
            (found.severity != Severity::Info || found.is(Code::AlreadyFailing))
                && !shown.findings.iter().any(|seen| (&seen.code, &seen.services) == (&found.code, &found.services))
        };
        match (Freshness::of(&rebased, again, world), again.plan.findings.iter().find(is_new)) {
            (Freshness::UpToDate, Some(found)) => Freshness::Stale(clean(&found.message)),
            (freshness, _) => freshness,
        }
    }

    /// Counts the plans that wait for their turn after the plan at index `at`.
    pub fn waiting_after(&self, at: usize) -> WaitingUpdates {
        let images: Vec<&String> = self.entries[at].plan.image_updates().map(|placed| &placed.image.to.image).collect();
        let has_same_image =
            |entry: &&QueueEntry| entry.plan.image_updates().any(|placed| images.contains(&&placed.image.to.image));
        let waiting = || self.entries[at + 1..].iter().filter(|entry| entry.fate == Fate::Waits);
        WaitingUpdates { all: waiting().count(), with_same_image: waiting().filter(has_same_image).count() }
    }

    pub fn begin(&mut self, at: usize, plan: Plan) {
        (self.entries[at].plan, self.entries[at].fate) = (plan, Fate::Runs);
    }

    /// Records that the plan at index `at` cannot be applied, and stops the queue. `pinnace refresh` and its undo
    /// continue with the next plan instead.
    pub fn refuse(&mut self, at: usize, why: String) {
        let entry = &mut self.entries[at];
        let stops = !entry.plan.refresh && !entry.undoes_refresh;
        if stops && entry.fate == Fate::Waits {
            return self.stop(why);
        }
        let rest = format!("the change to {} did not start: {why}", entry.group);
        entry.fate = Fate::NotStarted(why);
        if stops {
            self.stop(rest);
        }
    }

    /// Records how the change at index `at` ended. `state` is `None` if the change was left unfinished.
    pub fn end(&mut self, at: usize, progress: &Progress, state: Option<ChangeState>) {
        let entry = &self.entries[at];
        let (plan, name) = (&entry.plan, entry.name());
        let ended = EndedChange { plan, progress, state, edited: &[].into() };
        let outcome = ended.outcome(Naming::Full);
        let failed =
            plan.steps.iter().zip(&progress.steps).find_map(|(step, own)| Some((step, own, own.failure.as_ref()?)));
        let fate = match (outcome.verdict, failed) {
            (Verdict::Done, _) => Fate::Ended(Verdict::Done, String::new()),
            (Verdict::Undone, _) if entry.undoes_refresh && plan.refresh => Fate::Ended(Verdict::Done, String::new()),
            (Verdict::Undone, None) if progress.steps.iter().all(|step| step.state == StepState::Untouched) => {
                Fate::NotStarted("the change was cancelled".to_owned())
            }
            (Verdict::Failed, Some((_, own, failure))) if own.is_refused => {
                Fate::NotStarted(failure.obstacle.as_ref().unwrap_or(&failure.why).clone())
            }
            (Verdict::Failed, Some((step, _, failure))) if let Some(change) = step.difference() => {
                Fate::Ended(Verdict::Failed, format!("rolled back to {}: {}", change.from, failure.why))
            }
            (verdict, Some((.., failure))) if ended.returned().is_none() => {
                Fate::Ended(verdict, format!("{}: {}", outcome.headline, failure.why))
            }
            (verdict, _) => Fate::Ended(verdict, outcome.headline),
        };
        let bad_image =
            failed.filter(|(_, own, _)| !own.is_refused).and_then(|(step, ..)| Some(step.image()?.to.image.clone()));
        let stop = match state {
            _ if plan.refresh => (!progress.not_back.is_empty()).then(|| format!("{name} could not be rolled back")),
            _ if entry.undoes_refresh => None,
            Some(ChangeState::Done) => None,
            Some(state) => Some(format!("the change to {name} ended: {}", state.label())),
            None => Some(format!("the change to {name} is unfinished")),
        };

        self.entries[at].fate = fate;
        if let Some(why) = stop {
            return self.stop(why);
        }
        for later in self.entries.iter_mut().filter(|later| later.fate == Fate::Waits) {
            if later.plan.image_updates().any(|placed| Some(&placed.image.to.image) == bad_image.as_ref()) {
                later.fate = Fate::NotStarted(format!("the same image failed in {name}"));
            }
        }
    }

    /// Marks all waiting plans as not started. Does nothing if no plan is waiting.
    pub fn stop(&mut self, why: String) {
        if self.next_turn().is_none() {
            return;
        }
        for entry in self.entries.iter_mut().filter(|entry| entry.fate == Fate::Waits) {
            entry.fate = Fate::NotStarted(why.clone());
        }
        self.stop = Some(why);
    }

    /// Returns the verdict for the whole queue, which is decided by the worst outcome of any entry.
    pub fn verdict(&self) -> Verdict {
        let of_entry = |entry: &QueueEntry| match entry.fate {
            Fate::Ended(Verdict::Done, _) => Verdict::Done,
            Fate::Ended(Verdict::Failed | Verdict::Undone, _) | Fate::NotStarted(_) => Verdict::Failed,
            Fate::Ended(..) | Fate::Waits | Fate::Runs => Verdict::Partial,
        };
        let has = |verdict| self.entries.iter().any(|entry| of_entry(entry) == verdict);
        if self.stop.is_some() || has(Verdict::Partial) {
            Verdict::Partial
        } else if has(Verdict::Failed) {
            Verdict::Failed
        } else {
            Verdict::Done
        }
    }

    /// Counts the updates by outcome, for example `3 updated, 1 rolled back`.
    pub fn summary(&self) -> String {
        // An undo makes one change per group, so count its services instead of its changes.
        let weight = |entry: &QueueEntry| if entry.undoes_refresh { entry.updates().count() } else { 1 };
        let mut counts = BTreeMap::new();
        for entry in self.entries.iter().filter(|entry| entry.fate != Fate::Waits) {
            *counts.entry(entry.outcome()).or_insert(0) += weight(entry);
        }
        let parts = counts.iter().filter(|(_, count)| **count > 0).map(|(outcome, count)| format!("{count} {outcome}"));
        parts.collect::<Vec<_>>().join(", ")
    }
}
