//! The step that sets the availability, the role or labels of a node, or removes the node.
//!
//! Start at [`NodeStep`]. `labels.rs` parses edits of labels, and `task_forecast.rs` describes what will happen to the
//! node's tasks.

pub(crate) mod labels;
pub(crate) mod task_forecast;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::Describe;
use crate::plan::{
    Direction, EditedObject, HeldValues, Inverse, NodeLabels, SpecChange, SpecEdit, Step, StepAction, StepKind, Target,
    TaskFate, TaskForecast, TaskImpact, TaskWords, Values, at_most,
};
use crate::swarm::{AVAILABILITY, NODE_ROLE, Node, NodeId, ServiceId, UntouchedHash, WHOLE_NODE};
use crate::text::{clean, quoted};

/// A step that edits or removes a node. When several nodes are drained, each is first paused by a separate step.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeStep {
    pub node: NodeId,
    /// A single edit of the availability or role, or one edit for each label. A removal is an edit of the whole node.
    pub edits: Vec<SpecEdit>,
    /// The hash of the node's spec without availability and role. It reveals whether anything else in the spec has been
    /// edited.
    pub rest: UntouchedHash,
    /// The tasks that a drain or a change of labels affects, and what is predicted to happen to each.
    pub tasks: Vec<TaskForecast>,
}

impl NodeStep {
    /// Returns what the step does to the node; `None` if the step edits labels, or sets a value that this version does
    /// not know.
    pub fn action(&self) -> Option<NodeAction> {
        let edit = self.edits.first()?;
        NodeAction::of_edit(&edit.path, edit.after.as_ref().map_or(Some(""), Value::as_str)?)
    }

    /// Returns the new labels for `Forward`, and the previous labels for `Back`; `None` if the step does not edit
    /// labels.
    pub(crate) fn labels(&self, direction: Direction) -> Option<NodeLabels> {
        NodeLabels::of_edits(&self.edits, direction)
    }

    pub(crate) fn edits_labels(&self) -> bool {
        self.labels(Direction::Forward).is_some()
    }

    /// True if the step removes the node from the swarm, which cannot be undone.
    pub fn removes(&self) -> bool {
        self.action() == Some(NodeAction::Remove)
    }

    /// Returns the action that applies the step (`Forward`) or undoes it (`Back`); `None` for a removal or an edit of
    /// labels.
    pub(crate) fn sets(&self, direction: Direction) -> Option<NodeAction> {
        let edit = self.edits.first()?;
        let value = if direction == Direction::Forward { &edit.after } else { &edit.before };
        NodeAction::of_edit(&edit.path, value.as_ref()?.as_str()?).filter(|action| *action != NodeAction::Remove)
    }
}

impl Describe for NodeStep {
    fn target(&self) -> Target<'_> {
        Target::Node(&self.node)
    }

    fn special_label(&self, _: StepAction) -> Option<&'static str> {
        self.action().map(NodeAction::label).or(self.edits_labels().then_some("label"))
    }

    fn values(&self, _: &dyn Fn(&str) -> String) -> Values {
        if let Some((from, to)) = self.labels(Direction::Back).zip(self.labels(Direction::Forward)) {
            return Values { from: from.describe(), to: to.describe() };
        }
        let Some(edit) = self.edits.first().filter(|edit| edit.path != WHOLE_NODE) else {
            return Values { from: "in the swarm".to_owned(), to: "removed".to_owned() };
        };
        let text = |value: &Option<Value>| value.as_ref().and_then(Value::as_str).map_or_default(clean);
        Values { from: text(&edit.before), to: text(&edit.after) }
    }

    fn inverse(&self) -> Inverse {
        if self.removes() { Inverse::Impossible } else { Inverse::Restore }
    }

    fn command(&self, step: &Step) -> String {
        // A machine that rejoined the swarm shares its host name with its old, lost node, so use the id then.
        let node = quoted(if step.member == step.name { &step.name } else { self.node.as_str() });
        match self.action() {
            Some(action @ (NodeAction::Promote | NodeAction::Demote)) => {
                format!("docker node {} {node}", action.label())
            }
            Some(NodeAction::Remove) => format!("docker node rm {node}"),
            _ if let Some(labels) = self.labels(Direction::Forward) => {
                format!("docker node update {} {node}", labels.arguments("--label-add ", "--label-rm "))
            }
            _ => format!("docker node update --availability {} {node}", quoted(&self.values(&clean).to)),
        }
    }

    fn title<'a>(&self, step: &'a Step) -> &'a str {
        &step.member
    }

    fn effect(&self, step: &Step) -> String {
        let TaskImpact { restarts, stays, starts, .. } = step.effect;
        let stops = match restarts {
            0 => "no task stops".to_owned(),
            1 => format!("{}1 task stops", at_most(&self.tasks)),
            _ => format!("{}{restarts} tasks stop", at_most(&self.tasks)),
        };
        if self.edits_labels() {
            return match starts {
                0 => stops,
                1 => format!("{stops}, 1 starts"),
                _ => format!("{stops}, {starts} start"),
            };
        }
        match stays {
            _ if self.action() != Some(NodeAction::Drain) => String::new(),
            0 => stops,
            1 => format!("{stops}, 1 stays"),
            _ => format!("{stops}, {stays} stay"),
        }
    }

    fn task_words(&self, _: Direction) -> TaskWords {
        TaskWords { target: "new", other: "stops" }
    }

    fn touched(&self) -> Vec<&ServiceId> {
        self.tasks.iter().filter(|task| task.fate != TaskFate::Stays).map(|task| &task.service_id).collect()
    }

    fn spec(&self) -> Option<SpecChange<'_>> {
        Some(SpecChange { edits: &self.edits, rest: &self.rest })
    }

    fn held_by(&self, object: EditedObject<'_>) -> HeldValues {
        let (EditedObject::Node(node), Some(edit)) = (object, self.edits.first()) else { return HeldValues::default() };
        if let Some((from, to)) = self.labels(Direction::Back).zip(self.labels(Direction::Forward)) {
            return HeldValues { before: from.are_on(node), after: to.are_on(node) };
        }
        let has = |value: &Option<Value>| match edit.path.as_str() {
            AVAILABILITY => value.as_ref().is_some_and(|value| value == node.availability.as_str()),
            NODE_ROLE => value.as_ref().is_some_and(|value| value == node.role.as_str()),
            // For a removal, a node that still exists has the value from before the step.
            _ => value.is_some(),
        };
        HeldValues { before: has(&edit.before), after: has(&edit.after) }
    }
}

impl Step {
    pub fn node(&self) -> Option<&NodeStep> {
        if let StepKind::Node(node) = &self.kind { Some(node) } else { None }
    }

    pub fn node_action(&self) -> Option<NodeAction> {
        self.node()?.action()
    }

    pub fn labels_node(&self) -> bool {
        self.node().is_some_and(NodeStep::edits_labels)
    }

    /// Returns the tasks that stop or start on the step's node, each with its predicted outcome; empty for a step on a
    /// service.
    pub fn forecast(&self) -> &[TaskForecast] {
        self.node().map_or(&[], |node| &node.tasks)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, strum::IntoStaticStr)]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
pub enum NodeAction {
    /// The node accepts no new tasks, and its tasks move to other nodes.
    Drain,
    /// The node keeps its tasks, but accepts no new ones.
    Pause,
    /// The node accepts tasks again.
    Activate,
    Promote,
    Demote,
    /// Removes a node that is down from the swarm. This cannot be undone.
    Remove,
}

impl NodeAction {
    /// All actions, in the order in which they are offered to the user.
    pub const ALL: [Self; 6] = [Self::Drain, Self::Pause, Self::Activate, Self::Promote, Self::Demote, Self::Remove];

    /// Returns the action's name, as used in commands and on screen.
    pub fn label(self) -> &'static str {
        self.into()
    }

    /// Returns a one-sentence explanation of the action, for menus.
    pub fn help(self) -> &'static str {
        match self {
            Self::Drain => "Stops the node's tasks, and moves them to other nodes.",
            Self::Pause => "Schedules no new tasks on the node; running tasks stay.",
            Self::Activate => "Lets the node receive tasks again.",
            Self::Promote => "Makes the node a manager.",
            Self::Demote => "Makes the node a worker.",
            Self::Remove => "Permanently removes the node from the swarm.",
        }
    }

    /// Returns the path of the field that the action edits in a node's spec, and the new value. A removal edits the
    /// whole node, and has an empty value.
    pub(crate) fn edit(self) -> (&'static str, &'static str) {
        match self {
            Self::Drain => (AVAILABILITY, "drain"),
            Self::Pause => (AVAILABILITY, "pause"),
            Self::Activate => (AVAILABILITY, "active"),
            Self::Promote => (NODE_ROLE, "manager"),
            Self::Demote => (NODE_ROLE, "worker"),
            Self::Remove => (WHOLE_NODE, ""),
        }
    }

    /// Returns the action that sets a field of a node's spec to this value.
    pub(crate) fn of_edit(path: &str, value: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|action| action.edit() == (path, value))
    }

    /// Returns the action as an edit of a node's spec. `before` is the field's current value.
    pub(crate) fn spec_edit(self, before: &str) -> SpecEdit {
        let (path, after) = self.edit();
        let after = (self != Self::Remove).then(|| after.into());
        SpecEdit::new(path, Some(before.into()), after)
    }

    /// True if `node` is already in the state that the action leads to. The role is taken from what the managers
    /// report, because the spec changes before the role does.
    pub fn is_done(self, node: &Node) -> bool {
        match self {
            Self::Promote => node.reachability.is_some(),
            Self::Demote => node.reachability.is_none(),
            Self::Remove => false,
            _ => node.availability.as_str() == self.edit().1,
        }
    }
}
