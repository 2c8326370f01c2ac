//! Finds the builds of a repository that failed anywhere in the swarm. A build that failed or was rolled back in one
//! service is suspect for every service that could run it. The console's image chooser, plans and the refresh all use
//! this.
//!
//! Nothing extra is stored. The result joins each service's [`RolledBack`] images, so it reaches back as far as the
//! journal does.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use super::{Reversal, RolledBack};
use crate::image::registry::FactQuery;
use crate::journal::ChangeEntry;
use crate::reference::{Digest, ImageRef};
use crate::swarm::{GroupKey, Service};
use crate::timeline::Workload;
use crate::world::World;

/// The maximum number of services whose task history is read for one repository. Recently updated services come first.
const HISTORIES: usize = 20;

/// The builds of one repository that failed or were rolled back in any service, under any tag.
#[derive(Default)]
pub struct FailedBuilds<'a>(Vec<(&'a Service, RolledBack)>);

impl<'a> FailedBuilds<'a> {
    pub fn of(world: &'a World, image: &ImageRef) -> Self {
        let all = witnesses(world, image).into_iter();
        let all = all.map(|service| (service, RolledBack::of(world, &GroupKey::of(service), service)));
        Self(all.filter(|(_, builds)| !builds.is_empty()).collect())
    }

    /// Returns the queries that must be answered before all failed builds of the image's repository are known.
    pub fn queries(world: &World, image: &ImageRef) -> BTreeSet<FactQuery> {
        let mut services = witnesses(world, image);
        let mut queries = BTreeSet::new();
        for group in services.iter().map(|service| GroupKey::of(service)).collect::<BTreeSet<_>>() {
            // Most groups have never had a failure or a rollback, so their records need not be read.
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

    /// Iterates over the services in which a build failed or was rolled back. Builds are matched by digest if it is
    /// known, and otherwise by tag.
    pub fn find(&self, image: &ImageRef, digest: Option<&Digest>) -> impl Iterator<Item = (&'a Service, Reversal)> {
        self.0.iter().filter_map(move |(service, builds)| Some((*service, builds.find(image, digest)?)))
    }

    /// Lists the services whose failure with this build justifies a warning. A rollback that also undid other edits is
    /// left out, because the image may not have been the cause.
    pub fn warning_services(&self, image: &ImageRef, digest: Option<&Digest>) -> Vec<(&'a Service, Reversal)> {
        self.find(image, digest).filter(|(_, reversal)| *reversal != Reversal::WithOtherEdits).collect()
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

/// Lists the long-running services that use the image's repository and have been updated at least once. One-off
/// services run a different command of the image, so they prove nothing.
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
