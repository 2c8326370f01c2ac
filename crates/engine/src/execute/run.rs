//! [`ChangeRun`], the state of a running change. The main loop, the drivers and the gates use it to receive orders,
//! emit events and write the ticket.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use pinnace_core::change::{
    ChangeEvent, ChangeEventKind, ChangeRecord, ChangeRisk, OpenQuestion, OperatorCommand, Progress, Question,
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

/// The pause between attempts of a read that the change depends on. `FAULTS` limits the number of failed attempts.
const RETRY: Duration = Duration::from_millis(500);
const FAULTS: u32 = 240;

/// A step of the running change, and whether it is being applied or rolled back.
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

/// Something that the operator, or a member's command, has been told and should not be told again.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Told {
    SlowWrites,
    NoLocalLog,
    OtherEdits { step: usize },
    MayWait { step: usize, members: usize },
}

/// The state of the change watch, which checks the group's services for harm at the end of a change.
#[derive(Default)]
pub(super) struct WatchMemory {
    /// The background task that reads logs in advance, while the change waits to see whether its new tasks stay up.
    /// Dropping the change aborts the task.
    pub ahead: JoinSet<Option<World>>,
    /// The states of the steps when the services were last checked for harm. The check is repeated only if a state has
    /// changed since.
    pub watched_states: Vec<StepState>,
    /// When steps were marked as failed because the change had harmed a service. `None` if that has not happened.
    pub harm_found: Option<Time>,
    /// True if a check for harm was ended before it had judged every service.
    pub is_cut_short: bool,
}

pub(crate) struct ChangeRun {
    pub(super) cluster: Cluster,
    pub(super) record: Arc<ChangeRecord>,
    pub(super) options: ExecuteOptions,
    pub(super) keeper: TicketWriter,
    pub(super) orders: mpsc::UnboundedReceiver<SentCommand>,
    pub(super) progress: Progress,
    /// When the change was first started and stored in the journal. If this process took the change over, that was
    /// before this process began to run it.
    pub(super) claimed: Time,
    pub(super) watch: WatchMemory,
    pub(super) doubt: Option<UpdateIntent>,
    /// The temporary update policies that may still be in service specs. Every ticket write stores the list, so that
    /// any process can restore the original policies.
    pub(super) policies: Vec<TemporaryPolicy>,
    /// True if the operator acknowledged the risks of a takeover, such as losing Docker's copy of the previous spec.
    pub(super) is_acknowledged: bool,
    /// The commands, such as stop or roll back, that came from an operator or a signal. Commands that the executor gave
    /// itself are not included.
    pub(super) obeyed: BTreeSet<OperatorCommand>,
    pub(super) told: BTreeSet<Told>,
    pub(super) crashed: CrashedSteps,
    /// When the rollback first waited for a starting task, to avoid interrupting that task. The time is from the boot
    /// clock, and is used to limit the total wait.
    pub(super) sparing_since: Option<Duration>,
    /// True once no more operator commands can arrive, so that a question would never be answered.
    pub(super) is_unattended: bool,
    /// True once a signal or a closed terminal has told this process to exit.
    pub(super) is_signalled: bool,
    /// The operator's commands that have not been stored in the change's ticket yet.
    pressed: Vec<OperatorCommandEntry>,
    /// The observations about steps, each with the step's index, that have not been stored in the change's ticket yet.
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
            is_signalled: false,
            pressed: Vec::new(),
            marks: Vec::new(),
            events,
            log: Vec::new(),
        }
    }

    /// Applies an operator's command, such as stop or roll back. The next ticket write stores the command, along with
    /// the operator or signal that gave it.
    pub(super) fn obey(&mut self, order: SentCommand) {
        let by = order.signal.map_or_else(|| clean(&self.options.by), str::to_owned);
        self.is_unattended |= order.is_last;
        self.is_signalled |= order.signal.is_some();
        self.obeyed.insert(order.command);
        let (at, order) = (self.cluster.docker.clock().now(), order.command);
        self.pressed.push(OperatorCommandEntry { at, order: order.code().to_owned(), by });
        // The end of the watch decides nothing about the steps, so it must not replace an order that does.
        if order != OperatorCommand::EndWatch {
            self.emit(ChangeEventKind::Ordered { order });
        }
    }

    /// Applies an event to the change's progress, logs the event, and sends it to the front end.
    pub(super) fn emit(&mut self, kind: ChangeEventKind) {
        let event = ChangeEvent { index: self.log.len() as u64, at: self.cluster.docker.clock().now(), kind };
        self.progress.apply(&event);
        log_event(&self.record, &event.kind);
        if event.kind.is_kept() {
            self.log.push(event.clone());
        }
        let _ = self.events.send(event);
    }

    /// Stores the current question for the operator in the change's ticket, so that other processes can show it. Writes
    /// nothing if the ticket is up to date.
    pub(super) async fn write_question(&mut self) -> Result<(), LeaseLost> {
        if self.keeper.stored().question() == self.progress.open_question(&self.record.plan) {
            return Ok(());
        }
        self.write(|_| ()).await
    }

    /// Stops the change before the step `at`, and shows `text` as the reason. If the operator chooses to continue, the
    /// risk in `concern` counts as accepted.
    pub(super) fn stop_for(&mut self, at: usize, concern: Option<ChangeRisk>, text: String) {
        let open = OpenQuestion::new(Question::Stopped, concern, &text);
        self.note(at, text);
        self.halt(open, OperatorCommand::Stop);
    }

    pub(super) fn halt(&mut self, open: OpenQuestion, order: OperatorCommand) {
        self.trouble(&open.text);
        self.emit(ChangeEventKind::Halted { open });
        self.emit(ChangeEventKind::Ordered { order });
    }

    /// Applies all operator commands that have arrived, without waiting for more.
    pub(super) fn take_orders(&mut self) {
        while let Ok(order) = self.orders.try_recv() {
            self.obey(order);
        }
        self.keeper.set_only_watched(self.policies.is_empty() && self.progress.is_only_watched(&self.record.plan));
    }

    /// Sleeps for `pause` while a step waits to start. Returns true if the step must no longer start, because of an
    /// operator's command or because the change is being rolled back.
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

    /// Retries a read that the change cannot continue without, and reports each error. Gives up after about two
    /// minutes.
    pub(super) async fn retry_read<T, F: Future<Output = Result<T, DockerError>>>(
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

    /// Describes a hanging write for the operator, after testing whether the manager still answers reads.
    pub(super) async fn why_writes_hang(&self) -> String {
        match self.keeper.reads().await {
            Ok(()) => "the manager answers reads but not writes; still waiting".to_owned(),
            Err(fault) => format!("waiting for the manager, which does not answer: {}", fault.why()),
        }
    }

    /// Tells the operator when writes to the journal start or stop hanging. Returns an error once this process no
    /// longer owns the change.
    pub(super) async fn report_slow_ticket(&mut self) -> Result<(), LeaseLost> {
        if let Some(lost) = self.keeper.lost() {
            return Err(lost);
        }
        if !self.keeper.is_slow() {
            if self.told.remove(&Told::SlowWrites) {
                self.trouble(&self.progress.halt.clone().map_or_default(|open| open.text));
            }
        } else if self.told.insert(Told::SlowWrites) {
            let why = self.why_writes_hang().await;
            self.trouble(&why);
        }
        Ok(())
    }

    /// Shows a temporary problem to the operator, unless it is already shown. An empty `text` clears the problem.
    pub(super) fn trouble(&mut self, text: &str) {
        if self.progress.trouble != text {
            self.emit(ChangeEventKind::Trouble { text: text.to_owned() });
        }
    }

    /// Shows a failed Docker call to the operator, with service and node ids replaced by names.
    pub(super) fn report_fault(&mut self, fault: &DockerError) {
        let mut text = fault.to_string();
        for step in &self.record.plan.steps {
            if let Some(id) = step.target().id().filter(|id| !id.is_empty()) {
                text = text.replace(id, &step.name);
            }
        }
        self.trouble(&text);
    }

    /// Reports the condition that the step with index `unit` is waiting for before it can start. `None` means that the
    /// wait is over. Reports nothing if the condition is unchanged.
    pub(super) fn show_wait(&mut self, unit: usize, wait: Option<GateWait>, tasks: Vec<TaskLine>) {
        let wait = wait.map(Wait::Gate);
        if self.progress.steps[unit].wait != wait {
            self.emit(ChangeEventKind::Tasks { unit, tasks, update: String::new(), wait });
        }
    }

    /// Returns the boot-clock time, which is monotonic and keeps counting while the machine is suspended.
    pub(super) fn now(&self) -> Duration {
        self.cluster.docker.clock().boottime()
    }

    /// Returns the active steps whose state matches `is_meant`, with their indexes in the plan.
    pub(super) fn steps_in(&self, is_meant: fn(StepState) -> bool) -> Vec<(usize, Step)> {
        let steps = self.record.plan.active().filter(|(at, _)| is_meant(self.state_of(*at)));
        steps.map(|(at, step)| (at, step.clone())).collect()
    }

    pub(super) fn state_of(&self, at: usize) -> StepState {
        self.progress.steps.get(at).map_or(StepState::Untouched, |step| step.state)
    }

    /// Returns the name of a step's service or node, quoted for use in a shell command.
    pub(super) fn name_of(&self, at: usize) -> String {
        quoted(&self.record.plan.steps[at].name)
    }

    pub(super) fn note(&mut self, unit: usize, text: impl Into<Hint>) {
        self.emit(ChangeEventKind::Noted { unit, text: text.into() });
    }

    pub(super) fn fail(&mut self, at: usize, Problem { why, hint, obstacle }: Problem) {
        self.emit(ChangeEventKind::Failed { unit: at, why, hint, obstacle });
    }

    /// Records an observation about a step, such as that its new tasks stayed up. The next ticket write stores the
    /// observation, together with the step's new state.
    pub(super) fn add_mark(&mut self, unit: usize, mark: StepMark) {
        self.marks.push((unit, mark));
        self.emit(ChangeEventKind::Marked { unit, mark });
    }

    /// Writes a step's state to the change's ticket, then reports the state. `post` is the update request that is about
    /// to be sent, which the ticket must list first. `None` means that no request is pending.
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

    /// Writes a step's next update request to the ticket, without reporting the step's state a second time.
    pub(super) async fn announce_again(&mut self, post: UpdateIntent) -> Result<(), LeaseLost> {
        self.write(move |labels| labels.post = Some(post)).await?;
        self.emit(ChangeEventKind::Announced { unit: post.unit, index: post.index });
        Ok(())
    }

    /// Sets the state of several steps in a single ticket write.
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

    /// Applies `edit` to the change's ticket and writes the ticket. The write also stores any new operator commands,
    /// observations about steps, and the open question. Tells the operator if the write hangs.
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
                // Ignore errors here: only the result of the write itself counts.
                Err(_) => drop(self.report_slow_ticket().await),
            }
        };
        if result.is_ok() {
            self.report_slow_ticket().await?;
        }
        result
    }

    /// Appends an entry to the local log. A failure is only a warning, because the change has already been claimed.
    pub(super) async fn log_locally(&mut self, kind: LoggedEventKind) {
        if let Err(error) = append_to_local_log(&self.cluster, &self.record, kind).await {
            self.warn_of_disk(&error.to_string());
        }
    }

    /// Warns the operator, once, that the local log cannot be written. The change continues without the log.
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
