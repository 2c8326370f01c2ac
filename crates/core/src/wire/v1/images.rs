//! The `--json` output of `pinnace outdated`, `keep`, `prune` and `inspect --tags`.

use schemars::JsonSchema;
use serde::Serialize;

use crate::reference::Digest;
use crate::report::needed_images::NeededImage;
use crate::report::updates::{Level, Outdated};
use crate::swarm::GroupKey;
use crate::time::Time;

/// The output of `pinnace outdated --json`.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct OutdatedOutput<'a> {
    pub cluster: &'a str,
    pub services: Vec<OutdatedEntry<'a>>,
}

/// The updates that are available for one service's image.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct OutdatedEntry<'a> {
    pub name: &'a str,
    pub group: Option<GroupKey>,
    pub image: &'a str,
    /// True if the registry has a new digest for the image's tag. `null` if unknown.
    pub moved: Option<bool>,
    pub patch: Option<&'a str>,
    pub minor: Option<&'a str>,
    pub major: Option<&'a str>,
    pub offers: Vec<OfferEntry<'a>>,
    /// The reason why pinnace could not determine whether newer versions exist.
    pub unknown: Option<&'a str>,
    pub notes: Vec<&'a String>,
    pub built: Option<Time>,
    pub commit: Option<&'a str>,
    pub base_outdated: Option<bool>,
}

/// A newer image that a service can be updated to.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct OfferEntry<'a> {
    pub level: Level,
    /// For a moving tag, the old and new versions behind the tag, if known.
    pub versions: Option<&'a crate::plan::TagVersions>,
    pub image: &'a str,
    pub built: Option<Time>,
    pub commit: Option<&'a str>,
    pub changes_data: bool,
}

/// The output of `pinnace inspect REPO --tags --json`.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct TagsOutput<'a> {
    pub repository: &'a str,
    pub tags: Vec<TagEntry<'a>>,
    pub is_complete: bool,
}

/// One image in [`TagsOutput`], with all tags that point to the image.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct TagEntry<'a> {
    pub tag: &'a str,
    pub created: Option<Time>,
    pub digest: Option<&'a Digest>,
    /// The other tags that point to the same image.
    pub also: &'a [String],
}

/// The output of `pinnace keep --json`: the images that a cleanup must not delete.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct KeepOutput<'a> {
    pub images: Vec<KeptImage<'a>>,
    pub is_complete: bool,
}

/// An image that a cleanup must not delete, with the reasons why the image is needed.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct KeptImage<'a> {
    pub image: &'a str,
    #[serde(flatten)]
    pub need: &'a NeededImage,
}

/// The output of `pinnace prune --json`: the old images on each node, and whether they were removed.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct PruneOutput<'a> {
    pub cluster: &'a str,
    pub nodes: &'a [PrunedNode],
}

/// The old images that `pinnace prune` found on one node.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct PrunedNode {
    pub node: String,
    /// The reason why the node's images could not be listed.
    pub unreached: Option<String>,
    pub images: Vec<PrunedImage>,
    /// The ids of the unused images that stay because they have no name, and nothing shows where they came from.
    pub nameless: Vec<String>,
}

/// An old image on a node, and whether `pinnace prune` removed the image.
#[derive(Clone, Debug, Serialize, JsonSchema)]
pub struct PrunedImage {
    #[serde(flatten)]
    pub image: crate::report::old_images::NodeImage,
    pub is_removed: bool,
    /// The reason why the Docker Engine did not remove the image.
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
