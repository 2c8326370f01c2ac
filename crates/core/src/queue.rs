//! Plans that are applied one after another: whose turn it is, whether that plan still holds, and what became of each.
//!
//! Each is a change of its own, with one owner and one way back. After a failure only a refresh and its undoing go on. The queue is
//! in the memory of one verb or console; without that, the rest is not applied.

use crate::admission::Freshness;
use crate::change::{ChangeState, Progress};
use crate::finding::{Code, Finding, Severity};
use crate::plan::{Goal, Plan, Step, StepState, identity};
use crate::planner::PlanDraft;
use crate::report::outcome::{EndedChange, Verdict};
use crate::swarm::Naming;
use crate::text::{clean, join_names};
use crate::world::World;

/// The most services that name an update.
const NAMED: usize = 4;

#[derive(Clone, Debug, Default)]
pub struct Queue {
    entries: Vec<Entry>,
    /// Why the rest is not applied.
    stop: Option<String>,
}

#[derive(Clone, Debug)]
pub struct Entry {
    /// The name of its group, for people.
    group: String,
    /// The plan that was shown, and from its turn on the one that is applied.
    pub plan: Plan,
    pub fate: Fate,
    undoes_refresh: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Fate {
    Waits,
    Runs,
    /// The text says what happened, unless all is well.
    Ended(Verdict, String),
    NotStarted(String),
}

impl Entry {
    /// Names its group, or the services of an update.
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

    /// Returns the word for its fate.
    pub fn label(&self) -> &'static str {
        let is_rollback = self.plan.is_rollback();
        match self.fate {
            Fate::Waits => "planned",
            Fate::Ended(Verdict::Done, _) if is_rollback => "undone",
            Fate::Ended(Verdict::Done, _) => "updated",
            Fate::Ended(Verdict::Failed | Verdict::Undone, _) if is_rollback => "failed",
            Fate::Ended(Verdict::Failed | Verdict::Undone, _) => "rolled back",
            Fate::NotStarted(_) => "not started",
            Fate::Ended(..) | Fate::Runs => "unfinished",
        }
    }

    /// Says what became of it, after its name.
    pub fn describe(&self) -> String {
        match &self.fate {
            Fate::Waits | Fate::Runs => String::new(),
            Fate::Ended(_, text) => text.clone(),
            Fate::NotStarted(why) => format!("not started: {why}"),
        }
    }
}

impl Queue {
    pub fn push(&mut self, group: String, goal: Option<&Goal>, plan: Plan) {
        let undoes_refresh = goal.is_some_and(Goal::undoes_refresh);
        self.entries.push(Entry { group, plan, fate: Fate::Waits, undoes_refresh });
    }

    pub fn entries(&self) -> &[Entry] {
        &self.entries
    }

    pub fn running(&self) -> Option<usize> {
        self.entries.iter().position(|entry| entry.fate == Fate::Runs)
    }

    /// Returns the plan whose turn is next; `None` if there is none, or the queue has stopped.
    pub fn next_turn(&self) -> Option<usize> {
        self.entries.iter().position(|entry| entry.fate == Fate::Waits)
    }

    pub fn why_stopped(&self) -> Option<&str> {
        self.stop.as_deref()
    }

    /// Compares a plan with the same one made again at its turn. An update follows the others of its group, with their pins.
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

    pub fn begin(&mut self, at: usize, plan: Plan) {
        (self.entries[at].plan, self.entries[at].fate) = (plan, Fate::Runs);
    }

    /// Notes that a plan cannot be applied at its turn.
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

    /// Notes the end of a change; `state` is `None` if it was left open.
    pub fn end(&mut self, at: usize, progress: &Progress, state: Option<ChangeState>) {
        let entry = &self.entries[at];
        let (plan, name) = (&entry.plan, entry.name());
        let ended = EndedChange { plan, progress, state, edited: &[].into() };
        let outcome = ended.outcome(Naming::Full);
        let failed =
            plan.steps.iter().zip(&progress.steps).find_map(|(step, own)| Some((step, own, own.failure.as_ref()?)));
        let fate = match (outcome.verdict, failed) {
            (Verdict::Done, _) => Fate::Ended(Verdict::Done, String::new()),
            (Verdict::Undone, None) if progress.steps.iter().all(|step| step.state == StepState::Untouched) => {
                Fate::NotStarted("the change was cancelled".to_owned())
            }
            (Verdict::Failed, Some((_, own, failure))) if own.is_refused => {
                Fate::NotStarted(failure.why.trim_start_matches("not started: ").to_owned())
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

    /// Gives up the plans that wait, if there are any.
    pub fn stop(&mut self, why: String) {
        if self.next_turn().is_none() {
            return;
        }
        for entry in self.entries.iter_mut().filter(|entry| entry.fate == Fate::Waits) {
            entry.fate = Fate::NotStarted(why.clone());
        }
        self.stop = Some(why);
    }

    /// Judges the queue as a whole, by the worst that happened.
    pub fn verdict(&self) -> Verdict {
        let of_entry = |entry: &Entry| match entry.fate {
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

    /// Counts the updates by their fates: `3 updated, 1 rolled back`.
    pub fn summary(&self) -> String {
        // An undo has one change for each group, so there the services count.
        let weight = |entry: &Entry| if entry.undoes_refresh { entry.updates().count() } else { 1 };
        let count = |word: &str| self.entries.iter().filter(|entry| entry.label() == word).map(weight).sum::<usize>();
        let words = ["updated", "undone", "rolled back", "failed", "not started", "unfinished"];
        let parts = words.into_iter().filter(|word| count(word) > 0).map(|word| format!("{} {word}", count(word)));
        parts.collect::<Vec<_>>().join(", ")
    }
}
