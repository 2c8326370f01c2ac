//! The rows of the pin table: the services of a stack, or a database with its nodes and their instances.

use pinnace_core::pinning::key_for;
use pinnace_core::pins::{PinDoc, PinScope, keys_of};
use pinnace_core::planner::check::SpannedFinding;
use pinnace_core::reference::ImageRef;
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::swarm::{GroupKey, Service, is_postgres, member_of};
use pinnace_core::text::sanitize::clean;
use pinnace_core::world::World;

use crate::screens::pins::text::EditedPins;

#[derive(Clone, Debug)]
pub struct PinRow {
    pub name: String,
    /// The key under which a new pin is written.
    pub key: PinScope,
    /// All keys that mean this row, and those of the levels above it; the strongest first.
    own: Vec<PinScope>,
    above: Vec<PinScope>,
    pub services: Vec<ServiceId>,
}

impl PinRow {
    pub fn list(world: &World, group: &GroupKey) -> Vec<Self> {
        let (instances, others): (Vec<&Service>, Vec<&Service>) =
            world.members(group).partition(|service| is_postgres(service));
        let mut rows = Vec::new();
        let mut add_level = |name: &str, keys: &[PinScope], services: &[&Service]| {
            let services = services.iter().map(|service| service.id.clone()).collect();
            rows.push(Self {
                name: clean(name),
                key: keys[0].clone(),
                own: keys[..1].to_vec(),
                above: keys[1..].to_vec(),
                services,
            });
        };
        if !instances.is_empty() {
            add_level(&group.name, &[PinScope::Group], &instances);
        }
        for node in instances.chunk_by(|instance, next| member_of(instance) == member_of(next)) {
            let member = member_of(node[0]);
            add_level(&member, &[PinScope::Member(member.clone()), PinScope::Group], node);
            for instance in node {
                let hosts = world.hosts(instance);
                let name = if let [host] = &hosts[..] { format!("on {host}") } else { instance.name.clone() };
                add_level(&name, &keys_of(group, instance), &[instance]);
            }
        }
        for service in others {
            let member = member_of(service);
            let key = key_for(world, group, &member).unwrap_or_else(|| PinScope::Service(service.name.clone()));
            rows.push(Self {
                name: clean(&member),
                key,
                own: keys_of(group, service),
                above: Vec::new(),
                services: vec![service.id.clone()],
            });
        }
        rows
    }

    pub fn depth(&self) -> usize {
        self.above.len()
    }

    pub fn members<'a>(&self, world: &'a World) -> impl Iterator<Item = &'a Service> {
        self.services.iter().filter_map(|id| world.services.get(id))
    }

    pub(crate) fn own_pin<'a>(&self, doc: &'a PinDoc) -> Option<&'a str> {
        self.own.iter().find_map(|key| doc.pins.get(key)).map(String::as_str)
    }

    /// Returns whether its pin differs from that in force, or is to take the new build of its tag.
    pub fn is_edited(&self, text: &EditedPins) -> bool {
        self.own_pin(&text.doc) != self.own_pin(&text.in_force) || text.refreshed.contains(&self.key)
    }

    /// Returns its own pin or the one that it inherits, with the key of that level.
    pub fn pin<'a>(&self, doc: &'a PinDoc) -> Option<(&'a PinScope, &'a String)> {
        self.own.iter().chain(&self.above).find_map(|key| doc.pins.get_key_value(key))
    }

    /// Returns the image that it is to run.
    pub fn image(&self, doc: &PinDoc, world: &World) -> Option<ImageRef> {
        let pinned = self.pin(doc).and_then(|(_, text)| ImageRef::parse(text).ok());
        // The word `manifest` reads as a reference too.
        pinned
            .filter(|image| image.tag.is_some() || image.digest.is_some())
            .or_else(|| ImageRef::parse(self.members(world).next()?.image()).ok())
    }

    /// Returns whether a finding is about its pin, or about the pin that was cleared there.
    pub fn owns(&self, placed: &SpannedFinding, world: &World) -> bool {
        match &placed.key {
            Some(key) => self.own.contains(key),
            None => self.members(world).all(|service| placed.finding.services.contains(&service.name)),
        }
    }
}
