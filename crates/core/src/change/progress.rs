//! Accumulates the events of a change into its current [`Progress`].

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::{
    ChangeEvent, ChangeEventKind, ChangeRisk, ChangeState, HoldState, OpenQuestion, OperatorCommand, Question,
    ServiceEffect, StepMark, StepPhase, TaskLine, Wait,
};
use crate::finding::diagnosis::Diagnosis;
use crate::plan::{Direction, Inverse, NoWayBack, Plan, PlannedGate, Step, StepState};
use crate::swarm::postmortem::OutputLine;
use crate::swarm::{TaskState, has_started};
use crate::text::{Hint, Problem};
use crate::time::Time;

/// How many log lines of a control plane task are kept for each step.
const LOG_LINES: usize = 5;

/// The state, phases and last observation of one step.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StepProgress {
    pub state: StepState,
    /// The phases that the step has entered, each with its start time. The list starts over when the step changes
    /// direction.
    pub phases: Vec<(StepPhase, Time)>,
    /// The version index at which this run last posted an update for the step. An observation with a higher index was
    /// made after that update.
    pub posted_at: Option<u64>,
    /// True if the step failed before it changed anything. Its `state` is then `RolledBack`.
    pub is_refused: bool,
    /// Whether the step's latest phase went forward or rolled back.
    pub direction: Direction,
    /// When the step's latest update or rollback ended; `None` while it is in progress.
    pub ended: Option<Time>,
    pub tasks: Vec<TaskLine>,
    /// Whether a new task has started; `None` if no tasks were observed, as after a takeover.
    pub has_started: Option<bool>,
    pub update: String,
    pub wait: Option<Wait>,
    /// Why the step failed, and what the operator can do.
    pub failure: Option<Problem>,
    /// The last log lines of a new task that was still running when the step failed.
    pub output: Vec<OutputLine>,
    /// Why the step failed. Set only if the failed tasks no longer exist, so that they cannot be diagnosed afterwards.
    pub diagnosis: Option<Box<Diagnosis>>,
    /// True if Docker keeps restarting the step's job.
    pub repeats: bool,
    /// Remarks for the operator, without duplicates.
    pub notes: Vec<Hint>,
    /// The subset of `notes` that was added after the step failed, such as the proof that the rollback works.
    pub notes_after_failure: Vec<Hint>,
    /// The last lines from the log of the pgEdge control plane's task.
    pub log: Vec<String>,
    pub hold: HoldState,
    /// The latest comparison of the canary tasks with the old tasks.
    pub comparison: Option<crate::swarm::CanaryComparison>,
    /// Describes the checks that the step passed before it was marked as done.
    pub checked: Option<String>,
    /// How long the new tasks are watched. Set only if they replace tasks that were crashing.
    pub watch: Option<Duration>,
    /// If the service was crashing before the step, explains why it is too early to say that the crashes have stopped.
    pub doubt: Option<String>,
    /// True if the step was done, but has been reopened and is being watched again.
    pub has_relapsed: bool,
    /// The names of the services that this step broke. These are found at the end of the change, when pinnace checks
    /// whether any service is worse off.
    pub(crate) harmed: BTreeSet<String>,
    pub marks: BTreeSet<StepMark>,
    /// The directions (update, rollback) in which a new task of this step was seen to crash.
    pub(crate) crashed_in: Vec<Direction>,
    /// The time since which all of the step's new tasks have been up and passing their checks.
    pub(crate) up_since: Option<Time>,
}

impl StepProgress {
    /// True if the step is being, or has been, applied again because its rollback failed.
    pub fn has_returned(&self) -> bool {
        self.marks.contains(&StepMark::Returned)
    }

    /// True if the step's new tasks are up, nothing has failed, and the step is not held after a canary.
    pub fn is_serving(&self) -> bool {
        let is_up = self.state == StepState::Done || (self.state == StepState::Updating && self.up_since.is_some());
        is_up && self.failure.is_none() && !self.hold.stands()
    }

    /// True if the new version failed, and the old version also failed after the rollback.
    pub(crate) fn has_failed_both_ways(&self) -> bool {
        self.state == StepState::Failed && self.marks.contains(&StepMark::RollbackFailed)
    }

    /// True if the step is done, but its tasks were not watched long enough to prove that earlier crashes have stopped.
    pub fn is_too_early(&self) -> bool {
        self.state == StepState::Done && self.doubt.is_some()
    }

    /// True if the step must not be shown as a success, even if its state is done. Either the step broke a service, or
    /// the step's rollback failed and the new spec was applied again.
    pub fn is_no_success(&self) -> bool {
        !self.harmed.is_empty() || self.has_returned()
    }

    /// True if, as last observed, a new task is starting and no new task has passed its health check yet.
    pub(super) fn is_starting(&self) -> bool {
        let has = |state: TaskState| self.tasks.iter().any(|task| task.fresh && task.state == state.as_str());
        self.state == StepState::Updating && has(TaskState::Starting) && !has(TaskState::Running)
    }

    /// True if moving to `state` means that the step failed without changing anything. A real rollback passes through
    /// `RollingBack` first.
    pub fn is_refused_by(&self, state: StepState) -> bool {
        state == StepState::RolledBack
            && self.failure.is_some()
            && matches!(self.state, StepState::Untouched | StepState::Updating)
    }

    /// Returns the phases of the latest update or rollback, each with its start and duration. The phase in progress has
    /// no duration.
    pub fn steps(&self) -> Vec<(StepPhase, Time, Option<Duration>)> {
        let after = |at: usize| self.phases.get(at + 1).map(|(_, at)| *at).or(self.ended);
        let step =
            |(at, (phase, from)): (usize, &(StepPhase, Time))| (*phase, *from, after(at).map(|to| to.since(*from)));
        self.phases.iter().enumerate().map(step).collect()
    }
}

/// The current state of a change, accumulated from its events. The console, the CLI commands and the executor all read
/// this type.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Progress {
    /// One entry per step, in the plan's order.
    pub steps: Vec<StepProgress>,
    /// The change's number within its group; 0 until the change is claimed.
    pub seq: u64,
    pub by: String,
    pub begun: Option<Time>,
    pub asking: Option<Question>,
    /// The question that was open when the change was detached.
    left_open: Option<Question>,
    /// The question with which the change halted itself to wait for an operator. Cleared when an operator answers.
    pub halt: Option<OpenQuestion>,
    pub answered: BTreeSet<ChangeRisk>,
    /// The index of a step that should run next, ahead of the plan's order. Cleared when any step changes its state.
    pub(super) preferred: Option<usize>,
    /// The problem that delays the change; empty if there is none.
    pub trouble: String,
    /// What the final check for harmed services is waiting for; empty if that check is not waiting.
    pub awaited: String,
    /// How the change has affected each watched service, by service name.
    pub effects: BTreeMap<String, ServiceEffect>,
    /// Why this process lost its claim on the change; `None` while it still owns the change.
    pub lost: Option<String>,
    /// The outcome and its summary line; `None` before the end.
    pub ended: Option<(ChangeState, String)>,
    /// The number of the release (a snapshot of the group's specs) that was stored after the change.
    pub release: Option<u64>,
    /// The services that this release cannot restore, because they were not seen working.
    pub not_in_release: Vec<String>,
    pub ordered_back: bool,
    /// True once all steps that have begun are to be rolled back.
    pub going_back: bool,
    /// The indexes of failed or stuck steps that the operator chose to continue past.
    pub passed: BTreeSet<usize>,
    /// The index of a stuck step that the operator gave up on, and that is about to be marked as failed.
    given_up: Option<usize>,
    /// The indexes of the steps whose rollback failed.
    pub not_back: BTreeSet<usize>,
    /// A command that an operator gave to the running change, such as stop, and that has not been carried out yet.
    pub order: Option<OperatorCommand>,
    /// True if a step has completed since the last question. Step mode pauses when this is set.
    pub stepped: bool,
}

impl Progress {
    /// Creates the progress of a change that has `units` steps and has not begun.
    pub fn new(units: usize) -> Self {
        Self { steps: vec![StepProgress::default(); units], ..Self::default() }
    }

    /// Returns when the last of the plan's long-running services came up.
    pub(crate) fn all_up_since(&self, plan: &Plan) -> Option<Time> {
        plan.active().filter(|(_, step)| step.settles()).filter_map(|(at, _)| self.steps[at].up_since).max()
    }

    /// Returns the question to store in the ticket, so that other operators can see what the change is waiting for.
    pub fn open_question(&self, plan: &Plan) -> Option<OpenQuestion> {
        match self.asking.as_ref().or(self.left_open.as_ref()) {
            None | Some(Question::Stopped) if self.halt.is_some() => self.halt.clone(),
            question => Some(question?.worded(plan)),
        }
    }

    pub fn letters(&self) -> Vec<StepState> {
        self.steps.iter().map(|step| step.state).collect()
    }

    pub fn state(&self, step: usize) -> StepState {
        self.steps.get(step).map_or(StepState::Untouched, |step| step.state)
    }

    pub fn hold(&self, step: usize) -> HoldState {
        self.steps.get(step).map_or(HoldState::None, |step| step.hold)
    }

    /// True if a rollback would undo more than the canary, because a step other than the canary's may have been applied
    /// too.
    pub fn has_applied_more_than_canary(&self) -> bool {
        (0..self.steps.len()).any(|at| self.carries(at) && self.held() != Some(at))
    }

    /// Returns the index of the step whose update is held after its canary.
    pub fn held(&self) -> Option<usize> {
        self.steps.iter().position(|step| step.hold.stands() && step.state == StepState::Updating)
    }

    /// True if no step may be applied, because the change is rolling back. The exception is a step whose rollback
    /// failed: while its new spec is being applied again, the result is false.
    pub fn stops_going_forward(&self) -> bool {
        let is_returning =
            |step: &StepProgress| step.has_returned() && step.direction == Direction::Forward && step.ended.is_none();
        self.going_back && !self.steps.iter().any(is_returning)
    }

    /// True if the step's service or node has, or may have, the new spec.
    pub fn carries(&self, step: usize) -> bool {
        matches!(self.state(step), StepState::Updating | StepState::Done | StepState::Failed | StepState::RollingBack)
    }

    /// True if the step at `at` failed for a service that was already failing before the deploy.
    pub(super) fn fails_as_before(&self, plan: &Plan, at: usize) -> bool {
        let has_failed =
            matches!(self.state(at), StepState::Failed | StepState::RolledBack) && !self.steps[at].is_refused;
        // A failed canary must be rolled back, or the service would stay held for ever.
        let is_held = self.hold(at).stands() && self.state(at) == StepState::Failed;
        plan.steps[at].expects.was_failing && has_failed && !is_held
    }

    fn is_done(&self, step: usize) -> bool {
        self.state(step) == StepState::Done
    }

    /// True if only waiting remains: every update is posted, the new tasks are up, and no gate has anything left to
    /// decide.
    pub fn is_only_watched(&self, plan: &Plan) -> bool {
        let is_watched = |(at, planned): (usize, &Step)| {
            let Some(step) = self.steps.get(at).filter(|step| step.state == StepState::Updating) else { return false };
            let settles = step.wait.is_none() && matches!(step.phases.last(), Some((StepPhase::Settle, _)));
            // A probe gives its final verdict after the monitor period, and sets `wait` until it has passed.
            let has_passed = |gate: &PlannedGate| match gate {
                PlannedGate::Pull(_) => true,
                PlannedGate::Probe(_) => settles,
                // When the hold is released, only the canary has settled so far.
                PlannedGate::Canary(_) => {
                    settles && step.hold.is_released() && step.tasks.iter().all(|task| task.fresh || task.is_over())
                }
                _ => false,
            };
            (settles || step.wait == Some(Wait::MonitorPeriod))
                && planned.service().is_some()
                && planned.via().is_none()
                && planned.gates.iter().all(has_passed)
        };
        let mut open = plan.active().filter(|(at, _)| !self.is_done(*at)).peekable();
        let is_calm = self.asking.is_none() && self.order.is_none() && !self.going_back && self.ended.is_none();
        is_calm && (open.peek().is_some() || !self.awaited.is_empty()) && open.all(is_watched)
    }

    /// True if an unfinished or failed step has gone too far for an automatic rollback, for example because a newer
    /// database version has started on the data.
    pub(super) fn is_past_return(&self, plan: &Plan, at: usize) -> bool {
        let Some(step) = self.steps.get(at) else { return false };
        if !matches!(step.state, StepState::Updating | StepState::Failed) || step.direction == Direction::Back {
            return false;
        }
        match plan.steps.get(at).and_then(|step| step.image()?.no_way_back) {
            Some(NoWayBack::Data) => step.has_started != Some(false),
            // A failed canary must be rolled back, or the service would stay held for ever.
            Some(NoWayBack::TagMoved) => !step.hold.stands(),
            None => false,
        }
    }

    /// True if the step has failed and its automatic rollback is still outstanding.
    pub fn is_due_back(&self, plan: &Plan, at: usize) -> bool {
        matches!(self.state(at), StepState::Failed | StepState::RollingBack)
            && !self.not_back.contains(&at)
            && !self.passed.contains(&at)
            && !self.is_past_return(plan, at)
    }

    /// Returns the steps whose new version has run on the service's data, which the previous image may no longer be
    /// able to read.
    pub fn with_changed_data<'a>(&self, plan: &'a Plan) -> Vec<&'a Step> {
        let done = plan.image_updates().filter(|placed| {
            placed.image.changes_data && (self.is_done(placed.at) || self.is_past_return(plan, placed.at))
        });
        done.map(|placed| placed.step).collect()
    }

    /// True if at least one step with the new spec can be rolled back to a spec that was not failing.
    pub(crate) fn has_way_back(&self, plan: &Plan) -> bool {
        // A failed rollback has already restored the old spec.
        let is_back = |step: &StepProgress| step.state == StepState::Failed && step.direction == Direction::Back;
        let mut steps = self.steps.iter().enumerate();
        let has_none = |at: usize| {
            self.is_done(at) && plan.steps.get(at).and_then(Step::image).is_some_and(|image| image.why_kept().is_some())
        };
        steps.any(|(at, step)| {
            self.carries(at)
                && !is_back(step)
                && !step.has_returned()
                && plan.steps.get(at).is_some_and(|step| step.inverse() != Inverse::Stays && !step.expects.was_failing)
                && !plan.steps.get(at).is_some_and(Step::only_edits_database_spec)
                && !has_none(at)
                && !self.is_past_return(plan, at)
        })
    }

    pub fn apply(&mut self, event: &ChangeEvent) {
        match &event.kind {
            ChangeEventKind::Begun { seq, by, units, .. } => {
                self.seq = *seq;
                self.by.clone_from(by);
                self.begun = Some(event.at);
                for (unit, state) in self.steps.iter_mut().zip(units) {
                    unit.state = *state;
                }
            }
            ChangeEventKind::Trouble { text } => self.trouble.clone_from(text),
            ChangeEventKind::Asked { question } => {
                if let Question::Stuck { unit } = question {
                    self.passed.remove(unit);
                }
                self.asking = Some(question.clone());
                // A request to stop after the current step stays in force when that step is stuck.
                let stops = self.order == Some(OperatorCommand::Stop) && matches!(question, Question::Stuck { .. });
                self.order = stops.then_some(OperatorCommand::Stop);
                self.stepped = false;
            }
            ChangeEventKind::Preferred { unit } => self.preferred = Some(*unit),
            ChangeEventKind::Halted { open } => self.halt = Some(open.clone()),
            ChangeEventKind::Withdrawn => self.asking = None,
            ChangeEventKind::Ordered { order } => self.ordered(*order),
            ChangeEventKind::Lost { why } => self.lost = Some(why.clone()),
            ChangeEventKind::Awaits { text } => self.awaited.clone_from(text),
            ChangeEventKind::Watched { service, effect } => {
                for at in effect.culprits.iter().filter(|_| effect.harm.is_some()) {
                    if let Some(step) = self.steps.get_mut(*at) {
                        step.harmed.insert(service.clone());
                    }
                }
                self.effects.insert(service.clone(), (**effect).clone());
            }
            ChangeEventKind::Kept { release, cannot_restore } => {
                (self.release, self.not_in_release) = (Some(*release), cannot_restore.clone());
            }
            ChangeEventKind::Ended { state, text } => {
                self.ended = Some((*state, text.clone()));
                self.asking = None;
            }
            ChangeEventKind::Unit { unit, .. }
            | ChangeEventKind::Announced { unit, .. }
            | ChangeEventKind::Phase { unit, .. }
            | ChangeEventKind::Tasks { unit, .. }
            | ChangeEventKind::Noted { unit, .. }
            | ChangeEventKind::Logged { unit, .. }
            | ChangeEventKind::Quoted { unit, .. }
            | ChangeEventKind::Diagnosed { unit, .. }
            | ChangeEventKind::Marked { unit, .. }
            | ChangeEventKind::Repeats { unit }
            | ChangeEventKind::Hold { unit, .. }
            | ChangeEventKind::Compared { unit, .. }
            | ChangeEventKind::Checked { unit, .. }
            | ChangeEventKind::Repairs { unit, .. }
            | ChangeEventKind::Failed { unit, .. } => {
                self.apply_unit(*unit, event);
            }
        }
    }

    /// Returns the change's start time if a step other than `own` has begun and may have interrupted a service. If the
    /// old tasks of step `own` crashed after that time, that interruption may be the cause.
    pub fn disturbing_since(&self, plan: &Plan, own: usize) -> Option<Time> {
        let mut others = plan.active().filter(|(at, step)| *at != own && step.disturbs());
        self.begun.filter(|_| others.any(|(at, _)| self.state(at) != StepState::Untouched))
    }

    /// Returns the first service that worked before the change, and that the change broke.
    pub fn broken_service(&self) -> Option<(&str, &ServiceEffect)> {
        self.effects.iter().find(|(_, effect)| effect.is_broken()).map(|(name, effect)| (name.as_str(), effect))
    }

    /// Returns the first service that the change was meant to repair, and that still fails.
    pub fn unrepaired_service(&self) -> Option<&str> {
        self.effects.iter().find(|(_, effect)| effect.is_unrepaired()).map(|(name, _)| name.as_str())
    }

    /// True if any step replaced crashing tasks and is done, but was not watched long enough to prove that the crashes
    /// have stopped.
    pub fn is_too_early(&self) -> bool {
        self.steps.iter().any(StepProgress::is_too_early)
    }

    fn apply_unit(&mut self, at: usize, event: &ChangeEvent) {
        let Some(step) = self.steps.get_mut(at) else { return };
        match &event.kind {
            ChangeEventKind::Unit { state, .. } => {
                let was = step.state;
                step.is_refused = step.is_refused_by(*state);
                step.has_relapsed |= was == StepState::Done && *state == StepState::Updating;
                step.state = *state;
                self.preferred = None;
                if !state.is_open() {
                    step.ended = Some(event.at);
                    self.stepped |= *state == StepState::Done;
                }
                // The operator's earlier decision to continue does not cover a new failure, unless they gave up on this
                // very step.
                let is_new_failure =
                    *state == StepState::Failed && matches!(was, StepState::Updating | StepState::Done);
                if is_new_failure && self.given_up.take() != Some(at) {
                    self.passed.remove(&at);
                }
                // A step that is applied again can be rolled back again.
                if *state == StepState::Updating {
                    self.not_back.remove(&at);
                }
                let was_going_back = was == StepState::RollingBack || step.direction == Direction::Back;
                if *state == StepState::Failed && (was_going_back || step.has_returned()) {
                    self.not_back.insert(at);
                }
            }
            ChangeEventKind::Announced { index, .. } => step.posted_at = Some(*index),
            ChangeEventKind::Phase { phase, direction, .. } => {
                let turned = *direction != step.direction;
                step.phases.retain(|(known, _)| !turned && known < phase);
                step.ended = None;
                step.direction = *direction;
                step.phases.push((*phase, event.at));
            }
            ChangeEventKind::Tasks { tasks, update, wait, .. } => {
                if step.direction == Direction::Forward && step.has_started != Some(true) {
                    let mut fresh = tasks.iter().filter(|task| task.fresh);
                    step.has_started = Some(fresh.any(|task| has_started(&task.state.clone().into(), &task.error)));
                }
                if tasks.iter().any(|task| task.fresh && task.has_crashed())
                    && !step.crashed_in.contains(&step.direction)
                {
                    step.crashed_in.push(step.direction);
                }
                let is_up = matches!(wait, None | Some(Wait::MonitorPeriod)) && !tasks.is_empty();
                step.up_since = step.up_since.or(Some(event.at)).filter(|_| is_up);
                step.tasks.clone_from(tasks);
                step.update.clone_from(update);
                step.wait.clone_from(wait);
            }
            ChangeEventKind::Failed { why, hint, obstacle, .. } => {
                let obstacle = obstacle.clone().filter(|_| step.failure.is_none());
                // The first failure stays visible when the rollback fails as well.
                let why = match step.failure.take() {
                    Some(Problem { why: first, .. }) if step.direction == Direction::Back => {
                        if first == *why {
                            format!("{first}, and again with the spec from before this change")
                        } else {
                            format!("{first}; with the spec from before this change: {why}")
                        }
                    }
                    Some(Problem { why: first, .. }) if step.has_returned() => {
                        format!("{first}; back on the new version: {why}")
                    }
                    None if step.direction == Direction::Back && step.marks.contains(&StepMark::StayedUp) => {
                        format!("{why}, with the spec from before this change")
                    }
                    _ => why.clone(),
                };
                step.failure = Some(Problem { why, hint: hint.clone(), obstacle });
            }
            ChangeEventKind::Quoted { output, .. } if step.output.is_empty() => step.output.clone_from(output),
            ChangeEventKind::Diagnosed { diagnosis, .. } => step.diagnosis = Some(diagnosis.clone()),
            ChangeEventKind::Marked { mark, .. } => drop(step.marks.insert(*mark)),
            ChangeEventKind::Repeats { .. } => step.repeats = true,
            ChangeEventKind::Hold { state, .. } => step.hold = *state,
            ChangeEventKind::Compared { comparison, .. } => step.comparison = Some(comparison.clone()),
            ChangeEventKind::Repairs { watch, doubt, .. } => (step.watch, step.doubt) = (Some(*watch), doubt.clone()),
            ChangeEventKind::Checked { text, .. } => step.checked = Some(text.clone()),
            ChangeEventKind::Logged { text, .. } => {
                step.log.drain(..step.log.len().saturating_sub(LOG_LINES - 1));
                step.log.push(text.clone());
            }
            ChangeEventKind::Noted { text, .. } if !step.notes.contains(text) => {
                step.notes.push(text.clone());
                if step.failure.is_some() {
                    step.notes_after_failure.push(text.clone());
                }
            }
            _ => {}
        }
    }

    fn ordered(&mut self, order: OperatorCommand) {
        self.order = Some(order);
        if order == OperatorCommand::Stop && matches!(self.asking, Some(Question::Stuck { .. })) {
            // The change stops after the current step; the question about that step stays open.
            return;
        }
        let asked = self.asking.take();
        match order {
            OperatorCommand::Continue => {
                self.order = None;
                self.answered.extend(self.halt.take().and_then(|open| open.concern));
                if let Some(Question::Failed { unit } | Question::Superseded { unit } | Question::Stuck { unit }) =
                    asked
                {
                    self.passed.insert(unit);
                    self.given_up = Some(unit).filter(|unit| asked == Some(Question::Stuck { unit: *unit }));
                }
                if let Some(step) = self.held().filter(|unit| asked == Some(Question::Held { unit: *unit })) {
                    self.steps[step].hold = HoldState::Ordered;
                }
                let stuck = matches!(asked, Some(Question::Stuck { .. }));
                let failed = self.steps.iter().enumerate().filter(|(_, unit)| match unit.state {
                    StepState::Failed | StepState::RolledBack | StepState::Superseded => true,
                    // The previous owner left this rollback unfinished; now the step goes forward.
                    StepState::RollingBack => !stuck,
                    _ => false,
                });
                self.passed.extend(failed.map(|(at, _)| at));
            }
            OperatorCommand::RollBack => {
                self.order = None;
                self.halt = None;
                self.preferred = None;
                self.going_back = true;
                self.ordered_back = true;
                self.not_back.clear();
            }
            OperatorCommand::KeepAsIs => self.halt = None,
            OperatorCommand::Detach if asked.is_some() => self.left_open = asked,
            OperatorCommand::Stop | OperatorCommand::Detach | OperatorCommand::EndWatch => {}
        }
    }
}
