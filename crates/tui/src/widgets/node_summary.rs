//! Summarizes a node: its state, whether its machine can be shut down, and which services depend on it. The most
//! important lines come first.

use pinnace_core::diagnosis::cause::{diagnose_node, is_suspect_node};
use pinnace_core::report::node_report::{NodeDependent, NodeReport, RemainingTasks, describe_moves};
use pinnace_core::swarm::{Availability, GroupKey, Node, NodeState, Role};
use pinnace_core::text::name_list::{join_names, plural};
use pinnace_core::text::sanitize::clean;
use pinnace_core::world::World;

use crate::action::{Action, KeyContext};
use crate::config::StyleRole;
use crate::model::Model;
use crate::model::changes::describe;
use crate::model::nodes::WatchedNode;
use crate::widgets::pane::{LabelledText, labelled};
use crate::widgets::{symbols, usage};

/// The maximum number of services to name in one line.
const NAMED: usize = 4;

/// Builds the labelled lines that summarize a node.
pub(crate) fn lines(model: &Model, watched: &WatchedNode) -> Vec<LabelledText> {
    let world = &model.clusters[watched.cluster].world;
    let node = world.nodes.get(&watched.node);
    let (Some(node), Some(report)) = (node, &watched.report) else {
        let text = "This node is no longer part of the swarm.".to_owned();
        return vec![LabelledText { label: "", text: vec![(StyleRole::Failing, text)] }];
    };
    let mut summary = NodeSummary::default();
    summary.lines.push(LabelledText { label: "state", text: standing(world, node) });
    let diagnosis = diagnose_node(world, &model.clusters[watched.cluster].facts, node).unwrap_or_default();
    let role = if diagnosis.quotes_error { StyleRole::Failing } else { StyleRole::Text };
    summary.lines.extend(diagnosis.log_lines().into_iter().map(|(label, text)| LabelledText::new(label, role, text)));
    summary.lines.extend(
        diagnosis.cause_lines().into_iter().map(|(label, text)| LabelledText::new(label, StyleRole::Text, text)),
    );
    summary.lines.extend(labelled("next", StyleRole::Hint, diagnosis.next.map(|next| next.to_string())));
    if let Some(used) = world.node_usage(&node.id) {
        for (label, gauge) in [("CPU", used.cpu()), ("memory", used.memory()), ("disk", used.disk())] {
            summary.put(label, usage::role(&gauge), &gauge.text);
        }
    }
    for (at, condition) in report.conditions.iter().enumerate() {
        let is_down = at == 0 && node.state != NodeState::Ready && !node.state_message.is_empty();
        let message = if is_down { format!(" ({})", clean(&node.state_message)) } else { String::new() };
        let text = format!("{}{message}", condition.describe(model.now));
        summary.put(if at == 0 { "since" } else { "" }, StyleRole::Text, &text);
    }
    let history = world.history(&GroupKey::nodes());
    if let Some(open) = history.unfinished() {
        let key = model.config.keymap.keys_for(KeyContext::Node, Action::History);
        let key = key.map_or_default(|key| format!("; press {key} to open it"));
        summary.put("change", StyleRole::Waiting, &format!("{}{key}", describe(open)));
    }
    if !node.takes_tasks() {
        let (role, text) = stop(node, report);
        summary.put("shutdown", role, &text);
    }
    if node.state == NodeState::Down
        && let Some(key) = model.config.keymap.keys_for(KeyContext::Node, Action::NodeActions)
    {
        let first = if node.role == Role::Manager { "demote it, and then to " } else { "" };
        summary.put("removal", StyleRole::Dim, &format!("if it never comes back, press {key} to {first}remove it"));
    }
    if let Some(managers) = &report.managers {
        // A single manager is always a single point of failure, so do not highlight that as a current problem.
        let is_only = world.nodes.values().filter(|manager| manager.reachability.is_some()).count() == 1;
        let role = if report.keeps_majority || is_only { StyleRole::Text } else { StyleRole::Failing };
        let lead = if node.state == NodeState::Ready { "if this node is shut down, " } else { "" };
        let is_own = world.engine.node == node.id;
        let own = if is_own { "; this console is connected through this node" } else { "" };
        summary.put("managers", role, &format!("{lead}{managers}{own}"));
    }
    if node.availability != Availability::Active
        && !is_suspect_node(world, &node.id)
        && let Some(key) = model.config.keymap.keys_for(KeyContext::Node, Action::NodeActions)
    {
        let when = if node.state == NodeState::Ready { "" } else { "once the node is ready, " };
        // No other change to nodes can start until the open one has ended.
        let is_open = history.unfinished().is_some();
        let open = model.config.keymap.keys_for(KeyContext::Node, Action::History).filter(|_| is_open);
        let back = model.config.keymap.keys_for(KeyContext::Change, Action::Rollback);
        let text = match open.zip(back) {
            Some((open, back)) => format!("press {open}, then {back} to undo the change"),
            None => format!("{when}press {key} to activate the node"),
        };
        summary.put("next", StyleRole::Text, &text);
    }
    put_dependents(&mut summary, report);
    put_capacity(&mut summary, node, report);
    summary.lines
}

/// Adds the services that lack tasks because the node is unavailable, and the services that would be down without the
/// node.
fn put_dependents(summary: &mut NodeSummary, report: &NodeReport) {
    if !report.short.is_empty() {
        let services =
            report.short.iter().map(|(name, running, desired)| format!("{} {running}/{desired}", clean(name)));
        let text = format!("not yet replaced on other nodes: {}", named(services));
        summary.put("not moved", StyleRole::Waiting, &text);
    }
    if !report.on_one_node.is_empty() {
        let services = report.on_one_node.iter().map(|(name, node)| clean(&format!("{name} on {node}")));
        summary.put("at risk", StyleRole::Waiting, &format!("all tasks on one node: {}", named(services)));
    }
    if !report.moved.is_empty() {
        summary.put("moved", StyleRole::Text, &describe_moves(&report.moved));
    }
    let (bound, free): (Vec<_>, Vec<_>) = report.dependents.iter().partition(|dependent| !dependent.refusal.is_empty());
    let mut reasons: Vec<(&str, Vec<String>)> = Vec::new();
    for binding in bound {
        match reasons.iter_mut().find(|(reason, _)| *reason == binding.refusal) {
            Some((_, names)) => names.push(name(binding)),
            None => reasons.push((&binding.refusal, vec![name(binding)])),
        }
    }
    for (at, (reason, names)) in reasons.iter().take(NAMED).enumerate() {
        let others = reasons.len() - at - 1;
        let more = if at + 1 == NAMED && others > 0 {
            format!("; more services for {others} other reasons")
        } else {
            String::new()
        };
        let text = format!("{}: {}{more}", named(names.iter().cloned()), clean(reason));
        summary.put(if at == 0 { "can't move" } else { "" }, StyleRole::Waiting, &text);
    }
    if !free.is_empty() {
        summary.put("only here", StyleRole::Text, &named(free.into_iter().map(name)));
    }
}

/// Adds the node's reserved resources and its labels.
fn put_capacity(summary: &mut NodeSummary, node: &Node, report: &NodeReport) {
    if !report.reserved.is_empty() && node.state == NodeState::Ready {
        summary.put("reserved", StyleRole::Text, &clean(&report.reserved.join(" · ")));
    }
    let label = |(key, value): (&String, &String)| clean(&format!("{key}={value}"));
    let labels: Vec<String> = node.labels.iter().chain(&node.engine_labels).map(label).collect();
    if !labels.is_empty() {
        summary.put("labels", StyleRole::Text, &labels.join("  "));
    }
}

#[derive(Default)]
struct NodeSummary {
    lines: Vec<LabelledText>,
}

impl NodeSummary {
    fn put(&mut self, label: &'static str, role: StyleRole, text: &str) {
        self.lines.push(LabelledText::new(label, role, text));
    }
}

fn standing(world: &World, node: &Node) -> Vec<(StyleRole, String)> {
    let (sign, _, role) = symbols::node(world, node);
    let availability = node.availability.label();
    let reach = match (&node.reachability, node.leader) {
        (_, true) => ", leader".to_owned(),
        (Some(reach), false) => format!(", {reach}"),
        (None, false) => String::new(),
    };
    let rest = format!(" · {}{reach} · engine {} · {}", node.role, node.engine, node.address);
    vec![(role, format!("{sign} {} · {availability}", node.state)), (StyleRole::Text, clean(&rest))]
}

/// Describes whether it is safe to shut down a node that no longer accepts tasks.
fn stop(node: &Node, report: &NodeReport) -> (StyleRole, String) {
    const OUTSIDE: &str = "containers outside the swarm were not checked";
    if node.state != NodeState::Ready {
        return (StyleRole::Waiting, format!("the node is {}: containers may still be running on it", node.state));
    }
    let Some(RemainingTasks { running, stopping, jobs }) = &report.remaining else {
        return (StyleRole::Dim, "reading the node's tasks …".to_owned());
    };
    let list = |services: &std::collections::BTreeSet<String>| named(services.iter().map(|name| clean(name)));
    let mut left = Vec::new();
    if !running.is_empty() {
        left.push(format!("tasks are still running: {}", list(running)));
    }
    if !stopping.is_empty() {
        left.push(format!("tasks are still stopping: {}", list(stopping)));
    }
    if !jobs.is_empty() {
        left.push(format!("waiting for {} to complete: {}", plural(jobs.len(), "job"), list(jobs)));
    }
    match (left.is_empty(), report.keeps_majority) {
        (false, _) => (StyleRole::Waiting, format!("not yet: {}", left.join("; "))),
        (true, false) => (StyleRole::Failing, format!("not safe: the managers would lose quorum; {OUTSIDE}")),
        (true, true) if node.availability == Availability::Drain => {
            (StyleRole::Ok, format!("safe: no swarm tasks are left on the node; {OUTSIDE}"))
        }
        (true, true) => (StyleRole::Ok, format!("no swarm tasks are running on the node; {OUTSIDE}")),
    }
}

/// Returns a service's name, followed by its member name if it belongs to a database.
fn name(dependent: &NodeDependent) -> String {
    let member = if dependent.member.is_empty() { String::new() } else { format!(" ({})", dependent.member) };
    clean(&format!("{}{member}", dependent.service))
}

/// Joins names into a list, which is shortened if there are many.
fn named(names: impl Iterator<Item = String>) -> String {
    join_names(&names.collect::<Vec<_>>(), NAMED)
}
