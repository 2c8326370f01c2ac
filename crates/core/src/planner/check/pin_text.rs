//! Checks the text of a pin document for parse errors, unknown names, and services that are pinned twice.

use std::collections::BTreeSet;

use super::{SpannedFinding, members};
use crate::finding::{Code, Finding, Severity};
use crate::pins::{self, PinDoc, PinScope};
use crate::swarm::{GroupKey, GroupKind};
use crate::text::name_list::first_names;
use crate::text::{clean, grouped, join_names};
use crate::world::World;

/// The maximum number of line numbers to list in a finding.
const LINES: usize = 3;

/// Checks the text of the pin document `doc`. Unknown keys and duplicate pins that already exist in `before`, the
/// current document, do not block an edit.
pub(super) fn check(group: &GroupKey, doc: &PinDoc, before: &PinDoc, world: &World) -> Vec<SpannedFinding> {
    [mistakes(doc, before), unknown_names(group, doc, world), pinned_twice(group, doc, before, world)].concat()
}

fn mistakes(doc: &PinDoc, before: &PinDoc) -> Vec<SpannedFinding> {
    let unknown = before.slips.iter().filter(|slip| slip.code == Code::PinUnknown);
    let in_force: BTreeSet<&str> = unknown.map(|slip| slip.message.as_str()).collect();
    // A plan merges identical errors into one finding, so give them the same short subject.
    let lines = grouped(doc.slips.iter().map(|slip| (slip.message.as_str(), slip.line.to_string())));
    let finding = |slip: &pins::PinError| {
        let severity = if in_force.contains(slip.message.as_str()) { Severity::Warning } else { slip.severity };
        let lines = lines.get(slip.message.as_str()).map_or(&[][..], Vec::as_slice);
        let noun = if lines.len() == 1 { "line" } else { "lines" };
        let subject = format!("{noun} {} of the pins", join_names(lines, LINES));
        let finding = Finding::new(severity, slip.code, subject, slip.message.clone()).hint(slip.hint.clone());
        SpannedFinding { key: None, at: slip.at.clone(), finding }
    };
    doc.slips.iter().map(finding).collect()
}

/// Reports services whose image is pinned twice, such as under `api` and under `shop_api`. The finding is attached to
/// both pins.
fn pinned_twice(group: &GroupKey, doc: &PinDoc, before: &PinDoc, world: &World) -> Vec<SpannedFinding> {
    let mut found = Vec::new();
    for service in world.members(group) {
        let mut names = pins::names_of(group, service);
        names.retain(|name| doc.pins.contains_key(name));
        let [first, second] = names.as_slice() else { continue };
        let (severity, effect) = if doc.pins.get(first) == doc.pins.get(second) {
            (Severity::Info, "")
        } else if names.iter().all(|name| before.pins.get(name) == doc.pins.get(name)) {
            (Severity::Warning, "; the second has no effect")
        } else {
            (Severity::Error, ", with different images")
        };
        let message =
            format!("the service is pinned twice, as `{}` and as `{}`{effect}", first.written(), second.written());
        let finding = Finding::new(severity, Code::PinShadowed, clean(&service.name), clean(&message))
            .hint("both names refer to the same service: delete one of the pins");
        for name in names {
            let at = doc.place.get(&name).cloned().unwrap_or_default();
            found.push(SpannedFinding { key: Some(name), at, finding: finding.clone() });
        }
    }
    found
}

/// Reports pins for services or pgEdge db nodes that are not in the group. Also reports a single pin for a whole stack,
/// because a stack's services must be pinned individually.
fn unknown_names(group: &GroupKey, doc: &PinDoc, world: &World) -> Vec<SpannedFinding> {
    let mut found = Vec::new();
    let names = std::cell::LazyCell::new(|| members(group, world));
    let known: BTreeSet<PinScope> = world.members(group).flat_map(|service| pins::keys_of(group, service)).collect();
    let sections = doc.headers.iter().chain(doc.place.iter().filter(|(key, _)| **key == PinScope::Group));
    for (key, at) in sections {
        let is_pinned = doc.pins.contains_key(key);
        let (message, hint) = match key {
            PinScope::Group if group.kind == GroupKind::Stack && is_pinned => (
                "a stack cannot be pinned to one image: each service needs its own pin".to_owned(),
                format!("pin the services by name: {}", first_names(&names)),
            ),
            PinScope::Service(name) | PinScope::Member(name) if !known.contains(key) => {
                let what = if matches!(key, PinScope::Service(_)) { "service" } else { "db node" };
                let hint =
                    other_section(key, &known).unwrap_or_else(|| format!("choose one of: {}", first_names(&names)));
                (format!("{group} has no {what} `{name}`"), hint)
            }
            _ => continue,
        };
        let severity = if is_pinned { Severity::Error } else { Severity::Info };
        let finding = Finding::new(severity, Code::PinUnknown, key.to_string(), message).hint(hint);
        found.push(SpannedFinding { key: Some(key.clone()), at: at.clone(), finding });
    }
    found
}

/// Suggests the correct section if a db node is written as `[service.NAME]`, or a service as `[node.NAME]`.
fn other_section(key: &PinScope, known: &BTreeSet<PinScope>) -> Option<String> {
    let other = match key.clone() {
        PinScope::Service(name) => PinScope::Member(name),
        PinScope::Member(name) => PinScope::Service(name),
        PinScope::Group => return None,
    };
    known.contains(&other).then(|| format!("did you mean `{}`?", clean(&other.written())))
}
