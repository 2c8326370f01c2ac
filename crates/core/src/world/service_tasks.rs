//! The tasks of each service: its history, and the running ones that are listed in between.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::time::Duration;

use super::World;
use crate::id::ServiceId;
use crate::swarm::{Task, TaskState};
use crate::time::Time;

/// The number of tasks from which assessing them again delays a key noticeably.
const MANY: usize = 500;
/// The time for which as many are not assessed again if they are listed unchanged. What depends on their ages waits as long.
const UNCHANGED: Duration = Duration::from_secs(30);

/// The known tasks of a service.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct ServiceTasks {
    pub(super) tasks: Vec<Task>,
    /// The time at which the whole task history was applied last; `None` if it was never read.
    pub(super) history_at: Option<Time>,
}

impl ServiceTasks {
    /// Returns whether a long history repeats the one that was applied a moment ago.
    fn is_repeated_by(&self, listed: &[Task], now: Time) -> bool {
        let is_same = |(known, listed): (&Task, &Task)| {
            (&known.id, &known.state, &known.desired, &known.node, &known.error, &known.message)
                == (&listed.id, &listed.state, &listed.desired, &listed.node, &listed.error, &listed.message)
        };
        listed.len() >= MANY
            && listed.len() == self.tasks.len()
            && self.history_at.is_some_and(|at| now.since(at) < UNCHANGED)
            && self.tasks.iter().zip(listed).all(is_same)
    }
}

impl World {
    /// Applies the whole task history of a service; returns the service's id if it has to be assessed again.
    pub(super) fn apply_history(&mut self, service: ServiceId, mut tasks: Vec<Task>, now: Time) -> Option<ServiceId> {
        if self.tasks.get(&service).is_some_and(|known| known.is_repeated_by(&tasks, now)) {
            return None;
        }
        self.correct_times(&mut tasks);
        self.memory.remember(&tasks, now);
        let failures = self.image_failures(&service, &tasks, now);
        self.memory.remember_failures(&failures);
        if let Some(service) = self.services.get(&service) {
            self.crashes.learn(service, &tasks, now);
        }
        if !self.is_continued(&service, &tasks) {
            // The service may have been well in between.
            self.health.remove(&service);
        }
        tasks.shrink_to_fit();
        self.tasks.insert(service.clone(), ServiceTasks { tasks, history_at: Some(now) });
        Some(service)
    }

    /// Applies the running tasks of these services, or of all; returns the ids of those whose tasks changed.
    pub(super) fn apply_running(&mut self, of: Option<&[ServiceId]>, tasks: Vec<Task>) -> Vec<ServiceId> {
        let mut by_service: BTreeMap<ServiceId, Vec<Task>> = BTreeMap::new();
        for task in tasks {
            by_service.entry(task.service.clone()).or_default().push(task);
        }
        let of: Vec<ServiceId> = of.map_or_else(|| self.services.keys().cloned().collect(), <[ServiceId]>::to_vec);
        let mut touched = Vec::new();
        for id in of {
            let fresh = by_service.remove(&id).unwrap_or_default();
            if replace_running(&mut self.tasks.entry(id.clone()).or_default().tasks, fresh) {
                touched.push(id);
            }
        }
        touched
    }
}

/// Replaces the running tasks of a service by those that are listed now; returns whether they differ.
fn replace_running(known: &mut Vec<Task>, mut listed: Vec<Task>) -> bool {
    // What is being removed is in no list of running tasks, and in no later one either.
    let is_kept = |task: &Task| !matches!(task.desired, TaskState::Running | TaskState::Remove);
    if listed.is_empty() && known.iter().all(is_kept) {
        return false;
    }
    let old: HashMap<&str, &Task> = known.iter().map(|task| (task.id.as_str(), task)).collect();
    for task in listed.iter_mut().filter(|task| task.rest.is_none()) {
        if let Some(old) = old.get(task.id.as_str()) {
            (task.rest, task.parts) = (old.rest.clone(), old.parts.clone());
        }
    }
    let is_same = |task: &Task| !is_kept(task) && old.get(task.id.as_str()) == Some(&task);
    if known.iter().filter(|task| !is_kept(task)).count() == listed.len() && listed.iter().all(is_same) {
        return false;
    }
    let ids: HashSet<&str> = listed.iter().map(|task| task.id.as_str()).collect();
    known.retain(|task| is_kept(task) && !ids.contains(task.id.as_str()));
    known.append(&mut listed);
    true
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;
    use crate::world::Observation;

    #[test]
    fn a_long_history_is_assessed_again_if_it_changed_or_is_old() {
        let service = sample::service("web", "r/web:1");
        let mut world = World::default();
        world.apply(Observation::Services(vec![service.clone()]), sample::NOW);
        let mut is_touched = |seconds: i64, first: TaskState| {
            let task = |at: usize| sample::task(&at.to_string(), &service, "a", TaskState::Running, 0);
            let mut tasks: Vec<Task> = (0..MANY).map(task).collect();
            tasks[0].state = first;
            let seen = Observation::Tasks { service: service.id.clone(), tasks };
            !world.apply(seen, Time(sample::NOW.0 + seconds * 1000)).is_empty()
        };
        assert!(is_touched(0, TaskState::Running));
        assert!(!is_touched(5, TaskState::Running));
        assert!(is_touched(10, TaskState::Failed));
        assert!(is_touched(40, TaskState::Failed));
    }
}
