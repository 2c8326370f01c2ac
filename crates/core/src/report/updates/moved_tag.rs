//! Offers a new digest for the tag that a service already uses.

use super::{Level, Obstacle, Offer, Outdated, Subject, SurveyedTags};
use crate::history::{compared_versions, tag_versions};
use crate::image::registry::{Build, Fact, FactQuery, LookupError, builds_without_shared_commits, is_answered};
use crate::image::version_tags::{ComparedVersions, VersionTags};
use crate::reference::Digest;
use crate::reference::product::release_lines::ReleaseLines;
use crate::reference::tag::{guess_mutability, leading};
use crate::world::exposure::Data;

impl Outdated {
    pub(super) fn note_moved(&mut self, subject: Subject<'_>) {
        let Subject { image, facts, .. } = subject;
        let (tag, text) = (image.tag_or_latest(), image.without_digest());
        let Some(running) = &image.digest else {
            return self
                .notes
                .push("not checked for a new build: the service was deployed without a digest".to_owned());
        };
        let is_part = |now: &Digest| {
            facts
                .image(text)
                .known()
                .is_some_and(|resolved| resolved.digest == *now && resolved.children.contains(running))
        };
        match facts.head(text) {
            Fact::Known { value: now, .. } if now == running || is_part(now) => self.moved = Some(false),
            Fact::Known { value: now, .. } => self.offer_build(subject, now),
            Fact::Failed { why, .. } => {
                self.has_failed |= *why != LookupError::NotFound;
                self.notes.push(why.sentence(&image.host, &format!("tag `{tag}` any more")));
            }
            Fact::Unknown | Fact::Pending => {}
        }
    }

    fn offer_build(&mut self, subject: Subject<'_>, digest: &Digest) {
        let Subject { service, image, world, facts, .. } = subject;
        let (tag, new) = (image.tag_or_latest(), image.pinned(digest));
        let builds = builds_without_shared_commits([image.text.as_str(), &new], facts);
        self.moved = Some(true);
        self.set_build(builds.get(&image.text), tag);
        self.versions = tag_versions(world, facts, service, image, digest);
        if self.versions.as_ref().is_none_or(|known| known.ends().is_none()) && facts.has_free_lookups(&image.host) {
            // The images may state their own versions, and this registry does not count the requests as pulls.
            let builds =
                image.digest.iter().chain([digest]).map(|digest| FactQuery::ImageInfo(image.by_digest(digest)));
            self.date_queries.extend(builds.filter(|query| !is_answered(query, facts)));
        }
        self.offer_notes.extend(self.versions.as_ref().map(|versions| versions.describe(tag)));

        let name = format!("the current build of `{tag}`");
        let nodes = world.candidates(service);
        let is_same = builds.get(&image.text).zip(builds.get(&new)).is_some_and(|(old, new)| {
            !nodes.is_empty() && nodes.iter().all(|node| old.is_same_for(new, &node.platform))
        });
        if is_same {
            return self.notes.push(format!("{name} is the same image on the service's nodes"));
        }
        let ends = self.versions.as_ref().and_then(|versions| versions.ends());
        let size = ends.map_or(Some(Level::Digest), |(old, new)| Level::between(image, old, new));
        let mut offer = Offer {
            size: size.unwrap_or(Level::Digest),
            is_proven_patch: is_proven_patch(subject, digest),
            versions: self.versions.clone(),
            digest: Some(digest.clone()),
            ..Offer::new(Level::Digest, tag, image.without_digest().to_owned(), builds.get(&new))
        };
        self.clear_inherited_date(&mut offer, facts);
        if size.is_none() {
            self.pass_over(&offer, Obstacle::Unfit, format!("{name} is an older version"));
        } else if self.clears(subject, &name, &offer, builds.get(&new)) {
            self.date_queries.extend(Build::queries([image.text.as_str(), &new], facts));
            self.offers.push(offer);
        }
    }

    /// Adds queries for the version tags that may point to the old and the new build of a floating tag, until both
    /// versions are known.
    pub(super) fn ask_for_versions(&mut self, subject: Subject<'_>, surveyed: &mut SurveyedTags) {
        let Subject { service, image, facts, .. } = subject;
        let (from, to) = self.versions.as_ref().map_or((None, None), |known| (known.from.as_ref(), known.to.as_ref()));
        let has_moved =
            self.moved == Some(true) && image.digest.is_some() && guess_mutability(image.tag_or_latest()).floats();
        if !has_moved || (from.is_some() && to.is_some()) {
            return;
        }
        let tags = surveyed.versions.get_or_insert_with(|| VersionTags::of(image, &surveyed.tags.names));
        self.version_queries = tags.queries(facts);
        // A tag that contains a major version cannot move to another major version, so only data makes its old version
        // matter.
        let matters = super::is_word(image.tag_or_latest()) || Data::of(service).is_mounted();
        if self.version_queries.is_empty() && to.is_some() && matters {
            self.old_version_queries = tags.further_queries(facts);
        }
    }
}

/// True if the build `digest` of the service's tag is known to be at most a patch away from the running build.
fn is_proven_patch(subject: Subject<'_>, digest: &Digest) -> bool {
    let Subject { service, image, world, facts, .. } = subject;
    // A tag such as PostgreSQL's `16.4` is a full version too.
    let ends_in_fix = leading(image.tag_or_latest()).is_some_and(|version| {
        version.numbers().len() > 1 && ReleaseLines::of(image, &version).second_is_fix(version.major())
    });
    match compared_versions(world, facts, service, image, digest) {
        _ if ends_in_fix || !guess_mutability(image.tag_or_latest()).floats() => true,
        Some(ComparedVersions { versions: [Some(old), Some(new)], is_doubtful: false }) => {
            Level::is_patch_at_most(image, &old, &new)
        }
        _ => false,
    }
}
