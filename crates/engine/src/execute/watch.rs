//! The watch over a step whose edits are in the spec, until its tasks have converged and settled, it has failed, or an order
//! interrupts it. All times are by the boot clock.

use std::time::Duration;

use async_trait::async_trait;
use pinnace_core::change::{ChangeEventKind, OperatorCommand, Question, StepPhase, TaskLine, Wait, next_to_provide};
use pinnace_core::plan::{Direction, StepState};
use pinnace_core::rollout::{Convergence, EditedFieldsState};
use pinnace_core::text::problem::Problem;
use pinnace_core::timeline::RepairWatch;

use super::edited_object::Revision;
use crate::execute::lease::LeaseLost;
use crate::execute::run::{ChangeRun, Turn};
use pinnace_core::change::{Decision, OnFailure, next};

/// The interval between two readings.
const LOOK: Duration = Duration::from_millis(250);
/// The maximum number of tasks in one event.
const SHOWN: usize = 12;
/// The factor on the stuck limit for a wait that may end automatically.
pub(crate) const BY_ITSELF: u32 = 5;

pub(crate) enum WatchEnd {
    Converged,
    Failed(Problem),
    RolledBackByEngine(Problem),
    Superseded(Problem),
    /// An order that applies to this step arrived.
    Interrupted,
    /// A gate needs a write that the ticket no longer takes.
    Lost(LeaseLost),
}

pub(crate) struct Watch<'a> {
    pub turn: Turn<'a>,
    pub began: Duration,
    /// The time that tasks have to stay up.
    pub settle: Duration,
    /// The time after which the operator is asked about a wait that will not end by itself.
    pub patience: Duration,
    /// The part of the present wait that the service's update policy asks for.
    pub policy_wait: Duration,
    /// The ids of the tasks that are up.
    pub up: Since<Vec<String>>,
    /// The same when the step converged; `None` until then.
    arrived: Option<Since<Vec<String>>>,
    /// Since when only the engine's monitor period has been waited for. Tasks settle meanwhile.
    monitored: Option<Duration>,
    /// The pause before the next reading, if that is longer than usual.
    pub rest: Option<Duration>,
    /// Set if its tasks may need what a later step brings.
    pub gives_way: bool,
    wait: Since<Option<Wait>>,
    /// Set when the wait has been put as a question.
    asked: bool,
}

/// A value, and the time since when it is the same.
pub(crate) struct Since<T> {
    pub value: T,
    pub since: Duration,
}

impl<T: PartialEq> Since<T> {
    /// Sets the value; returns whether it is another one.
    pub(crate) fn set(&mut self, value: T, now: Duration) -> bool {
        let is_other = self.value != value;
        if is_other {
            *self = Self { value, since: now };
        }
        is_other
    }
}

/// What a kind of step adds to the watch.
#[async_trait]
pub(crate) trait Observer: Send + Sync {
    /// Reads and judges once; returns the result if the watch ends.
    async fn observe(&mut self, run: &mut ChangeRun, watch: &mut Watch<'_>) -> Option<WatchEnd>;

    async fn explain(&self, run: &ChangeRun, turn: Turn<'_>, problem: Problem) -> Problem;

    /// Begins anew, because the engine rolls the step back.
    fn turn_back(&mut self, _: &ChangeRun, _: &mut Watch<'_>) {}
}

/// A step whose write is made.
pub(crate) struct Posted<'a> {
    pub watch: Watch<'a>,
    pub observer: Box<dyn Observer + 'a>,
}

/// Watches steps, and records their results. An automatic rollback by the engine counts as a failure; the tasks of the old image are
/// then watched like those of any other rollback.
pub(crate) async fn converge(run: &mut ChangeRun, mut open: Vec<Posted<'_>>) -> Result<(), LeaseLost> {
    let mut is_undone = false;
    while !open.is_empty() {
        for Posted { mut watch, mut observer } in std::mem::take(&mut open) {
            // Nothing is rolled back under a job that runs.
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

/// Marks the result of a watch in the ticket, and returns the step's state; `None` if the watch was interrupted.
async fn record(
    observer: &dyn Observer,
    run: &mut ChangeRun,
    turn: Turn<'_>,
    end: WatchEnd,
) -> Result<Option<StepState>, LeaseLost> {
    // The ticket keeps the question of a hold that is left to another operator.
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
        // The old spec is back, and no better than it was.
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
    // The ticket keeps naming a POST of another step that is in doubt.
    run.mark(turn.at, state, run.doubt).await?;
    if state == StepState::Failed && (turn.step.service().is_some() || turn.step.is_job()) {
        run.quote_output(turn.at).await;
    }
    Ok(Some(state))
}

async fn pause(run: &mut ChangeRun, rest: Duration) -> Result<(), LeaseLost> {
    tokio::time::sleep(rest).await;
    // A step is watched to its end even if the ticket cannot be written any more.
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

    /// Watches for as long as the crashes before the step demand, unless the operator chose the time.
    pub(crate) fn outlive(&mut self, run: &mut ChangeRun, repair: RepairWatch) {
        if run.options.chosen.settle_seconds.is_none() {
            self.settle = repair.length(self.settle);
        }
        let doubt = repair.doubt(self.settle);
        if doubt.is_some() || self.settle > run.options.settle {
            run.emit(ChangeEventKind::Repairs { unit: self.turn.at, watch: self.settle, doubt });
        }
    }

    /// Returns whether the step had converged at the last reading.
    pub(crate) fn has_arrived(&self) -> bool {
        self.arrived.is_some()
    }

    pub(crate) fn note(&self, run: &mut ChangeRun, text: String) {
        run.note(self.turn.at, text);
    }

    /// Reports the observed state of the step, if it has changed. The most important tasks come first.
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

    /// Returns whether the step has settled: the same tasks ran for the settle time, and the spec, read once more, still has the
    /// wanted values.
    pub(crate) async fn has_settled<R: Revision>(&mut self, run: &mut ChangeRun, id: &R::Id, now: Duration) -> bool {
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

    /// Records a new reason to wait, and withdraws the question about the old one.
    pub(crate) fn moves_on(&mut self, run: &mut ChangeRun, wait: Option<Wait>, now: Duration) {
        if self.wait.set(wait, now) && std::mem::take(&mut self.asked) {
            run.emit(ChangeEventKind::Withdrawn);
        }
    }

    /// Records that the step has not converged, also after it had, and asks about one that makes no progress; returns the result if
    /// it is given up. The question is withdrawn when the step moves on; nothing is rolled back because of it.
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
        // Of steps that are watched together, one is asked about at a time.
        let is_taken = matches!(run.progress.asking, Some(Question::Stuck { .. }));
        if self.asked || is_taken || now.saturating_sub(self.wait.since) < limit {
            return None;
        }
        self.asked = true;
        run.emit(ChangeEventKind::Asked { question: Question::Stuck { unit: self.turn.at } });
        if run.options.mode.asks {
            return None;
        }
        // Nobody can be asked. An update is left in its present state, unless a refresh chose it; a rollback gives way to the other steps.
        if is_forward && !was_failing && !run.record.plan.refresh {
            run.emit(ChangeEventKind::Ordered { order: OperatorCommand::KeepAsIs });
        }
        self.given_up()
    }

    fn enter(&self, run: &mut ChangeRun, phase: StepPhase) {
        run.emit(ChangeEventKind::Phase { unit: self.turn.at, phase, direction: self.turn.direction });
    }

    /// Returns the result if an order or a closed console ends the watch.
    fn interrupted(&self, run: &mut ChangeRun) -> Option<WatchEnd> {
        run.take_orders();
        match run.progress.order {
            Some(OperatorCommand::KeepAsIs) if self.asked => self.given_up(),
            Some(OperatorCommand::Detach | OperatorCommand::KeepAsIs) => Some(WatchEnd::Interrupted),
            _ if run.progress.stops_going_forward() && self.turn.direction == Direction::Forward => {
                Some(WatchEnd::Interrupted)
            }
            // The console is gone and cannot answer: the next owner continues the watch.
            _ if self.asked && run.options.mode.asks && run.orders.is_closed() => {
                run.emit(ChangeEventKind::Ordered { order: OperatorCommand::Detach });
                Some(WatchEnd::Interrupted)
            }
            _ if self.asked && run.progress.passed.contains(&self.turn.at) => self.given_up(),
            _ => None,
        }
    }

    /// Returns the failure of a stuck step that is no longer waited for.
    fn given_up(&self) -> Option<WatchEnd> {
        let wait = self.wait.value.as_ref()?;
        Some(WatchEnd::Failed(Problem::new(format!("stuck: {wait}"), wait.hint(&self.turn.step.name))))
    }
}

impl ChangeRun {
    /// Returns whether a step has failed and takes the others of its wave back, so that there is no point in waiting for them.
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
