//! Warns about pin edits that have no effect, or that clear pins which the operator did not mention.

use std::collections::{BTreeMap, BTreeSet};

use crate::finding::{Code, Finding, Severity};
use crate::pins::{PinDoc, PinScope, names_of};
use crate::swarm::GroupKey;
use crate::text::{clean, join_names};
use crate::world::World;

/// The maximum number of pins to list in a finding.
const NAMES: usize = 6;

/// Returns the warnings about replacing the pins in `before` with the pins in `after`. `named` contains the pins that
/// the operator explicitly set or cleared.
pub(crate) fn edit_findings(
    group: &GroupKey,
    before: &PinDoc,
    after: &PinDoc,
    named: &BTreeSet<PinScope>,
    world: &World,
) -> Vec<Finding> {
    // An edited pin has no effect if every service that it covers has a more specific pin.
    let mut deciding = BTreeSet::new();
    let mut stronger: BTreeMap<&PinScope, BTreeSet<&PinScope>> = BTreeMap::new();
    for service in world.members(group) {
        let covering = after.covering(group, service);
        let Some(((first, image), weaker)) = covering.split_first() else { continue };
        deciding.insert(*first);
        for (key, other) in weaker {
            // Pinning a service under two names is a mistake that the document check reports separately.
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
    // An operator who edits the more specific pin at the same time already knows about it.
    stronger.retain(|key, stronger| {
        is_edited(key) && !deciding.contains(key) && !stronger.iter().all(|key| is_edited(key))
    });
    let mut found: Vec<_> = stronger.into_iter().map(finding).collect();

    // An empty or outdated pin file replaces all pins, so pins can be cleared without being named.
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
