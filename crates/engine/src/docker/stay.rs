//! The temporary constraint that keeps a single replica on the node with its data.
//!
//! The constraint is not part of any revision. It is taken out of every spec and task as they are read, and put back by
//! `Docker::post_body`. So no hash, comparison, release or rollback ever sees it.
//!
//! In a spec, `node.id==ID` comes with a *marker*: a second constraint that every node meets, and that shows that the
//! first one is pinnace's. The marker differs from change to change, because Docker replaces a task whose placement
//! and registry credentials both differ from the spec. Such a task is then replaced while the constraint is in force,
//! rather than when it is removed.

use pinnace_core::plan::{Direction, SpecEdit};
use pinnace_core::swarm::PLACEMENT;
use pinnace_core::swarm::id::NodeId;
use serde_json::{Value, json};

use super::splice::{self, SpliceError};

/// The start of the marker. Its value is `NODE.INDEX`, followed by [`ALONE`] where that applies.
const MARKER: &str = "node.labels.pinnace.temporary!=";
/// Ends the marker of a spec that has no `Placement` of its own, so that the spec reads exactly as before while it
/// has the constraint.
const ALONE: &str = ".alone";

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct TemporaryConstraint {
    pub node: NodeId,
    /// The service's version index when the constraint was added.
    pub index: u64,
}

impl TemporaryConstraint {
    /// Removes the constraint from a task template's `Placement`, and returns it.
    pub(super) fn take(placement: &mut Option<Value>) -> Option<Self> {
        let members = placement.as_mut()?.as_object_mut()?;
        let all = members.get_mut("Constraints")?.as_array_mut()?;
        let (at, marker) =
            all.iter().enumerate().find_map(|(at, text)| Some((at, text.as_str()?.strip_prefix(MARKER)?)))?;
        let is_alone = marker.ends_with(ALONE);
        let (node, index) = marker.trim_end_matches(ALONE).rsplit_once('.')?;
        let found = Self { node: node.into(), index: index.parse().ok()? };

        all.remove(at);
        if let Some(at) = all.iter().rposition(|text| *text == found.rule()) {
            all.remove(at);
        }
        if all.is_empty() {
            members.remove("Constraints");
        }
        if is_alone && members.is_empty() {
            *placement = None;
        }
        Some(found)
    }

    /// Removes the constraint from a service spec, and returns it.
    pub(super) fn take_from_spec(spec: &mut Value) -> Option<Self> {
        let template = spec.get_mut("TaskTemplate")?.as_object_mut()?;
        let mut placement = template.remove("Placement");
        let found = Self::take(&mut placement);
        template.extend(placement.map(|placement| ("Placement".to_owned(), placement)));
        found
    }

    /// Returns the JSON text of a spec without the constraint, and the constraint if the spec had one.
    pub(super) fn split(text: &str) -> (String, Option<Self>) {
        let mut found = None;
        let own = text.contains(MARKER).then(|| with_placement(text, |placement| found = Self::take(placement)));
        (own.and_then(Result::ok).unwrap_or_else(|| text.to_owned()), found)
    }

    /// Adds the constraint to the JSON text of a spec.
    pub(super) fn added_to(&self, text: &str) -> Result<String, SpliceError> {
        with_placement(text, |placement| {
            let alone = if placement.is_none() { ALONE } else { "" };
            let placement = placement.get_or_insert_with(|| json!({}));
            let mut all = placement["Constraints"].as_array().cloned().unwrap_or_default();
            all.extend([self.rule(), format!("{MARKER}{}.{}{alone}", self.node, self.index)].map(Value::from));
            placement["Constraints"] = all.into();
        })
    }

    fn rule(&self) -> String {
        format!("node.id=={}", self.node)
    }
}

/// Edits the `Placement` in the JSON text of a spec.
pub(super) fn with_placement(text: &str, edit: impl FnOnce(&mut Option<Value>)) -> Result<String, SpliceError> {
    let spec: Value = serde_json::from_str(text).map_err(|error| SpliceError::Unreadable(error.to_string()))?;
    let before = spec.pointer(PLACEMENT).cloned();
    let mut after = before.clone();
    edit(&mut after);
    splice::splice(text, &[SpecEdit::new(PLACEMENT, before, after)], Direction::Forward)
}

/// The temporary constraints of a service as it was read, and the constraint for the next write.
#[derive(Clone, Debug, Default)]
pub(super) struct Stays {
    pub present: Option<TemporaryConstraint>,
    pub previous: Option<TemporaryConstraint>,
    pub next: Option<TemporaryConstraint>,
}

impl Stays {
    /// True if the next write is the one that adds the constraint.
    pub(super) fn is_new(&self) -> bool {
        self.next.is_some() && self.next != self.present
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn removing_the_constraint_restores_the_spec_exactly() {
        let stay = TemporaryConstraint { node: "n1".into(), index: 7 };
        for placement in [
            "",
            r#","Placement":{}"#,
            r#","Placement":{"Platforms":[{"OS":"linux"}]}"#,
            r#","Placement":{"Constraints":["node.id==n1","node.role==worker"]}"#,
        ] {
            let own = format!(r#"{{"Name":"a","TaskTemplate":{{"ForceUpdate":0{placement}}},"Future":1.50}}"#);
            let posted = stay.added_to(&own).unwrap();
            assert!(posted.contains(r#""node.id==n1","node.labels.pinnace.temporary!=n1.7"#), "{posted}");
            assert_eq!(TemporaryConstraint::split(&posted), (own.clone(), Some(stay.clone())));
            assert_eq!(TemporaryConstraint::split(&own), (own.clone(), None));
        }
    }
}
