//! A service that runs and keeps logging an error: who is blamed, and what to do.
//!
//! `timeline::ErrorOnset` compares its logs with those of the previous revision, `servers` looks at what it uses, and `rule` decides.

mod rule;
mod servers;
mod words;

use self::rule::{Blame, ServerState, Signs};
use self::servers::{ServerSign, SuspectServer};
use crate::history::{Deploy, last_deploy};
use crate::swarm::Service;
use crate::swarm::postmortem::{LoggedError, NewError, Topic};
use crate::timeline::ErrorOnset;
use crate::timeline::limits::{RECENT, SLACK};
use crate::world::World;

pub use self::words::describe_quiet;
pub(crate) use self::words::describe_recovery;

pub struct Erring<'a> {
    world: &'a World,
    service: &'a Service,
    pub error: &'a LoggedError,
    blame: Blame,
    /// The deploy that the logs were compared across.
    deploy: Option<Deploy<'a>>,
    server: Option<SuspectServer<'a>>,
}

impl<'a> Erring<'a> {
    /// `None` unless a running task of the service keeps logging an error.
    pub fn of(world: &'a World, service: &'a Service) -> Option<Self> {
        let error = world.recurring_error(&service.id)?;
        let deploy = compared_deploy(world, service, error);
        let onset = if deploy.is_some() { ErrorOnset::of(error) } else { ErrorOnset::Unknown };
        let server = servers::suspect(world, service, error);

        let mut changed = deploy.iter().flat_map(|deploy| &deploy.edits).flat_map(|edit| &edit.names);
        let may_be_elsewhere = match error.words.topic {
            Topic::Disk | Topic::Machine => true,
            Topic::Timeout | Topic::Connection | Topic::Password => world.named_in(service, &error.words).is_empty(),
            _ => false,
        };
        let blame = rule::decide(Signs {
            onset,
            names_own_change: changed.any(|name| error.words.variables.contains(name)),
            server: match server.as_ref().map(|server| &server.sign) {
                Some(ServerSign::Down) => ServerState::Down,
                Some(_) => ServerState::Suspect,
                None => ServerState::Clear,
            },
            may_be_elsewhere,
        });
        Some(Self { world, service, error, blame, deploy, server: server.filter(|_| blame == Blame::Server) })
    }

    /// Returns whether its own last deploy is known not to be the cause.
    pub fn clears_deploy(&self) -> bool {
        matches!(self.blame, Blame::Server | Blame::Later | Blame::Older)
    }

    /// Returns the server whose deploy is blamed.
    pub fn server_to_roll_back(&self) -> Option<&'a Service> {
        self.server.as_ref().filter(|server| matches!(server.sign, ServerSign::Changed(_))).map(|server| server.service)
    }

    /// Returns what the summary of a deploy says of it; `None` if the previous revision logged it too.
    pub fn as_new_error(&self) -> Option<NewError> {
        (ErrorOnset::of(self.error) != ErrorOnset::Older).then(|| NewError {
            text: self.error.words.text.clone(),
            count: self.error.count,
            is_compared: self.error.past.is_some_and(|past| past.before.read().is_some_and(|log| log.errors == 0)),
            is_blamed: self.blame == Blame::Release,
        })
    }
}

/// Returns the last deploy, if the task that was read is of its revision, and the log that stands for its start is of that time.
fn compared_deploy<'a>(world: &'a World, service: &'a Service, error: &LoggedError) -> Option<Deploy<'a>> {
    let read = &world.running_log(&service.id)?.found.task;
    let task = world.running_tasks(&service.id).find(|task| task.id == *read)?;
    // What a rollback by Docker has replaced is no way back.
    if !service.is_revision_of(task) || service.rollback().is_some() {
        return None;
    }
    let first_created = error.past?.deployed;
    last_deploy(world, service)
        .filter(|deploy| (deploy.at.before(SLACK)..deploy.at.after(RECENT)).contains(&first_created))
}
