//! Defines one entry in a service's list of deploys, and the kinds of sources that confirm it.

use std::cmp::Reverse;
use std::time::Duration;

use crate::history::describe_edits;
use crate::journal::{ExternalDeploy, Release, ServiceChange, SpecOutline};
use crate::plan::StepState;
use crate::reference::apart;
use crate::swarm::{SpecDifference, Task, UpdateState};
use crate::time::Time;

/// An update, by any tool, that gave a service another revision or other labels. Restarts and scalings are not deploys.
#[derive(Clone, Debug, Default)]
pub(crate) struct Deploy<'a> {
    pub image: &'a str,
    pub(in crate::history) template: Template,
    /// The image before the deploy. `None` if the service is only known to have had `image`, with no trace of the
    /// update itself. Earlier deploys may then be missing from the service's history.
    pub replaced: Option<&'a str>,
    /// The known edits besides the image, limited to those that replace tasks.
    pub edits: Vec<SpecDifference>,
    pub at: Time,
    /// True if the exact time is unknown, and the deploy happened at `at` or earlier.
    pub or_earlier: bool,
    /// When the next deploy happened, or else when this revision was last seen. `None` for the current deploy.
    pub until: Option<Time>,
    /// The pinnace change that made the deploy. `None` if another tool made the deploy, or if the change's plan has not
    /// been read from the journal.
    pub change: Option<ServiceChange<'a>>,
    /// Who rolled back, if this deploy is a rollback of the deploy before it.
    pub rollback: Option<RollbackBy>,
    /// The last state that Docker's events report for the deploy's rollout.
    pub rollout: Option<&'a UpdateState>,
    pub(in crate::history) traces: Vec<Trace>,
    pub(in crate::history) sources: Vec<Source<'a>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RollbackBy {
    Pinnace,
    /// Docker's own rollback, either automatic after a failed update or requested with `docker service rollback`.
    Docker,
}

/// Where a copy of a deploy's task template can be found, if anywhere.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(in crate::history) enum Template {
    #[default]
    Unknown,
    /// No copy of the template is left.
    Lost,
    /// An index into `Past::copies`, where 0 is the current spec.
    Copy(usize),
}

/// Evidence of the update that made a deploy. In contrast, a `Source` only shows that the service had the image at some
/// time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::history) enum Trace {
    Journal,
    Spec,
    LocalLog,
    ImageEvent,
    /// Docker's event for the start of a rollout, which a plain restart also produces.
    RolloutEvent,
}

/// Evidence that the service had a deploy's image at some time, such as a task or the previous spec.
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
    /// Returns a sort key that puts first the sources that are most reliable about the image and the other
    /// `EditableFields`. Sources of the same kind are ordered newest first.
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
    /// Returns the images before and after the deploy, if they are known to differ.
    pub fn images(&self) -> Option<(&'a str, &'a str)> {
        self.replaced.filter(|replaced| *replaced != self.image).map(|replaced| (replaced, self.image))
    }

    pub(in crate::history) fn with_changes(&self, replaced: Option<&'a str>, edits: Vec<SpecDifference>) -> Self {
        Self { replaced, edits, ..self.clone() }
    }

    pub(in crate::history) fn has_task_near(&self, distance: Duration) -> bool {
        self.tasks().filter_map(|task| task.created).any(|created| created.apart(self.at) <= distance)
    }

    /// True if the deploy is known to have changed the image, or another part that replaces tasks.
    pub(crate) fn replaces_tasks(&self) -> bool {
        self.images().is_some() || !self.edits.is_empty()
    }

    /// True if the deploy gave the service another revision, or may have done so because nothing shows what it
    /// replaced.
    pub(in crate::history) fn is_new_revision(&self) -> bool {
        self.replaces_tasks() || self.rollback.is_some() || self.replaced.is_none()
    }

    pub(in crate::history) fn may_be_restart(&self) -> bool {
        self.traces == [Trace::RolloutEvent] && self.edits.is_empty()
    }

    /// True if a pinnace change applied a step and then rolled the step back, and this deploy is either of those two
    /// updates.
    pub(in crate::history) fn is_of_undone_change(&self) -> bool {
        self.change.is_some_and(|change| change.state == StepState::RolledBack)
    }

    /// True if the history lists the deploy, because the journal or the local log has it.
    pub(crate) fn is_recorded(&self) -> bool {
        self.traces.iter().any(|trace| matches!(trace, Trace::Journal | Trace::LocalLog))
    }

    pub(crate) fn is_previous_spec(&self) -> bool {
        self.sources.iter().any(|source| matches!(source, Source::PreviousSpec))
    }

    pub(in crate::history) fn tasks(&self) -> impl Iterator<Item = &'a Task> {
        self.sources.iter().filter_map(|source| if let Source::Task(task) = source { Some(*task) } else { None })
    }

    /// Describes the deploy in text that can follow "changed" or "deploy", such as " from 1.0 to 1.1" with a leading
    /// space. If the image did not change, the text is `lead` followed by the edits.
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
