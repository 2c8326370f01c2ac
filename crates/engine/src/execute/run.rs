//! The main loop of a change: decide the next step, make it, apply its events.

use std::time::Duration;

use tokio::sync::mpsc;

use super::event_log::log_event;
use super::lease::{LeaseLost, SlotWriter};
use super::{ChangeChannels, ExecuteOptions};
use crate::cluster::Cluster;
use crate::journal::LocalLogError;
use pinnace_core::change::{
    ChangeEvent, ChangeEventKind, Decision, OperatorCommand, Progress, Question, SentCommand, WAITS, next,
};
use pinnace_core::journal::local_log::{LocalEvent, LoggedEventKind};
use pinnace_core::journal::{ChangeState, Direction, OperatorCommandEntry, StepState, TemporaryPolicy, UpdateIntent};
use pinnace_core::plan::{ChangeRecord, Inverse, Step};
use pinnace_core::text::problem::Problem;
use pinnace_core::text::sanitize::clean;

/// The time limit for pruning the journal after a change; the next change prunes the rest.
const PRUNING: Duration = Duration::from_secs(10);

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RunOutcome {
    /// The change has ended in this terminal state.
    Ended(ChangeState),
    /// The change was detached before its end; any operator can take it over.
    Detached,
    /// Another owner has the change, or its slot was removed; the text says which.
    Lost(String),
    /// The swarm accepts no writes, so the change stays unfinished; the text is the last error.
    Unfinished(String),
}

#[expect(clippy::struct_excessive_bools, reason = "independent facts, in every combination")]
pub struct ChangeRun {
    pub(super) cluster: Cluster,
    pub(super) record: ChangeRecord,
    pub(super) options: ExecuteOptions,
    pub(super) keeper: SlotWriter,
    /// Our random owner name in the slot.
    owner: String,
    pub(super) orders: mpsc::UnboundedReceiver<SentCommand>,
    pub(super) progress: Progress,
    pub(super) doubt: Option<UpdateIntent>,
    /// The update policies that may stand in for the services' own; each write of the slot names them.
    pub(super) policies: Vec<TemporaryPolicy>,
    /// Set if the operator of a takeover accepts what it costs.
    pub(super) is_acknowledged: bool,
    /// Set once an operator has ordered to keep everything as it is.
    pub(super) is_kept_by_order: bool,
    /// The summary line for the slot.
    pub(super) sum: String,
    /// What the operator was asked about and continued with, as texts.
    pub(super) answered: Vec<String>,
    /// The step to take before the one that is next in the plan, because roles have moved.
    pub(super) instead: Option<usize>,
    /// The job that the slot names.
    pub(super) job: Option<String>,
    /// Set once the nodes have the images that are pulled first.
    pub(super) has_pulled: bool,
    /// The trouble reported about hanging slot writes, while it lasts.
    slow: Option<String>,
    log_failed: bool,
    /// Set once nobody will answer a question any more.
    pub(super) is_unattended: bool,
    /// The orders that the slot does not name yet.
    pressed: Vec<OperatorCommandEntry>,
    events: mpsc::UnboundedSender<ChangeEvent>,
    log: Vec<ChangeEvent>,
}

impl ChangeRun {
    pub(super) fn new(
        cluster: Cluster,
        record: ChangeRecord,
        options: ExecuteOptions,
        keeper: SlotWriter,
        owner: String,
        ChangeChannels { orders, events }: ChangeChannels,
        progress: Progress,
    ) -> Self {
        let sum = clean(&record.plan.summary());
        Self {
            cluster,
            record,
            options,
            keeper,
            owner,
            orders,
            progress,
            doubt: None,
            policies: Vec::new(),
            is_acknowledged: false,
            is_kept_by_order: false,
            sum,
            answered: Vec::new(),
            instead: None,
            job: None,
            has_pulled: false,
            slow: None,
            log_failed: false,
            is_unattended: false,
            pressed: Vec::new(),
            events,
            log: Vec::new(),
        }
    }

    /// Applies an order, and names it in the slot with the next write: by the operator, or by the signal that caused it.
    pub(super) fn obey(&mut self, order: SentCommand) {
        let by = order.signal.map_or_else(|| clean(&self.options.by), str::to_owned);
        self.is_unattended |= order.is_last;
        self.is_kept_by_order |= order.command == OperatorCommand::KeepAsIs;
        let (at, order) = (self.cluster.docker.clock().now(), order.command);
        self.pressed.push(OperatorCommandEntry { at, order: order.label().to_owned(), by });
        self.emit(ChangeEventKind::Ordered { order });
    }

    /// Applies an event to the progress and sends it; the log keeps all events but observations and announcements.
    pub(super) fn emit(&mut self, kind: ChangeEventKind) {
        let event = ChangeEvent { index: self.log.len() as u64, at: self.cluster.docker.clock().now(), kind };
        self.progress.apply(&event);
        log_event(&self.record, &event.kind);
        if !matches!(
            event.kind,
            ChangeEventKind::Announced { .. }
                | ChangeEventKind::Tasks { .. }
                | ChangeEventKind::Logged { .. }
                | ChangeEventKind::Compared { .. }
        ) {
            self.log.push(event.clone());
        }
        let _ = self.events.send(event);
    }

    /// Waits until the record can be read, and writes it again if it is missing.
    ///
    /// Without its record nobody could take the change over, so the first step has to wait for it.
    pub(super) async fn record_is_there(&mut self) -> Result<(), LeaseLost> {
        loop {
            match self.cluster.journal.record(&self.record.change).await {
                Ok(Some(_)) => return Ok(()),
                Ok(None) => drop(self.cluster.journal.put_record(&self.record).await),
                Err(_) => {}
            }
            tokio::time::sleep(Duration::from_millis(300)).await;
            self.report_slow_slot().await?;
        }
    }

    /// Runs until the end, a detachment or the loss of the lease.
    pub(super) async fn carry_on(mut self) -> RunOutcome {
        loop {
            self.take_orders();
            let step = next(&self.record.plan, &self.progress, self.options.mode);
            let done = match step {
                // The result of a POST in doubt decides the outcome.
                Decision::End(_) | Decision::EndKeeping(_) if self.doubt.is_some() => {
                    self.settle_doubt().await.map(drop)
                }
                Decision::End(_) | Decision::EndKeeping(_) if !self.policies.is_empty() => {
                    self.restore_or_detach().await
                }
                Decision::Forward(unit) => self.take_step(unit, Direction::Forward).await,
                Decision::RollBack(unit) => self.take_step(unit, Direction::Back).await,
                Decision::Ask(question) => self.ask(question).await,
                Decision::End(state) => match self.end(state, &[]).await {
                    Ok(()) => return RunOutcome::Ended(state),
                    Err(lost) => Err(lost),
                },
                Decision::EndKeeping(kept) => match self.end(ChangeState::Partial, &kept).await {
                    Ok(()) => return RunOutcome::Ended(ChangeState::Partial),
                    Err(lost) => Err(lost),
                },
                Decision::Detach => return self.detach().await,
            };
            if let Err(lost) = done {
                return self.lease_lost(lost);
            }
        }
    }

    /// Restores the update policies; if that would do harm, the change is left for an operator to decide.
    async fn restore_or_detach(&mut self) -> Result<(), LeaseLost> {
        if let Some(text) = self.restore_all_policies().await? {
            self.sum = clean(&format!("{WAITS}{text}"));
            self.trouble(&text);
            self.emit(ChangeEventKind::Ordered { order: OperatorCommand::Detach });
        } else {
            // Nothing restores one that is of no step.
            self.policies.clear();
        }
        Ok(())
    }

    /// Asks a question; the slot shows it too, for consoles elsewhere.
    async fn ask(&mut self, question: Question) -> Result<(), LeaseLost> {
        self.emit(ChangeEventKind::Asked { question });
        self.write_question().await?;
        self.wait_for_an_order().await
    }

    /// Updates the slot's summary: the open question, or else the plan. Writes only if it has changed.
    pub(super) async fn write_question(&mut self) -> Result<(), LeaseLost> {
        let plan = &self.record.plan;
        let asked = self.progress.asking.as_ref().map(|question| match question {
            Question::Stopped if !self.progress.trouble.is_empty() => format!("{WAITS}{}", self.progress.trouble),
            question => question.describe(plan),
        });
        let sum = clean(&asked.unwrap_or_else(|| plan.summary()));
        if std::mem::replace(&mut self.sum, sum.clone()) == sum { Ok(()) } else { self.write(|_| ()).await }
    }

    pub(super) fn lease_lost(&mut self, lost: LeaseLost) -> RunOutcome {
        match lost {
            LeaseLost::TakenOver(why) => {
                self.emit(ChangeEventKind::Lost { why: why.clone() });
                RunOutcome::Lost(why)
            }
            LeaseLost::Stuck(why) => {
                self.emit(ChangeEventKind::Trouble {
                    text: format!("no write was answered ({why}); the change stays unfinished"),
                });
                RunOutcome::Unfinished(why)
            }
        }
    }

    /// Applies the orders received so far.
    pub(super) fn take_orders(&mut self) {
        while let Ok(order) = self.orders.try_recv() {
            self.obey(order);
        }
    }

    /// Waits for an order while the keeper sends heartbeats. If the console is gone and cannot answer, the change is
    /// detached.
    async fn wait_for_an_order(&mut self) -> Result<(), LeaseLost> {
        while !self.is_unattended {
            match tokio::time::timeout(Duration::from_secs(1), self.orders.recv()).await {
                Ok(Some(order)) => {
                    self.obey(order);
                    return Ok(());
                }
                Ok(None) => break,
                Err(_) => self.report_slow_slot().await?,
            }
        }
        self.emit(ChangeEventKind::Ordered { order: OperatorCommand::Detach });
        Ok(())
    }

    /// Finds out whether a manager that has not answered a write still answers reads, and describes that.
    pub(super) async fn why_writes_hang(&self) -> String {
        match self.keeper.reads().await {
            Ok(()) => "the manager answers reads but no writes; waiting for it".to_owned(),
            Err(fault) => format!("the manager does not answer; waiting for it: {}", fault.why()),
        }
    }

    /// Reports when slot writes begin to hang, and when they no longer do; an error once the lease is lost.
    pub(super) async fn report_slow_slot(&mut self) -> Result<(), LeaseLost> {
        if let Some(lost) = self.keeper.lost() {
            return Err(lost);
        }
        let told = self.slow.is_some();
        if self.keeper.is_slow() && !told {
            let why = self.why_writes_hang().await;
            self.emit(ChangeEventKind::Trouble { text: why.clone() });
            self.slow = Some(why);
        } else if told && !self.keeper.is_slow() {
            let told = self.slow.take();
            if told.is_some_and(|told| told == self.progress.trouble) {
                self.emit(ChangeEventKind::Trouble { text: String::new() });
            }
        }
        Ok(())
    }

    /// Reports a trouble if it is new; an empty text reports its end.
    pub(super) fn trouble(&mut self, text: &str) {
        // Calls name a service by its id, which nobody knows.
        let named = self.record.plan.steps.iter().filter_map(|step| Some((step.target().id()?, &step.name)));
        let text =
            named.filter(|(id, _)| !id.is_empty()).fold(text.to_owned(), |text, (id, name)| text.replace(id, name));
        if self.progress.trouble != text {
            self.emit(ChangeEventKind::Trouble { text });
        }
    }

    pub(super) fn state_of(&self, at: usize) -> StepState {
        self.progress.steps.get(at).map_or(StepState::Untouched, |step| step.state)
    }

    pub(super) fn note(&mut self, unit: usize, text: String) {
        self.emit(ChangeEventKind::Noted { unit, text });
    }

    /// Reports why a step failed.
    pub(super) fn fail(&mut self, at: usize, Problem { why, hint }: Problem) {
        self.emit(ChangeEventKind::Failed { unit: at, why, hint });
    }

    /// Sets a step's state, in the slot first.
    pub(super) async fn mark(
        &mut self,
        unit: usize,
        state: StepState,
        post: Option<UpdateIntent>,
    ) -> Result<(), LeaseLost> {
        self.write(move |labels| {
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
        let is_marked = move |(at, _): &(usize, &mut StepState)| marked.contains(at);
        self.write(move |labels| {
            labels.units.iter_mut().enumerate().filter(is_marked).for_each(|(_, letter)| *letter = state);
        })
        .await?;
        for unit in units.iter().copied() {
            self.emit(ChangeEventKind::Unit { unit, state });
            self.log_locally(LoggedEventKind::Unit { unit, state }).await;
        }
        Ok(())
    }

    /// Writes the slot, and reports when the write hangs.
    pub(super) async fn write(
        &mut self,
        edit: impl FnOnce(&mut pinnace_core::journal::SlotContent) + Send + 'static,
    ) -> Result<(), LeaseLost> {
        let (keeper, sum, pressed) = (self.keeper.clone(), self.sum.clone(), std::mem::take(&mut self.pressed));
        let policies = self.policies.clone();
        let writing = keeper.write(move |labels| {
            labels.sum = sum;
            labels.set_policies(&policies);
            for order in pressed {
                labels.add_order(order);
            }
            edit(labels);
        });
        tokio::pin!(writing);
        let result = loop {
            match tokio::time::timeout(Duration::from_secs(1), &mut writing).await {
                Ok(result) => break result,
                // Only the result of the write itself counts.
                Err(_) => drop(self.report_slow_slot().await),
            }
        };
        if result.is_ok() {
            self.report_slow_slot().await?;
        }
        result
    }

    /// Adds an entry to the local log; after the claim a failure is only reported.
    async fn log_locally(&mut self, kind: LoggedEventKind) {
        if let Err(error) = append_to_local_log(&self.cluster, &self.record, kind).await {
            self.warn_of_disk(&error.to_string());
        }
    }

    /// Reports once that the local log cannot be written; the change continues without it.
    pub(super) fn warn_of_disk(&mut self, why: &str) {
        tracing::warn!(why, "the journal on disk could not be written");
        if !std::mem::replace(&mut self.log_failed, true) {
            let text = format!("the change continues, but this machine cannot write its local log: {}", clean(why));
            self.emit(ChangeEventKind::Trouble { text });
        }
    }

    /// Ends the change. One slot write stores the outcome and releases the lease; local log, event log and pruning
    /// are best effort. `kept` are the steps that an automatic rollback left as they are.
    async fn end(&mut self, state: ChangeState, kept: &[usize]) -> Result<(), LeaseLost> {
        self.clear_helpers(false).await?;
        let mut plan = self.record.plan.clone();
        if state == ChangeState::Partial {
            // The others are as they were before the change.
            let mut at = 0..;
            plan.steps.retain(|_| at.next().is_some_and(|at| self.progress.carries(at)));
        }
        let mut sum = format!("{}: {}", state.label(), plan.summary());
        for unit in kept {
            let Some(Inverse::OnOrder(why)) = self.record.plan.steps.get(*unit).map(Step::inverse) else { continue };
            let why = format!("not rolled back, because {why}");
            if !sum.contains(&why) {
                sum = format!("{sum}; {why}");
            }
            self.note(*unit, why);
        }
        let text = sum.clone();
        self.write(move |labels| {
            labels.state = state;
            labels.post = None;
            labels.sum = sum;
        })
        .await?;
        self.emit(ChangeEventKind::Ended { state, text });
        self.log_locally(LoggedEventKind::End { state }).await;
        let _ = self.cluster.journal.put_log(&self.record.change, &self.owner, &self.log).await;
        let _ = tokio::time::timeout(PRUNING, self.cluster.journal.prune()).await;
        Ok(())
    }

    async fn detach(mut self) -> RunOutcome {
        if let Err(lost) = self.settle_doubt().await {
            return self.lease_lost(lost);
        }
        let written = self
            .write(|labels| {
                labels.state = ChangeState::Detached;
                labels.owner = String::new();
                labels.home = String::new();
            })
            .await;
        match written {
            Ok(()) => {
                let _ = self.cluster.journal.put_log(&self.record.change, &self.owner, &self.log).await;
                RunOutcome::Detached
            }
            Err(lost) => self.lease_lost(lost),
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
