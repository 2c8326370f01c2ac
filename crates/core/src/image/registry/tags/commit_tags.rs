//! The tags of a repository that have no order of their own. A registry lists no dates, so each has to be read.

use std::collections::BTreeSet;

use crate::image::registry::{Build, FactQuery, Facts};
use crate::reference::ImageRef;
use crate::reference::commit::{CommitForm, commit_in, names_version};

/// The number of dates in a sample, beside those of what ran and what is in sight.
const SAMPLE: usize = 30;
/// The most dates of a repository that are read unasked. The cache on disk holds not many more.
const UNASKED: usize = 1000;

/// How many dates are read, where the registry does not say that it counts pulls.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum DateReach {
    None,
    Sample,
    /// All that cost nothing.
    #[default]
    Usual,
    All,
}

/// How many of the builds have a known place.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Coverage {
    pub read: usize,
    pub listed: usize,
}

impl Coverage {
    pub fn describe(self) -> String {
        format!("newest of {} read", self.read)
    }
}

/// The commit tags that matter to a service, as references. New ones come first, and then the last listed: some
/// registries list in the order of pushes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CommitTags {
    repository: String,
    references: Vec<String>,
    /// The form of the tag that runs, if that is one of them.
    pub(crate) form: Option<CommitForm>,
}

impl CommitTags {
    /// Takes those of the form that runs; all for a moving name, and none for a version.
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

    /// Returns the queries for their dates that are not answered.
    pub fn queries(&self, reach: DateReach, facts: &Facts) -> BTreeSet<FactQuery> {
        let most = match reach {
            DateReach::None => 0,
            DateReach::Sample => SAMPLE,
            // A mirror hides that each counts as a pull, of which an anonymous address has 100.
            DateReach::Usual if ImageRef::parse(&self.repository).is_ok_and(|image| image.host == "docker.io") => {
                SAMPLE
            }
            DateReach::Usual => UNASKED,
            DateReach::All => usize::MAX,
        };
        Build::queries(self.references.iter().take(most).map(String::as_str), facts)
    }

    /// Returns the cheapest query whose answer says whether the registry counts pulls, unless that is known.
    pub(crate) fn probe(&self, facts: &Facts) -> Option<FactQuery> {
        let first = self.references.first().filter(|text| !facts.head(text).answered())?;
        let is_known = facts.has_heard(&ImageRef::parse(first).ok()?.host) || facts.is_listed_locally(&self.repository);
        (!is_known).then(|| FactQuery::Digest(first.clone()))
    }

    /// Returns the tags whose builds were read, the newest first.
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

    /// Returns how many of them were read; `None` if that are all. A tag whose image is damaged has no date to wait for.
    pub fn coverage(&self, facts: &Facts) -> Option<Coverage> {
        let (read, listed) = (self.read(facts).len(), self.references.len());
        let is_damaged = |text: &&String| facts.date(text).failed().is_some_and(|why| !why.may_pass());
        (read < listed && read + self.references.iter().filter(is_damaged).count() < listed)
            .then_some(Coverage { read, listed })
    }
}

fn is_kin(form: Option<&CommitForm>, tag: &str) -> bool {
    form.map_or_else(|| is_commit_tag(tag), |form| form.fits(tag))
}

pub fn is_commit_tag(tag: &str) -> bool {
    commit_in(tag).is_some() && !names_version(tag)
}
