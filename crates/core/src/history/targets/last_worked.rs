//! Decides which deploy of a service worked last. Rollback targets, plans and `status` all take the answer from here.

use super::standing::PastDeployOutcome;
use crate::history::evidence::of_image;
use crate::history::evidence::revisions::{is_failing, revisions_by_copy};
use crate::history::past::{Deploy, Past, Source, Template};
use crate::history::{CandidateSource, Revision};
use crate::reference::{is_named, same};
use crate::swarm::Service;
use crate::time::Time;
use crate::timeline::RunVerdict;
use crate::world::World;

pub(super) struct LastWorked<'p, 'a> {
    pub deploy: &'p Deploy<'a>,
    /// True if the deploy's image has worked, with any task template.
    pub by_image: bool,
    /// The deploy's revision, if its spec is still available and it worked, or may have worked, as a whole.
    pub revision: Option<&'p Revision>,
}

/// Finds the newest earlier deploy that worked.
///
/// `copies` are the service's restorable revisions, from `revisions_by_copy`. Pass them for a failing service, so that
/// each image is judged together with the rest of its spec. If `copies` is empty, only images are judged.
pub(super) fn last_that_worked<'p, 'a>(
    past: &'p Past<'a>,
    copies: &'p [Revision],
    is_present_build: impl Fn(&str) -> bool,
) -> Option<LastWorked<'p, 'a>> {
    let copy_of = |deploy: &Deploy<'_>| match deploy.template {
        Template::Copy(at) if at > 0 => copies.get(at),
        _ => None,
    };
    let with_copies = || past.deploys.iter().filter_map(|deploy| Some((deploy, copy_of(deploy)?)));
    let images = past.images().into_iter().filter(|deploy| !is_present_build(deploy.image));
    let worked = images.filter(|deploy| PastDeployOutcome::of_image(past, deploy).has_worked());

    // A crash loop soon pushes the proof out of the task history, so the previous spec needs no proof.
    let is_unproven = |(_, revision): &(_, &Revision)| is_unproven_previous(revision);
    let proven = with_copies().find(|(_, revision)| PastDeployOutcome::of_whole(revision).has_worked());
    let whole = proven.or_else(|| with_copies().next().filter(is_unproven)).map(|(deploy, revision)| {
        let newest = worked.clone().find(|other| same(other.image, deploy.image));
        LastWorked { deploy: newest.unwrap_or(deploy), by_image: newest.is_some(), revision: Some(revision) }
    });
    // Restoring only an image would not bring back the revision's other parts.
    if whole.as_ref().is_some_and(|whole| whole.has_other_parts(copies)) {
        return whole;
    }

    let image = worked.clone().next().map(|deploy| LastWorked { deploy, by_image: true, revision: None });
    let is_usable = |whole: &LastWorked<'_, '_>| match &image {
        // If that image has failed with the current spec parts, an older image alone would probably fail too.
        Some(image) if failure_with_present_parts(copies, image.deploy.image).is_none() => {
            same(whole.deploy.image, image.deploy.image)
        }
        _ => {
            let evidence = of_image(past, whole.deploy.image);
            !evidence.has_failed() && !evidence.was_missing && !is_present_build(whole.deploy.image)
        }
    };
    whole.filter(is_usable).or(image)
}

impl LastWorked<'_, '_> {
    pub fn has_other_parts(&self, copies: &[Revision]) -> bool {
        self.revision.is_some_and(|revision| copies[0].has_other_parts(revision))
    }
}

pub(super) fn is_unproven_previous(revision: &Revision) -> bool {
    revision.source == CandidateSource::EnginePrevious
        && revision.verdict == RunVerdict::NotKnown
        && !revision.is_rolled_back
}

/// Returns an earlier revision that failed with `image`, and otherwise equals the current revision. Restoring only that
/// image would probably fail again, even if the image once worked with other settings.
pub(super) fn failure_with_present_parts<'p>(copies: &'p [Revision], image: &str) -> Option<&'p Revision> {
    let (present, earlier) = copies.split_first()?;
    let mut with_image = earlier.iter().filter(|revision| same(&revision.editable_fields.image, image));
    with_image.find(|revision| !present.has_other_parts(revision) && revision.verdict == RunVerdict::FailedHere)
}

/// Returns the current revision and the last revision that worked, or `None` if no working revision can be restored.
fn present_and_worked(past: &Past<'_>) -> Option<[Revision; 2]> {
    let copies = revisions_by_copy(past);
    let worked = last_that_worked(past, &copies, |image| is_named(image, past.service.image()))?.revision?;
    Some([copies[0].clone(), worked.clone()])
}

/// True if the service's last working revision can be restored, and differs from the current revision in more than the
/// image.
pub(crate) fn worked_with_other_parts(world: &World, service: &Service) -> bool {
    present_and_worked(&Past::of(world, service)).is_some_and(|[present, worked]| present.has_other_parts(&worked))
}

/// Returns the revision that a failing service would be rolled back to, if only Docker's previous spec preserves it
/// reliably. The next update overwrites the previous spec, and a crash loop pushes the revision's tasks out of the task
/// history.
pub(crate) fn only_in_previous_spec(past: &Past<'_>) -> Option<Revision> {
    let before = past.deploys.get(1).filter(|before| before.is_previous_spec() && past.service.has_new_revision())?;
    let [present, worked] = present_and_worked(past)?;
    let is_previous = past.copy_of(before).is_some_and(|copy| copy.id() == worked.id());
    let is_kept = before.sources.iter().any(|source| match source {
        Source::Release(..) => true,
        Source::Before(_) | Source::After(_) | Source::Recorded(_) => !present.has_other_parts(&worked),
        _ => false,
    });
    (is_previous && !is_kept && is_failing(past.world, past.service, &present)).then_some(worked)
}

/// What changed in a failing service since the last revision that worked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RevisionChange {
    /// A description such as `image 1.0.0 → 1.1.0 · environment DB_URL`.
    pub words: String,
    /// True if anything besides the image changed.
    pub has_parts: bool,
    /// When the last working revision was replaced, if known.
    pub at: Option<Time>,
}

/// Describes what changed in a failing service since the last revision that worked. Returns `None` if the service is
/// healthy, or no working revision is known.
pub fn changed_since_good(world: &World, service: &Service) -> Option<RevisionChange> {
    let [present, worked] = world.is_unsettled(service).then(|| present_and_worked(&Past::of(world, service)))??;
    is_failing(world, service, &present).then(|| RevisionChange {
        words: worked.describe_change(&present),
        has_parts: worked.has_other_parts(&present),
        // A release records when it worked, but not when it was replaced.
        at: worked.last.filter(|_| !matches!(worked.source, CandidateSource::Release(_))),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::history::past::tests::{story, tag};

    #[test]
    fn the_last_that_worked_is_the_newest_that_ran_and_was_not_rolled_back() {
        for (told, expected) in [
            ("1 ran, tool 2", Some("1")),
            ("1, tool 2", None),
            ("1 ran, tool 2 ran, tool 3", Some("2")),
            ("1 ran, tool 2 crashed, tool 3", Some("1")),
            ("1 ran, tool 2, tool 3", Some("1")),
            ("1 ran, pin 2, tool 3", Some("2")),
            ("1 ran, pin 2 ran, undone 3, restart", Some("1")),
            ("0 ran, pin 1, pin 2 ran, rollback 1", Some("0")),
            ("1 ran, tool 2 ran, tool 1 ran, tool 3", Some("1")),
        ] {
            let sample = story(told);
            let past = Past::of(&sample.world, &sample.service);
            let found = last_that_worked(&past, &[], |image| image == sample.service.image());
            assert_eq!(found.map(|worked| tag(worked.deploy.image)), expected, "{told}");
        }
    }
}
