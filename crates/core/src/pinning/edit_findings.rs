//! Findings about an edit of the pins that does more than it seems to, or nothing at all.

use std::collections::{BTreeMap, BTreeSet};

use crate::finding::{Code, Finding, Severity};
use crate::pins::{PinDoc, PinScope, names_of};
use crate::swarm::GroupKey;
use crate::text::{clean, join_names};
use crate::world::World;

/// The most pins that a finding names.
const NAMES: usize = 6;

/// Returns the warnings about an edit of the pins in force; `named` are the pins that the operator set or cleared by name.
pub(crate) fn edit_findings(
    group: &GroupKey,
    before: &PinDoc,
    after: &PinDoc,
    named: &BTreeSet<PinScope>,
    world: &World,
) -> Vec<Finding> {
    // An edited pin decides no image if each of its services has a stronger pin.
    let mut deciding = BTreeSet::new();
    let mut stronger: BTreeMap<&PinScope, BTreeSet<&PinScope>> = BTreeMap::new();
    for service in world.members(group) {
        let covering = after.covering(group, service);
        let Some(((first, image), weaker)) = covering.split_first() else { continue };
        deciding.insert(*first);
        for (key, other) in weaker {
            // Two names of one service are a mistake of the document, which its check reports.
            if other == image || names_of(group, service).contains(key) {
                deciding.insert(*key);
            } else {
                stronger.entry(*key).or_default().insert(*first);
            }
        }
    }
    let is_edited = |key: &PinScope| named.contains(key) || before.pins.get(key) != after.pins.get(key);
    let finding = |(key, stronger): (&PinScope, BTreeSet<&PinScope>)| {
        let message = format!("this pin has no effect, because a more specific pin applies: {}", listed(&stronger));
        Finding::new(Severity::Warning, Code::PinShadowed, clean(&key.to_string()), message)
            .hint("edit the more specific pin instead, or clear it: delete its line, or add `--unpin NAME`")
    };
    // Whoever writes the stronger pin in the same edit knows of it.
    stronger.retain(|key, stronger| {
        is_edited(key) && !deciding.contains(key) && !stronger.iter().all(|key| is_edited(key))
    });
    let mut found: Vec<_> = stronger.into_iter().map(finding).collect();

    // Pins can go without being named: an empty file, or one that is out of date, replaces all of them.
    let mut gone: BTreeSet<_> =
        before.pins.keys().filter(|key| !after.pins.contains_key(key) && !named.contains(key)).collect();
    if gone.is_empty() {
        return found;
    }
    for names in world.members(group).map(|service| names_of(group, service)) {
        if names.iter().any(|name| after.pins.contains_key(name)) {
            for name in &names {
                gone.remove(name);
            }
        }
    }
    let noun = if gone.len() == 1 { "pin" } else { "pins" };
    let message = format!("the plan clears {} {noun}: {}", gone.len(), listed(&gone));
    let hint = "the new pins replace all current pins, so include the ones that you want to keep";
    if !gone.is_empty() {
        found.push(Finding::new(Severity::Warning, Code::PinsCleared, group.to_string(), message).hint(hint));
    }
    found
}

fn listed(keys: &BTreeSet<&PinScope>) -> String {
    join_names(&keys.iter().map(|key| format!("`{}`", clean(&key.written()))).collect::<Vec<_>>(), NAMES)
}
