//! Builds the rows of the image chooser from the typed text, a service's revisions and a repository's tags. Start
//! reading at `ImageChoices::of`.

use std::collections::{BTreeMap, BTreeSet};

use pinnace_core::history::{
    CandidateSource, EngineCopy, RollbackCandidate, RollbackTarget, newest_first, revision_list, wants_of,
};
use pinnace_core::image::registry::tags::{DateReach, ImageRunState, matching, taken};
use pinnace_core::image::registry::typed_tag::similar_tag;
use pinnace_core::image::registry::{Build, Fact, FactQuery, Facts, builds_without_shared_commits};
use pinnace_core::pinning::short_forms::{self, Completed, UnlistedWord, images_of};
use pinnace_core::pins::{MANIFEST, PinDoc};
use pinnace_core::reference::{Digest, ImageRef, same, without_digest};
use pinnace_core::swarm::id::ServiceId;

use super::tags::{CoveredServices, TagList};
use crate::model::Model;
use crate::model::clusters::ClusterState;
use crate::prompts::{ImagePurpose, ImageRequest, PinTarget};

/// One row of the image chooser.
#[derive(Clone, Debug)]
pub(super) struct ImageChoice {
    pub image: String,
    pub source: ChoiceSource,
}

#[derive(Clone, Debug)]
pub(super) enum ChoiceSource {
    /// The text in the input line, when no listed row matches it.
    Typed,
    /// The keyword `manifest`, which makes the pin follow pgEdge's version manifest, its list of default images.
    Keyword,
    /// A registry tag, given by its index in the tag list.
    Tag(usize),
    /// A current or earlier revision of the service.
    Revision(Box<RollbackCandidate>),
}

impl ImageChoice {
    /// Returns a stable id for the row, so that the cursor can stay on the row when the list is rebuilt.
    pub(super) fn id(&self) -> &str {
        match &self.source {
            ChoiceSource::Revision(revision) => other_revision(revision).unwrap_or(&self.image),
            _ => &self.image,
        }
    }
}

/// Returns the id of the row's revision if that revision differs from the current spec in more than the image.
pub(super) fn other_revision(row: &RollbackCandidate) -> Option<&str> {
    row.copy.revision().filter(|revision| revision.other_parts.is_some()).map(|revision| revision.id.as_str())
}

#[derive(Clone, Debug, Default)]
pub(super) struct ImageChoices {
    /// The rows that match the typed text, the best match first.
    pub rows: Vec<ImageChoice>,
    /// The index of the row that is selected until the operator moves the cursor.
    pub start: Option<usize>,
    pub tags: TagList,
    /// The repositories of the other services that are updated together, excluding the repository whose tags are
    /// listed.
    pub other_repositories: BTreeSet<String>,
    /// The typed text resolved to an image reference, or `None` if nothing is typed.
    pub typed: Option<Completed>,
    /// The build time and commit of each revision, by image reference.
    pub builds: BTreeMap<String, Build>,
    /// The default rollback target. Only set if the pin covers exactly one service.
    pub target: Option<Box<RollbackTarget>>,
    own_repository: Option<String>,
}

impl ImageChoices {
    pub(super) fn of(model: &Model, request: &ImageRequest, doc: &PinDoc, typed: &str, reach: DateReach) -> Self {
        let cluster = &model.clusters[request.target.cluster];
        let covered = CoveredServices::new(cluster, &request.target);
        let own_repository = covered.repository();
        let (repository, filter) = search(typed, covered.runs.first());
        let mut choices =
            Self { tags: covered.tags(cluster, doc, repository.as_ref(), reach), own_repository, ..Self::default() };

        choices.target = covered.rollback_target(cluster);

        let mut revisions = Vec::new();
        match &request.purpose {
            // A typed text names an image, and never a whole revision.
            ImagePurpose::Update { service: Some(service), .. } if typed.is_empty() => {
                revisions = choices.revisions(model, cluster, service);
                choices.keep_revisions_without_tag(&mut revisions, &cluster.facts);
            }
            ImagePurpose::Update { others, .. } => choices.keep_tags_of_all(model, cluster, others),
            ImagePurpose::Rollback { service, .. } => {
                revisions = choices.revisions(model, cluster, service);
                choices.tags.keyword = None;
            }
            ImagePurpose::Pin { .. } => {}
        }
        choices.rows = choices.listed(&revisions, filter, matches!(request.purpose, ImagePurpose::Update { .. }));
        choices.start = if typed.is_empty() {
            let is_repair = matches!(request.purpose, ImagePurpose::Rollback { .. })
                || covered.services.iter().any(|service| cluster.world.state(&service.id).is_trouble());
            let target = choices.rows.iter().position(|row| is_repair && choices.is_target(row));
            target.or_else(|| choices.first_choice(&request.purpose))
        } else {
            Some(choices.place_typed(model, &request.target, typed, filter))
        };
        choices
    }

    fn keep_tags_of_all(&mut self, model: &Model, cluster: &ClusterState, others: &[PinTarget]) {
        let repository =
            |target: &PinTarget| CoveredServices::new(&model.clusters[target.cluster], target).repository();
        let repositories = others.iter().filter_map(repository);
        self.other_repositories = repositories.filter(|other| Some(other) != self.own_repository.as_ref()).collect();
        if !self.other_repositories.is_empty() {
            self.tags.keep_common(&self.other_repositories, &cluster.facts);
        }
    }

    /// Lists the current and earlier revisions of a service, the newest first.
    fn revisions(&mut self, model: &Model, cluster: &ClusterState, service: &ServiceId) -> Vec<RollbackCandidate> {
        let ClusterState { world, facts, .. } = cluster;
        let Some(service) = world.services.get(service) else { return Vec::new() };
        let mut all = newest_first(revision_list(world, service, facts, model.now));
        all.retain(|revision| revision.source != CandidateSource::Registry);
        self.builds =
            builds_without_shared_commits(all.iter().map(|revision| revision.editable_fields.image.as_str()), facts);
        all
    }

    /// Keeps only the revisions that cannot be restored by pinning a tag. Such a revision differs in more than the
    /// image, or its image has no tag in the registry.
    fn keep_revisions_without_tag(&self, revisions: &mut Vec<RollbackCandidate>, facts: &Facts) {
        let has_answer = self.tags.repository.as_ref().is_some_and(|repository| facts.tags(repository).answered());
        let is_listed =
            |image: &str| ImageRef::parse(image).is_ok_and(|image| self.tags.all.iter().any(|tag| tag.is(&image)));
        let is_needed = |revision: &RollbackCandidate| {
            other_revision(revision).is_some() || (has_answer && !is_listed(&revision.editable_fields.image))
        };
        let needed = revisions.iter().filter(|revision| !revision.is_now && is_needed(revision));
        let images: BTreeSet<String> = needed.map(|revision| revision.editable_fields.image.clone()).collect();
        // A revision hides the tag of its image, so the other revisions of that image stay too.
        revisions.retain(|revision| images.contains(&revision.editable_fields.image));
    }

    /// Builds the rows for the revisions and the remaining tags that match `filter`.
    fn listed(&self, revisions: &[RollbackCandidate], filter: &str, is_update: bool) -> Vec<ImageChoice> {
        let matches = |revision: &&RollbackCandidate| {
            let id = revision.copy.revision().map_or("", |revision| &revision.id);
            without_digest(&revision.editable_fields.image).rsplit(':').next().is_some_and(|tag| tag.contains(filter))
                || id == filter
        };
        let of_revision = |revision: &RollbackCandidate| ImageChoice {
            image: revision.editable_fields.image.clone(),
            source: ChoiceSource::Revision(Box::new(revision.clone())),
        };
        let mut rows: Vec<ImageChoice> = revisions.iter().filter(matches).map(of_revision).collect();

        let had: Vec<ImageRef> =
            revisions.iter().filter_map(|revision| ImageRef::parse(&revision.editable_fields.image).ok()).collect();
        let mut found = matching(&self.tags.all, filter, false);
        if found.is_empty() {
            let meant = similar_tag(filter, self.tags.all.iter().map(|image| image.tag.as_str()));
            found.extend(self.tags.all.iter().position(|image| Some(image.tag.as_str()) == meant));
        }
        // For an update, the revisions take the place of their newest tag, so that newer tags stay at the top.
        let was_had = |at: &usize| had.iter().any(|image| self.tags.all[*at].is(image));
        let of_tag =
            |at: &usize| ImageChoice { image: self.tags.all[*at].text.clone(), source: ChoiceSource::Tag(*at) };
        let (newer, older) = found.split_at(found.iter().position(was_had).filter(|_| is_update).unwrap_or(0));
        rows.splice(..0, newer.iter().map(of_tag));
        rows.extend(older.iter().filter(|at| !was_had(at)).map(of_tag));

        // List the `manifest` keyword right after the image that it currently resolves to.
        if let Some(proposed) = self.tags.keyword.as_ref().filter(|_| MANIFEST.starts_with(filter)) {
            let at = rows.iter().position(|row| row.image == proposed.image).map_or(0, |at| at + 1);
            rows.insert(at, ImageChoice { image: MANIFEST.to_owned(), source: ChoiceSource::Keyword });
        }
        rows
    }

    /// True if the row is the service's default rollback target.
    pub(super) fn is_target(&self, row: &ImageChoice) -> bool {
        let Some(target) = &self.target else { return false };
        let image = &target.editable_fields.image;
        match &row.source {
            ChoiceSource::Revision(revision) => {
                let is_meant = match (&target.revision, revision.copy.revision()) {
                    (Some(whole), Some(listed)) => whole.id() == listed.id,
                    _ => same(&row.image, image),
                };
                is_meant && !revision.is_now && !matches!(revision.copy, EngineCopy::Lost(_))
            }
            ChoiceSource::Tag(at) => {
                let tag = &self.tags.all[*at];
                matches!(tag.here, None | Some(ImageRunState::Before))
                    && ImageRef::parse(image).is_ok_and(|image| tag.is(&image))
            }
            ChoiceSource::Keyword | ChoiceSource::Typed => false,
        }
    }

    /// Returns the initial cursor row when there is no rollback target: the last working revision for a rollback, or
    /// the newest tag for an update. Failed builds are skipped.
    fn first_choice(&self, purpose: &ImagePurpose) -> Option<usize> {
        let runs_well = |row: &ImageChoice| matches!(&row.source, ChoiceSource::Revision(listed) if listed.is_now && !listed.run_outcome.has_failed());
        let first = self.rows.iter().position(|row| match &row.source {
            ChoiceSource::Revision(_) if !matches!(purpose, ImagePurpose::Rollback { .. }) => runs_well(row),
            ChoiceSource::Revision(revision) => {
                let has_worked = revision.run_outcome.is_good() && !revision.is_rolled_back;
                !revision.is_now && has_worked && !matches!(revision.copy, EngineCopy::Lost(_))
            }
            _ if matches!(purpose, ImagePurpose::Rollback { .. }) => false,
            ChoiceSource::Tag(at) => {
                !matches!(self.tags.all[*at].here, Some(ImageRunState::Failed | ImageRunState::Failing))
                    && !self.tags.rolled_back.contains_key(at)
                    && !self.tags.failed_elsewhere.contains_key(at)
            }
            ChoiceSource::Keyword | ChoiceSource::Typed => false,
        });
        first.or_else(|| self.rows.iter().position(runs_well))
    }

    /// Returns the index of the row for the typed text, adding a row if none matches. A row that is only similar is
    /// never selected, because the operator could then accept an image that they did not type.
    fn place_typed(&mut self, model: &Model, target: &PinTarget, typed: &str, filter: &str) -> usize {
        let ClusterState { world, facts, .. } = &model.clusters[target.cluster];
        let known = images_of(world, facts, &target.group, &target.key, model.now);
        // A bare hash is a digest, as `docker push` prints it, unless a service has had an image with that id.
        let is_digest = Digest::parse(typed).is_some() && !known.iter().any(|image| image == typed);
        let text = if is_digest { format!("@{typed}") } else { typed.to_owned() };
        let only_completion = taken(&self.tags.all, filter, self.tags.is_complete).filter(|_| typed == filter);
        let completed = match only_completion {
            Some((at, tag)) if typed != MANIFEST => {
                let image = &self.tags.all[at];
                Completed::Is(format!("{}{tag}", image.text.strip_suffix(&image.tag).unwrap_or_default()))
            }
            _ => short_forms::complete(Some(world), facts, known, &text, UnlistedWord::Tag),
        };
        let image = if let Completed::Is(image) = &completed { image.clone() } else { typed.to_owned() };
        self.typed = Some(completed);

        let is_it = |row: &ImageChoice| row.id() == typed || row.image == image || without_digest(&row.image) == image;
        let by_other_tag = only_completion.map(|(at, _)| at);
        if let Some(at) = self.rows.iter().position(is_it) {
            return at;
        }
        if let Some(at) =
            self.rows.iter().position(|row| matches!(row.source, ChoiceSource::Tag(at) if Some(at) == by_other_tag))
        {
            self.rows[at].image = image;
            return at;
        }
        self.rows.insert(0, ImageChoice { image, source: ChoiceSource::Typed });
        0
    }

    /// Finds a row by its id. Also matches a row's other tags, because tags of the same image are merged into one row.
    pub(super) fn position(&self, id: &str) -> Option<usize> {
        let is_alias = |row: &ImageChoice| match (&row.source, ImageRef::parse(id)) {
            (ChoiceSource::Tag(at), Ok(image)) => {
                self.tags.all[*at].tags().any(|tag| Some(tag) == image.tag.as_deref())
            }
            _ => without_digest(row.id()) == id,
        };
        self.rows.iter().position(|row| row.id() == id).or_else(|| self.rows.iter().position(is_alias))
    }

    /// Returns the text that completion inserts for a row. That is the tag alone, unless the row is from another
    /// repository or the operator typed a repository.
    pub(super) fn short_text(&self, choice: &ImageChoice, typed: &str) -> String {
        let image = without_digest(&choice.image);
        let tag = self.own_repository.as_ref().and_then(|own| image.strip_prefix(own.as_str())?.strip_prefix(':'));
        tag.filter(|_| !typed.contains('/')).unwrap_or(image).to_owned()
    }

    /// True if the choice is typed text that is only a prefix of a listed tag.
    pub(super) fn is_unfinished(&self, choice: &ImageChoice) -> bool {
        let begins_so = |row: &ImageChoice| row.image != choice.image && row.image.starts_with(&choice.image);
        matches!(choice.source, ChoiceSource::Typed) && self.rows.iter().any(begins_so)
    }

    /// True if the row's image should be checked with its registry. False for incomplete text, once the registry's
    /// rate limit is exhausted, and where moving through the list would change which images the registry keeps.
    pub(super) fn is_worth_checking(&self, choice: &ImageChoice, facts: &Facts) -> bool {
        let is_complete = !matches!(choice.source, ChoiceSource::Typed) || matches!(self.typed, Some(Completed::Is(_)));
        let is_limited = ImageRef::parse(&choice.image).is_ok_and(|image| facts.is_exhausted(&image.host));
        is_complete && !is_limited && !must_not_pull(choice, facts) && !self.is_unfinished(choice)
    }

    /// Returns the registry queries for the tag list and the visible rows. If the registry's rate limit is nearly
    /// exhausted, only the selected row is looked up.
    pub(super) fn queries(
        &self,
        facts: &Facts,
        shown: &[ImageChoice],
        chosen: Option<&ImageChoice>,
    ) -> BTreeSet<FactQuery> {
        let mut wants = BTreeSet::from_iter(self.tags.repository.clone().map(FactQuery::Tags));
        if let Some(Completed::Needs(needed)) = &self.typed {
            wants.extend(needed.iter().cloned());
        }
        let is_spared = |choice: &ImageChoice| {
            let Ok(image) = ImageRef::parse(&choice.image) else { return true };
            let is_chosen = chosen.is_some_and(|chosen| chosen.image == choice.image);
            facts.is_exhausted(&image.host)
                || facts.is_listed_locally(image.repository())
                || facts.is_dated(&choice.image)
                || (facts.is_scarce(&image.host) && !is_chosen)
        };
        for choice in shown {
            match (&choice.source, facts.image(&choice.image)) {
                (ChoiceSource::Revision(revision), _) => wants.extend(wants_of(revision, facts)),
                _ if must_not_pull(choice, facts) => wants.extend(Build::queries([choice.image.as_str()], facts)),
                (ChoiceSource::Tag(_), _) if is_spared(choice) => {}
                (ChoiceSource::Tag(_), Fact::Unknown | Fact::Pending) => {
                    wants.extend([FactQuery::Image(choice.image.clone())]);
                }
                (ChoiceSource::Tag(at), Fact::Known { .. }) => {
                    wants.extend(self.tags.all[*at].by_digest().map(FactQuery::ImageInfo));
                }
                _ => {}
            }
        }
        wants
    }
}

/// True if the row is merely listed by a registry that keeps the images that were pulled last.
fn must_not_pull(choice: &ImageChoice, facts: &Facts) -> bool {
    let is_listed = match &choice.source {
        ChoiceSource::Tag(_) => true,
        ChoiceSource::Revision(revision) => revision.source == CandidateSource::Registry,
        _ => false,
    };
    is_listed && ImageRef::parse(&choice.image).is_ok_and(|image| facts.retains_by_pulls(&image))
}

/// Splits typed text into the repository whose tags to list, and the filter for those tags.
fn search<'t>(typed: &'t str, runs: Option<&ImageRef>) -> (Option<String>, &'t str) {
    let own = runs.map(|image| image.repository().to_owned());
    let name = typed.split('@').next().unwrap_or_default();
    match name.rsplit_once(':').filter(|(repository, tag)| *repository != "sha256" && !tag.contains('/')) {
        Some((repository, tag)) if runs.is_some_and(|image| image.name() == repository) => (own, tag),
        Some((repository, tag)) if ImageRef::parse(repository).is_ok() => (Some(repository.to_owned()), tag),
        // A name with a slash is a repository without a tag, unless it is a prefix of the service's own repository.
        None if name.contains('/') && own.as_ref().is_some_and(|own| own.starts_with(name)) => (own, ""),
        None if name.contains('/') && ImageRef::parse(name).is_ok() => (Some(name.to_owned()), ""),
        _ => (own, if name.is_empty() { typed } else { name }),
    }
}
