//! The server that may be why a running service logs errors.

use crate::diagnosis::NEIGHBOURS;
use crate::history::{Deploy, last_deploy};
use crate::swarm::postmortem::{LoggedError, Topic};
use crate::swarm::{GroupKey, HealthState, Service};
use crate::time::Time;
use crate::timeline::limits::{CERTAIN_DEPLOY, DEFAULT_WAIT, USUAL_START};
use crate::world::World;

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
    if found.is_some() || !error.is_status {
        return found;
    }

    // The servers of a proxy are named in its configuration, which is not read.
    let members = world.member_ids(&GroupKey::of(client)).iter().filter_map(|id| world.services.get(id));
    let mut neighbours = world.used_by(client).chain(members).take(NEIGHBOURS);
    let has_own_error = |other: &&Service| {
        world
            .recurring_error(&other.id)
            .is_some_and(|own| !own.is_status && own.since().apart(error.since()) <= USUAL_START)
    };
    let service = neighbours.find(|other| other.id != client.id && has_own_error(other))?;
    Some(SuspectServer { service, sign: ServerSign::LogsErrors })
}

/// Finds a server that was changed after the client's own deploy, and just before its errors. Its new answers may break the client
/// without any error about a connection.
fn changed_in_between<'a>(world: &'a World, client: &'a Service, error: &LoggedError) -> Option<SuspectServer<'a>> {
    let past = error.past.filter(|past| past.is_beginning && !error.words.topic.is_own())?;
    let earliest = past.deployed.after(CERTAIN_DEPLOY).max(error.since().before(DEFAULT_WAIT));
    world.used_by(client).take(NEIGHBOURS).find_map(|service| {
        let deploy = last_deploy(world, service).filter(|deploy| (earliest..=error.since()).contains(&deploy.at))?;
        Some(SuspectServer { service, sign: ServerSign::Changed(deploy) })
    })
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
    let works = |other: &&Service| world.knows_running_log(&other.id) && world.recurring_error(&other.id).is_none();
    // A password or a name can be wrong for one client alone.
    let is_for_all = !matches!(error.words.topic, Topic::Password | Topic::Unresolved);
    if complaining.is_none() && is_for_all && others.iter().any(works) {
        return None;
    }

    // A stack's services are written one after another.
    let is_just_before =
        |at: Time| (error.since().before(DEFAULT_WAIT)..=error.since().after(USUAL_START)).contains(&at);
    if let Some(deploy) = last_deploy(world, server).filter(|deploy| is_just_before(deploy.at)) {
        return Some(ServerSign::Changed(deploy));
    }
    let has_restarted = world.running_tasks(&server.id).any(|task| {
        task.since.is_some_and(is_just_before) && task.created > server.created.map(|at| at.after(USUAL_START))
    });
    if has_restarted { Some(ServerSign::Restarted) } else { complaining.map(ServerSign::FailsForOthers) }
}
