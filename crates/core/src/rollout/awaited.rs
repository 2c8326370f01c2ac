//! The judgement of a deploy that another client made, for `pinnace wait`.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::{EditedFieldsState, ServiceObservation, Verdict};
use crate::change::Wait;
use crate::history::DockerRollback;
use crate::plan::Direction;
use crate::rollout::{assess_image, assess_start};
use crate::swarm::id::ServiceId;
use crate::swarm::{GroupKey, PORTS, RollbackOrigin, Service, UpdateState};
use crate::time::Time;
use crate::world::World;

/// How long before the wait a rollout may have ended, and still be the one that is meant.
const RECENT: Duration = Duration::from_secs(600);
/// The longest pause between two writes of one deploy. Docker asks a registry in between.
const GAP: Duration = Duration::from_secs(5);
/// The engine dates an update shortly before or after it creates the first task.
const EARLY_MILLIS: i64 = 2000;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Standing {
    Waits(Wait),
    /// All of its tasks are up, but not for long enough yet.
    Settles,
    Works,
    Failed(String),
}

pub struct AwaitedDeploy {
    settle: Duration,
    began: Time,
    services: BTreeMap<ServiceId, Awaited>,
}

struct Awaited {
    /// The tasks that ended before the deploy.
    known: BTreeSet<String>,
    /// The start of a rollback that belongs to an earlier deploy.
    earlier_rollback: Option<Time>,
    /// Set while it is on its way without a failure.
    is_starting: bool,
}

impl AwaitedDeploy {
    /// The world has the tasks of the services.
    pub fn new(world: &World, services: &[&Service], settle: Duration, now: Time) -> Self {
        let mut writes: Vec<Time> = services.iter().filter_map(|service| service.last_update()).collect();
        writes.sort();
        let last_deploy = writes.chunk_by(|one, next| next.since(*one) <= GAP).next_back().map(|writes| writes[0]);
        let awaited = |service: &&Service| {
            let is_rolling = service.update.as_ref().is_some_and(|update| update.state.is_in_progress());
            let is_meant = is_rolling
                || (service.updated >= last_deploy && service.updated.is_some_and(|at| now.since(at) <= RECENT));
            let since = if is_meant { service.last_update().map(|at| Time(at.0 - EARLY_MILLIS)) } else { Some(now) };
            let known = world.tasks(&service.id).iter().filter(|task| task.state.is_over() && task.since < since);
            // A job that is not run again stays as it ended.
            let known = known.filter(|_| !service.mode.is_job() || is_meant).map(|task| task.id.clone()).collect();
            (
                service.id.clone(),
                Awaited { known, earlier_rollback: service.last_update().filter(|_| !is_meant), is_starting: true },
            )
        };
        Self { settle, began: now, services: services.iter().map(awaited).collect() }
    }

    pub fn judge(&mut self, world: &World, id: &ServiceId, now: Time) -> Standing {
        let others_start = self.services.iter().any(|(other, awaited)| other != id && awaited.is_starting);
        let Some((service, awaited)) = world.services.get(id).zip(self.services.get_mut(id)) else {
            return Standing::Failed("it was removed".to_owned());
        };
        if service.is_held() {
            return Standing::Failed(
                "its rollout is held after a canary; `pinnace status` says how to go on".to_owned(),
            );
        }
        let mut seen = service.clone();
        seen.view_rollback_as_update();
        if service.rollback() == Some(RollbackOrigin::Engine) && !service.is_rollout_paused() {
            if service.update.as_ref().is_some_and(|update| update.state == UpdateState::RollbackStarted) {
                return Standing::Waits(Wait::EngineRollsBack);
            }
            if service.last_update() != awaited.earlier_rollback {
                let rollback = DockerRollback::of(world, &GroupKey::of(service), service);
                return Standing::Failed(rollback.map(|rollback| rollback.describe()).unwrap_or_default());
            }
            seen.update = None;
        }
        let tasks = world.tasks(id);
        let mut look = ServiceObservation {
            service: &seen,
            tasks,
            nodes: &world.nodes,
            spot: EditedFieldsState::Target,
            direction: Direction::Forward,
            target: service.image(),
            scaling: None,
            template: world.template(service).map(AsRef::as_ref),
            renews_ports: false,
            known: &awaited.known,
            since: None,
            waited: now.since(service.last_update().unwrap_or(self.began).min(self.began)),
            steady: Duration::ZERO,
        };
        if look.may_be_rolling() && service.previous_differs.iter().any(|part| part.path == PORTS) {
            (look.renews_ports, look.since) = (true, service.last_update().map(|at| Time(at.0 - EARLY_MILLIS)));
        }
        let up = look.up();
        let newest = tasks.iter().filter(|task| up.contains(&task.id.as_str())).filter_map(|task| task.since).max();
        look.steady = newest.map_or(Duration::MAX, |at| now.since(at));
        let is_new = service.previous.is_none() && service.update.is_none();
        let standing = match if is_new { assess_start(&look, others_start) } else { assess_image(&look) } {
            Verdict::Converged if look.steady >= self.settle => Standing::Works,
            Verdict::Converged => Standing::Settles,
            Verdict::Pending(wait) => Standing::Waits(wait),
            Verdict::Failed { cause, .. } | Verdict::RolledBackByEngine(cause) => Standing::Failed(cause.why),
            Verdict::PausedWithoutFault(cause) => {
                Standing::Failed(format!("the engine paused the rollout: {}", cause.why))
            }
            Verdict::Superseded { what } => Standing::Failed(what),
        };
        awaited.is_starting = standing != Standing::Works && look.failure().is_none();
        standing
    }
}
