//! Predicts which nodes Docker's scheduler accepts for a task, and why it refuses the others.
//!
//! Start at [`NodeLoads::refusal`]. `constraint` evaluates placement constraints.
//!
//! The filters, their order and their comparisons follow swarmkit's `scheduler` package. The errors of pending tasks
//! confirm them on Docker Engine 28.5.2.

mod constraint;

use std::collections::BTreeMap;
use std::fmt;

pub(crate) use constraint::{compared_value, demanded_label};
use serde_json::Value;

use super::{EditableFields, Node, NodeId, PLATFORMS, Port, Service, ServiceId, Task, TaskState};
use crate::swarm::{EnginePlugin, Resources, Shortage};
use crate::text::{grouped, join_names};

/// Returns the nodes that satisfy a service's constraints, ready or not.
pub fn candidates<'a>(service: &Service, nodes: impl Iterator<Item = &'a Node>) -> Vec<&'a Node> {
    nodes.filter(|node| satisfies(node, service)).collect()
}

pub(crate) fn satisfies(node: &Node, service: &Service) -> bool {
    service.constraints_in_force().all(|text| constraint::holds(node, &text))
}

/// Returns the service's constraints that no node satisfies. A constraint that is only misspelled is paired with a
/// corrected spelling that some node satisfies.
pub(crate) fn unsatisfiable_constraints<'a>(
    service: &'a Service,
    nodes: &BTreeMap<NodeId, Node>,
) -> Vec<(&'a str, Option<String>)> {
    let fits_none = |constraint: &&String| !nodes.values().any(|node| constraint::holds(node, constraint));
    let spelled = |constraint: &'a String| (constraint.as_str(), constraint::spelling(constraint, nodes.values()));
    service.constraints.iter().filter(fits_none).map(spelled).collect()
}

/// Returns the platforms in a spec, each as `os/architecture`. An empty list admits every node.
pub(crate) fn admitted_platforms(editable_fields: &EditableFields) -> Vec<String> {
    let word = |platform: &Value, key: &str| {
        let text = platform.get(key).and_then(Value::as_str).unwrap_or_default();
        if text.is_empty() { "any".to_owned() } else { text.to_owned() }
    };
    let listed = listed_platforms(editable_fields).unwrap_or_default().iter();
    listed.map(|platform| format!("{}/{}", word(platform, "OS"), word(platform, "Architecture"))).collect()
}

fn listed_platforms(editable_fields: &EditableFields) -> Option<&[Value]> {
    match &editable_fields.platforms.value {
        Some(Value::Array(listed)) if editable_fields.platforms.path == PLATFORMS && !listed.is_empty() => Some(listed),
        _ => None,
    }
}

/// True if the platforms in a spec admit a node.
///
/// The scheduler treats `x86_64` as `amd64` and `aarch64` as `arm64`, and compares everything else as case-sensitive
/// text. An empty OS or architecture matches every node.
pub(crate) fn admits(editable_fields: &EditableFields, node: &Node) -> bool {
    let Some(listed) = listed_platforms(editable_fields) else { return true };
    let member = |platform: &Value, key: &str| platform.get(key).and_then(Value::as_str).unwrap_or_default().to_owned();
    listed.iter().any(|platform| {
        let (os, architecture) = (member(platform, "OS"), member(platform, "Architecture"));
        (os.is_empty() || os == node.platform.os)
            && (architecture.is_empty() || same(&architecture) == same(&node.offer.architecture))
    })
}

fn same(architecture: &str) -> &str {
    match architecture {
        "x86_64" => "amd64",
        "aarch64" => "arm64",
        other => other,
    }
}

/// Why the scheduler refuses a node for a task. The variants are in the order of the scheduler's filters.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SchedulerRefusal {
    Unavailable,
    /// The node has too few unreserved resources, by these amounts.
    Resources(Vec<Shortage>),
    Plugin(EnginePlugin),
    Constraint(String),
    Platform,
    /// A task on the node already publishes this port.
    HostModePort(Port),
    /// The node already has this many tasks of the service, which is the maximum per node.
    MaxPerNode(u64),
}

impl fmt::Display for SchedulerRefusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Unavailable => f.write_str("accepts no new tasks"),
            Self::Resources(short) => {
                f.write_str(&short.iter().map(ToString::to_string).collect::<Vec<_>>().join(", "))
            }
            Self::Plugin((kind, name)) => write!(f, "no {} plugin `{name}`", kind.to_lowercase()),
            Self::Constraint(constraint) => write!(f, "does not satisfy {constraint}"),
            Self::Platform => f.write_str("unsupported platform"),
            Self::HostModePort(port) => write!(f, "port {port} in use"),
            Self::MaxPerNode(most) => write!(f, "already at the limit of {most} per node"),
        }
    }
}

/// How many tasks one service has on one node, and what they reserve.
#[derive(Debug, Default)]
struct ServiceLoad {
    tasks: u64,
    reserved: Resources,
}

/// The reservations, services and host ports of a node's known tasks.
#[derive(Debug, Default)]
struct NodeLoad<'a> {
    reserved: Resources,
    services: BTreeMap<&'a ServiceId, ServiceLoad>,
    /// For each host-mode port on the node, the services that publish it.
    ports: BTreeMap<&'a Port, Vec<&'a ServiceId>>,
}

/// Whether a service's existing tasks count as load, when a node is checked for a new task of that service.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OwnTasks {
    /// The existing tasks stay, so the new task needs room beside them.
    Stay,
    /// The existing tasks stop first, and free their resources and ports.
    Leave,
}

/// The resources and ports that the known tasks occupy on each node. Unknown tasks could only add to the load, so a
/// predicted refusal is certain.
#[derive(Debug, Default)]
pub struct NodeLoads<'a>(BTreeMap<&'a NodeId, NodeLoad<'a>>);

impl<'a> NodeLoads<'a> {
    /// Adds up the load of all tasks that should keep running. Tasks that are stopping do not count.
    pub fn new(services: impl Iterator<Item = (&'a Service, &'a [Task])>) -> Self {
        Self::of(services, false)
    }

    /// Adds up the load as the scheduler sees it at this moment: a stopping task holds its resources and ports until it
    /// has ended.
    pub(crate) fn with_stopping(services: impl Iterator<Item = (&'a Service, &'a [Task])>) -> Self {
        Self::of(services, true)
    }

    fn of(services: impl Iterator<Item = (&'a Service, &'a [Task])>, with_stopping: bool) -> Self {
        let mut loads: BTreeMap<&NodeId, NodeLoad<'a>> = BTreeMap::new();
        for (service, tasks) in services {
            // A task of a global service has its node from the start, but takes no room there while it is pending.
            let takes = |task: &&Task| {
                let counts = with_stopping || task.desired <= TaskState::Complete;
                counts && task.state > TaskState::Pending && !task.state.is_over()
            };
            for task in tasks.iter().filter(takes) {
                let Some(node) = &task.node else { continue };
                let load = loads.entry(node).or_default();
                let own = load.services.entry(&service.id).or_default();
                own.tasks += u64::from(task.desired <= TaskState::Complete);
                if let Some(reserved) = &task.reserved {
                    load.reserved.add(reserved);
                    own.reserved.add(reserved);
                }
                for port in &service.needs.ports {
                    load.ports.entry(port).or_default().push(&service.id);
                }
            }
        }
        Self(loads)
    }

    /// Adds a hypothetical task of a service to a node, so that later checks take that task into account.
    pub(crate) fn add(&mut self, node: &'a Node, service: &'a Service) {
        let load = self.0.entry(&node.id).or_default();
        load.reserved.add(&service.needs.reserved);
        let own = load.services.entry(&service.id).or_default();
        own.tasks += 1;
        own.reserved.add(&service.needs.reserved);
        for port in &service.needs.ports {
            load.ports.entry(port).or_default().push(&service.id);
        }
    }

    /// Counts a service's tasks on a node, excluding tasks that are stopping.
    pub(crate) fn tasks(&self, node: &Node, service: &Service) -> u64 {
        let own = self.0.get(&node.id).and_then(|load| load.services.get(&service.id));
        own.map_or(0, |own| own.tasks)
    }

    /// Returns the scheduler's first reason to refuse a node for a task of `service` with these `editable_fields`;
    /// `None` if the task fits.
    pub fn refusal(
        &self,
        node: &Node,
        service: &Service,
        editable_fields: &EditableFields,
        own: OwnTasks,
    ) -> Option<SchedulerRefusal> {
        self.refusals(node, service, editable_fields, own).next()
    }

    /// Iterates over all reasons to refuse a node for a task, in the order of the scheduler's filters. Docker's own
    /// error counts each node under its first reason only.
    pub(crate) fn refusals(
        &self,
        node: &Node,
        service: &Service,
        editable_fields: &EditableFields,
        own: OwnTasks,
    ) -> impl Iterator<Item = SchedulerRefusal> {
        let needs = &service.needs;
        let unavailable = (!node.takes_tasks()).then_some(SchedulerRefusal::Unavailable);
        let (_, short) = self.resources_for(node, service, own);
        let resources = (!short.is_empty()).then_some(SchedulerRefusal::Resources(short));
        let plugins = needs.plugins.iter().filter(|plugin| lacks(node, plugin)).cloned().map(SchedulerRefusal::Plugin);
        let constraints = service.constraints_in_force().filter(|constraint| !constraint::holds(node, constraint));
        let platform = (!admits(editable_fields, node)).then_some(SchedulerRefusal::Platform);
        let by_others = move |by: &ServiceId| own == OwnTasks::Stay || by != &service.id;
        let ports = needs.ports.iter().filter(move |port| self.publishers(node, port).any(by_others));
        let is_full = needs.max_per_node > 0 && self.present(node, service, own) >= needs.max_per_node;
        unavailable
            .into_iter()
            .chain(resources)
            .chain(plugins)
            .chain(constraints.map(|constraint| SchedulerRefusal::Constraint(constraint.into_owned())))
            .chain(platform)
            .chain(ports.cloned().map(SchedulerRefusal::HostModePort))
            .chain(is_full.then_some(SchedulerRefusal::MaxPerNode(needs.max_per_node)))
    }

    /// Returns how many tasks of a service would fit on a node if the service's existing tasks were gone.
    pub(crate) fn room(&self, node: &Node, service: &Service, editable_fields: &EditableFields) -> u64 {
        if self.refusal(node, service, editable_fields, OwnTasks::Leave).is_some() {
            return 0;
        }
        let (by_resources, _) = self.resources_for(node, service, OwnTasks::Leave);
        let by_ports = if service.needs.ports.is_empty() { u64::MAX } else { 1 };
        let by_maximum = if service.needs.max_per_node == 0 { u64::MAX } else { service.needs.max_per_node };
        by_resources.min(by_ports).min(by_maximum)
    }

    /// Returns how many more tasks of a service fit into a node's resources. If none fits, also lists the shortages.
    fn resources_for(&self, node: &Node, service: &Service, own: OwnTasks) -> (u64, Vec<Shortage>) {
        let Some(offered) = &node.offer.resources else { return (u64::MAX, Vec::new()) };
        let load = self.0.get(&node.id);
        let mut used = load.map_or_default(|load| load.reserved.clone());
        if let (Some(mine), OwnTasks::Leave) = (load.and_then(|load| load.services.get(&service.id)), own) {
            used.remove(&mine.reserved);
        }
        offered.room(&used, &service.needs.reserved)
    }

    /// Returns the resources that tasks reserve on a node; `None` if it has no tasks.
    pub(crate) fn reserved(&self, node: &Node) -> Option<&Resources> {
        self.0.get(&node.id).map(|load| &load.reserved)
    }

    /// Returns a node's unreserved resources. `None` if the node does not report its resources.
    pub(crate) fn free(&self, node: &Node) -> Option<Resources> {
        let mut free = node.offer.resources.clone()?;
        if let Some(load) = self.0.get(&node.id) {
            free.remove(&load.reserved);
        }
        Some(free)
    }

    /// Iterates over the services that have tasks on a node, each with the resources that its tasks reserve there.
    pub(crate) fn reserved_by(&self, node: &Node) -> impl Iterator<Item = (&'a ServiceId, &Resources)> {
        let services = self.0.get(&node.id).into_iter().flat_map(|load| &load.services);
        services.map(|(service, load)| (*service, &load.reserved))
    }

    /// Iterates over the services that publish a port on a node, by id.
    pub(crate) fn publishers(&self, node: &Node, port: &Port) -> impl Iterator<Item = &'a ServiceId> {
        self.0.get(&node.id).and_then(|load| load.ports.get(port)).into_iter().flatten().copied()
    }

    /// Returns how many of a service's tasks on a node count towards its maximum per node.
    pub(crate) fn present(&self, node: &Node, service: &Service, own: OwnTasks) -> u64 {
        if own == OwnTasks::Stay { self.tasks(node, service) } else { 0 }
    }
}

/// True if a node's engine lacks a plugin. False if the engine lists no plugins of that type at all.
fn lacks(node: &Node, (kind, name): &EnginePlugin) -> bool {
    let Some(plugins) = &node.offer.plugins else { return false };
    let mut of_kind = plugins.iter().filter(|(own, _)| own == kind).peekable();
    let latest = format!("{name}:latest");
    of_kind.peek().is_some() && !of_kind.any(|(_, own)| own == name || *own == latest)
}

// Competition for room: does a task still fit after the other tasks were placed in the worst possible way?

/// A resource, port or per-node limit that other tasks can use up until a task no longer fits on a node.
struct Scarcity {
    /// How much of the resource, port or limit all competing tasks need together.
    demand: u128,
    /// For each node, how much the competing tasks must use there before the new task no longer fits.
    blocks: Vec<u128>,
}

/// The fixed-point value of 1, used for fractions of a demand.
const WHOLE: u128 = 1_000_000_000;

impl NodeLoads<'_> {
    /// True if one more task of `service` is sure to fit, wherever the scheduler places the other tasks first.
    ///
    /// `nodes` are the nodes that currently accept the task, and `others` has the service of each other task. `false`
    /// only means that some placement might keep the task out.
    pub(crate) fn always_fits(&self, service: &Service, others: &[&Service], nodes: &[&Node]) -> bool {
        let scarce = self.scarcities(service, others, nodes);
        if let [only] = scarce.as_slice() {
            return only.blocks.iter().fold(0, |sum: u128, block| sum.saturating_add(*block)) > only.demand;
        }
        // Assume that each node is blocked by its cheapest scarcity. Each demand can be spent only once.
        let cheapest = |at: usize| {
            let shares = scarce.iter().map(|resource| resource.blocks[at].saturating_mul(WHOLE) / resource.demand);
            shares.min().unwrap_or(u128::MAX)
        };
        let spent = (0..nodes.len()).map(cheapest).fold(0, u128::saturating_add);
        scarce.is_empty() || spent > WHOLE * scarce.len() as u128
    }

    /// Lists what the other tasks compete for with a task of `service`: resources, host ports, and the service's
    /// maximum per node.
    fn scarcities(&self, service: &Service, others: &[&Service], nodes: &[&Node]) -> Vec<Scarcity> {
        let needs = &service.needs;
        let none = NodeLoad::default();
        let load = |node: &Node| self.0.get(&node.id).unwrap_or(&none);
        let mut scarce = Vec::new();
        for (kind, needed) in needs.reserved.each().filter(|(_, needed)| *needed > 0) {
            let taken =
                others.iter().map(|other| u128::from(other.needs.reserved.of(&kind))).filter(|taken| *taken > 0);
            let (least, most) = (taken.clone().min().unwrap_or(1), taken.clone().max().unwrap_or(1));
            let blocks = nodes.iter().map(|node| match &node.offer.resources {
                None => u128::MAX,
                Some(offered) => {
                    let free = offered.of(&kind).saturating_sub(load(node).reserved.of(&kind));
                    let block = u128::from(free.saturating_sub(needed)) + 1;
                    // Tasks are not divisible.
                    if least == most { block.div_ceil(least) * least } else { block.max(least) }
                }
            });
            scarce.push(Scarcity { demand: taken.sum(), blocks: blocks.collect() });
        }
        let shares_port = |other: &&&Service| other.needs.ports.iter().any(|port| needs.ports.contains(port));
        let demand = others.iter().filter(shares_port).count() as u128;
        scarce.push(Scarcity { demand, blocks: vec![1; nodes.len()] });
        if needs.max_per_node > 0 {
            let free = |node: &&Node| u128::from(needs.max_per_node.saturating_sub(self.tasks(node, service)));
            let demand = others.iter().filter(|other| other.id == service.id).count() as u128;
            scarce.push(Scarcity { demand, blocks: nodes.iter().map(free).collect() });
        }
        scarce.retain(|resource| resource.demand > 0);
        scarce
    }
}

/// Groups the refused nodes by reason, such as `node-1, node-2 (port 80/tcp in use)`.
pub(crate) fn listed(refusals: &[(&Node, SchedulerRefusal)]) -> String {
    const MOST: usize = 3;
    let by_reason = grouped(refusals.iter().map(|(node, refusal)| (refusal.to_string(), node.hostname.as_str())));
    let part = |(reason, mut names): (String, Vec<&str>)| {
        names.sort_unstable();
        format!("{} ({reason})", join_names(&names, MOST))
    };
    by_reason.into_iter().map(part).collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::sample;
    use crate::swarm::{Availability, Port, Resources, SpecField};
    use crate::swarm::{ResourceKind, TaskNeeds};
    // Table tests of the scheduler's rules.

    /// Returns a node with 2 CPUs, 4 GB and the usual plugins.
    fn node(name: &str) -> Node {
        let mut node = sample::node(name);
        node.offer.resources = Some(Resources { nano_cpus: 2_000_000_000, memory: 4 << 30, ..Resources::default() });
        node.offer.plugins =
            Some([("Volume".to_owned(), "local".to_owned()), ("Log".into(), "gelf:latest".into())].into());
        node
    }

    /// Returns a service that needs everything that the filters look at, and fits on [`node`] once.
    fn demanding() -> Service {
        let mut service = sample::service("db", "r/db:1");
        service.needs = TaskNeeds {
            reserved: Resources { memory: 5 << 29, ..Resources::default() },
            plugins: vec![("Log".into(), "gelf".into()), ("Network".into(), "weave".into())],
            ports: vec![Port { number: 5432, protocol: "tcp".into() }],
            max_per_node: 1,
            ..TaskNeeds::default()
        };
        service
    }

    fn platforms(value: Value) -> EditableFields {
        let field = SpecField { path: PLATFORMS.to_owned(), value: Some(value), alone: false };
        EditableFields { platforms: field, ..sample::editable_fields("r/db:1") }
    }

    #[test]
    fn the_first_filter_that_refuses_is_named() {
        // All filters refuse at first; each step satisfies the next one.
        let mut node = node("a");
        node.availability = Availability::Drain;
        let other = Service { id: "other-id".into(), ..demanding() };
        let mut task = sample::task("t1", &other, "a", TaskState::Running, 60);
        task.reserved = Some(std::sync::Arc::new(other.needs.reserved.clone()));
        let mut service = demanding();
        service.needs.plugins.push(("Volume".into(), "rexray".into()));
        service.constraints = vec!["node.role==manager".into(), "node.labels.disk==ssd".into()];
        let arm = platforms(serde_json::json!([{"Architecture": "arm64", "OS": "linux"}]));
        let tasks = [task];
        let loads = NodeLoads::new([(&other, &tasks[..])].into_iter());
        let refusal = |node: &Node, service: &Service, editable_fields| {
            loads.refusal(node, service, editable_fields, OwnTasks::Stay).map_or_default(|refusal| refusal.to_string())
        };
        assert_eq!(refusal(&node, &service, &arm), "accepts no new tasks");
        node.availability = Availability::Active;
        assert_eq!(refusal(&node, &service, &arm), "1 GiB of memory short");
        service.needs.reserved.memory = 3 << 29;
        assert_eq!(refusal(&node, &service, &arm), "no volume plugin `rexray`");
        service.needs.plugins.pop();
        assert_eq!(refusal(&node, &service, &arm), "does not satisfy node.labels.disk==ssd");
        node.labels.insert("disk".into(), "ssd".into());
        assert_eq!(refusal(&node, &service, &arm), "unsupported platform");
        let any = sample::editable_fields("r/db:1");
        assert_eq!(refusal(&node, &service, &any), "port 5432/tcp in use");
        service.needs.ports[0].protocol = "udp".into();
        assert_eq!(refusal(&node, &service, &any), "");
    }

    #[test]
    fn a_service_frees_its_own_place_only_if_its_task_leaves() {
        let service = demanding();
        let editable_fields = &service.editable_fields;
        let mut task = sample::task("t1", &service, "a", TaskState::Running, 60);
        task.reserved = Some(std::sync::Arc::new(service.needs.reserved.clone()));
        let tasks = [task.clone()];
        let loads = NodeLoads::new([(&service, &tasks[..])].into_iter());
        let short = SchedulerRefusal::Resources(vec![Shortage { kind: ResourceKind::Memory, by: 1 << 30 }]);
        assert_eq!(loads.refusal(&node("a"), &service, editable_fields, OwnTasks::Stay), Some(short));
        assert_eq!(loads.refusal(&node("a"), &service, editable_fields, OwnTasks::Leave), None);
        assert_eq!(
            (loads.room(&node("a"), &service, editable_fields), loads.room(&node("b"), &service, editable_fields)),
            (1, 1)
        );
        let mut spread = sample::service("db", "r/db:1");
        spread.needs.max_per_node = 1;
        assert_eq!(
            loads.refusal(&node("a"), &spread, editable_fields, OwnTasks::Stay),
            Some(SchedulerRefusal::MaxPerNode(1))
        );
        // A stopping task frees its place too, and a pending task has no place yet.
        let stopping = Task { desired: TaskState::Shutdown, ..task.clone() };
        for task in [stopping, Task { state: TaskState::Pending, ..task }] {
            let tasks = [task];
            let loads = NodeLoads::new([(&service, &tasks[..])].into_iter());
            assert_eq!(loads.refusal(&node("a"), &service, editable_fields, OwnTasks::Stay), None);
        }
    }

    #[test]
    fn platforms_are_compared_as_the_scheduler_does() {
        for (architecture, os, reported, fits) in [
            ("amd64", "linux", "x86_64", true),
            ("x86_64", "linux", "amd64", true),
            ("arm64", "linux", "aarch64", true),
            ("AMD64", "linux", "x86_64", false),
            ("amd64", "Linux", "x86_64", false),
            ("arm", "linux", "armv7l", false),
            ("", "linux", "armv7l", true),
            ("386", "linux", "i686", false),
            ("unknown", "unknown", "x86_64", false),
            ("amd64", "", "x86_64", true),
        ] {
            let mut node = node("a");
            node.offer.architecture = reported.to_owned();
            let editable_fields =
                platforms(serde_json::json!([{"Architecture": architecture, "OS": os, "Variant": "v9"}]));
            assert_eq!(admits(&editable_fields, &node), fits, "{os}/{architecture} on {reported}");
        }
        assert!(admits(&platforms(serde_json::json!([])), &node("a")));
        let two =
            serde_json::json!([{"Architecture": "arm64", "OS": "linux"}, {"Architecture": "amd64", "OS": "linux"}]);
        assert!(admits(&platforms(two), &node("a")));
    }

    const GB: u64 = 1_000_000_000;

    fn node_with(name: &str, memory: u64) -> Node {
        let mut node = sample::node(name);
        node.offer.resources = Some(Resources { nano_cpus: 8 * GB, memory, ..Resources::default() });
        node
    }

    fn service(name: &str, memory: u64, max_per_node: u64, port: bool) -> Service {
        let mut service = sample::service(name, "r/a:1");
        service.needs.reserved.memory = memory;
        service.needs.max_per_node = max_per_node;
        service.needs.ports = if port { vec![Port { number: 80, protocol: "tcp".into() }] } else { Vec::new() };
        service
    }

    #[test]
    fn together_or_not() {
        let (heavy, light) = (service("heavy", 3 * GB, 0, false), service("light", 0, 0, false));
        let (single, port) = (service("single", 0, 1, false), service("port", 0, 0, true));
        for (task, others, nodes, fits) in [
            (&heavy, vec![], 1, true),
            (&heavy, vec![&heavy], 1, false),
            (&heavy, vec![&heavy], 2, true),
            (&heavy, vec![&light; 9], 1, true),
            (&light, vec![&heavy; 9], 1, true),
            (&single, vec![&single, &heavy], 2, true),
            (&single, vec![&single, &single], 2, false),
            (&port, vec![&port], 1, false),
            (&port, vec![&port], 2, true),
        ] {
            let nodes: Vec<Node> = (0..nodes).map(|at| node_with(&at.to_string(), 4 * GB)).collect();
            let nodes: Vec<&Node> = nodes.iter().collect();
            assert_eq!(NodeLoads::default().always_fits(task, &others, &nodes), fits, "{} {others:?}", task.name);
        }
    }

    /// Returns whether the task fits after the others were placed on the nodes that `choices` prefers.
    fn placed(nodes: &[Node], others: &[Service], task: &Service, choices: &[usize]) -> bool {
        let mut taken: Vec<Vec<&Service>> = vec![Vec::new(); nodes.len()];
        let accepts = |taken: &Vec<&Service>, node: &Node, one: &Service| {
            let memory: u64 = taken.iter().map(|other| other.needs.reserved.memory).sum();
            let own = taken.iter().filter(|other| other.id == one.id).count() as u64;
            memory + one.needs.reserved.memory <= node.offer.resources.as_ref().unwrap().memory
                && (one.needs.max_per_node == 0 || own < one.needs.max_per_node)
                && (one.needs.ports.is_empty() || taken.iter().all(|other| other.needs.ports.is_empty()))
        };
        for (other, choice) in others.iter().zip(choices) {
            let order = (0..nodes.len()).map(|at| (at + choice) % nodes.len());
            if let Some(at) = order.into_iter().find(|at| accepts(&taken[*at], &nodes[*at], other)) {
                taken[at].push(other);
            }
        }
        nodes.iter().zip(&taken).any(|(node, taken)| accepts(taken, node, task))
    }

    proptest! {
        /// If `always_fits` is true, the task fits however the other tasks are placed first.
        #[test]
        fn no_way_keeps_out_what_always_fits(
            memories in prop::collection::vec(1_u64..9, 1..4),
            tasks in prop::collection::vec((0_usize..3, 0_u64..5, 0_u64..3, any::<bool>()), 1..7),
            choices in prop::collection::vec(0_usize..4, 7),
        ) {
            let nodes: Vec<Node> = memories.iter().enumerate().map(|(at, gb)| node_with(&at.to_string(), gb * GB)).collect();
            // Tasks of one service are equal.
            let kinds: Vec<Service> = tasks.iter().map(|(kind, ..)| {
                let (_, memory, most, port) = tasks.iter().find(|(other, ..)| other == kind).unwrap();
                service(&kind.to_string(), memory * GB, *most, *port)
            }).collect();
            let (task, others) = kinds.split_first().unwrap();
            let alone: Vec<&Node> = nodes.iter().filter(|node| placed(std::slice::from_ref(*node), &[], task, &[])).collect();
            let listed: Vec<&Service> = others.iter().collect();
            if !alone.is_empty() && NodeLoads::default().always_fits(task, &listed, &alone) {
                prop_assert!(placed(&nodes, others, task, &choices));
            }
        }
    }
}
