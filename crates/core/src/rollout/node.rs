//! Judges a step that changes a node, from the node and from the tasks that must leave it. Start at [`assess_node`].
//!
//! A drain is done when all tasks that must leave have stopped, and every task that the plan expected on another node
//! runs there. Tasks that the plan predicted to be lost or stranded are not waited for. An edit of labels waits in the
//! same way, and also for the tasks that should start on the node.

use std::collections::{BTreeMap, BTreeSet};

use crate::change::{NAMED, NextTask, Successor, TaskLine, Wait};
use crate::plan::{Direction, NodeAction, NodeStep, TaskFate, TaskForecast};
use crate::rollout::{Convergence, EditedFieldsState, node_overtaken};
use crate::swarm::{Node, NodeId, NodeState, Service, ServiceId, ServiceMode, Task, TaskState};
use crate::text::join_names;

/// One observation of a step's node, with the context that is needed to judge the step.
#[derive(Clone, Copy, Debug)]
pub struct NodeObservation<'a> {
    pub node: &'a Node,
    pub step: &'a NodeStep,
    pub direction: Direction,
    pub spot: EditedFieldsState,
    pub nodes: &'a BTreeMap<NodeId, Node>,
    /// All tasks that Docker lists for the node, including past tasks.
    pub on_it: &'a [Task],
    /// The names of the services that have tasks on the node, by service id.
    pub names: &'a BTreeMap<ServiceId, String>,
    /// The services whose tasks must move, by id. Services that were removed meanwhile are absent.
    pub services: &'a BTreeMap<ServiceId, Service>,
    /// The tasks of `services` that should be running, plus the past tasks of services whose replacements do not run
    /// yet.
    pub moved: &'a [Task],
}

/// Judges from one observation whether a step on a node is done, still in progress, or superseded by another tool.
pub fn assess_node(look: &NodeObservation<'_>) -> Convergence {
    if look.spot != EditedFieldsState::Target {
        return Convergence::Superseded { what: node_overtaken(look.node, look.step) };
    }
    match look.action() {
        Some(NodeAction::Promote) if !look.node.is_reachable_manager() => return Convergence::Pending(Wait::Promotion),
        Some(NodeAction::Demote) if look.node.reachability.is_some() => return Convergence::Pending(Wait::Demotion),
        _ if !look.moves_tasks() => return Convergence::Converged,
        _ => {}
    }
    let leaving = look.leaving();
    if !leaving.is_empty() {
        let grace = leaving.iter().filter_map(|task| Some(look.services.get(task.service.as_str())?.stop_grace)).max();
        return Convergence::Pending(Wait::Leaving {
            tasks: leaving.len(),
            services: look.services_of(&leaving),
            grace,
        });
    }
    let missing = look.missing();
    let Some((forecast, successor)) = missing.first() else { return Convergence::Converged };
    let mut others: BTreeSet<String> = missing.iter().map(|(other, _)| other.service.clone()).collect();
    others.remove(&forecast.service);
    let wanted = look.expected().count();
    if forecast.fate == TaskFate::Starts {
        return Convergence::Pending(match successor {
            Some(task) if !task.error.is_empty() => Wait::Scheduler(format!("{}: {}", forecast.service, task.error)),
            _ => Wait::Tasks {
                up: (wanted - missing.len()) as u64,
                wanted: wanted as u64,
                next: successor
                    .map(|task| NextTask::In { state: task.state.clone(), host: look.node.hostname.clone() }),
            },
        });
    }
    Convergence::Pending(Wait::Moved {
        is_empty: look.is_drain()
            && look.node.state == NodeState::Ready
            && !look.on_it.iter().any(Task::is_on_its_node),
        up: wanted - missing.len(),
        wanted,
        service: forecast.service.clone(),
        successor: match successor {
            None => Successor::NotCreated,
            Some(task) if task.failed() => {
                Successor::Fails { state: task.state.clone(), error: task.error.to_string() }
            }
            Some(task) if !task.error.is_empty() => Successor::Unplaced { error: task.error.to_string() },
            Some(task) => {
                Successor::In { state: task.state.clone(), host: look.host(task).unwrap_or("no node").into() }
            }
        },
        others: others.into_iter().collect(),
    })
}

/// True if the task in `forecast` is expected to run on a given node. `is_own` says whether that node is the one that
/// the step edits.
///
/// A task that moves must end up on another node. A new global task must start on the step's node, and a pending
/// replica may start anywhere.
fn is_destination(forecast: &TaskForecast, is_own: bool) -> bool {
    if forecast.fate == TaskFate::Starts { is_own || forecast.slot.is_some() } else { !is_own }
}

impl<'a> NodeObservation<'a> {
    /// Returns what the step does to the node, such as draining it. While the step is being undone, this is the action
    /// that undoes it. `None` if the action is not known.
    fn action(&self) -> Option<NodeAction> {
        self.step.sets(self.direction)
    }

    /// True if any tasks must leave the node, or start on it.
    pub fn moves_tasks(&self) -> bool {
        self.is_drain()
            || (self.direction == Direction::Forward && self.step.edits_labels() && !self.step.tasks.is_empty())
    }

    pub fn is_drain(&self) -> bool {
        self.direction == Direction::Forward && self.action() == Some(NodeAction::Drain)
    }

    /// Returns the tasks that still have to stop on the node. Empty if the node does not respond, because the state of
    /// its tasks is then unknown.
    fn leaving(&self) -> Vec<&'a Task> {
        // A task that still waits for its start (desired `ready`) runs nothing.
        let stays = |task: &&Task| matches!(task.desired, TaskState::Complete | TaskState::Ready);
        if self.node.state != NodeState::Ready {
            return Vec::new();
        }
        let is_evicted = |task: &Task| {
            self.step.tasks.iter().any(|planned| planned.fate.stops() && planned.service_id == task.service)
        };
        self.on_it
            .iter()
            .filter(|task| task.is_on_its_node() && !stays(task) && (self.is_drain() || is_evicted(task)))
            .collect()
    }

    /// Returns the forecasts of the tasks that the step waits for, except for services that were removed meanwhile.
    fn expected(&self) -> impl Iterator<Item = &'a TaskForecast> {
        let services = self.services;
        self.step.tasks.iter().filter(|task| task.has_to_move() && services.contains_key(&task.service_id))
    }

    /// Returns the running tasks that could be the one that `forecast` predicts: they belong to its service, and run on
    /// a ready node that is a valid destination.
    fn arrived(&self, forecast: &TaskForecast) -> impl Iterator<Item = &'a Task> {
        let (own, nodes) = (&self.node.id, self.nodes);
        let responds = move |task: &&Task| {
            let node =
                task.node.as_ref().filter(|id| is_destination(forecast, *id == own)).and_then(|id| nodes.get(id));
            node.is_some_and(|node| node.state == NodeState::Ready)
        };
        let runs = |task: &&Task| task.is_up();
        self.moved.iter().filter(move |task| task.service == forecast.service_id).filter(runs).filter(responds)
    }

    /// Returns the tasks that the plan expected to move or start, but that do not run yet. Each comes with the task in
    /// its slot that best explains the delay, such as a failed attempt.
    fn missing(&self) -> Vec<(&'a TaskForecast, Option<&'a Task>)> {
        let is_missing = |forecast: &&TaskForecast| {
            // After another tool scaled the service down, the slot may not exist any more.
            let wanted = match self.services.get(&forecast.service_id).map(|service| &service.mode) {
                Some(ServiceMode::Replicated(replicas)) => *replicas,
                _ => u64::MAX,
            };
            let running: Vec<&Task> = self.arrived(forecast).collect();
            !running.iter().any(|task| task.slot == forecast.slot) && (running.len() as u64) < wanted
        };
        let newest = |forecast: &'a TaskForecast| {
            let of_slot = self.moved.iter().filter(|task| {
                task.service == forecast.service_id && task.slot == forecast.slot && task.id != forecast.task
            });
            // A task that ended before the node was changed says nothing about this step.
            let of_slot = of_slot.filter(|task| {
                let is_meant = task.node.as_ref().is_none_or(|id| is_destination(forecast, *id == self.node.id));
                (self.is_drain() || is_meant) && (!task.state.is_over() || task.since >= self.node.written)
            });
            (
                forecast,
                // A failed task explains more than the retry that follows it.
                of_slot.max_by_key(|task| {
                    (task.failed(), task.desired <= TaskState::Running && !task.error.is_empty(), task.created)
                }),
            )
        };
        let is_planned = |(forecast, successor): &(&TaskForecast, Option<&Task>)| {
            // Nodes reject tasks whose image they cannot get.
            let strands = |task: &Task| {
                task.state == TaskState::Rejected || (task.state == TaskState::Pending && !task.error.is_empty())
            };
            forecast.fate == TaskFate::MayStrand && successor.is_some_and(strands)
        };
        self.expected().filter(is_missing).map(newest).filter(|missing| !is_planned(missing)).collect()
    }

    /// Returns the ids of the replacement tasks that are running.
    pub fn up(&self) -> Vec<&'a str> {
        self.running_successors().into_iter().map(|task| task.id.as_str()).collect()
    }

    fn running_successors(&self) -> Vec<&'a Task> {
        let successor = |forecast: &TaskForecast| self.arrived(forecast).find(|task| task.slot == forecast.slot);
        self.expected().filter_map(successor).collect()
    }

    /// Returns the ids of the services whose replacement tasks do not all run yet.
    pub fn missing_services(&self) -> Vec<ServiceId> {
        let ids: BTreeSet<&ServiceId> = self.missing().iter().map(|(forecast, _)| &forecast.service_id).collect();
        ids.into_iter().cloned().collect()
    }

    fn host(&self, task: &Task) -> Option<&str> {
        Some(&self.nodes.get(task.node.as_ref()?)?.hostname)
    }

    fn services_of(&self, tasks: &[&Task]) -> Vec<String> {
        let names: BTreeSet<&str> = tasks.iter().map(|task| self.service_name(task)).collect();
        names.into_iter().map(str::to_owned).collect()
    }

    fn service_name(&self, task: &'a Task) -> &'a str {
        let planned = self.step.tasks.iter().find(|forecast| forecast.service_id == task.service);
        let known = planned.map(|forecast| &forecast.service).or_else(|| self.names.get(task.service.as_str()));
        known.map_or(task.service.as_str(), String::as_str)
    }

    /// Describes what is left on a drained node, as far as the swarm knows.
    pub fn describe_rest(&self) -> String {
        const OUTSIDE: &str = "containers outside Swarm are not checked";
        if self.node.state != NodeState::Ready {
            let state = &self.node.state;
            return format!("the node is {state}: its containers may still run, and {OUTSIDE}");
        }
        let runs_on = |task: &&Task| task.is_on_its_node() && task.desired == TaskState::Complete;
        let jobs: Vec<&Task> = self.on_it.iter().filter(runs_on).collect();
        let but = match jobs.len() {
            0 => String::new(),
            count => format!(
                ", except for {count} job {}: {}",
                crate::text::plural(count, "task"),
                join_names(&self.services_of(&jobs), NAMED)
            ),
        };
        format!("no Swarm task is left on the node{but}; {OUTSIDE}")
    }

    /// Returns the tasks to show: first the tasks that are still stopping on the node, then their replacements, with
    /// the running replacements last.
    pub fn lines(&self) -> Vec<TaskLine> {
        let awaited = self.missing().into_iter().filter_map(|(_, successor)| successor);
        let successors = awaited.chain(self.running_successors());
        let tasks = self.leaving().into_iter().map(|task| (task, false)).chain(successors.map(|task| (task, true)));
        let line = |(task, fresh): (&'a Task, bool)| TaskLine {
            id: task.id.clone(),
            service: self.service_name(task).to_owned(),
            slot: task.slot,
            node: self.host(task).unwrap_or_default().to_owned(),
            state: task.state.to_string(),
            error: task.error.to_string(),
            since: task.state_since(),
            fresh,
        };
        tasks.map(line).collect()
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::plan::Step;
    use crate::sample;

    const BEFORE_THE_DRAIN: &str = "an error from before the drain";

    /// A task in the state that a case describes: service, slot, node, state, desired state, error.
    type Given = (&'static str, u64, &'static str, TaskState, TaskState, &'static str);

    fn unit(after: &str) -> Step {
        let task = |service: &str, slot: u64, fate: &str| {
            json!({"task": format!("old-{service}-{slot}"), "service": service, "service_id": format!("{service}-id"),
            "group": "stack/s", "slot": slot, "fate": fate})
        };
        let tasks = [
            task("api", 1, "moves"),
            task("api", 2, "moves"),
            task("pg", 1, "stranded"),
            task("cron", 1, "lost"),
            task("mq", 1, "may-strand"),
        ];
        serde_json::from_value(
            json!({"object": "node", "service": "a", "service_id": "a-id", "member": "a", "node": "",
        "action": "new", "from": {"image": "", "digest": null}, "to": {"image": "", "digest": null}, "reasons": [],
        "rest": "", "edits": [{"path": "/Availability", "before": "active", "after": after}], "tasks": tasks}),
        )
        .unwrap()
    }

    fn observed<T>(after: &str, tasks: &[Given], read: impl FnOnce(&NodeObservation<'_>) -> T) -> T {
        let nodes = ["a", "b"].map(|name| (format!("{name}-id").into(), sample::node(name))).into();
        let services: BTreeMap<ServiceId, Service> = ["api", "pg", "cron", "mq"]
            .map(|name| {
                let replicas = if name == "api" { 3 } else { 1 };
                let service = sample::service(name, "r/a:1");
                (service.id.clone(), Service { mode: ServiceMode::Replicated(replicas), ..service })
            })
            .into();
        let task = |(service, slot, node, state, desired, error): &Given| {
            let service = &services[format!("{service}-id").as_str()];
            let age = if *error == BEFORE_THE_DRAIN { 840 } else { 5 };
            let mut task = sample::task(&format!("{}-{slot}-{node}", service.name), service, node, state.clone(), age);
            (task.slot, task.desired, task.error) = (Some(*slot), desired.clone(), (*error).into());
            task.node = task.node.filter(|_| !node.is_empty());
            task
        };
        let (on_it, moved): (Vec<Task>, Vec<Task>) =
            tasks.iter().map(task).partition(|task| task.node.as_deref() == Some("a-id"));
        let node = Node { written: Some(sample::NOW.before(std::time::Duration::from_secs(60))), ..sample::node("a") };
        let unit = unit(after);
        let (spot, direction) = (EditedFieldsState::Target, Direction::Forward);
        let names = BTreeMap::new();
        let look = NodeObservation {
            names: &names,
            node: &node,
            step: unit.node().unwrap(),
            direction,
            spot,
            nodes: &nodes,
            on_it: &on_it,
            services: &services,
            moved: &moved,
        };
        read(&look)
    }

    fn judged(after: &str, tasks: &[Given]) -> Convergence {
        observed(after, tasks, assess_node)
    }

    #[test]
    #[expect(clippy::redundant_closure_for_method_calls, reason = "the method has one lifetime, not any")]
    fn only_jobs_run_on() {
        use TaskState::{Complete, Pending, Ready, Running, Shutdown};
        let rest = |tasks: &[Given]| observed("drain", tasks, |look| look.describe_rest());
        let job = rest(&[("api", 1, "a", Running, Complete, "")]);
        assert!(job.starts_with("no Swarm task is left on the node, except for 1 job task"), "{job}");
        // One waits for the delay of its restart policy, the other never found room.
        let none = rest(&[("api", 1, "a", Ready, Ready, ""), ("pg", 1, "a", Pending, Shutdown, "")]);
        assert!(none.starts_with("no Swarm task is left on the node;"), "{none}");
    }

    #[test]
    fn a_moved_task_is_listed_while_another_still_stops() {
        use TaskState::{Running, Shutdown};
        let tasks = [("api", 1, "b", Running, Running, ""), ("api", 2, "a", Running, Shutdown, "")];
        let listed = observed("drain", &tasks, |look| {
            look.lines().into_iter().map(|line| (line.id, line.fresh)).collect::<Vec<_>>()
        });
        assert_eq!(listed, [("api-2-a".into(), false), ("api-1-b".into(), true)]);
    }

    #[test]
    fn a_drain_is_over_when_all_that_moves_runs_elsewhere() {
        use TaskState::{Complete, Failed, Pending, Rejected, Running, Shutdown};
        let both = [
            ("api", 1, "b", Running, Running, ""),
            ("api", 2, "b", Running, Running, ""),
            ("mq", 1, "", Pending, Running, "no suitable node"),
        ];
        let with = |more: &[Given]| both.iter().chain(more).cloned().collect::<Vec<_>>();
        let no_room = "no suitable node (insufficient resources on 2 nodes)";
        for (tasks, wanted) in [
            (with(&[]), None),
            (
                both[..2].to_vec(),
                Some((
                    "the node is empty; 2 of 3 moved tasks running; mq: the replacement task has not been created yet",
                    false,
                )),
            ),
            // The plan said that its image may be missing.
            ([&both[..2], &[("mq", 1, "b", Rejected, Shutdown, "No such image")]].concat(), None),
            // What the plan called stranded or lost is not waited for; a job runs on.
            (
                with(&[("pg", 1, "", Pending, Running, "no suitable node"), ("api", 9, "a", Running, Complete, "")]),
                None,
            ),
            // A global task that found no room on its node. Docker keeps the task in this state.
            (with(&[("pg", 1, "a", Pending, Shutdown, "1 node not available for new tasks")]), None),
            (
                with(&[("pg", 1, "a", Running, Shutdown, "")]),
                Some(("1 task still stopping on the node: pg, within 10s", false)),
            ),
            (
                vec![both[0].clone(), both[2].clone(), ("api", 2, "b", Failed, Shutdown, BEFORE_THE_DRAIN)],
                Some((
                    "the node is empty; 2 of 3 moved tasks running; api: the replacement task has not been created yet",
                    false,
                )),
            ),
            (
                vec![both[0].clone(), both[2].clone(), ("api", 2, "", Pending, Running, no_room)],
                Some((
                    "the node is empty; 2 of 3 moved tasks running; api: not scheduled: no suitable node (insufficient resources on 2 nodes)",
                    true,
                )),
            ),
            (
                vec![both[0].clone(), both[2].clone(), ("api", 2, "b", Failed, Shutdown, "task: non-zero exit (1)")],
                Some((
                    "the node is empty; 2 of 3 moved tasks running; api: the replacement tasks end as failed: task: non-zero exit (1)",
                    true,
                )),
            ),
        ] {
            match (judged("drain", &tasks), wanted) {
                (Convergence::Pending(wait), Some(wanted)) => {
                    assert_eq!((wait.to_string().as_str(), wait.is_stuck()), wanted);
                }
                other => assert_eq!(other, (Convergence::Converged, None)),
            }
        }
        assert_eq!(judged("pause", &[("api", 1, "a", Running, Running, "")]), Convergence::Converged);
    }
}
