//! The images and versions in a database's spec.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::reference::image_at;
use crate::reference::tag::Version;
use crate::swarm::{SERVICE_ID, Service, is_postgres, member_of};
use crate::text::sanitize::clean;

/// Where a spec names images and versions.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ImageLayout {
    /// The database's image; without one, the control plane's manifest decides.
    pub image: Option<String>,
    pub postgres_version: String,
    pub spock_version: String,
    pub nodes: BTreeMap<String, NodeLayout>,
    /// The images of the supporting services, by their ids.
    pub services: BTreeMap<String, Option<String>>,
}

/// The same for a db node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeLayout {
    /// Set if it has `orchestrator_opts`. They replace the database's entirely, also if they name no image.
    pub has_options: bool,
    /// Set if they differ from the database's in more than the image.
    pub has_other_options: bool,
    pub image: Option<String>,
    pub postgres_version: Option<String>,
}

impl ImageLayout {
    /// Returns the pin and the version that hold for a db node.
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

    /// Iterates over the images that it names, at any level.
    pub(super) fn images(&self) -> impl Iterator<Item = &str> {
        let of_nodes = self.nodes.values().map(|node| &node.image);
        of_nodes.chain(self.services.values()).chain([&self.image]).flatten().map(String::as_str)
    }

    /// Returns whether both give each db node and service the same. The control plane itself moves versions between the levels.
    pub fn means_as(&self, other: &Self) -> bool {
        (&self.image, &self.services) == (&other.image, &other.services)
            && self.nodes.keys().eq(other.nodes.keys())
            && self.nodes.keys().all(|name| self.of_node(name) == other.of_node(name))
    }

    /// Gives one db node a pin and a version, in the fewest words. A version that is left out would keep its stored value.
    pub(crate) fn set_node(&mut self, name: &str, image: Option<&str>, version: &str) {
        let Some(node) = self.nodes.get_mut(name) else { return };
        node.has_options = node.has_other_options || image != self.image.as_deref();
        node.image = image.filter(|_| node.has_options).map(str::to_owned);
        if node.postgres_version.is_some() || version != self.postgres_version {
            node.postgres_version = Some(version.to_owned());
        }
    }

    /// Sets the database's pin, and its version if all db nodes share one. Each db node keeps what it has.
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

    /// Takes its own version from each db node that has the database's, unless `stored` has one for it: that cannot be removed.
    pub(crate) fn inherit_versions(&mut self, stored: &Self) {
        for (name, node) in &mut self.nodes {
            let is_stored = stored.nodes.get(name).is_some_and(|node| node.postgres_version.is_some());
            node.postgres_version.take_if(|version| !is_stored && *version == self.postgres_version);
        }
    }

    /// Returns the version of a db node if that is older than the database's, and no pin of its own explains it.
    pub fn holding_version(&self, name: &str) -> Option<&str> {
        let own = self.nodes.get(name).filter(|node| node.image.is_none())?.postgres_version.as_deref()?;
        (Version::parse(own)? < Version::parse(&self.postgres_version)?).then_some(own)
    }

    /// Lists the db nodes that have a version of their own, if that or the database's is another than in an earlier layout.
    pub(crate) fn versions_since<'a>(&'a self, earlier: &Self) -> Vec<&'a String> {
        let is_upgraded = self.postgres_version != earlier.postgres_version;
        let is_news = |(name, node): &(&String, &NodeLayout)| {
            let before = earlier.nodes.get(*name).and_then(|node| node.postgres_version.as_ref());
            node.postgres_version.as_ref().is_some_and(|version| is_upgraded || Some(version) != before)
        };
        self.nodes.iter().filter(is_news).map(|(name, _)| name).collect()
    }

    /// Lists what is another in a later layout: `n1 image: the database's → 17.10@ab12`.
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
