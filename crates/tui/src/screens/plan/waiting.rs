//! A plan that waits for a change of its group, and follows it once the operator has ended its watch.

use std::borrow::Cow;

use pinnace_core::admission::Freshness;
use pinnace_core::change::{ChangeState, OperatorCommand};
use pinnace_core::finding::{Code, Severity};
use pinnace_core::plan::{Plan, Rank, Step, StepAction};
use pinnace_core::swarm::id::ChangeId;

use crate::model::Model;
use crate::model::changes::{ChangeKey, LocalChange, find};
use crate::model::unavailable::Unavailable;
use crate::msg::Effect;
use crate::screens::plan::{AcknowledgementState, PlanState, readiness};

/// The change whose watch was ended, and the plan that the operator saw then.
#[derive(Clone, Debug)]
pub(crate) struct EndedWatch {
    change: ChangeId,
    seen: Box<Plan>,
}

impl PlanState {
    /// Returns whether an unfinished change is all that blocks the plan.
    fn only_waits(&self) -> bool {
        let mut errors =
            self.shown.plan.findings.iter().filter(|finding| finding.severity == Severity::Error).peekable();
        errors.peek().is_some() && errors.all(|finding| finding.is(Code::ChangeUnfinished))
    }

    /// Returns the plan as if it did not wait, so that its gates and remarks can be read meanwhile.
    pub(super) fn in_its_turn(&self) -> Cow<'_, Plan> {
        let mut plan = Cow::Borrowed(&self.shown.plan);
        if self.only_waits() {
            for step in plan.to_mut().steps.iter_mut().filter(|step| step.action == StepAction::Blocked) {
                step.action = StepAction::Update;
            }
        }
        plan
    }

    /// Returns whether the plan waits only for a change of this console that has ended, which the journal does not show yet.
    pub(super) fn waits_for_journal(&self, model: &Model) -> bool {
        let cluster = &model.clusters[self.cluster];
        let open = cluster.world.history(self.goal.group()).unfinished();
        let own = open.and_then(|entry| find(&cluster.local_changes, &ChangeKey::Change(entry.ticket.change.clone())));
        let has_ended = own.and_then(|own| own.progress.ended.as_ref()).is_some_and(|(state, _)| state.is_terminal());
        has_ended && self.only_waits()
    }

    /// Returns the change whose watch can be ended for this plan.
    pub(super) fn watched_change<'a>(&self, model: &'a Model) -> Result<&'a ChangeId, Unavailable> {
        let mut local = model.clusters[self.cluster].local_changes.iter();
        let local = local.rfind(|local| local.plan.group == *self.goal.group() && local.is_at_work());
        let why = match local {
            _ if !self.shown.plan.waits_for_change() => "this plan is not waiting for another change",
            _ if self.has_others() => "only available in a plan for a single stack, database or service",
            _ if self.fresh == Freshness::Incomplete => return Err(Unavailable::Stale),
            _ if !self.only_waits() => "this plan would still be blocked",
            Some(local) if !local.progress.is_only_watched(&local.plan) => {
                "the change is still waiting for tasks or a check"
            }
            _ => return local.and_then(LocalChange::change).ok_or(Unavailable::ForeignChange),
        };
        Err(Unavailable::Obstacle(why.to_owned()))
    }

    pub(super) fn end_watch(&mut self, model: &Model, effects: &mut Vec<Effect>) {
        let Ok(change) = self.watched_change(model).cloned() else { return };
        self.follows = Some(EndedWatch { change: change.clone(), seen: Box::new(self.in_its_turn().into_owned()) });
        effects.push(Effect::OperatorCommand { cluster: self.cluster, change, order: OperatorCommand::EndWatch });
    }

    /// Once the change has ended and the plan is made again, returns whether it may follow unasked, or why not.
    pub(crate) fn take_turn(&mut self, model: &Model) -> Option<Result<(), String>> {
        self.follows.as_ref()?;
        let waits = self.shown.plan.findings.iter().any(|finding| finding.is(Code::ChangeUnfinished));
        if waits || matches!(self.fresh, Freshness::Incomplete | Freshness::Checking) {
            return None;
        }
        let key = ChangeKey::Change(self.follows.as_ref()?.change.clone());
        let before = find(&model.clusters[self.cluster].local_changes, &key)?;
        let (outcome, _) = before.progress.ended.as_ref()?;
        let seen = self.follows.take()?.seen;
        Some(if *outcome != ChangeState::Done {
            Err(format!("the previous change ended: {}", outcome.label()))
        } else if has_news(&self.shown.plan, &seen) {
            Err("the plan has changed".to_owned())
        } else {
            if only_warns_of_rollout(&self.shown.plan, &before.plan) {
                self.warnings = AcknowledgementState::Given;
            }
            readiness::obstacle(model, self).map_or(Ok(()), Err)
        })
    }
}

/// Returns whether a plan's only warning is that the engine still monitors the change before it. Who ends the watch accepts that.
fn only_warns_of_rollout(plan: &Plan, before: &Plan) -> bool {
    let was_changed = |name: &String| before.active().any(|(_, step)| step.name == *name);
    let mut warnings = plan.findings.iter().filter(|finding| finding.severity == Severity::Warning);
    warnings.all(|finding| finding.is(Code::RolloutActive) && finding.services.iter().all(was_changed))
}

/// Returns whether a plan does or risks anything that the operator has not seen.
fn has_news(plan: &Plan, seen: &Plan) -> bool {
    let is_same = |(step, seen): (&Step, &Step)| {
        (step.target(), step.spec(), step.parts(), &step.gates)
            == (seen.target(), seen.spec(), seen.parts(), &seen.gates)
            && step.notes.iter().all(|note| note.rank != Rank::Risk || seen.notes.contains(note))
    };
    plan.steps.len() != seen.steps.len() || !plan.steps.iter().zip(&seen.steps).all(is_same)
}
