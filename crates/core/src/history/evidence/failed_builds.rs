//! The swarm's memory of failed builds. A build that failed or was rolled back in one service is suspect for all that could run it.
//!
//! The memory stores nothing of its own. It joins what [`RolledBack`] knows of each service, so it lasts as long as the journal does.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use super::{Reversal, RolledBack};
use crate::image::registry::FactQuery;
use crate::journal::ChangeEntry;
use crate::reference::{Digest, ImageRef};
use crate::swarm::{GroupKey, Service};
use crate::timeline::Workload;
use crate::world::World;

/// The most services whose task histories are read for one repository. Those that were updated last come first.
const HISTORIES: usize = 20;

/// The failed builds of one repository, under any of their tags.
#[derive(Default)]
pub struct FailedBuilds<'a>(Vec<(&'a Service, RolledBack)>);

impl<'a> FailedBuilds<'a> {
    pub fn of(world: &'a World, image: &ImageRef) -> Self {
        let all = witnesses(world, image).into_iter();
        let all = all.map(|service| (service, RolledBack::of(world, &GroupKey::of(service), service)));
        Self(all.filter(|(_, builds)| !builds.is_empty()).collect())
    }

    /// Returns what has to be read before the memory of a repository is complete.
    pub fn queries(world: &World, image: &ImageRef) -> BTreeSet<FactQuery> {
        let mut services = witnesses(world, image);
        let mut queries = BTreeSet::new();
        for group in services.iter().map(|service| GroupKey::of(service)).collect::<BTreeSet<_>>() {
            // In most groups nothing has ever gone wrong, so their records are not read.
            if world.history(&group).newest_first().any(ChangeEntry::may_have_gone_back) {
                queries.extend(RolledBack::queries(world, &group));
            }
        }
        services.retain(|service| service.previous.as_ref().is_some_and(|previous| previous.image != service.image()));
        services.sort_by_key(|service| Reverse(service.last_update()));
        queries
            .extend(services.into_iter().take(HISTORIES).filter_map(|service| RolledBack::task_query(world, service)));
        queries
    }

    /// Iterates over the services in which a build failed or was rolled back. The digest decides if it is known.
    pub fn find(&self, image: &ImageRef, digest: Option<&Digest>) -> impl Iterator<Item = (&'a Service, Reversal)> {
        self.0.iter().filter_map(move |(service, builds)| Some((*service, builds.find(image, digest)?)))
    }

    /// Lists those of them of which an operator is warned. A rollback of several edits at once says too little about the image.
    pub fn warning_services(&self, image: &ImageRef, digest: Option<&Digest>) -> Vec<(&'a Service, Reversal)> {
        self.find(image, digest).filter(|(_, reversal)| *reversal != Reversal::WithOtherEdits).collect()
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

/// Lists the servers that run a repository, and have had another spec. A job runs another command of its image, so it proves nothing.
fn witnesses<'a>(world: &'a World, image: &ImageRef) -> Vec<&'a Service> {
    let name = image.path.rsplit('/').next().unwrap_or_default();
    let is_witness = |service: &&Service| {
        service.previous.is_some()
            && service.image().contains(name)
            && ImageRef::parse(service.image()).is_ok_and(|own| own.same_repository(image))
            && world.health(&service.id).is_none_or(|health| health.workload == Workload::Server)
    };
    world.services.values().filter(is_witness).collect()
}
