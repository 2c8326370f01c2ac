//! Watches steps after their updates have been posted. Start at [`converge`].
//!
//! A step has *converged* when its tasks are in the wanted state, and has *settled* when the same tasks have stayed up
//! for the settle time. A watch ends when the step settles or fails, or when an order interrupts it. Each kind of step
//! supplies an [`Observer`] that takes and judges the readings. All times use the boot clock.

use std::time::Duration;

use async_trait::async_trait;
use pinnace_core::change::{ChangeEventKind, OperatorCommand, Question, StepPhase, TaskLine, Wait, next_to_provide};
use pinnace_core::plan::{Direction, StepState};
use pinnace_core::rollout::{Convergence, EditedFieldsState};
use pinnace_core::text::problem::Problem;
use pinnace_core::timeline::RepairWatch;

use super::edited_object::VersionedSpec;
use crate::execute::lease::LeaseLost;
use crate::execute::run::{ChangeRun, Turn};
use pinnace_core::change::{Decision, OnFailure, next};

/// The default polling interval while a step is watched.
const LOOK: Duration = Duration::from_millis(250);
/// The maximum number of tasks to list in one progress event.
const SHOWN: usize = 12;
/// A wait that may end by itself, such as an image pull, may take this many times longer than usual before the step
/// counts as stuck.
pub(crate) const BY_ITSELF: u32 = 5;

pub(crate) enum WatchEnd {
    Converged,
    Failed(Problem),
    RolledBackByEngine(Problem),
    Superseded(Problem),
    /// An order from the operator interrupted the step.
    Interrupted,
    /// This process no longer owns the change. A gate may notice this when it writes to the journal, for example.
    Lost(LeaseLost),
}

pub(crate) struct Watch<'a> {
    pub turn: Turn<'a>,
    pub began: Duration,
    /// How long the tasks must stay up before the step counts as done.
    pub settle: Duration,
    /// How long to wait before asking the operator about a problem that will not resolve by itself.
    pub patience: Duration,
    /// The waiting time that the service's update policy causes. The step may take this much longer before it counts as
    /// stuck.
    pub policy_wait: Duration,
    /// The ids of the tasks that are up, and when that list last changed.
    pub up: Since<Vec<String>>,
    /// The ids of the tasks that were up when the step converged. `None` while the step has not converged.
    arrived: Option<Since<Vec<String>>>,
    /// The time since which the step has been waiting only for Docker's monitor period. That wait counts towards
    /// `settle`.
    monitored: Option<Duration>,
    /// A longer pause before the next reading. `None` uses the default interval.
    pub rest: Option<Duration>,
    /// True if the step's tasks may depend on a later step, which should then be allowed to run first.
    pub gives_way: bool,
    wait: Since<Option<Wait>>,
    /// True if the operator has been asked about the current wait.
    asked: bool,
}

/// A value and the time at which it last changed.
pub(crate) struct Since<T> {
    pub value: T,
    pub since: Duration,
}

impl<T: PartialEq> Since<T> {
    /// Sets the value, and returns true if it changed.
    pub(crate) fn set(&mut self, value: T, now: Duration) -> bool {
        let is_other = self.value != value;
        if is_other {
            *self = Self { value, since: now };
        }
        is_other
    }
}

/// The part of watching a step that depends on the kind of step.
#[async_trait]
pub(crate) trait Observer: Send + Sync {
    /// Takes one reading and judges it. Returns the step's result, or `None` to keep watching.
    async fn observe(&mut self, run: &mut ChangeRun, watch: &mut Watch<'_>) -> Option<WatchEnd>;

    async fn explain(&self, run: &ChangeRun, turn: Turn<'_>, problem: Problem) -> Problem;

    /// Resets the observer because Docker has started to roll the step back.
    fn turn_back(&mut self, _: &ChangeRun, _: &mut Watch<'_>) {}
}

/// A step whose update has been posted and that still needs to be watched.
pub(crate) struct Posted<'a> {
    pub watch: Watch<'a>,
    pub observer: Box<dyn Observer + 'a>,
}

/// Watches the given steps together, and records each result in the ticket.
///
/// An automatic rollback by Docker counts as a failure. The tasks of the old image are then watched as in any other
/// rollback.
pub(crate) async fn converge(run: &mut ChangeRun, mut open: Vec<Posted<'_>>) -> Result<(), LeaseLost> {
    let mut is_undone = false;
    while !open.is_empty() {
        for Posted { mut watch, mut observer } in std::mem::take(&mut open) {
            // Keep watching a running job: nothing is rolled back until the job ends.
            if is_undone && !watch.turn.step.is_job() {
                continue;
            }
            let end = match watch.interrupted(run) {
                None => observer.observe(run, &mut watch).await,
                end => end,
            };
            let Some(end) = end else {
                open.push(Posted { watch, observer });
                continue;
            };
            let state = record(&*observer, run, watch.turn, end).await?;
            if state.is_some() && run.undoes_wave(watch.turn) {
                if run.progress.asking.is_some() {
                    run.emit(ChangeEventKind::Withdrawn);
                }
                is_undone = true;
                open.retain(|posted| posted.watch.turn.step.is_job());
            } else if state == Some(StepState::RollingBack) {
                let mut watch = Watch::begin(run, Turn { direction: Direction::Back, ..watch.turn });
                observer.turn_back(run, &mut watch);
                open.push(Posted { watch, observer });
            }
        }
        let is_awaited = |at| run.crashed.values().any(|awaited| *awaited == Some(at));
        if !open.is_empty()
            && open.iter().all(|posted| posted.watch.gives_way)
            && let Some(unit) = next_to_provide(&run.record.plan, &run.progress, is_awaited)
        {
            run.emit(ChangeEventKind::Preferred { unit });
            return Ok(());
        }
        if let Some(rest) = open.iter_mut().map(|posted| posted.watch.rest.take().unwrap_or(LOOK)).min() {
            run.read_ahead();
            pause(run, rest).await?;
        }
    }
    Ok(())
}

/// Writes the result of a watch to the ticket. Returns the step's new state, or `None` if the watch was interrupted.
async fn record(
    observer: &dyn Observer,
    run: &mut ChangeRun,
    turn: Turn<'_>,
    end: WatchEnd,
) -> Result<Option<StepState>, LeaseLost> {
    // If a canary hold is left to another operator, its question stays in the ticket.
    let is_over =
        run.progress.asking == Some(Question::Held { unit: turn.at }) && !matches!(end, WatchEnd::Interrupted);
    if is_over || run.progress.asking == Some(Question::Stuck { unit: turn.at }) {
        run.emit(ChangeEventKind::Withdrawn);
    }
    let is_forward = turn.direction == Direction::Forward;
    let (state, problem) = match end {
        WatchEnd::Interrupted => return Ok(None),
        WatchEnd::Lost(lost) => return Err(lost),
        WatchEnd::Converged => (if is_forward { StepState::Done } else { StepState::RolledBack }, None),
        // The old spec is back, and fails as it did before the change.
        WatchEnd::Failed(problem) if !is_forward && run.record.plan.was_failing(turn.step) => {
            run.note(turn.at, format!("still failing, as before the change: {}", problem.why));
            (StepState::RolledBack, None)
        }
        WatchEnd::Failed(problem) => (StepState::Failed, Some(problem)),
        WatchEnd::Superseded(problem) => (StepState::Superseded, Some(problem)),
        WatchEnd::RolledBackByEngine(problem) => {
            (if is_forward { StepState::RollingBack } else { StepState::Failed }, Some(problem))
        }
    };
    if let Some(mut problem) = problem {
        if state != StepState::Superseded {
            problem = observer.explain(run, turn, problem).await;
            if let Some(mark) = run.mark_of_failure(turn).await {
                run.add_mark(turn.at, mark);
            }
        }
        run.fail(turn.at, problem);
    }
    // Keep the announcement of another step's unconfirmed POST in the ticket.
    run.mark(turn.at, state, run.doubt).await?;
    if state == StepState::Failed && (turn.step.service().is_some() || turn.step.is_job()) {
        run.quote_output(turn.at).await;
    }
    Ok(Some(state))
}

async fn pause(run: &mut ChangeRun, rest: Duration) -> Result<(), LeaseLost> {
    tokio::time::sleep(rest).await;
    // Keep watching the step even if the ticket can no longer be written.
    let told = match run.report_slow_ticket().await {
        Ok(()) => run.write_question().await,
        told => told,
    };
    match told {
        Err(LeaseLost::Stuck(_)) => Ok(()),
        told => told,
    }
}

impl<'a> Watch<'a> {
    pub(crate) fn begin(run: &mut ChangeRun, turn: Turn<'a>) -> Self {
        run.emit(ChangeEventKind::Phase { unit: turn.at, phase: StepPhase::Converge, direction: turn.direction });
        let now = run.now();
        Self {
            turn,
            began: now,
            settle: run.settle_time(turn),
            monitored: None,
            patience: run.options.stuck,
            policy_wait: Duration::ZERO,
            up: Since { value: Vec::new(), since: now },
            arrived: None,
            rest: None,
            gives_way: false,
            wait: Since { value: None, since: now },
            asked: false,
        }
    }

    /// Extends the settle time for a service that was crashing before the step, so that a repeat of the crash would be
    /// seen. A settle time that the operator chose is not changed.
    pub(crate) fn extend_settle_time(&mut self, run: &mut ChangeRun, repair: RepairWatch) {
        if run.options.chosen.settle_seconds.is_none() {
            self.settle = repair.length(self.settle);
        }
        let doubt = repair.doubt(self.settle);
        if doubt.is_some() || self.settle > run.options.settle {
            run.emit(ChangeEventKind::Repairs { unit: self.turn.at, watch: self.settle, doubt });
        }
    }

    /// True if the step's rollout was complete at the last reading, although the tasks may still have to stay up for
    /// the settle time.
    pub(crate) fn has_arrived(&self) -> bool {
        self.arrived.is_some()
    }

    pub(crate) fn note(&self, run: &mut ChangeRun, text: String) {
        run.note(self.turn.at, text);
    }

    /// Reports the step's tasks and current wait, if they have changed. Pass the most important tasks first, because
    /// the list is truncated.
    pub(crate) fn show(
        &self,
        run: &mut ChangeRun,
        tasks: impl IntoIterator<Item = TaskLine>,
        update: String,
        verdict: &Convergence,
    ) {
        let tasks: Vec<TaskLine> = tasks.into_iter().take(SHOWN).collect();
        let wait = if let Convergence::Pending(wait) = verdict { Some(wait.clone()) } else { None };
        let known = run.progress.steps.get(self.turn.at);
        if !known.is_some_and(|known| known.tasks == tasks && known.update == update && known.wait == wait) {
            run.emit(ChangeEventKind::Tasks { unit: self.turn.at, tasks, update, wait });
        }
    }

    /// True if the same tasks have stayed up for the settle time, and a fresh read of the spec still has the step's
    /// target values.
    pub(crate) async fn has_settled<R: VersionedSpec>(
        &mut self,
        run: &mut ChangeRun,
        id: &R::Id,
        now: Duration,
    ) -> bool {
        let since = match &self.arrived {
            Some(arrived) if arrived.value == self.up.value => arrived.since,
            _ => {
                if !self.settle.is_zero() {
                    self.enter(run, StepPhase::Settle);
                }
                let since = self.monitored.take().map_or(now, |since| since.max(self.up.since));
                self.arrived = Some(Since { value: self.up.value.clone(), since });
                since
            }
        };
        now.saturating_sub(since) >= self.settle
            && R::read(&run.cluster.docker, id)
                .await
                .is_ok_and(|now| now.behind(&run.policies).fields(self.turn) == EditedFieldsState::Target)
    }

    /// Records what the step is waiting for. If that has changed, cancels any question that the operator was asked
    /// about the previous wait.
    pub(crate) fn moves_on(&mut self, run: &mut ChangeRun, wait: Option<Wait>, now: Duration) {
        if self.wait.set(wait, now) && std::mem::take(&mut self.asked) {
            run.emit(ChangeEventKind::Withdrawn);
        }
    }

    /// Records that the step is waiting, even if it had converged earlier. Returns a result if the step times out or is
    /// given up.
    ///
    /// If the step makes no progress for too long, the operator is asked. The question itself rolls nothing back, and
    /// is withdrawn when the step makes progress.
    pub(crate) fn waits_for(&mut self, run: &mut ChangeRun, wait: Wait, now: Duration) -> Option<WatchEnd> {
        if self.arrived.take().is_some() {
            self.enter(run, StepPhase::Converge);
        }
        self.monitored = (wait == Wait::MonitorPeriod).then(|| self.monitored.unwrap_or(now));
        if let Some(end) = run.time_out(self.turn, Some(&wait)) {
            return Some(end);
        }
        let is_forward = self.turn.direction == Direction::Forward;
        let was_failing = self.turn.step.expects.was_failing;
        let is_running_job = matches!(wait, Wait::JobRuns { .. }) && run.record.plan.deploy.is_some();
        let limit = if is_running_job || (is_forward && run.options.deadline.is_some() && !was_failing) {
            Duration::MAX
        } else if wait.is_stuck() {
            self.patience
        } else {
            run.options.stuck.saturating_mul(BY_ITSELF).saturating_add(self.policy_wait)
        };
        self.moves_on(run, Some(wait), now);
        // Ask about only one stuck step at a time.
        let is_taken = matches!(run.progress.asking, Some(Question::Stuck { .. }));
        if self.asked || is_taken || now.saturating_sub(self.wait.since) < limit {
            return None;
        }
        self.asked = true;
        run.emit(ChangeEventKind::Asked { question: Question::Stuck { unit: self.turn.at } });
        if run.options.mode.asks {
            return None;
        }
        // Nobody can be asked. A stuck update is left as it is, unless it belongs to a refresh, it causes an outage or
        // the service was already failing. A stuck rollback fails so that the other steps can proceed.
        let plan = &run.record.plan;
        let ends_outage = run.progress.undoes_outage(plan) && run.progress.has_service_without_task(plan);
        if is_forward && !was_failing && !plan.refresh && !ends_outage {
            run.emit(ChangeEventKind::Ordered { order: OperatorCommand::KeepAsIs });
        }
        self.given_up()
    }

    fn enter(&self, run: &mut ChangeRun, phase: StepPhase) {
        run.emit(ChangeEventKind::Phase { unit: self.turn.at, phase, direction: self.turn.direction });
    }

    /// Applies queued orders. Returns a result if an order or a closed console ends the watch.
    fn interrupted(&self, run: &mut ChangeRun) -> Option<WatchEnd> {
        run.take_orders();
        match run.progress.order {
            Some(OperatorCommand::KeepAsIs) if self.asked => self.given_up(),
            Some(OperatorCommand::Detach | OperatorCommand::KeepAsIs) => Some(WatchEnd::Interrupted),
            _ if run.progress.stops_going_forward() && self.turn.direction == Direction::Forward => {
                Some(WatchEnd::Interrupted)
            }
            // The console is gone and cannot answer, so leave the watch to the next owner.
            _ if self.asked && run.options.mode.asks && run.orders.is_closed() => {
                run.emit(ChangeEventKind::Ordered { order: OperatorCommand::Detach });
                Some(WatchEnd::Interrupted)
            }
            _ if self.asked && run.progress.passed.contains(&self.turn.at) => self.given_up(),
            _ => None,
        }
    }

    /// Builds the failure result for a stuck step that will not be waited for any longer.
    fn given_up(&self) -> Option<WatchEnd> {
        let wait = self.wait.value.as_ref()?;
        Some(WatchEnd::Failed(Problem::new(format!("stuck: {wait}"), wait.hint(&self.turn.step.name))))
    }
}

impl ChangeRun {
    /// True if a failure is about to roll back the step's whole wave (the steps that run together), so that waiting for
    /// the other steps is pointless.
    pub(super) fn undoes_wave(&self, turn: Turn<'_>) -> bool {
        turn.direction == Direction::Forward
            && turn.step.wave.is_some()
            && self.options.mode.on_failure == OnFailure::RollBackAll
            && match next(&self.record.plan, &self.progress, self.options.mode) {
                Decision::RollBack(at) => !self.record.plan.steps[at].expects.was_failing,
                _ => false,
            }
    }
}
