//! The gate that holds a rollout after its first tasks (the *canary*), and later releases the rest. The hold itself is
//! an update policy that is sent with the step's POST.
//!
//! The ticket records a hold only after the spec has it, and records the release before the releasing POST is sent. So
//! if the ticket has a hold and the spec does not, another tool has replaced the spec.
//!
//! `pinnace_core::swarm` (`comparison.rs`) compares the canary tasks with the old tasks.

use std::time::Duration;

use async_trait::async_trait;
use pinnace_core::change::{ChangeEventKind, HoldState, OperatorCommand, Question};
use pinnace_core::journal::ChangeTicket;
use pinnace_core::plan::{Canary, Direction, StepState};
use pinnace_core::rollout::{Convergence, EditedFieldsState};
use pinnace_core::swarm::{Service, TaskState, describe_spread};
use pinnace_core::text::problem::Problem;

use super::{AGAIN, Gate, GateReading, GateVerdict, Ruled};
use crate::docker::{ServiceRevision, UpdateCredentials};
use crate::execute::edited_object;
use crate::execute::edited_object::VersionedSpec as _;
use crate::execute::lease::LeaseLost;
use crate::execute::run::{ChangeRun, Turn};
use crate::execute::watch::Watch;

/// How often the canary tasks are compared with the old tasks while the rollout is paused.
const COMPARED: Duration = Duration::from_secs(10);

pub(super) struct CanaryGate {
    canary: Canary,
    /// When the canary tasks had stayed up for long enough, as time since boot. `None` until then.
    since: Option<Duration>,
    compared: Option<Duration>,
    /// The highest number of new tasks that has been reported to the operator.
    told: u64,
}

#[async_trait]
impl Gate for CanaryGate {
    async fn after(&mut self, run: &mut ChangeRun, watch: &mut Watch<'_>, sight: &mut GateReading<'_>) -> Ruled {
        let service = sight.look.service;
        match run.progress.hold(watch.turn.at) {
            _ if watch.turn.direction == Direction::Back => Ok(GateVerdict::Pass),
            HoldState::Standing | HoldState::Ordered if service.is_held() => self.keep(run, watch, sight).await,
            HoldState::Standing | HoldState::Ordered => Ok(GateVerdict::Superseded(replaced(service))),
            _ if !service.is_held() || sight.look.spot != EditedFieldsState::Target => Ok(GateVerdict::Pass),
            HoldState::None => set_hold(run, watch.turn.at, HoldState::Standing).await,
            HoldState::Released | HoldState::Overruled => release(run, sight.revision).await,
        }
    }

    /// Handles a rollout that is paused after its canary tasks, when this process takes over the change. If another
    /// tool has ended the pause, the step is marked as superseded. Otherwise, the question of whether to continue is
    /// raised again, and the operator's takeover command answers it.
    async fn take_over(&self, run: &mut ChangeRun, turn: Turn<'_>, ticket: &ChangeTicket) -> Ruled<()> {
        let Some(image) = turn.step.image() else { return Ok(()) };
        if ticket.held_unit() != Some(turn.at) {
            return Ok(());
        }
        let problem = match edited_object::read::<ServiceRevision>(&image.service, run, &mut 0).await? {
            Some(now) if now.service.is_held() && now.fields(turn) == EditedFieldsState::Target => {
                run.emit(ChangeEventKind::Asked { question: Question::Held { unit: turn.at } });
                return Ok(());
            }
            Some(now) => replaced(&now.service),
            None => ServiceRevision::removed(),
        };
        run.fail(turn.at, problem);
        run.mark(turn.at, StepState::Superseded, None).await?;
        run.emit(ChangeEventKind::Ordered { order: OperatorCommand::KeepAsIs });
        Ok(())
    }
}

impl CanaryGate {
    pub(super) fn new(canary: Canary) -> Self {
        Self { canary, since: None, compared: None, told: canary.tasks }
    }

    /// Keeps the rollout paused after its canary tasks, until it is continued or given up. Tasks that are still
    /// starting or that fail are handled as in any other rollout.
    async fn keep(
        &mut self,
        run: &mut ChangeRun,
        watch: &mut Watch<'_>,
        sight: &GateReading<'_>,
    ) -> Result<GateVerdict, LeaseLost> {
        let GateReading { look, verdict, proof, .. } = sight;
        let unit = watch.turn.at;
        let new = look
            .tasks
            .iter()
            .filter(|task| task.desired <= TaskState::Running && look.service.is_up_to_date(task))
            .count() as u64;
        if new > self.told {
            self.told = new;
            watch.note(run, describe_spread(new, self.canary.tasks));
        }
        let is_up = *verdict == Convergence::Converged;
        if !is_up && (self.since.is_none() || !matches!(verdict, Convergence::Pending(_))) {
            return Ok(GateVerdict::Pass);
        }
        let is_ordered = run.progress.hold(unit) == HoldState::Ordered;
        let now = watch.began + look.waited;
        if self.since.is_none() {
            watch.moves_on(run, None, now);
            if !is_ordered && !watch.has_settled::<ServiceRevision>(run, &look.service.id, now).await {
                return Ok(GateVerdict::Hold);
            }
        }
        if run.progress.order == Some(OperatorCommand::Stop) || proof.is_undecided {
            self.canary.release_after = None;
        }
        let held_for = now.saturating_sub(*self.since.get_or_insert(now)).as_secs();
        if is_up && (is_ordered || self.canary.release_after.is_some_and(|seconds| held_for >= seconds)) {
            if run.progress.asking.is_some() {
                run.emit(ChangeEventKind::Withdrawn);
            }
            return set_hold(run, unit, if proof.is_undecided { HoldState::Overruled } else { HoldState::Released })
                .await;
        }
        if self.compared.is_none_or(|last| now >= last + COMPARED) {
            self.compared = Some(now);
            if let Some(query) = watch.turn.step.comparison_query()
                && let Some(comparison) = run.cluster.compare(&query, proof.answers.clone()).await
            {
                run.emit(ChangeEventKind::Compared { unit, comparison });
            }
        }
        if !is_ordered && run.progress.asking.is_none() {
            run.emit(ChangeEventKind::Asked { question: Question::Held { unit } });
        }
        let is_attended = run.options.mode.asks && !run.is_unattended && !run.orders.is_closed();
        if self.canary.release_after.is_none() && !is_ordered && !is_attended {
            run.emit(ChangeEventKind::Ordered { order: OperatorCommand::Detach });
            return Ok(GateVerdict::Yield);
        }
        watch.rest = Some(AGAIN);
        Ok(GateVerdict::Hold)
    }
}

fn replaced(service: &Service) -> Problem {
    ServiceRevision::overtaken(format!("another tool deployed {} and ended the canary hold", service.image()))
}

async fn set_hold(run: &mut ChangeRun, unit: usize, state: HoldState) -> Result<GateVerdict, LeaseLost> {
    run.write(move |labels| {
        labels.set_hold(unit, state);
        labels.post = None;
    })
    .await?;
    run.emit(ChangeEventKind::Hold { unit, state });
    Ok(GateVerdict::Hold)
}

/// Continues a rollout after its canary tasks, by posting an update policy that lets Docker replace the remaining
/// tasks. The next poll of the service shows whether that worked.
async fn release(run: &mut ChangeRun, now: &ServiceRevision) -> Result<GateVerdict, LeaseLost> {
    let why = match now.released() {
        Err(why) => why,
        Ok(update) => {
            if run.add_policy(&update) {
                run.write(|_| ()).await?;
            }
            run.keeper.fresh().await?;
            match run.cluster.docker.post_update(now, &update, &UpdateCredentials::Stored).await {
                Err(fault) if fault.is_final() => fault.why(),
                _ => return Ok(GateVerdict::Hold),
            }
        }
    };
    Ok(GateVerdict::Fail(Problem::new(
        format!("the canary hold cannot be ended: {why}"),
        "fix the cause, then plan again",
    )))
}
