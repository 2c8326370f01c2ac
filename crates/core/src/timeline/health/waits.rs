//! Explains what missing tasks are waiting for, and decides whether they have waited too long. The engine has no
//! deadline, and reports a rollout as `updating` for as long as a task waits.

use std::time::Duration;

use crate::swarm::{ServiceMode, Task, TaskState, candidates};
use crate::text::clean;
use crate::time::{Time, span};
use crate::timeline::jobs::rests;
use crate::timeline::limits::{KEPT_TASKS, SETTLED, USUAL_START};
use crate::timeline::{Run, RunState, Timeline};

fn waiting<'t>(timeline: &'t Timeline<'_>) -> impl Iterator<Item = &'t Task> {
    timeline.runs.iter().filter(|run| run.state == RunState::Waiting).map(|run| run.task)
}

/// Iterates over the waiting tasks that should start now, rather than after a delay.
pub(super) fn due<'t>(timeline: &'t Timeline<'_>) -> impl Iterator<Item = &'t Task> {
    waiting(timeline).filter(|task| task.desired != TaskState::Ready)
}

/// True if a task cannot be scheduled, or takes longer than usual to start.
pub(super) fn is_held_up(timeline: &Timeline<'_>, task: &Task) -> bool {
    let is_slow = task.state != TaskState::Ready && !timeline.setting.is_within(USUAL_START, task.since);
    task.state < TaskState::Running && (is_slow || !task.error.is_empty())
}

pub(super) fn is_long_pull(timeline: &Timeline<'_>, task: &Task) -> bool {
    task.state == TaskState::Preparing && task.desired == TaskState::Running && is_held_up(timeline, task)
}

pub(super) fn describe(timeline: &Timeline<'_>, running: u64, stuck: Duration) -> Option<String> {
    if timeline.service.mode == ServiceMode::Replicated(0) {
        return Some("scaled to 0, but a task has not stopped yet".to_owned());
    }
    if let Some(why) = no_node(timeline).filter(|_| running == 0) {
        return Some(why);
    }
    // A task that the swarm holds back briefly explains nothing, unless the wait has become too long.
    let is_stuck = is_stuck(timeline, stuck);
    let tasks = waiting(timeline).filter(|task| is_stuck || task.desired != TaskState::Ready);
    let Some(task) = tasks.max_by_key(|task| (!task.error.is_empty(), task.created)) else {
        return idle_rollout(timeline, stuck);
    };
    let words = match task.state {
        _ if !task.error.is_empty() => &task.error,
        TaskState::New if timeline.service.needs_addresses() => "not scheduled yet: the task has no network address",
        TaskState::Ready if task.desired == TaskState::Ready => {
            "assigned to a node; waiting for the old task to stop, or for the restart delay"
        }
        TaskState::Preparing => "the node is pulling or preparing the image",
        TaskState::Starting => "the container is starting, or its health check has not passed yet",
        TaskState::Ready | TaskState::Assigned | TaskState::Accepted => "assigned to a node, not started yet",
        TaskState::New | TaskState::Allocated | TaskState::Pending => "not scheduled yet",
        _ => return None,
    };
    Some(words.to_owned())
}

/// Describes why no node can run a global service. In that case, the engine creates no task and reports 0 of 0. `None`
/// for other services, or if a node is available.
pub(super) fn no_node(timeline: &Timeline<'_>) -> Option<String> {
    let Timeline { service, setting, .. } = timeline;
    if !matches!(service.mode, ServiceMode::Global | ServiceMode::GlobalJob) || setting.nodes.is_empty() {
        return None;
    }
    let why = match candidates(service, setting.nodes.values()).as_slice() {
        nodes if nodes.iter().any(|node| node.takes_tasks()) => return None,
        [] => format!("none satisfies {}", service.constraints.join(" and ")),
        [node] => format!("{} is {}", node.hostname, node.standing()),
        nodes => format!("none of the {} eligible nodes is ready and active", nodes.len()),
    };
    Some(clean(&format!("runs on no node: {why}")))
}

/// True if a slot has waited for a task, or a rollout has made no progress, for at least `stuck`.
pub(super) fn is_stuck(timeline: &Timeline<'_>, stuck: Duration) -> bool {
    let mut slots =
        timeline.slots().filter(|slot| slot.iter().any(|run| run.state == RunState::Waiting) && !rests(slot));
    slots.any(|slot| {
        // While an old task runs, nothing is missing, so the new task may also use the start period of its health
        // check.
        let grace = timeline.service.health_start.filter(|_| slot.iter().any(Run::is_running)).unwrap_or_default();
        waits_since(timeline, slot).is_some_and(|since| timeline.setting.now.since(since) >= stuck + grace)
    }) || idle_rollout(timeline, stuck).is_some()
}

/// Returns since when a slot has been waiting for a new task to come up. An update that replaces a waiting task does
/// not end the wait.
fn waits_since(timeline: &Timeline<'_>, slot: &[Run<'_>]) -> Option<Time> {
    let service = timeline.service;
    let came_up = |run: &Run<'_>| match run.state {
        RunState::Running | RunState::Completed | RunState::Crashed => !run.never_came_up,
        _ => run.task.has_running_container() || run.uptime.at_least >= SETTLED,
    };
    let (tries, before) = slot.split_at(slot.iter().position(came_up).unwrap_or(slot.len()));
    let asked = tries.last()?.task.created;
    let has_forgotten = tries.len() >= KEPT_TASKS - 1 && before.iter().all(|run| !run.task.state.is_over());
    match before.first() {
        Some(_) if has_forgotten => service.update.as_ref().and_then(|update| update.started).or(asked),
        None if has_forgotten => service.created,
        Some(last) if last.has_crashed() => last.task.since,
        // The wait for the next period was intended, and does not count.
        Some(last) if last.state == RunState::Completed => slot[0].task.since,
        _ => asked,
    }
}

/// Describes a stalled rollout, or returns `None` if there is none. A rollout is stalled if old tasks remain, and no
/// task has changed its state for the rollout's delay plus its monitor period plus `stuck`.
fn idle_rollout(timeline: &Timeline<'_>, stuck: Duration) -> Option<String> {
    let Timeline { service, tasks, setting, .. } = timeline;
    let update = service.update.as_ref().filter(|update| update.state.is_in_progress())?;
    let wanted = tasks.iter().filter(|task| task.desired == TaskState::Running && !task.state.is_over());
    let old = wanted.filter(|task| !service.is_up_to_date(task)).count();
    let idle = setting.now.since(tasks.iter().filter_map(|task| task.since).chain(update.started).max()?);
    let delay = if service.rollback().is_some() { service.policy.rollback.delay } else { service.policy.delay };
    let is_late = idle >= delay + service.policy.monitor + stuck;
    (old > 0 && is_late).then(|| format!("the update has not replaced a task for {}; {old} left", span(idle)))
}
