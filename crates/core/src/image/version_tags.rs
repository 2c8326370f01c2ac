//! Finds the version behind a moving tag such as `latest`.
//!
//! The version comes from a version tag with the same digest, or else from the image's own metadata.

use std::ops::Range;

use crate::image::registry::{FactQuery, Facts, ImageInfo};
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

/// The label in which images from before the OCI's annotations state their version, as OpenSearch still does.
const SCHEMA_VERSION_LABEL: &str = "org.label-schema.version";
const TITLE_LABEL: &str = "org.opencontainers.image.title";

/// What is known about the version of one build of a moving tag.
pub(crate) struct VersionClues<'a> {
    /// The version from a tag with the same digest, or from a known product's environment variable.
    pub certain: Option<String>,
    /// The version in the image's labels, which the image may have inherited from its base.
    label: Option<&'a str>,
    /// Whether the title in the image's labels fits the repository's name. `None` without a title.
    has_own_title: Option<bool>,
}

/// The versions of the old and the new build of a moving tag.
pub(crate) struct ComparedVersions {
    pub versions: [Option<String>; 2],
    /// True if the versions may be those of a base image. They are then a reason for caution, but prove nothing.
    pub is_doubtful: bool,
}

impl<'a> VersionClues<'a> {
    /// Collects the clues to the version of the build that has `digest`, such as `1.31.2` for the moving tag `latest`.
    pub(crate) fn of(moving: &ImageRef, digest: &Digest, facts: &'a Facts) -> Self {
        let own = ReleaseTag::parse(moving.tag_or_latest()).map(|release| release.version);
        let precision = |text: &str| {
            let release = ReleaseTag::parse(text).filter(|_| text != moving.tag_or_latest())?;
            let is_of_line = own.as_ref().is_none_or(|line| release.version.has_prefix(line));
            is_of_line.then(|| (release.scheme != TagScheme::Date, release.version.numbers().len()))
        };
        let tagged = facts.tags_of_digest(moving.repository(), digest).filter_map(|tag| Some((precision(tag)?, tag)));
        let tagged = tagged.max_by_key(|(precision, tag)| (*precision, std::cmp::Reverse(tag.len())));

        let about = facts.image_info(&moving.by_digest(digest)).known();
        let configured = || Some(Product::of_image(moving)?.configured_version(&about?.config.versions)?.to_string());
        let letters = |text: &str| text.to_lowercase().replace(|letter: char| !letter.is_alphanumeric(), "");
        let is_own = |title: &str| {
            letters(&moving.path).contains(&letters(title)) || letters(title).contains(&letters(moving.name()))
        };
        Self {
            certain: tagged
                .map(|(_, tag)| tag.to_owned())
                .or_else(|| configured().filter(|text| precision(text).is_some())),
            label: about.and_then(|about| labelled_version(moving, about)).filter(|text| precision(text).is_some()),
            has_own_title: about.and_then(|about| about.note(TITLE_LABEL)).map(is_own),
        }
    }

    /// Whether the label states the same version as a better source. `None` unless both are known.
    fn confirms_label(&self) -> Option<bool> {
        let [certain, label] = [self.certain.as_deref()?, self.label?].map(ReleaseTag::parse);
        Some(certain?.version.compare(&label?.version).is_eq())
    }

    /// Returns the versions of two builds. A label is never compared with a tag, because the two may count different
    /// things, unless one of the builds shows that they agree.
    pub(crate) fn compare(builds: &[Self; 2]) -> ComparedVersions {
        let has_only_labels = builds.iter().all(|build| build.certain.is_none());
        let uses_labels = has_only_labels || builds.iter().any(|build| build.confirms_label() == Some(true));
        let version = |build: &Self| build.certain.clone().or(build.label.filter(|_| uses_labels).map(clean));
        // An inherited label comes with the base's title, or stays the same when the application changes.
        let is_own = builds[1].has_own_title.unwrap_or(builds[0].label != builds[1].label);
        ComparedVersions { versions: builds.each_ref().map(version), is_doubtful: has_only_labels && !is_own }
    }
}

/// Reads the version from an image's annotations or labels, unless the version is evidently that of the base image.
pub(crate) fn labelled_version<'a>(image: &ImageRef, about: &'a ImageInfo) -> Option<&'a str> {
    // Every image that is built on Ubuntu inherits a label such as `24.04`, and often nothing else that names Ubuntu.
    let is_of_ubuntu = |version: &str| {
        let is_release = matches!(version.split_once('.'), Some((year, "04" | "10")) if year.len() == 2);
        is_release && image.name() != "ubuntu" && !about.annotations.contains_key(VERSION_LABEL)
    };
    let mut stated = [VERSION_LABEL, SCHEMA_VERSION_LABEL].into_iter().filter_map(|key| Some(about.note(key)?.trim()));
    stated.find(|version| version.len() <= LONGEST_VERSION && !is_of_ubuntu(version))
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
