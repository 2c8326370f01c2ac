//! The images and versions in a database's spec.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::reference::image_at;
use crate::reference::tag::Version;
use crate::swarm::{SERVICE_ID, Service, is_postgres, member_of};
use crate::text::sanitize::clean;

/// The images and versions in a pgEdge database's spec, for the database, its db nodes and its supporting services.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ImageLayout {
    /// The database's image pin. If this is `None`, the control plane takes the image from its version manifest.
    pub image: Option<String>,
    pub postgres_version: String,
    pub spock_version: String,
    pub nodes: BTreeMap<String, NodeLayout>,
    /// The images of the supporting services, by their ids.
    pub services: BTreeMap<String, Option<String>>,
}

/// The image and version with which a db node overrides its database's values.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct NodeLayout {
    /// True if the db node has its own `orchestrator_opts`. These replace the database's options entirely, even if they
    /// name no image.
    pub has_options: bool,
    /// True if the db node's `orchestrator_opts` differ from the database's in more than the image.
    pub has_other_options: bool,
    pub image: Option<String>,
    pub postgres_version: Option<String>,
}

impl ImageLayout {
    /// Returns the image pin and the PostgreSQL version that apply to a db node, whether inherited or its own.
    pub(crate) fn of_node(&self, name: &str) -> (Option<&str>, &str) {
        let node = self.nodes.get(name);
        let image = node.filter(|node| node.has_options).map_or(&self.image, |node| &node.image);
        (image.as_deref(), node.and_then(|node| node.postgres_version.as_ref()).unwrap_or(&self.postgres_version))
    }

    /// Returns the image that the spec names for a service.
    pub fn pin(&self, service: &Service) -> Option<&str> {
        if is_postgres(service) {
            return self.of_node(&member_of(service)).0;
        }
        self.services.get(service.label(SERVICE_ID)?)?.as_deref()
    }

    /// Iterates over all images in the spec: those of db nodes, of supporting services and of the database.
    pub(super) fn images(&self) -> impl Iterator<Item = &str> {
        let of_nodes = self.nodes.values().map(|node| &node.image);
        of_nodes.chain(self.services.values()).chain([&self.image]).flatten().map(String::as_str)
    }

    /// True if both layouts give each db node and service the same image and version. Plain equality is too strict,
    /// because the control plane moves versions between the database and its db nodes.
    pub fn means_as(&self, other: &Self) -> bool {
        (&self.image, &self.services) == (&other.image, &other.services)
            && self.nodes.keys().eq(other.nodes.keys())
            && self.nodes.keys().all(|name| self.of_node(name) == other.of_node(name))
    }

    /// Sets the image pin and the version of one db node, with as few overrides as possible. An existing version
    /// override is never removed, because the control plane keeps the stored version if a request omits it.
    pub(crate) fn set_node(&mut self, name: &str, image: Option<&str>, version: &str) {
        let Some(node) = self.nodes.get_mut(name) else { return };
        node.has_options = node.has_other_options || image != self.image.as_deref();
        node.image = image.filter(|_| node.has_options).map(str::to_owned);
        if node.postgres_version.is_some() || version != self.postgres_version {
            node.postgres_version = Some(version.to_owned());
        }
    }

    /// Sets the database-wide image pin. If all db nodes have the same PostgreSQL version, that becomes the
    /// database-wide version. Each db node keeps its effective image and version, through an override where necessary.
    pub(crate) fn set_database(&mut self, image: Option<String>) {
        let before = self.clone();
        let mut versions = before.nodes.keys().map(|name| before.of_node(name).1);
        if let Some(version) = versions.next().filter(|first| versions.all(|other| other == *first)) {
            version.clone_into(&mut self.postgres_version);
        }
        self.image = image;
        for name in before.nodes.keys() {
            let (image, version) = before.of_node(name);
            self.set_node(name, image, version);
        }
    }

    /// Removes each db node's version override that equals the database's version. An override that `stored` already
    /// has stays, because the control plane cannot remove it.
    pub(crate) fn inherit_versions(&mut self, stored: &Self) {
        for (name, node) in &mut self.nodes {
            let is_stored = stored.nodes.get(name).is_some_and(|node| node.postgres_version.is_some());
            node.postgres_version.take_if(|version| !is_stored && *version == self.postgres_version);
        }
    }

    /// Returns the version override that holds a db node at an older version than the database. `None` if there is no
    /// such override, or if the db node has its own image pin.
    pub fn holding_version(&self, name: &str) -> Option<&str> {
        let own = self.nodes.get(name).filter(|node| node.image.is_none())?.postgres_version.as_deref()?;
        (Version::parse(own)? < Version::parse(&self.postgres_version)?).then_some(own)
    }

    /// Lists the db nodes that set their own PostgreSQL version, and whose version has changed since the `earlier`
    /// layout. If the database-wide version has changed, lists all db nodes that set their own.
    pub(crate) fn versions_since<'a>(&'a self, earlier: &Self) -> Vec<&'a String> {
        let is_upgraded = self.postgres_version != earlier.postgres_version;
        let is_news = |(name, node): &(&String, &NodeLayout)| {
            let before = earlier.nodes.get(*name).and_then(|node| node.postgres_version.as_ref());
            node.postgres_version.as_ref().is_some_and(|version| is_upgraded || Some(version) != before)
        };
        self.nodes.iter().filter(is_news).map(|(name, _)| name).collect()
    }

    /// Describes each change from this layout to `after`, such as `n1 image: the database's → 17.10@ab12`.
    pub(crate) fn differences(&self, after: &Self) -> Vec<String> {
        let changed = self.words().into_iter().zip(after.words()).filter(|(old, new)| old != new);
        let short = |value: &str| if value.contains('/') { image_at(value) } else { value.to_owned() };
        changed.map(|((what, old), (_, new))| clean(&format!("{what}: {} → {}", short(old), short(new)))).collect()
    }

    fn words(&self) -> Vec<(String, &str)> {
        let mut words = vec![
            ("database image".to_owned(), self.image.as_deref().unwrap_or("none")),
            ("database postgres_version".to_owned(), self.postgres_version.as_str()),
        ];
        for (name, node) in &self.nodes {
            let image = if node.has_options { node.image.as_deref().unwrap_or("none") } else { "the database's" };
            words.push((format!("{name} image"), image));
            words.push((
                format!("{name} postgres_version"),
                node.postgres_version.as_deref().unwrap_or("the database's"),
            ));
        }
        words.extend(
            self.services.iter().map(|(id, image)| (format!("{id} image"), image.as_deref().unwrap_or("none"))),
        );
        words
    }
}
