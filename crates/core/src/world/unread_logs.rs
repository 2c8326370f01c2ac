//! Finds the times for which a service's logs are not completely known. A count over such a time is only a lower bound,
//! and "none" must not be said of it.

use std::collections::BTreeMap;
use std::time::Duration;

use super::{ServiceEventKind, World};
use crate::swarm::{NodeState, Service, Task, TaskState};
use crate::time::Time;
use crate::timeline::activity::{Activity, Period};
use crate::timeline::limits::{SETTLED, SLACK, USUAL_START};

/// How long it can take to read the logs of several tasks, so that the end of one task's reading is not a gap.
const READING: Duration = Duration::from_secs(10);

impl World {
    /// Lists the periods up to `until` in which a task of the service may have logged lines that are missing from
    /// `logs`, which has the activity of tasks by their ids.
    pub(crate) fn unread_periods(
        &self,
        service: &Service,
        logs: &BTreeMap<String, Activity>,
        until: Time,
    ) -> Vec<Period> {
        let unlisted = Period { from: service.created.unwrap_or_default(), to: self.end_of_unlisted_tasks(service) };
        let mut all = Vec::from_iter((unlisted.to > unlisted.from).then_some(unlisted));
        for task in self.tasks(&service.id) {
            let Some(life) = self.life(task, until) else { continue };
            match logs.get(&task.id) {
                Some(log) => all.extend(log.unread(Period { to: life.to.min(until.before(READING)), ..life })),
                None => all.push(life),
            }
        }
        all
    }

    /// Returns the last time at which the service may have had a task that is gone or on its way out, and whose log is
    /// missing from `logs`.
    pub(crate) fn end_of_unread_tasks(
        &self,
        service: &Service,
        logs: &BTreeMap<String, Activity>,
        until: Time,
    ) -> Time {
        let unread = self.tasks(&service.id).iter().filter(|task| !task.is_up() && !logs.contains_key(&task.id));
        let ends = unread.filter_map(|task| self.life(task, until)).map(|period| period.to);
        ends.fold(self.end_of_unlisted_tasks(service), Time::max)
    }

    /// Returns the period in which a task's program may have run. `None` if the task never had a container.
    pub(crate) fn life(&self, task: &Task, until: Time) -> Option<Period> {
        let created = task.created.filter(|_| task.container.is_some())?;
        let is_lost = self.node_of(task).is_some_and(|node| node.state != NodeState::Ready);
        Some(match task.since {
            Some(ended) if task.state.is_over() => Period { from: created, to: ended },
            Some(started) if task.state == TaskState::Running && !is_lost => Period { from: started, to: until },
            _ if task.state < TaskState::Starting => return None,
            _ => Period { from: created, to: until },
        })
    }

    /// Returns the last time at which the service may have had a task that is not listed. Docker keeps only a few tasks
    /// of each slot, and none of a slot that scaling has removed.
    pub(crate) fn end_of_unlisted_tasks(&self, service: &Service) -> Time {
        let events = self.service_events().iter().filter(|event| event.service == service.id);
        let scalings = events.filter_map(|event| match event.kind {
            ServiceEventKind::Scaled { from, to } => Some((event.at, from, to)),
            _ => None,
        });
        let in_spec =
            service.previous_differs.iter().filter_map(|edit| Some((service.updated?, edit.before?, edit.after?)));
        let (fewer, more): (Vec<_>, Vec<_>) = scalings.chain(in_spec).partition(|(_, from, to)| to < from);

        let timeline = self.timeline(service);
        let successors = timeline.oldest_after_forgotten().map(|run| run.task);
        let is_new_slot =
            |task: &&Task| more.iter().any(|(at, ..)| task.created.is_some_and(|own| own.apart(*at) <= SLACK));
        let stopping = service.stop_grace.min(SETTLED);
        let replaced = successors.filter(|task| !is_new_slot(task)).filter_map(|task| {
            let (created, since) = task.created.zip(task.since)?;
            Some(match (service.policy.start_first, task.state.is_over()) {
                (false, false) => since,
                (true, false) => since.after(stopping),
                // Docker forgets the task that ended first, and does not keep when an ended task started.
                (false, true) => since.min(created.after(stopping)),
                (true, true) => since.min(created.after(USUAL_START + stopping)),
            })
        });
        let removed = fewer.iter().map(|(at, ..)| at.after(stopping));
        let never_listed = service.updated.filter(|_| timeline.runs.is_empty());
        replaced.chain(removed).chain(never_listed).max().unwrap_or_default()
    }
}
