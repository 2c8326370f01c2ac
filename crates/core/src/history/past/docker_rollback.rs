//! The rollback that Docker itself made last in a service, after a failed update or for `docker service rollback`. The engine shows it
//! until the next write to the service; after that, only its events do.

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
    /// The image that it took out; `None` if the image stayed, or the engine has forgotten the update's tasks.
    pub image: Option<&'a str>,
    /// What else it took out.
    pub(crate) edits: Vec<SpecDifference>,
    /// After a rollback of its own the engine has no previous spec, so only a task shows the update.
    task: Option<&'a Task>,
}

impl<'a> DockerRollback<'a> {
    /// `None` also if a change of pinnace asked for it, or if it replaced no task, as after scaling.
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
            found.edits = service.previous_differs.iter().filter(|part| part.replaces_tasks()).cloned().collect();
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

    /// Describes it in a clause: `Docker rolled back the failed update (image 1.1, environment DB_URL)`.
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

/// Returns whether a write that replaced no task, such as a scaling, has cleared the engine's account of the last rollout.
pub(crate) fn has_forgotten_rollout(service: &Service) -> bool {
    service.update.is_none() && service.previous.is_some() && !service.has_new_revision()
}

/// Returns whether a change was taking something back when the service's last update began.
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
