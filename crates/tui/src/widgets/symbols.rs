//! The symbols, words and styles that show the status of nodes, tasks, services, changes and steps.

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

/// Returns the symbol, word and style for a node's status. The word is empty for a ready, active node without problems.
pub fn node(world: &World, node: &Node) -> (&'static str, &'static str, StyleRole) {
    match (&node.state, &node.availability) {
        (NodeState::Down, _) => ("✖", "down", StyleRole::Failing),
        (NodeState::Disconnected, _) => ("✖", "disconnected", StyleRole::Failing),
        (NodeState::Ready, Availability::Drain) => ("○", "drained", StyleRole::Stopped),
        (NodeState::Ready, Availability::Pause) => ("‖", "paused", StyleRole::Waiting),
        (NodeState::Ready, _) if node.is_lost_manager() => ("▼", "no vote", StyleRole::Failing),
        (NodeState::Ready, _) if is_suspect_node(world, &node.id) => ("▼", "tasks fail", StyleRole::Failing),
        // While the cluster is unreachable, we cannot know that the node is healthy.
        _ if matches!(world.link, ConnectionState::Lost { .. }) => ("?", "", StyleRole::Unknown),
        (NodeState::Ready, _) => ("●", "", StyleRole::Ok),
        _ => ("?", "unknown", StyleRole::Unknown),
    }
}

/// Returns the symbol, word and style for a task's state. An unfinished task on a node that is down is shown as
/// unknown, because Docker only keeps the last reported state.
pub(crate) fn task_state<'a>(world: &World, task: &'a Task) -> (&'static str, &'a str, StyleRole) {
    let node = task.node.as_ref().and_then(|id| world.nodes.get(id));
    if !task.state.is_over() && node.is_some_and(|node| node.state == NodeState::Down) {
        return ("?", "not known", StyleRole::Unknown);
    }
    let (sign, role) = self::task(task);
    (sign, if task.is_stopping() { "stopping" } else { task.state.as_str() }, role)
}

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

/// Returns the symbol and style for the state of a plan step.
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

pub fn severity(severity: Severity) -> (&'static str, StyleRole) {
    match severity {
        Severity::Error => ("✖", StyleRole::Error),
        Severity::Warning => ("!", StyleRole::Warning),
        Severity::Info => ("·", StyleRole::Info),
    }
}

/// Returns the marker in front of a group's name that shows whether the group is unfolded.
pub fn fold(open: bool) -> &'static str {
    if open { "▾" } else { "▸" }
}

/// Returns the arrow that shows a column's sort direction.
pub(crate) fn order(ascends: bool) -> &'static str {
    if ascends { "↑" } else { "↓" }
}

/// The symbol in front of a row that the operator has marked.
pub(crate) const MARK: &str = "◆";

/// Returns the style for a condition. Red is reserved for failures, and yellow for risks.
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

/// The symbol, style and word with which a screen shows a service's state.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ShownStatus {
    pub sign: (StyleRole, &'static str),
    pub role: StyleRole,
    pub word: &'static str,
}

impl ShownStatus {
    /// Prepares a status for display. `ok` is shown as `checking` until the first check has finished. For an
    /// unreachable cluster, the symbol shows an unknown state and the word shows the last known state.
    pub(crate) fn of(world: &World, status: Status) -> Self {
        let is_unread = world.is_checking && status.condition == Condition::Ok;
        let Status { condition, word } =
            if is_unread { Status { condition: Condition::Unknown, word: "checking" } } else { status };
        let known = if matches!(world.link, ConnectionState::Lost { .. }) { Condition::Unknown } else { condition };
        Self { sign: (role(known), known.sign()), role: role(condition), word }
    }

    /// Returns the status symbol followed by a name.
    pub(crate) fn before(self, role: StyleRole, name: impl Into<String>) -> StyledText {
        vec![(self.sign.0, format!("{} ", self.sign.1)), (role, name.into())]
    }

    /// Returns the status symbol followed by the status word.
    pub(crate) fn text(self) -> StyledText {
        self.before(self.role, self.word)
    }
}
