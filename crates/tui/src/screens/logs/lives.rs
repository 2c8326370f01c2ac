//! Steps through the successive tasks of one slot, so that the log screen can show the task before a crash.

use std::time::Duration;

use pinnace_core::swarm::{Task, TaskState, share_slot};
use pinnace_core::time::Time;
use pinnace_core::world::World;

use crate::screens::logs::LogsState;

/// After running for this long, a task is assumed to have written its startup output.
const SETTLED: Duration = Duration::from_secs(60);

/// Returns the task that the log is limited to, if Docker still has that task.
pub(crate) fn shown_task<'a>(world: &'a World, logs: &LogsState) -> Option<&'a Task> {
    let id = logs.lines.task()?;
    all(world, logs).find(|task| task.id == id)
}

fn all<'a>(world: &'a World, logs: &LogsState) -> impl Iterator<Item = &'a Task> {
    logs.subject.services.iter().flat_map(|service| world.tasks(service))
}

/// Sets `has_ended` on the labels that identify ended tasks beside their log lines. The flag stays set after Docker
/// removes the task.
pub(crate) fn mark_ended(world: &World, logs: &mut LogsState) {
    for task in logs.subject.services.iter().flat_map(|service| world.tasks(service)) {
        if task.state.is_over()
            && let Some(label) = logs.tasks.get_mut(&task.id)
        {
            label.has_ended = true;
        }
    }
}

/// Returns the tasks in the slot of `of`, or on its node for a global service.
fn slot<'a>(world: &'a World, of: &'a Task) -> impl Iterator<Item = &'a Task> {
    let service = world.services.get(of.service.as_str());
    world.tasks(&of.service).iter().filter(move |task| service.is_some_and(|service| share_slot(service, task, of)))
}

/// Returns the task whose log best explains the `chosen` task. If `chosen` has only just replaced a failed task,
/// returns the failed task, whose log has the cause. Otherwise returns `chosen`.
pub(crate) fn most_informative_task<'a>(world: &'a World, chosen: &'a Task, now: Time) -> &'a Task {
    let has_run = chosen.state == TaskState::Running && chosen.since.is_some_and(|since| now.since(since) >= SETTLED);
    if chosen.state.is_over() || has_run {
        return chosen;
    }
    let before = slot(world, chosen).filter(|task| task.created < chosen.created);
    before.max_by_key(|task| task.created).filter(|task| task.failed()).unwrap_or(chosen)
}

/// Returns the task that failed last or, if none failed, the task that ended last.
pub(crate) fn last_ended<'a>(world: &'a World, logs: &LogsState) -> Option<&'a Task> {
    let ended = all(world, logs).filter(|task| task.state.is_over());
    ended.max_by_key(|task| (task.failed(), task.since))
}

/// Returns the id of the task before the shown task in its slot. If all tasks are shown, returns the task that failed
/// last, or else ended last.
pub(crate) fn earlier(world: &World, logs: &LogsState) -> Option<String> {
    if logs.lines.task().is_none() {
        return last_ended(world, logs).map(|task| task.id.clone());
    }
    neighbour(world, logs, |at| at.checked_sub(1))
}

/// Returns the id of the task after the shown task, or `None` if the shown task is the newest in its slot.
pub(crate) fn later(world: &World, logs: &LogsState) -> Option<String> {
    neighbour(world, logs, |at| at.checked_add(1))
}

fn neighbour(world: &World, logs: &LogsState, step: impl FnOnce(usize) -> Option<usize>) -> Option<String> {
    let lives = task_ids_in_slot(world, logs);
    let at = lives.iter().position(|id| Some(id.as_str()) == logs.lines.task())?;
    lives.get(step(at)?).cloned()
}

/// Returns the ids of all tasks in the shown task's slot, oldest first. Tasks that Docker has removed are included if
/// they wrote lines.
fn task_ids_in_slot(world: &World, logs: &LogsState) -> Vec<String> {
    let label = |id: &str| logs.tasks.get(id).and_then(|label| label.text.split('@').next());
    let mut known: Vec<&Task> = shown_task(world, logs).into_iter().flat_map(|shown| slot(world, shown)).collect();
    // A task that wrote nothing has no label, but others of its slot may have one.
    let own = logs.lines.task().and_then(label).or_else(|| known.iter().find_map(|task| label(&task.id)));
    let shares = |id: &str| own.is_some() && label(id) == own;
    if known.is_empty() {
        known.extend(all(world, logs).find(|task| shares(&task.id)).into_iter().flat_map(|task| slot(world, task)));
    }
    known.sort_by_key(|task| task.created);
    let is_gone = |id: &str| all(world, logs).all(|task| task.id != id);
    let mut gone: Vec<_> = logs.tasks.iter().filter(|(id, _)| shares(id) && is_gone(id)).collect();
    gone.sort_by_key(|(_, label)| label.nth);
    gone.into_iter().map(|(id, _)| id).chain(known.into_iter().map(|task| &task.id)).cloned().collect()
}
