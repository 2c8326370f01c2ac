//! The health of all services, with the totals that a console asks for with each frame.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::time::Duration;

use super::World;
use crate::id::ServiceId;
use crate::swarm::{GroupKey, Health, HealthState, Service, is_about_image};

/// The health of each service, by its id.
#[derive(Clone, Debug, Default)]
pub(super) struct HealthTable {
    by_service: HashMap<ServiceId, Health>,
    /// The number of services in each state; a state without any may be left out.
    counts: BTreeMap<HealthState, usize>,
    /// The images that tasks cannot get, each with the number of services that have this error.
    failed_images: BTreeMap<String, u64>,
    /// The ids of the services whose tasks fail or keep ending, or whose rollout is paused for that.
    failing: BTreeSet<ServiceId>,
    /// The number of missing services of each group; one without any is left out.
    missing: BTreeMap<GroupKey, usize>,
    /// The time after which a wait needs attention; `None` for the default.
    pub(super) stuck: Option<Duration>,
}

fn failed_image(health: &Health) -> Option<&str> {
    health.error.as_ref().filter(|error| is_about_image(&error.text)).map(|error| error.image.as_str())
}

impl HealthTable {
    pub fn insert(&mut self, id: ServiceId, health: Health) {
        self.remove(&id);
        *self.counts.entry(health.state).or_default() += 1;
        if let Some(image) = failed_image(&health) {
            *self.failed_images.entry(image.to_owned()).or_default() += 1;
        }
        if health.state.is_loop() || matches!(health.state, HealthState::Failing | HealthState::Paused) {
            self.failing.insert(id.clone());
        }
        self.by_service.insert(id, health);
    }

    pub fn remove(&mut self, id: &ServiceId) {
        let Some(old) = self.by_service.remove(id) else { return };
        if let Some(count) = self.counts.get_mut(&old.state) {
            *count -= 1;
        }
        if let Some((image, count @ 2..)) = failed_image(&old).and_then(|image| self.failed_images.remove_entry(image))
        {
            self.failed_images.insert(image, count - 1);
        }
        self.failing.remove(id);
    }

    pub(super) fn set_missing(&mut self, group: &GroupKey, count: usize) {
        let before = if count == 0 { self.missing.remove(group) } else { self.missing.insert(group.clone(), count) };
        let all = self.counts.entry(HealthState::Missing).or_default();
        *all = *all + count - before.unwrap_or(0);
    }

    pub(super) fn clear_missing(&mut self) {
        self.missing.clear();
        self.counts.remove(&HealthState::Missing);
    }

    pub fn get(&self, id: &ServiceId) -> Option<&Health> {
        self.by_service.get(id)
    }
}

impl World {
    /// Counts the services in a state; with [`HealthState::Missing`], those that no longer exist.
    pub fn count(&self, state: HealthState) -> usize {
        self.health.counts.get(&state).copied().unwrap_or(0)
    }

    /// Returns the states that services are in, the worst first, each with their number.
    pub fn states(&self) -> impl DoubleEndedIterator<Item = (HealthState, usize)> {
        self.health.counts.iter().map(|(state, count)| (*state, *count)).filter(|(_, count)| *count > 0)
    }

    /// Counts the services whose state needs attention, missing ones included.
    pub fn troubled(&self) -> usize {
        self.states().filter(|(state, _)| state.is_trouble()).map(|(_, count)| count).sum()
    }

    /// Iterates over the images that tasks cannot get at present, each once.
    pub fn failed_images(&self) -> impl Iterator<Item = &String> {
        self.health.failed_images.keys()
    }

    /// Returns the services whose tasks fail or keep ending, or whose rollout is paused for that.
    pub(crate) fn failing(&self) -> impl Iterator<Item = &Service> {
        self.health.failing.iter().filter_map(|id| self.services.get(id))
    }
}

#[cfg(test)]
mod tests {
    use crate::sample;
    use crate::swarm::{HealthState, TaskState};
    use crate::world::{Observation, World};

    #[test]
    fn the_totals_follow_each_service() {
        let mut world = World::default();
        let web = sample::service("web", "reg/web:1");
        let observe = |world: &mut World, seen| drop(world.apply(seen, sample::NOW));
        observe(&mut world, Observation::Nodes(vec![sample::node("a")]));
        observe(&mut world, Observation::Services(vec![web.clone()]));
        for (state, error, troubled, about_images) in [
            (TaskState::Rejected, "No such image: reg/web:1", 1, 1),
            (TaskState::Rejected, "task: non-zero exit (1)", 1, 0),
            (TaskState::Running, "", 0, 0),
        ] {
            let mut task = sample::task("t", &web, "a", state, 60);
            task.error = error.into();
            observe(&mut world, Observation::Tasks { service: web.id.clone(), tasks: vec![task] });
            assert_eq!((world.troubled(), world.failed_images().count()), (troubled, about_images), "{error}");
        }
        assert_eq!(world.states().collect::<Vec<_>>(), [(HealthState::Ok, 1)]);
        observe(&mut world, Observation::GoneServices(vec![web.id]));
        assert_eq!((world.states().count(), world.count(HealthState::Ok)), (0, 0));
    }
}
