//! Finds the version behind a moving tag such as `latest`.
//!
//! The version comes from a version tag with the same digest, or else from the image's own metadata.

use std::ops::Range;

use crate::image::registry::{FactQuery, Facts};
use crate::reference::product::{Product, VERSION_LABEL};
use crate::reference::release::ReleaseTag;
use crate::reference::tag::TagScheme;
use crate::reference::{Digest, ImageRef};
use crate::text::clean;

/// How many version tags are usually compared with a moving tag, `AT_ONCE` at a time. Each tag costs a HEAD request,
/// which does not count as a pull.
const USUAL: usize = 24;
const AT_ONCE: usize = 8;
/// The maximum number of version tags to compare with a moving tag. `pinnace refresh` goes this far before it replaces
/// a build whose version is unknown.
const MOST: usize = 200;
const LONGEST_VERSION: usize = 64;

/// Returns the version of the build that has `digest`, such as `1.31.2` for the moving tag `latest`. The most precise
/// version tag with the same digest is preferred to the image's own metadata.
pub(crate) fn version_of(moving: &ImageRef, digest: &Digest, facts: &Facts) -> Option<String> {
    let own = ReleaseTag::parse(moving.tag_or_latest()).map(|release| release.version);
    let precision = |text: &str| {
        let release = ReleaseTag::parse(text).filter(|_| text != moving.tag_or_latest())?;
        let is_of_line = own.as_ref().is_none_or(|line| release.version.has_prefix(line));
        is_of_line.then(|| (release.scheme != TagScheme::Date, release.version.numbers().len()))
    };
    let tagged = facts.tags_of_digest(moving.repository(), digest).filter_map(|tag| Some((precision(tag)?, tag)));
    let tagged = tagged.max_by_key(|(precision, tag)| (*precision, std::cmp::Reverse(tag.len())));
    tagged
        .map(|(_, tag)| tag.to_owned())
        .or_else(|| stated_version(moving, digest, facts).filter(|text| precision(text).is_some()))
}

/// Reads the version from an image's annotations, labels or environment variables.
fn stated_version(moving: &ImageRef, digest: &Digest, facts: &Facts) -> Option<String> {
    let about = facts.image_info(&moving.by_digest(digest)).known()?;
    let configured = Product::of_image(moving).and_then(|product| product.configured_version(&about.config.versions));
    // Ubuntu labels its images with its name and version, and every image built on Ubuntu inherits both.
    let is_inherited = !about.annotations.contains_key(VERSION_LABEL)
        && about.note("org.opencontainers.image.ref.name") == Some("ubuntu")
        && moving.name() != "ubuntu"
        && about.note(VERSION_LABEL).is_some_and(|version| version.ends_with(".04") || version.ends_with(".10"));
    let labelled = about.note(VERSION_LABEL).filter(|version| !is_inherited && version.len() <= LONGEST_VERSION);
    configured.map(|version| version.to_string()).or(labelled.map(|version| clean(version.trim())))
}

/// The version tags of a repository that may point to the same builds as a moving tag.
#[derive(Clone, Debug)]
pub(crate) struct VersionTags {
    moving: ImageRef,
    /// The tags to compare with the moving tag, the most likely match first.
    tags: Vec<String>,
}

impl VersionTags {
    pub(crate) fn of(moving: &ImageRef, tags: &[String]) -> Self {
        let own = moving.tag_or_latest();
        let line = ReleaseTag::parse(own).map(|release| release.version);
        let mut found = Vec::new();
        for tag in tags.iter().filter(|tag| *tag != own) {
            let Some(release) = ReleaseTag::parse(tag).filter(ReleaseTag::is_final) else { continue };
            if line.as_ref().is_none_or(|line| release.version.has_prefix(line)) {
                let shared = release.variant.iter().filter(|word| own.split('-').any(|own| own == *word)).count();
                let likeness = (shared, shared == release.variant.len(), release.scheme != TagScheme::Date);
                found.push((likeness, release.shape().1, tag));
            }
        }
        found.sort_by(|one, other| other.cmp(one));
        // Drop a tag such as `1.31` that follows a more precise tag such as `1.31.2`.
        found.dedup_by(|(_, next, _), (_, kept, _)| {
            next.version != kept.version && kept.version.starts_with(&next.version)
        });
        Self { moving: moving.clone(), tags: found.into_iter().take(MOST).map(|(.., tag)| tag.clone()).collect() }
    }

    fn reference(&self, tag: &str) -> String {
        format!("{}:{tag}", self.moving.repository())
    }

    fn unread(&self, places: Range<usize>, facts: &Facts) -> impl Iterator<Item = FactQuery> {
        let tags = self.tags.iter().take(places.end).skip(places.start).map(|tag| self.reference(tag));
        tags.filter(|text| !facts.head(text).answered()).map(FactQuery::Digest)
    }

    /// Returns the next batch of digest queries for the tags that are most likely to match the moving tag.
    pub(crate) fn queries(&self, facts: &Facts) -> Vec<FactQuery> {
        self.unread(0..USUAL, facts).take(AT_ONCE).collect()
    }

    /// Returns the next batch of digest queries for the older tags, which `queries` leaves out.
    pub(crate) fn further_queries(&self, facts: &Facts) -> Vec<FactQuery> {
        self.unread(USUAL..MOST, facts).take(MOST / 2).collect()
    }
}
