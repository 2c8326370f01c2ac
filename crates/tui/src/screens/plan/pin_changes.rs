//! Describes how a plan changes the pins of its group.

use std::collections::BTreeSet;

use pinnace_core::pins::{self, MANIFEST, PinScope};
use pinnace_core::plan::Plan;
use pinnace_core::reference::short;
use pinnace_core::text::name_list::first_names;
use pinnace_core::text::sanitize::clean;

use super::readiness::is_blocked;

/// Describes the plan's changes to the pins, such as `api is pinned to 2.8.1, web is unpinned`.
pub(super) fn describe(plan: &Plan) -> Option<String> {
    if !plan.changes_pins() || plan.steps.is_empty() || is_blocked(plan) {
        return None;
    }
    let before = pins::read(plan.pins_before.as_deref().unwrap_or_default()).pins;
    let after = pins::read(plan.pins_after.as_deref().unwrap_or_default()).pins;

    let mut changes = Vec::new();
    for scope in before.keys().chain(after.keys()).collect::<BTreeSet<&PinScope>>() {
        let name = if *scope == PinScope::Group { plan.group.name.as_str() } else { scope.name() };
        match after.get(scope) {
            pin if pin == before.get(scope) => {}
            Some(pin) if pin == MANIFEST => changes.push(format!("{name} follows the manifest")),
            Some(pin) => changes.push(format!("{name} is pinned to {}", short(pin))),
            None => changes.push(format!("{name} is unpinned")),
        }
    }
    Some(if changes.is_empty() { "text edits only".to_owned() } else { clean(&first_names(&changes)) })
}
