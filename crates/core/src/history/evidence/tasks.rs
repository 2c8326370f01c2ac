//! What tasks show: those that the engine lists, and those that this process saw before the engine forgot them.
//!
//! A task that ended as `shutdown` proves little: one that was only `ready` and one that ran for days and ended with exit code 0 look
//! the same in the API (observed on Docker Engine 28.5.2). It is a proof only if it lived longer than it could have without running.

use std::time::Duration;

use super::{Clues, ProvenRun, has_tasks, is_well};
use crate::finding::Code;
use crate::journal::ChangeEntry;
use crate::plan::StepState;
use crate::reference::same;
use crate::swarm::{GroupKey, LONG_RUN, NodeState, RestartCondition, SETTLED, Service, Task, TaskState, has_crashed};
use crate::time::Time;
use crate::world::World;

/// The lifetime from which a task that failed counts as one that ran.
const HOUR: Duration = Duration::from_secs(3600);

impl Clues<'_> {
    fn add_runs(&mut self, tasks: &[&Task]) {
        let Self { world, service, .. } = *self;
        let now = world.heard.unwrap_or_default();
        let good = world.good_tasks(service, tasks);
        self.likely_ran |= !good.is_empty();
        // Between two crashes a service looks well too.
        let is_well_now = same(self.image, service.image())
            && is_well(world, service)
            && good.iter().any(|task| task.state == TaskState::Running);
        for task in tasks {
            let Some(length) = run_time(task, service, now) else { continue };
            let node = task.node.as_ref().and_then(|id| world.nodes.get(id));
            self.runs.push(match task.state {
                // It stays `running` for as long as its node says nothing.
                TaskState::Running if node.is_some_and(|node| node.state == NodeState::Down) => {
                    ProvenRun::seen(task.since)
                }
                TaskState::Running => {
                    ProvenRun { length: Some(length), until: Some(now), conclusive: length >= LONG_RUN || is_well_now }
                }
                _ => {
                    let is_done = task.state == TaskState::Complete && may_complete(service);
                    ProvenRun { length: Some(length), until: task.since, conclusive: length >= LONG_RUN || is_done }
                }
            });
        }
    }

    /// Every failure counts against a whole revision, also that no node takes its tasks.
    pub(super) fn add_tasks_of_revision(&mut self, tasks: &[&Task]) {
        self.add_runs(tasks);
        for task in tasks {
            if has_crashed(self.service, task) || (!task.error.is_empty() && !task.was_interrupted()) {
                self.failures.push(task.since.or(task.created));
            }
        }
    }

    /// Failures that came with an edit of something else do not count against an image.
    pub(super) fn add_tasks_of_image(&mut self) {
        let Self { world, group, service, image, .. } = *self;
        let (all, now) = (world.tasks(&service.id), world.heard.unwrap_or_default());
        let tasks: Vec<&Task> = all.iter().filter(|task| same(image, &task.image)).collect();
        self.add_runs(&tasks);
        self.missing.extend(tasks.iter().filter(|task| task.lacked_its_image()).map(|task| task.since));

        let mut failures = world.image_failures(&service.id, all, now);
        failures.retain(|task| same(image, &task.image));
        if let Some(warned) = change_despite_edit(world, group, service, image) {
            let since = failures.iter().filter(|task| task.created >= warned.slot.created);
            if let Some(template) = since.min_by_key(|task| task.created).map(|task| &task.rest) {
                // They have the template that the change was warned of.
                failures.retain(|task| task.rest != *template);
            }
        } else {
            // Those of a warned change may have been remembered before its record was read.
            self.failures.extend(world.memory().last_failure(&service.id, image).map(Some));
        }
        self.failures.extend(failures.iter().map(|task| task.since.or(task.created)));

        if all.is_empty() && same(image, service.image()) && is_well(world, service) && has_tasks(world, service) {
            // Tasks of healthy services are not read; the engine's counts say that all of them run.
            let since = world.health(&service.id).and_then(|health| health.since).or(service.updated);
            if since.is_some_and(|since| now.since(since) >= SETTLED) {
                self.runs.push(ProvenRun { length: None, until: Some(now), conclusive: true });
            }
        }
        if let Some((length, last)) = world.memory().longest_run(&service.id, image) {
            self.runs.push(ProvenRun { length: Some(length), until: Some(last), conclusive: length >= LONG_RUN });
        }
    }
}

/// Returns the run time of a task that is proven to have run; `None` without proof. `service` is the service it
/// belongs to.
pub(crate) fn run_time(task: &Task, service: &Service, now: Time) -> Option<Duration> {
    let since = task.since?;
    if task.state == TaskState::Running {
        return Some(now.since(since)).filter(|time| *time >= SETTLED);
    }
    // Without a container the task never ran.
    let created = task.created.filter(|_| task.exit_code.is_some())?;
    let life = since.since(created);
    // A task can wait this long beside the task that it replaces, or while its health is not yet checked.
    let idle = service.restart_delay + service.stop_grace + service.health_start.unwrap_or_default();
    let proves = match task.state {
        TaskState::Complete if may_complete(service) && service.server_sign(task, &[]).is_none() => true,
        // A task that was stopped before it ran has an error.
        TaskState::Complete | TaskState::Shutdown => task.error.is_empty() && life >= LONG_RUN + idle,
        // The error of a container that ran and ended by itself; other errors come from containers that never started
        // or never became healthy. Its life may be a long wait or pull before a short run.
        TaskState::Failed => life >= HOUR + idle && task.exited_with_error() && !task.was_unhealthy(),
        _ => false,
    };
    proves.then_some(life)
}

/// Returns whether a task runs, however short, or is proven to have run.
pub(crate) fn did_run(task: &Task, service: &Service, now: Time) -> bool {
    task.state == TaskState::Running || run_time(task, service, now).is_some()
}

/// Returns whether a task that ends with exit code 0 did what it was meant to do.
fn may_complete(service: &Service) -> bool {
    service.mode.is_job() || service.restart != RestartCondition::Any
}

/// Returns the newest change to an image, if it was applied despite a warning about another edit and did not succeed.
fn change_despite_edit<'a>(
    world: &'a World,
    group: &GroupKey,
    service: &Service,
    image: &str,
) -> Option<&'a ChangeEntry> {
    world.history(group).newest_first().find_map(|entry| {
        let plan = &entry.record.as_ref()?.plan;
        let placed = plan.image_step(&service.id).filter(|placed| same(image, &placed.image.to.image))?;
        let has_failed = entry.step_state(placed.at) != StepState::Done;
        Some((has_failed && plan.finds(Code::OtherEdit, &service.name)).then_some(entry))
    })?
}
