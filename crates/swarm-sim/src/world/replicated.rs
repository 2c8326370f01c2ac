//! The orchestrator of replicated services, which maintains the number of replicas and starts a rollout for outdated
//! tasks.

use std::collections::{BTreeMap, BTreeSet};

use super::World;
use super::model::{Id, TaskSlot, TaskState};

impl World {
    pub(super) fn reconcile_replicated(&mut self, id: &Id, replicas: u64) {
        let mut slots = self.replica_slots(id);
        let wished = usize::try_from(replicas).unwrap_or(usize::MAX);
        if slots.len() > wished {
            self.sort_by_worth(&mut slots);
            let surplus = slots.split_off(wished);
            self.roll_out(id, slots);
            for task in surplus.into_iter().flat_map(|(_, tasks)| tasks) {
                self.set_desired(&task, TaskState::Remove);
            }
            self.drop_dead_slots(id, &BTreeSet::new());
            return;
        }
        let missing = wished - slots.len();
        let taken: BTreeSet<u64> = slots.iter().filter_map(|(slot, _)| number(slot)).collect();
        self.roll_out(id, slots);
        let mut made = BTreeSet::new();
        for slot in (1..).filter(|slot| !taken.contains(slot)).take(missing) {
            self.make_task(id, &TaskSlot::Nth(slot), TaskState::Running);
            made.insert(slot);
        }
        self.drop_dead_slots(id, &made);
    }

    /// Sorts slots so that the slots to keep when scaling down come first.
    ///
    /// To keep the tasks evenly spread, the order is one slot from each node, then a second slot from each node, and so
    /// on. Ties go to running slots, and then to low slot numbers. A slot without a node, or with several tasks, comes
    /// last.
    fn sort_by_worth(&self, slots: &mut [(TaskSlot, Vec<Id>)]) {
        slots.sort_by_key(|(slot, tasks)| {
            let runs = tasks.iter().any(|id| self.tasks.get(id).is_some_and(|task| task.state == TaskState::Running));
            (!runs, slot.clone())
        });
        let mut on_node: BTreeMap<Id, usize> = BTreeMap::new();
        let mut ranks: BTreeMap<TaskSlot, usize> = BTreeMap::new();
        for (slot, tasks) in slots.iter() {
            let node = if let [task] = tasks.as_slice() {
                self.tasks.get(task).and_then(|task| task.node.clone())
            } else {
                None
            };
            let rank = node.map_or(usize::MAX, |node| {
                let count = on_node.entry(node).or_default();
                *count += 1;
                *count
            });
            ranks.insert(slot.clone(), rank);
        }
        slots.sort_by_key(|(slot, _)| ranks[slot]);
    }

    /// Removes the tasks of every slot that `replica_slots` no longer lists, unless the slot's number is in `kept`.
    fn drop_dead_slots(&mut self, id: &Id, kept: &BTreeSet<u64>) {
        let live: BTreeSet<TaskSlot> = self.replica_slots(id).into_iter().map(|(slot, _)| slot).collect();
        let slots = self.slots.get(id).into_iter().flatten();
        let dead: Vec<Id> = slots
            .filter(|(slot, _)| !live.contains(slot) && number(slot).is_none_or(|slot| !kept.contains(&slot)))
            .flat_map(|(_, tasks)| tasks.iter().cloned())
            .collect();
        for task in dead {
            if self.tasks.get(&task).is_some_and(super::model::Task::is_alive) {
                self.set_desired(&task, TaskState::Remove);
            } else {
                self.forget_task(&task);
            }
        }
    }
}

fn number(slot: &TaskSlot) -> Option<u64> {
    match slot {
        TaskSlot::Nth(number) => Some(*number),
        TaskSlot::On(_) => None,
    }
}
