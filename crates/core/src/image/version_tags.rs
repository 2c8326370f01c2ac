//! The versions that a moving tag such as `latest` stands for: the tags with a version that name the same digests.

use crate::image::registry::{FactQuery, Facts};
use crate::reference::release::Release;
use crate::reference::tag::TagScheme;
use crate::reference::{Digest, ImageRef};

/// The most tags that are asked for, and how many at a time. Each costs a HEAD, which is not counted as a pull.
const MOST: usize = 24;
const AT_ONCE: usize = 8;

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

    fn naming(&self, digest: &Digest, facts: &Facts) -> Option<&String> {
        self.tags.iter().find(|tag| facts.head(&self.reference(tag)).known() == Some(digest))
    }

    /// Returns the next queries, until both digests have a version.
    pub(crate) fn queries(&self, old: &Digest, new: &Digest, facts: &Facts) -> Vec<FactQuery> {
        if self.naming(old, facts).is_some() && self.naming(new, facts).is_some() {
            return Vec::new();
        }
        let open = self.tags.iter().map(|tag| self.reference(tag)).filter(|text| !facts.head(text).answered());
        open.take(AT_ONCE).map(FactQuery::Digest).collect()
    }

    pub(crate) fn describe(&self, old: &Digest, new: &Digest, facts: &Facts) -> Option<String> {
        let tag = self.moving.tag_or_latest();
        Some(match (self.naming(old, facts), self.naming(new, facts)) {
            (Some(old), Some(new)) => format!("`{tag}` moves from {old} to {new}"),
            (None, Some(new)) => format!("`{tag}` moves to {new}"),
            (Some(old), None) => format!("`{tag}` moves on from {old}"),
            (None, None) => return None,
        })
    }
}
