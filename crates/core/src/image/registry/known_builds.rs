//! Finds the build behind an image reference in the facts, and creates the queries for builds that are still unknown.

use std::collections::{BTreeMap, BTreeSet};

use super::build::forget_shared_commits;
use super::{Build, Fact, FactQuery, Facts, LocalImage, LocalOrigin, LookupError};
use crate::reference::{ImageRef, without_digest};

impl Build {
    /// Returns the build that `reference` points to. `None` if the facts do not have the build yet.
    pub fn of(reference: &str, facts: &Facts) -> Option<Self> {
        let Some(digest) = facts.digest(reference) else {
            let local = || facts.local_build(reference).map(|local| &local.build);
            return facts.date(reference).known().or_else(local).cloned();
        };
        let whole = ImageRef::parse(reference).ok()?.by_digest(&digest);
        let read = [&whole, reference, without_digest(reference)]
            .into_iter()
            .filter_map(|text| facts.date(text).known())
            .find(|build| build.digest == digest);
        read.cloned().or_else(|| facts.image_info(&whole).known().map(|about| Self::stated_by(about)))
    }

    /// Returns the queries for the build details of those `references` that have not been looked up yet. All references
    /// must be in one repository. Returns no queries if the registry might count the lookups as pulls.
    pub fn queries<'a>(references: impl IntoIterator<Item = &'a str>, facts: &Facts) -> BTreeSet<FactQuery> {
        let mut references = references.into_iter().peekable();
        let Some(first) = references.peek().and_then(|text| ImageRef::parse(text).ok()) else { return BTreeSet::new() };
        let unread = references.filter(|text| !facts.date(text).answered() && Self::of(text, facts).is_none());
        let mut wants: BTreeSet<FactQuery> = if first.is_id() || facts.is_listed_locally(first.repository()) {
            unread.map(|text| FactQuery::Local(text.to_owned())).collect()
        } else if facts.has_free_lookups(&first.host) || facts.retains_by_pulls(&first) {
            let by_digest =
                |text: &str| ImageRef::parse(text).ok().and_then(|image| Some(image.by_digest(image.digest.as_ref()?)));
            unread.map(|text| FactQuery::Date(by_digest(text).unwrap_or_else(|| text.to_owned()))).collect()
        } else {
            BTreeSet::new()
        };
        wants.retain(|want| !super::is_answered(want, facts));
        wants
    }
}

/// Returns the known build of each reference. A commit that appears in several different builds is removed from those
/// builds, because the commit may come from a shared base image.
pub fn builds_without_shared_commits<'a>(
    references: impl IntoIterator<Item = &'a str>,
    facts: &Facts,
) -> BTreeMap<String, Build> {
    let mut builds: BTreeMap<String, Build> =
        references.into_iter().filter_map(|text| Some((text.to_owned(), Build::of(text, facts)?))).collect();
    forget_shared_commits(builds.values_mut().collect());
    builds
}

impl Facts {
    /// Returns the image with this name if the image was built on the connected Docker Engine. An image of unknown
    /// origin counts as built there if no registry has the name.
    pub(crate) fn local_build(&self, reference: &str) -> Option<&LocalImage> {
        self.local(reference).known()?.as_ref().filter(|local| match local.origin {
            LocalOrigin::Built => true,
            LocalOrigin::Unknown => self.is_in_no_registry(reference),
            LocalOrigin::Registry => false,
        })
    }

    /// True if the failed lookup of `reference` suggests that no registry has the image.
    ///
    /// For Docker Hub, a denied login or a connection failure counts too. Names without a registry are looked up there,
    /// and Docker Hub asks for a login for unknown names, or may not be reachable at all.
    fn is_in_no_registry(&self, reference: &str) -> bool {
        match self.image(reference).failed() {
            Some(LookupError::NotFound | LookupError::ImageId) => true,
            Some(LookupError::Denied | LookupError::NoCredentials | LookupError::Unreachable(_)) => {
                ImageRef::parse(reference).is_ok_and(|image| image.host == "docker.io")
            }
            _ => false,
        }
    }

    /// Returns the next query that [`Self::local_build`] depends on. The query may already have an answer.
    pub(crate) fn local_build_query(&self, reference: &str) -> FactQuery {
        match self.local(reference).known() {
            Some(Some(local)) if local.origin == LocalOrigin::Unknown => FactQuery::Image(reference.to_owned()),
            _ => FactQuery::Local(reference.to_owned()),
        }
    }

    /// True if the repository's tags were listed by the connected Docker Engine, because no registry has the
    /// repository.
    pub fn is_listed_locally(&self, repository: &str) -> bool {
        matches!(self.tags(repository), Fact::Known { via: super::FactSource::Engine, .. })
    }

    /// True if reading many images of this repository could make the registry delete the images that run. A list of
    /// such images must ask only for [`FactQuery::Date`], which needs no pull there.
    pub fn retains_by_pulls(&self, image: &ImageRef) -> bool {
        self.tags(image.repository()).known().is_some_and(|tags| tags.retains_by_pulls)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::image::registry::{Fact, FactSource, FactUpdate};
    use crate::reference::Digest;
    use crate::sample::NOW;

    #[test]
    fn the_date_of_a_tag_holds_for_the_digest_that_it_names() {
        let digest = |digit: &str| format!("sha256:{}", digit.repeat(64));
        let build = Build::new(Digest::parse(&digest("a")).unwrap(), Some(NOW), |_| None);
        let mut facts = Facts::default();
        facts.take(FactUpdate::Date(
            "r.example/app:1".into(),
            Fact::Known { value: build, at: NOW, via: FactSource::Registry },
        ));
        for (reference, is_known) in [
            ("r.example/app:1".to_owned(), true),
            (format!("r.example/app:1@{}", digest("a")), true),
            (format!("r.example/app:1@{}", digest("b")), false),
        ] {
            assert_eq!(Build::of(&reference, &facts).is_some(), is_known, "{reference}");
        }
    }
}
