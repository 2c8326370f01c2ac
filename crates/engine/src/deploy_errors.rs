//! The errors that a deploy has brought to tasks that keep running.

use std::time::Duration;

use futures_util::FutureExt as _;
use pinnace_core::diagnosis::erring::Erring;
use pinnace_core::diagnosis::running_logs::lately_deployed;
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::swarm::postmortem::NewError;
use pinnace_core::swarm::{GroupKey, Service};
use pinnace_core::time::Time;
use pinnace_core::world::World;

use crate::cluster::Cluster;

/// The longest wait for an error to come again, before a release is blamed for it.
const LONGEST_CONFIRMATION: Duration = Duration::from_secs(20);
/// A change, which may be a rollback, waits no longer for logs.
const BRIEF_READING: Duration = Duration::from_secs(2);
/// An error of this age came while a task was watched, and not with its start.
const JUST_NOW: Duration = Duration::from_secs(8);

/// Whether an error has to come once more before it counts against a release.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Confirmation {
    Awaited,
    /// No release is blamed then.
    Skipped,
}

impl Cluster {
    /// Lists the errors that the new tasks of these services keep logging, by their names. One that has not come since `all_up` was for
    /// want of a part that was still starting.
    pub async fn new_errors(
        &self,
        names: &[String],
        all_up: Option<Time>,
        confirmation: Confirmation,
    ) -> Vec<(String, NewError)> {
        if names.is_empty() {
            return Vec::new();
        }
        let Some(first) = self.world_with_logs(names).boxed().await else { return Vec::new() };
        let looked = self.docker.clock().now();
        let services = || names.iter().filter_map(|name| first.service_named(name));
        let pause = services().filter_map(|service| pause_to_confirm(&first, service, looked)).max();
        let Some(pause) = pause.filter(|_| confirmation == Confirmation::Awaited) else {
            let erring = services().filter_map(|service| Some((service, Erring::of(&first, service)?)));
            let lasting = erring.filter(|(_, erring)| Some(erring.error.last) >= all_up);
            return lasting
                .filter_map(|(service, erring)| {
                    Some((service.name.clone(), NewError { is_blamed: false, ..erring.as_new_error()? }))
                })
                .collect();
        };

        // A program may log errors while it warms up.
        tokio::time::sleep(pause).await;
        let second = self.world_with_logs(names).boxed().await.unwrap_or_default();
        let confirmed = |service: &Service| {
            let erring = Erring::of(&second, second.service_named(&service.name)?)?;
            let goes_on = erring.error.last.since(first.last_logged_error(&service.id).unwrap_or(looked)) >= pause / 2;
            Some((service.name.clone(), erring.as_new_error().filter(|_| goes_on)?))
        };
        services().filter_map(confirmed).collect()
    }

    /// Reads the logs of the services of a group that were deployed lately, before they are taken to work.
    pub async fn learn_logs_of_deploys(&self, group: &GroupKey, world: &mut World) {
        let deployed = lately_deployed(world, world.members(group));
        let ids: Vec<ServiceId> = deployed.into_iter().map(|service| service.id.clone()).collect();
        let _ = tokio::time::timeout(BRIEF_READING, self.learn_concerns(&ids, world).boxed()).await;
    }

    /// Reads the swarm, the logs of some services, and what may explain their errors.
    async fn world_with_logs(&self, names: &[String]) -> Option<World> {
        let mut world = self.world().await.ok()?;
        let mut ids: Vec<ServiceId> =
            names.iter().filter_map(|name| Some(world.service_named(name)?.id.clone())).collect();
        self.learn_concerns(&ids, &mut world).await;
        ids.retain(|id| world.recurring_error(id).is_some());
        self.learn_circumstances(&ids, &mut world).await;
        Some(world)
    }
}

/// Returns how long to wait for further errors of a service: it is blamed for one, or has just logged too few to tell.
fn pause_to_confirm(world: &World, service: &Service, now: Time) -> Option<Duration> {
    match Erring::of(world, service) {
        Some(erring) => {
            erring.as_new_error()?.is_blamed.then(|| erring.error.telling_pause().min(LONGEST_CONFIRMATION))
        }
        None => (now.since(world.last_logged_error(&service.id)?) < JUST_NOW).then_some(LONGEST_CONFIRMATION),
    }
}
