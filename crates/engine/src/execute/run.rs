//! A running change, and what the loop, the drivers and the gates do with it: take orders, report events and write the ticket.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use pinnace_core::change::{
    ChangeEvent, ChangeEventKind, ChangeRecord, Concern, OpenQuestion, OperatorCommand, Progress, Question,
    SentCommand, StepMark, TaskLine, Wait,
};
use pinnace_core::journal::local_log::{LocalEvent, LoggedEventKind};
use pinnace_core::journal::{OperatorCommandEntry, TemporaryPolicy, TicketContent, UpdateIntent};
use pinnace_core::plan::{Direction, GateWait, Step, StepState};
use pinnace_core::rollout::CrashedSteps;
use pinnace_core::text::hint::Hint;
use pinnace_core::text::problem::Problem;
use pinnace_core::text::sanitize::{clean, quoted};
use pinnace_core::time::Time;
use pinnace_core::world::World;
use tokio::sync::mpsc;
use tokio::task::JoinSet;

use super::event_log::log_event;
use super::lease::{LeaseLost, TicketWriter};
use super::{ChangeChannels, ExecuteOptions};
use crate::cluster::Cluster;
use crate::docker::DockerError;
use crate::journal::LocalLogError;

/// The interval between two attempts of a read, and the most that may fail.
const RETRY: Duration = Duration::from_millis(500);
const FAULTS: u32 = 240;

/// A step of the running change, and the direction in which it is taken.
#[derive(Clone, Copy)]
pub(crate) struct Turn<'a> {
    /// The step's index in the plan.
    pub at: usize,
    pub step: &'a Step,
    pub direction: Direction,
}

impl<'a> Turn<'a> {
    pub(super) fn forward(at: usize, step: &'a Step) -> Self {
        Self { at, step, direction: Direction::Forward }
    }
}

/// What the operator is told only once.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Told {
    SlowWrites,
    NoLocalLog,
    OtherEdits { step: usize },
}

/// What a running change remembers of its watch.
#[derive(Default)]
pub(super) struct WatchMemory {
    /// The reading that runs during the settle time. It is aborted when the change is dropped.
    pub ahead: JoinSet<Option<World>>,
    /// The states of the steps at the last watch. Another one is due only after they have changed.
    pub watched_states: Vec<StepState>,
    /// When steps were failed for the harm that they had done.
    pub harm_found: Option<Time>,
}

pub(crate) struct ChangeRun {
    pub(super) cluster: Cluster,
    pub(super) record: Arc<ChangeRecord>,
    pub(super) options: ExecuteOptions,
    pub(super) keeper: TicketWriter,
    pub(super) orders: mpsc::UnboundedReceiver<SentCommand>,
    pub(super) progress: Progress,
    /// When the change began, which is before this process did if it has taken the change over.
    pub(super) claimed: Time,
    pub(super) watch: WatchMemory,
    pub(super) doubt: Option<UpdateIntent>,
    /// The update policies that may stand in for the services' own; each write of the ticket names them.
    pub(super) policies: Vec<TemporaryPolicy>,
    /// Set if the operator of a takeover accepts what it costs.
    pub(super) is_acknowledged: bool,
    /// The orders that came from an operator or a signal, and not from the executor itself.
    pub(super) obeyed: BTreeSet<OperatorCommand>,
    pub(super) told: BTreeSet<Told>,
    pub(super) crashed: CrashedSteps,
    /// When the way back first waited for a start, by the boot clock.
    pub(super) sparing_since: Option<Duration>,
    /// Set once nobody will answer a question any more.
    pub(super) is_unattended: bool,
    /// The orders that the ticket does not name yet.
    pressed: Vec<OperatorCommandEntry>,
    /// The marks that the ticket does not have yet.
    marks: Vec<(usize, StepMark)>,
    events: mpsc::UnboundedSender<ChangeEvent>,
    pub(super) log: Vec<ChangeEvent>,
}

impl ChangeRun {
    pub(super) fn new(
        cluster: Cluster,
        record: ChangeRecord,
        options: ExecuteOptions,
        keeper: TicketWriter,
        ChangeChannels { orders, events }: ChangeChannels,
        progress: Progress,
    ) -> Self {
        Self {
            claimed: cluster.docker.clock().now(),
            watch: WatchMemory::default(),
            cluster,
            record: Arc::new(record),
            options,
            keeper,
            orders,
            progress,
            doubt: None,
            policies: Vec::new(),
            is_acknowledged: false,
            obeyed: BTreeSet::new(),
            told: BTreeSet::new(),
            crashed: CrashedSteps::new(),
            sparing_since: None,
            is_unattended: false,
            pressed: Vec::new(),
            marks: Vec::new(),
            events,
            log: Vec::new(),
        }
    }

    /// Applies an order, and names it in the ticket with the next write: by the operator, or by the signal that caused it.
    pub(super) fn obey(&mut self, order: SentCommand) {
        let by = order.signal.map_or_else(|| clean(&self.options.by), str::to_owned);
        self.is_unattended |= order.is_last;
        self.obeyed.insert(order.command);
        let (at, order) = (self.cluster.docker.clock().now(), order.command);
        self.pressed.push(OperatorCommandEntry { at, order: order.label().to_owned(), by });
        if order != OperatorCommand::EndWatch {
            self.emit(ChangeEventKind::Ordered { order });
        }
    }

    /// Applies an event to the progress, and sends it.
    pub(super) fn emit(&mut self, kind: ChangeEventKind) {
        let event = ChangeEvent { index: self.log.len() as u64, at: self.cluster.docker.clock().now(), kind };
        self.progress.apply(&event);
        log_event(&self.record, &event.kind);
        if event.kind.is_kept() {
            self.log.push(event.clone());
        }
        let _ = self.events.send(event);
    }

    /// Writes the ticket if it does not show the open question, or shows one that is answered.
    pub(super) async fn write_question(&mut self) -> Result<(), LeaseLost> {
        if self.keeper.stored().question() == self.progress.open_question(&self.record.plan) {
            return Ok(());
        }
        self.write(|_| ()).await
    }

    /// Stops the change before a step; the order to continue is the answer.
    pub(super) fn stop_for(&mut self, at: usize, concern: Option<Concern>, text: String) {
        let open = OpenQuestion::new(Question::Stopped, concern, &text);
        self.note(at, text);
        self.halt(open, OperatorCommand::Stop);
    }

    pub(super) fn halt(&mut self, open: OpenQuestion, order: OperatorCommand) {
        self.trouble(&open.text);
        self.emit(ChangeEventKind::Halted { open });
        self.emit(ChangeEventKind::Ordered { order });
    }

    /// Applies the orders received so far.
    pub(super) fn take_orders(&mut self) {
        while let Ok(order) = self.orders.try_recv() {
            self.obey(order);
        }
    }

    /// Pauses; returns whether an order or a rollback has ended the wait of a step that has not begun.
    pub(super) async fn is_called_off_after(
        &mut self,
        pause: Duration,
        direction: Direction,
    ) -> Result<bool, LeaseLost> {
        tokio::time::sleep(pause).await;
        self.report_slow_ticket().await?;
        self.write_question().await?;
        self.take_orders();
        Ok(match direction {
            Direction::Forward => self.progress.order.is_some() || self.progress.stops_going_forward(),
            Direction::Back => matches!(self.progress.order, Some(OperatorCommand::Detach | OperatorCommand::KeepAsIs)),
        })
    }

    /// Repeats a read without which the change cannot go on.
    pub(super) async fn insist<T, F: Future<Output = Result<T, DockerError>>>(
        &mut self,
        read: impl Fn() -> F,
    ) -> Result<T, LeaseLost> {
        let mut faults = 0;
        loop {
            match read().await {
                Ok(read) => {
                    self.trouble("");
                    return Ok(read);
                }
                Err(fault) if faults == FAULTS => return Err(LeaseLost::Stuck(fault.to_string())),
                Err(fault) => self.report_fault(&fault),
            }
            faults += 1;
            self.report_slow_ticket().await?;
            tokio::time::sleep(RETRY).await;
        }
    }

    /// Finds out whether a manager that has not answered a write still answers reads, and describes that.
    pub(super) async fn why_writes_hang(&self) -> String {
        match self.keeper.reads().await {
            Ok(()) => "the manager answers reads but not writes; still waiting".to_owned(),
            Err(fault) => format!("waiting for the manager, which does not answer: {}", fault.why()),
        }
    }

    /// Reports when ticket writes begin to hang, and when they no longer do; an error once the lease is lost.
    pub(super) async fn report_slow_ticket(&mut self) -> Result<(), LeaseLost> {
        if let Some(lost) = self.keeper.lost() {
            return Err(lost);
        }
        if !self.keeper.is_slow() {
            if self.told.remove(&Told::SlowWrites) {
                self.trouble(&self.progress.halt.clone().map(|open| open.text).unwrap_or_default());
            }
        } else if self.told.insert(Told::SlowWrites) {
            let why = self.why_writes_hang().await;
            self.trouble(&why);
        }
        Ok(())
    }

    /// Reports a trouble if it is new; an empty text reports its end.
    pub(super) fn trouble(&mut self, text: &str) {
        if self.progress.trouble != text {
            self.emit(ChangeEventKind::Trouble { text: text.to_owned() });
        }
    }

    /// Reports a failed call. Its path and the engine's answer name a service by its id, which nobody knows.
    pub(super) fn report_fault(&mut self, fault: &DockerError) {
        let mut text = fault.to_string();
        for step in &self.record.plan.steps {
            if let Some(id) = step.target().id().filter(|id| !id.is_empty()) {
                text = text.replace(id, &step.name);
            }
        }
        self.trouble(&text);
    }

    /// Reports what a gate waits for before a step, if that is new.
    pub(super) fn show_wait(&mut self, unit: usize, wait: Option<GateWait>, tasks: Vec<TaskLine>) {
        let wait = wait.map(Wait::Gate);
        if self.progress.steps[unit].wait != wait {
            self.emit(ChangeEventKind::Tasks { unit, tasks, update: String::new(), wait });
        }
    }

    /// Returns the time by the boot clock.
    pub(super) fn now(&self) -> Duration {
        self.cluster.docker.clock().boottime()
    }

    /// Returns the steps that are taken and have such a state, with their indexes.
    pub(super) fn steps_in(&self, is_meant: fn(StepState) -> bool) -> Vec<(usize, Step)> {
        let steps = self.record.plan.active().filter(|(at, _)| is_meant(self.state_of(*at)));
        steps.map(|(at, step)| (at, step.clone())).collect()
    }

    pub(super) fn state_of(&self, at: usize) -> StepState {
        self.progress.steps.get(at).map_or(StepState::Untouched, |step| step.state)
    }

    /// Returns the name of the target of a step, as a word of a command.
    pub(super) fn name_of(&self, at: usize) -> String {
        quoted(&self.record.plan.steps[at].name)
    }

    pub(super) fn note(&mut self, unit: usize, text: impl Into<Hint>) {
        self.emit(ChangeEventKind::Noted { unit, text: text.into() });
    }

    pub(super) fn fail(&mut self, at: usize, Problem { why, hint }: Problem) {
        self.emit(ChangeEventKind::Failed { unit: at, why, hint });
    }

    /// Records something about a step. The ticket gets the mark with the next write, which is that of the step's new state.
    pub(super) fn add_mark(&mut self, unit: usize, mark: StepMark) {
        self.marks.push((unit, mark));
        self.emit(ChangeEventKind::Marked { unit, mark });
    }

    /// Sets a step's state, in the ticket first.
    pub(super) async fn mark(
        &mut self,
        unit: usize,
        state: StepState,
        post: Option<UpdateIntent>,
    ) -> Result<(), LeaseLost> {
        let is_refused = self.progress.steps.get(unit).is_some_and(|step| step.is_refused_by(state));
        self.write(move |labels| {
            if is_refused {
                labels.add_refused(unit);
            }
            if let Some(letter) = labels.units.get_mut(unit) {
                *letter = state;
            }
            labels.post = post;
        })
        .await?;
        if let Some(post) = post {
            self.emit(ChangeEventKind::Announced { unit, index: post.index });
        }
        self.emit(ChangeEventKind::Unit { unit, state });
        self.log_locally(LoggedEventKind::Unit { unit, state }).await;
        Ok(())
    }

    /// Sets the state of steps that share their fate, in one write.
    pub(super) async fn mark_all(&mut self, units: &[usize], state: StepState) -> Result<(), LeaseLost> {
        let marked = units.to_vec();
        self.write(move |labels| {
            for at in marked {
                if let Some(letter) = labels.units.get_mut(at) {
                    *letter = state;
                }
            }
        })
        .await?;
        for unit in units.iter().copied() {
            self.emit(ChangeEventKind::Unit { unit, state });
            self.log_locally(LoggedEventKind::Unit { unit, state }).await;
        }
        Ok(())
    }

    /// Writes the ticket, and reports when the write hangs.
    pub(super) async fn write(
        &mut self,
        edit: impl FnOnce(&mut TicketContent) + Send + 'static,
    ) -> Result<(), LeaseLost> {
        let keeper = self.keeper.clone();
        let question = self.progress.open_question(&self.record.plan);
        let summary = clean(&self.record.plan.summary());
        let answered = self.progress.answered.clone();
        let pressed = std::mem::take(&mut self.pressed);
        let marks = std::mem::take(&mut self.marks);
        let policies = self.policies.clone();
        let writing = keeper.write(move |labels| {
            labels.set_question(question, summary);
            labels.set_answered(&answered);
            labels.set_policies(&policies);
            for order in pressed {
                labels.add_order(order);
            }
            for (step, mark) in marks {
                labels.add_mark(step, mark);
            }
            edit(labels);
        });
        tokio::pin!(writing);
        let result = loop {
            match tokio::time::timeout(Duration::from_secs(1), &mut writing).await {
                Ok(result) => break result,
                // Only the result of the write itself counts.
                Err(_) => drop(self.report_slow_ticket().await),
            }
        };
        if result.is_ok() {
            self.report_slow_ticket().await?;
        }
        result
    }

    /// Adds an entry to the local log; after the claim a failure is only reported.
    pub(super) async fn log_locally(&mut self, kind: LoggedEventKind) {
        if let Err(error) = append_to_local_log(&self.cluster, &self.record, kind).await {
            self.warn_of_disk(&error.to_string());
        }
    }

    /// Reports once that the local log cannot be written; the change continues without it.
    pub(super) fn warn_of_disk(&mut self, why: &str) {
        tracing::warn!(why, "the journal on disk could not be written");
        if self.told.insert(Told::NoLocalLog) {
            let text = format!("the change continues, but this machine cannot write its local log: {}", clean(why));
            self.emit(ChangeEventKind::Trouble { text });
        }
    }
}

pub(super) async fn append_to_local_log(
    cluster: &Cluster,
    record: &ChangeRecord,
    kind: LoggedEventKind,
) -> Result<(), LocalLogError> {
    let Some(log) = cluster.local_log(&record.plan.swarm) else { return Ok(()) };
    log.append(&LocalEvent::new(cluster.docker.clock().now(), &record.change, &record.plan.group, kind)).await
}
