//! Collects the tags that the image chooser offers for a pin: first the version manifest's proposals, then the
//! repository's tags.
//!
//! Nothing here blocks. An image that is not known yet joins the list when its query is answered.

use std::collections::{BTreeMap, BTreeSet};

use pinnace_core::diagnosis::cause::console_rollback_target;
use pinnace_core::history::rebuilt::local_name;
use pinnace_core::history::returned::{RollbackDecision, rolled_back_images};
use pinnace_core::history::{self, FailedBuilds, RollbackTarget, TargetSearch, evidence, failed_here};
use pinnace_core::image::registry::tags::{
    self, CandidateInput, CommitTagCoverage, CommitTags, DateReach, ImageRunState, ProposalInput, ProposedImage,
    TagCandidate,
};
use pinnace_core::image::registry::{Build, FactQuery, Facts, POSTGRES, VersionManifest};
use pinnace_core::pins::{PinDoc, covers};
use pinnace_core::reference::ImageRef;
use pinnace_core::reference::commit::{commit_in, digits_apart};
use pinnace_core::swarm::{GroupKey, Service, is_postgres};
use pinnace_core::timeline::RunVerdict;

use crate::model::clusters::ClusterState;
use crate::prompts::PinTarget;

#[derive(Clone, Debug, Default)]
pub(super) struct TagList {
    /// The repository whose tags are listed; `None` if neither the typed text nor a service names one.
    pub repository: Option<String>,
    pub all: Vec<TagCandidate>,
    /// The images that were rolled back in the pinned services, by index into `all`.
    pub rolled_back: BTreeMap<usize, RollbackDecision>,
    /// The images that failed or were rolled back in some other service, as a map from the index into `all` to that
    /// service's name.
    pub failed_elsewhere: BTreeMap<usize, String>,
    /// The image that the keyword `manifest` currently resolves to.
    pub keyword: Option<ProposedImage>,
    /// True if the registry has listed all of the repository's tags.
    pub is_complete: bool,
    /// The number of hex digits needed to tell the listed commit tags apart.
    pub digits: usize,
    /// How many commit tags have a known build date. Only set while some tags have no date, and therefore cannot be
    /// sorted.
    pub coverage: Option<CommitTagCoverage>,
    /// True if reading build dates does not count against the registry's pull limit, as far as was known when the list
    /// was built.
    pub reads_dates: bool,
    /// True if every tag contains a commit hash.
    pub are_commits: bool,
    pub date_queries: BTreeSet<FactQuery>,
}

impl TagList {
    /// Keeps only the tags that also exist in all of the `others` repositories.
    pub(super) fn keep_common(&mut self, others: &BTreeSet<String>, facts: &Facts) {
        let own = self.repository.clone().unwrap_or_default();
        let has = |repository: &String, tag: &str| {
            facts.tags(repository).known().is_some_and(|tags| tags.names.iter().any(|name| name == tag))
        };
        self.all.retain_mut(|image| {
            let common = image.tags().find(|tag| others.iter().all(|other| has(other, tag))).map(str::to_owned);
            // A proposal from a different repository is not a common tag.
            let Some(tag) = common.filter(|_| !image.is_elsewhere) else { return false };
            if tag != image.tag {
                image.text = format!("{own}:{tag}");
                image.also.retain(|other| *other != tag);
                image.also.push(std::mem::replace(&mut image.tag, tag));
            }
            true
        });
        self.rolled_back.clear();
        self.failed_elsewhere.clear();
        self.keyword = None;
    }
}

/// The services that a pin covers.
pub(super) struct CoveredServices<'a> {
    group: &'a GroupKey,
    pub services: Vec<&'a Service>,
    /// The images in the services' specs. Images that did not fail come first, and then the most common.
    pub runs: Vec<ImageRef>,
}

impl<'a> CoveredServices<'a> {
    pub(super) fn new(cluster: &'a ClusterState, PinTarget { group, key, .. }: &'a PinTarget) -> Self {
        let mine = |service: &&Service| covers(key, group, service);
        let services: Vec<&Service> = cluster.world.members(group).filter(mine).collect();
        let mut counts: BTreeMap<String, (bool, usize)> = BTreeMap::new();
        for service in &services {
            let good = !failed_here(&cluster.world, service, service.image());
            // The id of a local build is in no repository, so use the build's tag.
            let image =
                local_name(service, &cluster.world).map_or_else(|| service.image().to_owned(), |name| name.text);
            let (well, count) = counts.entry(image).or_insert((good, 0));
            (*well, *count) = (*well && good, *count + 1);
        }
        let runs = counts.into_iter().filter_map(|(text, order)| Some((order, ImageRef::parse(&text).ok()?)));
        let mut runs: Vec<_> = runs.collect();
        runs.sort_by(|a, b| b.cmp(a));
        Self { group, services, runs: runs.into_iter().map(|(_, image)| image).collect() }
    }

    /// Returns two lists: the images that are proven to have run in these services, and the images that failed in them.
    fn past(&self, cluster: &ClusterState) -> (Vec<ImageRef>, Vec<ImageRef>) {
        let world = &cluster.world;
        let (mut ran, mut failed) = (BTreeSet::new(), BTreeSet::new());
        for service in &self.services {
            for text in history::images_had(world, service) {
                let Ok(image) = ImageRef::parse(text) else { continue };
                let past = evidence(world, service, text);
                // The fault may be in another part of the spec, but the row must not look healthy.
                let fails_now = text == service.image() && world.state(&service.id).is_trouble();
                if past.has_failed() || fails_now {
                    failed.insert(image);
                } else if past.verdict == RunVerdict::Ran {
                    ran.insert(image);
                }
            }
        }
        (ran.into_iter().collect(), failed.into_iter().collect())
    }

    /// Returns the default rollback target, or `None` if there is none or the pin covers several services.
    pub(super) fn rollback_target(&self, cluster: &ClusterState) -> Option<Box<RollbackTarget>> {
        let [service] = self.services[..] else { return None };
        match console_rollback_target(&cluster.world, &cluster.facts, service) {
            TargetSearch::Found(target) => Some(target),
            _ => None,
        }
    }

    /// Finds the images in `all` that were rolled back in these services, keyed by index.
    fn rolled_back(&self, cluster: &ClusterState, all: &[TagCandidate]) -> BTreeMap<usize, RollbackDecision> {
        let mut found = BTreeMap::new();
        let images = self.services.iter().flat_map(|service| rolled_back_images(&cluster.world, self.group, service));
        for (image, decision) in images {
            if let Some(at) = all.iter().position(|candidate| candidate.is(&image)) {
                found.entry(at).or_insert(decision);
            }
        }
        found
    }

    /// Finds the images in `all` that failed in some other service. Images that these services have run are skipped,
    /// because their own history is better evidence.
    fn failed_elsewhere(&self, cluster: &ClusterState, all: &[TagCandidate]) -> BTreeMap<usize, String> {
        let builds = self.runs.first().map_or_default(|image| FailedBuilds::of(&cluster.world, image));
        let is_new = |image: &TagCandidate| matches!(image.here, None | Some(ImageRunState::Moved));
        let find = |image: &TagCandidate| {
            let digest = image.digest.clone().or_else(|| cluster.facts.digest(&image.text));
            let found = builds.warning_services(&ImageRef::parse(&image.text).ok()?, digest.as_ref());
            let (other, _) = found.into_iter().find(|(other, _)| self.services.iter().all(|own| own.id != other.id))?;
            Some(other.name.clone())
        };
        let untried = all.iter().enumerate().filter(|(_, image)| !builds.is_empty() && is_new(image));
        untried.filter_map(|(at, image)| Some((at, find(image)?))).collect()
    }

    /// Returns the queries needed to tell which images worked or failed, in these services and in others of the same
    /// repository.
    pub(crate) fn history_queries(&self, cluster: &ClusterState) -> BTreeSet<FactQuery> {
        let of = |service: &&Service| history::queries(&cluster.world, self.group, service, &cluster.facts);
        let failed_builds = self.runs.first().map(|image| FailedBuilds::queries(&cluster.world, image));
        self.services.iter().flat_map(of).chain(failed_builds.unwrap_or_default()).collect()
    }

    /// Returns the component, such as PostgreSQL, under which pgEdge's version manifest lists the images for these
    /// services.
    fn component<'m>(&self, manifest: &'m VersionManifest) -> Option<&'m str> {
        if self.services.iter().any(|service| is_postgres(service)) {
            return Some(POSTGRES);
        }
        manifest.component_of(self.runs.first()?)
    }

    /// Returns the images that pgEdge's version manifest offers for these services. The Postgres and Spock versions
    /// come from the pin document, or else from the first running image that reveals them.
    fn proposals(&self, cluster: &ClusterState, doc: &PinDoc) -> Vec<ProposedImage> {
        let Some(manifest) = cluster.facts.versions().known() else { return Vec::new() };
        let Some(component) = self.component(manifest) else { return Vec::new() };
        let (postgres, spock) = (doc.postgres_version.as_deref(), doc.spock_version.as_deref());
        let of = |runs| tags::proposals(manifest, component, &ProposalInput { postgres, spock, runs });
        let found = self.runs.iter().map(|image| of(Some(image))).find(|found| !found.is_empty());
        found.unwrap_or_else(|| of(None))
    }

    /// Returns the repository of the services' most common image, preferring images that did not fail.
    pub(super) fn repository(&self) -> Option<String> {
        self.runs.first().map(|image| image.repository().to_owned())
    }

    /// Collects all images that can be chosen for these services from `repository` and from the version manifest.
    pub(super) fn tags(
        &self,
        cluster: &ClusterState,
        doc: &PinDoc,
        repository: Option<&String>,
        reach: DateReach,
    ) -> TagList {
        let mut proposals = self.proposals(cluster, doc);
        let keyword = proposals.first().filter(|proposal| !proposal.newer).cloned();
        let mut list = TagList { repository: repository.cloned(), keyword, are_commits: true, ..TagList::default() };
        let Some(repository) = repository else { return list };
        if Some(repository) != self.repository().as_ref() {
            // A repository is typed, so proposals from other repositories are left out.
            let asked = ImageRef::parse(repository);
            let is_there = |image: &ImageRef| asked.as_ref().is_ok_and(|asked| asked.same_repository(image));
            proposals.retain(|proposal| ImageRef::parse(&proposal.image).is_ok_and(|image| is_there(&image)));
        }
        let names = cluster.facts.tags(repository).known();
        let (ran, failed) = self.past(cluster);
        list.all = tags::candidates(&CandidateInput {
            repository,
            names: names.map(|tags| tags.names.as_slice()),
            is_cut: names.is_some_and(|tags| tags.cut),
            runs: &self.runs,
            ran: &ran,
            failed: &failed,
            proposals: &proposals,
            facts: &cluster.facts,
        });
        list.rolled_back = self.rolled_back(cluster, &list.all);
        list.failed_elsewhere = self.failed_elsewhere(cluster, &list.all);
        list.is_complete = names.is_some_and(|tags| !tags.cut);
        list.are_commits = list.all.iter().all(|image| commit_in(&image.tag).is_some());
        list.digits = digits_apart(list.all.iter().map(|image| image.tag.as_str()));

        let facts = &cluster.facts;
        let running = self.runs.iter().find(|image| image.repository() == repository).zip(names);
        let commits = running.map_or_default(|(image, tags)| CommitTags::of(image, &tags.names, facts));
        let is_local = facts.is_listed_locally(repository);
        let known = list.all.iter().filter(|image| image.here.is_some() || is_local);
        list.date_queries = Build::queries(known.map(|image| image.text.as_str()), facts);
        list.date_queries.extend(commits.queries(reach, facts));
        list.reads_dates = ImageRef::parse(repository).is_ok_and(|image| facts.has_free_lookups(&image.host));
        list.coverage = commits.coverage(facts);
        list
    }
}
