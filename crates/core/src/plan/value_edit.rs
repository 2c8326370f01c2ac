//! Edits of values other than an image, in words: the number of replicas, and a node's availability and role.

use std::collections::BTreeMap;

use serde_json::Value;

use super::{NodeAction, Plan, PlanKind, SpecEdit, Unit, UnitAction, UnitObject};
use crate::image::digest_of;
use crate::journal::Direction;
use crate::sanitize::clean;
use crate::swarm::{AVAILABILITY, IMAGE, NODE_ROLE, PLACEMENT, REPLICAS, WHOLE_NODE};

impl Unit {
    /// Returns whether the unit is about an image: it updates the image, or restarts the tasks of the same one.
    pub fn edits_image(&self) -> bool {
        self.value_edit().is_none()
    }

    /// Returns whether the unit only restarts tasks with the image that they have: a rollback would restart them once more.
    pub(crate) fn only_restarts(&self) -> bool {
        self.edits_image() && self.from.image == self.to.image && digest_of(&self.to.image).is_some()
    }

    /// Returns whether the unit, once it is done, is not rolled back automatically after another unit's failure: the image
    /// before was failing, or may not read the data any more.
    pub(crate) fn keeps_new_image(&self) -> bool {
        (self.from_failed || self.changes_data) && self.edits_image()
    }

    /// Returns the number of replicas before and after, if the unit sets it.
    pub fn replicas(&self) -> Option<(u64, u64)> {
        let edit = self.edits.iter().find(|edit| edit.path == REPLICAS)?;
        Some((replicas(edit.before.as_ref()), replicas(edit.after.as_ref())))
    }

    /// Returns the word for the action of a unit that sets the number of replicas; `None` for any other unit.
    pub(crate) fn scale_label(&self) -> Option<&'static str> {
        Some(match self.replicas()? {
            _ if self.action != UnitAction::Update => self.action.label(),
            (_, 0) => "stop",
            (0, _) => "start",
            _ => "scale",
        })
    }

    /// Returns the edited value before and after, in words: `3 replicas` and `5 replicas`. `None` for a unit that is
    /// about an image.
    pub fn value_edit(&self) -> Option<(String, String)> {
        self.edits.iter().find_map(in_words)
    }

    /// Returns the action on the unit's node; `None` for a service.
    pub fn node_action(&self) -> Option<NodeAction> {
        let edit = self.edits.first().filter(|_| self.object == UnitObject::Node)?;
        NodeAction::of_edit(&edit.path, edit.after.as_ref().map_or(Some(""), Value::as_str)?)
    }

    /// Returns whether the unit removes its node from the swarm, which nothing takes back.
    pub fn removes_node(&self) -> bool {
        self.node_action() == Some(NodeAction::Remove)
    }

    /// Returns whether the unit does this to its node in a direction.
    pub(crate) fn sets(&self, action: NodeAction, direction: Direction) -> bool {
        let (path, value) = action.edit();
        self.object == UnitObject::Node
            && self.edits.iter().any(|edit| {
                let to = if direction == Direction::Forward { &edit.after } else { &edit.before };
                edit.path == path && path != WHOLE_NODE && to.as_ref().is_some_and(|to| to == value)
            })
    }

    /// Returns the label of the unit's action: for a node, what is done with it.
    pub fn action_label(&self) -> &'static str {
        match self.node_action() {
            Some(action) if self.action.is_active() => action.label(),
            _ if self.undoes_rollback && self.action.is_active() => "undo rollback",
            _ => self.action.label(),
        }
    }

    /// Returns the word of the unit's action in JSON.
    pub fn action_str(&self) -> &'static str {
        if self.undoes_rollback && self.action.is_active() { "undo-rollback" } else { self.action.as_str() }
    }
}

impl Plan {
    /// Returns the label of a unit's action: a unit of a redeploy is not called an update, and only a rollback has units
    /// that are called so.
    pub fn action_label(&self, unit: &Unit) -> &'static str {
        match (self.kind, unit.action) {
            _ if unit.object == UnitObject::Node => unit.action_label(),
            _ if let Some(label) = unit.scale_label() => label,
            (PlanKind::Redeploy, UnitAction::Rollback | UnitAction::Update) => "redeploy",
            (PlanKind::Pin, UnitAction::Rollback) => UnitAction::Update.label(),
            _ => unit.action_label(),
        }
    }

    /// Returns the words before the new image in a line about the plan: `rollback to `. Empty for an edit of pins.
    pub fn image_verb(&self) -> &'static str {
        let has = |is: fn(&Unit) -> bool| self.active().any(|(_, unit)| is(unit));
        match self.kind {
            PlanKind::Rollback if has(|unit| unit.undoes_rollback) => "undo rollback, to ",
            PlanKind::Rollback if has(|unit| unit.action == UnitAction::Rollback) => "rollback to ",
            PlanKind::Rollback => "update to ",
            PlanKind::Redeploy => "redeploy ",
            PlanKind::Pin | PlanKind::ExternalDeploy | PlanKind::Scale | PlanKind::Nodes => "",
        }
    }

    /// Returns whether the plan removes nodes: there is no way back from it.
    pub fn removes_nodes(&self) -> bool {
        self.units.iter().any(Unit::removes_node)
    }

    /// Returns whether this plan gives each node back what another one replaced.
    pub fn takes_back(&self, other: &Self) -> bool {
        let values = |plan: &Self| {
            let mut values: BTreeMap<(String, String), (Option<Value>, Option<Value>)> = BTreeMap::new();
            for (unit, edit) in plan.active().flat_map(|(_, unit)| unit.edits.iter().map(move |edit| (unit, edit))) {
                let key = (unit.service_id.clone(), edit.path.clone());
                // Of several edits of a node, the first has the value from before the change.
                let value = values.entry(key).or_insert_with(|| (edit.before.clone(), None));
                value.1.clone_from(&edit.after);
            }
            values
        };
        let turned = values(other).into_iter().map(|(key, (before, after))| (key, (after, before))).collect();
        !self.units.is_empty() && values(self) == turned
    }

    /// Describes what happens to which nodes: `drain node-2, node-3`. The pause before a drain goes without saying.
    pub fn describe_nodes(&self) -> String {
        let mut lines: Vec<(&str, Vec<&str>)> = Vec::new();
        for (at, unit) in self.active() {
            if self.active().any(|(later, other)| later > at && other.service_id == unit.service_id) {
                continue;
            }
            match lines.iter_mut().find(|(known, _)| *known == unit.action_label()) {
                Some((_, members)) => members.push(&unit.member),
                None => lines.push((unit.action_label(), vec![&unit.member])),
            }
        }
        lines.iter().map(|(what, members)| format!("{what} {}", members.join(", "))).collect::<Vec<_>>().join("; ")
    }
}

impl SpecEdit {
    /// Returns what the edit changes, in one word for people who do not know the spec by heart.
    pub fn label(&self) -> &'static str {
        match self.path.as_str() {
            IMAGE => "image",
            REPLICAS => "replicas",
            AVAILABILITY | NODE_ROLE | WHOLE_NODE => "node",
            path if path.starts_with(PLACEMENT) => "platforms",
            path if path.ends_with("ForceUpdate") => "restarts",
            path if path.starts_with("/UpdateConfig") => "policy",
            _ => "field",
        }
    }
}

fn in_words(edit: &SpecEdit) -> Option<(String, String)> {
    let text = |value: &Option<Value>| value.as_ref().and_then(Value::as_str).map(clean).unwrap_or_default();
    match edit.path.as_str() {
        REPLICAS => Some((counted(replicas(edit.before.as_ref())), counted(replicas(edit.after.as_ref())))),
        AVAILABILITY | NODE_ROLE => Some((text(&edit.before), text(&edit.after))),
        WHOLE_NODE => Some(("in the swarm".to_owned(), "removed".to_owned())),
        _ => None,
    }
}

/// Returns the number of replicas that a spec's value means: the engine takes an absent one as 1.
fn replicas(value: Option<&Value>) -> u64 {
    value.and_then(Value::as_u64).unwrap_or(1)
}

/// Formats a number of replicas: `1 replica`, `3 replicas`.
pub fn counted(count: u64) -> String {
    if count == 1 { "1 replica".to_owned() } else { format!("{count} replicas") }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_in_words() {
        for (path, before, after, wanted) in [
            (REPLICAS, None, Some(3.into()), Some(("1 replica", "3 replicas"))),
            (REPLICAS, Some(5.into()), Some(0.into()), Some(("5 replicas", "0 replicas"))),
            (AVAILABILITY, Some("active".into()), Some("drain".into()), Some(("active", "drain"))),
            (NODE_ROLE, Some("manager".into()), Some("worker".into()), Some(("manager", "worker"))),
            (WHOLE_NODE, Some("drain".into()), None, Some(("in the swarm", "removed"))),
            (crate::swarm::IMAGE, Some("r/a:1".into()), Some("r/a:2".into()), None),
        ] {
            let words = in_words(&SpecEdit { path: path.to_owned(), before, after, kept: false });
            assert_eq!(words.as_ref().map(|(from, to)| (from.as_str(), to.as_str())), wanted, "{path}");
        }
    }
}
