//! What an operator has to know before a change of a node: warnings about its tasks, and the effects in notes.

use super::drain_forecast::tasks_on;
use super::manager_votes::ManagerVotes;
use super::task_forecast::at_most;
use crate::finding::{Code, Finding, Severity};
use crate::image::short;
use crate::name_list::join_names;
use crate::plan::planner::{Planner, plural};
use crate::plan::{NodeAction, OtherInstances, TaskFate, TaskForecast};
use crate::sanitize::clean;
use crate::swarm::{
    Availability, Database, GroupKey, Node, NodeState, OwnTasks, Service, ServiceMode, TaskState, member_of,
};

/// The most services that a note names.
const NAMED: usize = 5;

impl Planner<'_> {
    /// Adds the warnings about tasks that a drain does not just move.
    pub(in crate::plan) fn task_findings(&mut self, node: &Node, tasks: &[TaskForecast]) {
        for task in tasks {
            let member = if task.member.is_empty() { String::new() } else { format!(" ({})", task.member) };
            let subject = format!("{}{member}", task.service);
            let about = |code, message: String, hint: &str| {
                Finding::new(Severity::Warning, code, subject.clone(), message).hint(hint).on([node.hostname.clone()])
            };
            let of_member = self.member_hint(task);
            let is_gone =
                |id: &str| self.world.services.get(id).is_some_and(|service| self.facts.is_gone(service.image()));
            self.findings.extend(match task.fate {
                TaskFate::Lost | TaskFate::MayBeLost => {
                    let hint = "start it again afterwards: `pinnace redeploy SERVICE`";
                    Some(about(Code::TaskLost, task.why.clone(), hint))
                }
                TaskFate::Stranded | TaskFate::MayStrand => {
                    let hint = match task.fate {
                        _ if !of_member.is_empty() => &of_member,
                        TaskFate::Stranded if task.is_last => {
                            "the service is down until this node is active again, or another one accepts it"
                        }
                        TaskFate::Stranded => {
                            "this task stays pending until this node is active again, or another one accepts it"
                        }
                        _ if is_gone(&task.service_id) => "push its image again, or load it on another node first",
                        _ => "look after it: it may stay pending; or make room on the other nodes first",
                    };
                    Some(about(Code::TaskStranded, task.why.clone(), hint))
                }
                TaskFate::Moves | TaskFate::Ends | TaskFate::Stays => None,
            });
            if let Some(image) = &task.returns_with {
                let message = format!("its successor runs the service's present spec, {}", short(image));
                let hint =
                    "if its rollout is paused or failed, roll the service back first (`R`); else wait for its end";
                self.findings.push(about(Code::ReturnsChanged, message, hint));
            }
            if !task.leaves.is_empty() && matches!(task.fate, TaskFate::Moves | TaskFate::MayStrand) {
                let message = format!("it writes to {}: that stays on {}", task.leaves.join(", "), node.hostname);
                let hint = "make sure that it is shared storage, or that the service can do without it elsewhere";
                self.findings.push(about(Code::DataStays, message, hint));
            }
        }
    }

    /// Returns what the stop of a stranded instance means for its db node; empty for a task of no database.
    fn member_hint(&self, task: &TaskForecast) -> String {
        let service = self.world.services.get(&task.service_id);
        let Some((service, others)) = service.zip(task.other_instances) else {
            let Some((service, database)) = service.and_then(|one| Some((one, Database::of(one)?))) else {
                return String::new();
            };
            let group = GroupKey::of(service);
            let mut others = self.world.members(&group).filter(|other| other.id != service.id).filter_map(Database::of);
            let hint = "it seems to be a member of a database: fail over first if it is the primary";
            return if others.any(|other| database.is_peer_of(&other)) { hint.to_owned() } else { String::new() };
        };
        let member = member_of(service);
        let until = match task.fate {
            TaskFate::Stranded => "until this node is active again",
            _ => "until its task runs again",
        };
        match others {
            OtherInstances::Running => {
                format!("{member} also runs on another node: fail over first if this instance is the primary")
            }
            OtherInstances::None => format!("{member} runs nowhere else: it is down {until}"),
            OtherInstances::Unknown => {
                format!("it is not known whether {member} runs elsewhere: it may be down {until}")
            }
        }
    }

    /// Returns the effects of an action on a node, the most important first.
    pub(in crate::plan) fn node_notes(&self, node: &Node, action: NodeAction, tasks: &[TaskForecast]) -> Vec<String> {
        match action {
            NodeAction::Drain => self.drain_notes(node, tasks),
            NodeAction::Pause => {
                let count = tasks_on(self.world, &node.id).count();
                let verb = if count == 1 { "runs" } else { "run" };
                vec![
                    format!("{count} {} {verb} on; the node takes no new ones", plural(count, "task")),
                    "a global task that ends there is replaced only when the node is active".to_owned(),
                ]
            }
            NodeAction::Activate => self.activation_notes(node),
            NodeAction::Remove => self.removal_notes(node),
            NodeAction::Promote | NodeAction::Demote => Vec::new(),
        }
    }

    fn drain_notes(&self, node: &Node, tasks: &[TaskForecast]) -> Vec<String> {
        let count = tasks.iter().filter(|task| task.fate != TaskFate::Stays).count();
        let mut notes = Vec::new();
        if node.state != NodeState::Ready {
            let state = &node.state;
            notes.push(format!("the node is {state}: nothing is stopped there, and its containers may still run"));
        } else if count == 0 {
            notes.push("no task stops".to_owned());
        } else {
            let verb = if count == 1 { "stops" } else { "stop" };
            let most = at_most(tasks);
            notes.push(format!(
                "{most}{count} {} {verb} at once, whatever the update policies say",
                plural(count, "task")
            ));
            notes.push("each stops before its successor starts; the engine chooses the other node".to_owned());
        }
        notes.extend(self.vote_note(node));
        notes
    }

    /// Describes what a stop of the machine would mean for the managers: a drain leaves a manager its vote.
    fn vote_note(&self, node: &Node) -> Option<String> {
        node.reachability.as_ref()?;
        let votes = ManagerVotes::new(self.world.nodes.values()).after_stop(node);
        Some(format!("it stays a manager: if the machine is then stopped, {}", votes.describe()))
    }

    /// Describes what starts on a node once it is active. Nothing that runs elsewhere comes back.
    fn activation_notes(&self, node: &Node) -> Vec<String> {
        let active = Node { availability: Availability::Active, ..node.clone() };
        let loads = self.world.loads();
        let fits = |service: &Service| loads.refusal(&active, service, &service.places, OwnTasks::Stay).is_none();
        let waits = |service: &Service| {
            let tasks = self.world.tasks(&service.id).iter();
            tasks.filter(|task| task.desired <= TaskState::Running).any(|task| task.state == TaskState::Pending)
        };
        let is_there = |service: &Service| tasks_on(self.world, &node.id).any(|(own, _)| own.id == service.id);
        let starts = |service: &&Service| {
            let starts = if service.mode == ServiceMode::Global { !is_there(service) } else { waits(service) };
            starts && fits(service)
        };
        let names: Vec<String> = self.world.services.values().filter(starts).map(|one| clean(&one.name)).collect();
        let mut notes = vec![match names.len() {
            0 => "no task waits for this node".to_owned(),
            _ => format!("pending and global tasks may start here: {}", join_names(&names, NAMED)),
        }];
        notes.push("tasks that moved away stay where they are".to_owned());
        if node.state != NodeState::Ready {
            notes.push(format!("the node is {}: it takes tasks when it is ready", node.state));
        }
        notes
    }

    /// Adds the findings about the managers' majority, and refuses what would lose it.
    pub(in crate::plan) fn role_findings(&mut self, targets: &[(&Node, NodeAction)]) {
        let mut votes = ManagerVotes::new(self.world.nodes.values());
        for (node, action) in targets {
            let after = match action {
                NodeAction::Promote => votes.with_one_more(),
                NodeAction::Demote => votes.without(node),
                _ => continue,
            };
            let found = self.role_finding(node, *action, after);
            if found.iter().all(|finding| finding.severity != Severity::Error) {
                votes = after;
            }
            self.findings.extend(found);
        }
    }

    fn role_finding(&self, node: &Node, action: NodeAction, after: ManagerVotes) -> Vec<Finding> {
        let name = self.node_name(node);
        let about = |severity, code, message: String, hint: &str| {
            Finding::new(severity, code, name.clone(), message).hint(hint).on([node.hostname.clone()])
        };
        let majority = |severity, message, hint| about(severity, Code::ManagerMajority, message, hint);
        let more = "promote another node first, or accept that the loss of one manager stops all changes";
        if action == NodeAction::Promote {
            if node.state != NodeState::Ready {
                let message = format!("the node is {}: it could not vote", node.state);
                return vec![about(
                    Severity::Error,
                    Code::NodeUnusable,
                    message,
                    "start it first, and promote it then",
                )];
            }
            return even(after).map(|text| majority(Severity::Info, text, "")).into_iter().collect();
        }
        if self.world.engine.node == node.id {
            let others = self.world.nodes.values().filter(|other| other.reachability.is_some() && other.id != node.id);
            let others: Vec<String> = others.map(|other| clean(&other.hostname)).collect();
            let message =
                "pinnace is connected through this node, which would no longer answer for the swarm".to_owned();
            let hint = match &others[..] {
                [] => "promote another node first, and connect through it".to_owned(),
                others => format!("connect through another manager: {}", others.join(", ")),
            };
            return vec![about(Severity::Error, Code::NodeUnusable, message, &hint)];
        }
        let (reachable, members) = (after.reachable, after.members);
        if members == 0 {
            return vec![majority(Severity::Error, "it is the last manager".into(), "promote another node first")];
        }
        if after.spare().is_none() {
            let message = format!("{reachable} of {members} managers would be reachable: no majority");
            return vec![majority(
                Severity::Error,
                message,
                "bring the unreachable managers back, or demote them first",
            )];
        }
        let mut found = Vec::new();
        if node.leader {
            let message =
                "it is the leader: another manager takes over, which interrupts writes for a moment".to_owned();
            found.push(majority(Severity::Warning, message, "demote another manager, if any will do"));
        }
        // A manager that is lost already has no vote to lose.
        let severity = if node.is_reachable_manager() { Severity::Warning } else { Severity::Info };
        match members {
            1 => found.push(majority(severity, "1 manager remains, and it may not be lost".into(), more)),
            2 => found.push(majority(severity, "2 managers remain, and neither may be lost".into(), more)),
            _ => found.extend(even(after).map(|text| majority(Severity::Info, text, ""))),
        }
        found
    }
}

/// Describes an even number of managers, which tolerates no more losses than one manager less.
fn even(votes: ManagerVotes) -> Option<String> {
    let members = votes.members;
    let is_even = members.is_multiple_of(2) && members > 2;
    is_even.then(|| format!("{members} managers tolerate no more losses than {}", members - 1))
}
