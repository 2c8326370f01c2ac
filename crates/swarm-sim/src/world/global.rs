//! The orchestrator of global services: one task on every node that meets the constraints.

use std::collections::BTreeMap;

use super::World;
use super::model::{Id, NodeState, TaskSlot, TaskState};

impl World {
    pub(super) fn reconcile_global(&mut self, id: &Id) {
        let Some(service) = self.services.get(id) else { return };
        let spec = std::sync::Arc::clone(&service.spec);
        let counted: BTreeMap<TaskSlot, Vec<Id>> = self.replica_slots(id).into_iter().collect();
        let mut slots = Vec::new();
        let mut missing = Vec::new();
        for node in self.nodes.values() {
            let slot = TaskSlot::On(Id::clone(&node.id));
            let good = Self::meets(node, &spec.constraints);
            match counted.get(&slot) {
                // A node that is paused or down keeps its tasks until the node is available again.
                _ if !good || node.availability != "active" || node.state != NodeState::Ready => {}
                Some(tasks) => slots.push((slot, tasks.clone())),
                None => missing.push(slot),
            }
        }
        for (slot, tasks) in &counted {
            let node = if let TaskSlot::On(node) = slot { self.nodes.get(node) } else { None };
            if node.is_none_or(|node| !Self::meets(node, &spec.constraints) || node.availability == "drain") {
                for task in tasks {
                    self.set_desired(task, TaskState::Shutdown);
                }
            }
        }
        self.roll_out(id, slots);
        for slot in missing {
            self.make_task(id, &slot, TaskState::Running);
        }
    }
}
