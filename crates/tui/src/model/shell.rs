//! Builds the command that opens a shell in a task's container.

use pinnace_core::diagnosis::health_check::shell_command;
use pinnace_core::swarm::{Task, TaskState};

use crate::model::Model;
use crate::model::clusters::ClusterId;
use crate::model::selection::Selection;
use crate::model::unavailable::Unavailable;

/// Returns the command line that opens a shell in a task, or `None` if the task is not running.
pub(crate) fn command(model: &Model, cluster: ClusterId, task: &Task) -> Option<Vec<String>> {
    let cluster_state = &model.clusters[cluster];
    shell_command(&cluster_state.world, task, &cluster_state.endpoint, model.config.settings.shell_host())
}

/// Returns the command line that opens a shell in the selected task, or else in a task of the selected service. A task
/// on the connected node is preferred.
pub(crate) fn of_selection(model: &Model, selection: &Selection<'_>) -> Result<Vec<String>, Unavailable> {
    if model.guard(selection.cluster).read_only().is_some() {
        return Err(Unavailable::ReadOnly);
    }
    // The demo's node names could match real machines.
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
