//! The changes that this console carries out or carried out, and the words for what a change does.

use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

use pinnace_core::change::{ChangeAdvance, ChangeEvent, ChangeState, Progress};
use pinnace_core::finding::Severity;
use pinnace_core::journal::{ChangeEntry, OwnerState, STILL, operator_name};
use pinnace_core::plan::{Plan, StepState};
use pinnace_core::swarm::id::{ChangeId, ServiceId};
use pinnace_core::swarm::logs::LogEntry;
use pinnace_core::text::name_list::plural;
use pinnace_core::text::sanitize::clean;
use pinnace_core::time::Time;

use crate::model::failures::Failures;
use crate::model::step_stage::StepStage;

/// A change that this console carries out or carried out.
#[derive(Clone, Debug)]
pub struct LocalChange {
    /// The plan that the change carries out.
    pub plan: Box<Plan>,
    /// The time at which the change was requested here.
    pub since: Time,
    /// The stage that the change has reached in this console.
    pub stage: ChangeStage,
    /// The state of each step, the open question and the outcome, folded from the change's events.
    pub progress: Progress,
    /// The largest share of the work that was done at any time, in thousandths: what is shown never goes back.
    pub reached: u64,
    /// The furthest stage of each step so far. A row that falls behind its stage has to say why.
    pub furthest: Vec<StepStage>,
    /// What was failing when the change was requested, as far as the plan could fix it.
    pub failures: Failures,
    /// Set if the plan was not made from the draft of the group's pins, which then stays.
    pub keeps_draft: bool,
    /// The ids of the services that needed attention when the change was requested; `None` if it was taken over.
    pub troubled_before: Option<BTreeSet<ServiceId>>,
    /// What became of the other plans of its queue, if it was the last to begin.
    pub queue_end: Vec<(Severity, String)>,
}

impl LocalChange {
    /// Creates a change that was requested just now.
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
            troubled_before: None,
            queue_end: Vec::new(),
        }
    }

    /// Applies an event of the change.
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

    /// Returns whether `id` identifies this change.
    pub fn is(&self, id: &ChangeKey) -> bool {
        match id {
            ChangeKey::Plan(plan) => self.change().is_none() && self.plan.id == *plan,
            ChangeKey::Change(change) => self.change() == Some(change),
        }
    }

    /// Returns whether the change was requested and has not started yet.
    pub(crate) fn is_starting(&self) -> bool {
        matches!(self.stage, ChangeStage::Claiming | ChangeStage::TakingOver { .. })
    }

    /// Returns whether this console is starting or running the change. A change that has its outcome only writes its log.
    pub(crate) fn is_at_work(&self) -> bool {
        self.is_starting() || (matches!(self.stage, ChangeStage::Running { .. }) && self.progress.ended.is_none())
    }
}

/// The stage of a change in this console.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ChangeStage {
    /// A requested change that is not in the journal yet, so it has no id.
    Claiming,
    /// An unfinished change that this console is about to take over.
    TakingOver {
        /// The change's id in the journal.
        change: ChangeId,
    },
    /// A change that did not start: nothing was posted to the engine, and it has no id.
    Refused {
        /// The reason.
        why: String,
        /// The remedy, as a hint to the operator; may be empty.
        hint: String,
    },
    /// A change that is running in this console.
    Running {
        /// The change's id in the journal.
        change: ChangeId,
        /// The stop that the operator requested.
        stop: StopRequest,
    },
    /// A change that ended, or that this console gave up.
    Over {
        /// The change's id in the journal.
        change: ChangeId,
        /// The outcome in one line.
        text: String,
    },
}

/// The stop requested of a running change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StopRequest {
    No,
    /// A stop after the current step.
    AfterUnit,
    /// A release of the change: this console gives it up, and another operator can finish it.
    Detached,
}

/// The identity of the change on a screen.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ChangeKey {
    /// The plan's id, until the change has an id.
    Plan(String),
    /// The change's id in the journal.
    Change(ChangeId),
}

/// Finds the newest change of this console with this identity.
pub fn find<'a>(changes: &'a [LocalChange], id: &ChangeKey) -> Option<&'a LocalChange> {
    changes.iter().rev().find(|change| change.is(id))
}

/// The choice to pause a change after each step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PauseMode {
    /// A pause after each step, with a question to the operator.
    On,
    /// No pauses.
    Off,
}

/// The last lines of the task that failed first, as far as they were read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FailedTaskLog {
    /// The index of the task's step.
    pub unit: usize,
    /// The id of the task.
    pub task: String,
    /// The slot and the node of the task.
    pub name: String,
    /// The engine's error of the task.
    pub error: String,
    /// Set if no other task of the step failed before: the engine forgets tasks, the oldest first.
    pub is_first: bool,
    /// The last lines, or the reason why they cannot be read; `None` while they are read.
    pub lines: Option<Result<Vec<LogEntry>, String>>,
}

/// The most logs that are kept of a cluster's failed tasks.
const MOST: usize = 20;

/// The logs that were read of failed tasks, with the change of each, the newest last. The engine deletes old tasks, and their
/// logs with them.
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

/// True if a change is running and needs no answer, as far as the heartbeats of its owner show.
pub(crate) fn runs_unattended(entry: &ChangeEntry) -> bool {
    let labels = &entry.ticket.labels;
    labels.state == ChangeState::Running && entry.missing_owner().is_none() && labels.question().is_none()
}

/// Describes who holds an unfinished change, in a sentence that ends with `begun` (its start time in words, may
/// be empty). The second sentence, if any, is its open question or advice on taking it over.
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

/// Describes what the takeover of a change waits for, and until when.
pub(crate) fn takeover(change: Option<&ChangeEntry>) -> String {
    let Some(entry) = change.filter(|entry| matches!(entry.owner, OwnerState::Owned | OwnerState::Overdue)) else {
        return "Taking over the change: recording the new owner in the journal".to_owned();
    };
    let (by, most) = (clean(&entry.ticket.labels.by), STILL.as_secs());
    format!("Checking whether {by} is still running this change; you take over after {most} s without a response")
}
