//! Decides whose tasks to read, so that polling stays cheap in a large swarm. Start at [`TaskPollSelector::running`].
//!
//! The running tasks of all services are listed regularly, in *slices* (ranges of service ids) if there are many. A
//! service's full task history is read only when something suggests a problem. Services whose tasks keep changing take
//! *turns*. This module does no I/O, and stores little about healthy services.

use std::collections::{BTreeMap, BTreeSet};

use super::SLICE;
use crate::docker::{KnownServices, hash_of};
use pinnace_core::swarm::id::{NodeId, ServiceId};
use pinnace_core::swarm::{Node, NodeState, Service, ServiceMode, Task, TaskState, UpdateState, candidates};
use pinnace_core::time::Time;
use pinnace_core::timeline::limits::{RECENT, SLACK};

/// The approximate number of running tasks to list in one request. A swarm with more tasks is listed in slices.
const MOST_TASKS: u64 = 2000;
/// Services are added to a request for task histories until they have this many slots in total. Docker keeps five tasks
/// per slot.
const MOST_SLOTS: u64 = MOST_TASKS / 5;
/// The maximum number of services in one request for running tasks, because all their ids go into the URL.
const MOST_SERVICES: usize = 400;
/// The maximum number of unstable services whose task histories are reread after each list of running tasks. The others
/// wait for their turn.
const TURN_SERVICES: usize = 100;
/// Limits the unstable services whose task histories are reread after each list of running tasks. No more services are
/// added once they have this many slots in total.
const TURN_SLOTS: u64 = 1000;

#[derive(Debug, Default)]
struct TrackedService {
    index: u64,
    created: Option<Time>,
    changed: Option<Time>,
    trouble: bool,
    /// True if fewer tasks are running than desired. Comparing two polls may show no change for such a service: its
    /// tasks can start and crash in between, and both polls can fall into a restart delay.
    short: bool,
    /// The state of the service's latest rollout. Docker sends events only when a rollout starts and ends.
    rollout: Option<UpdateState>,
    desired: u64,
    tasks: u64,
    /// A hash of the ids, states and errors of the tasks that should be running, used to detect changes.
    looks: Option<u64>,
    /// The id of the last new task that caused the task history to be read, so that the same task does not cause
    /// another read.
    newest: Option<String>,
    /// True while tasks are stopping. Lists of running tasks omit them, so only the task history shows when they have
    /// stopped.
    is_stopping: bool,
}

/// Remembers enough about services and nodes to decide which task histories to read next.
#[derive(Debug, Default)]
pub(super) struct TaskPollSelector {
    services: BTreeMap<ServiceId, TrackedService>,
    bad_nodes: BTreeSet<NodeId>,
    /// The services with tasks that should stop on an unresponsive node. These tasks stop when the node returns.
    cut_off: BTreeSet<ServiceId>,
    /// True while a node is not ready or a manager is unreachable. The nodes must then be polled, because no event
    /// reports that a manager is reachable again.
    pub(super) has_lost_node: bool,
    /// The nodes that can currently be assigned tasks.
    open_nodes: Vec<Node>,
    /// The services that were read before, so that unchanged ones are not decoded again.
    pub(super) known: KnownServices,
    in_view: BTreeSet<ServiceId>,
    cursor: usize,
    /// True once the running tasks of every slice of services have been listed.
    has_listed_all: bool,
    /// The round-robin position for rereading task histories: the last service read among those on screen, and among
    /// the others.
    last_turns: [ServiceId; 2],
    /// The number of unparsable tasks in each batch of services whose tasks are listed together, keyed by the batch's
    /// first and last service id.
    unreadable: BTreeMap<(ServiceId, ServiceId), usize>,
}

/// True if a job may still have tasks to run. Lists of running tasks omit a job's tasks, because their desired state is
/// `complete`.
fn is_open_job(service: &Service) -> bool {
    let completed = service.completed.unwrap_or(0);
    match service.mode {
        // After one completion too many, Docker may keep creating tasks.
        ServiceMode::ReplicatedJob(wanted) => completed != wanted,
        ServiceMode::GlobalJob => completed == 0 || service.running > Some(0) || service.desired > Some(0),
        _ => false,
    }
}

/// True if a replicated job might be running more often than requested. Only its tasks can confirm that.
fn may_repeat(service: &Service) -> bool {
    let ServiceMode::ReplicatedJob(wanted) = service.mode else { return false };
    service.completed > Some(wanted) || service.running > Some(0)
}

/// True if the service's counts show fewer running tasks than desired.
fn is_short(service: &Service, open_nodes: &[Node]) -> bool {
    // Docker's count for a global service omits tasks that are waiting for their restart delay.
    let nodes = || candidates(service, open_nodes.iter()).len() as u64;
    let least = if service.mode == ServiceMode::Global { nodes() } else { 0 };
    matches!((service.running, service.desired), (Some(running), Some(desired)) if running < desired.max(least))
}

/// True if the service's entry in the service list suggests that its task history should be read.
fn is_trouble(service: &Service, open_nodes: &[Node]) -> bool {
    is_short(service, open_nodes)
        // No count shows that a task of a global job has failed.
        || service.mode == ServiceMode::GlobalJob
 || may_repeat(service)
        // Only the task history shows a task that was told to stop but is still running.
        || (!service.mode.is_job() && service.running > service.desired)
        || service.is_held()
        || service.update.as_ref().is_some_and(|update| update.state != UpdateState::Completed)
}

impl TaskPollSelector {
    /// Forgets every service that is not in `ids`.
    pub(super) fn keep_only(&mut self, ids: &BTreeSet<ServiceId>) {
        self.known.keep_only(ids);
        self.services.retain(|id, _| ids.contains(id));
        self.cut_off.retain(|id| ids.contains(id));
    }

    /// Records new or changed services, and returns those whose task history should be read.
    pub(super) fn services(&mut self, services: &[Service]) -> Vec<ServiceId> {
        let mut wanted = Vec::new();
        for service in services {
            let trouble = is_trouble(service, &self.open_nodes);
            let old = self.services.entry(service.id.clone()).or_default();
            let moved = old.index != service.index;
            let matters = trouble || old.trouble || self.in_view.contains(&service.id);
            if matters && (moved || trouble != old.trouble) {
                wanted.push(service.id.clone());
            }
            old.index = service.index;
            old.created = service.created;
            old.changed = service.updated;
            old.trouble = trouble;
            old.short = is_short(service, &self.open_nodes) || is_open_job(service);
            old.rollout = service.update.as_ref().map(|update| update.state.clone());
            old.desired = service.desired.unwrap_or(0);
            old.tasks = service.running.or(service.desired).unwrap_or(1);
        }
        wanted
    }

    pub(super) fn gone(&mut self, ids: &[ServiceId]) {
        self.known.forget(ids);
        self.services.retain(|id, _| !ids.contains(id));
    }

    /// Records how many running tasks of the services `of` (or of all services) could not be parsed. Returns the total
    /// for the whole swarm.
    pub(super) fn unreadable_tasks(&mut self, of: Option<&[ServiceId]>, count: usize) -> usize {
        let ends = of.and_then(|of| Some((of.iter().min()?.clone(), of.iter().max()?.clone())));
        match ends {
            // Slices are ranges of ids, and their bounds shift as services come and go.
            Some((first, last)) => {
                self.unreadable.retain(|(from, to), _| *to < first || *from > last);
                self.unreadable.insert((first, last), count);
            }
            None => self.unreadable = [((ServiceId::default(), ServiceId::default()), count)].into(),
        }
        self.unreadable.values().sum()
    }

    /// Records the current nodes, and returns those that have just stopped being ready.
    pub(super) fn nodes(&mut self, nodes: &[Node]) -> Vec<NodeId> {
        let bad: BTreeSet<NodeId> =
            nodes.iter().filter(|node| node.state != NodeState::Ready).map(|node| node.id.clone()).collect();
        let open_nodes = nodes.iter().filter(|node| node.takes_tasks()).cloned().collect();
        if open_nodes != self.open_nodes {
            // The desired task count of a global service depends on these nodes.
            self.known.clear();
            self.open_nodes = open_nodes;
        }
        self.has_lost_node = nodes.iter().any(|node| node.state != NodeState::Ready || node.is_lost_manager());
        if !self.bad_nodes.is_subset(&bad) {
            for id in std::mem::take(&mut self.cut_off) {
                self.services.entry(id).and_modify(|noted| noted.is_stopping = true);
            }
        }
        let fresh = bad.difference(&self.bad_nodes).cloned().collect();
        self.bad_nodes = bad;
        fresh
    }

    /// Records the tasks that should be running for the services `of` (or for all services), and returns the services
    /// whose task history should be read.
    ///
    /// A history is needed if the service:
    ///
    /// - has fewer tasks than desired, according to the service list or to `tasks`;
    /// - looks unhealthy or is on screen, and its tasks have changed;
    /// - has a task that is not running, or is on a node that is not ready;
    /// - has a task that may have replaced one that ended by itself.
    ///
    /// Services whose tasks keep changing take turns, with a separate queue for those on screen. This keeps the load on
    /// the managers from growing with the size of an outage.
    pub(super) fn running(&mut self, of: Option<&[ServiceId]>, tasks: &[Task], at: Time) -> Vec<ServiceId> {
        let listed = of.map_or_else(|| self.services.keys().cloned().collect(), <[ServiceId]>::to_vec);
        let mut by_service: BTreeMap<&ServiceId, Vec<&Task>> = listed.iter().map(|id| (id, Vec::new())).collect();
        for task in tasks {
            by_service.entry(&task.service).or_default().push(task);
        }
        let mut wanted = Vec::new();
        for (id, tasks) in by_service {
            let Some(noted) = self.services.get_mut(id) else { continue };
            let now = look(&tasks);
            let newest = tasks.iter().max_by_key(|task| task.created).copied();
            let younger = newest.filter(|newest| {
                // A recent task may belong to a crash loop, even if the service was updated since.
                let is_recent = newest.since.is_some_and(|since| at.since(since) < RECENT);
                let explained = if is_recent { noted.created } else { noted.changed };
                newest.created.zip(explained).is_some_and(|(created, written)| created.since(written) > SLACK)
            });
            let unread = younger.filter(|task| noted.newest.as_ref() != Some(&task.id)).map(|task| task.id.clone());
            let bad_node =
                tasks.iter().any(|task| task.node.as_ref().is_some_and(|node| self.bad_nodes.contains(node)));
            let matters = noted.trouble || self.in_view.contains(id);
            let looks_ill = bad_node || tasks.iter().any(|task| task.state != TaskState::Running);
            // A task may have ended since the services were listed, and its successor waits for a restart
            // delay.
            let fewer = (tasks.len() as u64) < noted.desired;
            if unread.is_some()
                || ((looks_ill || fewer) && noted.looks != Some(now))
                || (matters && noted.looks.is_some_and(|looks| looks != now))
            {
                wanted.push(id.to_owned());
            }
            noted.looks = Some(now);
            noted.tasks = tasks.len() as u64;
            noted.newest = unread.or_else(|| noted.newest.take());
        }
        // Listing all slices takes minutes in a large swarm, and services that are known to be changing cannot wait
        // that long.
        let moves = |id: &ServiceId, noted: &TrackedService| {
            let is_rolling = noted.rollout.as_ref().is_some_and(UpdateState::is_in_progress);
            noted.short || noted.is_stopping || (is_rolling && of.is_some() && self.in_view.contains(id))
        };
        wanted.retain(|id| self.services.get(id).is_some_and(|noted| !moves(id, noted)));
        for (is_in_view, last) in [true, false].into_iter().zip(&mut self.last_turns) {
            let waiting = self.services.iter();
            let waiting = waiting.filter(|(id, noted)| moves(id, noted) && self.in_view.contains(*id) == is_in_view);
            wanted.extend(take_turn(waiting.collect(), last));
        }
        wanted
    }

    /// Removes the next batch of services from `due`, for reading their task histories. Services on screen come first,
    /// because thousands may be waiting in an outage.
    pub(super) fn next_histories(&self, due: &mut BTreeSet<ServiceId>) -> Vec<ServiceId> {
        let (mut next, mut slots, mut in_view) = (Vec::new(), 0, self.in_view.iter());
        while next.len() < SLICE
            && slots < MOST_SLOTS
            && let Some(id) = in_view.find_map(|id| due.take(id)).or_else(|| due.pop_first())
        {
            slots = self.services.get(&id).map_or(1, |noted| noted.desired).saturating_add(slots);
            next.push(id);
        }
        next
    }

    /// Records whether a service's task history has tasks that are still stopping.
    pub(super) fn history(&mut self, service: &ServiceId, tasks: &[Task]) {
        // There is no telling when a task on an unresponsive node will stop.
        let responds = |task: &Task| task.node.as_ref().is_some_and(|node| !self.bad_nodes.contains(node));
        let is_stopping = tasks.iter().any(|task| task.lingers() && responds(task));
        if tasks.iter().any(|task| task.lingers() && !responds(task)) {
            self.cut_off.insert(service.to_owned());
        }
        if let Some(noted) = self.services.get_mut(service) {
            noted.is_stopping = is_stopping;
        }
    }

    /// Records which services are on screen, and returns those that have just appeared.
    pub(super) fn view(&mut self, in_view: &BTreeSet<ServiceId>) -> Vec<ServiceId> {
        let fresh = in_view.difference(&self.in_view).cloned().collect();
        self.in_view.clone_from(in_view);
        fresh
    }

    /// Returns the next batch of services whose running tasks should be listed. `None` means that the swarm is small
    /// enough to list all tasks at once.
    pub(super) fn slice(&mut self) -> Option<Vec<ServiceId>> {
        if self.services.values().map(|noted| noted.tasks).sum::<u64>() <= MOST_TASKS {
            self.cursor = 0;
            return None;
        }
        let (mut ids, mut tasks) = (Vec::new(), 0);
        let start = if self.cursor < self.services.len() { self.cursor } else { 0 };
        for (id, noted) in self.services.iter().skip(start).take(MOST_SERVICES) {
            if !ids.is_empty() && tasks + noted.tasks > MOST_TASKS {
                break;
            }
            tasks += noted.tasks;
            ids.push(id.clone());
        }
        self.cursor = start + ids.len();
        self.has_listed_all |= self.cursor >= self.services.len();
        Some(ids)
    }

    pub(super) fn is_in_first_round(&self) -> bool {
        self.cursor > 0 && !self.has_listed_all
    }
}

/// Picks the next round-robin batch from `waiting`, which must be sorted by id. Starts after `last`, and updates
/// `last`.
fn take_turn(mut waiting: Vec<(&ServiceId, &TrackedService)>, last: &mut ServiceId) -> Vec<ServiceId> {
    let next = waiting.partition_point(|(id, _)| **id <= *last);
    waiting.rotate_left(next);
    let (mut turn, mut slots) = (Vec::new(), 0_u64);
    for (id, noted) in waiting.into_iter().take(TURN_SERVICES) {
        if slots >= TURN_SLOTS {
            break;
        }
        slots = slots.saturating_add(noted.desired);
        last.clone_from(id);
        turn.push(id.clone());
    }
    turn
}

fn look(tasks: &[&Task]) -> u64 {
    let mut tasks: Vec<_> = tasks.iter().map(|task| (&task.id, &task.state, &task.error)).collect();
    tasks.sort();
    hash_of(tasks)
}

#[cfg(test)]
mod tests {
    use super::*;
    use pinnace_core::sample;
    use pinnace_core::swarm::UpdateStatus;

    #[test]
    fn histories_are_for_trouble() {
        let mut notes = TaskPollSelector::default();
        let well = sample::service("well", "i:1");
        let mut ill = sample::service("ill", "i:1");
        ill.running = Some(0);
        let mut paused = sample::service("paused", "i:1");
        paused.update =
            Some(UpdateStatus { state: UpdateState::Paused, message: String::new(), started: None, completed: None });
        let all = [well.clone(), ill.clone(), paused];
        assert_eq!(notes.services(&all), ["ill-id", "paused-id"]);
        assert!(notes.services(&all).is_empty());
        ill.running = Some(1);
        assert_eq!(notes.services(std::slice::from_ref(&ill)), ["ill-id"]);
        assert!(notes.services(&[ill]).is_empty());
        assert_eq!(notes.view(&BTreeSet::from(["well-id".into()])), ["well-id"]);
        let moved = Service { index: 11, ..well };
        assert_eq!(notes.services(&[moved]), ["well-id"]);
    }

    #[test]
    fn a_task_younger_than_the_change_tells_of_an_end() {
        let mut notes = TaskPollSelector::default();
        let service = sample::service("web", "i:1");
        notes.services(std::slice::from_ref(&service));
        let old = sample::task("t1", &service, "a", TaskState::Running, 3600);
        let fresh = sample::task("t2", &service, "a", TaskState::Running, 60);
        assert!(notes.running(None, std::slice::from_ref(&old), sample::NOW).is_empty());
        assert_eq!(notes.running(None, &[old.clone(), fresh.clone()], sample::NOW), ["web-id"]);
        assert!(notes.running(None, &[old, fresh], sample::NOW).is_empty());
    }

    #[test]
    fn trouble_is_read_again_when_its_tasks_change() {
        let mut notes = TaskPollSelector::default();
        let service = Service { running: Some(0), ..sample::service("web", "i:1") };
        assert_eq!(notes.services(std::slice::from_ref(&service)), ["web-id"]);
        let mut task = sample::task("t1", &service, "a", TaskState::Preparing, 3600);
        assert_eq!(notes.running(None, std::slice::from_ref(&task), sample::NOW), ["web-id"]);
        task.state = TaskState::Starting;
        assert_eq!(notes.running(None, std::slice::from_ref(&task), sample::NOW), ["web-id"]);
        assert_eq!(notes.running(None, &[], sample::NOW), ["web-id"]);
        assert_eq!(
            notes.running(None, &[], sample::NOW),
            ["web-id"],
            "a task that waits out its restart delay is in no list"
        );
    }

    #[test]
    fn in_an_outage_services_out_of_view_take_turns() {
        let mut notes = TaskPollSelector::default();
        let short = |nth| Service { running: Some(0), ..sample::service(&format!("s{nth:03}"), "i:1") };
        assert_eq!(notes.services(&(0..250).map(short).collect::<Vec<_>>()).len(), 250, "all of them once");
        notes.view(&BTreeSet::from(["s007-id".into()]));
        let mut read = BTreeMap::<String, usize>::new();
        for _ in 0..5 {
            let wanted = notes.running(None, &[], sample::NOW);
            assert_eq!(wanted.len(), 1 + TURN_SERVICES);
            for id in wanted {
                *read.entry(id.to_string()).or_default() += 1;
            }
        }
        assert_eq!(read.remove("s007-id"), Some(5));
        assert!(read.len() == 249 && read.values().all(|times| (2..=3).contains(times)), "{read:?}");
    }

    #[test]
    fn large_services_take_turns_by_their_slots() {
        let mut notes = TaskPollSelector::default();
        let short =
            |nth| Service { running: Some(99), desired: Some(100), ..sample::service(&format!("s{nth:03}"), "i:1") };
        let ids = notes.services(&(0..100).map(short).collect::<Vec<_>>());
        notes.view(&ids[..40].iter().cloned().collect());
        let mut read = BTreeMap::<String, usize>::new();
        for _ in 0..6 {
            let slice = notes.slice();
            let wanted = notes.running(slice.as_deref(), &[], sample::NOW);
            assert_eq!(wanted.len(), 20);
            for id in wanted {
                *read.entry(id.to_string()).or_default() += 1;
            }
        }
        assert_eq!(read.len(), 100, "{read:?}");
    }

    #[test]
    fn a_task_that_ended_between_two_lists_is_looked_for() {
        let mut notes = TaskPollSelector::default();
        let service = Service { running: Some(1), desired: Some(1), ..sample::service("web", "i:1") };
        assert!(notes.services(std::slice::from_ref(&service)).is_empty());
        assert_eq!(notes.running(None, &[], sample::NOW), ["web-id"]);
        assert!(notes.running(None, &[], sample::NOW).is_empty(), "once: the next list of services says how many run");
    }

    #[test]
    fn a_crash_loop_that_no_count_shows_is_looked_for() {
        let of = |mode, running, completed| Service {
            mode,
            running: Some(running),
            desired: Some(running),
            completed: Some(completed),
            ..sample::service("web", "i:1")
        };
        for (service, again) in [
            // One of two tasks is waiting for its restart delay, and Docker does not count it.
            (of(ServiceMode::Global, 1, 0), true),
            (of(ServiceMode::Global, 2, 0), false),
            (of(ServiceMode::GlobalJob, 0, 0), true),
            (of(ServiceMode::GlobalJob, 0, 2), false),
            (of(ServiceMode::ReplicatedJob(2), 1, 1), true),
            (of(ServiceMode::ReplicatedJob(2), 0, 2), false),
        ] {
            let mut notes = TaskPollSelector::default();
            notes.nodes(&[sample::node("a"), sample::node("b")]);
            notes.services(std::slice::from_ref(&service));
            notes.running(None, &[], sample::NOW);
            assert_eq!(!notes.running(None, &[], sample::NOW).is_empty(), again, "{service:?}");
        }
    }

    #[test]
    fn nodes_are_read_again_until_every_manager_is_reachable() {
        let mut manager = sample::node("a");
        let mut notes = TaskPollSelector::default();
        for (reach, is_lost) in [("reachable", false), ("unreachable", true), ("reachable", false)] {
            manager.reachability = Some(reach.into());
            notes.nodes(std::slice::from_ref(&manager));
            assert_eq!(notes.has_lost_node, is_lost, "{reach}");
        }
    }

    #[test]
    fn tasks_that_cannot_be_read_are_counted_over_all_slices() {
        let of = |ids: &[&str]| ids.iter().map(|id| (*id).into()).collect::<Vec<_>>();
        let mut notes = TaskPollSelector::default();
        assert_eq!(notes.unreadable_tasks(None, 3), 3);
        let mut notes = TaskPollSelector::default();
        for (ids, count, all) in
            [(of(&["a", "b"]), 2, 2), (of(&["c", "d"]), 1, 3), (of(&["a", "b", "c"]), 1, 1), (of(&["d"]), 1, 2)]
        {
            assert_eq!(notes.unreadable_tasks(Some(&ids), count), all, "{ids:?}");
        }
        assert_eq!(notes.unreadable_tasks(None, 0), 0);
    }

    #[test]
    fn many_tasks_are_listed_in_slices() {
        let mut notes = TaskPollSelector::default();
        let services: Vec<_> =
            (0..1000).map(|at| Service { running: Some(9), ..sample::service(&format!("s{at:04}"), "i:1") }).collect();
        assert_eq!(notes.slice(), None);
        notes.services(&services);
        let mut seen = BTreeSet::new();
        let mut turns = 0;
        while seen.len() < 1000 {
            let slice = notes.slice().unwrap();
            assert!(slice.len() <= 223);
            seen.extend(slice);
            turns += 1;
        }
        assert_eq!(turns, 5);
    }

    #[test]
    fn trouble_does_not_wait_for_its_slice() {
        let mut notes = TaskPollSelector::default();
        let named = |name| sample::service(name, "i:1");
        let update = |state| Some(UpdateStatus { state, message: String::new(), started: None, completed: None });
        let listed = named("listed");
        notes.services(&[
            listed.clone(),
            named("healthy"),
            named("stopping"),
            Service { running: Some(0), ..named("short") },
            Service { update: update(UpdateState::Updating), ..named("updating") },
            Service { update: update(UpdateState::Updating), ..named("updating-out-of-view") },
            Service { update: update(UpdateState::RollbackCompleted), ..named("rolled-back") },
        ]);
        notes.view(&["healthy-id", "updating-id", "rolled-back-id"].map(ServiceId::from).into());
        let task = sample::task("t1", &listed, "a", TaskState::Running, 3600);
        notes.history(&"stopping-id".into(), &[Task { desired: TaskState::Shutdown, ..task.clone() }]);
        assert_eq!(notes.running(Some(&[listed.id]), &[task], sample::NOW), ["updating-id", "short-id", "stopping-id"]);
    }

    #[test]
    fn histories_in_view_are_read_first_and_in_lists_of_bounded_size() {
        let mut notes = TaskPollSelector::default();
        let failing =
            |at| Service { running: Some(0), desired: Some(10), ..sample::service(&format!("s{at:03}"), "i:1") };
        let mut due: BTreeSet<ServiceId> =
            notes.services(&(0..500).map(failing).collect::<Vec<_>>()).into_iter().collect();
        notes.view(&BTreeSet::from(["healthy-id".into(), "s499-id".into()]));
        let next = notes.next_histories(&mut due);
        assert_eq!(next[..2], ["s499-id", "s000-id"]);
        assert_eq!((next.len(), due.len()), (40, 460));
    }
}
