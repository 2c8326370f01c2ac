//! Lists the CPU, memory and disk usage of nodes, services and tasks, for `top` and the console.

use std::cmp::Reverse;

use schemars::JsonSchema;
use serde::Serialize;

use crate::swarm::usage::{Gauge, NodeUsage, TaskUsage};
use crate::swarm::{Node, Service, ServiceId};
use crate::text::clean;
use crate::world::World;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum UsageOrder {
    #[default]
    Cpu,
    Memory,
    /// Sorts nodes by disk usage. Services have no disk usage, and are sorted by name.
    Disk,
    Name,
}

#[derive(Clone, Debug, Default, Serialize, JsonSchema)]
pub struct UsageList {
    pub nodes: Vec<NodeRow>,
    /// Only services with running tasks are listed.
    pub services: Vec<ServiceUsageRow>,
}

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct NodeRow {
    pub hostname: String,
    pub usage: Option<NodeUsage>,
    /// The reason why the node's usage is unknown. `None` if the node was measured.
    pub not_measured: Option<String>,
}

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct ServiceUsageRow {
    #[serde(skip)]
    pub id: ServiceId,
    pub name: String,
    pub limit_nano_cpus: Option<u64>,
    pub limit_memory_bytes: Option<u64>,
    /// The highest CPU usage and the highest memory usage among the service's measured tasks.
    pub usage: Option<TaskUsage>,
    pub tasks: Vec<TaskRow>,
}

#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct TaskRow {
    pub id: String,
    pub slot: Option<u64>,
    pub node: String,
    pub usage: Option<TaskUsage>,
    /// The reason why the task's usage is unknown. `None` if the task was measured.
    pub not_measured: Option<String>,
}

impl UsageList {
    /// Lists the usage of the given services and of all nodes. If `on` is set, only that node and its tasks are listed.
    pub fn of<'a>(
        world: &World,
        services: impl IntoIterator<Item = &'a Service>,
        on: Option<&Node>,
        has_node_host: bool,
    ) -> Self {
        let nodes = world.nodes.values().filter(|node| on.is_none_or(|on| on.id == node.id));
        let services = services.into_iter().map(|service| ServiceUsageRow::of(world, service, on, has_node_host));
        Self {
            nodes: nodes.map(|node| NodeRow::of(world, node)).collect(),
            services: services.filter(|row| !row.tasks.is_empty()).collect(),
        }
    }

    /// Sorts the rows by usage, highest first. Rows without a measurement come last.
    pub fn sort(&mut self, order: UsageOrder) {
        let of_task = |usage: Option<TaskUsage>| match order {
            UsageOrder::Cpu => usage?.nano_cpus,
            UsageOrder::Memory => usage?.memory_bytes,
            UsageOrder::Disk | UsageOrder::Name => None,
        };
        let of_node = |usage: NodeUsage| match order {
            UsageOrder::Cpu => usage.cpu_percent,
            UsageOrder::Memory => Some(usage.memory_bytes?.percent()),
            UsageOrder::Disk => usage.disk_percent(),
            UsageOrder::Name => None,
        };
        self.nodes.sort_by_cached_key(|row| (Reverse(row.usage.and_then(of_node)), row.hostname.clone()));
        self.services.sort_by_cached_key(|row| (Reverse(of_task(row.usage)), row.name.clone()));
        for service in &mut self.services {
            service.tasks.sort_by_cached_key(|row| (Reverse(of_task(row.usage)), row.slot, row.node.clone()));
        }
    }
}

impl NodeRow {
    fn of(world: &World, node: &Node) -> Self {
        let usage = world.node_usage(&node.id);
        let not_measured = match (usage, world.usage_failure(node)) {
            (Some(_), _) => None,
            (None, Some(failure)) => Some(clean(&failure)),
            (None, None) if world.is_sampling() => Some("the sampler has not started on this node".to_owned()),
            (None, None) => Some("no sampler is running".to_owned()),
        };
        Self { hostname: clean(&node.hostname), usage, not_measured }
    }

    /// Returns the gauges for CPU, memory and disk, in that order. `None` if the node was not measured.
    pub fn gauges(&self) -> Option<[Gauge; 3]> {
        self.usage.map(|usage| [usage.cpu(), usage.memory(), usage.disk()])
    }

    /// Returns a warning that disk or memory is almost full, or the reason why the node was not measured. Otherwise
    /// empty.
    pub fn note(&self) -> String {
        match (self.usage, &self.not_measured) {
            (_, Some(why)) => format!("not measured: {why}"),
            (Some(usage), _) if usage.disk().is_at_limit => "disk almost full".to_owned(),
            (Some(usage), _) if usage.memory().is_at_limit => "memory almost full".to_owned(),
            _ => String::new(),
        }
    }
}

impl ServiceUsageRow {
    fn of(world: &World, service: &Service, on: Option<&Node>, has_node_host: bool) -> Self {
        let mut tasks = Vec::new();
        for task in world.running_tasks(&service.id) {
            let Some(node) = world.node_of(task).filter(|node| on.is_none_or(|on| on.id == node.id)) else { continue };
            let usage = world.task_usage(task);
            let not_measured = usage.is_none().then(|| clean(&world.why_unmeasured(task, has_node_host)));
            tasks.push(TaskRow {
                id: task.id.clone(),
                slot: task.slot,
                node: clean(&node.hostname),
                usage,
                not_measured,
            });
        }
        Self {
            id: service.id.clone(),
            name: clean(&service.name),
            limit_nano_cpus: service.cpu_limit,
            limit_memory_bytes: service.memory_limit,
            usage: tasks.iter().filter_map(|task| task.usage).reduce(TaskUsage::busier),
            tasks,
        }
    }

    /// Returns the gauges for CPU and memory, in that order, relative to the service's limits.
    pub fn gauges(&self, usage: TaskUsage) -> [Gauge; 2] {
        [usage.cpu(self.limit_nano_cpus), usage.memory(self.limit_memory_bytes)]
    }
}
