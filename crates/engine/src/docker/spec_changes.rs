//! Lists the parts in which two canonical specs differ. Values are included only where they cannot be secret.

use std::collections::{BTreeMap, BTreeSet};

use pinnace_core::history::field_word;
use pinnace_core::plan::{PartChange, PartEdit};
use pinnace_core::reference::{ImageRef, apart};
use pinnace_core::swarm::{
    CONSTRAINTS, FORCE, IMAGE, MODE, PLATFORMS, PORTS, PartKey, PublishedPort, REPLICAS, STACK_IMAGE_LABEL,
};
use pinnace_core::text::sanitize::clean;
use serde_json::Value;

use crate::docker::amounts::amount_at;
use crate::docker::spec_fields::{DEEP, entries};
use crate::docker::spec_parts::{CONTAINER_LABELS, LABELS, named_entries};

/// The JSON pointers of the objects whose changes are reported field by field, so that a new memory limit is not just
/// shown as a change of `Resources`. A comparison of revisions, in contrast, treats `Resources` as a single part.
const OPENED: [&str; 3] =
    ["/TaskTemplate/Resources", "/TaskTemplate/Resources/Limits", "/TaskTemplate/Resources/Reservations"];

pub(in crate::docker) fn changes(from: &Value, to: &Value) -> Vec<PartChange> {
    let mut found = Vec::new();
    compare(from, to, "", &mut found);
    if found.iter().any(|change| change.key.path == IMAGE) {
        // The platforms and the stack's image label change with the image, so they are not listed separately.
        found.retain(|PartChange { key, .. }| {
            key.path != PLATFORMS && format!("{}/{}", key.path, key.name) != STACK_IMAGE_LABEL
        });
    }
    found.sort_by_key(|change| (change.key.path != IMAGE, !change.key.is_in_template()));
    found
}

fn compare(from: &Value, to: &Value, path: &str, found: &mut Vec<PartChange>) {
    if from == to {
        return;
    }
    if DEEP.contains(&path) || OPENED.contains(&path) {
        let keys: BTreeSet<&String> =
            [from, to].into_iter().filter_map(Value::as_object).flat_map(|members| members.keys()).collect();
        return keys.into_iter().for_each(|key| compare(&from[key], &to[key], &format!("{path}/{key}"), found));
    }
    if let (MODE, [Some(from), Some(to)]) = (path, [from, to].map(|mode| mode.pointer("/Replicated/Replicas"))) {
        return compare(from, to, REPLICAS, found);
    }
    let mut add = |name: &str, how, values: Option<[String; 2]>| {
        let key = PartKey { path: path.to_owned(), name: name.to_owned() };
        found.push(PartChange { key, word: clean(word(path)), how, values: values.filter(|[from, to]| from != to) });
    };
    let how = |had: bool, has: bool| match (had, has) {
        (false, _) => PartEdit::Added,
        (_, false) => PartEdit::Removed,
        _ => PartEdit::Changed,
    };
    let Some((old, new)) = named(path, from).zip(named(path, to)) else {
        return add("", how(!from.is_null(), !to.is_null()), values(path, from, to));
    };
    if old == new {
        return add("", PartEdit::Reordered, None);
    }
    for name in old.keys().chain(new.keys()).collect::<BTreeSet<_>>() {
        let [had, has] = [old.get(name), new.get(name)];
        if had != has {
            add(
                name,
                how(had.is_some(), has.is_some()),
                had.zip(has).map(|(had, has)| [source(had[0]), source(has[0])]),
            );
        }
    }
}

/// Groups the entries of a list or map in a spec, such as its labels or constraints, by name. Returns `None` for any
/// other field. All labels are included, even those that tools add for their own bookkeeping.
fn named<'a>(path: &str, value: &'a Value) -> Option<BTreeMap<String, Vec<&'a Value>>> {
    if path == LABELS || path == CONTAINER_LABELS {
        return Some(entries(Some(value), "").into_iter().map(|((name, _), values)| (clean(name), values)).collect());
    }
    if path == CONSTRAINTS {
        let rules = value.as_array().into_iter().flatten();
        return Some(rules.map(|rule| (clean(rule.as_str().unwrap_or_default()), vec![rule])).collect());
    }
    named_entries(path, value)
}

/// Returns the name of the volume, secret or config that an entry refers to. Returns an empty string for an environment
/// variable or a label.
fn source(entry: &Value) -> String {
    ["Source", "SecretName", "ConfigName", "Type"]
        .iter()
        .find_map(|member| entry[member].as_str())
        .map_or_default(clean)
}

fn word(path: &str) -> &str {
    match path {
        IMAGE => "image",
        PLATFORMS => "platforms",
        FORCE => "forced restart",
        REPLICAS => "replicas",
        _ => amount_at(path).map_or_else(|| field_word(path), |amount| amount.word),
    }
}

fn values(path: &str, from: &Value, to: &Value) -> Option<[String; 2]> {
    let numbers =
        |words: fn(u64) -> String| [from, to].map(|value| value.as_u64().map_or_else(|| "none".to_owned(), words));
    Some(match path {
        IMAGE => {
            let (from, to) = (from.as_str()?, to.as_str()?);
            match ImageRef::parse(from).ok().zip(ImageRef::parse(to).ok()) {
                Some((from, to)) if !from.same_repository(&to) => [from, to].map(|image| clean(image.without_digest())),
                _ => <[String; 2]>::from(apart(from, to)).map(|image| clean(&image)),
            }
        }
        REPLICAS | FORCE => numbers(|count| count.to_string()),
        PORTS => [from, to].map(|endpoint| {
            let ports: Vec<String> = PublishedPort::of_endpoint(endpoint).iter().map(ToString::to_string).collect();
            let ports = if ports.is_empty() { "none".to_owned() } else { ports.join(" ") };
            if endpoint["Mode"] == "dnsrr" { format!("{ports} (dnsrr)") } else { ports }
        }),
        _ => numbers(amount_at(path)?.describe),
    })
}
