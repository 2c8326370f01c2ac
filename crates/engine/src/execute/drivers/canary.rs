//! The hold after a step's first tasks, and its release.
//!
//! The slot says that a hold stands once it is in the spec, and that it is released before the POST that releases it. So a hold that
//! is in the slot and not in the spec was replaced by another client.

use std::ops::ControlFlow;
use std::time::Duration;

use pinnace_core::change::{ChangeEventKind, EditedFieldsState, HoldState, OperatorCommand, Question, Verdict};
use pinnace_core::journal::{Direction, StepState};
use pinnace_core::plan::{Canary, ImageStep};
use pinnace_core::swarm::{Service, TaskState};
use pinnace_core::text::problem::Problem;

use super::Turn;
use super::probe::ProbeMemory;
use super::service::Reading;
use super::spec_edit::watch::{Watch, WatchEnd};
use super::spec_edit::{self, Revision as _};
use crate::docker::{ServiceRevision, UpdateCredentials};
use crate::execute::lease::LeaseLost;
use crate::execute::run::ChangeRun;

/// The interval between two comparisons, and the pause after each reading of a hold.
const COMPARED: Duration = Duration::from_secs(10);
const REST: Duration = Duration::from_millis(750);

/// What the watch remembers of a hold.
#[derive(Default)]
pub(super) struct HoldMemory {
    /// Since when the canary has settled.
    since: Option<Duration>,
    compared: Option<Duration>,
    /// Set once only an order releases the rest.
    is_braked: bool,
    /// The most new tasks that were reported.
    told: u64,
}

fn replaced(service: &Service) -> Problem {
    ServiceRevision::overtaken(format!("another client deployed {} during the hold, which ended it", service.image()))
}

impl ChangeRun {
    async fn set_hold(&mut self, unit: usize, state: HoldState) -> Result<(), LeaseLost> {
        self.write(move |labels| {
            labels.set_hold(unit, state);
            labels.post = None;
        })
        .await?;
        self.emit(ChangeEventKind::Hold { unit, state });
        Ok(())
    }

    /// Marks a hold that another client has replaced; otherwise puts its question again, which the order of a takeover answers.
    pub(in crate::execute) async fn find_hold(&mut self, unit: usize) -> Result<(), LeaseLost> {
        let Some(step) = self.record.plan.steps.get(unit).cloned() else { return Ok(()) };
        let Some(image) = step.image() else { return Ok(()) };
        let turn = Turn { at: unit, step: &step, direction: Direction::Forward };
        let problem = match spec_edit::read(image, self, &mut 0).await? {
            Some(now) if now.service.is_held() && now.fields(turn) == EditedFieldsState::Target => {
                self.emit(ChangeEventKind::Asked { question: Question::Held { unit } });
                return Ok(());
            }
            Some(now) => replaced(&now.service),
            None => ServiceRevision::removed(),
        };
        self.fail(unit, problem);
        self.mark(unit, StepState::Superseded, None).await?;
        self.emit(ChangeEventKind::Ordered { order: OperatorCommand::KeepAsIs });
        Ok(())
    }

    /// Brings the slot and the spec of a step with a canary into line. `Err` holds the end of the watch, or nothing if it reads again.
    pub(super) async fn align_hold(&mut self, turn: Turn<'_>, now: &ServiceRevision) -> Result<(), Option<WatchEnd>> {
        let is_held = now.service.is_held();
        match self.progress.hold(turn.at) {
            HoldState::Standing | HoldState::Ordered if !is_held => {
                Err(Some(WatchEnd::Superseded(replaced(&now.service))))
            }
            _ if !is_held || now.fields(turn) != EditedFieldsState::Target => Ok(()),
            // A lost lease is found by the watch.
            HoldState::None => self.set_hold(turn.at, HoldState::Standing).await.map_err(|_| None),
            HoldState::Standing | HoldState::Ordered => Ok(()),
            HoldState::Released | HoldState::Overruled => {
                Err(self.release(now).await.ok().flatten().map(WatchEnd::Failed))
            }
        }
    }

    /// Posts the policy by which the other tasks follow; returns why the engine refuses it.
    async fn release(&mut self, now: &ServiceRevision) -> Result<Option<Problem>, LeaseLost> {
        let refused = |why: String| {
            Some(Problem::new(format!("the hold cannot be released: {why}"), "read the message, then plan again"))
        };
        let update = match now.released() {
            Ok(update) => update,
            Err(why) => return Ok(refused(why)),
        };
        if let Some(policy) = update.policy.clone().filter(|policy| !self.policies.contains(policy)) {
            self.policies.push(policy);
            self.write(|_| ()).await?;
        }
        self.keeper.fresh().await?;
        let posted = self.cluster.docker.post_update(now, &update, &UpdateCredentials::Stored).await;
        Ok(posted.err().filter(crate::docker::DockerError::is_final).and_then(|fault| refused(fault.why())))
    }

    /// Keeps a canary until it is released or given up; `Continue` leaves the verdict to the usual watch.
    pub(super) async fn keep_hold(
        &mut self,
        watch: &mut Watch<'_>,
        (step, canary): (&ImageStep, Canary),
        seen: &Reading,
        (hold, probe): (&mut HoldMemory, &ProbeMemory),
        verdict: &Verdict,
    ) -> ControlFlow<Option<WatchEnd>> {
        let (unit, is_up) = (watch.turn.at, *verdict == Verdict::Converged);
        self.count_new(watch, canary, seen, hold);
        let is_ordered = self.progress.hold(unit) == HoldState::Ordered;
        if !is_up && (hold.since.is_none() || !matches!(verdict, Verdict::Pending { .. })) {
            return ControlFlow::Continue(());
        }
        if hold.since.is_none() {
            watch.moves_on(self, String::new(), seen.now);
            if !is_ordered && !watch.has_settled::<ServiceRevision>(self, &step.service, seen.now).await {
                return ControlFlow::Break(None);
            }
        }
        let held_for = seen.now.saturating_sub(*hold.since.get_or_insert(seen.now));
        hold.is_braked |= self.progress.order == Some(OperatorCommand::Stop) || (is_up && probe.doubt.is_some());
        let timed = canary.release_after.map(Duration::from_secs).filter(|_| !hold.is_braked);
        if is_up && (is_ordered || timed.is_some_and(|time| held_for >= time)) {
            if self.progress.asking.is_some() {
                self.emit(ChangeEventKind::Withdrawn);
            }
            let _ = self
                .set_hold(unit, if probe.doubt.is_some() { HoldState::Overruled } else { HoldState::Released })
                .await;
            return ControlFlow::Break(None);
        }
        if hold.compared.is_none_or(|last| seen.now >= last + COMPARED) {
            hold.compared = Some(seen.now);
            let comparison = self.cluster.compare(&step.comparison_query(), probe.answers.clone()).await;
            if let Some(comparison) = comparison {
                self.emit(ChangeEventKind::Compared { unit, comparison });
            }
        }
        if !is_ordered && self.progress.asking.is_none() {
            self.emit(ChangeEventKind::Asked { question: Question::Held { unit } });
        }
        let is_attended = self.options.mode.asks && !self.is_unattended && !self.orders.is_closed();
        if timed.is_none() && !is_ordered && !is_attended && self.write_question().await.is_ok() {
            self.emit(ChangeEventKind::Ordered { order: OperatorCommand::Detach });
            return ControlFlow::Break(Some(WatchEnd::Interrupted));
        }
        tokio::time::sleep(REST).await;
        ControlFlow::Break(None)
    }

    /// Says when more tasks have the new image than the plan said.
    fn count_new(&mut self, watch: &Watch<'_>, canary: Canary, seen: &Reading, hold: &mut HoldMemory) {
        let service = &seen.revision.service;
        let new =
            seen.tasks.iter().filter(|task| task.desired <= TaskState::Running && service.is_up_to_date(task)).count()
                as u64;
        if new > canary.tasks.max(hold.told) {
            hold.told = new;
            watch.note(self, pinnace_core::change::describe_spread(new, canary.tasks));
        }
    }
}
