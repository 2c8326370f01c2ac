//! The server that may be why a running service logs errors.

use crate::diagnosis::NEIGHBOURS;
use crate::history::{Deploy, last_deploy};
use crate::reference::ImageRef;
use crate::swarm::postmortem::Topic;
use crate::swarm::{GroupKey, HealthState, Service};
use crate::time::Time;
use crate::timeline::Workload;
use crate::timeline::activity::{ErrorOnset, LoggedError};
use crate::timeline::limits::{CERTAIN_DEPLOY, DEFAULT_WAIT, SLACK, USUAL_START};
use crate::world::World;

/// The programs whose images are proxies, whatever format their access logs have.
const PROXIES: [&str; 7] = ["nginx", "traefik", "caddy", "haproxy", "envoy", "varnish", "proxy"];

pub(super) struct SuspectServer<'a> {
    pub service: &'a Service,
    pub sign: ServerSign<'a>,
}

pub(super) enum ServerSign<'a> {
    Down,
    Changed(Deploy<'a>),
    Restarted,
    FailsForOthers(&'a Service),
    /// It logs errors of its own since the same time, which a proxy passes on.
    LogsErrors,
}

/// Lists the servers that an error is about. One that names none may be about any that the spec names.
fn meant<'a>(world: &'a World, client: &'a Service, error: &LoggedError) -> Vec<&'a Service> {
    let named = world.named_in(client, &error.words);
    if named.is_empty() && error.words.topic.is_about_peer() && error.words.addresses.is_empty() {
        return world.used_by(client).take(NEIGHBOURS).collect();
    }
    named
}

pub(super) fn suspect<'a>(world: &'a World, client: &'a Service, error: &LoggedError) -> Option<SuspectServer<'a>> {
    let servers = meant(world, client, error);
    let found = servers
        .into_iter()
        .find_map(|service| Some(SuspectServer { service, sign: sign(world, client, service, error)? }));
    let found = found.or_else(|| changed_in_between(world, client, error));
    if found.is_some() || error.requests.is_none() {
        return found;
    }
    let others = may_be_behind(world, client);
    erring_behind(world, client, error, &others)
        .or_else(|| is_passed_on(world, client, error).then(|| troubled_behind(world, error, &others))?)
}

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

/// Lists the services to which one may pass requests, the likeliest first. A proxy names them in its configuration, which is not
/// read, and is often in a stack of its own.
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
fn erring_behind<'a>(
    world: &'a World,
    client: &Service,
    error: &LoggedError,
    others: &[&'a Service],
) -> Option<SuspectServer<'a>> {
    let nearness = |service: &Service, error: &LoggedError| {
        let has_reason = error.requests.is_none() || (error.explained.is_some() && !error.words.topic.is_about_peer());
        (!is_passed_on(world, service, error), ErrorOnset::of(error) == ErrorOnset::WithDeploy, has_reason)
    };
    // Of an error whose beginning was not read, only its oldest line is known.
    let began_by =
        |one: &LoggedError, other: &LoggedError| !one.is_beginning || one.oldest <= other.oldest.after(USUAL_START);
    let erring = others.iter().filter_map(|other| Some((*other, world.recurring_error(&other.id)?)));
    let (service, _) = erring
        .filter(|(other, own)| nearness(other, own) > nearness(client, error))
        .filter(|(_, own)| began_by(own, error) && began_by(error, own))
        .rev()
        .max_by_key(|(other, own)| nearness(other, own))?;
    Some(SuspectServer { service, sign: ServerSign::LogsErrors })
}

/// Finds the one service behind a proxy that went down, or was changed, when the proxy's requests began to fail.
fn troubled_behind<'a>(world: &'a World, error: &LoggedError, others: &[&'a Service]) -> Option<SuspectServer<'a>> {
    let just_before = error.oldest.before(DEFAULT_WAIT)..=error.oldest.after(SLACK);
    let mut troubled = others.iter().filter(|_| error.is_beginning).filter_map(|service| {
        let health = world.health(&service.id).filter(|health| health.workload == Workload::Server)?;
        let sign = if health.state.is_trouble() && health.running == 0 {
            health.since.filter(|since| since.apart(error.oldest) <= DEFAULT_WAIT).map(|_| ServerSign::Down)?
        } else {
            // One that answers its requests is not why others fail.
            world.running_log(&service.id).filter(|log| log.visits.0.all == 0)?;
            ServerSign::Changed(last_deploy(world, service).filter(|deploy| just_before.contains(&deploy.at))?)
        };
        Some(SuspectServer { service, sign })
    });
    troubled.next().filter(|_| troubled.next().is_none())
}

/// Finds a server that was changed after the client's own deploy, and just before its errors. Its new answers may break the client
/// without any error about a connection.
fn changed_in_between<'a>(world: &'a World, client: &'a Service, error: &LoggedError) -> Option<SuspectServer<'a>> {
    let past = error.past.filter(|_| error.is_beginning && !error.words.topic.is_own())?;
    let earliest = past.deployed.after(CERTAIN_DEPLOY).max(error.oldest.before(DEFAULT_WAIT));
    world.used_by(client).take(NEIGHBOURS).find_map(|service| {
        let deploy = last_deploy(world, service).filter(|deploy| (earliest..=error.oldest).contains(&deploy.at))?;
        Some(SuspectServer { service, sign: ServerSign::Changed(deploy) })
    })
}

/// Finds a service of the same group that was deployed just before an error began. Time alone makes that no more than possible.
pub(super) fn deployed_before<'a>(
    world: &'a World,
    service: &Service,
    error: &LoggedError,
) -> Option<(&'a Service, Deploy<'a>)> {
    let just_before = error.oldest.before(DEFAULT_WAIT)..=error.oldest.after(SLACK);
    let group = GroupKey::of(service);
    let others = world.members(&group).filter(|other| error.is_beginning && other.id != service.id).take(NEIGHBOURS);
    let deploys = others.filter_map(|other| Some((other, last_deploy(world, other)?)));
    deploys.filter(|(_, deploy)| just_before.contains(&deploy.at)).max_by_key(|(_, deploy)| deploy.at)
}

fn sign<'a>(world: &'a World, client: &Service, server: &'a Service, error: &LoggedError) -> Option<ServerSign<'a>> {
    let health = world.health(&server.id)?;
    if (health.state.is_trouble() || health.state == HealthState::Stopped) && health.running == 0 {
        return Some(ServerSign::Down);
    }

    let others: Vec<&Service> =
        world.clients_of(server).filter(|other| other.id != client.id).take(NEIGHBOURS).collect();
    let complains = |other: &&Service| {
        world
            .recurring_error(&other.id)
            .is_some_and(|own| world.named_in(other, &own.words).iter().any(|named| named.id == server.id))
    };
    let complaining = others.iter().copied().find(complains);
    let works = |other: &&Service| world.knows_running_log(other) && world.recurring_error(&other.id).is_none();
    // A password or a name can be wrong for one client alone.
    let is_for_all = !matches!(error.words.topic, Topic::Password | Topic::Unresolved);
    if complaining.is_none() && is_for_all && others.iter().any(works) {
        return None;
    }

    // A stack's services are written one after another.
    let is_just_before = |at: Time| (error.oldest.before(DEFAULT_WAIT)..=error.oldest.after(USUAL_START)).contains(&at);
    if let Some(deploy) = last_deploy(world, server).filter(|deploy| is_just_before(deploy.at)) {
        return Some(ServerSign::Changed(deploy));
    }
    let has_restarted = world.running_tasks(&server.id).any(|task| {
        task.since.is_some_and(is_just_before) && task.created > server.created.map(|at| at.after(USUAL_START))
    });
    if has_restarted { Some(ServerSign::Restarted) } else { complaining.map(ServerSign::FailsForOthers) }
}
