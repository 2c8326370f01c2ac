//! The check that an update never runs the old and the new server of a database side by side.

use super::image_check_input::FindingWithoutSubject;
use super::replicas::finding;
use crate::finding::{Code, Finding, Severity};
use crate::sanitize::quoted;
use crate::swarm::{FailureAction, Service, TaskPair, shared_database};
use crate::world::World;

/// Reports an order that starts a second server on a database's data. `starts_first` is the order of this update.
pub(crate) fn check(service: &Service, starts_first: bool, world: &World) -> Option<Finding> {
    let data = shared_database(service, TaskPair::OldAndNew).filter(|_| !service.mode.is_job())?;
    let policy = &service.policy;
    let (severity, message, hint) = if starts_first {
        (
            Severity::Error,
            format!("{data}, and its update order is start-first: two servers would run on one data directory"),
            "`U` (`--stop-first`) makes this plan stop the old server first".to_owned(),
        )
    } else if policy.rollback.start_first && policy.on_failure == FailureAction::Rollback {
        (
            Severity::Warning,
            format!("{data}, and if the update fails, Docker rolls back start-first: two servers may run on it"),
            format!("first run `docker service update --rollback-order stop-first {}`", quoted(&service.name)),
        )
    } else {
        return None;
    };
    Some(finding(FindingWithoutSubject::new(severity, Code::DatabaseStartFirst, message, hint), service, world))
}
