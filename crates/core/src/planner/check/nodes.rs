//! Checks changes to nodes: tasks that cannot move elsewhere, the managers' quorum, and the effects of removing a node.
//!
//! Docker Engine refuses to remove a manager or a responsive node unless the removal is forced (observed on 28.5.2).
//! pinnace never forces a removal.

use crate::diagnosis::rejections::remedy;
use crate::finding::{Code, Finding, Severity};
use crate::plan::{NodeAction, OtherInstances, Step, TaskFate, TaskForecast};
use crate::planner::check::CheckResult;
use crate::planner::{Draft, Inputs};
use crate::reference::short;
use crate::swarm::{
    Database, GroupKey, ManagerVotes, Node, NodeState, Role, Service, ServiceMode, admits, candidates, member_of,
};
use crate::text::command::Command;
use crate::text::{Problem, clean};
use crate::world::exposure::Exposure;
use crate::world::rejections::Rejections;

/// The hint that explains how a removed node's machine can rejoin the swarm.
pub const REJOIN: &str = "to use the machine again, run `docker swarm leave --force` on it, then `docker swarm join`: \
    it joins as a new node";

pub(super) fn check(input: &Inputs<'_>, draft: &Draft<'_>) -> CheckResult {
    let mut checked = CheckResult::default();
    let mut votes = ManagerVotes::new(input.world.nodes.values());
    let managers = votes.members;
    for step in draft.steps.iter().filter(|step| step.action.is_active()) {
        let Some(planned) = step.node() else { continue };
        let Some(node) = input.world.nodes.get(&planned.node) else { continue };
        let found = match planned.action() {
            Some(NodeAction::Remove) => removal_findings(input, draft, node),
            Some(action @ (NodeAction::Promote | NodeAction::Demote)) => {
                let after = if action == NodeAction::Promote { votes.with_one_more() } else { votes.without(node) };
                let found = role_finding(input, node, action, after);
                if found.iter().all(|finding| finding.severity != Severity::Error) {
                    votes = after;
                }
                found
            }
            _ => task_findings(input, &planned.tasks, if step.labels_node() { "has its labels" } else { "is active" }),
        };
        checked.findings.extend(found.into_iter().map(|finding| finding.on([node.hostname.clone()])));
    }
    if (managers, votes.members) == (1, 2) {
        let message = "with 2 managers, the swarm loses its quorum if either one fails";
        let hint = "promote a third node too, so that the swarm survives the loss of one manager";
        checked.findings.push(Finding::new(Severity::Info, Code::ManagerMajority, "managers", message).hint(hint));
    }
    checked
}

/// Warns about tasks that would be lost, stay pending, or be replaced with a different image.
///
/// `as_before` completes the phrase "until this node … again" in hints, for example with `is active`.
fn task_findings(input: &Inputs<'_>, tasks: &[TaskForecast], as_before: &str) -> Vec<Finding> {
    let mut found = Vec::new();
    for task in tasks {
        let member = if task.member.is_empty() { String::new() } else { format!(" ({})", task.member) };
        let subject = format!("{}{member}", task.service);
        let about =
            |code, message: String, hint: &str| Finding::new(Severity::Warning, code, &subject, message).hint(hint);
        let of_member = member_hint(input, task, as_before);
        let is_gone = |id: &str| {
            let service = input.world.services.get(id);
            service
                .and_then(|service| input.facts.why_unpullable(service.image(), input.world.candidates(service)))
                .is_some()
        };
        found.extend(match task.fate {
            TaskFate::Lost | TaskFate::MayBeLost => {
                let lost = about(Code::TaskLost, task.why.clone(), "").on([task.service.clone()]);
                Some(lost.service_hint(|name| {
                    format!("restart the service afterwards: {}", Command::Redeploy(name.to_owned(), Vec::new()))
                }))
            }
            TaskFate::Stranded | TaskFate::MayStrand => {
                let of_rejection = rejection_hint(input, task);
                let hint = match task.fate {
                    TaskFate::MayStrand if let Some(hint) = &of_rejection => hint,
                    _ if !of_member.is_empty() => &of_member,
                    TaskFate::Stranded if task.is_last => {
                        &format!("the service is down until this node {as_before} again, or another node can run it")
                    }
                    TaskFate::Stranded => {
                        &format!("the task stays pending until this node {as_before} again, or another node can run it")
                    }
                    _ if is_gone(&task.service_id) => "push the image again, or load it on another node first",
                    _ => "the task may stay pending, so free resources on the other nodes first",
                };
                Some(about(Code::TaskStranded, task.why.clone(), hint))
            }
            TaskFate::Moves | TaskFate::Ends | TaskFate::Stays | TaskFate::Starts | TaskFate::MayStart => None,
        });
        if let Some(image) = &task.returns_with {
            let message = format!("the replacement task runs the service's current spec, with {}", short(image));
            let hint =
                "roll the service back first if its rollout is paused or failed; otherwise let the rollout finish";
            found.push(about(Code::ReturnsChanged, message, hint));
        }
    }
    found
}

/// Returns a hint on how to make nodes accept the task's service, if those nodes have rejected the service before.
fn rejection_hint(input: &Inputs<'_>, task: &TaskForecast) -> Option<String> {
    let service = input.world.services.get(&task.service_id)?;
    let rejections = Rejections::of(input.world, service).on_nodes_for(service);
    Some(format!("first {}", remedy(input.facts, service, &rejections)?))
}

/// Returns a hint on how a database cluster is affected if the task cannot be rescheduled. Empty if the task is not a
/// member of a database cluster.
fn member_hint(input: &Inputs<'_>, task: &TaskForecast, as_before: &str) -> String {
    let service = input.world.services.get(&task.service_id);
    let Some((service, others)) = service.zip(task.other_instances) else {
        let Some(service) = service.filter(|service| Database::of(service).is_some()) else { return String::new() };
        let group = GroupKey::of(service);
        if input.world.survey(&group).is_some_and(|survey| survey.find(&service.id).is_some()) {
            return format!("the database cluster is without this member until the node {as_before} again");
        }

        let hint = "the service seems to be a member of a database cluster: fail over first if it is the primary";
        return Exposure::of(input.world, service).peers().next().map_or_default(|_| hint.to_owned());
    };
    let member = member_of(service);
    let until = match task.fate {
        TaskFate::Stranded => &format!("until this node {as_before} again"),
        _ => "until its task runs again",
    };
    match others {
        OtherInstances::Running => {
            format!("{member} also runs on another node, which has to take over if this instance is the primary")
        }
        OtherInstances::None => format!("{member} runs nowhere else: it is down {until}"),
        OtherInstances::Unknown => {
            format!("{member} is not known to run elsewhere: it may be down {until}")
        }
    }
}

fn role_finding(input: &Inputs<'_>, node: &Node, action: NodeAction, after: ManagerVotes) -> Vec<Finding> {
    let name = input.node_name(node);
    let about = |severity, code, message: String, hint: &str| Finding::new(severity, code, &name, message).hint(hint);
    let majority = |severity, message, hint| about(severity, Code::ManagerMajority, message, hint);
    let more = "promote another node first, or accept that the loss of one manager stops all changes";
    if action == NodeAction::Promote {
        if node.state != NodeState::Ready {
            let message = format!("the node is {}, so it could not vote as a manager", node.state);
            let hint = "start the node first, then promote it";
            return vec![about(Severity::Error, Code::NodeUnusable, message, hint)];
        }
        return even(after).map(|text| majority(Severity::Info, text, "")).into_iter().collect();
    }
    if input.world.engine.node == node.id {
        let others = input.world.nodes.values().filter(|other| other.reachability.is_some() && other.id != node.id);
        let others: Vec<String> = others.map(|other| clean(&other.hostname)).collect();
        let message = "pinnace is connected through this node, and would lose access to the swarm".to_owned();
        let hint = match &others[..] {
            [] => "promote another node first, and connect through it".to_owned(),
            others => format!("connect through another manager: {}", others.join(", ")),
        };
        return vec![about(Severity::Error, Code::NodeUnusable, message, &hint)];
    }
    let (reachable, members) = (after.reachable, after.members);
    if members == 0 {
        return vec![majority(Severity::Error, "the node is the last manager".into(), "promote another node first")];
    }
    if after.spare().is_none() {
        let message = format!("{reachable} of {members} managers would be reachable: no quorum");
        let hint = "bring the unreachable managers back, or demote them first";
        return vec![majority(Severity::Error, message, hint)];
    }
    let mut found = Vec::new();
    if node.leader {
        let message =
            "the node is the leader: changes to the swarm pause briefly while another manager takes over".to_owned();
        found.push(majority(Severity::Warning, message, "demote a different manager instead, if you can"));
    }
    // Demoting an unreachable manager does not reduce the number of votes that are available.
    let severity = if node.is_reachable_manager() { Severity::Warning } else { Severity::Info };
    match members {
        1 => found.push(majority(severity, "1 manager remains: the swarm cannot be managed if it fails".into(), more)),
        2 => found.push(majority(
            severity,
            "2 managers remain: the swarm loses its quorum if either one fails".into(),
            more,
        )),
        _ => found.extend(even(after).map(|text| majority(Severity::Info, text, ""))),
    }
    found
}

/// Returns a warning text if the swarm has 4, 6 or a higher even number of managers. For example, 4 managers tolerate
/// no more failures than 3.
fn even(votes: ManagerVotes) -> Option<String> {
    let members = votes.members;
    let is_even = members.is_multiple_of(2) && members > 2;
    is_even.then(|| format!("{members} managers tolerate no more failures than {}", members - 1))
}

/// Returns why a node cannot be removed in its current state, or `None` if it can be removed.
pub fn removal_obstacle(node: &Node) -> Option<Problem> {
    if node.state != NodeState::Down {
        let message = format!("the node is {}: only a node that is down can be removed", node.state);
        return Some(Problem::new(message, "to remove the node, drain it and shut down its machine first"));
    }
    if node.role != Role::Manager && node.reachability.is_none() {
        return None;
    }
    let message = "the node is a manager, and still counts towards the quorum";
    Some(Problem::new(message, "demote it first with " + Command::DemoteNode(node.hostname.clone())))
}

/// Returns an error if the node cannot be removed, and otherwise warnings about the effects of the removal.
fn removal_findings(input: &Inputs<'_>, draft: &Draft<'_>, node: &Node) -> Vec<Finding> {
    let name = input.node_name(node);
    if let Some(Problem { why, hint, .. }) = removal_obstacle(node) {
        return vec![Finding::new(Severity::Error, Code::NodeUnusable, name, why).hint(hint)];
    }
    let removals = || draft.steps.iter().filter_map(Step::node).filter(|step| step.removes());
    let mut remaining: Vec<&Node> = input.world.nodes.values().collect();
    remaining.retain(|node| removals().all(|step| step.node != node.id));
    let message = "the removal cannot be undone";
    let mut found = vec![Finding::new(Severity::Warning, Code::NodeRemoval, name, message).hint(REJOIN)];
    for service in input.world.services.values().filter(|service| is_bound(service, node, &remaining)) {
        let rules = service.constraints.iter().map(|rule| clean(rule)).collect::<Vec<_>>().join(", ");
        let rules = if rules.is_empty() { "platform".to_owned() } else { rules };
        let message = format!("no remaining node satisfies the service's placement ({rules})");
        let hint = format!(
            "change the constraint, or label another node: {}",
            Command::LabelNode("NODE".to_owned(), vec!["KEY=VALUE".to_owned()])
        );
        found.push(Finding::new(Severity::Warning, Code::TaskStranded, clean(&service.name), message).hint(hint));
    }
    found
}

/// True if the service can run on `node` but on none of the `remaining` nodes. Only constraints and platforms are
/// considered.
fn is_bound(service: &Service, node: &Node, remaining: &[&Node]) -> bool {
    let fits = |nodes: &[&Node]| {
        candidates(service, nodes.iter().copied()).into_iter().any(|node| admits(&service.editable_fields, node))
    };
    let wants_tasks = !matches!(service.mode, ServiceMode::Replicated(0));
    wants_tasks && !service.mode.is_job() && fits(&[node]) && !fits(remaining)
}
