//! Interprets a single task as a [`Run`]: the task's state or how it ended, and how long its program was up.

use std::time::Duration;

use super::limits::{KEPT_TASKS, RECENT, SETTLED, SLACK, USUAL_START};
use super::{Timeline, TimelineContext, Workload};
use crate::swarm::reason::{Fault, Reason, reports_out_of_memory};
use crate::swarm::{NodeState, RestartCondition, Service, Task, TaskState};
use crate::time::Time;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RunState {
    /// The swarm wants the task to start, either now or after a delay.
    Waiting,
    Running,
    /// The task exited with code 0, as intended.
    Completed,
    /// The swarm has stopped the task, or is stopping it.
    Stopped,
    /// The task's node is down, so it is unknown whether the task is running.
    Lost,
    /// The task was ended by its node or engine, which says nothing about the task's revision.
    Displaced(Reason),
    NeverStarted(Reason),
    /// The program exited by itself or failed its health check. For a long-running service, exit code 0 is a crash too.
    Crashed,
}

/// The lower and upper bound of a task's uptime. Docker keeps only when a task was created and when it ended, so any
/// wait before the start has to be inferred.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Bounds {
    pub at_least: Duration,
    pub at_most: Duration,
}

#[derive(Clone, Copy, Debug)]
pub struct Run<'a> {
    pub task: &'a Task,
    pub state: RunState,
    /// Exact while the task runs. For an ended task, both bounds include the time to pull the image.
    pub uptime: Bounds,
    /// True if the task has the revision of the service's current spec.
    pub is_current: bool,
    /// True if the task failed before its program started, or before its health check passed.
    pub never_came_up: bool,
    /// True if the task completed, or stayed up for long enough to count as working. The required time depends on how
    /// soon other tasks of the same revision crashed.
    pub has_lasted: bool,
    /// The longest time after which a task of the same revision is known to have crashed.
    pub crash_time: Duration,
}

impl<'a> Run<'a> {
    /// Interprets the task `slot[at]`, where `slot` is sorted newest first. The caller sets `has_lasted` and
    /// `crash_time`, which depend on the other slots too.
    pub(super) fn new(timeline: &Timeline<'a>, slot: &[&'a Task], at: usize) -> Self {
        let Timeline { service, workload, tasks, setting, .. } = *timeline;
        let task = slot[at];
        let state = match task.state {
            TaskState::Complete if workload == Workload::Server => RunState::Crashed,
            TaskState::Complete => RunState::Completed,
            TaskState::Failed if died_with_its_node(task, tasks, setting) => RunState::Displaced(Reason::ContainerLost),
            TaskState::Failed | TaskState::Rejected => match task.reason() {
                reason if reason.is_displacement() => RunState::Displaced(reason),
                reason if reason.fault() == Fault::Program && task.state == TaskState::Failed => RunState::Crashed,
                reason => RunState::NeverStarted(reason),
            },
            _ if task.state.is_over() => RunState::Stopped,
            _ if setting.node(task).is_some_and(|node| node.state == NodeState::Down) => RunState::Lost,
            _ if task.is_stopping() => RunState::Stopped,
            TaskState::Running => RunState::Running,
            _ => RunState::Waiting,
        };
        let uptime = uptime(service, state, slot, at, setting.listed_at).unwrap_or_default();
        let is_current = service.is_revision_of(task);
        let never_came_up = match state {
            RunState::Crashed => match task.reason() {
                Reason::NotStarted | Reason::UnknownUser => true,
                Reason::Unhealthy => task.message != "started",
                _ => task.message == "starting",
            },
            state => matches!(state, RunState::NeverStarted(_)),
        };
        Self { task, state, uptime, is_current, never_came_up, has_lasted: false, crash_time: Duration::ZERO }
    }

    pub fn is_running(&self) -> bool {
        self.state == RunState::Running
    }

    pub(crate) fn has_crashed(&self) -> bool {
        self.state == RunState::Crashed
    }

    pub fn has_failed(&self) -> bool {
        matches!(self.state, RunState::Crashed | RunState::NeverStarted(_))
    }

    pub(crate) fn is_displaced(&self) -> bool {
        matches!(self.state, RunState::Displaced(_))
    }

    pub(crate) fn shares_revision(&self, other: &Self) -> bool {
        (self.is_current && other.is_current)
            || (&self.task.image, &self.task.rest) == (&other.task.image, &other.task.rest)
    }
}

/// True if a signal or a reboot ended the task, and the task's error names no cause.
fn was_killed(task: &Task) -> bool {
    let has_cause = || task.was_unhealthy() || reports_out_of_memory(&task.error);
    task.state == TaskState::Failed && matches!(task.exit_code, Some(137 | 143 | 255)) && !has_cause()
}

/// True if the task was killed, and a restart of its node cannot be ruled out, because Docker updated the node at about
/// that time or later.
pub(super) fn may_have_died_with_its_node(task: &Task, setting: TimelineContext<'_>) -> bool {
    was_killed(task) && setting.node(task).and_then(|node| node.written) >= task.since.map(|end| end.before(SETTLED))
}

/// True if the task was killed by a restart of its engine, which reports the task's end when it reconnects.
///
/// If another task was killed shortly before, the program is the more likely cause, because it may be exhausting the
/// memory of its nodes.
fn died_with_its_node(task: &Task, tasks: &[Task], setting: TimelineContext<'_>) -> bool {
    if !was_killed(task) {
        return false;
    }
    let Some((node, end)) = setting.node(task).zip(task.since) else { return false };
    let returns = setting.node_returns.iter().filter(|event| event.node == node.id).map(|event| event.at);
    // A short restart leaves no event, only an update of the node object. Networks and labels also cause such updates,
    // and programs also exit with 255, so that exit code needs an event.
    let written = node.written.filter(|_| task.exit_code != Some(255));
    // A restart ends its tasks together, so it cannot explain a task that ended before this task was created.
    let shortly_before = Some(end.before(RECENT))..=task.created.max(Some(end.before(SETTLED)));
    let mut others = tasks.iter().filter(|other| other.id != task.id && other.image == task.image);
    returns.chain(written).any(|at| Some(at) > task.created && at.apart(end) <= SETTLED)
        && !others.any(|other| was_killed(other) && shortly_before.contains(&other.since))
}

fn uptime(service: &Service, state: RunState, slot: &[&Task], at: usize, listed_at: Time) -> Option<Bounds> {
    let task = slot[at];
    let had_container = task.exit_code.is_some() || task.state == TaskState::Running;
    let replaced = at.checked_sub(1).and_then(|next| slot[next].created);
    let end = match state {
        RunState::Running => {
            let up = listed_at.since(task.since?);
            return Some(Bounds { at_least: up, at_most: up });
        }
        // The node's clock was wrong, but the replacement task was created when this task ended.
        RunState::Crashed if task.since == task.created && task.restart_limit.is_none() => replaced?,
        RunState::Completed | RunState::Crashed => task.since?,
        RunState::Displaced(_) if had_container => task.since?,
        RunState::Lost if had_container => replaced.or(task.since)?.before(USUAL_START),
        RunState::Stopped if had_container && task.error.is_empty() => {
            // The time that the task took to stop does not count as uptime.
            let told = replaced.filter(|_| !service.policy.start_first);
            told.into_iter().chain(task.since.filter(|_| task.state.is_over())).min().unwrap_or(listed_at)
        }
        _ => return None,
    };
    let created = task.created?;
    let restart_delay = if service.restart == RestartCondition::None { Duration::ZERO } else { service.restart_delay };
    let (known_wait, possible_wait) = match slot.get(at + 1) {
        Some(before) if before.ended_by_itself() && before.editable_fields == task.editable_fields => {
            (restart_delay, Duration::ZERO)
        }
        Some(_) if service.policy.start_first => (Duration::ZERO, Duration::ZERO),
        Some(_) => {
            let stops = slot[at + 1..].iter().filter_map(|old| if old.lingers() { Some(listed_at) } else { old.since });
            (stops.max()?.since(created).min(Task::AWAITED_STOP), Duration::ZERO)
        }
        None if is_first(service, task, slot.len()) => (Duration::ZERO, Duration::ZERO),
        None => (Duration::ZERO, restart_delay + service.stop_grace.min(Task::AWAITED_STOP)),
    };
    let at_most = end.since(created).saturating_sub(known_wait);
    Some(Bounds { at_least: at_most.saturating_sub(possible_wait), at_most })
}

/// True if `oldest` was created together with its service, so Docker has forgotten no task of the slot. `listed` is the
/// number of tasks in the slot.
pub(super) fn is_first(service: &Service, oldest: &Task, listed: usize) -> bool {
    // In a full history, the oldest task may have replaced a task that crashed immediately.
    let limit = if listed < KEPT_TASKS { SETTLED } else { SLACK / 3 };
    oldest.created.zip(service.created).is_some_and(|(task, service)| task.since(service) < limit)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;
    use crate::swarm::Node;
    use crate::timeline::{NodeReturn, Timeline};

    #[test]
    fn uptime_leaves_out_what_a_task_waited_for() {
        let service = sample::service("web", "r/web:1");
        // The expected uptime is that of the second-to-last task.
        for (story, seconds) in [
            ("old-stopped:900 crashed:7 running:1", [7, 7]),
            ("old-stopped:900+30 crashed:7 running:1", [7, 7]),
            ("crashed:2 crashed:7 running:1", [7, 7]),
            ("old-stopped:900 stopped:7+10 running:1", [7, 7]),
            // The earlier tasks are forgotten, so the task may have waited for a restart delay or a stop.
            ("crashed:20 running:1", [5, 20]),
            ("old-stopped:900 no-image:60 running:1", [0, 0]),
        ] {
            let tasks = sample::story(&service, story);
            let Bounds { at_least, at_most } = sample::timeline(&service, &tasks).runs[1].uptime;
            assert_eq!([at_least.as_secs(), at_most.as_secs()], seconds, "{story}");
        }
    }

    #[test]
    fn an_edit_of_its_node_does_not_turn_a_restart_into_a_failure() {
        let service = sample::service("web", "r/web:1");
        let nodes = crate::swarm::nodes_by_id(vec![Node { written: Some(sample::NOW), ..sample::node("a") }]);
        for (story, state) in [("killed:60", "ok"), ("crashed:60", "failing"), ("killed:60 killed:60", "crash-loop")] {
            let tasks = sample::story(&service, &format!("old-stopped:900 {story} running:30"));
            assert_eq!(sample::health(&service, &tasks, &nodes).state.label(), state, "{story}");
        }
    }

    #[test]
    fn a_task_that_ended_when_its_node_returned_did_not_crash() {
        let service = sample::service("web", "r/web:1");
        let nodes = crate::swarm::nodes_by_id(vec![sample::node("a")]);
        for (story, returned, is_displaced) in [
            ("killed:60", 2, true),
            ("killed:60", 40, false),
            ("crashed:60", 2, false),
            ("unhealthy:60", 2, false),
            ("killed:60 killed:60", 2, false),
            ("killed:1 killed:1", 2, false),
        ] {
            let node_returns = &[NodeReturn {
                node: "a-id".into(),
                at: sample::NOW.before(Duration::from_secs(returned)),
                left: None,
            }];
            let tasks = sample::story(&service, story);
            let timeline = Timeline::new(
                &service,
                &tasks,
                TimelineContext { node_returns, ..TimelineContext::at(sample::NOW, &nodes) },
            );
            assert_eq!(timeline.runs[0].is_displaced(), is_displaced, "{story}, {returned} s");
        }
    }
}
