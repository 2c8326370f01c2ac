//! The images in the spec of pgEdge's control plane are pins too. They are weaker than pinnace's own, and an edit clears one only
//! by naming it, because no text of pins has them.

use std::collections::BTreeSet;

use crate::pins::{MANIFEST, PinDoc, PinScope};
use crate::swarm::{GroupKey, SERVICE_ID, Service};
use crate::world::World;

/// Returns the pins in a database's spec; none for any other group, or without an answer of the control plane.
pub fn spec_pins(world: &World, group: &GroupKey) -> PinDoc {
    let mut doc = PinDoc::default();
    let Some(layout) = world.managed(group).map(|managed| &managed.layout) else { return doc };
    doc.pins.extend(layout.image.clone().map(|image| (PinScope::Group, image)));
    for (name, node) in layout.nodes.iter().filter(|(_, node)| node.has_options) {
        // Options without an image hide the database's.
        let image = node.image.clone().or_else(|| layout.image.as_ref().map(|_| MANIFEST.to_owned()));
        doc.pins.extend(image.map(|image| (PinScope::Member(name.clone()), image)));
    }
    for service in world.members(group).filter(|service| service.label(SERVICE_ID).is_some()) {
        doc.pins.extend(layout.pin(service).map(|image| (PinScope::Service(service.name.clone()), image.to_owned())));
    }
    doc
}

/// Returns what an edit starts from: the pins in force, and those of the spec that it clears.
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

/// Returns the image that the spec still gives a service once its pins in `cleared` are gone. A spec has no pin for one instance, so
/// that of the db node goes with it.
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
