//! Whether an update would keep a task.

use crate::swarm::{EditableFields, Service, Task};

pub(crate) fn matches_target(task: &Task, service: &Service, target: &EditableFields) -> bool {
    task.editable_fields.platforms.value == target.platforms.value && matches_beside_platforms(task, service, target)
}

/// Returns whether a task differs from the target at most by its platforms.
pub(crate) fn matches_beside_platforms(task: &Task, service: &Service, target: &EditableFields) -> bool {
    task.image == target.image
        && task.editable_fields.force_count() == target.force_count()
        && task.rest.as_ref().is_none_or(|rest| **rest == service.template)
}
