//! Sorts services into groups and members, by their labels.
//!
//! A *group* is a stack, a pgEdge database or a standalone service. Pins and changes belong to a group. A *member* is
//! one service of a group, except in a pgEdge database: there, all PostgreSQL instances of one db node form one member.
//! A *db node* is pgEdge's unit of replication, and is unrelated to a swarm node.

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use sha2::{Digest as _, Sha256};

use crate::swarm::Service;
use crate::text::hash::hex;

/// The label on each service of a pgEdge database; its value is the database's id.
pub const DATABASE: &str = "pgedge.database.id";
/// The label with the component of a pgEdge service: `postgres` or `service`.
pub const COMPONENT: &str = "pgedge.component";
/// The label that holds the name of a pgEdge instance's db node.
pub const DB_NODE: &str = "pgedge.node.name";
/// The label that holds the id of a pgEdge instance's host.
pub const HOST: &str = "pgedge.host.id";
/// The label on a supporting service of a pgEdge database. Its value is the service's id in the database's spec.
pub(crate) const SERVICE_ID: &str = "pgedge.service.id";
/// The label that `docker stack deploy` sets on a stack's services; its value is the stack's name.
pub const STACK: &str = "com.docker.stack.namespace";
/// The label in which `docker stack deploy` stores the image reference of the compose file.
pub(crate) const STACK_IMAGE: &str = "com.docker.stack.image";

/// The label with the role of a database instance, `primary` or `replica`. Only pinnace reads this label, and the
/// operator sets it.
pub const ROLE: &str = "pinnace.role";

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, strum::IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub enum GroupKind {
    /// The services with the same pgEdge database id.
    Database,
    /// The services of a stack that belong to no database.
    Stack,
    /// A single service that belongs to no database and no stack.
    Service,
    /// A pseudo-group for the swarm's nodes. It has no services, and gives all node changes one history.
    #[strum(serialize = "swarm")]
    Nodes,
}

impl GroupKind {
    /// Returns the prefix of a group's text form, such as `stack` in `stack/shop`.
    pub fn as_str(self) -> &'static str {
        self.into()
    }
}

/// The identity of a group; its text form is `database/ID`, `stack/NAME`, `service/NAME` or `swarm/nodes`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, derive_more::Display)]
#[display("{}/{name}", kind.as_str())]
pub struct GroupKey {
    pub kind: GroupKind,
    /// The database's id, or the stack's or service's name.
    pub name: String,
}

impl GroupKey {
    pub fn of(service: &Service) -> Self {
        let (kind, name) = match (service.label(DATABASE), service.label(STACK)) {
            (Some(id), _) if !id.is_empty() => (GroupKind::Database, id),
            (_, Some(stack)) if !stack.is_empty() => (GroupKind::Stack, stack),
            _ => (GroupKind::Service, service.name.as_str()),
        };
        Self { kind, name: name.to_owned() }
    }

    /// Returns the group that all node changes belong to. A swarm has only one such group, so two node changes never
    /// run at once.
    pub fn nodes() -> Self {
        Self { kind: GroupKind::Nodes, name: "nodes".to_owned() }
    }

    /// Parses `kind/name`; `None` for an unknown kind or an empty name.
    pub fn parse(text: &str) -> Option<Self> {
        let (word, name) = text.split_once('/')?;
        if word == GroupKind::Nodes.as_str() {
            return (name == "nodes").then(Self::nodes);
        }
        let kind = [GroupKind::Database, GroupKind::Stack, GroupKind::Service]
            .into_iter()
            .find(|kind| kind.as_str() == word)?;
        (!name.is_empty()).then(|| Self { kind, name: name.to_owned() })
    }

    /// Returns the group's name in the journal: the first 20 hexadecimal digits of the SHA-256 of `kind/name`.
    pub fn hash(&self) -> String {
        hex(&Sha256::digest(self.to_string().as_bytes()))[..20].to_owned()
    }
}

impl Serialize for GroupKey {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for GroupKey {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        Self::parse(&text).ok_or_else(|| {
            serde::de::Error::custom(format!("`{text}` is not of the form database/…, stack/… or service/…"))
        })
    }
}

/// Returns the name of the group member that a service belongs to.
///
/// A PostgreSQL instance of a pgEdge database belongs to its db node. Every other service is a member by itself. In a
/// stack, the name omits the stack's prefix, so `shop_api` gives `api`.
pub fn member_of(service: &Service) -> String {
    let own = || match service.label(STACK) {
        Some(stack) if service.label(DATABASE).is_none() => {
            service.name.strip_prefix(&format!("{stack}_")).unwrap_or(&service.name).to_owned()
        }
        _ => service.name.clone(),
    };
    if is_postgres(service) { service.label(DB_NODE).map_or_else(own, str::to_owned) } else { own() }
}

/// True if a service is a PostgreSQL instance of a pgEdge database. The database's pin applies to these services.
pub fn is_postgres(service: &Service) -> bool {
    service.label(DATABASE).is_some() && service.label(COMPONENT) == Some("postgres")
}
