//! The services that a pin covers, and the images that can be chosen for them.

use std::collections::{BTreeMap, BTreeSet};

use pinnace_core::history;
use pinnace_core::history::rebuilt::local_name;
use pinnace_core::history::returned::{RollbackDecision, rolled_back_images};
use pinnace_core::history::{evidence, failed_here};
use pinnace_core::image::registry::tags::{
    self, CandidateInput, CommitTags, ProposalInput, ProposedImage, TagCandidate,
};
use pinnace_core::image::registry::{Build, FactQuery, POSTGRES, VersionManifest};
use pinnace_core::pins::{PinDoc, PinScope, covers};
use pinnace_core::plan::Step;
use pinnace_core::reference::ImageRef;
use pinnace_core::reference::commit::digits_apart;
use pinnace_core::swarm::{GroupKey, Service, is_postgres};
use pinnace_core::timeline::RunVerdict;

use crate::model::clusters::ClusterState;
use crate::widgets::tag_list::{CompletionState, PartialRef};

/// The services that a pin covers.
pub(crate) struct CoveredServices<'a> {
    group: &'a GroupKey,
    services: Vec<&'a Service>,
    /// The images in their specs: those that did not fail first, then the most common.
    pub runs: Vec<ImageRef>,
}

impl<'a> CoveredServices<'a> {
    /// Lists the services of a group that a pin covers; none without a pin.
    pub(crate) fn new(cluster: &'a ClusterState, group: &'a GroupKey, key: Option<&PinScope>) -> Self {
        let mine = |service: &&Service| key.is_some_and(|key| covers(key, group, service));
        let services: Vec<&Service> = cluster.world.members(group).filter(mine).collect();
        let mut counts: BTreeMap<String, (bool, usize)> = BTreeMap::new();
        for service in &services {
            let good = !failed_here(&cluster.world, group, service, service.image());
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
            let records = world.history(self.group).newest_first().filter_map(|entry| entry.record.as_ref());
            let steps = records
                .flat_map(|record| &record.plan.steps)
                .filter_map(Step::service)
                .filter(|of| *of.id == service.id);
            let mut texts: BTreeSet<&str> = world.tasks(&service.id).iter().map(|task| task.image.as_str()).collect();
            texts.extend(steps.flat_map(|step| [step.from.image.as_str(), step.to.image.as_str()]));
            texts.extend(service.previous.iter().map(|places| places.image.as_str()));
            texts.insert(service.image());
            for text in texts {
                let Ok(image) = ImageRef::parse(text) else { continue };
                let past = evidence(world, self.group, service, text);
                if past.has_failed() {
                    failed.insert(image);
                } else if past.verdict == RunVerdict::Ran {
                    ran.insert(image);
                }
            }
        }
        (ran.into_iter().collect(), failed.into_iter().collect())
    }

    /// Returns the images of a list that were rolled back in the services, by their index.
    fn rolled_back(&self, cluster: &ClusterState, all: &[TagCandidate]) -> BTreeMap<usize, RollbackDecision> {
        let mut found = BTreeMap::new();
        let images = self.services.iter().flat_map(|service| rolled_back_images(&cluster.world, self.group, service));
        for (image, decision) in images {
            if let Some(at) = all.iter().position(|one| one.is(&image)) {
                found.entry(at).or_insert(decision);
            }
        }
        found
    }

    /// Returns the queries for what is known of the images that ran in the services.
    pub(crate) fn history_queries(&self, cluster: &ClusterState) -> BTreeSet<FactQuery> {
        let of = |service: &&Service| history::queries(&cluster.world, self.group, service, &cluster.facts);
        self.services.iter().flat_map(of).collect()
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

    /// Returns the repository to list: the typed one if it is complete, or cannot
    /// become the running one; else the running one.
    pub(crate) fn repository(&self, typed: &PartialRef) -> Option<String> {
        let runs = self.runs.first().map(|image| image.repository().to_owned());
        let is_part = runs.as_ref().is_some_and(|runs| runs.contains(&typed.text));
        match &typed.repository {
            Some(repository) if typed.tag.is_some() || !is_part => Some(repository.clone()),
            _ => runs,
        }
    }

    /// Collects all images that can be chosen for the services, by this pin document.
    pub(crate) fn fill(&self, list: &mut CompletionState, cluster: &ClusterState, doc: &PinDoc) {
        let mut proposals = self.proposals(cluster, doc);
        list.keyword = proposals.first().filter(|proposal| list.whole && !proposal.newer).cloned();
        let Some(repository) = &list.repository else {
            list.all.clear();
            return;
        };
        if !list.whole {
            // A repository is typed, so proposals from other repositories are left out.
            let asked = ImageRef::parse(repository);
            let is_there = |image: &ImageRef| asked.as_ref().is_ok_and(|asked| asked.same_repository(image));
            proposals.retain(|one| ImageRef::parse(&one.image).is_ok_and(|image| is_there(&image)));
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
        list.is_complete = names.is_some_and(|tags| !tags.cut);
        list.digits = digits_apart(list.all.iter().map(|image| image.tag.as_str()));

        let facts = &cluster.facts;
        let running = self.runs.iter().find(|image| image.repository() == repository).zip(names);
        let commits = running.map(|(image, tags)| CommitTags::of(image, &tags.names, facts)).unwrap_or_default();
        let is_local = facts.is_listed_locally(repository);
        let known = list.all.iter().filter(|image| image.here.is_some() || is_local);
        list.date_queries = Build::queries(known.map(|image| image.text.as_str()), facts);
        list.date_queries.extend(commits.queries(list.reach, facts));
        list.coverage = commits.coverage(facts);
    }
}
