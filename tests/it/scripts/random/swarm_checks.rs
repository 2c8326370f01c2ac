//! Invariants of the swarm itself, which must hold whatever several operators do at once.

use std::collections::BTreeMap;

use serde_json::Value;
use swarm_sim::{Service, World};

use super::monitor::{Cause, Judge};

/// The last observed state, for comparison.
#[derive(Default)]
pub(super) struct SwarmState {
    /// The role in each node's spec, by host name.
    roles: BTreeMap<String, String>,
}

impl Judge {
    /// Checks that the managers keep their majority after each role change, and that the database never has two running
    /// tasks.
    pub(super) fn check_swarm(&mut self, world: &World, cause: Cause) {
        let roles: BTreeMap<String, String> =
            world.nodes().map(|node| (node.hostname.clone(), node.role.clone())).collect();
        if roles != self.swarm.roles {
            // A promoted node counts as a manager only after it has joined the other managers.
            let managers = || world.nodes().filter(|node| node.role == "manager" && node.member);
            let (all, up) = (managers().count(), managers().filter(|node| node.link).count());
            if matches!(cause, Cause::Line(_)) && up <= all / 2 {
                self.fault(format!("{cause:?} changed a role, and {up} of {all} managers are left"));
            }
            self.swarm.roles = roles;
        }
        let database = world.services().find(|service| service.spec.name == "shop_d");
        // Ignore tasks on disconnected nodes. Swarm itself replaces such a task, although the old container keeps
        // running until the node reconnects.
        let is_linked = |id: &str| world.find_node(id).is_ok_and(|node| node.link);
        let servers = database.map_or(0, |service| {
            let running =
                world.tasks_of(&service.id).filter(|task| task.is_wanted() && format!("{:?}", task.state) == "Running");
            running.filter(|task| task.node.as_ref().is_some_and(|node| is_linked(node))).count()
        });
        if servers > 1 {
            self.fault(format!("{servers} servers run on the database of shop_d"));
        }
    }

    /// Checks that scaling `shop_d` never starts a second task on its data.
    pub(super) fn check_database(&mut self, world: &World, service: &Service, unit: &Value, back: bool) {
        let mut edits = unit["edits"].as_array().into_iter().flatten();
        let Some(edit) = edits.find(|edit| edit["path"] == "/Mode/Replicated/Replicas") else { return };
        if service.spec.name != "shop_d" {
            return;
        }
        let count = |key: &str| edit[key].as_u64().unwrap_or(1);
        let (from, to) = if back { (count("after"), count("before")) } else { (count("before"), count("after")) };
        let alive = world.tasks_of(&service.id).filter(|task| task.is_alive()).count();
        if to > 1 || (from == 0 && to > 0 && alive > 0) {
            self.fault(format!("shop_d gets {to} replicas after {from}, and {alive} of its tasks are alive"));
        }
    }
}
