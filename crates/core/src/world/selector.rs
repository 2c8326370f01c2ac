//! Resolves the names that a user types to groups, members, services and nodes. Start at [`target`].

use std::collections::{BTreeMap, BTreeSet};

use crate::journal::find_change;
use crate::plan::Scope;
use crate::swarm::{GroupKey, GroupKind, Node, NodeId, Service, member_of};
use crate::text::command::Command;
use crate::text::fuzzy::nearest;
use crate::text::name_list::first_names;
use crate::world::World;

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NameMatchError {
    #[error("no stack or service named `{name}`")]
    Unknown {
        name: String,
        /// Up to 12 groups or services to suggest. If some names contain the typed text, only those are listed.
        known: Vec<String>,
        /// The group or service that the typed name may be a typo of.
        nearest: Option<String>,
    },
    #[error("no node named `{name}`")]
    UnknownNode {
        name: String,
        /// Up to 12 host names to suggest.
        known: Vec<String>,
    },
    /// The user typed `nodes`, which names the history of node changes, where a stack or service is needed.
    #[error("`nodes` is not a stack or service")]
    Nodes,
    /// The name matches several groups, members, services or nodes.
    #[error("`{name}` is ambiguous: {}", found.join(", "))]
    Ambiguous {
        name: String,
        /// An unambiguous name for each of the matches.
        found: Vec<String>,
    },
}

impl NameMatchError {
    pub fn hint(&self) -> String {
        match self {
            Self::Unknown { nearest: Some(name), .. } => format!("did you mean `{name}`?"),
            Self::Unknown { known, .. } if known.is_empty() => String::new(),
            Self::Unknown { known, .. } | Self::UnknownNode { known, .. } => {
                format!("choose one of: {}", crate::text::join_names(known, 12))
            }
            Self::Nodes => format!("{} lists the nodes, and {} shows their usage", Command::Nodes, Command::Top),
            Self::Ambiguous { .. } => "use one of the full names".into(),
        }
    }
}

/// Resolves a group from its exact name, or from `kind/name`. A group that exists only in the journal is found too.
fn group(world: &World, name: &str) -> Result<GroupKey, NameMatchError> {
    if let Some(key) = GroupKey::parse(name) {
        let there = world.groups().any(|(group, _)| *group == key) || world.history(&key).newest().is_some();
        return if there { Ok(key) } else { Err(unknown(world, name)) };
    }
    let mut found: Vec<GroupKey> =
        world.groups().map(|(group, _)| group).filter(|group| group.name == name).cloned().collect();
    if found.is_empty() {
        let gone = [GroupKind::Database, GroupKind::Stack, GroupKind::Service]
            .map(|kind| GroupKey { kind, name: name.to_owned() });
        found.extend(gone.into_iter().filter(|key| world.history(key).newest().is_some()));
    }
    one(name, found, ToString::to_string).unwrap_or_else(|| Err(unknown(world, name)))
}

/// Resolves a group, `group/member`, or the name of a member or service.
///
/// Without an exact match, also accepts a name in another letter case, or at least the first six characters of a
/// service's id.
///
/// # Errors
/// Fails if the name matches nothing, or is ambiguous.
pub fn target(world: &World, name: &str) -> Result<(GroupKey, Scope), NameMatchError> {
    let (group, scope) = any_target(world, name)?;
    // In a stack, the short name is just another name for one service. A member of a database can be several services.
    if let (GroupKind::Stack, Scope::Member(member)) = (group.kind, &scope)
        && let Some(service) = world.members_named(&group, member).next()
    {
        return Ok((group, Scope::Service(service.name.clone())));
    }
    Ok((group, scope))
}

/// Makes a command accept the name `nodes`, which name lookups reject with `NameMatchError::Nodes`. Converts that error
/// into the special group under which the journal stores changes to nodes.
///
/// # Errors
///
/// Returns any other error unchanged.
pub fn or_nodes(error: NameMatchError) -> Result<(GroupKey, Scope), NameMatchError> {
    if error == NameMatchError::Nodes { Ok((GroupKey::nodes(), Scope::Group)) } else { Err(error) }
}

fn any_target(world: &World, name: &str) -> Result<(GroupKey, Scope), NameMatchError> {
    let exact = exact_target(world, name);
    if !matches!(exact, Err(NameMatchError::Unknown { .. })) {
        return exact;
    }
    let mut names = BTreeSet::new();
    for (key, _) in world.groups() {
        let mut add = |known: String| names.extend(Some(known).filter(|known| is_alike(known, name)));
        for prefix in [key.name.clone(), key.to_string()] {
            for own in world.members(key).flat_map(|service| [service.name.clone(), member_of(service)]) {
                add(format!("{prefix}/{own}"));
                add(own);
            }
            add(prefix);
        }
    }
    if let Some(spelled) = one(name, names.into_iter().collect(), String::clone) {
        return exact_target(world, &spelled?);
    }
    let found = one(name, world.services.values().filter(|service| has_id(service, name)).collect(), |service| {
        service.name.clone()
    });
    match (found, exact) {
        (Some(service), _) => service.map(|service| (GroupKey::of(service), Scope::Service(service.name.clone()))),
        (None, _) if name == GroupKey::nodes().name => Err(NameMatchError::Nodes),
        (None, Err(NameMatchError::Unknown { name, known, .. })) => {
            Err(NameMatchError::Unknown { nearest: nearest_name(world, &name), name, known })
        }
        (None, exact) => exact,
    }
}

fn is_alike(known: &str, typed: &str) -> bool {
    known.to_lowercase() == typed.to_lowercase()
}

/// True if `typed` is at least the first six characters of a service's id. A shorter prefix would sometimes match a
/// mistyped name.
fn has_id(service: &Service, typed: &str) -> bool {
    typed.len() >= 6 && service.id.starts_with(&typed.to_lowercase())
}

fn exact_target(world: &World, name: &str) -> Result<(GroupKey, Scope), NameMatchError> {
    match group(world, name) {
        Ok(key) => return Ok((key, Scope::Group)),
        Err(NameMatchError::Unknown { .. }) => {}
        Err(error) => return Err(error),
    }
    if let Some(service) =
        name.strip_prefix("service/").and_then(|name| world.services.values().find(|service| service.name == name))
    {
        return Ok((GroupKey::of(service), Scope::Service(service.name.clone())));
    }
    if let Some((left, member)) = name.rsplit_once('/')
        && let Ok(key) = group(world, left)
    {
        return scope(world, &key, member).map(|scope| (key, scope)).ok_or_else(|| unknown(world, name));
    }
    let groups: Vec<GroupKey> = world.groups().map(|(key, _)| key.clone()).collect();
    let found = groups.into_iter().filter_map(|key| exact_scope(world, &key, name).map(|scope| (key, scope)));
    one(name, found.collect(), |(key, _)| format!("{key}/{name}")).unwrap_or_else(|| Err(unknown(world, name)))
}

/// Resolves a host name, a node id or the beginning of a node id to the node's id.
///
/// # Errors
/// Fails if the name matches no node, or several nodes.
pub fn node(world: &World, name: &str) -> Result<NodeId, NameMatchError> {
    let ids = |fits: &dyn Fn(&Node) -> bool| -> Vec<NodeId> {
        world.nodes.values().filter(|node| fits(node)).map(|node| node.id.clone()).collect()
    };
    let mut found = ids(&|node| node.hostname == name || node.id == name);
    if found.is_empty() {
        found = ids(&|node| is_alike(&node.hostname, name));
    }
    if found.is_empty() && !name.is_empty() {
        found = ids(&|node| node.id.starts_with(name));
    }
    one(name, found, NodeId::to_string).unwrap_or_else(|| {
        let mut known: Vec<String> = world.nodes.values().map(|node| node.hostname.clone()).collect();
        known.sort();
        Err(NameMatchError::UnknownNode { name: name.to_owned(), known })
    })
}

/// Resolves a member or service within a group; `None` if the name is unknown or ambiguous. A service name takes
/// precedence over a member name.
pub fn scope(world: &World, group: &GroupKey, name: &str) -> Option<Scope> {
    exact_scope(world, group, name).or_else(|| {
        let names = world.members(group).flat_map(|service| [service.name.clone(), member_of(service)]);
        let mut alike: BTreeSet<String> = names.filter(|known| is_alike(known, name)).collect();
        if alike.is_empty() {
            alike = world
                .members(group)
                .filter(|service| has_id(service, name))
                .map(|service| service.name.clone())
                .collect();
        }
        exact_scope(world, group, alike.first().filter(|_| alike.len() == 1)?)
    })
}

fn exact_scope(world: &World, group: &GroupKey, name: &str) -> Option<Scope> {
    if world.members_named(group, name).any(|service| service.name == name) {
        return Some(Scope::Service(name.to_owned()));
    }
    world.members_named(group, name).next().map(|_| Scope::Member(name.to_owned()))
}

fn one<T>(name: &str, mut found: Vec<T>, text: impl Fn(&T) -> String) -> Option<Result<T, NameMatchError>> {
    match found.len() {
        0 => None,
        1 => found.pop().map(Ok),
        _ => Some(Err(NameMatchError::Ambiguous { name: name.to_owned(), found: found.iter().map(text).collect() })),
    }
}

fn unknown(world: &World, name: &str) -> NameMatchError {
    let mut known: Vec<String> = world.groups().map(|(key, _)| key.to_string()).collect();
    let near = name.rsplit('/').next().unwrap_or(name);
    if known.iter().any(|key| key.contains(near)) {
        known.retain(|key| key.contains(near));
    } else if world.services.values().any(|service| service.name.contains(near)) {
        known =
            world.services.values().map(|service| service.name.clone()).filter(|name| name.contains(near)).collect();
        known.sort();
    }
    NameMatchError::Unknown { name: name.to_owned(), known, nearest: None }
}

/// Finds the group or service that a mistyped name probably stands for. If `typed` has the form `group/name`, only that
/// group is searched.
///
/// Returns a service's full name, unless the match is a short name that several services share.
fn nearest_name(world: &World, typed: &str) -> Option<String> {
    let (within, typed) = typed.rsplit_once('/').map_or((None, typed), |(left, name)| (group(world, left).ok(), name));
    let mut meanings = BTreeMap::new();
    for service in
        world.services.values().filter(|service| within.as_ref().is_none_or(|key| GroupKey::of(service) == *key))
    {
        let member = member_of(service);
        meanings.entry(member.clone()).and_modify(|meant| *meant = member).or_insert_with(|| service.name.clone());
        meanings.insert(service.name.clone(), service.name.clone());
    }
    if within.is_none() {
        meanings.extend(world.groups().map(|(group, _)| (group.name.clone(), group.name.clone())));
    }
    let found = nearest(typed, meanings.keys().map(String::as_str))?;
    Some(meanings[found].clone())
}

/// Returns a hint for a name that matches no member or service of a group: either a similar name or a list of the
/// members.
pub fn suggest_member(world: &World, group: &GroupKey, typed: &str) -> String {
    let members: BTreeSet<String> = world.members(group).map(member_of).collect();
    let services = world.members(group).map(|service| service.name.as_str());
    match nearest(typed, members.iter().map(String::as_str).chain(services)) {
        Some(name) => format!("did you mean `{name}`?"),
        None => format!("choose one of: {}", first_names(&Vec::from_iter(members))),
    }
}

/// Resolves a name like [`target`], but also accepts the name of a change, such as `shop#3`, which selects its group.
/// For read-only commands.
///
/// # Errors
/// Fails if the name matches nothing, or is ambiguous.
pub fn subject(world: &World, name: &str) -> Result<(GroupKey, Scope), NameMatchError> {
    let change = find_change(world.histories(), name).ok().flatten().filter(|_| name.contains('#'));
    change.and_then(|entry| entry.ticket.group()).map_or_else(|| target(world, name), |group| Ok((group, Scope::Group)))
}

#[cfg(test)]
mod tests {
    use super::{node as node_id, *};
    use crate::sample;
    use crate::world::Observation;

    fn world() -> World {
        let mut world = World::default();
        let mut services = Vec::new();
        for (name, database, stack) in
            [("pg-a", "shop", ""), ("shop_web", "", "shop"), ("other_web", "", "other"), ("cron", "", "")]
        {
            let mut service = sample::service(name, "r/a:1");
            for (key, value) in [("pgedge.database.id", database), ("com.docker.stack.namespace", stack)] {
                if !value.is_empty() {
                    service.labels.insert(key.into(), value.into());
                }
            }
            services.push(service);
        }
        world.apply(Observation::Services(services), sample::NOW);
        world
    }

    #[test]
    fn nodes_by_name_and_by_id() {
        let mut world = World::default();
        let node = |id: &str, hostname: &str| Node { id: id.into(), hostname: hostname.into(), ..sample::node("x") };
        let nodes = vec![node("abc1", "one"), node("abd2", "two"), node("xyz3", "two")];
        world.apply(Observation::Nodes(nodes), sample::NOW);
        for (name, wanted) in [("one", "abc1"), ("abd2", "abd2"), ("xy", "xyz3")] {
            assert_eq!(node_id(&world, name).unwrap(), wanted);
        }
        assert!(
            matches!(node_id(&world, "two"), Err(NameMatchError::Ambiguous { found, .. }) if found == ["abd2", "xyz3"])
        );
        assert!(matches!(node_id(&world, "ab"), Err(NameMatchError::Ambiguous { .. })));
        assert!(matches!(node_id(&world, ""), Err(NameMatchError::UnknownNode { known, .. }) if known.len() == 3));
    }

    #[test]
    fn names() {
        let world = world();
        assert_eq!(group(&world, "stack/shop").unwrap().to_string(), "stack/shop");
        assert_eq!(group(&world, "cron").unwrap().to_string(), "service/cron");
        assert!(
            matches!(group(&world, "shop"), Err(NameMatchError::Ambiguous { found, .. }) if found == ["database/shop", "stack/shop"])
        );
        assert!(
            matches!(group(&world, "sho"), Err(NameMatchError::Unknown { known, .. }) if known == ["database/shop", "stack/shop"])
        );
        assert_eq!(target(&world, "op_web").unwrap_err().hint(), "did you mean `shop_web`?");
        for (typed, meant) in [("stack/shop/webb", "shop_web"), ("other/webb", "other_web"), ("webb", "web")] {
            assert_eq!(target(&world, typed).unwrap_err().hint(), format!("did you mean `{meant}`?"));
        }
        assert_eq!(target(&World::default(), "shop").unwrap_err().hint(), "");
        assert_eq!(target(&world, "nodes"), Err(NameMatchError::Nodes));
        assert_eq!(target(&world, "nodes").or_else(or_nodes).unwrap().0, GroupKey::nodes());
        assert_eq!(target(&world, "shop_web").unwrap().1, Scope::Service("shop_web".into()));
        assert_eq!(target(&world, "stack/shop/web").unwrap().1, Scope::Service("shop_web".into()));
        assert!(
            matches!(target(&world, "web"), Err(NameMatchError::Ambiguous { found, .. }) if found == ["stack/other/web", "stack/shop/web"])
        );
    }
}
