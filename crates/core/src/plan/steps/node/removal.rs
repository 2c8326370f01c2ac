//! The removal of a node that is down: what the swarm forgets with it, and why it may not be removed.
//!
//! The engine refuses to remove a node that responds, or a manager, unless it is forced; pinnace never forces it. Observed on
//! Docker Engine 28.5.2.

use std::collections::BTreeMap;

use super::manager_votes::ManagerVotes;
use crate::finding::{Code, Finding, Severity};
use crate::name_list::join_names;
use crate::plan::NodeAction;
use crate::plan::planner::{Planner, plural};
use crate::problem::Problem;
use crate::sanitize::clean;
use crate::swarm::{Node, NodeState, Role, Service, ServiceMode, admits, candidates};

/// The most services or labels that a note names.
const NAMED: usize = 5;

/// The way of a removed node's machine back into the swarm.
pub const REJOIN: &str =
    "to use the machine again, run `docker swarm leave --force` on it, then `docker swarm join`: it becomes a new node";

/// Returns the reason why a node cannot be removed now; `None` if it can.
pub fn removal_obstacle(node: &Node) -> Option<Problem> {
    let name = clean(&node.hostname);
    if node.state != NodeState::Down {
        let message = format!("the node is {}: only a node that is down can be removed", node.state);
        return Some(Problem::new(message, "if it has to go, drain it and stop its machine first"));
    }
    let is_manager = node.role == Role::Manager || node.reachability.is_some();
    is_manager.then(|| {
        let message = "it is a manager, and counts for the majority as long as it is one".to_owned();
        Problem::new(message, format!("demote it first: `pinnace node demote {name}`"))
    })
}

/// Returns the finding for a removal that should be taken back.
pub(in crate::plan) fn no_return(name: &str) -> Finding {
    let message = "it was removed from the swarm, which cannot be taken back";
    Finding::new(Severity::Info, Code::NoWayBack, clean(name), message).hint(REJOIN)
}

impl Planner<'_> {
    /// Adds the findings about nodes that are to be removed: why one cannot be, else what is lost with it.
    pub(in crate::plan) fn removal_findings(&mut self, targets: &[(&Node, NodeAction)]) {
        let removed = || targets.iter().filter(|(_, action)| *action == NodeAction::Remove).map(|(node, _)| *node);
        let remaining: Vec<&Node> =
            self.world.nodes.values().filter(|node| removed().all(|gone| gone.id != node.id)).collect();
        for node in removed() {
            let name = self.node_name(node);
            let about = |severity, code, subject: String, message: String, hint: String| {
                Finding::new(severity, code, subject, message).hint(hint).on([node.hostname.clone()])
            };
            if let Some(Problem { why: message, hint }) = removal_obstacle(node) {
                self.findings.push(about(Severity::Error, Code::NodeUnusable, name, message, hint));
                continue;
            }
            let message = "the removal cannot be taken back".to_owned();
            self.findings.push(about(Severity::Warning, Code::NodeRemoval, name, message, REJOIN.to_owned()));
            for service in self.world.services.values().filter(|service| is_bound(service, node, &remaining)) {
                let rules = service.constraints.iter().map(|rule| clean(rule)).collect::<Vec<_>>().join(", ");
                let rules = if rules.is_empty() { "platform".to_owned() } else { rules };
                let message = format!("no remaining node satisfies its placement ({rules})");
                let hint = "change its constraint, or give another node the label: `docker node update --label-add`";
                let subject = clean(&service.name);
                self.findings.push(about(Severity::Warning, Code::TaskStranded, subject, message, hint.to_owned()));
            }
        }
    }

    /// Returns what the swarm forgets with a node, the most important first.
    pub(in crate::plan) fn removal_notes(&self, node: &Node) -> Vec<String> {
        if removal_obstacle(node).is_some() {
            return Vec::new();
        }
        let mut counted: BTreeMap<&str, &Service> = BTreeMap::new();
        let mut tasks = 0;
        for service in self.world.services.values() {
            let on_it = |task: &&crate::swarm::Task| task.node.as_ref() == Some(&node.id) && task.is_on_its_node();
            let count = self.world.tasks(&service.id).iter().filter(on_it).count();
            if count > 0 {
                tasks += count;
                counted.insert(&service.name, service);
            }
        }
        let mut notes = vec![if tasks == 0 {
            "the swarm counts no task on it; if its machine runs, containers may still run there".to_owned()
        } else {
            let names = join_names(&counted.keys().map(|name| clean(name)).collect::<Vec<_>>(), NAMED);
            let noun = plural(tasks, "task");
            format!(
                "the swarm still counts {tasks} {noun} on it ({names}): if its machine runs, their containers may too"
            )
        }];
        let data = counted.values().filter(|service| !service.needs.local_data.is_empty());
        let data: Vec<String> =
            data.map(|one| clean(&format!("{} of {}", one.needs.local_data.join(", "), one.name))).collect();
        if !data.is_empty() {
            notes.push(format!("data that stays on its disk: {}", join_names(&data, NAMED)));
        }
        if !node.labels.is_empty() {
            let labels: Vec<String> = node.labels.iter().map(|(key, value)| clean(&format!("{key}={value}"))).collect();
            notes.push(format!("its labels are lost: {}", join_names(&labels, NAMED)));
        }
        let votes = ManagerVotes::new(self.world.nodes.values());
        notes.push(format!("it has no vote: {} of {} managers stay reachable", votes.reachable, votes.members));
        notes
    }
}

/// Returns whether a service can run on a node, and on none of the remaining ones, by its constraints and platforms alone.
fn is_bound(service: &Service, node: &Node, remaining: &[&Node]) -> bool {
    let fits = |nodes: &[&Node]| {
        candidates(service, nodes.iter().copied()).into_iter().any(|node| admits(&service.places, node))
    };
    let wants_tasks = !matches!(service.mode, ServiceMode::Replicated(0));
    wants_tasks && !service.mode.is_job() && fits(&[node]) && !fits(remaining)
}
