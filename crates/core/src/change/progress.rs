//! The progress of a change: the fold of its events.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::{
    ChangeEvent, ChangeEventKind, ChangeState, Concern, HoldState, OpenQuestion, OperatorCommand, Question,
    ServiceEffect, StepMark, StepPhase, TaskLine, Wait,
};
use crate::plan::{Direction, Inverse, NoWayBack, Plan, PlannedGate, Step, StepState};
use crate::swarm::postmortem::OutputLine;
use crate::swarm::{TaskState, has_started};
use crate::text::{Hint, Problem};
use crate::time::Time;

/// The number of lines of a task's log that a step keeps.
const LOG_LINES: usize = 5;

/// The state, phases and last observation of one step.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StepProgress {
    /// The step's state, as stored in the ticket.
    pub state: StepState,
    /// The phases it entered, each with its start time; those of the newest direction only.
    pub phases: Vec<(StepPhase, Time)>,
    /// The version index of its newest POST in this run: an observation with a higher one was made after that update.
    pub posted_at: Option<u64>,
    /// Set if it failed before it changed anything. Its state is then that of a rollback.
    pub is_refused: bool,
    /// The direction of the newest phase.
    pub direction: Direction,
    /// The time at which the newest direction ended; `None` while it is in progress.
    pub ended: Option<Time>,
    /// The tasks as last observed.
    pub tasks: Vec<TaskLine>,
    /// Whether a new task has started; `None` if no tasks were observed, as after a takeover.
    pub has_started: Option<bool>,
    /// The engine's update state and message as last observed.
    pub update: String,
    pub wait: Option<Wait>,
    /// The cause of the failure and its remediation.
    pub failure: Option<Problem>,
    /// The end of the log of a new task that still ran at the failure.
    pub output: Vec<OutputLine>,
    /// Set if the engine keeps starting its job.
    pub repeats: bool,
    /// Further notes for display, without duplicates.
    pub notes: Vec<Hint>,
    /// Those of the `notes` that came after the step had failed, such as the proof that its rollback works.
    pub notes_after_failure: Vec<Hint>,
    /// The last lines in the log of the control plane's task.
    pub log: Vec<String>,
    pub hold: HoldState,
    /// The last comparison in its hold.
    pub comparison: Option<crate::swarm::Comparison>,
    /// What was checked before it was done.
    pub checked: Option<String>,
    /// For how long its tasks are watched, if they replace tasks that crashed.
    pub watch: Option<Duration>,
    /// Why it is too early to tell whether that has helped.
    pub doubt: Option<String>,
    /// Set if it was done, and is watched again.
    pub has_relapsed: bool,
    /// The names of the services that the watch at the end blames it for.
    pub(crate) harmed: BTreeSet<String>,
    pub marks: BTreeSet<StepMark>,
    /// The directions in which one of its new tasks was seen to crash.
    pub(crate) crashed_in: Vec<Direction>,
    /// Since when all of its new tasks are up, and have passed their checks.
    pub(crate) up_since: Option<Time>,
}

impl StepProgress {
    /// True if the step goes, or has gone, forward again because its rollback failed.
    pub fn has_returned(&self) -> bool {
        self.marks.contains(&StepMark::Returned)
    }

    /// True if the new tasks of a step are up, and nothing has failed.
    pub fn is_serving(&self) -> bool {
        let is_up = self.state == StepState::Done || (self.state == StepState::Updating && self.up_since.is_some());
        is_up && self.failure.is_none() && !self.hold.stands()
    }

    /// True if the new version failed, and so did the old one after it.
    pub(crate) fn has_failed_both_ways(&self) -> bool {
        self.state == StepState::Failed && self.marks.contains(&StepMark::RollbackFailed)
    }

    /// Returns whether its watch is over, and was too short to prove anything.
    pub fn is_too_early(&self) -> bool {
        self.state == StepState::Done && self.doubt.is_some()
    }

    /// True if the step deserves no tick even when it is done: it broke a service, or only stands because its rollback failed.
    pub fn is_no_success(&self) -> bool {
        !self.harmed.is_empty() || self.has_returned()
    }

    /// Returns whether its first new task was last seen before its health check had passed.
    pub(super) fn is_starting(&self) -> bool {
        let has = |state: TaskState| self.tasks.iter().any(|task| task.fresh && task.state == state.as_str());
        self.state == StepState::Updating && has(TaskState::Starting) && !has(TaskState::Running)
    }

    /// Returns whether it would get this state without having changed anything: a real way back passes through `RollingBack`.
    pub fn is_refused_by(&self, state: StepState) -> bool {
        state == StepState::RolledBack
            && self.failure.is_some()
            && matches!(self.state, StepState::Untouched | StepState::Updating)
    }

    /// Returns the phases of the newest direction, each with its start and duration; `None` for the one in
    /// progress.
    pub fn steps(&self) -> Vec<(StepPhase, Time, Option<Duration>)> {
        let after = |at: usize| self.phases.get(at + 1).map(|(_, at)| *at).or(self.ended);
        let step =
            |(at, (phase, from)): (usize, &(StepPhase, Time))| (*phase, *from, after(at).map(|to| to.since(*from)));
        self.phases.iter().enumerate().map(step).collect()
    }
}

/// The progress of a change: the fold of its events, shared by the screens, the CLI commands and the
/// executor.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Progress {
    /// One entry per step, in the plan's order.
    pub steps: Vec<StepProgress>,
    /// The change's number within its group; 0 before the claim.
    pub seq: u64,
    /// The operator who applies the change.
    pub by: String,
    /// The time of the first event; `None` before it.
    pub begun: Option<Time>,
    /// The open question.
    pub asking: Option<Question>,
    /// The question that was open when the change was detached.
    left_open: Option<Question>,
    /// Why the change has halted by itself, until an order answers that.
    pub halt: Option<OpenQuestion>,
    pub answered: BTreeSet<Concern>,
    /// The step that has to be taken before all others.
    pub(super) preferred: Option<usize>,
    /// The problem that delays the change; empty if there is none.
    pub trouble: String,
    /// What the watch at its end waits for; empty if nothing.
    pub awaited: String,
    /// What that watch has found, by the names of the services.
    pub effects: BTreeMap<String, ServiceEffect>,
    /// The reason why the claim is lost; `None` while it is held.
    pub lost: Option<String>,
    /// The outcome and its summary line; `None` before the end.
    pub ended: Option<(ChangeState, String)>,
    /// The number of the release that it has stored.
    pub release: Option<u64>,
    /// Set when the operator ordered the rollback of all steps.
    pub ordered_back: bool,
    /// Set once all touched steps are to be rolled back.
    pub going_back: bool,
    /// Steps whose failure, or whose lack of progress, the operator decided to pass over.
    pub passed: BTreeSet<usize>,
    /// The stuck step that the operator gave up: it is about to be marked as failed.
    given_up: Option<usize>,
    /// Steps whose rollback failed.
    pub not_back: BTreeSet<usize>,
    /// The order that is not carried out yet.
    pub order: Option<OperatorCommand>,
    /// Set when a step was completed since the last question; for step mode.
    pub stepped: bool,
}

impl Progress {
    /// Returns the progress of a change with this many steps that has not begun.
    pub fn new(units: usize) -> Self {
        Self { steps: vec![StepProgress::default(); units], ..Self::default() }
    }

    /// Returns when the last of the servers came up.
    pub(crate) fn all_up_since(&self, plan: &Plan) -> Option<Time> {
        plan.active().filter(|(_, step)| step.settles()).filter_map(|(at, _)| self.steps[at].up_since).max()
    }

    /// Returns the question that the ticket has to show.
    pub fn open_question(&self, plan: &Plan) -> Option<OpenQuestion> {
        match self.asking.as_ref().or(self.left_open.as_ref()) {
            None | Some(Question::Stopped) if self.halt.is_some() => self.halt.clone(),
            question => Some(question?.worded(plan)),
        }
    }

    /// Returns the state of each step, in the plan's order.
    pub fn letters(&self) -> Vec<StepState> {
        self.steps.iter().map(|step| step.state).collect()
    }

    pub fn state(&self, step: usize) -> StepState {
        self.steps.get(step).map_or(StepState::Untouched, |step| step.state)
    }

    pub fn hold(&self, step: usize) -> HoldState {
        self.steps.get(step).map_or(HoldState::None, |step| step.hold)
    }

    /// Returns whether a rollback would undo more than the canary.
    pub fn carries_beside_hold(&self) -> bool {
        (0..self.steps.len()).any(|at| self.carries(at) && self.held() != Some(at))
    }

    /// Returns the step that is on its way forward, and whose hold is not released.
    pub fn held(&self) -> Option<usize> {
        self.steps.iter().position(|step| step.hold.stands() && step.state == StepState::Updating)
    }

    /// True if no step may go forward any more. A step whose rollback has failed is the exception.
    pub fn stops_going_forward(&self) -> bool {
        let is_returning =
            |step: &StepProgress| step.has_returned() && step.direction == Direction::Forward && step.ended.is_none();
        self.going_back && !self.steps.iter().any(is_returning)
    }

    /// Returns whether a step has, or may have, the new spec.
    pub fn carries(&self, step: usize) -> bool {
        matches!(self.state(step), StepState::Updating | StepState::Done | StepState::Failed | StepState::RollingBack)
    }

    /// Returns whether a deploy has not fixed a service that was failing before it.
    pub(super) fn fails_as_before(&self, plan: &Plan, at: usize) -> bool {
        let has_failed =
            matches!(self.state(at), StepState::Failed | StepState::RolledBack) && !self.steps[at].is_refused;
        // A canary that stayed would keep its hold for ever.
        let is_held = self.hold(at).stands() && self.state(at) == StepState::Failed;
        plan.steps[at].expects.was_failing && has_failed && !is_held
    }

    fn is_done(&self, step: usize) -> bool {
        self.state(step) == StepState::Done
    }

    /// Returns whether all is posted and up, no gate has anything left to decide, and only time has to pass.
    pub fn is_only_watched(&self, plan: &Plan) -> bool {
        let is_watched = |(at, planned): (usize, &Step)| {
            let Some(step) = self.steps.get(at).filter(|step| step.state == StepState::Updating) else { return false };
            let settles = step.wait.is_none() && matches!(step.phases.last(), Some((StepPhase::Settle, _)));
            // A probe has its last word after the monitor period, and is a wait until it has passed.
            let has_passed = |gate: &PlannedGate| match gate {
                PlannedGate::Pull(_) => true,
                PlannedGate::Probe(_) => settles,
                // At the moment of its release, only the canary has settled.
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

    /// Returns whether a step that is not done has gone too far for an automatic rollback.
    pub(super) fn is_past_return(&self, plan: &Plan, at: usize) -> bool {
        let Some(step) = self.steps.get(at) else { return false };
        if !matches!(step.state, StepState::Updating | StepState::Failed) || step.direction == Direction::Back {
            return false;
        }
        match plan.steps.get(at).and_then(|step| step.image()?.no_way_back) {
            Some(NoWayBack::Data) => step.has_started != Some(false),
            // A canary that stayed would keep its hold for ever.
            Some(NoWayBack::TagMoved) => !step.hold.stands(),
            None => false,
        }
    }

    /// Returns whether a step has failed, and an automatic rollback has yet to take it.
    pub fn is_due_back(&self, plan: &Plan, at: usize) -> bool {
        matches!(self.state(at), StepState::Failed | StepState::RollingBack)
            && !self.not_back.contains(&at)
            && !self.passed.contains(&at)
            && !self.is_past_return(plan, at)
    }

    /// Returns the steps whose newer server has run on data that the image before may not read.
    pub fn with_changed_data<'a>(&self, plan: &'a Plan) -> Vec<&'a Step> {
        let done = plan.image_updates().filter(|placed| {
            placed.image.changes_data && (self.is_done(placed.at) || self.is_past_return(plan, placed.at))
        });
        done.map(|placed| placed.step).collect()
    }

    /// Returns whether a step that has the new spec can return to one that was not failing.
    pub(crate) fn has_way_back(&self, plan: &Plan) -> bool {
        // A failed rollback has restored the old spec.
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
                // An order to stop after the current step stays in force when that step is stuck.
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
            ChangeEventKind::Kept { release } => self.release = Some(*release),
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

    /// Returns when the change began, if it has disturbed anything besides one step: the crashes of that step's old tasks may then be
    /// its own doing.
    pub fn disturbing_since(&self, plan: &Plan, own: usize) -> Option<Time> {
        let mut others = plan.active().filter(|(at, step)| *at != own && step.disturbs());
        self.begun.filter(|_| others.any(|(at, _)| self.state(at) != StepState::Untouched))
    }

    /// Returns the first service that worked before the change, and that the change broke.
    pub fn broken_service(&self) -> Option<(&str, &ServiceEffect)> {
        self.effects.iter().find(|(_, effect)| effect.is_broken()).map(|(name, effect)| (name.as_str(), effect))
    }

    /// Returns the first service whose trouble the change was meant to end, and has not.
    pub fn unrepaired_service(&self) -> Option<&str> {
        self.effects.iter().find(|(_, effect)| effect.is_unrepaired()).map(|(name, _)| name.as_str())
    }

    /// Returns whether a step is done whose tasks may still crash as the earlier ones did.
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
                // What the operator passed over was an earlier failure, unless it is this one.
                if *state == StepState::Failed && was == StepState::Updating && self.given_up.take() != Some(at) {
                    self.passed.remove(&at);
                }
                // A step that goes forward again has its way back again.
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
            ChangeEventKind::Failed { why, hint, .. } => {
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
                    None if step.marks.contains(&StepMark::StayedUp) => {
                        format!("{why}, with the spec from before this change")
                    }
                    _ => why.clone(),
                };
                step.failure = Some(Problem::new(why, hint.clone()));
            }
            ChangeEventKind::Quoted { output, .. } if step.output.is_empty() => step.output.clone_from(output),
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
