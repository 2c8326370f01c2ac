//! What was seen of tasks: the engine keeps only five a slot.

use std::borrow::Borrow;
use std::collections::BTreeMap;
use std::time::Duration;

use crate::reference::{digest_of, same};
use crate::swarm::id::{NodeId, ServiceId};
use crate::swarm::{
    ENDANGERED_KEPT, LONG_RUN, SETTLED, Service, Task, TaskState, UntouchedHash, endangered_task, has_failed_since,
};
use crate::time::Time;

/// The runs and failures that were seen, by service id and image, and the nodes that had an image.
#[derive(Clone, Debug, Default)]
pub(crate) struct TaskMemory {
    /// The longest run of a task that was seen running, and when that was seen last.
    runs: BTreeMap<ServiceId, BTreeMap<String, (Duration, Time)>>,
    /// The time of the newest failure.
    failures: BTreeMap<ServiceId, BTreeMap<String, Time>>,
    /// When the spec of a service was last known to have an image that it has no more.
    replaced: BTreeMap<ServiceId, BTreeMap<String, Time>>,
    /// How the revisions of a service stood when they were seen being replaced, the oldest first.
    revisions: BTreeMap<ServiceId, Vec<ReplacedRevision>>,
    /// The [`endangered_task`] of a service, and when it was listed last.
    endangered: BTreeMap<ServiceId, (Box<Task>, Time)>,
    /// By digest and node id.
    nodes: BTreeMap<String, BTreeMap<NodeId, ImageOnNode>>,
    /// By node id: when the newest task that came there was created.
    newest: BTreeMap<NodeId, Time>,
    /// By service id: the newest task that was seen starting, and since when it was.
    starting: BTreeMap<ServiceId, (String, Time)>,
    /// By service id: how long the newest of these tasks that runs now took to start.
    starts: BTreeMap<ServiceId, Duration>,
}

#[derive(Clone, Copy, Debug, Default)]
struct ImageOnNode {
    /// When a container of it was seen last.
    last: Time,
    has_run: bool,
}

/// The most replaced revisions that are remembered of a service.
const REVISIONS: usize = 8;

/// A revision that another one replaced.
#[derive(Clone, Debug)]
struct ReplacedRevision {
    template: UntouchedHash,
    image: String,
    /// Set if it ran well, and unset if it failed.
    was_well: bool,
}

/// Changes the value of a key, which begins with its default. Thousands of tasks have keys that are known already: those are
/// not copied.
fn update<K: Ord + Borrow<Q>, Q: Ord + ToOwned<Owned = K> + ?Sized, V: Default>(
    map: &mut BTreeMap<K, V>,
    key: &Q,
    change: impl FnOnce(&mut V),
) {
    match map.get_mut(key) {
        Some(value) => change(value),
        None => change(map.entry(key.to_owned()).or_default()),
    }
}

impl TaskMemory {
    /// Takes in tasks as they were listed at `now`.
    pub(super) fn remember(&mut self, tasks: &[Task], now: Time) {
        for task in tasks {
            self.remember_node(task, now);
            if task.is_on_its_node()
                && let Some((node, created)) = task.node.as_ref().zip(task.created)
            {
                update(&mut self.newest, node, |newest| *newest = created.max(*newest));
            }
            self.remember_run(task, now);
            self.remember_start(task);
        }
    }

    /// Takes in the whole task history of a service.
    pub(super) fn remember_endangered(&mut self, service: &ServiceId, tasks: &[Task], now: Time) {
        let kept = self.endangered(service, now).filter(|kept| !has_failed_since(kept, tasks));
        match endangered_task(tasks.iter())
            .filter(|task| kept.is_none_or(|kept| kept.id == task.id || kept.created < task.created))
        {
            Some(task) => drop(self.endangered.insert(service.clone(), (Box::new(task.clone()), now))),
            None if kept.is_none() => drop(self.endangered.remove(service)),
            None => {}
        }
    }

    /// Returns the task whose template this process holds, even if the engine has forgotten it.
    pub(crate) fn endangered(&self, service: &ServiceId, now: Time) -> Option<&Task> {
        let (task, listed) = self.endangered.get(service)?;
        (now.since(*listed) < ENDANGERED_KEPT).then_some(task)
    }

    /// Takes in tasks that failed for their image.
    pub(super) fn remember_failures(&mut self, tasks: &[&Task]) {
        for (task, at) in tasks.iter().filter_map(|task| Some((task, task.since?))) {
            update(&mut self.failures, &task.service, |images| {
                update(images, task.image.as_str(), |newest: &mut Time| *newest = (*newest).max(at));
            });
        }
    }

    /// The engine keeps only the time of the present state: the time since a task's creation also has its wait for a node, for
    /// its image and for the end of the task before it.
    fn remember_start(&mut self, task: &Task) {
        let Some(since) = task.since else { return };
        if task.state == TaskState::Starting {
            update(&mut self.starting, &task.service, |newest| *newest = (task.id.clone(), since));
        } else if task.state == TaskState::Running
            && let Some((_, began)) = self.starting.get(task.service.as_str()).filter(|(id, _)| *id == task.id)
        {
            let took = since.since(*began);
            self.starting.remove(task.service.as_str());
            self.starts.insert(task.service.clone(), took);
        }
    }

    fn remember_node(&mut self, task: &Task, now: Time) {
        let Some((node, digest)) = task.node.as_ref().zip(digest_of(&task.image)) else { return };
        if task.had_its_image() {
            let at = if task.state.is_over() { task.since.unwrap_or(now) } else { now };
            update(&mut self.nodes, digest.as_str(), |nodes| {
                update(nodes, node, |seen: &mut ImageOnNode| {
                    seen.last = seen.last.max(at);
                    seen.has_run |= task.state == TaskState::Running;
                });
            });
        }
    }

    fn remember_run(&mut self, task: &Task, now: Time) {
        let since = task.since.filter(|_| task.state == TaskState::Running);
        let Some(length) = since.map(|since| now.since(since)).filter(|length| *length >= SETTLED) else { return };
        update(&mut self.runs, &task.service, |images| {
            update(images, task.image.as_str(), |(longest, last): &mut (Duration, Time)| {
                // A short run after a long one must not make the long one look recent.
                if length >= *longest || *longest < LONG_RUN {
                    (*longest, *last) = ((*longest).max(length), (*last).max(now));
                }
            });
        });
    }

    /// Takes in that the spec of a service had an image until then, and has another one now.
    pub(super) fn remember_replaced(&mut self, service: &ServiceId, image: &str, until: Time) {
        self.replaced.entry(service.to_owned()).or_default().insert(image.to_owned(), until);
    }

    /// Takes in whether a service ran well or failed with the spec that an update has just replaced.
    pub(super) fn remember_revision(&mut self, old: &Service, was_well: bool) {
        let known = self.revisions.entry(old.id.clone()).or_default();
        known.push(ReplacedRevision { template: old.template.clone(), image: old.image().to_owned(), was_well });
        known.drain(..known.len().saturating_sub(REVISIONS));
    }

    /// Returns whether a service ran well with a template and an image when that was last seen being replaced.
    pub(crate) fn was_well(&self, service: &ServiceId, template: &UntouchedHash, image: &str) -> Option<bool> {
        let is_it = |one: &&ReplacedRevision| one.template == *template && same(&one.image, image);
        self.revisions.get(service)?.iter().rfind(is_it).map(|one| one.was_well)
    }

    /// Forgets a service that no longer exists; what its nodes had stays.
    pub(super) fn forget(&mut self, service: &ServiceId) {
        self.runs.remove(service);
        self.failures.remove(service);
        self.replaced.remove(service);
        self.revisions.remove(service);
        self.endangered.remove(service);
        self.starting.remove(service);
        self.starts.remove(service);
    }

    /// Returns how long a task of a service, by its id, took to start the last time that this was seen.
    pub(crate) fn last_start(&self, service: &ServiceId) -> Option<Duration> {
        self.starts.get(service).copied()
    }

    /// Returns when the spec of a service, by its id, was last known to have an image that was seen being replaced.
    pub(crate) fn last_in_spec(&self, service: &ServiceId, image: &str) -> Option<Time> {
        let images = self.replaced.get(service)?.iter().filter(|(text, _)| same(text, image));
        images.map(|(_, at)| *at).max()
    }

    /// Returns the longest run of a task with this image that was seen in a service, by the service's id, and when it
    /// was seen last; `None` if no task was seen running for the settle time.
    pub(crate) fn longest_run(&self, service: &ServiceId, image: &str) -> Option<(Duration, Time)> {
        let images = self.runs.get(service)?.iter().filter(|(text, _)| same(text, image));
        images.map(|(_, run)| *run).reduce(|one, other| (one.0.max(other.0), one.1.max(other.1)))
    }

    /// Returns when a task with this image was last seen failing in a service, by the service's id.
    pub(crate) fn last_failure(&self, service: &ServiceId, image: &str) -> Option<Time> {
        let images = self.failures.get(service)?.iter().filter(|(text, _)| same(text, image));
        images.map(|(_, at)| *at).max()
    }

    /// Returns when the newest task that was seen on a node was created, by the node's id.
    pub(crate) fn newest_task(&self, node: &NodeId) -> Option<Time> {
        self.newest.get(node).copied()
    }

    /// Returns the ids of the nodes on which a container of an image with this digest was seen, with the last time.
    pub(super) fn nodes_with_image(&self, digest: &str) -> impl Iterator<Item = (&NodeId, Time)> {
        self.nodes.get(digest).into_iter().flatten().map(|(node, seen)| (node, seen.last))
    }

    pub(crate) fn saw_it_run(&self, digest: &str, node: &NodeId) -> bool {
        self.nodes.get(digest).and_then(|nodes| nodes.get(node)).is_some_and(|seen| seen.has_run)
    }
}
