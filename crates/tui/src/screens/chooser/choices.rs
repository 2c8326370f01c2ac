//! The rows of the chooser: what is typed, the revisions of a service, and tags.

use std::collections::{BTreeMap, BTreeSet};

use pinnace_core::history::{
    CandidateSource, EngineCopy, RollbackCandidate, RollbackTarget, newest_first, revision_list, wants_of,
};
use pinnace_core::image::registry::tags::{DateReach, ImageRunState, matching, taken};
use pinnace_core::image::registry::typed_tag::similar_tag;
use pinnace_core::image::registry::{Build, Fact, FactQuery, Facts, builds_apart};
use pinnace_core::pinning::short_forms::{self, Completed, UnlistedWord, images_of};
use pinnace_core::pins::{MANIFEST, PinDoc};
use pinnace_core::reference::{Digest, ImageRef, same, without_digest};
use pinnace_core::swarm::id::ServiceId;

use super::tags::{CoveredServices, TagList};
use crate::model::Model;
use crate::model::clusters::ClusterState;
use crate::prompts::{ImagePurpose, ImageRequest, PinTarget};

/// A row.
#[derive(Clone, Debug)]
pub(super) struct Choice {
    pub image: String,
    pub source: Source,
}

#[derive(Clone, Debug)]
pub(super) enum Source {
    /// The typed text, which no listed row stands for.
    Typed,
    /// The word `manifest`, which follows the version manifest.
    Keyword,
    /// With its index in the list of tags.
    Tag(usize),
    /// Something that the service had.
    Revision(Box<RollbackCandidate>),
}

impl Choice {
    /// Returns what the cursor stays on while rows come and go.
    pub(super) fn id(&self) -> &str {
        match &self.source {
            Source::Revision(revision) => other_revision(revision).unwrap_or(&self.image),
            _ => &self.image,
        }
    }
}

/// Returns the id of a row's revision if it has other parts than the present one.
pub(super) fn other_revision(row: &RollbackCandidate) -> Option<&str> {
    row.copy.revision().filter(|revision| revision.other_parts.is_some()).map(|revision| revision.id.as_str())
}

#[derive(Clone, Debug, Default)]
pub(super) struct Choices {
    /// Those that match the typed text, the best first.
    pub rows: Vec<Choice>,
    /// The row that the cursor is on until it is moved.
    pub start: Option<usize>,
    pub tags: TagList,
    /// The repositories of the other services that get the tag, if they are not the listed one.
    pub other_repositories: BTreeSet<String>,
    /// What the typed text stands for.
    pub typed: Option<Completed>,
    /// The builds of the revisions, by their images.
    pub builds: BTreeMap<String, Build>,
    /// What a rollback of the one service would go back to.
    pub target: Option<Box<RollbackTarget>>,
    own_repository: Option<String>,
}

impl Choices {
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

    /// Lists what a service has and had, the newest first.
    fn revisions(&mut self, model: &Model, cluster: &ClusterState, service: &ServiceId) -> Vec<RollbackCandidate> {
        let ClusterState { world, facts, .. } = cluster;
        let Some(service) = world.services.get(service) else { return Vec::new() };
        let mut all = newest_first(revision_list(world, service, facts, model.now));
        all.retain(|revision| revision.source != CandidateSource::Registry);
        self.builds = builds_apart(all.iter().map(|revision| revision.editable_fields.image.as_str()), facts);
        all
    }

    /// Keeps the revisions that a pin cannot bring back, because they have other settings or the registry has no tag for them.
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

    /// Lists the revisions and the other tags that match a text.
    fn listed(&self, revisions: &[RollbackCandidate], filter: &str, is_update: bool) -> Vec<Choice> {
        let matches = |revision: &&RollbackCandidate| {
            let id = revision.copy.revision().map_or("", |revision| &revision.id);
            without_digest(&revision.editable_fields.image).rsplit(':').next().is_some_and(|tag| tag.contains(filter))
                || id == filter
        };
        let of_revision = |revision: &RollbackCandidate| Choice {
            image: revision.editable_fields.image.clone(),
            source: Source::Revision(Box::new(revision.clone())),
        };
        let mut rows: Vec<Choice> = revisions.iter().filter(matches).map(of_revision).collect();

        let had: Vec<ImageRef> =
            revisions.iter().filter_map(|revision| ImageRef::parse(&revision.editable_fields.image).ok()).collect();
        let mut found = matching(&self.tags.all, filter, false);
        if found.is_empty() {
            let meant = similar_tag(filter, self.tags.all.iter().map(|image| image.tag.as_str()));
            found.extend(self.tags.all.iter().position(|image| Some(image.tag.as_str()) == meant));
        }
        // For an update, the revisions take the place of their newest tag, so that newer tags stay at the top.
        let was_had = |at: &usize| had.iter().any(|image| self.tags.all[*at].is(image));
        let of_tag = |at: &usize| Choice { image: self.tags.all[*at].text.clone(), source: Source::Tag(*at) };
        let (newer, older) = found.split_at(found.iter().position(was_had).filter(|_| is_update).unwrap_or(0));
        rows.splice(..0, newer.iter().map(of_tag));
        rows.extend(older.iter().filter(|at| !was_had(at)).map(of_tag));

        // The word stands behind the image that it means now.
        if let Some(proposed) = self.tags.keyword.as_ref().filter(|_| MANIFEST.starts_with(filter)) {
            let at = rows.iter().position(|row| row.image == proposed.image).map_or(0, |at| at + 1);
            rows.insert(at, Choice { image: MANIFEST.to_owned(), source: Source::Keyword });
        }
        rows
    }

    /// Returns whether a row is what a rollback would go back to.
    pub(super) fn is_target(&self, row: &Choice) -> bool {
        let Some(target) = &self.target else { return false };
        let image = &target.editable_fields.image;
        match &row.source {
            Source::Revision(revision) => {
                let is_meant = match (&target.revision, revision.copy.revision()) {
                    (Some(whole), Some(listed)) => whole.id() == listed.id,
                    _ => same(&row.image, image),
                };
                is_meant && !revision.is_now && !matches!(revision.copy, EngineCopy::Lost(_))
            }
            Source::Tag(at) => {
                let tag = &self.tags.all[*at];
                matches!(tag.here, None | Some(ImageRunState::Before))
                    && ImageRef::parse(image).is_ok_and(|image| tag.is(&image))
            }
            Source::Keyword | Source::Typed => false,
        }
    }

    /// Without a target, a rollback starts on the last revision that worked, and an update on the newest tag. Neither starts on a
    /// build that failed.
    fn first_choice(&self, purpose: &ImagePurpose) -> Option<usize> {
        let runs_well =
            |row: &Choice| matches!(&row.source, Source::Revision(it) if it.is_now && !it.fared.has_failed());
        let first = self.rows.iter().position(|row| match &row.source {
            Source::Revision(_) if !matches!(purpose, ImagePurpose::Rollback { .. }) => runs_well(row),
            Source::Revision(revision) => {
                let has_worked = revision.fared.is_good() && !revision.is_rolled_back;
                !revision.is_now && has_worked && !matches!(revision.copy, EngineCopy::Lost(_))
            }
            _ if matches!(purpose, ImagePurpose::Rollback { .. }) => false,
            Source::Tag(at) => {
                !matches!(self.tags.all[*at].here, Some(ImageRunState::Failed | ImageRunState::Failing))
                    && !self.tags.rolled_back.contains_key(at)
                    && !self.tags.failed_elsewhere.contains_key(at)
            }
            Source::Keyword | Source::Typed => false,
        });
        first.or_else(|| self.rows.iter().position(runs_well))
    }

    /// Returns the row that the typed text stands for, and adds one if none does. A row that merely resembles the text is never taken
    /// for it: the next key plans it.
    fn place_typed(&mut self, model: &Model, target: &PinTarget, typed: &str, filter: &str) -> usize {
        let ClusterState { world, facts, .. } = &model.clusters[target.cluster];
        let known = images_of(world, facts, &target.group, &target.key, model.now);
        // What a push prints is a digest, unless a service had an image with that id.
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

        let is_it = |row: &Choice| row.id() == typed || row.image == image || without_digest(&row.image) == image;
        let by_other_tag = only_completion.map(|(at, _)| at);
        if let Some(at) = self.rows.iter().position(is_it) {
            return at;
        }
        if let Some(at) =
            self.rows.iter().position(|row| matches!(row.source, Source::Tag(at) if Some(at) == by_other_tag))
        {
            self.rows[at].image = image;
            return at;
        }
        self.rows.insert(0, Choice { image, source: Source::Typed });
        0
    }

    /// Finds a row by its id. Tags that turn out to name the same image become one row.
    pub(super) fn position(&self, id: &str) -> Option<usize> {
        let is_alias = |row: &Choice| match (&row.source, ImageRef::parse(id)) {
            (Source::Tag(at), Ok(image)) => self.tags.all[*at].tags().any(|tag| Some(tag) == image.tag.as_deref()),
            _ => without_digest(row.id()) == id,
        };
        self.rows.iter().position(|row| row.id() == id).or_else(|| self.rows.iter().position(is_alias))
    }

    /// Returns what has to be typed for a row: its tag, unless it is of another repository or a repository was typed.
    pub(super) fn short_text(&self, choice: &Choice, typed: &str) -> String {
        let image = without_digest(&choice.image);
        let tag = self.own_repository.as_ref().and_then(|own| image.strip_prefix(own.as_str())?.strip_prefix(':'));
        tag.filter(|_| !typed.contains('/')).unwrap_or(image).to_owned()
    }

    /// Returns whether the typed text is only the start of a listed tag, as far as is known.
    pub(super) fn is_unfinished(&self, choice: &Choice) -> bool {
        let begins_so = |row: &Choice| row.image != choice.image && row.image.starts_with(&choice.image);
        matches!(choice.source, Source::Typed) && self.rows.iter().any(begins_so)
    }

    /// Returns whether registries are asked for all that the checks of a row need.
    pub(super) fn is_worth_checking(&self, choice: &Choice, facts: &Facts) -> bool {
        let is_complete = !matches!(choice.source, Source::Typed) || matches!(self.typed, Some(Completed::Is(_)));
        let is_limited = ImageRef::parse(&choice.image).is_ok_and(|image| facts.is_exhausted(&image.host));
        is_complete && !is_limited && !self.is_unfinished(choice)
    }

    /// Returns the queries for the list, and for the rows on the screen. If the rate limit of the registry is nearly used up, only
    /// the chosen row is asked for.
    pub(super) fn queries(&self, facts: &Facts, shown: &[Choice], chosen: Option<&Choice>) -> BTreeSet<FactQuery> {
        let mut wants = BTreeSet::from_iter(self.tags.repository.clone().map(FactQuery::Tags));
        if let Some(Completed::Needs(needed)) = &self.typed {
            wants.extend(needed.iter().cloned());
        }
        let is_spared = |choice: &Choice| {
            let Ok(image) = ImageRef::parse(&choice.image) else { return true };
            let is_chosen = chosen.is_some_and(|chosen| chosen.image == choice.image);
            facts.is_exhausted(&image.host)
                || facts.is_listed_locally(image.repository())
                || facts.is_dated(&choice.image)
                || (facts.is_scarce(&image.host) && !is_chosen)
        };
        for choice in shown {
            match (&choice.source, facts.image(&choice.image)) {
                (Source::Revision(revision), _) => wants.extend(wants_of(revision, facts)),
                (Source::Tag(_), _) if is_spared(choice) => {}
                (Source::Tag(_), Fact::Unknown | Fact::Pending) => {
                    wants.extend([FactQuery::Image(choice.image.clone())]);
                }
                (Source::Tag(at), Fact::Known { .. }) => {
                    wants.extend(self.tags.all[*at].by_digest().map(FactQuery::ImageInfo));
                }
                _ => {}
            }
        }
        wants
    }
}

/// Returns the repository whose tags are listed for a typed text, and the text that filters them.
fn search<'t>(typed: &'t str, runs: Option<&ImageRef>) -> (Option<String>, &'t str) {
    let own = runs.map(|image| image.repository().to_owned());
    let name = typed.split('@').next().unwrap_or_default();
    match name.rsplit_once(':').filter(|(repository, tag)| *repository != "sha256" && !tag.contains('/')) {
        Some((repository, tag)) if runs.is_some_and(|image| image.name() == repository) => (own, tag),
        Some((repository, tag)) if ImageRef::parse(repository).is_ok() => (Some(repository.to_owned()), tag),
        // A repository without a tag, unless it is the beginning of the one that runs.
        None if name.contains('/') && own.as_ref().is_some_and(|own| own.starts_with(name)) => (own, ""),
        None if name.contains('/') && ImageRef::parse(name).is_ok() => (Some(name.to_owned()), ""),
        _ => (own, if name.is_empty() { typed } else { name }),
    }
}
