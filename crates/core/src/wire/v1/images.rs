//! The output of `pinnace outdated`, and of the lists of images and tags.

use serde::Serialize;

use crate::reference::Digest;
use crate::report::needed_images::NeededImage;
use crate::report::updates::{Level, Outdated};
use crate::swarm::GroupKey;
use crate::time::Time;

/// The output of `pinnace outdated --json`.
#[derive(Clone, Debug, Serialize)]
pub struct OutdatedOutput<'a> {
    pub cluster: &'a str,
    pub services: Vec<OutdatedEntry<'a>>,
}

/// What is newer than the image of a service.
#[derive(Clone, Debug, Serialize)]
pub struct OutdatedEntry<'a> {
    pub name: &'a str,
    pub group: Option<GroupKey>,
    pub image: &'a str,
    /// Whether its tag names another image now; null if that is not known.
    pub moved: Option<bool>,
    pub patch: Option<&'a str>,
    pub minor: Option<&'a str>,
    pub major: Option<&'a str>,
    pub offers: Vec<OfferEntry<'a>>,
    /// Why newer versions are not known.
    pub unknown: Option<&'a str>,
    pub notes: Vec<&'a String>,
    pub built: Option<Time>,
    pub commit: Option<&'a str>,
    pub base_outdated: Option<bool>,
}

/// A newer image.
#[derive(Clone, Debug, Serialize)]
pub struct OfferEntry<'a> {
    pub level: Level,
    /// The versions behind a moving tag, as far as they are known.
    pub versions: Option<&'a crate::plan::TagVersions>,
    pub image: &'a str,
    pub built: Option<Time>,
    pub commit: Option<&'a str>,
    pub changes_data: bool,
}

/// The tags of a repository.
#[derive(Clone, Debug, Serialize)]
pub struct TagsOutput<'a> {
    pub repository: &'a str,
    pub tags: Vec<TagEntry<'a>>,
    pub is_complete: bool,
}

/// An image of a repository.
#[derive(Clone, Debug, Serialize)]
pub struct TagEntry<'a> {
    pub tag: &'a str,
    pub created: Option<Time>,
    pub digest: Option<&'a Digest>,
    /// Its other tags.
    pub also: &'a [String],
}

/// The images that a clean-up has to spare.
#[derive(Clone, Debug, Serialize)]
pub struct KeepOutput<'a> {
    pub images: Vec<KeptImage<'a>>,
    pub is_complete: bool,
}

/// One of those.
#[derive(Clone, Debug, Serialize)]
pub struct KeptImage<'a> {
    pub image: &'a str,
    #[serde(flatten)]
    pub need: &'a NeededImage,
}

/// The plan of `pinnace prune`, and what became of it.
#[derive(Clone, Debug, Serialize)]
pub struct PruneOutput<'a> {
    pub cluster: &'a str,
    pub nodes: &'a [PrunedNode],
}

/// The old images of one node.
#[derive(Clone, Debug, Serialize)]
pub struct PrunedNode {
    pub node: String,
    /// Why its images were not read.
    pub unreached: Option<String>,
    pub images: Vec<PrunedImage>,
}

/// An old image, and whether it is gone.
#[derive(Clone, Debug, Serialize)]
pub struct PrunedImage {
    #[serde(flatten)]
    pub image: crate::report::old_images::NodeImage,
    pub is_removed: bool,
    /// Why the engine did not remove it.
    pub error: Option<String>,
}

impl<'a> OutdatedEntry<'a> {
    pub fn new(row: &'a Outdated, group: Option<GroupKey>) -> Self {
        let tag = |level| row.offer(level).map(|offer| offer.tag.as_str());
        let offers = row.offers.iter().map(|offer| OfferEntry {
            level: offer.level,
            versions: offer.versions.as_ref(),
            image: &offer.image,
            built: offer.built,
            commit: offer.commit.as_deref(),
            changes_data: offer.changes_data,
        });
        Self {
            name: &row.name,
            group,
            image: &row.image,
            moved: row.moved,
            patch: tag(Level::Patch),
            minor: tag(Level::Minor),
            major: tag(Level::Major),
            offers: offers.collect(),
            unknown: row.why_no_versions(),
            notes: row.notes.iter().chain(&row.offer_notes).collect(),
            built: row.built,
            commit: row.commit.as_deref(),
            base_outdated: row.base_is_old,
        }
    }
}
