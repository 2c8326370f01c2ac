//! Treats the images in a pgEdge database spec as a second, weaker layer of pins.
//!
//! A pin in pinnace's own document overrides a pin in the spec. Spec pins do not appear in any pin document, so an edit
//! clears a spec pin only by naming it explicitly.

use std::collections::BTreeSet;

use crate::pins::{MANIFEST, PinDoc, PinScope};
use crate::swarm::{GroupKey, SERVICE_ID, Service};
use crate::world::World;

/// Returns the images in a pgEdge database spec as pins. The result is empty if the group is not a database, or if the
/// control plane has not answered.
pub fn spec_pins(world: &World, group: &GroupKey) -> PinDoc {
    let mut doc = PinDoc::default();
    let Some(layout) = world.managed(group).map(|managed| &managed.layout) else { return doc };
    doc.pins.extend(layout.image.clone().map(|image| (PinScope::Group, image)));
    for (name, node) in layout.nodes.iter().filter(|(_, node)| node.has_options) {
        // A db node with its own options does not inherit the database's image, even if those options have no image.
        let image = node.image.clone().or_else(|| layout.image.as_ref().map(|_| MANIFEST.to_owned()));
        doc.pins.extend(image.map(|image| (PinScope::Member(name.clone()), image)));
    }
    for service in world.members(group).filter(|service| service.label(SERVICE_ID).is_some()) {
        doc.pins.extend(layout.pin(service).map(|image| (PinScope::Service(service.name.clone()), image.to_owned())));
    }
    doc
}

/// Returns the pins that count as the state before an edit. These are the pins `in_force`, plus any pin that exists
/// only in pgEdge's database spec and that the operator explicitly cleared (it is in `named`, but not in `edited`).
pub fn with_cleared_spec_pins(
    world: &World,
    group: &GroupKey,
    mut in_force: PinDoc,
    edited: &PinDoc,
    named: &BTreeSet<PinScope>,
) -> PinDoc {
    let mut cleared = spec_pins(world, group).pins;
    cleared.retain(|key, _| named.contains(key) && !edited.pins.contains_key(key) && !in_force.pins.contains_key(key));
    in_force.pins.append(&mut cleared);
    in_force
}

/// Returns the pin in the database spec that still applies to a service after the pins in `cleared` are removed.
///
/// A spec cannot pin a single instance, so clearing an instance's pin also clears the pin of its db node.
pub(super) fn remaining(
    world: &World,
    group: &GroupKey,
    cleared: &PinDoc,
    service: &Service,
) -> Option<(PinScope, String)> {
    let (spec, gone) = (spec_pins(world, group), cleared.covering(group, service));
    let is_gone =
        |key: &PinScope| gone.iter().any(|(other, _)| (**other == PinScope::Group) == (*key == PinScope::Group));
    let (key, image) = spec.covering(group, service).into_iter().find(|(key, _)| !is_gone(key))?;
    (image != MANIFEST).then(|| (key.clone(), image.to_owned()))
}
