//! Predicts which tasks Docker stops when a service is scaled down.
//!
//! The rule comes from swarmkit's replicated orchestrator: it balances the nodes first, and then keeps the lowest slot
//! numbers. Docker Engine 28.5.2 followed the rule in every case tested.

use std::collections::BTreeMap;

use super::{Task, TaskState};

/// The largest number of slots that Docker sorts with a stable algorithm. With more slots, ties may come in any order.
const MOST: usize = 12;

/// The tasks that stop and the tasks that stay when a service is scaled down, each sorted by slot.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ScaleDown<'a> {
    pub ends: Vec<&'a Task>,
    pub stays: Vec<&'a Task>,
}

/// Predicts which tasks stop when a service is scaled from `from` to `to` replicas; `None` if that cannot be predicted.
/// `tasks` is the service's whole task history.
pub(crate) fn scale_down(tasks: &[Task], from: u64, to: u64) -> Option<ScaleDown<'_>> {
    let mut by_number: BTreeMap<u64, Vec<&Task>> = BTreeMap::new();
    for task in tasks.iter().filter(|task| task.desired <= TaskState::Running) {
        by_number.entry(task.slot?).or_default().push(task);
    }
    let is_whole = u64::try_from(by_number.len()).is_ok_and(|slots| slots == from);
    if to > 0 && !(is_whole && by_number.len() <= MOST) {
        return None;
    }
    let mut slots: Vec<Vec<&Task>> = by_number.into_values().collect();
    slots.sort_by_key(|tasks| !tasks.iter().any(|task| task.state == TaskState::Running));
    // Slots without a node, and slots with both an old and a new task, are removed first.
    let mut on_node: BTreeMap<&str, usize> = BTreeMap::new();
    let mut ranked: Vec<(usize, Vec<&Task>)> = Vec::new();
    for tasks in slots {
        let node = if let [task] = tasks.as_slice() { task.node.as_deref() } else { None };
        let rank = node.map_or(usize::MAX, |node| {
            let count = on_node.entry(node).or_default();
            *count += 1;
            *count
        });
        ranked.push((rank, tasks));
    }
    ranked.sort_by_key(|(rank, _)| *rank);
    let kept = usize::try_from(to).unwrap_or(usize::MAX).min(ranked.len());
    let ends = ranked.split_off(kept);
    Some(ScaleDown { ends: by_slot(ends), stays: by_slot(ranked) })
}

fn by_slot(slots: Vec<(usize, Vec<&Task>)>) -> Vec<&Task> {
    let mut tasks: Vec<&Task> = slots.into_iter().flat_map(|(_, tasks)| tasks).collect();
    tasks.sort_by_key(|task| task.slot);
    tasks
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;

    /// Returns the slots that stay, for tasks on these nodes. `!` marks a task that is not running.
    fn stays(nodes: &[&str], to: u64) -> Option<Vec<u64>> {
        let service = sample::service("web", "r/web:1");
        let task = |(at, node): (usize, &&str)| {
            let state = if node.starts_with('!') { TaskState::Starting } else { TaskState::Running };
            let slot = Some(at as u64 + 1);
            Task { slot, ..sample::task(&format!("t{at}"), &service, node.trim_start_matches('!'), state, 60) }
        };
        let tasks: Vec<Task> = nodes.iter().enumerate().map(task).collect();
        let found = scale_down(&tasks, nodes.len() as u64, to)?;
        assert_eq!(found.ends.len() + found.stays.len(), nodes.len());
        Some(found.stays.iter().filter_map(|task| task.slot).collect())
    }

    #[test]
    fn as_the_engine_chose() {
        // The first case was observed on Docker Engine 28.5.2.
        assert_eq!(stays(&["3", "2", "2", "1", "3", "1", "3"], 3), Some(vec![1, 2, 4]));
        assert_eq!(stays(&["a", "a", "a", "b"], 2), Some(vec![1, 4]), "balance comes before low numbers");
        assert_eq!(stays(&["!a", "b", "c"], 2), Some(vec![2, 3]), "what runs stays");
        assert_eq!(stays(&["a", "a", "b"], 0), Some(vec![]));
        assert_eq!(stays(&["a"; 13], 5), None, "too many for a certain order");
        assert_eq!(stays(&["a"; 13], 0), Some(vec![]));
    }

    #[test]
    fn a_slot_without_a_task_leaves_it_open() {
        let service = sample::service("web", "r/web:1");
        let one = sample::task("t", &service, "a", TaskState::Running, 60);
        assert_eq!(scale_down(std::slice::from_ref(&one), 3, 2), None);
    }
}
