//! The command for a shell in a task.

use pinnace_core::diagnosis::health_check::shell_command;
use pinnace_core::swarm::{Task, TaskState};

use crate::model::Model;
use crate::model::clusters::ClusterId;
use crate::model::selection::Selection;
use crate::model::unavailable::Unavailable;

/// Returns its words; `None` unless the task runs.
pub(crate) fn command(model: &Model, cluster: ClusterId, task: &Task) -> Option<Vec<String>> {
    let one = &model.clusters[cluster];
    shell_command(&one.world, task, &one.endpoint, model.config.settings.shell_host())
}

/// Returns them for the selected task, else for a task of the selected service: on the connected node, if one runs there.
pub(crate) fn of_selection(model: &Model, selection: &Selection<'_>) -> Result<Vec<String>, Unavailable> {
    if model.guard(selection.cluster).read_only().is_some() {
        return Err(Unavailable::ReadOnly);
    }
    // The names of its nodes may be those of real machines.
    if model.tour.is_some() {
        return Err(Unavailable::Obstacle("the demo has no real containers to open a shell in".to_owned()));
    }
    let world = &model.clusters[selection.cluster].world;
    let mut tasks = world.tasks(selection.service_id()?).iter();
    let task = match &selection.task {
        Some(id) => tasks.find(|task| task.id == *id),
        None => tasks
            .filter(|task| {
                task.desired == TaskState::Running && matches!(task.state, TaskState::Starting | TaskState::Running)
            })
            .min_by_key(|task| (task.node.as_ref() != Some(&world.engine.node), task.slot)),
    };
    task.and_then(|task| command(model, selection.cluster, task))
        .ok_or_else(|| Unavailable::Obstacle("a shell needs a running task".to_owned()))
}
