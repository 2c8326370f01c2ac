//! Decides which images `pinnace prune` may remove from a node. If in doubt, an image is kept.
//!
//! Start at [`PruneRule::old_images`].

use std::collections::{BTreeMap, BTreeSet};

use schemars::JsonSchema;
use serde::Serialize;

use crate::history::unread;
use crate::image::registry::{FIRST_TIME, FactQuery};
use crate::journal::GroupHistory;
use crate::reference::ImageRef;
use crate::reference::tag::leading;
use crate::time::Time;
use crate::world::World;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, JsonSchema)]
pub struct NodeImage {
    pub id: String,
    /// The image's tags, followed by its `repository@digest` names. containerd's image store keeps no name for an image
    /// whose tag has moved; [`PruneRule::name_images`] finds one.
    pub names: Vec<String>,
    pub created: Time,
    /// The number of bytes that the image shares with no other image.
    pub size: u64,
    /// True if any container uses the image, even a stopped container.
    #[serde(skip)]
    pub is_in_use: bool,
}

impl NodeImage {
    fn references(&self) -> impl Iterator<Item = ImageRef> {
        self.names.iter().filter_map(|name| ImageRef::parse(name).ok())
    }
}

#[derive(Clone, Debug, Default)]
pub struct PruneRule {
    /// The repositories that services use, or are known to have used.
    repositories: BTreeSet<String>,
    /// The digests, ids and tags of the images that must be kept.
    spared: BTreeSet<String>,
    /// The repositories that the images in `spared` belong to.
    repositories_in_use: BTreeSet<String>,
    /// The digests and tags that any service is known to have used, each with its repository.
    earlier: BTreeMap<String, String>,
    /// For each repository, the highest version in the tag of a current spec.
    highest_versions: BTreeMap<String, Vec<u64>>,
}

/// Returns the key by which images are compared: the digest, or `repository:tag` if the reference has no digest.
fn identity(image: &ImageRef) -> String {
    let by_tag = || format!("{}:{}", image.canonical_repository(), image.tag_or_latest());
    image.digest.as_ref().map_or_else(by_tag, |digest| digest.as_str().to_owned())
}

/// Returns the numbers of the version in an image's tag. Empty if the tag has none.
fn version(image: &ImageRef) -> Vec<u64> {
    image.tag.as_deref().and_then(leading).map_or_default(|version| version.numbers().to_vec())
}

impl PruneRule {
    /// Returns the queries for the journal records of all changes. The records also name the repositories of services
    /// that have been removed.
    pub fn queries(world: &World) -> BTreeSet<FactQuery> {
        world.histories().flat_map(|history| unread(history, history.newest_first())).collect()
    }

    /// Builds the rule for which images may be removed, from the swarm's tasks and journal. The images in `kept`, which
    /// `pinnace keep` lists, are never removed.
    pub fn new<'a>(world: &'a World, kept: impl Iterator<Item = &'a str>) -> Self {
        let mut rule = Self::default();
        kept.for_each(|image| rule.spare(image));
        for service in world.services.values() {
            world.tasks(&service.id).iter().for_each(|task| rule.include(&task.image));
            if let Ok(image) = ImageRef::parse(service.image()) {
                let highest = rule.highest_versions.entry(image.canonical_repository()).or_default();
                *highest = version(&image).max(std::mem::take(highest));
            }
        }
        for entry in world.histories().flat_map(GroupHistory::newest_first) {
            for step in entry.record.iter().flat_map(|record| &record.plan.steps) {
                let Some(service) = step.service() else { continue };
                for image in [&service.from.image, &service.to.image] {
                    // An unfinished change may have pulled its image in advance.
                    if entry.ticket.labels.state.is_terminal() { rule.include(image) } else { rule.spare(image) }
                }
            }
        }
        rule
    }

    fn include(&mut self, image: &str) {
        if let Ok(image) = ImageRef::parse(image) {
            self.repositories.insert(image.canonical_repository());
            self.earlier.insert(identity(&image), image.repository().to_owned());
        }
    }

    fn spare(&mut self, image: &str) {
        self.include(image);
        self.spared.insert(image.to_owned());
        if let Ok(image) = ImageRef::parse(image) {
            self.repositories_in_use.insert(image.canonical_repository());
            self.spared.insert(identity(&image));
        }
    }

    fn is_spared(&self, image: &NodeImage) -> bool {
        self.spared.contains(&image.id) || image.references().any(|name| self.spared.contains(&identity(&name)))
    }

    /// Gives each nameless image the name `repository@digest`, if a task, the journal or another node knows its
    /// repository. In containerd's image store, an image's id is its digest in the registry.
    pub fn name_images(&self, images: &mut [&mut NodeImage]) {
        let mut repositories = self.earlier.clone();
        for name in images.iter().flat_map(|image| image.references()) {
            repositories.insert(identity(&name), name.repository().to_owned());
        }
        for image in images.iter_mut().filter(|image| image.names.is_empty()) {
            let name = repositories.get(&image.id).map(|repository| format!("{repository}@{}", image.id));
            image.names.extend(name);
        }
    }

    /// Selects the removable images from `own`, which lists the images on one node. The caller must still exclude
    /// images that were built on the node.
    pub fn old_images<'a>(&self, own: &'a [NodeImage], of_all_nodes: &[&NodeImage]) -> Vec<&'a NodeImage> {
        let mut newest_spared: BTreeMap<String, Time> = BTreeMap::new();
        for image in of_all_nodes.iter().filter(|image| self.is_spared(image)) {
            for name in image.references() {
                let newest = newest_spared.entry(name.canonical_repository()).or_insert(image.created);
                *newest = image.created.max(*newest);
            }
        }
        // An image that no service has used may have been pulled for the next deploy, unless it is known to be older
        // than the images in use. A reproducible build has no real date, and a patch may be newer than the next version.
        let is_outdated = |image: &NodeImage, name: &ImageRef| {
            let repository = name.canonical_repository();
            let is_earlier = |newest: &Time| (FIRST_TIME..*newest).contains(&image.created);
            let highest = self.highest_versions.get(&repository).filter(|highest| !highest.is_empty());
            let is_higher = highest.is_some_and(|highest| image.references().any(|name| version(&name) > *highest));
            !self.repositories_in_use.contains(&repository)
                || (newest_spared.get(&repository).is_some_and(is_earlier) && !is_higher)
                || (name.digest.is_some() && self.earlier.contains_key(&identity(name)))
        };
        let is_old = |image: &&NodeImage| {
            let ours = image.references().filter(|name| self.repositories.contains(&name.canonical_repository()));
            !image.is_in_use
                && !self.is_spared(image)
                && ours.count() == image.names.len()
                && image.references().any(|name| is_outdated(image, &name))
        };
        own.iter().filter(is_old).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_old_images_of_the_swarms_repositories_go() {
        let digest = |digit: &str| format!("sha256:{}", digit.repeat(64));
        let mut rule = PruneRule::default();
        for kept in [format!("redis@{}", digest("a")), "r.io/app:bare".to_owned(), digest("e")] {
            rule.spare(&kept);
        }
        rule.include(&format!("redis@{}", digest("f")));
        rule.include("r.io/removed:1");
        rule.highest_versions.insert(ImageRef::parse("redis").unwrap().canonical_repository(), vec![7]);
        let image = |names: &str, id: &str, created, is_in_use| NodeImage {
            id: digest(id),
            names: names.split_whitespace().map(|name| name.replace('#', &digest(id))).collect(),
            created: Time(FIRST_TIME.0 + created),
            size: 0,
            is_in_use,
        };
        let running = image("redis:7 redis@#", "a", 5, false);
        for (candidate, goes) in [
            (image("redis@#", "b", 4, false), true),
            (image("docker.io/library/redis:6@#", "b", 4, false), true),
            (image("redis@#", "b", 5, false), false),
            (image("redis@#", "b", -1, false), false),
            (image("redis:8 redis@#", "b", 4, false), false),
            (image("r.io/removed:2 r.io/removed@#", "b", 9, false), true),
            (image("redis@#", "f", 9, false), true),
            (image("r.io/app:1 r.io/app@#", "b", 1, false), false),
            (image("redis@#", "b", 4, true), false),
            (image("redis:8 redis@#", "b", 6, false), false),
            (image("redis@# mine:1", "b", 4, false), false),
            (image("nginx@#", "b", 4, false), false),
            (image("r.io/app:bare r.io/app@#", "b", 4, false), false),
            (image("redis:5", "e", 4, false), false),
            (image("", "b", 4, false), false),
        ] {
            // The service runs on another node.
            let own = [candidate.clone()];
            assert_eq!(
                rule.old_images(&own, &[&running, &candidate]),
                Vec::from_iter(goes.then_some(&candidate)),
                "{candidate:?}"
            );
        }
    }

    #[test]
    fn a_nameless_image_is_named_by_the_swarms_past_or_by_another_node() {
        let [of_task, of_node, unknown] = ["a", "b", "c"].map(|digit| format!("sha256:{}", digit.repeat(64)));
        let mut rule = PruneRule::default();
        rule.include(&format!("r.io/app:latest@{of_task}"));
        let mut images = [&of_task, &of_node, &unknown].map(|id| NodeImage { id: id.clone(), ..NodeImage::default() });
        let mut classic = NodeImage { names: vec![format!("r.io/web@{of_node}")], ..NodeImage::default() };
        rule.name_images(&mut images.iter_mut().chain([&mut classic]).collect::<Vec<_>>());
        let wanted = [format!("r.io/app@{of_task}"), format!("r.io/web@{of_node}"), String::new()];
        assert_eq!(images.map(|image| image.names.concat()), wanted);
    }
}
