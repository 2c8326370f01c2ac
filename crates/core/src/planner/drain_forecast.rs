//! Predicts what happens to each task on a node when the node is drained or loses a label. Start at [`DrainForecast`].
//!
//! Docker stops all tasks on the node at once, and stops each task before its replacement starts, regardless of update
//! policies. The replacement gets the service's current spec, and the scheduler chooses its node. This was observed on
//! Docker Engine 28.5.2. The rules for replacing tasks are those of swarmkit's `orchestrator/restart` package.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use crate::image::registry::FactQuery;
use crate::plan::{OtherInstances, TaskFate, TaskForecast};
use crate::planner::task_match::matches_target;
use crate::swarm::{
    GroupKey, HealthState, Node, NodeId, NodeLoads, NodeState, OwnTasks, ROLE, Service, ServiceId, ServiceMode, Task,
    TaskState, UpdateState, is_postgres, listed, member_of, satisfies, share_slot,
};
use crate::time::{Time, age};
use crate::world::World;
use crate::world::exposure::Data;
use crate::world::rejections::Rejections;

/// Docker's default stop grace period.
const USUAL_STOP: Duration = Duration::from_secs(10);

/// Docker's default task history limit: the number of tasks that are kept for each slot.
const TASK_HISTORY_LIMIT: usize = 5;

/// Predicts where tasks go when a set of nodes is drained. None of the drained nodes can take a replacement task.
pub(crate) struct DrainForecast<'a> {
    world: &'a World,
    now: Time,
    leaving: &'a BTreeSet<NodeId>,
    /// For a label edit, the node with its new labels: only the tasks whose constraints no longer match must leave.
    /// `None` for a drain.
    labelled: Option<&'a Node>,
    loads: NodeLoads<'a>,
    /// The service of each task that needs another node. A service appears once for each such task.
    movers: Vec<&'a Service>,
    /// For each service with tasks that move, by service id: whether the replacements find a node, and if not, why.
    fits: BTreeMap<&'a str, (TaskFate, String)>,
}

impl<'a> DrainForecast<'a> {
    pub fn new(world: &'a World, leaving: &'a BTreeSet<NodeId>, now: Time) -> Self {
        Self::of_evictions(world, leaving, None, now)
    }

    pub(super) fn of_evictions(
        world: &'a World,
        leaving: &'a BTreeSet<NodeId>,
        labelled: Option<&'a Node>,
        now: Time,
    ) -> Self {
        let (loads, fits) = (world.loads(), BTreeMap::new());
        let mut forecast = Self { world, now, leaving, labelled, loads, movers: Vec::new(), fits };
        let tasks =
            leaving.iter().flat_map(|node| tasks_on(world, node)).filter(|(service, _)| forecast.leaves(service));
        let moves = |fate| matches!(fate, TaskFate::Moves | TaskFate::MayBeLost);
        let moving = tasks.filter(|(service, task)| moves(forecast.without_room(service, task).0));
        forecast.movers = moving.map(|(service, _)| service).collect();
        let services: BTreeMap<&str, &Service> =
            forecast.movers.iter().map(|service| (service.id.as_str(), *service)).collect();
        forecast.fits = services.into_iter().map(|(id, service)| (id, forecast.fit(service))).collect();
        forecast
    }

    /// Predicts what happens to each task that has to leave `node`.
    pub fn of_node(&self, node: &Node) -> Vec<TaskForecast> {
        let tasks = tasks_on(self.world, &node.id).filter(|(service, _)| self.leaves(service));
        tasks.map(|(service, task)| self.of_task(service, task)).collect()
    }

    fn leaves(&self, service: &Service) -> bool {
        self.labelled.is_none_or(|node| !satisfies(node, service))
    }

    fn of_task(&self, service: &Service, task: &Task) -> TaskForecast {
        let (mut fate, mut why) = self.without_room(service, task);
        if fate == TaskFate::Moves
            && let Some((of_service, reason)) = self.fits.get(service.id.as_str())
        {
            (fate, why) = (*of_service, reason.clone());
        }
        let has_successor = matches!(fate, TaskFate::Moves | TaskFate::MayStrand | TaskFate::Stranded);
        let is_last = has_successor && self.is_last(service);
        if is_last && fate == TaskFate::Moves && self.labelled.is_none() && service.stop_grace > USUAL_STOP {
            why = format!("may take {} to stop", age(service.stop_grace));
        }
        let was_failing = keeps_failing(self.world, service) || is_next_try(self.world, service, task);
        if was_failing && fate == TaskFate::Moves {
            "the drain does not wait for a replacement".clone_into(&mut why);
        }
        let is_changed = has_successor && returns_changed(self.world, service, task);
        TaskForecast {
            task: task.id.clone(),
            service: service.name.clone(),
            service_id: service.id.clone(),
            group: GroupKey::of(service),
            slot: task.slot,
            fate,
            why,
            returns_with: is_changed.then(|| service.image().to_owned()),
            is_last,
            was_failing,
            member: if is_postgres(service) { database_member(service) } else { String::new() },
            other_instances: (is_postgres(service) && fate != TaskFate::Stays).then(|| self.other_instances(service)),
            leaves: if has_successor { Data::of(service).local_sources() } else { Vec::new() },
        }
    }

    /// Predicts what happens to a task, and why, from its service's mode and restart policy alone. Does not check
    /// whether another node has room for a replacement.
    fn without_room(&self, service: &Service, task: &Task) -> (TaskFate, String) {
        if self.labelled.is_some() && !matches!(service.mode, ServiceMode::Replicated(_)) {
            return (
                TaskFate::Ends,
                if service.mode.is_job() { "the running job is interrupted" } else { "global" }.to_owned(),
            );
        }
        if service.mode.is_job() || task.desired == TaskState::Complete {
            return (TaskFate::Stays, "a job keeps running until it completes".to_owned());
        }
        if service.mode == ServiceMode::Global {
            return (TaskFate::Ends, "a global service; starts again when the node is active".to_owned());
        }
        let Some(limit) = &task.restart_limit else { return (TaskFate::Moves, String::new()) };
        if limit.attempts == 0 {
            return (TaskFate::Lost, "its restart condition is `none`, so Docker does not replace the task".to_owned());
        }
        // Each earlier task in this slot with the same spec has used up one restart attempt.
        let is_earlier = |other: &&Task| {
            other.slot == task.slot && other.id != task.id && other.created < task.created && has_same_spec(other, task)
        };
        let earlier = || self.world.tasks(&service.id).iter().filter(is_earlier);
        let counts = |other: &&Task| {
            limit.window.is_zero() || other.since.is_none_or(|since| self.now.since(since) <= limit.window)
        };
        let used = earlier().filter(counts).count() as u64;
        if used >= limit.attempts {
            let why = format!("its restart policy allows {}, and none is left", attempts(limit.attempts));
            (TaskFate::Lost, why)
        } else if earlier().count() + 1 >= TASK_HISTORY_LIMIT {
            let why = format!(
                "its restart policy allows {}, and Docker no longer shows how many are left",
                attempts(limit.attempts)
            );
            (TaskFate::MayBeLost, why)
        } else {
            (TaskFate::Moves, String::new())
        }
    }

    /// Predicts whether the replacements for a service's tasks find another node. Also returns the reason if they may
    /// not.
    fn fit(&self, service: &Service) -> (TaskFate, String) {
        let nodes = || self.world.nodes.values().filter(|node| !self.leaving.contains(&node.id));
        let refusal = |node| self.loads.refusal(node, service, &service.editable_fields, OwnTasks::Stay);
        let mut open: Vec<&Node> = nodes().filter(|node| refusal(node).is_none()).collect();
        if open.is_empty() {
            let refusals: Vec<_> = nodes().filter_map(|node| Some((node, refusal(node)?))).collect();
            let why = if refusals.is_empty() {
                "the swarm has no other node".to_owned()
            } else {
                format!("no other node can run it: {}", listed(&refusals))
            };
            return (TaskFate::Stranded, why);
        }
        // The scheduler would choose these nodes, even if they have rejected tasks before. Such a node may have been
        // fixed since, so the fate is not certain.
        let mut rejections = Rejections::of(self.world, service);
        rejections.0.retain(|rejection| open.iter().any(|node| node.id == rejection.node.id));
        // A service without a running task loses nothing.
        if self.world.running_tasks(&service.id).next().is_some() {
            open.retain(|node| !rejections.has(node));
        }
        if open.is_empty() {
            return (
                TaskFate::MayStrand,
                format!("the other nodes have rejected its tasks: {}", rejections.describe()),
            );
        }
        let mut others = self.movers.clone();
        if let Some(own) = others.iter().position(|other| other.id == service.id) {
            others.swap_remove(own);
        }
        if self.loads.always_fits(service, &others, &open) {
            return (TaskFate::Moves, String::new());
        }
        (TaskFate::MayStrand, "another node has room for it, but perhaps not for all tasks that move".to_owned())
    }

    /// Determines whether the service's pgEdge db node has a running instance on a node that is not drained.
    fn other_instances(&self, service: &Service) -> OtherInstances {
        let (group, member) = (GroupKey::of(service), member_of(service));
        let instances = self.world.members(&group);
        let instances = instances.filter(|other| is_postgres(other) && member_of(other) == member);
        let stays = |task: &&Task| task.node.as_ref().is_some_and(|node| !self.leaving.contains(node));
        let tasks = instances.flat_map(|instance| self.world.tasks(&instance.id));
        let running: Vec<&Task> = tasks.filter(|task| task.state == TaskState::Running).filter(stays).collect();
        let responds = |task: &Task| {
            let node = task.node.as_ref().and_then(|id| self.world.nodes.get(id));
            node.is_some_and(|node| node.state == NodeState::Ready)
        };
        if running.iter().any(|task| task.desired == TaskState::Running && responds(task)) {
            OtherInstances::Running
        } else if !self.world.knows_running() || running.iter().any(|task| !responds(task)) {
            // A node that has lost contact with the managers may still run its containers.
            OtherInstances::Unknown
        } else {
            OtherInstances::None
        }
    }

    /// True if the service is healthy, but has no running task outside the drained nodes.
    fn is_last(&self, service: &Service) -> bool {
        let stays = |task: &Task| {
            let node = task.node.as_ref().and_then(|id| self.world.nodes.get(id));
            node.is_some_and(|node| !self.leaving.contains(&node.id))
        };
        let runs = |task: &Task| task.is_up();
        !self.world.state(&service.id).is_trouble()
            && !self.world.tasks(&service.id).iter().any(|task| runs(task) && stays(task))
    }
}

/// True if the task's replacement would run a different image or task template than the task does.
fn returns_changed(world: &World, service: &Service, task: &Task) -> bool {
    // After a completed update, a task can only have an older template if the templates differ in nothing but
    // placement.
    let is_settled = !has_open_rollout(service) && !world.state(&service.id).is_trouble();
    let rest = task.rest.clone().filter(|_| !is_settled);
    !matches_target(&Task { rest, ..task.clone() }, service, &service.editable_fields)
}

fn has_open_rollout(service: &Service) -> bool {
    let has_ended = |state: &UpdateState| matches!(state, UpdateState::Completed | UpdateState::RollbackCompleted);
    service.update.as_ref().is_some_and(|update| !has_ended(&update.state))
}

fn attempts(count: u64) -> String {
    if count == 1 { "1 restart".to_owned() } else { format!("{count} restarts") }
}

fn has_same_spec(one: &Task, other: &Task) -> bool {
    let rest = one.rest.as_ref().zip(other.rest.as_ref()).is_none_or(|(one, other)| one == other);
    one.image == other.image && rest && one.editable_fields.force.value == other.editable_fields.force.value
}

/// Returns the known tasks that are assigned to `node` and meant to run, each with its service. A drain stops them all.
///
/// This includes tasks with the desired state `ready`, which wait for the old task to stop during an update, or for the
/// restart delay after a failure.
pub(crate) fn tasks_on<'a>(world: &'a World, node: &'a NodeId) -> impl Iterator<Item = (&'a Service, &'a Task)> {
    // The task history may be older than the list of running tasks.
    let is_replaced = |task: &Task| {
        let is_next = |other: &Task| other.desired == TaskState::Running && other.created > task.created;
        let is_of_slot = |other: &Task| other.slot == task.slot && (task.slot.is_some() || other.node == task.node);
        world.tasks(&task.service).iter().any(|other| is_of_slot(other) && is_next(other))
    };
    let is_wanted = move |task: &Task| match task.desired {
        TaskState::Running | TaskState::Complete => true,
        TaskState::Ready => !is_replaced(task),
        _ => false,
    };
    let tasks =
        world.services.values().flat_map(|service| world.tasks(&service.id).iter().map(move |task| (service, task)));
    tasks.filter(move |(_, task)| task.node.as_deref() == Some(node) && task.is_on_its_node() && is_wanted(task))
}

/// True if the service's tasks fail repeatedly, even if Docker has paused the update because of those failures.
pub(super) fn keeps_failing(world: &World, service: &Service) -> bool {
    let Some(health) = world.health(&service.id) else { return false };
    let is_loop = health.crashes.as_ref().is_some_and(|crashes| crashes.count > 1);
    is_loop || health.state.is_loop() || health.state == HealthState::Failing
}

/// True if the task is waiting for the restart delay after a failure. Docker only replaces such a task after the delay,
/// even on a drained node.
fn is_next_try(world: &World, service: &Service, task: &Task) -> bool {
    let earlier = world
        .tasks(&service.id)
        .iter()
        .filter(|other| share_slot(service, other, task) && other.created < task.created);
    task.desired == TaskState::Ready && earlier.max_by_key(|other| other.created).is_some_and(Task::failed)
}

/// Returns queries for the task histories that a correct forecast needs. These are the histories of:
///
/// - jobs, whose tasks are missing from the list of running tasks
/// - services with a limited number of restart attempts
/// - services that are being updated or are failing
/// - services whose tasks the remaining nodes may have rejected
pub(crate) fn queries(world: &World, leaving: &BTreeSet<NodeId>) -> BTreeSet<FactQuery> {
    let tasks = leaving.iter().flat_map(|node| tasks_on(world, node));
    let uncertain: BTreeSet<&ServiceId> = tasks
        .filter(|(service, task)| task.restart_limit.is_some() || may_lack_a_place(world, service, leaving))
        .map(|(service, _)| &service.id)
        .collect();
    let needs = |service: &&Service| {
        match world.state(&service.id) {
            HealthState::Finished | HealthState::Stopped => false,
            _ if service.mode.is_job() => true,
            // A task that an update is about to start is missing from the list of running tasks.
            state => state.is_trouble() || uncertain.contains(&service.id) || has_open_rollout(service),
        }
    };
    let unread = world.services.values().filter(|service| !world.knows_history(&service.id)).filter(needs);
    unread.map(|service| FactQuery::Tasks(service.id.clone())).collect()
}

/// True if the service's tasks may have to move to a node that has rejected them before. A node that already runs one
/// of the tasks is assumed to accept another, unless ports, reservations or a per-node limit restrict placement.
fn may_lack_a_place(world: &World, service: &Service, leaving: &BTreeSet<NodeId>) -> bool {
    let needs = &service.needs;
    let needs_room = needs.max_per_node > 0 || !needs.ports.is_empty() || !needs.reserved.is_empty();
    let mut hosts = world.running_tasks(&service.id).filter_map(|task| world.node_of(task));
    let runs_elsewhere = hosts.any(|node| node.takes_tasks() && !leaving.contains(&node.id));
    matches!(service.mode, ServiceMode::Replicated(_)) && (needs_room || !runs_elsewhere)
}

fn database_member(service: &Service) -> String {
    let role = service.safety_label(ROLE).map_or_default(|role| format!(", {role}"));
    format!("db node {}{role}", member_of(service))
}
