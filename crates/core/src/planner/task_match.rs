//! Predicts whether Docker keeps a task during an update because the task already matches the new spec.

use crate::swarm::{EditableFields, Service, Task};

pub(crate) fn matches_target(task: &Task, service: &Service, target: &EditableFields) -> bool {
    task.editable_fields.platforms.value == target.platforms.value && matches_beside_platforms(task, service, target)
}

pub(crate) fn matches_beside_platforms(task: &Task, service: &Service, target: &EditableFields) -> bool {
    task.image == target.image
        && task.editable_fields.force_count() == target.force_count()
        && task.rest.as_ref().is_none_or(|rest| **rest == service.template)
}
