//! Checks that an update never runs a database's old and new server at the same time.

use crate::finding::{Code, Finding, FindingWithoutSubject, Severity};
use crate::swarm::{FailureAction, Service, ServiceMode, Task, TaskPair, shared_database};
use crate::text::command::Command;
use crate::text::command::Flag;
use crate::text::quoted;
use crate::world::World;

/// Reports settings that could start a second server on a database's data. `starts_first` is true if this update uses
/// the start-first order.
pub(crate) fn check(service: &Service, starts_first: bool, world: &World) -> Vec<Finding> {
    let Some(data) = shared_database(service, TaskPair::OldAndNew) else { return Vec::new() };
    if service.mode.is_job() {
        return Vec::new();
    }
    let found =
        [order(service, &data, starts_first), if starts_first { None } else { slow_stop(service, &data, world) }];
    found.into_iter().flatten().map(|finding| finding.about(&[service], world)).collect()
}

/// Warns if the stop grace period is so long that Docker may start the new server before the old server has stopped.
fn slow_stop(service: &Service, data: &str, world: &World) -> Option<FindingWithoutSubject> {
    let may_run = world.health(&service.id).is_none_or(|health| health.running > 0);
    if service.stop_grace < Task::AWAITED_STOP || !may_run {
        return None;
    }
    let (grace, awaited) = (service.stop_grace.as_secs(), Task::AWAITED_STOP.as_secs());
    let message =
        format!("{data}, and may take {grace} s to stop: Docker starts the new server after {awaited} s anyway");
    let hint = match service.mode {
        ServiceMode::Replicated(_) => {
            format!(
                "if stopping can take that long: run {}, update this service alone, then scale it up",
                Command::Scale(service.name.clone(), 0)
            )
        }
        _ => "if stopping can take that long, shorten the shutdown first, for example with a checkpoint".to_owned(),
    };
    Some(FindingWithoutSubject::new(Severity::Warning, Code::DatabaseSlowStop, message, hint))
}

fn order(service: &Service, data: &str, starts_first: bool) -> Option<FindingWithoutSubject> {
    if starts_first {
        let message =
            format!("{data}, and its update order is start-first: two servers would run on one data directory");
        let hint = Flag::StopFirst + " stops the old server first";
        return Some(FindingWithoutSubject::new(Severity::Error, Code::DatabaseStartFirst, message, hint));
    }
    if !service.policy.rollback.start_first || service.policy.on_failure != FailureAction::Rollback {
        return None;
    }
    let message =
        format!("{data}, and if the update fails, Docker rolls back start-first: two servers may share the data");
    let hint = format!("first run `docker service update --rollback-order stop-first {}`", quoted(&service.name));
    Some(FindingWithoutSubject::new(Severity::Warning, Code::DatabaseStartFirst, message, hint))
}
