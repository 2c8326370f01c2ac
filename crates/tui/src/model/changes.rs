//! Tracks the changes that this console runs or has run, and describes unfinished changes from the journal.

use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

use pinnace_core::change::{ChangeAdvance, ChangeEvent, ChangeState, Progress};
use pinnace_core::finding::Severity;
use pinnace_core::journal::{ChangeEntry, OWNER_SILENCE_LIMIT, OwnerState, operator_name};
use pinnace_core::plan::{Plan, StepState};
use pinnace_core::swarm::id::{ChangeId, ServiceId};
use pinnace_core::swarm::logs::LogEntry;
use pinnace_core::text::name_list::plural;
use pinnace_core::text::sanitize::clean;
use pinnace_core::time::Time;

use crate::model::step_stage::StepStage;
use pinnace_pages::plan::failures::Failures;

/// A change that this console is running or has run.
#[derive(Clone, Debug)]
pub struct LocalChange {
    pub plan: Box<Plan>,
    /// When the operator requested the change in this console.
    pub since: Time,
    pub stage: ChangeStage,
    /// The state of each step, the open question and the outcome, accumulated from the change's events.
    pub progress: Progress,
    /// The highest progress reached so far, in thousandths, so that the displayed progress never decreases.
    pub reached: u64,
    /// The furthest stage that each step has reached. If a step returns to an earlier stage, its row must explain why.
    pub furthest: Vec<StepStage>,
    /// The service failures that the plan could fix, as they were when the operator requested the change.
    pub failures: Failures,
    /// True if the plan did not come from the pin editor. The operator's unapplied edits of the group's pins must then
    /// be kept after the change.
    pub keeps_draft: bool,
    /// The services that needed attention when the change was requested. `None` for a change that was taken over.
    pub unhealthy_before: Option<BTreeSet<ServiceId>>,
    /// If several plans were queued, the messages about how that queue ended. Only the last change that the queue
    /// started has such messages.
    pub queue_end: Vec<(Severity, String)>,
}

impl LocalChange {
    pub(crate) fn new(plan: Box<Plan>, stage: ChangeStage, progress: Progress, now: Time) -> Self {
        Self {
            furthest: vec![StepStage::Waiting; plan.steps.len()],
            failures: Failures::default(),
            plan,
            since: now,
            stage,
            progress,
            reached: 0,
            keeps_draft: false,
            unhealthy_before: None,
            queue_end: Vec::new(),
        }
    }

    /// Updates the change's progress with an event.
    pub(crate) fn apply(&mut self, event: &ChangeEvent) {
        self.progress.apply(event);
        self.reached =
            self.reached.max(ChangeAdvance::of(&self.plan, &self.progress, (self.since, Duration::MAX)).share);
        for (furthest, (planned, step)) in
            self.furthest.iter_mut().zip(self.plan.steps.iter().zip(&self.progress.steps))
        {
            *furthest = StepStage::of(planned, step).max(*furthest);
        }
    }

    /// Returns the change's id in the journal, once it has one.
    pub fn change(&self) -> Option<&ChangeId> {
        match &self.stage {
            ChangeStage::Claiming | ChangeStage::Refused { .. } => None,
            ChangeStage::TakingOver { change }
            | ChangeStage::Running { change, .. }
            | ChangeStage::Over { change, .. } => Some(change),
        }
    }

    /// True if `id` identifies this change. A plan id matches only until the change has an id of its own.
    pub fn is(&self, id: &ChangeKey) -> bool {
        match id {
            ChangeKey::Plan(plan) => self.change().is_none() && self.plan.id == *plan,
            ChangeKey::Change(change) => self.change() == Some(change),
        }
    }

    /// True if the change was requested but has not started yet.
    pub(crate) fn is_starting(&self) -> bool {
        matches!(self.stage, ChangeStage::Claiming | ChangeStage::TakingOver { .. })
    }

    /// True if this console is starting or running the change. False once the change has an outcome, even if the
    /// executor is still writing the change's log.
    pub(crate) fn is_in_progress(&self) -> bool {
        self.is_starting() || (matches!(self.stage, ChangeStage::Running { .. }) && self.progress.ended.is_none())
    }
}

/// Where a change is in its life cycle in this console.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ChangeStage {
    /// A requested change that is not in the journal yet, so it has no id.
    Claiming,
    /// An unfinished change that this console is about to take over.
    TakingOver {
        change: ChangeId,
    },
    /// The change did not start. No update was sent to Docker, and the change has no id.
    Refused {
        why: String,
        /// What the operator can do about the refusal. May be empty.
        hint: String,
    },
    Running {
        change: ChangeId,
        stop: StopRequest,
    },
    /// The change has ended, or this console has detached from it.
    Over {
        change: ChangeId,
        /// The outcome in one line.
        text: String,
    },
}

/// Whether and how the operator has asked a running change to stop.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StopRequest {
    No,
    /// Stop after the current step.
    AfterUnit,
    /// Detach from the change, so that another operator can finish it.
    Detached,
}

/// Identifies a change in the console, even before the journal has given the change an id.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ChangeKey {
    /// The plan's id, until the change has an id.
    Plan(String),
    /// The change's id in the journal.
    Change(ChangeId),
}

/// Finds the newest change that `id` identifies.
pub fn find<'a>(changes: &'a [LocalChange], id: &ChangeKey) -> Option<&'a LocalChange> {
    changes.iter().rev().find(|change| change.is(id))
}

/// Whether a change pauses after each step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PauseMode {
    /// Pause after each step, and ask the operator how to proceed.
    On,
    Off,
}

/// The last log lines of a step's first failed task.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FailedTaskLog {
    /// The index of the plan step that the task belongs to.
    pub unit: usize,
    pub task: String,
    /// A display name made of the task's slot and node.
    pub name: String,
    /// The error that Docker reported for the task.
    pub error: String,
    /// True if this task is known to be the step's first failure. An earlier failed task may be gone, because Docker
    /// deletes the oldest tasks.
    pub is_first: bool,
    /// The log lines, or the reason why they cannot be read. `None` while they are being read.
    pub lines: Option<Result<Vec<LogEntry>, String>>,
}

/// The maximum number of failed tasks' logs to keep per cluster.
const MOST: usize = 20;

/// A cache of failed tasks' logs by change, the newest last. The logs are kept because Docker deletes old tasks
/// together with their logs.
#[derive(Clone, Debug, Default)]
pub struct FailedTaskLogs(VecDeque<(ChangeKey, FailedTaskLog)>);

impl FailedTaskLogs {
    pub(crate) fn keep(&mut self, change: &ChangeKey, log: &FailedTaskLog) {
        self.0.retain(|(of, known)| of != change || known.unit != log.unit);
        self.0.push_back((change.clone(), log.clone()));
        self.0.drain(..self.0.len().saturating_sub(MOST));
    }

    pub(crate) fn find(&self, change: &ChangeKey, step: usize) -> Option<&FailedTaskLog> {
        self.0.iter().find(|(of, log)| of == change && log.unit == step).map(|(_, log)| log)
    }
}

/// Describes an unfinished change in one line, for the row of its group.
pub fn describe(entry: &ChangeEntry) -> String {
    if entry.ticket.is_foreign() {
        return "unfinished change by a newer pinnace; upgrade pinnace to open it".to_owned();
    }
    let labels = &entry.ticket.labels;

    let by = operator_name(&labels.by);
    match entry.owner {
        OwnerState::Released => format!("change {} is unfinished", entry.ticket.name()),
        OwnerState::Overdue | OwnerState::Unresponsive => format!("unfinished change: {by} is not responding"),
        OwnerState::Owned => {
            if let Some(question) = labels.question() {
                return format!("change by {by} waits for an answer: {}", clean(&question.text));
            }
            let done = labels.units.iter().filter(|step| **step == StepState::Done).count();
            let all = entry.units();
            format!("change by {by}: {done} of {all} {} done", plural(all, "step"))
        }
    }
}

/// True if a change is running and needs no answer, judging by its owner's heartbeats.
pub(crate) fn runs_unattended(entry: &ChangeEntry) -> bool {
    let labels = &entry.ticket.labels;
    labels.state == ChangeState::Running && entry.missing_owner().is_none() && labels.question().is_none()
}

/// Describes who owns an unfinished change, in one or two sentences.
///
/// The first sentence names the owner, and ends with `begun`: the start time in words, or an empty string. The second
/// sentence is the change's open question, or advice on taking over.
pub(crate) fn holder(entry: &ChangeEntry, begun: &str) -> (String, Option<String>) {
    let by = clean(&entry.ticket.labels.by);
    let question = entry.ticket.labels.question().map(|open| clean(&open.text));
    match entry.owner {
        _ if entry.ticket.held_unit().is_some() => (
            format!("Held by {by}{begun}."),
            Some("The canary tasks are updated; the rest are waiting. Any operator can decide:".to_owned()),
        ),
        OwnerState::Released => {
            (format!("Detached by {by}{begun}."), question.map(|asked| format!("The change stopped: {asked}.")))
        }
        OwnerState::Overdue | OwnerState::Unresponsive => (
            format!("Owner unresponsive: {by}{begun}."),
            Some(
                "The owner's pinnace may have exited or lost its connection. If it is still running, \
                 taking over stops it."
                    .to_owned(),
            ),
        ),
        OwnerState::Owned => (
            format!("In progress, owned by {by}{begun}."),
            Some(match question {
                Some(asked) => format!("The change is waiting for its owner to answer: {asked}."),
                None => "No action is needed. If you take over, the owner stops running the change:".to_owned(),
            }),
        ),
    }
}

/// Returns the status text to show while this console takes over an unfinished change. If the change may still have an
/// owner, the text says how long the console waits for that owner.
pub(crate) fn takeover(change: Option<&ChangeEntry>) -> String {
    let Some(entry) = change.filter(|entry| matches!(entry.owner, OwnerState::Owned | OwnerState::Overdue)) else {
        return "Taking over the change: recording the new owner in the journal".to_owned();
    };
    let (by, most) = (clean(&entry.ticket.labels.by), OWNER_SILENCE_LIMIT.as_secs());
    format!("Checking whether {by} is still running this change; you take over after {most} s without a response")
}
