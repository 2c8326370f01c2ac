//! The symbol, word and role of every status.

use pinnace_core::change::ChangeState;
use pinnace_core::diagnosis::cause::is_suspect_node;
use pinnace_core::finding::Severity;
use pinnace_core::history::TimelineEntry;
use pinnace_core::journal::{ExternalEvent, ExternalEventKind, ServiceAction};
use pinnace_core::plan::StepState;
use pinnace_core::swarm::{Availability, HealthState, Node, NodeState, Task, TaskState};
use pinnace_core::timeline::Health;
use pinnace_core::world::World;

use crate::config::StyleRole;

/// Returns the symbol of a service's state.
pub fn state(state: HealthState, ascii: bool) -> &'static str {
    let (sign, plain) = match state {
        HealthState::Failing => ("✖", "x"),
        HealthState::CrashLoop | HealthState::Restarting => ("↻", "@"),
        HealthState::Missing => ("∅", "-"),
        HealthState::NodeDown => ("▼", "v"),
        HealthState::Paused | HealthState::HeldLong | HealthState::Held => ("‖", "="),
        HealthState::Degraded => ("▲", "^"),
        HealthState::Pending => ("◔", "~"),
        HealthState::Updating | HealthState::Starting => ("◐", ">"),
        HealthState::Unknown => ("?", "?"),
        HealthState::Ok => ("●", "+"),
        HealthState::Finished => ("✓", "."),
        HealthState::Stopped => ("○", "o"),
    };
    if ascii { plain } else { sign }
}

/// Returns the role of its state, which is no alarm once its tasks are up again.
pub(crate) fn health_role(health: &Health) -> StyleRole {
    if health.is_up_again() { StyleRole::Waiting } else { state_role(health.state) }
}

/// Returns the role of a service's state.
pub(crate) fn state_role(state: HealthState) -> StyleRole {
    match state {
        HealthState::Failing
        | HealthState::CrashLoop
        | HealthState::Restarting
        | HealthState::Missing
        | HealthState::NodeDown => StyleRole::Failing,
        HealthState::Paused | HealthState::Degraded | HealthState::Pending | HealthState::HeldLong => {
            StyleRole::Waiting
        }
        HealthState::Held | HealthState::Updating | HealthState::Starting => StyleRole::Updating,
        HealthState::Unknown => StyleRole::Unknown,
        HealthState::Ok => StyleRole::Ok,
        HealthState::Finished | HealthState::Stopped => StyleRole::Stopped,
    }
}

/// Returns a node's symbol, word and role; the word is empty for a node without peculiarities.
pub fn node(world: &World, node: &Node, ascii: bool) -> (&'static str, &'static str, StyleRole) {
    let (sign, plain, word, role) = match (&node.state, &node.availability) {
        (NodeState::Down, _) => ("✖", "x", "down", StyleRole::Failing),
        (NodeState::Disconnected, _) => ("✖", "x", "disconnected", StyleRole::Failing),
        (NodeState::Ready, Availability::Drain) => ("○", "o", "drained", StyleRole::Stopped),
        (NodeState::Ready, Availability::Pause) => ("‖", "=", "paused", StyleRole::Waiting),
        (NodeState::Ready, _) if node.is_lost_manager() => ("▼", "v", "no vote", StyleRole::Failing),
        (NodeState::Ready, _) if is_suspect_node(world, &node.id) => ("▼", "v", "tasks fail", StyleRole::Failing),
        (NodeState::Ready, _) => ("●", "+", "", StyleRole::Ok),
        _ => ("?", "?", "unknown", StyleRole::Unknown),
    };
    (if ascii { plain } else { sign }, word, role)
}

/// Returns the symbol, the word and the role of a task's state. Of a node that is down, the engine keeps the states that the node
/// reported last.
pub(crate) fn task_state<'a>(world: &World, task: &'a Task, ascii: bool) -> (&'static str, &'a str, StyleRole) {
    let node = task.node.as_ref().and_then(|id| world.nodes.get(id));
    if !task.state.is_over() && node.is_some_and(|node| node.state == NodeState::Down) {
        return ("?", "not known", StyleRole::Unknown);
    }
    let (sign, role) = self::task(task, ascii);
    (sign, if task.is_stopping() { "stopping" } else { task.state.as_str() }, role)
}

/// Returns a task's symbol and role.
pub fn task(task: &Task, ascii: bool) -> (&'static str, StyleRole) {
    let (sign, plain, role) = match &task.state {
        TaskState::Failed | TaskState::Rejected => ("✖", "x", StyleRole::Failing),
        TaskState::Orphaned => ("▼", "v", StyleRole::Failing),
        TaskState::Running if task.is_stopping() => ("◐", ">", StyleRole::Updating),
        TaskState::Running => ("●", "+", StyleRole::Ok),
        TaskState::Complete => ("✓", ".", StyleRole::Stopped),
        TaskState::Shutdown | TaskState::Remove => ("○", "o", StyleRole::Stopped),
        TaskState::Other(_) => ("?", "?", StyleRole::Unknown),
        _ if !task.error.is_empty() => ("◔", "~", StyleRole::Waiting),
        _ => ("◐", ">", StyleRole::Updating),
    };
    (if ascii { plain } else { sign }, role)
}

/// Returns a change's symbol and role.
pub fn change(state: ChangeState, ascii: bool) -> (&'static str, StyleRole) {
    let (sign, plain, role) = match state {
        ChangeState::Running => ("◐", ">", StyleRole::Updating),
        ChangeState::Detached => ("‖", "=", StyleRole::Waiting),
        ChangeState::Done => ("●", "+", StyleRole::Ok),
        ChangeState::Failed => ("✖", "x", StyleRole::Failing),
        ChangeState::Partial => ("▼", "v", StyleRole::Failing),
        ChangeState::RolledBackByUser => ("○", "o", StyleRole::Text),
        ChangeState::Abandoned => ("○", "o", StyleRole::Stopped),
    };
    (if ascii { plain } else { sign }, role)
}

/// Returns the symbol and role of an entry of the history.
pub(crate) fn timeline(entry: &TimelineEntry<'_>, ascii: bool) -> (&'static str, StyleRole) {
    match entry {
        TimelineEntry::Change(entry) if entry.missing_owner().is_some() => change(ChangeState::Detached, ascii),
        TimelineEntry::Change(entry) => change(entry.slot.labels.state, ascii),
        TimelineEntry::Event(happened) => event(happened, ascii),
        TimelineEntry::Gap(_) => (if ascii { "?" } else { "┆" }, StyleRole::Unknown),
    }
}

fn event(event: &ExternalEvent, ascii: bool) -> (&'static str, StyleRole) {
    let (sign, plain, role) = match &event.what {
        ExternalEventKind::Service { action: ServiceAction::Removed, .. } => ("∅", "-", StyleRole::Waiting),
        ExternalEventKind::Deployed { .. } | ExternalEventKind::Service { .. } => ("▶", "*", StyleRole::Text),
        ExternalEventKind::EngineRolledBack { .. } => ("○", "o", StyleRole::Waiting),
        ExternalEventKind::Node { condition: state, .. }
        | ExternalEventKind::Registry { condition: state, .. }
        | ExternalEventKind::Health { state, .. } => match state.as_str() {
            "down" | "unreachable" | "failing" | "crash-loop" | "restarting" | "missing" | "node-down" => {
                ("✖", "x", StyleRole::Failing)
            }
            "active" | "reachable" | "ok" | "finished" | "stopped" => ("●", "+", StyleRole::Ok),
            "promoted" | "demoted" | "labelled" => ("▶", "*", StyleRole::Text),
            _ => ("‖", "=", StyleRole::Waiting),
        },
    };
    (if ascii { plain } else { sign }, role)
}

/// Returns a step's symbol and role.
pub fn unit(state: StepState, ascii: bool) -> (&'static str, StyleRole) {
    let (sign, plain, role) = match state {
        StepState::Untouched => ("·", "-", StyleRole::Dim),
        StepState::Updating | StepState::RollingBack => ("◐", ">", StyleRole::Updating),
        StepState::Done => ("●", "+", StyleRole::Ok),
        StepState::RolledBack => ("○", "o", StyleRole::Text),
        StepState::Failed => ("✖", "x", StyleRole::Failing),
        StepState::Superseded => ("▼", "v", StyleRole::Waiting),
    };
    (if ascii { plain } else { sign }, role)
}

/// Returns the symbol and role of a finding's severity.
pub fn severity(severity: Severity, ascii: bool) -> (&'static str, StyleRole) {
    let (sign, plain, role) = match severity {
        Severity::Error => ("✖", "x", StyleRole::Error),
        Severity::Warning => ("!", "!", StyleRole::Warning),
        Severity::Info => ("·", "-", StyleRole::Info),
    };
    (if ascii { plain } else { sign }, role)
}

/// Returns the symbol before a group's name, for an open or a folded group.
pub fn fold(open: bool, ascii: bool) -> &'static str {
    match (open, ascii) {
        (true, false) => "▾",
        (false, false) => "▸",
        (true, true) => "v",
        (false, true) => ">",
    }
}

/// Returns the sign of a sorted column, whose values ascend or descend.
pub(crate) fn order(ascends: bool, ascii: bool) -> &'static str {
    match (ascends, ascii) {
        (true, false) => "↑",
        (false, false) => "↓",
        (true, true) => "^",
        (false, true) => "v",
    }
}

/// Returns the symbol before a line that belongs to the line above.
pub fn below(ascii: bool) -> &'static str {
    if ascii { "\\_" } else { "↳" }
}

/// Returns the arrow between an old and a new value.
pub(crate) fn arrow(ascii: bool) -> &'static str {
    if ascii { "->" } else { "→" }
}
