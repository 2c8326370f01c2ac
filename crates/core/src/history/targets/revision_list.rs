//! Builds the list from which an operator chooses a rollback target. It has a row for each candidate image, or for each
//! revision of the image if Docker has copies.

use std::cmp::Reverse;

use crate::history::evidence::revisions::revisions_in;
use crate::history::past::Past;
use crate::history::past::revision::{ID_DIGITS, ID_PREFIX};
use crate::history::{
    CandidateSource, EngineCopy, ImageRunOutcome, ListedRevision, Revision, RollbackCandidate, earlier, offered,
    revisions,
};
use crate::image::registry::Facts;
use crate::journal::ExternalDeploy;
use crate::reference::same;
use crate::swarm::{GroupKey, Service, Task};
use crate::text::clean;
use crate::text::hash::sorted_hash;
use crate::time::Time;
use crate::timeline::RunVerdict;
use crate::world::World;

/// Lists the rollback candidates in the order of [`earlier`], with a separate row for each revision of an image.
pub fn revision_list(world: &World, service: &Service, facts: &Facts, now: Time) -> Vec<RollbackCandidate> {
    let images = earlier(world, service, facts, now);
    let past = Past::of(world, service);
    let all = revisions_in(&past);
    if all.is_empty() {
        return images;
    }
    let (tags, images): (Vec<_>, Vec<_>) = images.into_iter().partition(|row| row.source == CandidateSource::Registry);
    let mut rows: Vec<RollbackCandidate> = images.into_iter().flat_map(|image| rows_of(image, &all, &past)).collect();
    for seen in world.history(&GroupKey::of(service)).sightings_of(&service.id) {
        rows.extend(lost_row(seen, &all, &rows));
    }
    rows.sort_by_key(|row| (!row.is_now, row.run_outcome.rank(), Reverse(row.last)));
    rows.extend(tags);
    rows
}

/// Sorts candidates for display: the current revision, then earlier revisions by their last use, then the tags that the
/// service never had.
pub fn newest_first(mut rows: Vec<RollbackCandidate>) -> Vec<RollbackCandidate> {
    rows.sort_by_key(|row| {
        let is_tag = row.source == CandidateSource::Registry;
        (is_tag, !row.is_now, Reverse(row.last.filter(|_| !is_tag)))
    });
    rows
}

/// Returns a row for each revision that has this image. If there is no such revision, returns one row for the image
/// alone.
fn rows_of(image: RollbackCandidate, all: &[Revision], past: &Past<'_>) -> Vec<RollbackCandidate> {
    let own: Vec<usize> =
        (0..all.len()).filter(|at| same(&all[*at].editable_fields.image, &image.editable_fields.image)).collect();
    if own.is_empty() {
        return vec![RollbackCandidate { copy: EngineCopy::Gone, ..image }];
    }
    let row = |at: &usize| {
        let (revision, is_now, is_alone) = (&all[*at], *at == 0, own.len() == 1);
        let before = past.revision_before(revision);
        let has_other_parts = !is_now && (image.is_now || all[0].has_other_parts(revision));
        let difference = before.map_or_default(|before| clean(&before.describe_change(revision)));
        let other_parts = has_other_parts.then(|| all[0].part_names(revision).iter().map(|name| clean(name)).collect());
        let copy = EngineCopy::Kept(ListedRevision { id: revision.id(), difference, other_parts });
        let mut row = RollbackCandidate { is_now, copy, ..image.clone() };
        // The outcome of an image does not apply to every template that it ran with.
        if !is_alone || has_other_parts || before.is_some_and(|before| before.has_other_parts(revision)) {
            // A revision whose image could not be pulled gets no credit for the image's runs. A tag without a digest
            // may even have pointed to another build.
            row.run_outcome = outcome(revision.verdict, &row, is_alone && !revision.lacked_image);
        }
        row.is_rolled_back = revision.is_rolled_back;
        if !is_alone && !is_now {
            (row.source, row.last) = (revision.source.clone(), revision.last);
        } else if !is_alone {
            row.source = CandidateSource::Now;
        }
        row
    };
    own.iter().map(row).collect()
}

/// Returns a row for a revision that pinnace saw another tool deploy, but whose spec Docker no longer has. Returns
/// `None` if the revision is already listed, or if the image's own row already shows that the spec is gone.
fn lost_row(seen: &ExternalDeploy, all: &[Revision], rows: &[RollbackCandidate]) -> Option<RollbackCandidate> {
    let hash = seen.template.as_ref().filter(|_| !all.iter().any(|revision| revision.is_seen_in(seen)))?;
    let id =
        format!("{ID_PREFIX}{}", &sorted_hash(&serde_json::json!([hash, seen.editable_fields.image]))[..ID_DIGITS]);
    if rows.iter().filter_map(|row| row.copy.revision()).any(|listed| listed.id == id) {
        return None;
    }
    let of_image = rows
        .iter()
        .find(|row| same(&row.editable_fields.image, &seen.editable_fields.image) && row.copy.revision().is_some())?;
    Some(RollbackCandidate {
        source: CandidateSource::Seen(seen.by.clone()),
        last: seen.at,
        run_outcome: ImageRunOutcome::Ran(None),
        is_now: false,
        is_rolled_back: false,
        copy: EngineCopy::Lost(ListedRevision {
            id,
            difference: "settings no longer known".to_owned(),
            other_parts: Some(Vec::new()),
        }),
        ..of_image.clone()
    })
}

/// Returns the outcome to show for a revision, given the `verdict` on whether the revision worked.
///
/// Set `is_alone` if this is the only revision with its image. The image's more detailed outcome is then used, unless
/// it contradicts the verdict.
fn outcome(verdict: RunVerdict, image: &RollbackCandidate, is_alone: bool) -> ImageRunOutcome {
    match (verdict, image.run_outcome) {
        (_, ImageRunOutcome::Runs) if image.is_now => ImageRunOutcome::Runs,
        (RunVerdict::Ran, ImageRunOutcome::Ran(_) | ImageRunOutcome::RanThenFailed(_)) | (RunVerdict::NotKnown, _)
            if is_alone =>
        {
            image.run_outcome
        }
        (RunVerdict::FailedHere, run_outcome) if is_alone && run_outcome.has_failed() => run_outcome,
        (RunVerdict::Ran, _) => ImageRunOutcome::Ran(None),
        (RunVerdict::FailedHere, _) => ImageRunOutcome::Failed,
        (RunVerdict::NotKnown, _) => ImageRunOutcome::Unknown,
    }
}

/// True if a rollback could restore earlier settings, such as environment variables, while keeping the service's image.
/// The check is cheap if the task template never changed, so it can run on every cursor move.
pub fn offers_parts(world: &World, service: &Service) -> bool {
    let is_other = |task: &Task| task.rest.as_deref().is_some_and(|text| *text != service.template);
    (service.compared.is_some() || world.tasks(&service.id).iter().any(is_other))
        && offered(&revisions(world, service), service.image()).is_some()
}
