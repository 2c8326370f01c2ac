//! Shared code for the gates of clusters: tracks the steps that stop a cluster's other members.

use std::time::Duration;

use pinnace_core::change::OnFailure;
use pinnace_core::plan::{Direction, Step, StepAction, StepState};
use pinnace_core::swarm::databases::Situation;
use pinnace_core::swarm::databases::labelled::LabelledMember;
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::text::problem::Problem;

use super::GateVerdict;
use crate::execute::lease::LeaseLost;
use crate::execute::run::{ChangeRun, Turn};

/// How long to wait for a cluster that is degraded before the change has touched it. This covers an election, or one
/// round of Patroni's loop.
pub(super) const FIRST_PATIENCE: Duration = Duration::from_secs(12);

/// The plan's steps that stop other members of the same database cluster, as pairs of step index and member service.
pub(super) struct Peers(pub Vec<(usize, ServiceId)>);

pub(super) fn goes_back(run: &ChangeRun, turn: Turn<'_>) -> bool {
    turn.direction == Direction::Back || run.record.plan.is_rollback() || turn.step.action == StepAction::Rollback
}

impl Peers {
    /// Collects the plan's steps that stop another member. `stopped` returns the other members that a given step stops.
    pub(super) fn find(run: &ChangeRun, stopped: impl Fn(&Step) -> Vec<ServiceId>) -> Self {
        Self(
            run.record.plan.active().flat_map(|(at, step)| stopped(step).into_iter().map(move |id| (at, id))).collect(),
        )
    }

    pub(super) fn of_labelled(run: &ChangeRun, rule: &LabelledMember) -> Self {
        let is_other = |id: &ServiceId| rule.others().any(|member| member.id == *id);
        Self::find(run, |step| step.labelled_members().map(|rule| rule.service.clone()).filter(is_other).collect())
    }

    pub(super) fn step_of(&self, service: &ServiceId) -> Option<usize> {
        self.0.iter().find(|(_, id)| id == service).map(|(at, _)| *at)
    }

    pub(super) fn are_touched(&self, run: &ChangeRun, turn: Turn<'_>) -> bool {
        turn.direction == Direction::Back || self.0.iter().any(|(at, _)| run.state_of(*at) != StepState::Untouched)
    }

    pub(super) fn situation(&self, run: &ChangeRun, turn: Turn<'_>) -> Situation {
        let mut now = Situation {
            goes_back: goes_back(run, turn),
            is_drain: turn.step.image().is_none(),
            is_scale: turn.step.replicas().is_some(),
            ..Situation::default()
        };
        let progress = &run.progress;
        let goes_back_too = |at: usize| {
            let is_automatic =
                run.options.mode.on_failure != OnFailure::Stop && progress.is_due_back(&run.record.plan, at);
            progress.not_back.is_empty() && if progress.ordered_back { progress.carries(at) } else { is_automatic }
        };
        for (at, service) in self.0.iter().cloned() {
            match (run.state_of(at), turn.direction) {
                (StepState::Done, Direction::Forward) | (StepState::RolledBack, Direction::Back) => {
                    now.passed.push(service);
                }
                (state, Direction::Forward) if state.is_open() => now.waiting.push(service),
                (_, Direction::Forward) => now.has_failed |= !now.goes_back,
                (_, Direction::Back) if goes_back_too(at) => now.waiting.push(service),
                (_, Direction::Back) => {}
            }
        }
        now
    }
}

/// Marks the already finished step of a database member as failed, and adds the member's log output to the report.
pub(super) async fn fail_later(run: &mut ChangeRun, at: usize, problem: Problem) -> Result<(), LeaseLost> {
    run.fail(at, problem);
    run.mark(at, StepState::Failed, run.doubt).await?;
    run.quote_output(at).await;
    Ok(())
}

/// In a rollback plan, turns a failed check (gate) into a question for the operator. The step then stays pending, so
/// the rollback does not end just because a database member cannot be stopped yet.
pub(super) fn asking_in_rollback(run: &ChangeRun, turn: Turn<'_>, ruling: GateVerdict) -> GateVerdict {
    match ruling {
        GateVerdict::Fail(Problem { why, hint, .. })
            if run.record.plan.is_rollback() && turn.direction == Direction::Forward =>
        {
            GateVerdict::Ask(None, format!("{why}; {hint}. Choose continue to try again, or keep to end this change"))
        }
        ruling => ruling,
    }
}
