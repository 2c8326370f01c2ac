//! Who is blamed for a failure, and what to do about it. Crashes and logged errors share this result.

use super::suspect::{Cause, Objection, Suspect};
use super::used_service::Event;
use crate::diagnosis::Remedy;
use crate::history::Deploy;
use crate::swarm::Service;
use crate::timeline::activity::LoggedError;
use crate::world::Undo;

/// The default blames nobody and advises nothing.
#[derive(Clone, Default, derive_more::Debug)]
pub struct Attribution<'a> {
    /// The error that running tasks keep logging; `None` if the failure is one of tasks.
    pub error: Option<&'a LoggedError>,
    /// Those that hold come first.
    #[debug(skip)]
    pub(super) suspects: Vec<Suspect<'a>>,
    pub remedy: Option<Remedy>,
}

impl<'a> Attribution<'a> {
    /// For a remedy that follows from no suspect of the service's own.
    pub(super) fn advising(remedy: Option<Remedy>) -> Self {
        Self { remedy, ..Self::default() }
    }

    /// For the suspects of failed tasks, which are already ranked.
    pub(super) fn blaming(suspects: Vec<Suspect<'a>>) -> Self {
        Self { suspects, ..Self::default() }
    }

    pub(in crate::diagnosis) fn with_remedy(self, remedy: Option<Remedy>) -> Self {
        Self { remedy, ..self }
    }

    pub(super) fn cause(&self) -> Option<&Cause<'a>> {
        self.suspects.first().filter(|first| first.holds()).map(|first| &first.cause)
    }

    /// Returns the other service that is blamed, and what can be undone about it.
    pub(crate) fn root(&self) -> Option<(&'a Service, Option<Undo>)> {
        let Cause::Service(used) = self.cause()? else { return None };
        (!matches!(used.event, Event::Returned)).then_some((used.service?, used.undo))
    }

    /// Returns the name of the other service that is blamed, even if that service no longer exists.
    pub(crate) fn blamed_server(&self) -> Option<&'a str> {
        if let Cause::Service(used) = self.cause()? { Some(used.name) } else { None }
    }

    /// Returns whether a service with this name is among the causes, even if that service does not exist.
    pub(crate) fn suspects_server(&self, name: &str) -> bool {
        let is_it = |suspect: &Suspect<'_>| matches!(&suspect.cause, Cause::Service(used) if used.name == name);
        self.suspects.iter().any(|suspect| suspect.holds() && is_it(suspect))
    }

    pub(crate) fn blamed_job(&self) -> Option<&'a Service> {
        if let Cause::Job(job) = self.cause()? { Some(job) } else { None }
    }

    /// Returns the deploy that the first suspect names, which may be that of another service.
    pub(crate) fn named_deploy(&self) -> Option<&Deploy<'a>> {
        match self.cause()? {
            Cause::Deploy(deploy) => Some(deploy),
            Cause::Service(used) if let Event::Changed(deploy) = &used.event => Some(deploy),
            _ => None,
        }
    }

    /// Returns whether a deploy of the service itself is among the causes.
    pub fn blames_deploy(&self) -> bool {
        self.suspects.iter().any(|suspect| suspect.holds() && matches!(suspect.cause, Cause::Deploy(_)))
    }

    /// Returns whether the failure is known to be older than the last deploy, or to have outlasted the rollback of a deploy.
    pub(crate) fn clears_deploy(&self) -> bool {
        let clears = |suspect: &Suspect<'_>| {
            matches!(suspect.objection, Some(Objection::TroubleIsOlder | Objection::RolledBack))
        };
        self.suspects.iter().any(|suspect| suspect.is_deploy() && clears(suspect))
    }

    /// Returns whether the cause lies outside the service, and not in its own deploy as well.
    pub(crate) fn is_elsewhere(&self) -> bool {
        matches!(self.cause(), Some(Cause::Service(_) | Cause::Job(_) | Cause::Node(_) | Cause::Disk))
            && !self.blames_deploy()
    }
}
