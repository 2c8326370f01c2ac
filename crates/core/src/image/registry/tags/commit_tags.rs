//! Orders commit tags, whose names say nothing about their age.
//!
//! A registry lists tags without dates, so the build time of each tag takes a separate lookup. This module decides how
//! many of those lookups to make.

use std::collections::BTreeSet;

use crate::image::registry::{Build, FactQuery, Facts};
use crate::reference::ImageRef;
use crate::reference::commit::{CommitForm, commit_in, names_version};

/// How many commit tags have their build time read when pinnace only samples a repository. Images that have run, and
/// images in visible rows, are read in addition.
const SAMPLE: usize = 30;
/// The maximum number of build times that are read by default for one repository. The cache on disk holds only slightly
/// more.
const UNASKED: usize = 1000;

/// How many commit tags to look up in a registry that reports no pull limit. A commit id has no order, so such tags can
/// only be sorted by reading each image's build time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum DateReach {
    None,
    Sample,
    /// Read up to 1,000 build times. For Docker Hub, read only a sample, because each lookup counts towards the pull
    /// limit even if a mirror does not report that limit.
    #[default]
    Usual,
    All,
}

/// How many commit tags a repository lists, and for how many of those tags the build metadata has been read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CommitTagCoverage {
    pub read: usize,
    pub listed: usize,
}

impl CommitTagCoverage {
    pub fn describe(self) -> String {
        format!("newest of {} read", self.read)
    }
}

/// The commit tags that are relevant to a service, as image references. Newly added tags come first. The rest are in
/// reverse order of the listing, because some registries list tags in the order of pushes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CommitTags {
    repository: String,
    references: Vec<String>,
    /// The form of the running tag, such as `sha-…`. `None` if the running tag is not a commit tag.
    pub(crate) form: Option<CommitForm>,
}

impl CommitTags {
    /// Selects the commit tags with the same form as the running tag. Selects all commit tags if the running tag is a
    /// name such as `latest`, and none if the running tag is a version.
    pub fn of(running: &ImageRef, listed: &[String], facts: &Facts) -> Self {
        let tag = running.tag_or_latest();
        let form = CommitForm::of(tag, listed);
        if facts.tag_pattern(running).is_some() || (form.is_none() && names_version(tag)) {
            return Self::default();
        }
        let repository = running.repository().to_owned();
        let added: BTreeSet<&String> = facts.tags(&repository).known().iter().flat_map(|tags| &tags.added).collect();
        let mut own: Vec<&String> =
            listed.iter().rev().filter(|name| is_kin(form.as_ref(), name) && !super::is_attachment(name)).collect();
        own.sort_by_key(|name| !added.contains(name));
        Self { references: own.into_iter().map(|name| format!("{repository}:{name}")).collect(), repository, form }
    }

    /// Returns the queries for the build times that are still unknown, up to the number that `reach` allows.
    pub fn queries(&self, reach: DateReach, facts: &Facts) -> BTreeSet<FactQuery> {
        let most = match reach {
            DateReach::None => 0,
            DateReach::Sample => SAMPLE,
            // A Docker Hub mirror hides that each lookup counts as a pull, and an anonymous address has only 100 pulls.
            DateReach::Usual if ImageRef::parse(&self.repository).is_ok_and(|image| image.host == "docker.io") => {
                SAMPLE
            }
            DateReach::Usual => UNASKED,
            DateReach::All => usize::MAX,
        };
        Build::queries(self.references.iter().take(most).map(String::as_str), facts)
    }

    /// Returns a digest query for the first tag, as the cheapest way to learn whether the registry limits pulls.
    /// Returns `None` if no such query is needed, for example because the registry has already answered.
    pub(crate) fn probe(&self, facts: &Facts) -> Option<FactQuery> {
        let first = self.references.first().filter(|text| !facts.head(text).answered())?;
        let is_known = facts.has_heard(&ImageRef::parse(first).ok()?.host) || facts.is_listed_locally(&self.repository);
        (!is_known).then(|| FactQuery::Digest(first.clone()))
    }

    /// Returns the commit tags whose builds have been read, newest first.
    pub(crate) fn read<'a>(&self, facts: &'a Facts) -> Vec<(&'a str, Build)> {
        let mut found = Vec::new();
        for reference in facts.dated_in(&self.repository) {
            let tag = &reference[self.repository.len() + 1..];
            if is_kin(self.form.as_ref(), tag) {
                found.extend(Build::of(reference, facts).map(|build| (tag, build)));
            }
        }
        found.sort_by_key(|(_, build)| std::cmp::Reverse(build.time));
        found
    }

    /// Counts the commit tags whose build metadata has been read. Returns `None` if nothing is left to read. A tag
    /// whose image is damaged is not left to read, because its build time will never arrive.
    pub fn coverage(&self, facts: &Facts) -> Option<CommitTagCoverage> {
        let (read, listed) = (self.read(facts).len(), self.references.len());
        // Without a pull, a failure says nothing about the image itself.
        let reads_images = !facts.tags(&self.repository).known().is_some_and(|tags| tags.retains_by_pulls);
        let is_damaged =
            |text: &&String| reads_images && facts.date(text).failed().is_some_and(|why| !why.may_succeed_later());
        (read < listed && read + self.references.iter().filter(is_damaged).count() < listed)
            .then_some(CommitTagCoverage { read, listed })
    }
}

fn is_kin(form: Option<&CommitForm>, tag: &str) -> bool {
    form.map_or_else(|| is_commit_tag(tag), |form| form.fits(tag))
}

pub fn is_commit_tag(tag: &str) -> bool {
    commit_in(tag).is_some() && !names_version(tag)
}
