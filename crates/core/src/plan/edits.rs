//! Represents edits of a spec, and computes the edits between the current and the target values of a service's editable
//! fields.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::swarm::{
    AVAILABILITY, EditableFields, IMAGE, NODE_ROLE, PLACEMENT, PLATFORMS, REPLICAS, SpecField, WHOLE_NODE,
};

/// The key of the platforms within their parent, `/TaskTemplate/Placement`.
const PLATFORMS_KEY: &str = "Platforms";

/// One edited field of a service's spec.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
pub struct SpecEdit {
    /// A JSON pointer to the field. If parents of the field were missing before the edit, points to the outermost
    /// missing parent.
    pub path: String,
    /// The value before; `None` if the field was absent.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "present")]
    pub before: Option<Value>,
    /// The value after; `None` if the field is removed.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "present")]
    pub after: Option<Value>,
    /// True if the field keeps its new value when the step is rolled back.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub kept: bool,
}

/// Deserializes an explicit `null` as `Some`, so that it differs from an absent key.
fn present<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<Option<Value>, D::Error> {
    Value::deserialize(deserializer).map(Some)
}

impl SpecEdit {
    pub fn new(path: &str, before: Option<Value>, after: Option<Value>) -> Self {
        Self { path: path.to_owned(), before, after, kept: false }
    }

    /// Names the edited field in one plain word, such as `image` or `replicas`.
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

/// Returns the edits that turn `now` into `target`, in this order: image, platforms, force counter, update
/// policy.
pub fn edits(now: &EditableFields, target: &EditableFields) -> Vec<SpecEdit> {
    let mut edits = Vec::new();
    if now.image != target.image {
        edits.push(SpecEdit::new(IMAGE, Some(now.image.as_str().into()), Some(target.image.as_str().into())));
    }
    edits.extend(platforms(&now.platforms, &target.platforms));
    if now.force.value != target.force.value {
        edits.push(SpecEdit::new(&now.force.path, now.force.value.clone(), target.force.value.clone()));
    }
    if let (Some(now), Some(target)) = (&now.update, &target.update)
        && now.value != target.value
    {
        edits.push(SpecEdit::new(&now.path, now.value.clone(), target.value.clone()));
    }
    edits
}

/// Returns the edit that changes the placement platforms from `now` to `target`. If `target` has no `Placement` object,
/// the edit removes the whole object, unless the object contains other keys.
fn platforms(now: &SpecField, target: &SpecField) -> Option<SpecEdit> {
    let whole = now.path == PLATFORMS;
    let edit = |path: &str, before, after| Some(SpecEdit::new(path, before, after));
    let inside = |value: &Value| serde_json::json!({ PLATFORMS_KEY: value });
    match (whole, target.path == PLATFORMS) {
        _ if now.path == target.path && now.value == target.value => None,
        (true, true) => edit(PLATFORMS, now.value.clone(), target.value.clone()),
        (true, false) if now.alone => edit(&target.path, now.value.as_ref().map(inside), target.value.clone()),
        (true, false) => now.value.as_ref().and_then(|value| edit(PLATFORMS, Some(value.clone()), None)),
        (false, true) => {
            target.value.as_ref().and_then(|value| edit(&now.path, now.value.clone(), Some(inside(value))))
        }
        (false, false) => edit(&now.path, now.value.clone(), target.value.clone()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::reference::Platform;
    use crate::sample;
    use crate::swarm::with_image;

    fn place(path: &str, value: Option<Value>, alone: bool) -> SpecField {
        SpecField { path: path.to_owned(), value, alone }
    }

    #[test]
    fn an_absent_parent_is_made_and_removed_again() {
        let amd = serde_json::json!([{"Architecture": "amd64", "OS": "linux"}]);
        let without = place("/TaskTemplate/Placement", None, false);
        let with = place(PLATFORMS, Some(amd.clone()), true);
        let crowded = place(PLATFORMS, Some(amd.clone()), false);
        let made = platforms(&without, &with).unwrap();
        assert_eq!(
            (made.path.as_str(), made.before, made.after),
            ("/TaskTemplate/Placement", None, Some(serde_json::json!({"Platforms": amd})))
        );
        let removed = platforms(&with, &without).unwrap();
        assert_eq!((removed.path.as_str(), removed.after), ("/TaskTemplate/Placement", None));
        let kept = platforms(&crowded, &without).unwrap();
        assert_eq!((kept.path.as_str(), kept.after), (PLATFORMS, None));
        assert_eq!(platforms(&with, &with), None);
    }

    #[test]
    fn unknown_platforms_are_removed_never_guessed() {
        let mut now = sample::editable_fields("r/a:1");
        now.platforms = place(PLATFORMS, Some(serde_json::json!([{"Architecture": "arm64", "OS": "linux"}])), false);
        let edits = edits(&now, &with_image(&now, "r/a:2", None));
        assert_eq!(edits.len(), 2);
        assert_eq!((edits[1].path.as_str(), &edits[1].after), (PLATFORMS, &None));
        let known =
            [Platform::new("linux", "amd64"), Platform::new("linux", "amd64"), Platform::new("unknown", "unknown")];
        let target = with_image(&now, "r/a:2", Some(&known));
        assert_eq!(target.platforms.value, Some(serde_json::json!([{"Architecture": "amd64", "OS": "linux"}])));
    }
}
