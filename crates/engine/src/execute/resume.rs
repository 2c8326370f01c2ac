//! Takes over an unfinished change from an owner that has stopped or detached.
//!
//! [`unfinished`] reads the change and checks that its owner is gone, and [`begin`] claims the ticket. [`make_way`]
//! uses a takeover to end a held canary that blocks a new change.

use std::time::Duration;

use pinnace_core::admission::Takeover;
use pinnace_core::change::{
    ChangeEventKind, ChangeRecord, ChangeState, ExecutionPolicy, OnFailure, OperatorCommand, PolicyChoice, Progress,
    StepMark,
};
use pinnace_core::journal::operator_after_takeover;
use pinnace_core::journal::{ChangeTicket, OperatorCommandEntry, TAKEOVER};
use pinnace_core::plan::{Direction, EndedHold, Plan, StepState};
use pinnace_core::text::command::Command;
use pinnace_core::text::hint::Hint;
use pinnace_core::text::problem::Problem;
use pinnace_core::text::sanitize::clean;
use tokio::sync::mpsc;

use super::concurrent_checks::absent_nodes;
use super::gates::Gates;
use super::jobs::HelperJobs;
use super::lease::{LeaseLost, TicketWriter};
use super::run::ChangeRun;
use super::start::{may_update, reached_nodes, refuse_if_stale};
use super::{ChangeChannels, ExecuteOptions, RunOutcome, StartRefusal};
use crate::cluster::Cluster;
use crate::docker::DockerError;
use crate::journal::Liveness;

/// How long the rollback of a paused canary may wait before it counts as stuck. The limit is short because a new change
/// is waiting.
const HOLD_PATIENCE: Duration = Duration::from_secs(10);
/// An unfinished change that no process is applying. `order` is what the process that takes it over will do, such as
/// continue or roll back.
#[derive(Clone, Debug)]
pub(super) struct Unfinished {
    ticket: ChangeTicket,
    record: ChangeRecord,
    pub order: OperatorCommand,
}

impl Unfinished {
    /// Returns the indexes of the steps in which a database member failed, and about which no operator has been asked
    /// yet. Continuing the change must not skip these steps. Empty unless `order` is to continue.
    pub(super) fn unanswered_failures(&self) -> Vec<usize> {
        if self.order == OperatorCommand::Continue {
            self.ticket.unanswered_failures(&self.record.plan)
        } else {
            Vec::new()
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TakeoverRefusal {
    /// The change's ticket is no longer in the journal.
    Gone,
    /// The change's record is missing, so its plan is unknown.
    NoRecord,
    /// The named operator is still applying the change.
    OwnerAlive(String),
    Fault(DockerError),
}

impl TakeoverRefusal {
    pub fn problem(&self, change: &str) -> Problem {
        let (why, hint) = match self {
            Self::Fault(fault) => return Problem::new(fault.to_string(), fault.hint()),
            Self::Gone => ("is no longer in the journal".to_owned(), Hint::changes()),
            Self::NoRecord => (
                "has no record in the journal, so its plan is unknown".to_owned(),
                Command::CheckJournal.shows("how to restore the record or end the change"),
            ),
            Self::OwnerAlive(by) => (
                format!("is still running: {by} is applying it"),
                "watch the change in the console, or stop it in the terminal where it runs".into(),
            ),
        };
        Problem::new(format!("change {change} {why}"), hint)
    }
}

/// Reads a change from the journal, and checks that its owner is no longer active. The copy in the `World` cannot be
/// used, because its texts are sanitized for display.
///
/// The takeover is based on the ticket version read here. If the owner wakes up later, the takeover's write fails.
pub(super) async fn unfinished(
    cluster: &Cluster,
    takeover: &Takeover,
    is_silent: impl Fn(&ChangeTicket) -> bool,
) -> Result<Unfinished, TakeoverRefusal> {
    let journal = &cluster.journal;
    let tickets = journal.tickets().await.map_err(TakeoverRefusal::Fault)?;
    let mut ticket =
        tickets.into_iter().find(|ticket| ticket.change == takeover.change).ok_or(TakeoverRefusal::Gone)?;
    let record =
        journal.record(&ticket.change).await.map_err(TakeoverRefusal::Fault)?.ok_or(TakeoverRefusal::NoRecord)?;
    if !is_silent(&ticket)
        && ticket.held_unit().is_none()
        && journal.liveness(&mut ticket).await.map_err(TakeoverRefusal::Fault)? == Liveness::Alive
    {
        return Err(TakeoverRefusal::OwnerAlive(ticket.labels.by));
    }
    Ok(Unfinished { ticket, record, order: takeover.order })
}

/// Takes over a change by writing a new owner into its ticket. The previous owner's next ticket write then fails.
pub(super) async fn begin(
    cluster: Cluster,
    Unfinished { ticket, record, order }: Unfinished,
    reason: &str,
    mut options: ExecuteOptions,
    control: ChangeChannels,
) -> Result<ChangeRun, StartRefusal> {
    if ticket.labels.state.is_terminal() {
        return Err(StartRefusal::Stale { moved: format!("the change has ended: {}", ticket.labels.state.label()) });
    }
    let Some(earlier) = ticket.resumable_policy(&record) else {
        return Err(StartRefusal::Newer { change: ticket.name() });
    };
    if !ticket.is_described_by(&record) {
        return Err(StartRefusal::Misplaced { change: ticket.name() });
    }
    // The stored policy applies only when continuing: a long settle time must not delay a rollback.
    let mut policy = earlier;
    if order == OperatorCommand::Continue {
        policy = options.chosen.or(earlier);
        // The console keeps the times from its settings, because it displays those and offers no way to choose others.
        let without_times = PolicyChoice { settle_seconds: None, stuck_seconds: None, ..policy };
        let inherited = if options.mode.asks { without_times } else { policy };
        options = options.with(inherited);
    }
    let overriding = (record.policy() != Some(policy)).then_some(policy);
    // Keeping the services as they are needs no permission to update them.
    if !matches!(order, OperatorCommand::KeepAsIs | OperatorCommand::Detach) {
        may_update(&cluster, &record.plan).await?;
    }
    let nodes = reached_nodes(&cluster).await?;
    let keeper = TicketWriter::start(
        cluster.journal.clone(),
        ChangeTicket { v: record.v, ..ticket.clone() },
        cluster.docker.clock().boottime(),
    );
    let owner = cluster.docker.process().new_owner();
    let by = operator_after_takeover(&options.by, &ticket.labels.by);
    let takeover =
        OperatorCommandEntry { at: cluster.docker.clock().now(), order: TAKEOVER.to_owned(), by: clean(&options.by) };
    let (why, home) = (clean(reason), cluster.docker.process().identity());
    let taken = keeper
        .write(move |labels| {
            labels.owner = owner;
            labels.state = ChangeState::Running;
            labels.by = by;
            if !why.is_empty() {
                let first = std::mem::take(&mut labels.why);
                labels.why = if first.is_empty() { why } else { format!("{first}; resumed: {why}") };
            }
            labels.home = home;
            labels.add_order(takeover);
            labels.set_execution(overriding);
        })
        .await;
    taken.map_err(|lost| match lost {
        LeaseLost::TakenOver(why) => StartRefusal::Stale { moved: why },
        LeaseLost::Stuck(why) => StartRefusal::Unknown { why },
    })?;
    let mut progress = Progress::of_ticket(&ticket, record.plan.steps.len());
    progress.halt = ticket.labels.halt(&record.plan);
    progress.answered = ticket.labels.answered();
    progress.answered.extend(absent_nodes(&record.plan, &nodes));
    let begun = ChangeEventKind::Begun {
        seq: ticket.seq,
        by: options.by.clone(),
        units: progress.letters(),
        post: ticket.labels.post.map(|post| post.to_string()),
    };
    let mut run = ChangeRun::new(cluster, record, options, keeper, control, progress);
    run.claimed = ticket.created.unwrap_or(run.claimed);
    run.doubt = ticket.labels.post;
    run.policies = ticket.labels.policies();
    run.emit(begun);
    for unit in 0..run.progress.steps.len() {
        for mark in run.progress.steps[unit].marks.clone() {
            run.emit(ChangeEventKind::Marked { unit, mark });
        }
    }
    if let Some(post) = ticket.labels.post {
        run.emit(ChangeEventKind::Announced { unit: post.unit, index: post.index });
    }
    run.remove_jobs(HelperJobs::ExceptBackups).await;
    if let Err(LeaseLost::TakenOver(why) | LeaseLost::Stuck(why)) = Gates::take_over(&mut run, &ticket).await {
        return Err(StartRefusal::Unknown { why });
    }
    Ok(run)
}

/// Makes way for `plan` by ending an earlier change that is paused after its canary, if there is one. A stale plan is
/// refused before the earlier change is touched.
pub(super) async fn make_way(
    cluster: &Cluster,
    plan: &Plan,
    options: &ExecuteOptions,
    control: &ChangeChannels,
) -> Result<(), StartRefusal> {
    let Some(hold) = &plan.ends_hold else { return Ok(()) };
    reached_nodes(cluster).await?;
    refuse_if_stale(cluster, plan).await?;
    let tell = |text| {
        let (at, kind) = (cluster.docker.clock().now(), ChangeEventKind::Trouble { text });
        drop(control.events.send(pinnace_core::change::ChangeEvent { index: 0, at, kind }));
    };
    tell(format!("pinnace must first {}", hold.describe()));
    Box::pin(end_hold(cluster, hold, options)).await?;
    tell(String::new());
    Ok(())
}

/// Ends a change that is paused after its canary, so that another change can begin. The canary is rolled back, and the
/// other steps stay as they are.
async fn end_hold(cluster: &Cluster, hold: &EndedHold, options: &ExecuteOptions) -> Result<(), StartRefusal> {
    let tickets = cluster.journal.tickets().await.map_err(StartRefusal::Fault)?;
    let Some(ticket) =
        tickets.into_iter().find(|ticket| ticket.change == hold.change && !ticket.labels.state.is_terminal())
    else {
        return Ok(());
    };
    let name = ticket.name();
    let stale = |what: &str| StartRefusal::Stale { moved: format!("the held change {name} {what}") };
    let unit = ticket.held_unit().ok_or_else(|| stale("has been continued"))?;
    let record = cluster
        .journal
        .record(&ticket.change)
        .await
        .map_err(StartRefusal::Fault)?
        .ok_or_else(|| stale("has no record"))?;
    let mode = ExecutionPolicy { on_failure: OnFailure::Stop, step: false, asks: false };
    let options =
        ExecuteOptions { mode, settle: Duration::ZERO, stuck: HOLD_PATIENCE.min(options.stuck), ..options.clone() };
    let ((_orders, orders), (events, _)) = (mpsc::unbounded_channel(), mpsc::unbounded_channel());
    let unfinished = Unfinished { ticket, record, order: OperatorCommand::RollBack };
    let mut run = begin(
        cluster.clone(),
        unfinished,
        "for another change of the group",
        options,
        ChangeChannels { orders, events },
    )
    .await?;
    if run.progress.order.is_none() {
        run.emit(ChangeEventKind::Withdrawn);
        run.progress.ordered_back = true;
        if let Err(LeaseLost::TakenOver(why) | LeaseLost::Stuck(why)) = run.take_step(unit, Direction::Back).await {
            return Err(stale(&format!("did not end: {why}")));
        }
    }
    run.obey(OperatorCommand::KeepAsIs.into());
    match Box::pin(run.carry_on()).await {
        Ok(RunOutcome::Ended(_)) => Ok(()),
        _ => Err(stale(&format!(
            "did not end: {} shows why",
            Command::Resume(run.record.plan.change_name(), Vec::new())
        ))),
    }
}

impl ChangeRun {
    /// Carries out the operator's command, such as continue or roll back, after this process has taken over a change.
    /// The `unanswered` steps failed without an operator being asked, and are reported as failed again.
    pub(super) async fn resume_with(&mut self, order: OperatorCommand, unanswered: &[usize]) -> Result<(), LeaseLost> {
        if self.progress.order.is_some() && order != OperatorCommand::RollBack {
            return Ok(());
        }
        // A rollback reads each of these services anyway.
        if order != OperatorCommand::RollBack {
            self.find_reversed().await?;
        }
        if self.options.is_rerun && order == OperatorCommand::KeepAsIs {
            // An unreleased canary cannot be kept, because its hold would stay in the spec.
            for (at, step) in self.steps_in(|state| state != StepState::Untouched) {
                if step.canary().is_some()
                    && self.progress.carries(at)
                    && self.state_of(at) != StepState::Done
                    && !self.progress.hold(at).is_released()
                {
                    self.take_step(at, Direction::Back).await?;
                }
            }
            self.obey(order.into());
        } else if self.options.is_rerun && order == OperatorCommand::Continue {
            // If the reason for the halt still applies, the change halts again.
            self.progress.halt = None;
            for (at, _) in self.steps_in(|state| state != StepState::Updating) {
                if self.progress.steps[at].marks.contains(&StepMark::Culprit) {
                    self.recall_failure(at);
                }
            }
        } else {
            self.obey(order.into());
            for &at in unanswered {
                self.progress.passed.remove(&at);
                self.recall_failure(at);
            }
        }
        Ok(())
    }

    /// Reports a step's failure from before the takeover. The message is generic, because the ticket does not store the
    /// original one.
    fn recall_failure(&mut self, at: usize) {
        let hint = Command::Logs(self.name_of(at)).shows("their output");
        self.fail(at, Problem::new("the new tasks failed before the interruption", hint));
    }
}
