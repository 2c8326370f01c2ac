//! Judges a step that sets the number of replicas.
//!
//! Scaling restarts no task, so only the added or removed tasks count. If an existing task fails meanwhile, scaling is
//! not the cause.

use std::collections::BTreeSet;

use crate::change::Wait;
use crate::rollout::{Convergence, EditedFieldsState, ReplicaChange, ServiceObservation, replicas_set};
use crate::swarm::{Task, TaskState};

/// Judges from one observation whether the added tasks run, or the removed tasks have stopped.
pub fn assess_scale(look: &ServiceObservation<'_>, scaling: ReplicaChange<'_>) -> Convergence {
    if look.spot != EditedFieldsState::Target {
        return Convergence::Superseded { what: replicas_set(look.service) };
    }
    if look.setting.planned == Some(crate::timeline::Workload::Periodic) {
        return Convergence::Converged;
    }
    if scaling.to < scaling.from { ends(look, scaling) } else { starts(look, scaling) }
}

/// Judges scaling up: the added tasks must run. Tasks that existed before are not waited for.
fn starts(look: &ServiceObservation<'_>, scaling: ReplicaChange<'_>) -> Convergence {
    if let Some(task) = look.failure() {
        return Convergence::failed(look.describe(task));
    }
    let (up, wanted) = (look.up().len() as u64, scaling.to - scaling.from);
    // An older task may have taken a slot that was free before, so reaching the total also counts.
    if up >= wanted || running(look) >= scaling.to {
        look.running_job().map_or(Convergence::Converged, Convergence::Pending)
    } else {
        Convergence::Pending(look.missing(up, wanted))
    }
}

/// Judges scaling down: the removed tasks must have stopped.
fn ends(look: &ServiceObservation<'_>, scaling: ReplicaChange<'_>) -> Convergence {
    let wanted = look.tasks.iter().filter(|task| task.desired <= TaskState::Running).filter_map(|task| task.slot);
    if wanted.collect::<BTreeSet<u64>>().len() as u64 > scaling.to {
        return Convergence::Pending(Wait::EndsNotChosen);
    }
    let mut ending = look.tasks.iter().filter(|task| task.desired == TaskState::Remove && !task.state.is_over());
    let Some(first) = ending.next() else { return Convergence::Converged };
    let more = ending.count();
    if first.node.is_some() && !look.is_on_ready_node(first) {
        return Convergence::Pending(Wait::EndingUnheard { node: look.silent_node(first), more });
    }
    Convergence::Pending(Wait::Ending { host: look.host(first), more })
}

/// Counts the slots with a running task on a node that responds.
fn running(look: &ServiceObservation<'_>) -> u64 {
    let runs = |task: &&Task| {
        task.state == TaskState::Running && task.desired <= TaskState::Running && look.is_on_ready_node(task)
    };
    let slots: BTreeSet<u64> = look.tasks.iter().filter(runs).filter_map(|task| task.slot).collect();
    slots.len() as u64
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::plan::Direction;
    use crate::rollout::{Convergence, EditedFieldsState, ReplicaChange, ServiceObservation};
    use crate::sample;
    use crate::swarm::{Node, NodeState, Service, ServiceMode};
    use crate::timeline::TimelineContext;

    const IMAGE: &str = "r/web:1";

    /// A service whose spec has the wanted number, with tasks given as slot, state, desired state and seconds since.
    fn verdict(
        (from, to): (u64, u64),
        tasks: &[(u64, TaskState, TaskState, i64)],
        edit: impl Fn(&mut Vec<Node>, &mut Service, &mut EditedFieldsState),
    ) -> Convergence {
        let mut service = sample::service("web", IMAGE);
        service.mode = ServiceMode::Replicated(to);
        let (mut nodes, mut spot) = (vec![sample::node("a"), sample::node("b")], EditedFieldsState::Target);
        edit(&mut nodes, &mut service, &mut spot);
        let task = |(at, (slot, state, desired, ago)): (usize, &(u64, TaskState, TaskState, i64))| Task {
            slot: Some(*slot),
            desired: desired.clone(),
            ..sample::task(&format!("t{at}"), &service, if slot % 2 == 1 { "a" } else { "b" }, state.clone(), *ago)
        };
        let tasks: Vec<Task> = tasks.iter().enumerate().map(task).collect();
        let nodes = crate::swarm::nodes_by_id(nodes);
        let slots: BTreeSet<u64> = (1..=from).collect();
        let look = ServiceObservation {
            service: &service,
            tasks: &tasks,
            setting: TimelineContext::at(sample::NOW, &nodes),
            spot,
            direction: Direction::Forward,
            target: IMAGE,
            scaling: Some(ReplicaChange { from, to, slots: &slots }),
            template: None,
            renews_ports: false,
            known: &BTreeSet::new(),
            since: Some(crate::time::Time(sample::NOW.0 - 60_000)),
            waited: Duration::from_secs(10),
            steady: Duration::ZERO,
        };
        assess_scale(&look, look.scaling.unwrap())
    }

    fn waits(verdict: &Convergence) -> (&str, bool) {
        match verdict {
            Convergence::Pending(wait) => (wait.to_string().leak(), wait.is_stuck()),
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn scaling_up_waits_for_what_it_added_alone() {
        use TaskState::{Failed, Pending, Running, Shutdown, Starting};
        let same = |_: &mut Vec<Node>, _: &mut Service, _: &mut EditedFieldsState| ();
        let old = (1, Running, Running, 900);
        let up = |tasks: &[(u64, TaskState, TaskState, i64)]| {
            verdict((1, 3), &[std::slice::from_ref(&old), tasks].concat(), same)
        };
        assert_eq!(up(&[(2, Running, Running, 20), (3, Running, Running, 10)]), Convergence::Converged);
        let one = up(&[(2, Running, Running, 20), (3, Starting, Running, 10)]);
        assert!(waits(&one).0.starts_with("1 of 2 tasks ready; the next task is starting on a"), "{one:?}");
        let pending = up(&[(2, Running, Running, 20), (3, Pending, Running, 10)]);
        assert_eq!(waits(&pending), ("1 of 2 tasks ready; the next task has no node yet (pending)", true));
        let failed = up(&[(2, Running, Running, 20), (3, Failed, Shutdown, 10)]);
        assert!(matches!(failed, Convergence::Failed { cause, .. } if cause.why.starts_with("failed on a")));
        // Scaling is not to blame for an existing task that fails meanwhile. The failure may even be the reason for
        // scaling.
        let overloaded = [(1, Failed, Shutdown, 5), (1, Starting, Running, 1), (2, Running, Running, 20)];
        assert_eq!(verdict((1, 2), &overloaded, same), Convergence::Converged);
    }

    #[test]
    fn scaling_down_waits_until_the_surplus_is_gone() {
        use TaskState::{Failed, Remove, Running, Shutdown, Starting};
        let same = |_: &mut Vec<Node>, _: &mut Service, _: &mut EditedFieldsState| ();
        let unchosen = verdict((2, 1), &[(1, Running, Running, 900), (2, Running, Running, 900)], same);
        assert_eq!(waits(&unchosen), ("Docker has not yet chosen which tasks to stop", false));
        let ending = [(1, Running, Running, 900), (2, Running, Remove, 900)];
        assert_eq!(waits(&verdict((2, 1), &ending, same)), ("waiting for the task on b to stop", false));
        let down = verdict((2, 1), &ending, |nodes, _, _| nodes[1].state = NodeState::Down);
        assert_eq!(waits(&down), ("a task may still be running on b, which does not respond (down)", true));
        assert_eq!(verdict((2, 1), &[(1, Running, Running, 900)], same), Convergence::Converged);
        assert_eq!(verdict((2, 0), &[], same), Convergence::Converged);
        // A task that is failing anyway does not delay scaling down.
        let looping = [(1, Failed, Shutdown, 5), (1, Starting, Running, 1)];
        assert_eq!(verdict((2, 1), &looping, same), Convergence::Converged);
    }

    #[test]
    fn another_number_is_another_clients() {
        let other = verdict((1, 3), &[], |_, service, spot| {
            *spot = EditedFieldsState::Diverged;
            service.mode = ServiceMode::Replicated(7);
        });
        assert_eq!(other, Convergence::Superseded { what: "another tool set 7 replicas".into() });
    }
}
