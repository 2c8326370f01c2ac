//! The services behind one that logs errors: those that its error or its spec names, and those to which a proxy may pass requests.
//!
//! A proxy names its backends in a configuration file, which pinnace does not read.

use std::collections::BTreeSet;

use crate::diagnosis::NEIGHBOURS;
use crate::diagnosis::calls::callees;
use crate::diagnosis::cause::chain::Chain;
use crate::diagnosis::cause::complaint::Complaint;
use crate::diagnosis::cause::suspect::{Cause, Suspect};
use crate::diagnosis::cause::used_service::{Event, UsedService};
use crate::history::last_deploy;
use crate::reference::ImageRef;
use crate::swarm::postmortem::Topic;
use crate::swarm::{GroupKey, Service};
use crate::timeline::activity::{ErrorOnset, LoggedError};
use crate::timeline::limits::{CLIENT_FOLLOWS, SAME_ONSET, SLACK};
use crate::world::{Undo, World};

/// The programs whose images are proxies, whatever format their access logs have.
const PROXIES: [&str; 7] = ["nginx", "traefik", "caddy", "haproxy", "envoy", "varnish", "proxy"];

pub(crate) fn has_proxy_image(service: &Service) -> bool {
    ImageRef::parse(service.image()).is_ok_and(|image| {
        let name = image.repository().rsplit('/').next().unwrap_or_default();
        name.split(['-', '_']).any(|word| PROXIES.contains(&word))
    })
}

/// Returns whether an error is failed requests that a proxy has only passed on.
pub(crate) fn is_passed_on(world: &World, service: &Service, error: &LoggedError) -> bool {
    let has_proxy_log = world.running_log(&service.id).is_some_and(|log| log.is_of_proxy);
    // A proxy that logs a reason of its own, such as a loop of rewrites, has not passed anything on.
    let has_own_reason = error.explained.is_some() && !error.words.topic.is_about_peer();
    error.requests.is_some() && (has_proxy_image(service) || has_proxy_log) && !has_own_reason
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
    let mut seen = BTreeSet::from([&client.id]);
    let all = world.used_by(client).chain(members.take(NEIGHBOURS)).chain(attached);
    all.filter(|other| seen.insert(&other.id)).take(2 * NEIGHBOURS).collect()
}

/// Finds a service behind an error that is down, was scaled to 0, or was removed.
pub(super) fn down<'a>(world: &'a World, client: &'a Service, error: &'a LoggedError) -> Option<UsedService<'a>> {
    let only_down = |suspects: Vec<Suspect<'a>>| {
        suspects.into_iter().filter(Suspect::holds).filter_map(|suspect| match suspect.cause {
            Cause::Service(used) if used.event.is_outage() => Some(used),
            _ => None,
        })
    };
    let complaint = Complaint::of_error(world, client, error);
    let used = only_down(Chain::default().servers(&complaint)).next();
    if used.is_some() || !is_passed_on(world, client, error) || !complaint.named_services().is_empty() {
        return used;
    }
    // Nothing names the backend, so it has to be the only one that is down. A proxy's own deploy does not excuse its backends.
    let passed_on = Complaint { own_deploy: None, ..complaint };
    let mut behind = only_down(Chain::default().among(&passed_on, may_be_behind(world, client)));
    behind.next().filter(|_| behind.next().is_none())
}

/// Follows failing calls from service to service, and returns the last one that logs errors. `None` if the calls form a circle.
pub(super) fn last_failing<'a>(world: &'a World, client: &'a Service) -> Option<&'a Service> {
    let mut path = vec![client];
    while let Some(next) = failing_backend(world, path[path.len() - 1]) {
        if path.iter().any(|known| known.id == next.id) {
            return None;
        }
        path.push(next);
    }
    path[1..].last().copied()
}

/// Finds a service that a client calls, and whose own errors began together with the client's.
fn failing_backend<'a>(world: &'a World, client: &'a Service) -> Option<&'a Service> {
    let error = world.recurring_error(&client.id)?;
    let is_proxy = is_passed_on(world, client, error);
    let is_new = |error: &LoggedError| ErrorOnset::of(error) == ErrorOnset::WithDeploy;
    let named = callees(world, client, &error.words);
    let has_no_reason = error.requests.is_some() && error.explained.is_none();
    let may_call = |backend: &Service, own: &LoggedError| match error.words.topic {
        _ if !named.is_empty() => true,
        _ if is_proxy => !is_passed_on(world, backend, own),
        // The same requests fail in both services, and only the backend says why.
        _ if has_no_reason && !is_new(error) && own.is_like(error) && own.explained.is_some() => true,
        _ if !error.words.addresses.is_empty() || world.used_by(client).all(|used| used.id != backend.id) => false,
        Topic::Disk => own.words.topic == Topic::Disk,
        topic => topic.is_about_peer(),
    };

    let called = if named.is_empty() { may_be_behind(world, client) } else { named.clone() };
    let failing = called.into_iter().filter_map(|backend| Some((backend, world.recurring_error(&backend.id)?)));
    let together = failing.filter(|(backend, own)| own.began_with(error) && may_call(backend, own));
    // A bad release can make its database log errors, for example by using up the connections.
    let (backend, _) =
        together.filter(|(_, own)| is_proxy || is_new(own) || !is_new(error)).min_by_key(|(_, own)| !is_new(own))?;
    Some(backend)
}

/// Finds a service that the error names, if its last deploy lowered a limit and the error began with the tasks of that deploy.
pub(super) fn with_lower_limit<'a>(
    world: &'a World,
    client: &'a Service,
    error: &LoggedError,
) -> Option<UsedService<'a>> {
    world.named_in(client, &error.words).into_iter().find_map(|server| {
        let deploy = last_deploy(world, server).filter(|deploy| deploy.edits.iter().any(|edit| edit.lowers_limit))?;
        let started = world.running_tasks(&server.id).filter_map(|task| task.since).min()?;
        let first_work = deploy.at.before(SLACK)..=started.after(SAME_ONSET);
        let at = Some(deploy.at);
        let changed =
            UsedService { undo: Some(Undo::Deploy), ..UsedService::of(server, Event::Changed(Box::new(deploy)), at) };
        (error.is_beginning && first_work.contains(&error.oldest)).then_some(changed)
    })
}

/// Returns whether a server may be at fault for an error that names it: it got new tasks at that time, or other clients complain too.
/// That is not enough to blame the server, but it keeps the blame off the client's own deploy.
pub(super) fn is_in_doubt(world: &World, client: &Service, server: &Service, error: &LoggedError) -> bool {
    let around_onset = error.oldest.before(CLIENT_FOLLOWS)..=error.oldest.after(SAME_ONSET);
    let complains = |other: &Service| {
        let named = world.recurring_error(&other.id).map(|own| world.named_in(other, &own.words)).unwrap_or_default();
        other.id != client.id && named.iter().any(|named| named.id == server.id)
    };
    world.timeline(server).restart().is_some_and(|at| around_onset.contains(&at))
        || world.clients_of(server).take(NEIGHBOURS).any(complains)
}
