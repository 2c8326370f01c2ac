//! Plans an edit of a node's labels, and predicts which tasks leave and arrive as a result.
//!
//! After any update of an active node, Docker rejects each task on the node whose constraints are no longer met (see
//! swarmkit's `constraintenforcer` package). The restart policy then replaces the task as if it had failed.

use std::collections::BTreeSet;

use super::{NAMED, edit_step, missing_node, strand_if_image_unavailable};
use crate::finding::{Code, Finding, Severity};
use crate::plan::{NodeLabels, Note, Step, StepAction, TaskFate, TaskForecast};
use crate::planner::drain_forecast::{keeps_failing, queries};
use crate::planner::{Draft, DrainForecast, Inputs, tasks_on};
use crate::swarm::{GroupKey, Node, NodeId, NodeLoads, OwnTasks, Service, ServiceMode, Task, TaskState, satisfies};
use crate::text::{clean, join_names};
use crate::world::World;
use crate::world::exposure::Data;
use crate::world::rejections::Rejections;

pub(crate) fn label_node(input: &Inputs<'_>, draft: &mut Draft<'_>, id: &NodeId, labels: &NodeLabels) {
    let world = input.world;
    let Some(node) = world.nodes.get(id) else { return missing_node(draft, id) };
    let mut edits = labels.edits(node);
    if labels.are_on(node) {
        let message = format!("the node already has {}", labels.describe());
        draft.findings.push(Finding::new(Severity::Info, Code::NothingToDo, input.node_name(node), message));
        return draft.steps.push(Step { action: StepAction::None, ..edit_step(input, node, edits, Vec::new()) });
    }
    edits.retain(|edit| edit.before != edit.after);
    let (labelled, leaving) = (labels.put_on(node), BTreeSet::from([id.clone()]));
    if !node.takes_tasks() {
        let mut step = edit_step(input, node, edits, Vec::new());
        step.note(Note::NodeTakesNoTasks(node.standing().to_string()));
        draft.findings.extend(later_evictions(world, &labelled));
        return draft.steps.push(step);
    }
    draft.wants.extend(queries(world, &leaving));
    let mut tasks = DrainForecast::of_evictions(world, &leaving, Some(&labelled), input.now).of_node(node);
    for task in &mut tasks {
        strand_if_image_unavailable(input, draft, task, node);
    }

    let evicts = !tasks.is_empty();
    for task in arrivals(world, node, &labelled) {
        note_data_elsewhere(input, draft, node, &task);
        tasks.push(task);
    }
    let mut step = edit_step(input, node, edits, tasks);
    if evicts {
        step.add_notes([Note::Evicts, Note::RestartDelay]);
    } else if step.forecast().is_empty() {
        step.note(Note::NoTaskMoves);
    }
    draft.steps.push(step);
}

/// Warns if a pending task would start on `node`, although the slot's previous task stored its data on another node.
fn note_data_elsewhere(input: &Inputs<'_>, draft: &mut Draft<'_>, node: &Node, task: &TaskForecast) {
    let world = input.world;
    let Some(service) = world.services.get(&task.service_id) else { return };
    let data = Data::of(service).local_sources().join(", ");
    if data.is_empty() || task.slot.is_none() {
        return;
    }
    draft.want_history(input, service);
    let placed = world.tasks(&service.id).iter().filter(|other| other.slot == task.slot && other.node.is_some());
    let Some(last) = placed.max_by_key(|other| other.created).and_then(|other| other.node.as_ref()) else { return };
    // Compare host names, because a machine that rejoined the swarm has a new id but the same disk.
    let host = world.nodes.get(last).map_or("a node that was removed", |last| &last.hostname);
    if host != node.hostname {
        let message =
            clean(&format!("the service would start on {}, but its data in {data} stays on {host}", node.hostname));
        let finding = Finding::new(Severity::Warning, Code::DataStays, clean(&service.name), message);
        let hint = "label the node that has the data, or make sure that the storage is shared";
        draft.findings.push(finding.hint(hint).on([node.hostname.clone()]));
    }
}

/// Warns about tasks that no longer fit a paused node's labels, and stop as soon as the node is activated. The plan for
/// that activation does not list them.
fn later_evictions(world: &World, labelled: &Node) -> Option<Finding> {
    let evicted = tasks_on(world, &labelled.id).filter(|(service, _)| !satisfies(labelled, service));
    let names = Vec::from_iter(evicted.map(|(service, _)| clean(&service.name)).collect::<BTreeSet<_>>());
    names.first()?;
    let message = "this node no longer meets the constraints, so the tasks stop as soon as the node is active";
    let finding = Finding::new(Severity::Warning, Code::TaskStranded, join_names(&names, NAMED), message);
    Some(
        finding
            .hint("activate the node first; the plan then shows where the tasks move")
            .on([labelled.hostname.clone()]),
    )
}

/// Returns the pending and global tasks that can start on a node only because of its new labels.
fn arrivals(world: &World, node: &Node, labelled: &Node) -> Vec<TaskForecast> {
    let fitting = || world.services.values().filter(|service| satisfies(labelled, service));
    // Evicted tasks free their resources, so only the services that still fit count.
    let loads = NodeLoads::new(fitting().map(|service| (service, world.tasks(&service.id))));
    let mut waiting: Vec<(&Service, Option<u64>)> = Vec::new();
    for service in fitting().filter(|service| !satisfies(node, service)) {
        if loads.refusal(labelled, service, &service.editable_fields, OwnTasks::Stay).is_some() {
            continue;
        }
        if matches!(service.mode, ServiceMode::Global | ServiceMode::GlobalJob) {
            waiting.push((service, None));
            continue;
        }
        let tasks = world.tasks(&service.id).iter();
        let pending = tasks.filter(|task| task.state == TaskState::Pending && task.desired <= TaskState::Complete);
        waiting.extend(pending.map(|task| (service, task.slot)));
    }
    let mut tasks = Vec::new();
    for (at, (service, slot)) in waiting.iter().enumerate() {
        let mut others: Vec<&Service> = waiting.iter().map(|(other, _)| *other).collect();
        others.swap_remove(at);
        let (fate, why) = if service.mode.is_job() {
            (TaskFate::MayStart, "the change does not wait for a job")
        } else if Rejections::of(world, service).has(labelled) {
            (TaskFate::MayStart, "this node has rejected its tasks before")
        } else if loads.always_fits(service, &others, &[labelled]) {
            (TaskFate::Starts, "")
        } else {
            (TaskFate::MayStart, "this node has room for it, but perhaps not for all waiting tasks")
        };
        tasks.push(TaskForecast {
            task: String::new(),
            service: service.name.clone(),
            service_id: service.id.clone(),
            group: GroupKey::of(service),
            slot: *slot,
            fate,
            why: why.to_owned(),
            returns_with: None,
            is_last: false,
            was_failing: keeps_failing(world, service) && world.tasks(&service.id).iter().any(Task::failed),
            member: String::new(),
            other_instances: None,
            leaves: Vec::new(),
        });
    }
    tasks
}
