//! What is behind a proxy whose requests fail. It names those services in its configuration, which is not read.

use crate::diagnosis::NEIGHBOURS;
use crate::reference::ImageRef;
use crate::swarm::{GroupKey, HealthState, Service};
use crate::timeline::Workload;
use crate::timeline::activity::{ErrorOnset, LoggedError};
use crate::timeline::limits::USUAL_START;
use crate::world::World;

/// The programs whose images are proxies, whatever format their access logs have.
const PROXIES: [&str; 7] = ["nginx", "traefik", "caddy", "haproxy", "envoy", "varnish", "proxy"];

/// Returns whether an error is failed requests that a proxy has only passed on.
pub(super) fn is_passed_on(world: &World, service: &Service, error: &LoggedError) -> bool {
    let has_proxy_image = ImageRef::parse(service.image()).is_ok_and(|image| {
        let name = image.repository().rsplit('/').next().unwrap_or_default();
        name.split(['-', '_']).any(|word| PROXIES.contains(&word))
    });
    let has_proxy_log = world.running_log(&service.id).is_some_and(|log| log.is_of_proxy);
    // A proxy that logs a reason of its own, such as a loop of rewrites, has not passed anything on.
    let has_own_reason = error.explained.is_some() && !error.words.topic.is_about_peer();
    error.requests.is_some() && (has_proxy_image || has_proxy_log) && !has_own_reason
}

/// Lists the services to which one may pass requests, the likeliest first. A proxy is often in a stack of its own.
pub(crate) fn may_be_behind<'a>(world: &'a World, client: &'a Service) -> Vec<&'a Service> {
    let members = world.member_ids(&GroupKey::of(client)).iter().filter_map(|id| world.services.get(id));
    let is_proxy = world.recurring_error(&client.id).is_some_and(|error| is_passed_on(world, client, error));
    let mut attached = if is_proxy { world.in_networks_of(client) } else { Vec::new() };
    attached.sort_by_key(|other| {
        let is_well = world.recurring_error(&other.id).is_none() && !world.state(&other.id).is_trouble();
        (is_well, std::cmp::Reverse(other.last_update()))
    });
    let mut seen = std::collections::BTreeSet::from([&client.id]);
    let all = world.used_by(client).chain(members.take(NEIGHBOURS)).chain(attached);
    all.filter(|other| seen.insert(&other.id)).take(2 * NEIGHBOURS).collect()
}

/// Finds a service whose own errors began at the same time, and are nearer to their cause.
pub(super) fn erring_behind<'a>(world: &'a World, client: &'a Service, error: &LoggedError) -> Option<&'a Service> {
    let nearness = |service: &Service, error: &LoggedError| {
        let has_reason = error.requests.is_none() || (error.explained.is_some() && !error.words.topic.is_about_peer());
        (!is_passed_on(world, service, error), ErrorOnset::of(error) == ErrorOnset::WithDeploy, has_reason)
    };
    // Of an error whose beginning was not read, only its oldest line is known.
    let began_by =
        |one: &LoggedError, other: &LoggedError| !one.is_beginning || one.oldest <= other.oldest.after(USUAL_START);
    let erring =
        may_be_behind(world, client).into_iter().filter_map(|other| Some((other, world.recurring_error(&other.id)?)));
    let (service, _) = erring
        .filter(|(other, own)| nearness(other, own) > nearness(client, error))
        .filter(|(_, own)| began_by(own, error) && began_by(error, own))
        .rev()
        .max_by_key(|(other, own)| nearness(other, own))?;
    Some(service)
}

/// Lists the servers behind a proxy that answer no requests. One that does is not why those of others fail.
pub(super) fn silent_behind<'a>(world: &'a World, client: &'a Service) -> Vec<&'a Service> {
    let is_silent = |service: &&Service| {
        let Some(health) = world.health(&service.id).filter(|it| it.workload == Workload::Server) else { return false };
        let is_away = health.state.is_trouble() || health.state == HealthState::Stopped;
        is_away || world.running_log(&service.id).is_some_and(|log| log.visits.0.all == 0)
    };
    may_be_behind(world, client).into_iter().filter(is_silent).collect()
}
