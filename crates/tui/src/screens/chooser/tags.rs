//! The tags that can be chosen for the services of a pin: the proposals of the version manifest, then the tags of a repository.
//!
//! Nothing here blocks: an image that is not known yet joins the list when its query is answered.

use std::collections::{BTreeMap, BTreeSet};

use pinnace_core::diagnosis::cause::way_before_last_deploy;
use pinnace_core::history::rebuilt::local_name;
use pinnace_core::history::returned::{RollbackDecision, rolled_back_images};
use pinnace_core::history::{self, FailedBuilds, RollbackTarget, TargetSearch, evidence, failed_here};
use pinnace_core::image::registry::tags::{
    self, CandidateInput, CommitTags, Coverage, DateReach, ImageRunState, ProposalInput, ProposedImage, TagCandidate,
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
    /// The images that were rolled back in the services, by their index in `all`.
    pub rolled_back: BTreeMap<usize, RollbackDecision>,
    /// The images that failed or were rolled back in another service, by their index, each with the name of that service.
    pub failed_elsewhere: BTreeMap<usize, String>,
    /// The proposal that the word `manifest` stands for here.
    pub keyword: Option<ProposedImage>,
    /// Set if the registry has listed all its tags.
    pub is_complete: bool,
    /// The digits that tell its commits apart.
    pub digits: usize,
    /// Set while some commits have no date, and so no place.
    pub coverage: Option<Coverage>,
    /// Set if the registry was known to give dates for free when the list was made.
    pub reads_dates: bool,
    /// Set if each tag names its commit.
    pub are_commits: bool,
    pub date_queries: BTreeSet<FactQuery>,
}

impl TagList {
    /// Keeps the tags that other repositories have too.
    pub(super) fn keep_common(&mut self, others: &BTreeSet<String>, facts: &Facts) {
        let own = self.repository.clone().unwrap_or_default();
        let has = |repository: &String, tag: &str| {
            facts.tags(repository).known().is_some_and(|tags| tags.names.iter().any(|name| name == tag))
        };
        self.all.retain_mut(|image| {
            let common = image.tags().find(|tag| others.iter().all(|other| has(other, tag))).map(str::to_owned);
            // An image of another repository is no tag that all of them have.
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
    /// The images in their specs: those that did not fail first, then the most common.
    pub runs: Vec<ImageRef>,
}

impl<'a> CoveredServices<'a> {
    pub(super) fn new(cluster: &'a ClusterState, PinTarget { group, key, .. }: &'a PinTarget) -> Self {
        let mine = |service: &&Service| covers(key, group, service);
        let services: Vec<&Service> = cluster.world.members(group).filter(mine).collect();
        let mut counts: BTreeMap<String, (bool, usize)> = BTreeMap::new();
        for service in &services {
            let good = !failed_here(&cluster.world, service, service.image());
            // The id of a local build is in no repository, but its tag is.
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

    /// Returns the images that are proven to have run in the services, and those that failed there.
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

    /// Returns what the rollback key would go back to, if there is one service.
    pub(super) fn rollback_target(&self, cluster: &ClusterState) -> Option<Box<RollbackTarget>> {
        let [service] = self.services[..] else { return None };
        match way_before_last_deploy(&cluster.world, &cluster.facts, service) {
            TargetSearch::Found(target) => Some(target),
            _ => None,
        }
    }

    /// Returns the images of a list that were rolled back in the services, by their index.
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

    /// What an image has done in the services themselves is better evidence, so only the images that they never had are listed.
    fn failed_elsewhere(&self, cluster: &ClusterState, all: &[TagCandidate]) -> BTreeMap<usize, String> {
        let builds = self.runs.first().map(|image| FailedBuilds::of(&cluster.world, image)).unwrap_or_default();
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

    /// Returns the queries for what is known of the images that ran in the services.
    pub(crate) fn history_queries(&self, cluster: &ClusterState) -> BTreeSet<FactQuery> {
        let of = |service: &&Service| history::queries(&cluster.world, self.group, service, &cluster.facts);
        let failed_builds = self.runs.first().map(|image| FailedBuilds::queries(&cluster.world, image));
        self.services.iter().flat_map(of).chain(failed_builds.unwrap_or_default()).collect()
    }

    /// Returns the name of the services' component in the version manifest.
    fn component<'m>(&self, manifest: &'m VersionManifest) -> Option<&'m str> {
        if self.services.iter().any(|service| is_postgres(service)) {
            return Some(POSTGRES);
        }
        manifest.component_of(self.runs.first()?)
    }

    /// Returns the version manifest's proposals for the services: by the document's versions, else by those of
    /// the first running image that shows its versions.
    fn proposals(&self, cluster: &ClusterState, doc: &PinDoc) -> Vec<ProposedImage> {
        let Some(manifest) = cluster.facts.versions().known() else { return Vec::new() };
        let Some(component) = self.component(manifest) else { return Vec::new() };
        let (postgres, spock) = (doc.postgres_version.as_deref(), doc.spock_version.as_deref());
        let of = |runs| tags::proposals(manifest, component, &ProposalInput { postgres, spock, runs });
        let found = self.runs.iter().map(|image| of(Some(image))).find(|found| !found.is_empty());
        found.unwrap_or_else(|| of(None))
    }

    /// Returns the repository that most of them run from.
    pub(super) fn repository(&self) -> Option<String> {
        self.runs.first().map(|image| image.repository().to_owned())
    }

    /// Collects all images that can be chosen for the services, by this pin document.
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
        let commits = running.map(|(image, tags)| CommitTags::of(image, &tags.names, facts)).unwrap_or_default();
        let is_local = facts.is_listed_locally(repository);
        let known = list.all.iter().filter(|image| image.here.is_some() || is_local);
        list.date_queries = Build::queries(known.map(|image| image.text.as_str()), facts);
        list.date_queries.extend(commits.queries(reach, facts));
        list.reads_dates = ImageRef::parse(repository).is_ok_and(|image| facts.reads_dates(&image.host));
        list.coverage = commits.coverage(facts);
        list
    }
}
