//! A service that runs and keeps logging an error: who is blamed, and what to do.
//!
//! `timeline::activity` compares its logs with those of the previous revision, the services that it uses are judged as for a
//! crash, `proxy` and `jobs` find further neighbours, and `rule` decides.

mod facts;
mod jobs;
mod proxy;
mod rule;
mod watch;
mod words;

use self::rule::{Blame, ServerState, Signs};
use super::chain::Chain;
use super::complaint::Complaint;
use super::suspect::{Cause, Suspect};
use super::used_service::{Event, UsedService};
use crate::diagnosis::NEIGHBOURS;
use crate::history::{Deploy, Past, last_deploy};
use crate::swarm::Service;
use crate::swarm::postmortem::Topic;
use crate::text::command::Command;
use crate::timeline::activity::{ErrorOnset, LoggedError, NewError};
use crate::timeline::limits::{RECENT, SLACK};
use crate::world::World;

pub use self::facts::describe_log;
pub(crate) use self::facts::{describe_recovery, describe_stopped, stopped_work};
pub(crate) use self::proxy::may_be_behind;
pub use self::watch::{LogStanding, LogWatch, Purpose};

pub struct Erring<'a> {
    world: &'a World,
    service: &'a Service,
    pub error: &'a LoggedError,
    blame: Blame,
    /// The deploy that the logs were compared across.
    deploy: Option<Deploy<'a>>,
    /// The earlier deploy with which the error came.
    origin: Option<Deploy<'a>>,
    server: Option<UsedService<'a>>,
    job: Option<&'a Service>,
}

impl<'a> Erring<'a> {
    /// `None` unless a running task of the service keeps logging an error.
    pub fn of(world: &'a World, service: &'a Service) -> Option<Self> {
        let error = world.recurring_error(&service.id)?;
        let deploy = compared_deploy(world, service, error);
        let onset = if deploy.is_some() { ErrorOnset::of(error) } else { ErrorOnset::Unknown };
        let server = suspect_server(world, service, error);
        let job = jobs::suspect(world, service, error);

        let first_erring = world.earlier_erring_tasks(&service.id).pop();
        let origin = first_erring.and_then(|task| Past::of(world, service).deploy_of(task).cloned());

        let mut changed = deploy.iter().flat_map(|deploy| &deploy.edits).flat_map(|edit| &edit.names);
        let may_be_elsewhere = match error.words.topic {
            Topic::Disk | Topic::Machine => true,
            _ if proxy::is_passed_on(world, service, error) => true,
            Topic::Timeout | Topic::Connection | Topic::Password => world.named_in(service, &error.words).is_empty(),
            _ => false,
        };
        let blame = rule::decide(Signs {
            onset,
            names_own_change: changed.any(|name| error.words.variables.contains(name)),
            has_earlier_origin: origin.is_some(),
            server: match server.as_ref().map(|server| &server.event) {
                Some(Event::Fails | Event::ScaledToZero | Event::Removed) => ServerState::Down,
                Some(_) => ServerState::Suspect,
                None => ServerState::Clear,
            },
            began_with_job: job.is_some(),
            may_be_elsewhere,
        });
        let (server, job) = (server.filter(|_| blame == Blame::Server), job.filter(|_| blame == Blame::Job));
        Some(Self { world, service, error, blame, deploy, origin, server, job })
    }

    /// Returns whether its own last deploy is known not to be the cause.
    pub fn clears_deploy(&self) -> bool {
        matches!(self.blame, Blame::Server | Blame::Job | Blame::Later | Blame::Older)
    }

    /// Returns whether a deploy of its own is blamed.
    fn blames_release(&self) -> bool {
        matches!(self.blame, Blame::Release | Blame::EarlierRelease)
    }

    /// Returns the rollback of its own deploy, if that is blamed and has not been taken back.
    pub(super) fn own_remedy(&self) -> Option<Command> {
        let stands = self.blames_release() && !Past::of(self.world, self.service).has_gone_back();
        stands.then(|| Command::rollback(&self.service.name))
    }

    pub(crate) fn server_name(&self) -> Option<&'a str> {
        self.server.as_ref().map(|server| server.name)
    }

    /// Returns the other service that is blamed, with its remedy.
    pub(super) fn root(self) -> Option<(&'a Service, Option<Command>)> {
        let server = self.server?;
        Some((server.service?, server.remedy))
    }

    /// Returns what the end of a deploy says of it.
    fn as_new_error(&self, is_blamed: bool) -> NewError {
        let error = self.error;
        NewError {
            text: error.words.text.clone(),
            count: error.count,
            is_compared: error.past.is_some_and(|past| past.before.read().is_some_and(|log| log.errors == 0)),
            is_blamed,
            requests: error.requests.map(|requests| requests.all),
            job: self.job.map(|job| job.name.clone()),
        }
    }
}

/// Returns whether a service keeps logging errors for which no other service is blamed.
pub fn has_own_errors(world: &World, service: &Service) -> bool {
    Erring::of(world, service).is_some_and(|erring| erring.server.is_none())
}

/// Finds the other service that may be why one logs an error.
fn suspect_server<'a>(world: &'a World, client: &'a Service, error: &'a LoggedError) -> Option<UsedService<'a>> {
    let complaint = Complaint::of_error(world, client, error);
    let used = holding(Chain::default().servers(&complaint)).next().or_else(|| failing_for_others(&complaint));
    if used.is_some() || error.requests.is_none() {
        return used;
    }
    if let Some(erring) = proxy::erring_behind(world, client, error).and_then(|other| Erring::of(world, other)) {
        let own = UsedService::of(erring.service, Event::LogsErrors, None);
        let remedy = erring.own_remedy();
        return erring.server.or(Some(UsedService { remedy, ..own }));
    }
    if !proxy::is_passed_on(world, client, error) {
        return None;
    }
    // Only the time points to one of them, so it has to be the only one. What a proxy passes on is not due to its own deploy.
    let passed_on = Complaint { own_deploy: None, ..complaint };
    let mut behind = holding(Chain::default().among(&passed_on, proxy::silent_behind(world, client)));
    behind.next().filter(|_| behind.next().is_none())
}

/// A name that nothing answers to is as likely the mistake of its own deploy.
fn holding(suspects: Vec<Suspect<'_>>) -> impl Iterator<Item = UsedService<'_>> {
    suspects.into_iter().filter(Suspect::holds).filter_map(|suspect| match suspect.cause {
        Cause::Service(used) if !matches!(used.event, Event::Absent) => Some(used),
        _ => None,
    })
}

/// Finds a server that runs, and that the errors of two of its clients name.
fn failing_for_others<'a>(complaint: &Complaint<'_, 'a>) -> Option<UsedService<'a>> {
    let world = complaint.world;
    complaint.named_services().into_iter().find_map(|server| {
        let names_it = |other: &&Service| {
            let named = world.recurring_error(&other.id).map(|own| world.named_in(other, &own.words));
            named.is_some_and(|named| named.iter().any(|named| named.id == server.id))
        };
        let others = world.clients_of(server).filter(|other| other.id != complaint.service.id);
        let other = others.take(NEIGHBOURS).find(names_it)?;
        Some(UsedService::of(server, Event::FailsFor(other), None))
    })
}

/// Returns the last deploy, if the tasks that were read are of its revision, and the log that stands for its start is of that time.
fn compared_deploy<'a>(world: &'a World, service: &'a Service, error: &LoggedError) -> Option<Deploy<'a>> {
    let read = &world.running_log(&service.id)?.tasks;
    let task =
        world.running_tasks(&service.id).filter(|task| read.contains_key(&task.id)).max_by_key(|task| task.created)?;
    // What a rollback by Docker has replaced is no way back.
    if !service.is_revision_of(task) || service.rollback().is_some() {
        return None;
    }
    let first_created = error.past?.deployed;
    last_deploy(world, service)
        .filter(|deploy| (deploy.at.before(SLACK)..deploy.at.after(RECENT)).contains(&first_created))
}
