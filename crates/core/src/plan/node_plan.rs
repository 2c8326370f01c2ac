//! Plans that change nodes: whether they take tasks, or their role.

use std::collections::BTreeSet;

use super::drain_forecast::{DrainForecast, queries};
use super::node_removal::no_return;
use super::planner::Planner;
use super::{
    CredentialOrigin, NodeAction, RollbackChoice, SpecImage, TaskFate, TaskForecast, TaskImpact, Unit, UnitAction,
    UnitObject,
};
use crate::finding::{Code, Finding, Severity};
use crate::history::landings;
use crate::plan::CandidateNode;
use crate::registry::FactQuery;
use crate::sanitize::clean;
use crate::swarm::{AVAILABILITY, Availability, Node, NodeNames, WHOLE_NODE};

/// The planned change of one node.
pub(super) type NodeTarget<'a> = (&'a Node, NodeAction);

impl<'a> Planner<'a> {
    /// Plans an action on nodes, given by their ids.
    pub(super) fn nodes(&mut self, ids: &[String], action: NodeAction) {
        let (mut targets, world) = (Vec::new(), self.world);
        for id in ids {
            match world.nodes.get(id) {
                Some(node) => targets.push((node, action)),
                None => self.missing_node(id),
            }
        }
        self.change_nodes(&targets);
    }

    /// Plans the way back from a change of nodes: each gets the availability and the role that it had before.
    pub(super) fn nodes_back(&mut self, to: Option<&RollbackChoice>) {
        let history = self.world.history(self.group);
        let entry = match to {
            Some(RollbackChoice::Change(change) | RollbackChoice::Image(change)) => history.find(change),
            None => history.newest_ended(),
        };
        let Some(entry) = entry.filter(|entry| entry.record.is_some() || !history.is_gone(entry)) else {
            let message = "no change of nodes that can be taken back";
            let finding = Finding::new(Severity::Info, Code::NoWayBack, self.group.to_string(), message);
            return self.findings.push(finding.hint("run `pinnace history` to list the changes"));
        };
        let Some(record) = &entry.record else {
            self.wants.insert(FactQuery::Record(entry.slot.change.clone()));
            return;
        };
        let (mut targets, mut seen, world) = (Vec::new(), BTreeSet::new(), self.world);
        for (_, unit) in record.plan.active() {
            if unit.removes_node() {
                self.findings.push(no_return(&unit.member));
                continue;
            }
            // Of several edits of a node, the first has the value from before the change.
            let Some(edit) = unit.edits.first().filter(|_| seen.insert(&unit.service_id)) else { continue };
            let before = edit.before.as_ref().and_then(|value| value.as_str()).unwrap_or_default();
            match (world.nodes.get(&unit.service_id), NodeAction::of_edit(&edit.path, before)) {
                (Some(node), Some(action)) => targets.push((node, action)),
                _ => self.missing_node(&unit.service),
            }
        }
        self.change_nodes(&targets);
    }

    fn missing_node(&mut self, name: &str) {
        let finding = Finding::new(Severity::Error, Code::NodeUnusable, clean(name), "the swarm has no such node");
        self.findings.push(finding.hint("run `pinnace status` to list the nodes"));
    }

    fn change_nodes(&mut self, targets: &[NodeTarget<'a>]) {
        let (done, open): (Vec<NodeTarget<'a>>, Vec<_>) =
            targets.iter().copied().partition(|(node, action)| action.is_done(node));
        for (node, action) in done {
            let (path, value) = action.edit();
            let state =
                if path == AVAILABILITY { format!("availability is `{value}`") } else { format!("is a {value}") };
            let finding =
                Finding::new(Severity::Info, Code::NothingToDo, self.node_name(node), format!("{state} already"));
            self.findings.push(finding);
            self.push_node((node, action), (value, UnitAction::None), Vec::new(), Vec::new());
        }
        let leaving: BTreeSet<String> =
            open.iter().filter(|(_, action)| *action == NodeAction::Drain).map(|(node, _)| node.id.clone()).collect();
        if !leaving.is_empty() {
            self.wants.extend(queries(self.world, &leaving));
        }
        // No node may take the tasks of another one that is drained before it.
        let pauses =
            |node: &Node| leaving.len() > 1 && leaving.contains(&node.id) && node.availability == Availability::Active;
        for (node, _) in open.iter().filter(|(node, _)| pauses(node)) {
            let why = "first paused, so that it takes no tasks of the other nodes".to_owned();
            self.push_node((node, NodeAction::Pause), ("active", UnitAction::Update), vec![why], Vec::new());
        }
        let stays = |node: &Node| node.takes_tasks() && !leaving.contains(&node.id);
        self.role_findings(&open);
        self.removal_findings(&open);
        let forecast = DrainForecast::new(self.world, &leaving, self.now);
        for (node, action) in open {
            let before = match action.edit().0 {
                AVAILABILITY if pauses(node) => "pause",
                AVAILABILITY | WHOLE_NODE => node.availability.as_str(),
                _ => node.role.as_str(),
            };
            let mut tasks = if action == NodeAction::Drain { forecast.of_node(node) } else { Vec::new() };
            for task in &mut tasks {
                self.miss_image(task, node);
            }
            self.task_findings(node, &tasks);
            let mut notes = self.node_notes(node, action, &tasks);
            if action == NodeAction::Drain && !self.world.nodes.values().any(stays) {
                notes.insert(0, "no node of the swarm takes tasks then: nothing that stops starts again".to_owned());
            }
            self.push_node((node, action), (before, UnitAction::Update), notes, tasks);
        }
    }

    /// Corrects the fate of a task whose successor may find no image: its registry has none, and no other node is known to.
    fn miss_image(&mut self, task: &mut TaskForecast, node: &Node) {
        let Some(service) = self.world.services.get(&task.service_id).filter(|_| task.fate == TaskFate::Moves) else {
            return;
        };
        let own = self.node_name(node);
        let has_image = |land: &CandidateNode| land.ran && land.node != own;
        if self.is_image_gone(service)
            && !landings(self.world, &task.group, service, service.image()).iter().any(has_image)
        {
            let why = "the registry does not have its image any more, and no other node is known to have it".to_owned();
            (task.fate, task.why) = (TaskFate::MayStrand, why);
        }
    }

    /// Returns the name of a node, with its id if others have the same host name.
    pub(super) fn node_name(&self, node: &Node) -> String {
        NodeNames::new(self.world.nodes.values()).of(node)
    }

    /// Adds the unit of one edit of a node.
    fn push_node(
        &mut self,
        (node, action): NodeTarget<'_>,
        (before, doing): (&str, UnitAction),
        notes: Vec<String>,
        tasks: Vec<TaskForecast>,
    ) {
        let stays = tasks.iter().filter(|task| task.fate == TaskFate::Stays).count() as u64;
        self.units.push(Unit {
            object: UnitObject::Node,
            service: node.hostname.clone(),
            service_id: node.id.clone(),
            member: self.node_name(node),
            node: String::new(),
            action: doing,
            from: SpecImage::new(""),
            to: SpecImage::new(""),
            reasons: Vec::new(),
            effect: TaskImpact { restarts: tasks.len() as u64 - stays, stays, ..TaskImpact::default() },
            edits: vec![action.spec_edit(before)],
            rest: node.rest.clone(),
            engine_rolls_back: false,
            credentials: CredentialOrigin::Stored,
            notes,
            lands: Vec::new(),
            unchecked: None,
            from_ran: false,
            from_failed: false,
            undoes_rollback: false,
            changes_data: false,
            tasks,
            extra: serde_json::Map::new(),
        });
    }
}
