//! Finds the chart's events that come from a service's tasks: failures, and the recovery after them.

use super::rows::short_name;
use super::{ChartEvent, ChartEventKind};
use crate::diagnosis::cause::{crash_error, postmortem, short_error};
use crate::swarm::reason::reports_exit;
use crate::swarm::{HealthState, Service, Task, TaskState};
use crate::text::name_list::counted;
use crate::time::Time;
use crate::timeline::limits::{SAME_ONSET, SLACK, STILL_FAILING};
use crate::timeline::{Run, Timeline, Workload};
use crate::world::World;

/// Lists the failures of a service's tasks that reach into the time since `from`, and the recoveries.
///
/// An *outage* lasts while one failure follows another. It has one event for each *series*: the tasks that ended in the
/// same way, with none of the service's `changes` in between.
pub(super) fn of(world: &World, service: &Service, changes: &[ChartEvent], from: Time) -> Vec<ChartEvent> {
    let timeline = world.timeline(service);
    let mut failed: Vec<&Run<'_>> = timeline.runs.iter().filter(|run| run.has_failed()).collect();
    failed.sort_by_key(|run| run.task.since);
    let Some(health) = world.health(&service.id).filter(|_| !failed.is_empty()) else { return Vec::new() };
    let name = short_name(service);
    let changes = changes.iter().filter(|event| event.kind == ChartEventKind::Change && event.subjects.contains(&name));
    let down_since = health.since.filter(|_| health.state.is_trouble());
    let crashes = Crashes { world, timeline: &timeline, changes: changes.map(|event| event.at).collect(), down_since };

    let mut events = Vec::new();
    let mut outages = failed.chunk_by(|last, next| crashes.follows(last, next)).peekable();
    while let Some(outage) = outages.next() {
        // A service may be in trouble for a new reason, such as a task that finds no node.
        let is_of_trouble = health.since.is_none_or(|since| since <= ended(outage[outage.len() - 1]).after(SAME_ONSET));
        let is_unsettled = (health.state.is_trouble() && is_of_trouble) || health.is_up_again();
        let is_over = outages.peek().is_some() || !is_unsettled;
        let recent = outage.chunk_by(|last, next| crashes.is_alike(last, next)).filter(|series| {
            series.iter().any(|run| ended(run) >= from) || (!is_over && ended(outage[outage.len() - 1]) >= from)
        });
        let known = events.len();
        events.extend(recent.map(|series| ChartEvent { is_over, ..crashes.event(series) }));

        let is_up = health.state == HealthState::Ok && health.workload == Workload::Server;
        let back = crashes.recovery(outage).filter(|_| is_over && is_up && events.len() > known);
        events.extend(back.map(|at| ChartEvent::new(at, ChartEventKind::Recovery, name.clone(), "running again")));
    }
    events
}

fn ended(run: &Run<'_>) -> Time {
    run.task.since.unwrap_or_default()
}

struct Crashes<'a> {
    world: &'a World,
    timeline: &'a Timeline<'a>,
    /// When the service was changed.
    changes: Vec<Time>,
    /// When the service's present trouble began.
    down_since: Option<Time>,
}

impl Crashes<'_> {
    /// True if the service did not recover between two failures.
    fn follows(&self, last: &Run<'_>, next: &Run<'_>) -> bool {
        let due = ended(last).after(STILL_FAILING + self.timeline.service.restart_delay);
        let is_unbroken = next.task.created <= Some(due) || self.down_since.is_some_and(|since| since <= ended(last));
        ended(next) <= ended(last).after(SAME_ONSET) || (!next.has_lasted && is_unbroken)
    }

    fn is_alike(&self, last: &Run<'_>, next: &Run<'_>) -> bool {
        last.shares_revision(next)
            && describe_end(last.task) == describe_end(next.task)
            && !self.changes.iter().any(|at| (ended(last)..ended(next)).contains(at))
    }

    /// True if the series may have had earlier tasks, which Docker has forgotten.
    fn lacks_start(&self, series: &[&Run<'_>]) -> bool {
        let first = series[0].task;
        let deployed = self.changes.iter().filter(|at| Some(at.before(SLACK)) <= first.created).max();
        self.timeline.oldest_after_forgotten().any(|oldest| {
            // The task before `oldest` ended when `oldest` was created.
            let replaced = oldest.task.created.unwrap_or_default();
            let due = replaced.after(STILL_FAILING + self.timeline.service.restart_delay);
            let is_first_of_deploy = deployed.is_some_and(|&at| {
                if oldest.shares_revision(series[0]) {
                    replaced <= at.after(SLACK)
                } else {
                    replaced < at && Some(replaced) < first.created
                }
            });
            Some(due) >= first.created && !is_first_of_deploy && (!series[0].has_lasted || due >= ended(series[0]))
        })
    }

    fn event(&self, series: &[&Run<'_>]) -> ChartEvent {
        let (world, service) = (self.world, self.timeline.service);
        let tasks: Vec<&Task> = series.iter().map(|run| run.task).collect();
        let or_earlier = self.lacks_start(series);
        let lacks_tasks = or_earlier || world.end_of_unlisted_tasks(service) >= ended(series[0]);
        let count = format!("{}{}", if lacks_tasks { "at least " } else { "" }, counted(tasks.len(), "task"));
        let text = format!("{count} {}", describe_end(tasks[0]));
        let is_quoted = postmortem(world, service).is_some_and(|found| tasks.iter().any(|task| task.id == found.task));
        let event = ChartEvent {
            until: tasks.last().and_then(|task| task.since),
            or_earlier,
            ..ChartEvent::new(ended(series[0]), ChartEventKind::Crash, short_name(service), &text)
        };
        event.with_error(world, service, crash_error(world, service).filter(|_| is_quoted), &tasks)
    }

    /// Returns when the last of an outage's slots got a running task again. Returns `None` if that task has since ended,
    /// because Docker then no longer has its start time, or if the slots never lacked a task.
    fn recovery(&self, outage: &[&Run<'_>]) -> Option<Time> {
        let mut back = None;
        for slot in self.timeline.slots() {
            let Some(at) = slot.iter().position(|run| outage.iter().any(|failed| failed.task.id == run.task.id)) else {
                continue;
            };
            if slot[at + 1..].iter().any(|older| older.is_running() || ended(older) > ended(&slot[at]).after(SLACK)) {
                continue;
            }
            let next = slot[..at].iter().rfind(|run| run.is_running() || run.uptime.at_most >= SLACK)?;
            back = back.max(Some(next.task.since.filter(|_| next.is_running())?));
        }
        back
    }
}

/// Describes how a task ended, in words that follow `3 tasks`.
fn describe_end(task: &Task) -> String {
    if task.state == TaskState::Complete {
        return "exited with code 0".to_owned();
    }
    if let Some(code) = task.exit_code.filter(|_| reports_exit(&task.error) && !task.was_unhealthy()) {
        return format!("failed (exit {code})");
    }
    let end = if task.error.is_empty() { task.end_note() } else { short_error(&task.error, &task.image) };
    format!("failed: {}", end.trim_start_matches("task: "))
}
