//! Judges a deploy that another tool made, for `pinnace wait`. Start at [`AwaitedDeploy::judge`].

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::{Convergence, EditedFieldsState, ServiceObservation};
use crate::change::Wait;
use crate::history::{DockerRollback, Outages, Together};
use crate::plan::Direction;
use crate::rollout::{assess_image, assess_start};
use crate::swarm::{GroupKey, HealthState, PORTS, RollbackOrigin, Service, ServiceId, ServiceMode, UpdateState};
use crate::text::command::Command;
use crate::time::Time;
use crate::timeline::limits::{RECENT, SLACK};
use crate::timeline::{RepairWatch, Run, RunState, Surplus, Workload};
use crate::world::World;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AwaitedStatus {
    Waits(Wait),
    /// All of the service's tasks are up, but must stay up for this long.
    Settles(Duration),
    /// The service's tasks have stayed up for this long.
    Works(Duration),
    /// The service's tasks were meant to exit, and none failed.
    Completed,
    /// The tasks have stayed up so far, but earlier tasks ran just as long before they crashed.
    TooEarly(String),
    /// The job has completed more often than requested.
    Repeated(Surplus),
    /// Docker paused the rollout for a reason that is not the new revision's fault.
    Paused(String),
    Failed(String),
}

pub struct AwaitedDeploy {
    settle: Duration,
    /// True if the operator chose how long new tasks must stay up. A service that was crashing is normally watched for
    /// longer, but the operator's choice limits that time too.
    pub is_settle_chosen: bool,
    began: Time,
    /// When the deploy first updated a service. `None` if the deploy updated only one service, because the time only
    /// serves to tell whether the deploy may have restarted a service's dependencies.
    first_write: Option<Time>,
    services: BTreeMap<ServiceId, AwaitedService>,
}

struct AwaitedService {
    /// The ids of the tasks to ignore: they ended before the deploy, or the service recovered from them before the wait
    /// began.
    known: BTreeSet<String>,
    /// The time of the service's last update, if that update was not part of this deploy. It keeps an older rollback by
    /// Docker from being counted as a failure of this deploy.
    earlier_rollback: Option<Time>,
    /// True while the service is still coming up, and no task has failed.
    is_starting: bool,
    repair: RepairWatch,
}

impl AwaitedDeploy {
    /// Starts to watch `services`. The tasks of these services must already be loaded into `world`.
    pub fn new(world: &World, services: &[&Service], settle: Duration, now: Time) -> Self {
        let writes = || services.iter().filter_map(|service| service.last_update());
        let newest = writes().max().unwrap_or(now);
        let awaited = |service: &&Service| {
            let is_rolling = service.update.as_ref().is_some_and(|update| update.state.is_in_progress());
            let written = service.updated.filter(|at| now.since(*at) <= RECENT);
            let is_meant = is_rolling
                || written.is_some_and(|at| Together::of_writes(at.min(newest), newest, writes()) != Together::No);
            let timeline = world.timeline(service);
            let deployed = service.last_update().map(|at| at.before(SLACK));
            let has_outlived = matches!(world.state(&service.id), HealthState::Ok | HealthState::Finished);
            // A job that is not run again keeps the result of its last run.
            let counts_failures = !has_outlived && (is_meant || timeline.workload != Workload::Server);
            // A task that failed because another service was down is retried, and only the retry counts.
            let outages = Outages::around(world, service);
            let is_explained =
                |run: &Run<'_>| timeline.is_retried(run.task) && run.task.since.is_some_and(|at| outages.explain(at));
            let is_earlier = |run: &&Run<'_>| match run.state {
                RunState::Crashed if is_explained(run) => true,
                RunState::Completed => run.task.created < deployed,
                _ => run.task.state.is_over() && (!counts_failures || run.has_lasted || run.task.since < deployed),
            };
            let known = timeline.runs.iter().filter(is_earlier).map(|run| run.task.id.clone()).collect();
            let earlier_rollback = service.last_update().filter(|_| !is_meant);
            (
                service.id.clone(),
                AwaitedService { known, earlier_rollback, is_starting: true, repair: RepairWatch::default() },
            )
        };
        let of_deploy: Vec<Time> =
            writes().filter(|at| Together::of_writes(*at, newest, writes()) != Together::No).collect();
        let first_write = of_deploy.iter().min().copied().filter(|_| of_deploy.len() > 1);
        Self {
            settle,
            is_settle_chosen: false,
            began: now,
            first_write,
            services: services.iter().map(awaited).collect(),
        }
    }

    /// True if the deploy gave `service` a new revision or new labels.
    pub fn has_changed(&self, service: &Service) -> bool {
        let is_meant = self.services.get(&service.id).is_some_and(|awaited| awaited.earlier_rollback.is_none());
        is_meant && (service.has_new_revision() || service.is_relabelled())
    }

    pub fn judge(&mut self, world: &World, id: &ServiceId, now: Time) -> AwaitedStatus {
        let others_start = self.services.iter().any(|(other, awaited)| other != id && awaited.is_starting);
        let Some((service, awaited)) = world.services.get(id).zip(self.services.get_mut(id)) else {
            return AwaitedStatus::Failed("the service was removed".to_owned());
        };
        if service.is_held() {
            return AwaitedStatus::Failed(format!(
                "the update is held after a canary; {} shows how to continue",
                Command::Status(Some(service.name.clone()))
            ));
        }
        let mut seen = service.clone();
        seen.view_rollback_as_update();
        if service.rollback() == Some(RollbackOrigin::Engine) && !service.is_rollout_paused() {
            if service.update.as_ref().is_some_and(|update| update.state == UpdateState::RollbackStarted) {
                return AwaitedStatus::Waits(Wait::EngineRollsBack);
            }
            if service.last_update() != awaited.earlier_rollback {
                let rollback = DockerRollback::of(world, &GroupKey::of(service), service);
                return AwaitedStatus::Failed(rollback.map_or_default(|rollback| rollback.describe()));
            }
            seen.update = None;
        }
        let tasks = world.tasks(id);
        let mut look = ServiceObservation {
            service: &seen,
            tasks,
            setting: world.setting(service, now),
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
            (look.renews_ports, look.since) = (true, service.last_update().map(|at| at.before(SLACK)));
        }
        let up = look.up();
        let newest = tasks.iter().filter(|task| up.contains(&task.id.as_str())).filter_map(|task| task.since).max();
        look.steady = newest.map_or(Duration::MAX, |at| now.since(at));
        let is_new = service.previous.is_none() && service.update.is_none();
        let timeline = look.timeline();
        let repair = timeline.repair_watch_of_change(self.first_write);
        awaited.repair = awaited.repair.max(repair);
        let settle = if self.is_settle_chosen { self.settle } else { awaited.repair.length(self.settle) };
        let state = world.state(id);
        let standing = match if is_new { assess_start(&look, others_start) } else { assess_image(&look) } {
            Convergence::Converged if let Some(surplus) = timeline.surplus() => AwaitedStatus::Repeated(surplus),
            Convergence::Pending(Wait::FurtherRun) => AwaitedStatus::Waits(Wait::FurtherRun),
            // Only Docker can count a job's completed tasks without those of its earlier runs.
            _ if service.mode.is_job() && state == HealthState::Finished => AwaitedStatus::Completed,
            // The failure is final: nothing more will happen, or not before the next scheduled run.
            Convergence::Pending(_) if let Some(task) = timeline.final_failure().filter(|_| !look.may_be_rolling()) => {
                AwaitedStatus::Failed(look.describe(task).why)
            }
            // A global service that fits no node needs no task, so Docker considers it complete.
            Convergence::Converged if service.mode == ServiceMode::Global && world.candidates(service).is_empty() => {
                AwaitedStatus::Waits(Wait::NoNodeTakesTasks)
            }
            Convergence::Converged if timeline.workload != Workload::Server && !state.is_trouble() => {
                AwaitedStatus::Completed
            }
            Convergence::Converged if look.steady < settle => AwaitedStatus::Settles(settle),
            Convergence::Converged if let Some(doubt) = repair.doubt(settle).and(repair.doubt(look.steady)) => {
                AwaitedStatus::TooEarly(doubt)
            }
            Convergence::Converged => AwaitedStatus::Works(settle),
            Convergence::Pending(wait) => AwaitedStatus::Waits(wait),
            Convergence::Failed { cause, .. } | Convergence::RolledBackByEngine(cause) => {
                AwaitedStatus::Failed(cause.why)
            }
            Convergence::PausedWithoutFault(cause) => {
                AwaitedStatus::Paused(format!("Docker paused the update: {}", cause.why))
            }
            Convergence::Superseded { what } => AwaitedStatus::Failed(what),
        };
        awaited.is_starting =
            !matches!(standing, AwaitedStatus::Works(_) | AwaitedStatus::Completed | AwaitedStatus::Repeated(_))
                && look.failure().is_none();
        standing
    }
}
