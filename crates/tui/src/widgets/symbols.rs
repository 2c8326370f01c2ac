//! The symbols, words and styles that show the status of tasks, services and steps.

use pinnace_core::finding::Severity;
use pinnace_core::plan::StepState;
use pinnace_core::report::summary::{Condition, Status};
use pinnace_core::swarm::{NodeState, Task, TaskState};
use pinnace_core::world::{ConnectionState, World};
use pinnace_pages::signs;

use crate::config::StyleRole;
use crate::widgets::styled_text::StyledText;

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
        Self { sign: (signs::tone(known).into(), known.sign()), role: signs::tone(condition).into(), word }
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
