//! The rows of the pin table: services, or a database with its nodes, and the instances of a node that has several.

use pinnace_core::pinning::key_for;
use pinnace_core::pins::{PinDoc, PinScope, keys_of};
use pinnace_core::planner::check::SpannedFinding;
use pinnace_core::reference::ImageRef;
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::swarm::{GroupKey, GroupKind, Service, is_postgres, member_of};
use pinnace_core::text::sanitize::clean;
use pinnace_core::world::World;

use crate::screens::pins::text::EditedPins;

#[derive(Clone, Debug)]
pub struct PinRow {
    pub group: GroupKey,
    pub name: String,
    /// The node that runs an instance of a database.
    pub host: String,
    /// The number of rows that it stands below.
    pub depth: usize,
    /// The key under which a new pin is written.
    pub key: PinScope,
    /// All keys that mean this row, and those of the levels above it; the strongest first.
    own: Vec<PinScope>,
    above: Vec<PinScope>,
    pub services: Vec<ServiceId>,
}

impl PinRow {
    fn new(group: &GroupKey, name: &str, keys: Vec<PinScope>, services: &[&Service]) -> Self {
        Self {
            group: group.clone(),
            name: clean(name),
            host: String::new(),
            depth: 0,
            key: keys[0].clone(),
            own: keys,
            above: Vec::new(),
            services: services.iter().map(|service| service.id.clone()).collect(),
        }
    }

    /// Makes the row of one service, with a pin for it alone.
    pub fn of_service(world: &World, name: &str, service: &Service) -> Self {
        let group = GroupKey::of(service);
        let key = key_for(world, &group, &service.name).unwrap_or_else(|| PinScope::Service(service.name.clone()));
        let mut row = Self { key, ..Self::new(&group, name, keys_of(&group, service), &[service]) };
        if is_postgres(service) {
            row.above = row.own.split_off(1);
            row.host = clean(&world.hosts(service).join(","));
        }
        row
    }

    pub fn list(world: &World, group: &GroupKey) -> Vec<Self> {
        let (instances, others): (Vec<&Service>, Vec<&Service>) =
            world.members(group).partition(|service| is_postgres(service));
        let mut rows = Vec::new();
        if !instances.is_empty() {
            rows.push(Self::new(group, "all", vec![PinScope::Group], &instances));
        }
        for node in instances.chunk_by(|instance, next| member_of(instance) == member_of(next)) {
            let member = member_of(node[0]);
            let of_node = Self {
                above: vec![PinScope::Group],
                ..Self::new(group, &member, vec![PinScope::Member(member.clone())], node)
            };
            if let [instance] = node {
                let Self { own, host, .. } = Self::of_service(world, &member, instance);
                rows.push(Self { own: [own, of_node.own.clone()].concat(), host, ..of_node });
                continue;
            }
            rows.push(of_node);
            rows.extend(node.iter().map(|instance| Self { depth: 1, ..Self::of_service(world, "on", instance) }));
        }
        rows.extend(others.into_iter().map(|service| {
            let key = key_for(world, group, &member_of(service));
            let row = Self::of_service(world, &member_of(service), service);
            Self { key: key.unwrap_or(row.key.clone()), ..row }
        }));
        rows
    }

    /// Returns whether it inherits the pin of another row.
    pub(crate) fn inherits(&self) -> bool {
        !self.above.is_empty()
    }

    /// Returns the key under which its pin is written: that of the pin which it has, if any.
    pub(crate) fn key_in(&self, doc: &PinDoc) -> &PinScope {
        self.own.iter().find(|key| doc.pins.contains_key(key)).unwrap_or(&self.key)
    }

    pub fn members<'a>(&self, world: &'a World) -> impl Iterator<Item = &'a Service> {
        self.services.iter().filter_map(|id| world.services.get(id))
    }

    /// Returns whether a key means this row.
    pub(crate) fn has_key(&self, key: &PinScope) -> bool {
        self.own.contains(key)
    }

    pub(crate) fn own_pin<'a>(&self, doc: &'a PinDoc) -> Option<&'a str> {
        self.own.iter().find_map(|key| doc.pins.get(key)).map(String::as_str)
    }

    /// Returns whether its pin differs from that in force, or is edited without a trace in the text.
    pub fn is_edited(&self, text: &EditedPins) -> bool {
        self.own_pin(&text.doc) != self.own_pin(&text.in_force) || self.own.iter().any(|key| text.named.contains(key))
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

/// Returns the stack of which all services are. Its name then stands in the title, and not in each row.
pub(crate) fn only_stack(world: &World) -> Option<&GroupKey> {
    let mut groups = world.groups().map(|(group, _)| group);
    groups.next().filter(|group| group.kind == GroupKind::Stack && groups.next().is_none())
}
