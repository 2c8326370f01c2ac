//! A service that runs and keeps logging an error: who is blamed, and what to do.
//!
//! `timeline::activity` compares its logs with those of the previous revision, `servers` and `jobs` look at its neighbours, and `rule` decides.

mod facts;
mod jobs;
mod rule;
mod servers;
mod watch;
mod words;

use self::rule::{Blame, ServerState, Signs};
use self::servers::{ServerSign, SuspectServer};
use super::NEIGHBOURS;
use crate::history::{Deploy, Past, last_deploy};
use crate::swarm::Service;
use crate::swarm::postmortem::Topic;
use crate::timeline::activity::{ErrorOnset, LoggedError, NewError};
use crate::timeline::limits::{RECENT, SLACK};
use crate::world::World;

pub use self::facts::describe_log;
pub(crate) use self::facts::{describe_recovery, describe_stopped, stopped_work};
pub(crate) use self::servers::may_be_behind;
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
    server: Option<SuspectServer<'a>>,
    job: Option<&'a Service>,
}

impl<'a> Erring<'a> {
    /// `None` unless a running task of the service keeps logging an error.
    pub fn of(world: &'a World, service: &'a Service) -> Option<Self> {
        let error = world.recurring_error(&service.id)?;
        let deploy = compared_deploy(world, service, error);
        let onset = if deploy.is_some() { ErrorOnset::of(error) } else { ErrorOnset::Unknown };
        let server = servers::suspect(world, service, error);
        let job = jobs::suspect(world, service, error);

        let first_erring = world.earlier_erring_tasks(&service.id).pop();
        let origin = first_erring.and_then(|task| Past::of(world, service).deploy_of(task).cloned());

        let mut changed = deploy.iter().flat_map(|deploy| &deploy.edits).flat_map(|edit| &edit.names);
        let may_be_elsewhere = match error.words.topic {
            Topic::Disk | Topic::Machine => true,
            _ if servers::is_passed_on(world, service, error) => true,
            Topic::Timeout | Topic::Connection | Topic::Password => world.named_in(service, &error.words).is_empty(),
            _ => false,
        };
        let blame = rule::decide(Signs {
            onset,
            names_own_change: changed.any(|name| error.words.variables.contains(name)),
            has_earlier_origin: origin.is_some(),
            server: match server.as_ref().map(|server| &server.sign) {
                Some(ServerSign::Down) => ServerState::Down,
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

    /// Returns the other service that is blamed.
    pub(crate) fn server(&self) -> Option<&'a Service> {
        self.server.as_ref().map(|server| server.service)
    }

    /// Returns the server whose deploy is blamed.
    pub fn server_to_roll_back(&self) -> Option<&'a Service> {
        let SuspectServer { service, sign } = self.server.as_ref()?;
        let is_blamed = match sign {
            ServerSign::Changed(_) => true,
            ServerSign::LogsErrors => Erring::of(self.world, service)?.blames_release(),
            _ => false,
        };
        is_blamed.then_some(*service)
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

/// Returns whether a deploy of a service is blamed for errors, its own or those of a client, and has not been taken back.
pub(crate) fn is_blamed(world: &World, service: &Service) -> bool {
    let blames_it = |client: &Service| {
        Erring::of(world, client)
            .and_then(|erring| erring.server_to_roll_back())
            .is_some_and(|server| server.id == service.id)
    };
    let has_own = Erring::of(world, service).is_some_and(|erring| erring.blames_release());
    (has_own || world.clients_of(service).take(NEIGHBOURS).any(blames_it)) && !Past::of(world, service).has_gone_back()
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
