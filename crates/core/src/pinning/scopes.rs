//! Maps pin scopes to the services of a swarm, and edits pins with that mapping in mind.

use std::collections::BTreeSet;

use crate::pins::{PinScope, covers, edit_as_read, key_by, names_of, read, set, with_images_as_comments};
use crate::plan::Goal;
use crate::reference::ImageRef;
use crate::swarm::safety_labels::READY_LABEL;
use crate::swarm::{GroupKey, GroupKind, Service, member_of};
use crate::world::World;
use crate::world::exposure::Exposure;

/// Returns every scope that refers to the same pin as `key`, highest precedence first. For example, `shop_api` and
/// `api` are synonyms in the stack `shop`.
pub fn synonyms(world: &World, group: &GroupKey, key: &PinScope) -> Vec<PinScope> {
    let covered = |key: &PinScope| covered_by(key, group, world);
    let mut names = match covered(key).as_slice() {
        [service] => names_of(group, service),
        _ => Vec::new(),
    };
    // In the stack `shop`, `shop_api` is also the short name of `shop_shop_api`.
    names.retain(|name| name == key || covered(name).len() == 1);
    if names.contains(key) { names } else { vec![key.clone()] }
}

pub(crate) fn covered_by<'a>(key: &PinScope, group: &GroupKey, world: &'a World) -> Vec<&'a Service> {
    let mut services: Vec<&Service> = match key {
        PinScope::Group => world.members(group).collect(),
        PinScope::Member(name) | PinScope::Service(name) => world.members_named(group, name).collect(),
    };
    services.retain(|service| covers(key, group, service));
    services
}

/// Returns the key under which `--pin MEMBER=REF` and the console store a member's pin. A member is a service or a
/// pgEdge db node. Returns `None` if the group has no such member.
pub fn key_for(world: &World, group: &GroupKey, member: &str) -> Option<PinScope> {
    let found = world.members_named(group, member).next()?;
    Some(key_by(group, found, member))
}

/// Returns the pin scopes of all members of one cluster in a stack, such as a Patroni cluster.
///
/// If any service of the stack runs an image from the repository of `image`, only clusters that use this repository are
/// considered. Returns `None` unless exactly one cluster qualifies.
pub fn cluster_keys(world: &World, group: &GroupKey, image: &str) -> Option<Vec<PinScope>> {
    let patroni = world.patroni_members(group);
    let is_in_patroni = |service: &Service| patroni.iter().any(|member| member.id == service.id);
    let are_peers = |one: &Service, other: &Service| match one.safety_label(READY_LABEL) {
        _ if is_in_patroni(one) => is_in_patroni(other),
        Some(command) => other.safety_label(READY_LABEL) == Some(command),
        None => one.id == other.id || Exposure::of(world, one).peers().any(|peer| peer.id == other.id),
    };
    let mut clusters: Vec<Vec<&Service>> = Vec::new();
    for service in world.members(group) {
        match clusters.iter_mut().find(|cluster| are_peers(cluster[0], service)) {
            Some(cluster) => cluster.push(service),
            None => clusters.push(vec![service]),
        }
    }
    clusters.retain(|cluster| cluster.len() > 1);
    let named = ImageRef::parse(image).ok();
    let runs_it = |service: &Service| {
        named
            .as_ref()
            .zip(ImageRef::parse(service.image()).ok())
            .is_some_and(|(named, runs)| named.same_repository(&runs))
    };
    // If a service outside a cluster uses this repository, the image is meant for that service.
    if world.members(group).any(runs_it) {
        clusters.retain(|cluster| cluster.iter().all(|service| runs_it(service)));
    }
    let [cluster] = &clusters[..] else { return None };
    Some(cluster.iter().map(|service| key_by(group, service, &member_of(service))).collect())
}

/// Sets and clears pins in the document `text`.
///
/// A pin is set under the name that the document already uses, and is removed under its synonyms. A pin whose image is
/// `None` is removed under all of its names. Returns the names that were set, and all names of the cleared pins.
pub fn edit(
    text: &mut String,
    world: &World,
    group: &GroupKey,
    pins: &[(PinScope, Option<String>)],
) -> BTreeSet<PinScope> {
    let doc = read(text);
    let (mut edits, mut named) = (Vec::new(), BTreeSet::new());
    for (key, image) in pins {
        let names = synonyms(world, group, key);
        if names.iter().any(|name| named.contains(name)) {
            continue;
        }
        if image.is_none() {
            edits.extend(names.iter().map(|name| (name.clone(), None)));
            named.extend(names);
            continue;
        }
        let pinned = names.iter().find(|name| doc.pins.contains_key(name));
        let key = pinned.or_else(|| names.iter().find(|name| doc.headers.contains_key(name))).unwrap_or(key);
        for other in names.iter().filter(|name| *name != key && doc.pins.contains_key(name)) {
            edits.push((other.clone(), None));
        }
        edits.push((key.clone(), image.as_deref()));
        named.insert(key.clone());
    }
    edit_as_read(text, &doc, edits);
    named
}

/// Returns a goal that pins each `(service, image)` pair, starting from the current pin document `in_force`.
pub fn goal<'a>(
    world: &World,
    group: &GroupKey,
    in_force: &str,
    images: impl Iterator<Item = (&'a str, &'a str)>,
) -> Goal {
    let pins: Vec<_> =
        images.filter_map(|(service, image)| Some((key_for(world, group, service)?, Some(image.to_owned())))).collect();
    let mut text = in_force.to_owned();
    let set = edit(&mut text, world, group, &pins);
    Goal::Pins { group: group.clone(), text, set }
}

/// Returns the starting document for a group that has no pins. The document shows the current images as comments, and
/// pins nothing.
pub fn template(world: &World, group: &GroupKey) -> String {
    use std::fmt::Write as _;
    let mut text = String::new();
    let what = match group.kind {
        GroupKind::Database => "database",
        GroupKind::Stack => "stack",
        GroupKind::Service => "service",
        GroupKind::Nodes => "swarm",
    };
    let meaning = if group.kind == GroupKind::Service { "the image" } else { "the images" };
    let _ = writeln!(text, "# Image pins of {what} \"{}\": {meaning} it should run.", group.name);
    match group.kind {
        GroupKind::Database => text.push_str("# A service's pin overrides its db node's, which overrides the database's.\n# image = \"…\"   # pins every db node\n"),
        GroupKind::Stack => text.push_str("# Pin a stack's services by name.\n"),
        GroupKind::Service | GroupKind::Nodes => {}
    }
    let mut seen: Vec<(PinScope, Vec<String>)> = Vec::new();
    for service in world.members(group) {
        let key = key_by(group, service, &member_of(service));
        // The services of one member are adjacent, so only the last entry can have the same key.
        match seen.last_mut().filter(|(known, _)| *known == key) {
            Some((_, images)) if images.iter().any(|image| image == service.image()) => {}
            Some((_, images)) => images.push(service.image().to_owned()),
            None => seen.push((key, vec![service.image().to_owned()])),
        }
    }
    for (key, images) in seen {
        let pinned = set("", &key, images.first().map_or("", String::as_str));
        let _ = writeln!(text);
        text.push_str(&with_images_as_comments(&pinned));
        for image in images.iter().skip(1) {
            let _ = writeln!(text, "# another service has: {image}");
        }
    }
    text
}
