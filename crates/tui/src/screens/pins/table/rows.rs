//! Builds the rows of the pin table. A service gets one row. A database gets a row for all its nodes, one per node, and
//! one per instance if a node has several.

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
    /// For a database instance, the hostname of the swarm node that runs it. Otherwise empty.
    pub host: String,
    pub depth: usize,
    /// The scope under which a new pin for this row is written.
    pub key: PinScope,
    /// The scopes under which a pin belongs to this row itself, in order of precedence. Inherited pins have the scopes
    /// in `above`.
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

    /// Creates the row of a single service, whose pin covers only that service.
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

    /// True if the row can inherit its pin from a row above, as a database node does.
    pub(crate) fn inherits(&self) -> bool {
        !self.above.is_empty()
    }

    /// Returns the scope of the row's existing pin in `doc`, or else the scope for a new pin.
    pub(crate) fn key_in(&self, doc: &PinDoc) -> &PinScope {
        self.own.iter().find(|key| doc.pins.contains_key(key)).unwrap_or(&self.key)
    }

    pub fn members<'a>(&self, world: &'a World) -> impl Iterator<Item = &'a Service> {
        self.services.iter().filter_map(|id| world.services.get(id))
    }

    /// True if a pin with this scope is the row's own pin, rather than an inherited one.
    pub(crate) fn has_key(&self, key: &PinScope) -> bool {
        self.own.contains(key)
    }

    pub(crate) fn own_pin<'a>(&self, doc: &'a PinDoc) -> Option<&'a str> {
        self.own.iter().find_map(|key| doc.pins.get(key)).map(String::as_str)
    }

    /// True if the operator has edited the row's pin. This includes edits that leave the TOML text unchanged, such as
    /// moving to a new digest of the same tag.
    pub fn is_edited(&self, text: &EditedPins) -> bool {
        self.own_pin(&text.doc) != self.own_pin(&text.in_force) || self.own.iter().any(|key| text.named.contains(key))
    }

    /// Returns the scope and the image of the row's own pin, or else of the pin that the row inherits.
    pub fn pin<'a>(&self, doc: &'a PinDoc) -> Option<(&'a PinScope, &'a String)> {
        self.own.iter().chain(&self.above).find_map(|key| doc.pins.get_key_value(key))
    }

    /// Returns the row's pinned image or, without a pinned tag or digest, the image that its first service runs.
    pub fn image(&self, doc: &PinDoc, world: &World) -> Option<ImageRef> {
        let pinned = self.pin(doc).and_then(|(_, text)| ImageRef::parse(text).ok());
        // The keyword `manifest` also parses as an image reference.
        pinned
            .filter(|image| image.tag.is_some() || image.digest.is_some())
            .or_else(|| ImageRef::parse(self.members(world).next()?.image()).ok())
    }

    /// True if a finding is about this row's pin, or about a pin that was cleared from this row.
    pub fn owns(&self, placed: &SpannedFinding, world: &World) -> bool {
        match &placed.key {
            Some(key) => self.own.contains(key),
            None => self.members(world).all(|service| placed.finding.services.contains(&service.name)),
        }
    }
}

/// Returns the stack if all services in the swarm belong to one stack. The title then shows the stack's name, and the
/// rows omit it.
pub(crate) fn only_stack(world: &World) -> Option<&GroupKey> {
    let mut groups = world.groups().map(|(group, _)| group);
    groups.next().filter(|group| group.kind == GroupKind::Stack && groups.next().is_none())
}
