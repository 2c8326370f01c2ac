//! The sort orders for the services and nodes on the fleet screen.

use std::collections::BTreeMap;

use pinnace_core::diagnosis::cause::{causes, is_suspect_node};
use pinnace_core::reference::ImageRef;
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::swarm::{HealthState, Node, NodeState, Role, TaskState};
use pinnace_core::time::Time;
use pinnace_core::world::World;

use crate::named_enum::named;

named! {
    /// The column by which the services are sorted. The services of a group stay together.
    #[derive(Default)]
    pub enum FleetOrder {
        #[default]
        Trouble, "trouble", "problems first, then by name";
        Name, "name", "by name";
        Tasks, "tasks", "by tasks, most first";
        Image, "image", "by image";
        Since, "since", "by last change, newest first";
    }
}

named! {
    /// The column by which the nodes are sorted.
    #[derive(Default)]
    pub enum NodeOrder {
        #[default]
        Role, "role", "managers first, then by name";
        Trouble, "trouble", "problems first, then managers";
        Name, "name", "by name";
        Tasks, "tasks", "by running tasks, most first";
        Engine, "engine", "by Docker Engine version, oldest first";
    }
}

/// The sort key of a row. Smaller values come first.
pub(super) type SortValue = (i64, String);

/// How much of a service is unavailable to its users, ordered from worst to best.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ServiceLoss {
    /// No task of the service is running.
    Whole,
    /// The service needs attention, but some of its tasks are running.
    Part,
    /// The service does not need attention.
    None,
}

impl ServiceLoss {
    /// Returns how much of a service is unavailable, for the worst affected of the services that fail because of
    /// `service`.
    pub(super) fn caused_by(world: &World, service: &ServiceId) -> Self {
        let victims = causes(world).roots.get(service).into_iter().flat_map(|root| &root.victims);
        victims.map(|id| Self::of(world, id)).min().unwrap_or(Self::None)
    }

    /// Returns how much of a service is unavailable. In a crash loop, tasks that are briefly up between two crashes do
    /// not count as running, because their number changes constantly.
    pub(super) fn of(world: &World, service: &ServiceId) -> Self {
        let Some(health) = world.health(service) else { return Self::None };
        let crashing = health.crashes.as_ref().map_or(0, |crashes| crashes.places);
        let runs = match health.state {
            state if state.is_loop() => crashing < health.desired,
            // A new task failed, so the running new tasks may only be between two crashes.
            HealthState::Paused if !world.knows_history(service) => health.running > health.fresh,
            _ => health.running > 0,
        };
        match health.state.is_trouble() {
            false => Self::None,
            true if runs => Self::Part,
            true => Self::Whole,
        }
    }
}

impl FleetOrder {
    /// Returns the sort key of a service or group. `tasks` is the desired count, because the running count changes too
    /// often. With [`Self::Trouble`] all keys are equal, which keeps the existing order.
    pub(super) fn value(self, name: &str, tasks: u64, image: &str, since: Option<Time>) -> SortValue {
        match self {
            Self::Trouble => (0, String::new()),
            Self::Name => (0, name.to_lowercase()),
            Self::Tasks => (-i64::try_from(tasks).unwrap_or(i64::MAX), String::new()),
            // Sort by the image's name first, even though a narrow column may show only the tag.
            Self::Image => (0, ImageRef::parse(image).map_or(image.to_owned(), |image| image.short(true))),
            Self::Since => (since.map_or(i64::MAX, |at| -at.0), String::new()),
        }
    }

    /// True if the sorted column's values increase from top to bottom.
    pub(crate) fn ascends(self) -> bool {
        matches!(self, Self::Name | Self::Image)
    }
}

/// True if a node accepts tasks and is not suspected of failing them. A manager must also be reachable from the leader.
pub(super) fn is_well(world: &World, node: &Node) -> bool {
    node.takes_tasks() && !node.is_lost_manager() && !is_suspect_node(world, &node.id)
}

/// Returns the nodes in the given order. Ties are sorted by hostname.
pub(crate) fn nodes_in_order(world: &World, order: NodeOrder) -> Vec<&Node> {
    let mut counts: BTreeMap<&str, u64> = BTreeMap::new();
    if order == NodeOrder::Tasks {
        let tasks = world.services.keys().flat_map(|id| world.tasks(id));
        for node in tasks.filter(|task| task.state == TaskState::Running).filter_map(|task| task.node.as_deref()) {
            *counts.entry(node).or_default() += 1;
        }
    }
    let is_worker = |node: &Node| u64::from(node.role != Role::Manager);
    let rank = |node: &Node| match order {
        NodeOrder::Name => Vec::new(),
        NodeOrder::Trouble => {
            vec![u64::from(node.state == NodeState::Ready), u64::from(is_well(world, node)), is_worker(node)]
        }
        NodeOrder::Role => vec![is_worker(node)],
        NodeOrder::Tasks => vec![u64::MAX - counts.get(node.id.as_str()).copied().unwrap_or(0)],
        NodeOrder::Engine => version(&node.engine),
    };
    let mut nodes: Vec<_> = world.nodes.values().collect();
    nodes.sort_by_cached_key(|node| (rank(node), &node.hostname, &node.id));
    nodes
}

/// Splits a version into its numbers, so that 9 sorts before 28.
fn version(text: &str) -> Vec<u64> {
    text.split(|c: char| !c.is_ascii_digit()).filter_map(|part| part.parse().ok()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn images_are_sorted_by_name_and_then_by_tag() {
        let mut images = ["reg/shop/web:1.3", "nginx:1.27", "reg/shop/api:2.8", "reg/shop/web:1.2"];
        images.sort_by_key(|image| FleetOrder::Image.value("", 0, image, None));
        assert_eq!(images, ["reg/shop/api:2.8", "nginx:1.27", "reg/shop/web:1.2", "reg/shop/web:1.3"]);
    }

    #[test]
    fn versions_are_compared_by_their_numbers() {
        assert!(version("9.1") < version("20.10.24+dfsg1") && version("20.10.24") < version("28.5.1"));
    }
}
