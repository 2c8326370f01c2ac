//! The diagnosis of a service's placement: each node against each condition of the scheduler, the engine's reasons for
//! pending tasks, and what would help.
//!
//! The engine counts a node by the first filter that refuses it, and says neither which node nor by how much. Both follow
//! from its nodes, services and tasks. What does not follow from them is not known, and is never called a fit.

mod addresses;
mod conditions;
mod reason;
mod remedies;
#[cfg(test)]
mod tests;

use std::cmp::Reverse;

use crate::plan::plural;
use crate::shared_code::SharedSort as _;
use crate::swarm::{
    HealthState, Node, NodeLoads, NodeNames, NodeState, OwnTasks, Refusal, Service, ServiceMode, Task, TaskState,
};
use crate::world::World;

pub use conditions::{ConditionState, NodeConditionCheck, PlacementCondition};
pub use remedies::{PlacementRemedy, RemedyAction};

/// The diagnosis of a service's placement.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PlacementDiagnosis {
    /// The reasons of its pending tasks, the most frequent first; empty if none is pending.
    pub pending: Vec<PendingReason>,
    /// Set for a global service that no node may run, so that it has not even a pending task.
    pub has_no_node: bool,
    /// The conditions that a node has to meet, in the order of the scheduler's filters.
    pub conditions: Vec<PlacementCondition>,
    /// All nodes, those nearest to fitting first.
    pub nodes: Vec<NodeSuitability>,
    /// What is not known, or may be out of date, one sentence each.
    pub notes: Vec<String>,
    /// What would help a pending task, the most likely first.
    pub remedies: Vec<PlacementRemedy>,
}

/// The reason why tasks are pending, in the engine's words and as computed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PendingReason {
    /// The number of tasks with this reason.
    pub tasks: u64,
    /// The engine's sentence; empty until it gives one.
    pub engine: String,
    /// The same sentence as it follows from the nodes known here; empty if no reason is known.
    pub computed: String,
}

impl PendingReason {
    /// Returns the engine's reason; it gives none for a task that waits for an address.
    pub fn describe(&self) -> &str {
        match self.engine.as_str() {
            "" if self.computed == addresses::REASON => addresses::REASON,
            "" => "no reason given yet",
            engine => engine,
        }
    }

    /// Returns whether the engine gives another reason than the computed one.
    pub fn is_contradicted(&self) -> bool {
        !self.engine.is_empty() && !reason::are_equal(&self.engine, &self.computed)
    }
}

/// A node, judged for one more task.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeSuitability {
    /// The node's id.
    pub id: String,
    /// The host name, with the start of the id if several nodes share it.
    pub name: String,
    /// The conclusion.
    pub verdict: NodeVerdict,
    /// The result for each condition, in their order.
    pub checks: Vec<NodeConditionCheck>,
    /// The place of the condition by which the engine counts the node: the first that it does not meet.
    pub counted_by: Option<usize>,
}

/// The conclusion about a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum NodeVerdict {
    /// The node meets all conditions.
    Fits,
    /// No known condition refuses the node, but not all of them are known.
    Unknown,
    /// At least one condition refuses the node.
    Refused,
    /// A global service has no task here, and waits for none: the engine makes none for such a node.
    NoTask,
    /// The task of a global service runs here already.
    HasTask,
}

impl NodeVerdict {
    /// Returns the word that JSON and screens use.
    pub fn label(self) -> &'static str {
        match self {
            Self::Fits => "fits",
            Self::Unknown => "unknown",
            Self::Refused => "refused",
            Self::NoTask => "no-task",
            Self::HasTask => "has-task",
        }
    }
}

/// A node with everything that refuses it, in the order of the filters.
struct JudgedNode<'a> {
    node: &'a Node,
    name: String,
    refusals: Vec<Refusal>,
    verdict: NodeVerdict,
}

/// The swarm as the scheduler sees it for one service.
struct PlacementInput<'a> {
    world: &'a World,
    service: &'a Service,
    loads: NodeLoads<'a>,
    /// The tasks that wait for the scheduler.
    waiting: Vec<&'a Task>,
}

/// Returns whether a service waits for a place to run, by its id: a task of it does, or it is global and no node may run it.
pub fn waits_for_placement(world: &World, service: &str) -> bool {
    waiting_tasks(world, service).next().is_some() || has_no_node(world, service)
}

/// Iterates over the tasks of a service that wait for their addresses or for a node.
fn waiting_tasks<'a>(world: &'a World, service: &str) -> impl Iterator<Item = &'a Task> {
    let waits = |task: &&Task| task.state <= TaskState::Pending && task.desired <= TaskState::Complete;
    world.tasks(service).iter().filter(waits)
}

fn has_no_node(world: &World, id: &str) -> bool {
    let Some((service, health)) = world.services.get(id).zip(world.health(id)) else { return false };
    let is_down = health.running == 0 && matches!(health.state, HealthState::Pending | HealthState::NodeDown);
    is_down && is_global(service) && !world.candidates(service).into_iter().any(Node::takes_tasks)
}

fn is_global(service: &Service) -> bool {
    matches!(service.mode, ServiceMode::Global | ServiceMode::GlobalJob)
}

/// Judges all nodes for one more task of a service, and explains its pending tasks.
pub fn diagnose(world: &World, service: &Service) -> PlacementDiagnosis {
    let loads = NodeLoads::with_stopping(world.services.values().map(|other| (other, world.tasks(&other.id))));
    let lacks_address = |task: &&Task| task.state == TaskState::New && service.needs_addresses();
    let (new, waiting): (Vec<&Task>, Vec<&Task>) = waiting_tasks(world, &service.id).partition(lacks_address);
    let input = PlacementInput { world, service, loads, waiting };
    let (waiting, has_no_node) = (&input.waiting, has_no_node(world, &service.id));
    let unread = input.unread_services();
    let is_explained = new.is_empty() && waiting.iter().all(|task| task.error.is_empty());
    let is_certain = unread == 0 && service.needs.cluster_volumes.is_empty() && is_explained;
    let names = NodeNames::new(world.nodes.values());
    let mut judged: Vec<_> = world.nodes.values().map(|node| input.judge(node, names.of(node), is_certain)).collect();
    judged.shared_sort_by_cached_key(|judged| input.distance(judged));
    let conditions = conditions::of(service, &judged);
    let mut pending = PlacementInput::reasons(waiting, &judged);
    let mut remedies =
        if pending.is_empty() && !has_no_node { Vec::new() } else { remedies::find(&input, &judged, has_no_node) };
    let mut notes = input.notes(&pending, &judged, unread);
    if !new.is_empty() {
        let computed = addresses::REASON.to_owned();
        pending.push(PendingReason { tasks: new.len() as u64, engine: String::new(), computed });
        pending.shared_sort_by_key(|reason| Reverse(reason.tasks));
        notes.insert(0, addresses::NOTE.to_owned());
        remedies.insert(0, addresses::remedy(world, service));
    }
    let nodes = judged.into_iter().map(|judged| input.suitability(&judged, &conditions)).collect();
    PlacementDiagnosis { pending, has_no_node, conditions, nodes, notes, remedies }
}

impl PlacementInput<'_> {
    fn is_global(&self) -> bool {
        is_global(self.service)
    }

    /// Counts the services whose running tasks were not read yet, if they could matter.
    fn unread_services(&self) -> usize {
        let needs = &self.service.needs;
        if needs.reserved.is_empty() && needs.ports.is_empty() {
            return 0;
        }
        let is_unread = |other: &&Service| other.running > Some(0) && self.world.tasks(&other.id).is_empty();
        self.world.services.values().filter(is_unread).count()
    }

    fn judge<'n>(&self, node: &'n Node, name: String, is_certain: bool) -> JudgedNode<'n> {
        let is_here = |task: &Task| task.node.as_ref() == Some(&node.id);
        let lives = |task: &Task| {
            task.desired <= TaskState::Complete && task.state > TaskState::Pending && !task.state.is_over()
        };
        // With start-first, a new task may wait beside the old one.
        let waits_here = self.waiting.iter().any(|task| is_here(task));
        let has_task = self.is_global()
            && !waits_here
            && self.world.tasks(&self.service.id).iter().any(|task| is_here(task) && lives(task));
        let own = if has_task { OwnTasks::Leave } else { OwnTasks::Stay };
        let refusals: Vec<_> = self.loads.refusals(node, self.service, &self.service.places, own).collect();
        // The orchestrator of global services makes no task for such a node, so none can be pending.
        let excludes = |refusal: &Refusal| matches!(refusal, Refusal::Unavailable | Refusal::Constraint(_));
        let verdict = if has_task {
            NodeVerdict::HasTask
        } else if self.is_global() && !waits_here && refusals.iter().any(excludes) {
            NodeVerdict::NoTask
        } else if !refusals.is_empty() {
            NodeVerdict::Refused
        } else if is_certain {
            NodeVerdict::Fits
        } else {
            NodeVerdict::Unknown
        };
        JudgedNode { node, name, refusals, verdict }
    }

    /// Returns the sort key of a node: the fewer conditions refuse it, and the less it is short of, the nearer it is.
    fn distance(&self, judged: &JudgedNode<'_>) -> (NodeVerdict, usize, bool, u64, String) {
        let needed = &self.service.needs.reserved;
        let shortages = judged.refusals.iter().flat_map(|refusal| match refusal {
            Refusal::Resources(short) => short.as_slice(),
            _ => &[],
        });
        let thousandths =
            |short: &crate::swarm::Shortage| short.by.saturating_mul(1000) / needed.of(&short.kind).max(1);
        let short = shortages.clone().map(thousandths).max().unwrap_or(0);
        let several = shortages.count().saturating_sub(1);
        let is_down = judged.node.state != NodeState::Ready;
        (judged.verdict, judged.refusals.len() + several, is_down, short, judged.name.clone())
    }

    /// Groups the pending tasks by the engine's reason, each with the computed one.
    fn reasons(waiting: &[&Task], judged: &[JudgedNode<'_>]) -> Vec<PendingReason> {
        let mut reasons: Vec<PendingReason> = Vec::new();
        for task in waiting {
            // The task of a global service has its node from the start.
            let own = task.node.as_ref().and_then(|id| judged.iter().find(|judged| judged.node.id == *id));
            let computed = match own {
                Some(judged) => judged.refusals.first().map(|first| reason::part(first, 1)).unwrap_or_default(),
                None => reason::of_all(judged.iter().map(|judged| judged.refusals.first())),
            };
            let same = |known: &&mut PendingReason| known.engine == task.error && known.computed == computed;
            match reasons.iter_mut().find(same) {
                Some(known) => known.tasks += 1,
                None => reasons.push(PendingReason { tasks: 1, engine: task.error.to_string(), computed }),
            }
        }
        reasons.shared_sort_by_key(|reason| Reverse(reason.tasks));
        reasons
    }

    fn notes(&self, pending: &[PendingReason], judged: &[JudgedNode<'_>], unread: usize) -> Vec<String> {
        let mut notes = Vec::new();
        let volumes = &self.service.needs.cluster_volumes;
        if !volumes.is_empty() {
            let (noun, names) = (plural(volumes.len(), "cluster volume"), volumes.join(", "));
            notes.push(format!("it mounts the {noun} {names}: which nodes can mount it is not known here"));
        }
        if unread > 0 {
            let services = plural(unread, "service");
            notes.push(format!(
                "the tasks of {unread} {services} are still loading: nodes may have less room than shown"
            ));
        }
        if pending.iter().any(|reason| reason.engine.is_empty()) {
            notes.push("the engine has not given a reason yet".to_owned());
        }
        let by_volumes = |reason: &PendingReason| !volumes.is_empty() && reason.engine.contains("CSI volume");
        if pending.iter().any(|reason| reason.is_contradicted() && !by_volumes(reason)) {
            notes.push(
                "the engine's reason differs from this table: the table may be older, or lack a condition that only the \
                 engine knows"
                    .to_owned(),
            );
        }
        if judged.iter().any(|judged| judged.verdict == NodeVerdict::NoTask) {
            notes.push(
                "a global service gets no task on a node that is not active, or that its constraints exclude"
                    .to_owned(),
            );
        }
        notes
    }

    fn suitability(&self, judged: &JudgedNode<'_>, conditions: &[PlacementCondition]) -> NodeSuitability {
        let checks: Vec<_> = conditions.iter().map(|condition| condition.check(self, judged)).collect();
        NodeSuitability {
            id: judged.node.id.clone(),
            name: judged.name.clone(),
            verdict: judged.verdict,
            counted_by: checks.iter().position(|check| check.state == ConditionState::Refused),
            checks,
        }
    }
}
