//! The symbol, word and role of every status.

use pinnace_core::change::ChangeState;
use pinnace_core::diagnosis::cause::is_suspect_node;
use pinnace_core::finding::Severity;
use pinnace_core::history::HistoryEntry;
use pinnace_core::journal::{ExternalEvent, ExternalEventKind, ServiceAction};
use pinnace_core::plan::StepState;
use pinnace_core::report::summary::{Condition, Status};
use pinnace_core::swarm::{Availability, Node, NodeState, Task, TaskState};
use pinnace_core::world::{ConnectionState, World};

use crate::config::StyleRole;
use crate::widgets::styled_text::StyledText;

/// Returns a node's symbol, word and role; the word is empty for a node without peculiarities.
pub fn node(world: &World, node: &Node) -> (&'static str, &'static str, StyleRole) {
    match (&node.state, &node.availability) {
        (NodeState::Down, _) => ("✖", "down", StyleRole::Failing),
        (NodeState::Disconnected, _) => ("✖", "disconnected", StyleRole::Failing),
        (NodeState::Ready, Availability::Drain) => ("○", "drained", StyleRole::Stopped),
        (NodeState::Ready, Availability::Pause) => ("‖", "paused", StyleRole::Waiting),
        (NodeState::Ready, _) if node.is_lost_manager() => ("▼", "no vote", StyleRole::Failing),
        (NodeState::Ready, _) if is_suspect_node(world, &node.id) => ("▼", "tasks fail", StyleRole::Failing),
        // That it is well is not known while its cluster does not answer.
        _ if matches!(world.link, ConnectionState::Lost { .. }) => ("?", "", StyleRole::Unknown),
        (NodeState::Ready, _) => ("●", "", StyleRole::Ok),
        _ => ("?", "unknown", StyleRole::Unknown),
    }
}

/// Returns the symbol, the word and the role of a task's state. Of a node that is down, the engine keeps the states that the node
/// reported last.
pub(crate) fn task_state<'a>(world: &World, task: &'a Task) -> (&'static str, &'a str, StyleRole) {
    let node = task.node.as_ref().and_then(|id| world.nodes.get(id));
    if !task.state.is_over() && node.is_some_and(|node| node.state == NodeState::Down) {
        return ("?", "not known", StyleRole::Unknown);
    }
    let (sign, role) = self::task(task);
    (sign, if task.is_stopping() { "stopping" } else { task.state.as_str() }, role)
}

/// Returns a task's symbol and role.
pub fn task(task: &Task) -> (&'static str, StyleRole) {
    match &task.state {
        TaskState::Failed | TaskState::Rejected => ("✖", StyleRole::Failing),
        TaskState::Orphaned => ("▼", StyleRole::Failing),
        TaskState::Running if task.is_stopping() => ("◐", StyleRole::Updating),
        TaskState::Running => ("●", StyleRole::Ok),
        TaskState::Complete => ("✓", StyleRole::Stopped),
        TaskState::Shutdown | TaskState::Remove => ("○", StyleRole::Stopped),
        TaskState::Other(_) => ("?", StyleRole::Unknown),
        _ if !task.error.is_empty() => ("◔", StyleRole::Waiting),
        _ => ("◐", StyleRole::Updating),
    }
}

/// Returns a change's symbol and role.
pub fn change(state: ChangeState) -> (&'static str, StyleRole) {
    match state {
        ChangeState::Running => ("◐", StyleRole::Updating),
        ChangeState::Detached => ("‖", StyleRole::Waiting),
        ChangeState::Done => ("●", StyleRole::Ok),
        ChangeState::Failed => ("✖", StyleRole::Failing),
        ChangeState::Partial => ("▼", StyleRole::Failing),
        ChangeState::RolledBackByUser => ("○", StyleRole::Text),
        ChangeState::Abandoned => ("○", StyleRole::Stopped),
    }
}

/// Returns the symbol and role of an entry of the history.
pub(crate) fn timeline(entry: &HistoryEntry<'_>) -> (&'static str, StyleRole) {
    match entry {
        HistoryEntry::Change(entry) if entry.missing_owner().is_some() => change(ChangeState::Detached),
        HistoryEntry::Change(entry) => change(entry.ticket.labels.state),
        HistoryEntry::Event(happened) => event(happened),
        HistoryEntry::Gap(_) => ("┆", StyleRole::Unknown),
    }
}

fn event(event: &ExternalEvent) -> (&'static str, StyleRole) {
    match &event.what {
        ExternalEventKind::Service { action: ServiceAction::Removed, .. } => ("∅", StyleRole::Waiting),
        ExternalEventKind::Deployed { .. } | ExternalEventKind::Service { .. } => ("▶", StyleRole::Text),
        ExternalEventKind::EngineRolledBack { .. } => ("○", StyleRole::Waiting),
        ExternalEventKind::Node { condition: state, .. }
        | ExternalEventKind::Registry { condition: state, .. }
        | ExternalEventKind::Health { state, .. } => match state.as_str() {
            "down" | "unreachable" | "failing" | "crash-loop" | "restarting" | "missing" | "node-down" => {
                ("✖", StyleRole::Failing)
            }
            "active" | "reachable" | "ok" | "finished" | "stopped" => ("●", StyleRole::Ok),
            "promoted" | "demoted" | "labelled" => ("▶", StyleRole::Text),
            _ => ("‖", StyleRole::Waiting),
        },
    }
}

/// Returns a step's symbol and role.
pub fn unit(state: StepState) -> (&'static str, StyleRole) {
    match state {
        StepState::Untouched => ("·", StyleRole::Dim),
        StepState::Updating | StepState::RollingBack => ("◐", StyleRole::Updating),
        StepState::Done => ("✓", StyleRole::Ok),
        StepState::RolledBack => ("○", StyleRole::Text),
        StepState::Failed => ("✖", StyleRole::Failing),
        StepState::Superseded => ("▼", StyleRole::Waiting),
    }
}

/// Returns the symbol and role of a finding's severity.
pub fn severity(severity: Severity) -> (&'static str, StyleRole) {
    match severity {
        Severity::Error => ("✖", StyleRole::Error),
        Severity::Warning => ("!", StyleRole::Warning),
        Severity::Info => ("·", StyleRole::Info),
    }
}

/// Returns the symbol before a group's name, for an open or a folded group.
pub fn fold(open: bool) -> &'static str {
    if open { "▾" } else { "▸" }
}

/// Returns the sign of a sorted column, whose values ascend or descend.
pub(crate) fn order(ascends: bool) -> &'static str {
    if ascends { "↑" } else { "↓" }
}

/// The sign of a marked row.
pub(crate) const MARK: &str = "◆";

/// Red is for what fails, and yellow for a risk.
pub(crate) fn role(condition: Condition) -> StyleRole {
    match condition {
        Condition::Failing => StyleRole::Failing,
        Condition::AtRisk => StyleRole::Waiting,
        Condition::Changing => StyleRole::Updating,
        Condition::Unknown => StyleRole::Unknown,
        Condition::Ok => StyleRole::Ok,
        Condition::Finished | Condition::Stopped => StyleRole::Stopped,
    }
}

/// The state of a service as a screen shows it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ShownStatus {
    pub sign: (StyleRole, &'static str),
    pub role: StyleRole,
    pub word: &'static str,
}

impl ShownStatus {
    /// What has not been read yet is not `ok`. Of a cluster that does not answer, the word says what was known last.
    pub(crate) fn of(world: &World, status: Status) -> Self {
        let is_unread = world.is_checking && status.condition == Condition::Ok;
        let Status { condition, word } =
            if is_unread { Status { condition: Condition::Unknown, word: "checking" } } else { status };
        let known = if matches!(world.link, ConnectionState::Lost { .. }) { Condition::Unknown } else { condition };
        Self { sign: (role(known), known.sign()), role: role(condition), word }
    }

    /// Returns a name behind the sign.
    pub(crate) fn before(self, role: StyleRole, name: impl Into<String>) -> StyledText {
        vec![(self.sign.0, format!("{} ", self.sign.1)), (role, name.into())]
    }

    /// Returns the sign and the word.
    pub(crate) fn text(self) -> StyledText {
        self.before(self.role, self.word)
    }
}
