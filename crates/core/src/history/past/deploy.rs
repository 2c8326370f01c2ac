//! One entry in the past of a service.

use std::cmp::Reverse;
use std::time::Duration;

use crate::history::describe_edits;
use crate::journal::{ExternalDeploy, Release, ServiceChange, SpecOutline};
use crate::plan::StepState;
use crate::reference::apart;
use crate::swarm::{SpecDifference, Task, UpdateState};
use crate::time::Time;

/// A write that gave a service another revision or other labels, whoever made it. A restart and a scaling are none.
#[derive(Clone, Debug, Default)]
pub(crate) struct Deploy<'a> {
    pub image: &'a str,
    pub(in crate::history) template: Template,
    /// The image before it; `None` if the write left no trace, so that other deploys may be missing before this one.
    pub replaced: Option<&'a str>,
    /// What else it changed that replaces tasks, as far as that is known.
    pub edits: Vec<SpecDifference>,
    pub at: Time,
    /// Set if the service is only known to have had it by then.
    pub or_earlier: bool,
    /// When the next deploy came, or else the last sign of this one. `None` for the present one.
    pub until: Option<Time>,
    /// `None` if another tool made it, or if the record is not read.
    pub change: Option<ServiceChange<'a>>,
    /// Set if it took the deploy before it back.
    pub rollback: Option<RollbackBy>,
    /// The last state of its rollout among Docker's events.
    pub rollout: Option<&'a UpdateState>,
    pub(in crate::history) traces: Vec<Trace>,
    pub(in crate::history) sources: Vec<Source<'a>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RollbackBy {
    Pinnace,
    /// After a failed update, or for `docker service rollback`.
    Docker,
}

/// What is known of the task template of a deploy.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(in crate::history) enum Template {
    #[default]
    Unknown,
    /// It is none of those that have a copy.
    Lost,
    /// The index of its copy. That of the present spec is 0.
    Copy(usize),
}

/// What shows the write itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::history) enum Trace {
    Journal,
    Spec,
    LocalLog,
    ImageEvent,
    /// It may also be that of a restart.
    RolloutEvent,
}

/// What shows that the service had the image.
#[derive(Clone, Copy, Debug)]
pub(in crate::history) enum Source<'a> {
    Before(ServiceChange<'a>),
    After(ServiceChange<'a>),
    Recorded(&'a ExternalDeploy),
    PreviousSpec,
    Task(&'a Task),
    Release(&'a Release, &'a SpecOutline),
    Spec,
    LocalLog,
    DockerEvents,
}

impl Source<'_> {
    /// Sorts those first that say most about the editable fields, and of each kind the newest.
    pub fn rank(&self) -> impl Ord {
        match self {
            Self::Before(change) | Self::After(change) => (0, Reverse(change.entry.ticket.seq), Reverse(None)),
            Self::Recorded(seen) => (1, Reverse(0), Reverse(seen.at)),
            Self::PreviousSpec => (2, Reverse(0), Reverse(None)),
            Self::Task(task) => (3, Reverse(0), Reverse(task.created)),
            Self::Release(release, _) => (4, Reverse(release.number), Reverse(None)),
            Self::Spec => (5, Reverse(0), Reverse(None)),
            Self::LocalLog | Self::DockerEvents => (6, Reverse(0), Reverse(None)),
        }
    }
}

impl<'a> Deploy<'a> {
    /// Returns the images before and after it, if they are known to differ.
    pub fn images(&self) -> Option<(&'a str, &'a str)> {
        self.replaced.filter(|replaced| *replaced != self.image).map(|replaced| (replaced, self.image))
    }

    /// Returns a copy with what other sources know about its changes.
    pub(in crate::history) fn with_changes(&self, replaced: Option<&'a str>, edits: Vec<SpecDifference>) -> Self {
        Self { replaced, edits, ..self.clone() }
    }

    pub(in crate::history) fn has_task_near(&self, distance: Duration) -> bool {
        self.tasks().filter_map(|task| task.created).any(|created| created.apart(self.at) <= distance)
    }

    /// Returns whether it is known to have changed what tasks run.
    pub(crate) fn replaces_tasks(&self) -> bool {
        self.images().is_some() || !self.edits.is_empty()
    }

    /// Returns whether it gave the service another revision, or left no trace that says otherwise.
    pub(in crate::history) fn is_new_revision(&self) -> bool {
        self.replaces_tasks() || self.rollback.is_some() || self.replaced.is_none()
    }

    pub(in crate::history) fn may_be_restart(&self) -> bool {
        self.traces == [Trace::RolloutEvent] && self.edits.is_empty()
    }

    /// Returns whether it is the step of a change that went back, or that way back.
    pub(in crate::history) fn is_of_undone_change(&self) -> bool {
        self.change.is_some_and(|change| change.state == StepState::RolledBack)
    }

    pub(crate) fn is_previous_spec(&self) -> bool {
        self.sources.iter().any(|source| matches!(source, Source::PreviousSpec))
    }

    pub(in crate::history) fn tasks(&self) -> impl Iterator<Item = &'a Task> {
        self.sources.iter().filter_map(|source| if let Source::Task(task) = source { Some(*task) } else { None })
    }

    /// Returns the words after "changed" or "deploy"; `lead` stands before edits that came without another image.
    pub fn describe(&self, lead: &str) -> String {
        let edits = describe_edits(&self.edits);
        match self.images().map(|(from, to)| apart(from, to)) {
            Some((from, to)) if self.edits.is_empty() => format!(" from {from} to {to}"),
            Some((from, to)) => format!(" from {from} to {to}, with changes to {edits}"),
            None if self.edits.is_empty() => String::new(),
            None => format!("{lead} {edits}"),
        }
    }
}

#[cfg(test)]
impl<'a> Deploy<'a> {
    pub fn between(replaced: &'a str, image: &'a str) -> Self {
        Self { image, replaced: Some(replaced), ..Self::default() }
    }
}
