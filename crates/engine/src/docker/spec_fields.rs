//! Separates the fields of a service spec that pinnace edits from everything else, and compares specs.
//!
//! The *editable fields* are the image, the platforms and the force counter (`ForceUpdate`). The remainder of the spec
//! is reduced to the *rest hash*, which shows whether anyone has changed another field.
//!
//! Raw specs contain environment variables, and therefore passwords. Only the modules in this folder handle them.

use std::collections::BTreeMap;

use pinnace_core::plan::SpecEdit;
use pinnace_core::swarm::{
    EditableFields, FORCE, IMAGE, PLACEMENT, REPLICAS, SpecDifference, SpecField, TEMPLATE, UPDATE_POLICY,
    UntouchedHash,
};
use pinnace_core::text::hash::sorted_hash;
use pinnace_core::text::sanitize::clean;
use serde_json::{Map, Value};

use super::shown_settings;
use super::stay::TemporaryConstraint;

/// Extracts the fields of a service spec that an image update edits.
///
/// The image reference is not sanitized, because it is compared with the engine's and posted back.
pub(super) fn editable_fields(spec: &Value) -> EditableFields {
    let image = spec["TaskTemplate"]["ContainerSpec"]["Image"].as_str().unwrap_or_default().to_owned();
    let template = spec.get("TaskTemplate");
    if template.is_none_or(Value::is_null) {
        let whole = SpecField { path: TEMPLATE.to_owned(), value: template.cloned(), alone: false };
        return EditableFields { image, platforms: whole.clone(), force: whole, update: None };
    }
    let member = |key: &str| template.and_then(|template| template.get(key));
    let update = SpecField { path: UPDATE_POLICY.to_owned(), value: spec.get("UpdateConfig").cloned(), alone: false };
    EditableFields {
        update: Some(update),
        ..editable_fields_of(image, member("Placement").cloned(), member("ForceUpdate").cloned())
    }
}

/// Extracts the editable fields of a previous spec. The update policy is left out, because it is not part of what the
/// tasks ran.
pub(super) fn previous_editable_fields(spec: &Value) -> EditableFields {
    EditableFields { update: None, ..editable_fields(spec) }
}

/// Builds the editable fields from the image, `Placement` and `ForceUpdate` of a task template. The paths are those in
/// a service spec.
pub(super) fn editable_fields_of(image: String, placement: Option<Value>, force: Option<Value>) -> EditableFields {
    let platforms = match placement {
        Some(Value::Object(mut placement)) => {
            let value = placement.remove("Platforms");
            SpecField { path: format!("{PLACEMENT}/Platforms"), value, alone: placement.is_empty() }
        }
        absent => SpecField { path: PLACEMENT.to_owned(), value: absent, alone: false },
    };
    let force = SpecField { path: FORCE.to_owned(), value: force, alone: false };
    EditableFields { image, platforms, force, update: None }
}

/// The hashes of a service's spec without its [`EditableFields`].
pub(super) struct SpecHashes {
    pub(super) rest: UntouchedHash,
    /// The hash of only the task template; see [`template_hash`].
    pub(super) template: UntouchedHash,
}

/// Hashes a spec, and removes the fields that are not hashed from `spec`. Working on a copy would be too slow for
/// thousands of services.
pub(super) fn spec_hashes(spec: &mut Value) -> SpecHashes {
    let rest = rest_hash(spec);
    SpecHashes { rest, template: template_hash(spec.get_mut("TaskTemplate").unwrap_or(&mut Value::Null)) }
}

/// Removes the [`EditableFields`] from a spec, and hashes the rest. The hash stays the same until another field is
/// edited.
///
/// A `Placement` that has nothing but platforms counts as absent, because an edit may create or leave an empty one.
fn rest_hash(spec: &mut Value) -> UntouchedHash {
    if let Some(Value::Object(template)) = spec.get_mut("TaskTemplate") {
        drop_places(template);
    }
    UntouchedHash(sorted_hash(spec))
}

/// Hashes a node's spec except for its availability and role, which are the fields that pinnace edits.
pub(super) fn node_rest_hash(spec: &Value) -> UntouchedHash {
    let mut spec = spec.clone();
    if let Value::Object(members) = &mut spec {
        members.retain(|key, _| key != "Availability" && key != "Role");
    }
    UntouchedHash(sorted_hash(&spec))
}

/// Hashes the task template of a service or task, and removes the fields that are not hashed from `template`.
///
/// `Runtime` is not hashed, because the engine sets it in a service's template but not in its tasks (Docker 20.10.24
/// and 26.1).
pub(super) fn template_hash(template: &mut Value) -> UntouchedHash {
    strip(template);
    UntouchedHash(sorted_hash(template))
}

/// Wraps a task's template in a service spec, without pinnace's temporary constraint.
pub(super) fn with_template(template: Value) -> Value {
    let mut spec = Map::from_iter([("TaskTemplate".to_owned(), template)]).into();
    TemporaryConstraint::take_from_spec(&mut spec);
    spec
}

/// Removes the fields that a template's hash ignores: the image, the platforms, `ForceUpdate` and `Runtime`.
pub(super) fn strip(template: &mut Value) {
    if let Value::Object(template) = template {
        drop_places(template);
        template.remove("Runtime");
    }
}

fn drop_places(template: &mut Map<String, Value>) {
    if let Some(Value::Object(container)) = template.get_mut("ContainerSpec") {
        container.remove("Image");
    }
    template.remove("ForceUpdate");
    if let Some(Value::Object(placement)) = template.get_mut("Placement") {
        placement.remove("Platforms");
    }
    if template.get("Placement").is_some_and(|left| left.is_null() || left.as_object().is_some_and(Map::is_empty)) {
        template.remove("Placement");
    }
}

/// The paths of the objects that are compared field by field, instead of as a whole.
pub(super) const DEEP: [&str; 4] = ["", TEMPLATE, PLACEMENT, "/TaskTemplate/ContainerSpec"];

/// The lists and maps whose entries are compared by name, each with the field that holds an entry's name. The field is
/// empty for labels and environment variables.
const NAMED: [(&str, &str); 6] = [
    ("/Labels", ""),
    ("/TaskTemplate/ContainerSpec/Labels", ""),
    ("/TaskTemplate/ContainerSpec/Env", ""),
    ("/TaskTemplate/ContainerSpec/Mounts", "Target"),
    ("/TaskTemplate/ContainerSpec/Secrets", "SecretName"),
    ("/TaskTemplate/ContainerSpec/Configs", "ConfigName"),
];

/// Lists the differences between two specs outside their [`EditableFields`], down to the fields of `ContainerSpec`. The
/// order of named entries is ignored, because `docker service update` writes environment variables in any order.
pub(super) fn differences(spec: &Value, previous: &Value) -> Vec<SpecDifference> {
    let mut found = Vec::new();
    compare(Some(spec), Some(previous), "", &mut found);
    found.sort_by(|difference: &SpecDifference, other| difference.path.cmp(&other.path));
    found
}

fn compare(one: Option<&Value>, other: Option<&Value>, path: &str, found: &mut Vec<SpecDifference>) {
    if one == other || path == IMAGE || path == FORCE || path == format!("{PLACEMENT}/Platforms") {
        return;
    }
    let deep = DEEP.contains(&path);
    let none = Map::new();
    let object = |value: Option<&Value>| value.is_none_or(|value| value.is_null() || value.is_object());
    if deep && object(one) && object(other) {
        let one = one.and_then(Value::as_object).unwrap_or(&none);
        let other = other.and_then(Value::as_object).unwrap_or(&none);
        for key in one.keys().chain(other.keys().filter(|key| !one.contains_key(*key))) {
            compare(one.get(key), other.get(key), &format!("{path}/{key}"), found);
        }
    } else if !is_same(one, other) {
        found.extend(difference(one, other, path));
    }
}

/// True if two values are equivalent. Some clients write an empty list or object where others omit the field.
fn is_same(one: Option<&Value>, other: Option<&Value>) -> bool {
    match (one, other) {
        (Some(Value::Object(one)), Some(Value::Object(other))) => {
            one.keys().chain(other.keys()).all(|key| is_same(one.get(key), other.get(key)))
        }
        _ => one == other || (is_empty(one) && is_empty(other)),
    }
}

/// Reads a list of strings, such as a command. Anything else gives an empty list.
pub(super) fn words(list: &Value) -> Vec<String> {
    serde::Deserialize::deserialize(list).unwrap_or_default()
}

pub(super) fn is_empty(value: Option<&Value>) -> bool {
    match value {
        None | Some(Value::Null) => true,
        Some(Value::Array(list)) => list.is_empty(),
        Some(Value::Object(members)) => members.values().all(|value| is_empty(Some(value))),
        Some(_) => false,
    }
}

/// Describes how two values at `path` differ. Returns `None` if only the order of entries differs, or if one spec
/// merely spells out the default replica count.
fn difference(one: Option<&Value>, other: Option<&Value>, path: &str) -> Option<SpecDifference> {
    if path == "/Mode" {
        let (after, before) = (replicas(one), replicas(other));
        return match before.zip(after) {
            Some((before, after)) if before == after => None,
            Some(_) => Some(SpecDifference { before, after, ..SpecDifference::of(REPLICAS) }),
            None => Some(SpecDifference::of(path)),
        };
    }
    let Some((_, member)) = NAMED.iter().find(|(named, _)| *named == path) else {
        let [after, before] = [one, other].map(|part| part.unwrap_or(&Value::Null));
        let values = shown_settings::changes(path, before, after);
        let lowers_limit = shown_settings::lowers_limit(path, before, after);
        return Some(SpecDifference { values, lowers_limit, ..SpecDifference::of(path) });
    };
    let (after, before) = (entries(one, member), entries(other, member));
    if after == before {
        return None;
    }
    let differs =
        |(name, value): &(&(&str, bool), &Vec<&Value>), all: &Entries<'_>| name.1 && all.get(*name) != Some(*value);
    let changed = after
        .iter()
        .filter(|entry| differs(entry, &before))
        .chain(before.iter().filter(|entry| differs(entry, &after)));
    let mut names: Vec<String> = changed.map(|((name, _), _)| clean(name)).collect();
    names.sort();
    names.dedup();
    Some(SpecDifference { names, ..SpecDifference::of(path) })
}

/// Returns the replica count from a spec's `Mode`, or `None` if the service is not replicated.
fn replicas(mode: Option<&Value>) -> Option<u64> {
    match mode?.get("Replicated")?.get("Replicas") {
        None | Some(Value::Null) => Some(1),
        Some(count) => count.as_u64(),
    }
}

/// The entries of a list or map, grouped by name. The boolean is false if the key is not really a name and must not be
/// shown, as for an environment entry without `=`.
pub(super) type Entries<'a> = BTreeMap<(&'a str, bool), Vec<&'a Value>>;

pub(super) fn entries<'a>(value: Option<&'a Value>, member: &str) -> Entries<'a> {
    let mut entries = Entries::new();
    match value {
        Some(Value::Object(members)) => {
            entries.extend(members.iter().map(|(name, value)| ((name.as_str(), true), vec![value])));
        }
        Some(Value::Array(list)) => {
            for item in list {
                let name = match item.as_str() {
                    // An entry without `=` could be anything, including the remainder of a secret.
                    Some(text) => text.split_once('=').map_or((text, false), |(name, _)| (name, true)),
                    None => (item.get(member).and_then(Value::as_str).unwrap_or_default(), true),
                };
                entries.entry(name).or_default().push(item);
            }
        }
        _ => {}
    }
    entries
}

/// Hashes a spec without its editable fields, after undoing `edits`. The result is therefore the same before and after
/// the edits are applied.
pub(super) fn rest_before(spec: &Value, edits: &[SpecEdit]) -> UntouchedHash {
    let mut spec = spec.clone();
    for edit in edits {
        let Some((parent, key)) = edit.path.rsplit_once('/') else { continue };
        let Some(Value::Object(parent)) = spec.pointer_mut(parent) else { continue };
        let key = super::splice::unescaped(key);
        match &edit.before {
            Some(before) => parent.insert(key, before.clone()),
            None => parent.remove(&key),
        };
    }
    rest_hash(&mut spec)
}

#[cfg(test)]
mod tests {
    use pinnace_core::plan::Direction;
    use serde_json::json;

    use super::*;
    use crate::docker::fake_engine::specs;
    use crate::docker::splice::splice;

    fn join_paths(differences: &[SpecDifference]) -> String {
        differences.iter().map(|one| one.path.as_str()).collect::<Vec<_>>().join(", ")
    }

    fn place(path: &str, value: Option<Value>) -> SpecField {
        SpecField { path: path.to_owned(), value, alone: path.ends_with("/Platforms") }
    }

    #[test]
    fn the_highest_absent_parent() {
        let platforms = |template: Value| editable_fields(&json!({ "TaskTemplate": template })).platforms;
        let full = json!([{"OS": "linux"}]);
        assert_eq!(platforms(json!({})), place(PLACEMENT, None));
        assert_eq!(platforms(json!({"Placement": null})), place(PLACEMENT, Some(Value::Null)));
        let inner = format!("{PLACEMENT}/Platforms");
        let alone = |value| SpecField { alone: true, ..place(&inner, value) };
        assert_eq!(platforms(json!({"Placement": {}})), alone(None));
        assert_eq!(platforms(json!({"Placement": {"Platforms": null}})), alone(Some(Value::Null)));
        assert_eq!(platforms(json!({"Placement": {"Platforms": full}})), alone(Some(full)));
        assert!(!platforms(json!({"Placement": {"Platforms": [], "MaxReplicas": 1}})).alone);
        let read =
            editable_fields(&json!({"TaskTemplate": {"ContainerSpec": {"Image": "a\u{1b}b"}, "ForceUpdate": 3}}));
        assert_eq!(read.image, "a\u{1b}b");
        assert_eq!(read.force, place(FORCE, Some(json!(3))));
        assert_eq!(editable_fields(&json!({})).platforms, place(TEMPLATE, None));
    }

    #[test]
    fn the_rest_is_what_we_do_not_edit() {
        let spec = |image: &str, placement: Value, force: u64, env: &str| {
            rest_hash(&mut json!({"Name": "x", "TaskTemplate": {
                "ContainerSpec": {"Image": image, "Env": [env]}, "Placement": placement, "ForceUpdate": force}}))
        };
        let one = spec("a", json!({"Platforms": [1]}), 0, "E=1");
        assert_eq!(one, spec("b", json!({}), 7, "E=1"));
        assert_eq!(one, spec("b", Value::Null, 7, "E=1"));
        assert_ne!(one, spec("a", json!({"Platforms": [1]}), 0, "E=2"));
        assert_ne!(one, spec("a", json!({"Constraints": ["node.role==manager"]}), 0, "E=1"));
    }

    #[test]
    fn differences_to_the_previous_spec() {
        let now = json!({"Labels": {"a": "1"}, "TaskTemplate": {"ContainerSpec": {"Image": "a", "Env": ["A=1"]},
            "Placement": {"Platforms": []}, "ForceUpdate": 1}, "Mode": {"Replicated": {"Replicas": 2}}});
        let previous = json!({"Labels": {}, "TaskTemplate": {"ContainerSpec": {"Image": "b", "Env": ["A=2"], "User": "u"},
            "ForceUpdate": 0}, "Mode": {"Replicated": {"Replicas": 2}}, "UpdateConfig": {"Parallelism": 1}});
        let paths = "/Labels, /TaskTemplate/ContainerSpec/Env, /TaskTemplate/ContainerSpec/User, /UpdateConfig";
        assert_eq!(join_paths(&differences(&now, &previous)), paths);
        assert!(differences(&now, &now).is_empty());
    }

    #[test]
    fn differences_have_names_and_no_values() {
        let container = |key: &str, value: Value| json!({"TaskTemplate": {"ContainerSpec": {key: value}}});
        let mode = |mode: Value| json!({ "Mode": mode });
        let replicas = |count: u64| mode(json!({"Replicated": {"Replicas": count}}));
        let env = |list: &[&str]| container("Env", json!(list));
        let mount = |source: &str| json!({"Type": "bind", "Source": source, "Target": "/data"});
        for (previous, now, said) in [
            (env(&["A=1", "B=2", "C=3"]), env(&["C=4", "A=1", "D=5"]), "Env [B, C, D]"),
            (env(&["A=1", "B=2"]), env(&["B=2", "A=1"]), ""),
            (env(&["KEY=a", "hunter2"]), env(&["KEY=a", "hunter3"]), "Env []"),
            (env(&[]), container("Env", Value::Null), ""),
            (container("Mounts", json!([mount("/a")])), container("Mounts", json!([mount("/b")])), "Mounts [/data]"),
            (container("Labels", json!({"k": "v"})), container("Labels", json!({"k": "w"})), "Labels [k]"),
            (container("DNSConfig", json!({})), json!({}), ""),
            (container("DNSConfig", json!({"Search": ["a"]})), json!({}), "DNSConfig []"),
            (replicas(3), replicas(0), "Replicas [] 3 0"),
            (replicas(1), mode(json!({"Replicated": {}})), ""),
            (
                mode(json!({"ReplicatedJob": {"TotalCompletions": 1}})),
                mode(json!({"ReplicatedJob": {"TotalCompletions": 2}})),
                "Mode []",
            ),
        ] {
            let found = differences(&now, &previous).into_iter().map(|one| {
                let counts = one.before.zip(one.after).map(|(before, after)| format!(" {before} {after}"));
                let name = one.path.rsplit('/').next().unwrap();
                format!("{name} [{}]{}", one.names.join(", "), counts.unwrap_or_default())
            });
            assert_eq!(found.collect::<Vec<_>>().join("; "), said, "{previous} to {now}");
        }
    }

    /// Edits and reverts every captured spec. The edit must change nothing else, and reverting must restore the exact
    /// text.
    #[test]
    fn captures_there_and_back() {
        let specs = specs();
        assert!(specs.len() > 50, "{} specs", specs.len());
        for (file, raw) in specs {
            let spec: Value = serde_json::from_str(&raw).unwrap();
            let editable_fields = editable_fields(&spec);
            let platforms = json!([{"Architecture": "riscv64", "OS": "linux"}]);
            let whole = |place: &SpecField| match place.path.as_str() {
                PLACEMENT => json!({ "Platforms": platforms }),
                _ => platforms.clone(),
            };
            let edit = |path: &str, before: Option<Value>, after: Value| SpecEdit {
                path: path.to_owned(),
                before,
                after: Some(after),
                kept: false,
            };
            let mut edits = vec![
                edit(IMAGE, Some(json!(editable_fields.image)), json!("other/image:1@sha256:0")),
                edit(
                    &editable_fields.platforms.path,
                    editable_fields.platforms.value.clone(),
                    whole(&editable_fields.platforms),
                ),
                edit(FORCE, editable_fields.force.value.clone(), json!(41)),
                edit("/UpdateConfig", spec.get("UpdateConfig").cloned(), json!({"Order": "start-first"})),
            ];
            if spec.pointer("/Mode/Replicated").is_some() {
                edits.push(edit(REPLICAS, spec.pointer(REPLICAS).cloned(), json!(41)));
            }
            let there = splice(&raw, &edits, Direction::Forward).unwrap();
            let value: Value = serde_json::from_str(&there).unwrap();
            for edit in &edits {
                assert_eq!(value.pointer(&edit.path), edit.after.as_ref(), "{file}");
            }
            let back = splice(&there, &edits, Direction::Back).unwrap();
            assert_eq!(serde_json::from_str::<Value>(&back).unwrap(), spec, "{file}");
            let images = splice(&splice(&raw, &edits[..1], Direction::Forward).unwrap(), &edits[..1], Direction::Back);
            assert_eq!(images.unwrap(), raw, "{file}");
            assert_eq!(rest_before(&value, &edits), rest_hash(&mut spec.clone()), "{file}");
            assert_eq!(rest_before(&spec, &edits), rest_hash(&mut spec.clone()), "{file}");
        }
    }
}
