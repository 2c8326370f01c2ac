//! The version that a moving tag such as `latest` stands for. It comes from a version tag with the same digest, or from the image.

use std::ops::Range;

use crate::image::registry::{FactQuery, Facts};
use crate::reference::product::{Product, VERSION_LABEL};
use crate::reference::release::Release;
use crate::reference::tag::TagScheme;
use crate::reference::{Digest, ImageRef};
use crate::text::clean;

/// The version tags that are usually compared, and how many at a time. Each costs a HEAD request, which does not count as a pull.
const USUAL: usize = 24;
const AT_ONCE: usize = 8;
/// A refresh compares this many before it takes a build whose predecessor has no known version.
const MOST: usize = 200;
const LONGEST_VERSION: usize = 64;

/// Returns the version of the build with this digest.
pub(crate) fn version_of(moving: &ImageRef, digest: &Digest, facts: &Facts) -> Option<String> {
    let own = Release::parse(moving.tag_or_latest()).map(|release| release.version);
    let precision = |text: &str| {
        let release = Release::parse(text).filter(|_| text != moving.tag_or_latest())?;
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

/// The tags of a repository that may name the same builds as a moving tag.
#[derive(Clone, Debug)]
pub(crate) struct VersionTags {
    moving: ImageRef,
    /// The likeliest first.
    tags: Vec<String>,
}

impl VersionTags {
    pub(crate) fn of(moving: &ImageRef, tags: &[String]) -> Self {
        let own = moving.tag_or_latest();
        let line = Release::parse(own).map(|release| release.version);
        let mut found = Vec::new();
        for tag in tags.iter().filter(|tag| *tag != own) {
            let Some(release) = Release::parse(tag).filter(Release::is_final) else { continue };
            if line.as_ref().is_none_or(|line| release.version.has_prefix(line)) {
                let shared = release.variant.iter().filter(|word| own.split('-').any(|own| own == *word)).count();
                let likeness = (shared, shared == release.variant.len(), release.scheme != TagScheme::Date);
                found.push((likeness, release.shape().1, tag));
            }
        }
        found.sort_by(|one, other| other.cmp(one));
        // `1.31` says less than the `1.31.2` before it.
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

    /// Returns the next few queries for the likeliest tags.
    pub(crate) fn queries(&self, facts: &Facts) -> Vec<FactQuery> {
        self.unread(0..USUAL, facts).take(AT_ONCE).collect()
    }

    /// Returns the queries for the older tags.
    pub(crate) fn further_queries(&self, facts: &Facts) -> Vec<FactQuery> {
        self.unread(USUAL..MOST, facts).take(MOST / 2).collect()
    }
}
