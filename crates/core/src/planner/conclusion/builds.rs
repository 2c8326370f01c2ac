//! Notes that compare a step's old and new image: which build is older, what a tag points to, and a link to the commits
//! between the builds.

use crate::history::tag_versions;
use crate::image::direction::older_by;
use crate::image::registry::tags::CommitTags;
use crate::image::registry::{Build, Fact, FactQuery, FactSource, builds_without_shared_commits};
use crate::image::version_tags::VersionTags;
use crate::plan::{BuildSummary, ImageStep, Note, TagVersions};
use crate::planner::{Draft, Inputs};
use crate::reference::commit::names_version;
use crate::reference::tag::guess_mutability;
use crate::reference::{ImageRef, apart, short, without_digest};
use crate::world::exposure::Data;

/// Returns the notes that compare the step's old and new build. `goes_back` is true for a rollback, whose target is
/// expected to be older.
pub(super) fn notes(input: &Inputs<'_>, draft: &mut Draft<'_>, step: &ImageStep, goes_back: bool) -> Vec<Note> {
    let (from, to) = (&step.from.image, &step.to.image);
    let (Ok(from), Ok(to)) = (ImageRef::parse(from), ImageRef::parse(to)) else { return Vec::new() };

    if from == to {
        return Vec::new();
    }
    if from.digest.is_some() && from.digest == input.facts.digest(&to.text) {
        let is_renamed =
            !input.is_rollback() && from.tag.as_ref().zip(to.tag.as_ref()).is_some_and(|(old, new)| old != new);
        let is_named_so = from.digest == input.facts.digest(to.without_digest());
        return Vec::from_iter(
            (is_renamed && is_named_so).then(|| Note::SameBuild { old_tag: short(&from.text), tag: short(&to.text) }),
        );
    }
    want_builds(input, draft, (&from, &to), goes_back);

    let mut notes = Vec::from_iter(newest_of_sample(input, &from, &to).filter(|_| !goes_back));
    // If the versions differ, the step's row already shows both.
    let has_versions_in_row = step.versions.as_ref().is_some_and(|versions| versions.ends().is_some());
    let versions = step.versions.as_ref().filter(|_| !input.is_rollback() && !has_versions_in_row);
    let versions = versions.map(|versions| Note::TagMoved(versions.describe(to.tag_or_latest())));
    let builds = builds_without_shared_commits(
        [&from, &to].into_iter().filter(|image| image.names_one_build()).map(|image| image.text.as_str()),
        input.facts,
    );
    let (Some(old), Some(new)) = (builds.get(&from.text), builds.get(&to.text)) else {
        notes.extend(versions);
        return notes;
    };
    let face = |build: &Build| BuildSummary {
        commit: build.commit_beside(to.tag_or_latest()).map(str::to_owned),
        age: build.time.map(|time| input.now.since(time)),
    };
    if let Some((by, age)) = older_by(&from, &to, input.facts).zip(face(new).age).filter(|_| !goes_back) {
        notes.push(Note::OlderBuild { name: apart(&to.text, &from.text).0, age, by });
    }
    let has_moved = !has_versions_in_row
        && from.without_digest() == to.without_digest()
        && (face(old).commit, old.time) != (face(new).commit, new.time);
    notes.extend(
        versions
            .or_else(|| has_moved.then(|| Note::BuildMoved { tag: short(&to.text), from: face(old), to: face(new) })),
    );

    let (old_end, new_end) = ((old, from.tag_or_latest()), (new, to.tag_or_latest()));
    let is_back = old.time.zip(new.time).filter(|(old, new)| old != new).map_or(goes_back, |(old, new)| new < old);
    let address = if is_back { Build::comparison(new_end, old_end) } else { Build::comparison(old_end, new_end) };
    notes.extend(address.map(|address| Note::Commits { address, is_back }));
    notes
}

/// Returns a note that `to` is only the newest of the tags that were checked. Tags that name a commit can be ordered
/// only by build date, and the dates of some tags may not have been read.
fn newest_of_sample(input: &Inputs<'_>, from: &ImageRef, to: &ImageRef) -> Option<Note> {
    let listed = input.facts.tags(from.repository()).known().filter(|_| from.same_repository(to))?;
    let commits = CommitTags::of(from, &listed.names, input.facts);
    let coverage = commits.coverage(input.facts)?;
    let (newest, _) = commits.read(input.facts).into_iter().next()?;
    (newest == to.tag_or_latest()).then(|| Note::NewestOfSample {
        name: short(&to.text),
        read: coverage.read,
        listed: coverage.listed,
    })
}

/// Requests the build details of both images, once the registry has answered for `to`.
///
/// Some registries count such a request as a pull. A rollback makes no requests to those registries, and an update
/// makes none if little of the rate limit remains.
fn want_builds(input: &Inputs<'_>, draft: &mut Draft<'_>, (from, to): (&ImageRef, &ImageRef), goes_back: bool) {
    let facts = input.facts;
    if !from.same_repository(to) || !from.names_one_build() {
        return;
    }
    if facts.local_build(&to.text).is_some() {
        return draft.want(input, FactQuery::Local(from.text.clone()));
    }
    let is_served = [to.text.as_str(), to.without_digest()]
        .iter()
        .any(|text| matches!(facts.image(text), Fact::Known { via: FactSource::Registry, .. }));
    let is_worth_it = if goes_back {
        let has_versions = [from, to].iter().all(|image| names_version(image.tag_or_latest())) && from.tag != to.tag;
        facts.has_free_lookups(&to.host)
            && (!has_versions || Build::of(&to.text, facts).is_some_and(|build| build.names_origin()))
    } else {
        !facts.is_scarce(&to.host)
    };
    for image in
        [from, to].into_iter().filter(|image| is_served && is_worth_it && Build::of(&image.text, facts).is_none())
    {
        let about = facts.digest(&image.text).map(|digest| FactQuery::ImageInfo(image.by_digest(&digest)));
        draft.want(input, about.unwrap_or_else(|| FactQuery::Image(image.text.clone())));
    }
}

/// Finds the versions that a floating tag, such as `latest`, points to before and after the step. A rollback only uses
/// known facts, and does not wait for lookups.
pub(super) fn versions(input: &Inputs<'_>, draft: &mut Draft<'_>, step: &ImageStep) -> Option<Box<TagVersions>> {
    let (facts, from) = (input.facts, ImageRef::parse(&step.from.image).ok()?);
    let tag = from.without_digest();
    let new = facts.digest(&step.to.image).filter(|_| without_digest(&step.to.image) == tag)?;
    let service = input.world.services.get(&step.service)?;
    let found = tag_versions(input.world, facts, service, &from, &new);

    let has_moved = from.digest.as_ref()? != &new && guess_mutability(from.tag.as_ref()?).floats();
    let is_complete = found.as_ref().is_some_and(|found| found.from.is_some() && found.to.is_some());
    // For a service with data, the versions decide whether the plan warns, so they are worth every lookup.
    let has_data = Data::of(service).is_mounted() && facts.image(&step.to.image).known().is_some();
    if has_moved && !is_complete && !input.is_rollback() && (has_data || facts.image(tag).known().is_some()) {
        draft.want(input, FactQuery::Tags(from.repository().to_owned()));
        if has_data {
            let digests = from.digest.iter().chain([&new]);
            draft.want_all(input, digests.map(|digest| FactQuery::ImageInfo(from.by_digest(digest))));
        }
        if let Some(tags) = facts.tags(from.repository()).known() {
            let tags = VersionTags::of(&from, &tags.names);
            let usual = tags.queries(facts);
            let lacks_old = has_data && usual.is_empty() && found.as_ref().is_some_and(|found| found.to.is_some());
            draft.want_all(input, if lacks_old { tags.further_queries(facts) } else { usual });
        }
    }
    found.map(Box::new)
}
