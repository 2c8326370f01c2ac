//! Checks whether the nodes have room for a service's new tasks, considering reservations, host ports, plugins and the
//! maximum replicas per node.
//!
//! Tasks that have not been loaded yet can only use up more room, so missing data never causes a false finding.

use crate::finding::{Code, FindingWithoutSubject, Severity};
use crate::swarm::{
    Availability, EditableFields, Node, NodeLoads, OwnTasks, SchedulerRefusal, Service, ServiceMode, UpdateState,
    admits, listed,
};
use crate::text::command::Command;
use crate::text::command::Flag;
use crate::text::{Hint, quoted};
use crate::world::World;

/// The order in which an update replaces tasks. The start-first variants record who chose the order, which decides the
/// hint.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ReplacementOrder {
    /// The old task stops first, which frees its resources for the new task.
    StopFirst,
    /// The new task starts while the old task still runs, because the service's update policy says so.
    StartFirst,
    /// The new task starts while the old task still runs, because the operator chose start-first for this plan.
    StartFirstChosen,
    /// The new task starts while the old task still runs, but the operator can switch this plan to stop-first.
    StartFirstOptional,
}

/// Reports new tasks that would not fit after the service is updated to `target`.
///
/// Returns `None` if all tasks fit. Also returns `None` if no node is available to the service at all, because other
/// checks report that problem.
pub(super) fn check(
    service: &Service,
    target: &EditableFields,
    order: ReplacementOrder,
    world: &World,
    loads: &NodeLoads<'_>,
) -> Option<FindingWithoutSubject> {
    let nodes: Vec<&Node> = world.candidates(service).into_iter().filter(|node| admits(target, node)).collect();
    let open = || nodes.iter().filter(|node| node.takes_tasks());
    let wanted = match service.mode {
        ServiceMode::Replicated(replicas) => replicas,
        ServiceMode::Global | ServiceMode::GlobalJob => open().count() as u64,
        ServiceMode::ReplicatedJob(_) => 1,
        ServiceMode::Other(_) => 0,
    };
    if wanted == 0 || open().next().is_none() {
        return None;
    }
    let is_global = matches!(service.mode, ServiceMode::Global | ServiceMode::GlobalJob);
    let room = |node: &Node| loads.room(node, service, target).min(if is_global { 1 } else { u64::MAX });
    let total = open().map(|node| room(node)).fold(0, u64::saturating_add);
    let refusals = |own| nodes.iter().filter_map(move |node| Some((*node, loads.refusal(node, service, target, own)?)));
    if total == 0 {
        let refusals: Vec<_> = refusals(OwnTasks::Leave).collect();
        let message = format!("no node has room for a new task: {}", listed(&refusals));
        return Some(FindingWithoutSubject::new(Severity::Error, Code::NoRoom, message, remedy(&refusals)));
    }
    let fits_beside = open().any(|node| loads.refusal(node, service, target, OwnTasks::Stay).is_none());
    if order != ReplacementOrder::StopFirst && !service.mode.is_job() && !fits_beside {
        let refusals: Vec<_> = refusals(OwnTasks::Stay).collect();
        let message = format!("start-first needs room for one more task, and no node has it: {}", listed(&refusals));
        let hint = match order {
            ReplacementOrder::StartFirstChosen => {
                "leave start-first off: the old task then makes room for the new one".into()
            }
            ReplacementOrder::StartFirstOptional => Flag::StopFirst + " stops the old task first, which makes room",
            // With another order, the present rollout would stop tasks that still run well.
            _ if service.update.as_ref().is_some_and(|update| update.state == UpdateState::Updating) => {
                "free room on a node first: editing the service now would give more tasks the image being rolled out"
                    .into()
            }
            _ => Hint::from(format!(
                "run `docker service update --update-order stop-first {}` first: the old task then makes room",
                quoted(&service.name)
            )),
        };
        return Some(FindingWithoutSubject::new(Severity::Error, Code::NoRoom, message, hint));
    }
    if total >= wanted {
        return None;
    }
    let refusals: Vec<_> =
        if is_global { refusals(OwnTasks::Leave).collect() } else { refusals(OwnTasks::Stay).collect() };
    let message = format!("the nodes have room for {total} of {wanted} new tasks: {}", listed(&refusals));
    Some(FindingWithoutSubject::new(Severity::Warning, Code::NoRoom, message, remedy(&refusals)))
}

/// Returns a hint on how to make room for a task. `refusals` lists why each eligible node cannot take the task.
pub(super) fn remedy(refusals: &[(&Node, SchedulerRefusal)]) -> Hint {
    let is_inactive = refusals.iter().any(|(node, _)| node.availability != Availability::Active);
    // An unavailable node is the cause only if no other node refuses.
    let first = refusals.iter().map(|(_, refusal)| refusal).find(|refusal| **refusal != SchedulerRefusal::Unavailable);
    let advice = match first {
        Some(SchedulerRefusal::Resources(_)) => "free resources on a node, or lower the service's reservations",
        Some(SchedulerRefusal::HostModePort(_)) => "free the port on a node, or publish another one",
        Some(SchedulerRefusal::MaxPerNode(_)) if is_inactive => {
            "make another node available, or raise the service's `max_replicas_per_node`"
        }
        Some(SchedulerRefusal::MaxPerNode(_)) => "add a node, or raise the service's `max_replicas_per_node`",
        Some(SchedulerRefusal::Plugin(_)) => "install the plugin on a node first",
        _ if is_inactive => return format!("make a node available first: {}", Command::activate_a_node()).into(),
        _ if refusals.is_empty() => "add a node that matches the service's constraints and platforms, or change those",
        _ => "start the nodes that do not respond, or add another one",
    };
    advice.into()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;
    use crate::swarm::{Port, Resources, Task, TaskState};
    use crate::world::Observation;

    const GB: u64 = 1 << 30;

    /// Returns a world with the nodes `a` to `c`, each with 4 GB, and the service's tasks on the nodes in `on`.
    fn world(service: &Service, on: &[&str], paused: &[&str]) -> World {
        let mut world = World::default();
        let nodes = ["a", "b", "c"].map(|name| {
            let mut node = sample::node(name);
            node.offer.resources = Some(Resources { nano_cpus: 1_000_000_000, memory: 4 * GB, ..Resources::default() });
            if paused.contains(&name) {
                node.availability = Availability::Pause;
            }
            node
        });
        world.apply(Observation::Nodes(nodes.to_vec()), sample::NOW);
        world.apply(Observation::Services(vec![service.clone()]), sample::NOW);
        let task = |name: &&str| Task {
            reserved: Some(std::sync::Arc::new(service.needs.reserved.clone())),
            ..sample::task(&format!("t-{name}"), service, name, TaskState::Running, 60)
        };
        world.apply(Observation::Running { of: None, tasks: on.iter().map(task).collect() }, sample::NOW);
        world
    }

    fn told(service: &Service, on: &[&str], paused: &[&str], order: ReplacementOrder) -> String {
        let world = world(service, on, paused);
        let found = check(service, &service.editable_fields, order, &world, &world.loads());
        found.map_or_default(|found| format!("{}: {}", found.severity, found.message))
    }

    #[test]
    fn a_node_is_to_be_activated_only_if_one_is_not_active() {
        let active = sample::node("a");
        let paused = Node { availability: Availability::Pause, ..sample::node("b") };
        let hint =
            |nodes: &[(&Node, SchedulerRefusal)]| remedy(nodes).split([' ', ':']).take(3).collect::<Vec<_>>().join(" ");
        let full = SchedulerRefusal::MaxPerNode(1);
        assert_eq!(hint(&[(&active, full.clone()), (&paused, SchedulerRefusal::Unavailable)]), "make another node");
        assert_eq!(hint(&[(&active, full)]), "add a node,");
        assert_eq!(hint(&[(&paused, SchedulerRefusal::Unavailable)]), "make a node");
        assert_eq!(hint(&[(&active, SchedulerRefusal::Unavailable)]), "start the nodes");
        assert_eq!(hint(&[]), "add a node");
    }

    #[test]
    fn each_shortage_by_order_of_replacement() {
        use ReplacementOrder::{StartFirst, StopFirst};
        let with = |change: fn(&mut Service)| {
            let mut service = Service { mode: ServiceMode::Replicated(3), ..sample::service("db", "r/db:1") };
            change(&mut service);
            service
        };
        let all = ["a", "b", "c"];
        let limited = with(|service| service.needs.max_per_node = 1);
        let port = with(|service| service.needs.ports = vec![Port { number: 80, protocol: "tcp".into() }]);
        let heavy = with(|service| service.needs.reserved.memory = 3 * GB);
        let huge = with(|service| service.needs.reserved.memory = 9 * GB);
        let global = Service { mode: ServiceMode::Global, ..huge.clone() };
        let one = "start-first needs room for one more task, and no node has it: a, b, c";
        for (service, paused, order, wanted) in [
            (&with(|_| ()), &[][..], StartFirst, String::new()),
            (&limited, &[], StopFirst, String::new()),
            (&limited, &[], StartFirst, format!("error: {one} (already at the limit of 1 per node)")),
            (&port, &[], StopFirst, String::new()),
            (&port, &[], StartFirst, format!("error: {one} (port 80/tcp in use)")),
            (&heavy, &[], StopFirst, String::new()),
            (&heavy, &[], StartFirst, format!("error: {one} (2 GiB of memory short)")),
            (&huge, &[], StopFirst, "error: no node has room for a new task: a, b, c (5 GiB of memory short)".into()),
            (&global, &[], StopFirst, "error: no node has room for a new task: a, b, c (5 GiB of memory short)".into()),
            (
                &limited,
                &["c"],
                StopFirst,
                "warning: the nodes have room for 2 of 3 new tasks: c (accepts no new tasks), a, b (already at the \
                 limit of 1 per node)"
                    .into(),
            ),
            // Other checks report that no node is available.
            (&limited, &["a", "b", "c"], StopFirst, String::new()),
        ] {
            assert_eq!(told(service, &all, paused, order), wanted, "{:?} {order:?}", service.needs);
        }
        // A service without running tasks needs no extra room for start-first.
        assert_eq!(told(&limited, &[], &[], StartFirst), "");
    }
}
