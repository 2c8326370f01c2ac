//! Reads the lists of services and tasks, and saves a series of updates from reading them again for each.
//!
//! In such a series, the lists are kept between reads. A read then renews only the services that an update of its group
//! depends on or may harm, and those that Docker's events name. As in an idle console, the tasks of all other services
//! may be up to [`LONGEST_USE`] old. If the events are incomplete, or a node has changed, everything is read again.

use std::collections::BTreeSet;
use std::time::Duration;

use pinnace_core::diagnosis::change_watch::surroundings;
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::swarm::{GroupKey, Service, Task};
use pinnace_core::time::ClockOffset;
use pinnace_core::world::{Observation, World};
use tokio::sync::Mutex;
use tokio::time::Instant;

use super::{ApiListing, Docker, DockerError, DockerEvent, TaskFilter};

const LONGEST_USE: Duration = Duration::from_secs(60);
/// The maximum number of services to read by their ids, which all go into the URL.
const MOST_RENEWED: usize = 400;

/// The lists whose length grows with the number of services.
#[derive(Clone)]
pub(crate) struct LongLists {
    pub services: ApiListing<Service>,
    /// The tasks that should be running.
    pub tasks: ApiListing<Task>,
}

impl LongLists {
    /// Reads the lists while `nodes` runs. The tasks are decoded last, because their times depend on the nodes' clocks.
    pub(crate) async fn read<T>(docker: &Docker, nodes: impl Future<Output = T>) -> (Result<Self, DockerError>, T) {
        let which = TaskFilter::Running;
        let (nodes, services, tasks) = tokio::join!(nodes, docker.list_services(None), docker.get_tasks(which));
        let lists = async { Ok(Self { services: services?, tasks: docker.decode_tasks(which, &tasks?).await? }) };
        (lists.await, nodes)
    }
}

#[derive(Default)]
pub(crate) struct KeptLists(Mutex<Option<Kept>>);

struct Kept {
    lists: LongLists,
    read_at: Instant,
    /// The offset with which the times in the lists were converted.
    offset: ClockOffset,
    /// The newest event that the lists reflect.
    last_event: DockerEvent,
}

impl KeptLists {
    /// Returns the lists, in which the surroundings of `group` are up to date. See [`LongLists::read`] for `nodes`.
    pub(crate) async fn renew<T>(
        &self,
        docker: &Docker,
        group: &GroupKey,
        nodes: impl Future<Output = T>,
    ) -> (Result<LongLists, DockerError>, T) {
        let mut slot = self.0.lock().await;
        let kept = slot.take().filter(|kept| kept.read_at.elapsed() < LONGEST_USE);
        let since = kept.as_ref().map(|kept| &kept.last_event);
        let (nodes, events) = tokio::join!(nodes, docker.events_since(since));
        let last_event = events.last().cloned();
        let (lists, read_at) = if let Some(mut kept) = kept
            && kept.catch_up(docker, group, &events).await.is_some()
        {
            (Ok(kept.lists), kept.read_at)
        } else {
            (LongLists::read(docker, async {}).await.0, Instant::now())
        };
        if let (Ok(lists), Some(last_event)) = (&lists, last_event) {
            *slot = Some(Kept { lists: lists.clone(), read_at, offset: docker.clock_offset(), last_event });
        }
        (lists, nodes)
    }
}

impl Kept {
    /// Reads what may have changed. Returns `None` if that is unknown or cannot be read, or if it is too much.
    async fn catch_up(&mut self, docker: &Docker, group: &GroupKey, events: &[DockerEvent]) -> Option<()> {
        // The engine drops its oldest events first, so none is missing if it still has the last one that was seen.
        let fresh = &events[events.iter().position(|event| *event == self.last_event)? + 1..];
        if fresh.iter().any(|event| event.kind == "node") || self.offset != docker.clock_offset() {
            return None;
        }
        let mut world = World::default();
        world.apply(Observation::Services(self.lists.services.items.clone()), docker.clock().now());
        let mut due: BTreeSet<ServiceId> = surroundings(&world, group);
        due.extend(fresh.iter().filter(|event| event.kind == "service").map(|event| event.id.as_str().into()));
        if due.is_empty() || due.len() > MOST_RENEWED {
            return None;
        }

        let services = docker.list_services(Some(&Vec::from_iter(due.iter().cloned()))).await.ok()?;
        // Docker refuses to list the tasks of a service that is gone.
        let present: Vec<ServiceId> = services.items.iter().map(|service| service.id.clone()).collect();
        if present.is_empty() || services.unreadable > 0 {
            return None;
        }
        let tasks = docker.list_tasks(TaskFilter::RunningOf(&present)).await.ok().filter(|all| all.unreadable == 0)?;
        self.lists.services.items.retain(|service| !due.contains(&service.id));
        self.lists.services.items.extend(services.items);
        self.lists.tasks.items.retain(|task| !due.contains(&task.service));
        self.lists.tasks.items.extend(tasks.items);
        Some(())
    }
}
