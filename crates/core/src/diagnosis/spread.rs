//! Finds services whose tasks are unevenly spread over the nodes. Docker does not move tasks back to a node that has
//! returned, but a redeploy does.

use std::collections::{BTreeMap, BTreeSet};

use super::cause::is_suspect_node;
use crate::plan::{Goal, RedeployImage, Scope};
use crate::swarm::{GroupKey, HealthState, Node, OwnTasks, Service, ServiceMode};
use crate::text::name_list::{counted, join_names};
use crate::text::sanitize::clean;
use crate::world::World;
use crate::world::exposure::Exposure;
use crate::world::rejections::Rejections;

/// The services that a redeploy would spread better, and the nodes that would get tasks.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct UnevenSpread {
    services: BTreeMap<GroupKey, BTreeSet<String>>,
    nodes: BTreeSet<String>,
}

/// True if a service's tasks can move without harm, and the scheduler would spread them evenly over the nodes.
fn can_move(world: &World, service: &Service) -> bool {
    matches!(service.mode, ServiceMode::Replicated(2..))
        && !service.needs.has_preferences
        && world.state(&service.id) == HealthState::Ok
        && Exposure::of(world, service).is_free_to_move()
        && Rejections::of(world, service).on_nodes_for(service).0.is_empty()
}

/// True if the service's newest task on a node failed with the current revision. Failed pulls are left to
/// [`Rejections`], which knows when new registry credentials have made them irrelevant.
fn failed_last_on(world: &World, service: &Service, node: &Node) -> bool {
    let there = world.tasks(&service.id).iter().filter(|task| task.node.as_ref() == Some(&node.id));
    there
        .max_by_key(|task| task.created)
        .is_some_and(|task| task.failed() && !task.lacked_its_image() && service.is_revision_of(task))
}

impl UnevenSpread {
    /// Finds the services that have at least two more tasks on one node than on another node with room. Returns `None`
    /// if there are no such services.
    pub fn of(world: &World) -> Option<Self> {
        // A redeploy would also put tasks on a node that is suspected of causing failures.
        if world.nodes.values().any(|node| node.takes_tasks() && is_suspect_node(world, &node.id)) {
            return None;
        }
        let nodes: Vec<&Node> = world.nodes.values().filter(|node| node.takes_tasks()).collect();
        let (loads, mut found) = (std::cell::LazyCell::new(|| world.loads()), Self::default());
        for service in world.services.values().filter(|service| can_move(world, service)) {
            let most = nodes.iter().map(|node| loads.tasks(node, service)).max().unwrap_or(0);
            let is_short = |node: &&&Node| {
                loads.tasks(node, service) + 2 <= most
                    && !failed_last_on(world, service, node)
                    && loads.refusal(node, service, &service.editable_fields, OwnTasks::Stay).is_none()
            };
            let short: Vec<String> = nodes.iter().filter(is_short).map(|node| clean(&node.hostname)).collect();
            if !short.is_empty() {
                found.services.entry(GroupKey::of(service)).or_default().insert(service.name.clone());
                found.nodes.extend(short);
            }
        }
        (!found.services.is_empty()).then_some(found)
    }

    /// Returns the number of unevenly spread services as text, such as `3 services`.
    pub fn counted(&self) -> String {
        counted(self.services.values().map(BTreeSet::len).sum(), "service")
    }

    /// Returns the label of the console key that plans the redeploys, such as `spread 3 services`.
    pub fn offer(&self) -> String {
        format!("spread {}", self.counted())
    }

    pub fn describe(&self) -> String {
        let nodes: Vec<&String> = self.nodes.iter().collect();
        format!("tasks are unevenly spread: too few on {}", join_names(&nodes, 2))
    }

    pub fn goals(&self) -> impl Iterator<Item = Goal> {
        self.services.iter().map(|(group, names)| Goal::Redeploy {
            group: group.clone(),
            scope: Scope::Services(names.clone()),
            by: RedeployImage::Same,
            spreads: true,
        })
    }
}
