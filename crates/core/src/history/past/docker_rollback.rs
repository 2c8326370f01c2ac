//! Describes the last rollback that Docker made in a service, after a failed update or for `docker service rollback`.
//!
//! The service's update status shows the rollback until the next write to the service. After that, only Docker's events
//! do.

use crate::history::{CandidateSource, Revision, describe_edits};
use crate::journal::ChangeEntry;
use crate::plan::StepState;
use crate::reference::{apart, same};
use crate::swarm::{GroupKey, RollbackOrigin, Service, SpecDifference, Task};
use crate::text::clean;
use crate::time::Time;
use crate::timeline::limits::SLACK;
use crate::world::World;

#[derive(Clone, Debug)]
pub struct DockerRollback<'a> {
    service: &'a Service,
    pub by: RollbackOrigin,
    pub at: Option<Time>,
    /// The image that was rolled back. `None` if the image did not change, or Docker has forgotten the tasks of the
    /// update.
    pub image: Option<&'a str>,
    /// What the update that was rolled back had changed besides the image, in the direction of that update.
    pub(crate) edits: Vec<SpecDifference>,
    /// The newest task of the failed update. After an automatic rollback Docker keeps no previous spec, so only a task
    /// shows what the update contained.
    task: Option<&'a Task>,
}

impl<'a> DockerRollback<'a> {
    /// Returns Docker's rollback if it was the service's last update. Returns `None` if pinnace requested the rollback,
    /// or if a requested rollback replaced no task, as after scaling.
    pub fn of(world: &'a World, group: &GroupKey, service: &'a Service) -> Option<Self> {
        let (by, update) = (service.rollback()?, service.update.as_ref()?);
        let mut found =
            Self { service, by, at: update.completed.or(update.started), image: None, edits: Vec::new(), task: None };
        if by == RollbackOrigin::Client {
            if !service.has_new_revision()
                || world.history(group).newest_first().any(|entry| asked_for_it(entry, service))
            {
                return None;
            }
            found.image = service.previous.as_ref().map(|previous| previous.image.as_str());
            let undone = service.previous_differs.iter().filter(|part| part.replaces_tasks());
            found.edits = undone.map(SpecDifference::reversed).collect();
        } else {
            let since = update.started.map(|at| at.before(SLACK));
            let tasks =
                world.tasks(&service.id).iter().filter(|task| task.created >= since && !service.is_revision_of(task));
            found.task = tasks.max_by_key(|task| task.created);
            found.image = found.task.map(|task| task.image.as_str());
            if let Some((failed, present)) =
                found.task.and_then(|task| task.parts.as_ref()).zip(world.template(service))
            {
                found.edits = present.differences(failed);
            }
        }
        found.image.take_if(|image| same(image, service.image()));
        Some(found)
    }

    pub(in crate::history) fn took_out(&self, revision: &Revision) -> bool {
        if let Some(task) = self.task {
            return revision.is_of(task);
        }
        let text = self.service.previous_template.as_ref().unwrap_or(&self.service.template);
        let is_previous =
            revision.text == *text && same(&revision.editable_fields.image, self.image.unwrap_or(self.service.image()));
        self.by == RollbackOrigin::Client && (is_previous || revision.source == CandidateSource::EnginePrevious)
    }

    /// Describes the rollback in a clause such as `Docker rolled back the failed update (image 1.1, environment
    /// DB_URL)`.
    pub fn describe(&self) -> String {
        let mut parts =
            Vec::from_iter(self.image.map(|image| format!("image {}", apart(image, self.service.image()).0)));
        if !self.edits.is_empty() {
            parts.push(describe_edits(&self.edits));
        }
        let what = if parts.is_empty() { String::new() } else { format!(" ({})", parts.join(", ")) };
        clean(&match self.by {
            RollbackOrigin::Engine => format!("Docker rolled back the failed update{what}"),
            RollbackOrigin::Client => format!("`docker service rollback` undid the last update{what}"),
        })
    }
}

/// True if a write that replaced no task, such as scaling, has cleared the update status of the last rollout.
pub(crate) fn has_forgotten_rollout(service: &Service) -> bool {
    service.update.is_none() && service.previous.is_some() && !service.has_new_revision()
}

/// True if pinnace itself probably requested the service's last rollback: the change in `entry` was in progress at that
/// time, and was rolling back.
fn asked_for_it(entry: &ChangeEntry, service: &Service) -> bool {
    if !service.last_update().is_some_and(|at| entry.ticket.was_open_at(at)) {
        return false;
    }
    let went_back =
        |state: &StepState| matches!(state, StepState::RollingBack | StepState::RolledBack | StepState::Failed);
    match &entry.record {
        Some(record) => record
            .plan
            .image_update(&service.id)
            .is_some_and(|placed| record.plan.is_rollback() || went_back(&entry.step_state(placed.at))),
        None => entry.ticket.may_be_rollback() || entry.ticket.labels.units.iter().any(went_back),
    }
}
