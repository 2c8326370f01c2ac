//! Suggests what the operator can do after a change has stopped.

use super::{EndedChange, Verdict};
use crate::plan::{NodeAction, PlanKind, Target};
use crate::text::Hint;
use crate::text::command::{Command, Flag};

impl EndedChange<'_> {
    pub(super) fn next(&self, verdict: Verdict) -> Vec<Hint> {
        match verdict {
            Verdict::Held => Vec::from_iter(self.progress.held().map(|at| self.decide_canary(at))),
            Verdict::Unfinished => self.finish(),
            Verdict::Undone | Verdict::TooEarly => Vec::new(),
            _ if self.is_replaced() => Vec::new(),
            // Only the diagnosis can tell why the older version failed, and so what would help.
            Verdict::Partial if let Some(at) = self.failed_both_ways() => vec![self.see_cause(at)],
            Verdict::Failed | Verdict::Partial if let Some(at) = self.returned() => vec![self.see_cause(at)],
            Verdict::NeedsAttention if let Some(next) = self.after_errors() => vec![next],
            Verdict::Done | Verdict::Failed | Verdict::Partial | Verdict::NeedsAttention => self.after_end(verdict),
        }
    }

    /// Returns a hint for a service that is still failing. Returns `None` if no service is failing, or if undoing the
    /// change is the fix.
    fn after_errors(&self) -> Option<Hint> {
        let details = Command::Why(self.left_failing()?.to_owned()) + " has more details";
        match self.progress.broken_service() {
            Some((service, effect)) if self.can_be_undone() && self.progress.has_way_back(self.plan) => {
                effect.instead_of_undo(service)
            }
            Some((service, effect)) => effect.instead_of_undo(service).or(Some(details)),
            None => Some(details),
        }
    }

    /// True if undoing the change is worth suggesting. Undoing a rollback would bring back the failed version, and a
    /// restart or an irreversible plan cannot be undone.
    fn can_be_undone(&self) -> bool {
        !self.plan.goes_back() && self.plan.kind != PlanKind::Redeploy && !self.plan.is_irreversible()
    }

    fn after_end(&self, verdict: Verdict) -> Vec<Hint> {
        let plan = self.plan;
        let mut next = Vec::new();
        let failed =
            self.progress.steps.iter().position(|step| step.failure.is_some()).filter(|_| verdict != Verdict::Done);
        // A service whose backup has failed is healthy and unchanged, so there is no cause to look up.
        let lacks_backup = |at: usize| plan.steps[at].backup().is_some() && self.progress.steps[at].is_refused;
        next.extend(failed.filter(|at| !plan.steps[*at].verifies() && !lacks_backup(*at)).map(|at| self.see_cause(at)));

        if self.can_be_undone() && verdict != Verdict::Failed && self.progress.has_way_back(plan) {
            let is_drain = plan.active().all(|(_, step)| step.node_action() == Some(NodeAction::Drain));
            let effect = if is_drain { " ends the drain, but does not move tasks back" } else { " undoes the change" };
            next.push(Command::Undo(plan.change_name()) + effect);
        } else if let Some(failed) = failed {
            let is_left = self.edits_left().any(|(at, step)| at == failed && step.image().is_some());
            if is_left && !plan.is_irreversible() {
                next.push(Command::Revisions(plan.steps[failed].name.clone()).lists("the revisions to roll back to"));
            }
        } else if verdict == Verdict::Partial && plan.kind == PlanKind::Redeploy {
            next.push(match &plan.steps[..] {
                [only] => Command::Redeploy(only.name.clone(), Vec::new()) + " restarts all its tasks",
                _ => Command::Redeploy(plan.group.to_string(), Vec::new()) + " restarts all tasks",
            });
        }
        next
    }

    fn see_cause(&self, at: usize) -> Hint {
        let step = &self.plan.steps[at];
        if let Some(victim) = self.progress.steps[at].harmed.iter().find(|name| **name != step.name) {
            return Command::Logs(victim.clone()).shows("how that service failed");
        }
        let is_created = step.creates_service() && self.progress.carries(at);
        if matches!(step.target(), Target::Nothing) && !is_created && !step.only_watches() {
            Command::Status(Some(self.plan.group.to_string())).shows("the stack")
        } else {
            Command::Why(step.name.clone()) + " has more details"
        }
    }

    fn decide_canary(&self, at: usize) -> Hint {
        let resume = |flag| Command::Resume(self.plan.change_name(), vec![flag]);
        let choices = resume(Flag::Continue) + " updates the rest; " + resume(Flag::RollBack);
        if self.progress.has_applied_more_than_canary() {
            choices
                + " undoes the whole change; "
                + Command::rollback(&self.plan.steps[at].name)
                + " rolls back only the canary"
        } else {
            choices + " rolls back the canary"
        }
    }

    fn finish(&self) -> Vec<Hint> {
        let mut next = Vec::new();
        if self.plan.deploys_file() && !self.plan.goes_back() && self.progress.lost.is_none() {
            next.push("to finish, run the same deploy again".into());
        }
        next.push(
            Command::Resume(self.plan.change_name(), Vec::new()).lists("the choices: continue, roll back or keep"),
        );
        next
    }
}
