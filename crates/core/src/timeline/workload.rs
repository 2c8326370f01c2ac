//! Classifies a service as long-running, a job, or periodic.
//!
//! Docker reports every exit with code 0 as `complete`, whether a migration has finished or a reboot has stopped a web
//! server. Mistaking a long-running service for a job would hide an outage. A service therefore counts as long-running
//! unless there is evidence of a job: the service's mode, a label, or a task that exited by itself about as quickly as
//! jobs do.

use std::time::Duration;

use super::TimelineContext;
use super::limits::{DEFAULT_WAIT, LONGEST_JOB, SETTLED, SHORTEST_PERIOD, UNATTENDED, USUAL_START};
use crate::reference::ImageRef;
use crate::reference::product::Product;
use crate::swarm::safety_labels::WORKLOAD_LABEL;
use crate::swarm::{HealthCheck, RestartCondition, Service, ServiceMode, Task, TaskState, share_slot};
use crate::time::{Time, span};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Workload {
    /// A long-running service, which works as long as its tasks stay up.
    #[default]
    Server,
    /// A one-off service, which has succeeded once its tasks have completed.
    Job,
    /// A service that runs on a schedule, and works unless its last run failed. pinnace never waits for the next run.
    Periodic,
}

impl Workload {
    pub(super) fn of(service: &Service, tasks: &[Task], setting: TimelineContext<'_>) -> Self {
        let TimelineContext { was_job, planned, now, .. } = setting;
        if let Some(workload) = planned.or_else(|| Self::of_spec(service)) {
            return workload;
        }
        let is_meant = |task: &Task| long_running_reason(service, task, tasks, setting).is_none();
        let completed = tasks.iter().filter(|task| task.state == TaskState::Complete);
        let (present, earlier): (Vec<&Task>, Vec<&Task>) = completed.partition(|task| service.is_revision_of(task));
        let ends_by_itself = if present.is_empty() && earlier.is_empty() {
            let age = |task: &Task| if task.is_up() { now.since(task.since.unwrap_or(now)) } else { task.lifetime() };
            was_job && tasks.iter().all(|task| age(task) < UNATTENDED)
        } else if present.is_empty() {
            // A broken release of a long-running service may also have exited with 0.
            earlier.into_iter().any(|task| is_meant(task) && !has_served_beside(service, task, tasks, now))
        } else {
            present.into_iter().max_by_key(|task| task.since).is_some_and(is_meant)
        };
        match service.restart {
            _ if !ends_by_itself => Self::Server,
            RestartCondition::Any => Self::Periodic,
            _ => Self::Job,
        }
    }

    /// Classifies a service by its spec alone. `None` if only the tasks can show the workload.
    pub fn of_spec(service: &Service) -> Option<Self> {
        let is_scheduled = service.has_scheduler()
            || (service.mode == ServiceMode::Replicated(0) && service.restart == RestartCondition::None);
        let restarts_at_once = service.restart == RestartCondition::Any && service.restart_delay < SHORTEST_PERIOD;
        match service.declared_workload() {
            Some("periodic") => Some(Self::Periodic),
            Some("job") => Some(Self::Job),
            None if is_scheduled => Some(Self::Periodic),
            _ if service.mode.is_job() => Some(Self::Job),
            Some(_) => Some(Self::Server),
            None => (restarts_at_once || !service.names.ports.is_empty()).then_some(Self::Server),
        }
    }
}

/// The label by which swarm-cronjob finds its services.
pub const SCHEDULER_LABEL: &str = "swarm.cronjob.enable";

/// A service whose name ends in one of these words is more likely to be a job.
const JOB_NAMES: [&str; 7] = ["migrate", "migration", "migrations", "migrator", "init", "setup", "seed"];

impl Service {
    /// True if the service's labels ask Traefik or Caddy to route requests to the service.
    fn is_routed_to(&self) -> bool {
        self.labels.iter().any(|(key, value)| match key.as_str() {
            "traefik.enable" => value == "true",
            key => key == "caddy" || key.starts_with("caddy_") || key.contains(".loadbalancer.server."),
        })
    }

    /// True if the service's labels ask swarm-cronjob to start the service on a schedule.
    pub fn has_scheduler(&self) -> bool {
        self.label(SCHEDULER_LABEL) == Some("true")
    }
}

/// True if the service is long-running although one of its tasks has `completed`. The evidence is either that an
/// earlier task had to be stopped, or that a running task has been up for far longer.
fn has_served_beside(service: &Service, completed: &Task, tasks: &[Task], now: Time) -> bool {
    tasks.iter().any(|task| match task.state {
        TaskState::Shutdown if service.restart != RestartCondition::Any => {
            task.created < completed.created && task.lifetime() >= SETTLED
        }
        TaskState::Running => task.since.is_some_and(|up| now.since(up) >= UNATTENDED.max(2 * completed.lifetime())),
        _ => false,
    })
}

/// True if a task that exited with code 0 ran for too long to be a job. The limit is higher if anything else suggests a
/// job, such as a name that ends in `migrate`.
fn ran_too_long(service: &Service, ended: &Task, life: Duration, setting: TimelineContext<'_>) -> bool {
    let has_job_name = service.name.rsplit(['_', '-', '.']).next().is_some_and(|word| JOB_NAMES.contains(&word));
    match service.restart {
        // Only a service with a long restart delay gets here, and Docker restarts that service anyway.
        RestartCondition::Any => life >= LONGEST_JOB,
        // Stack files commonly give `on-failure` to every service.
        RestartCondition::OnFailure if !setting.was_job && !has_job_name => life >= DEFAULT_WAIT,
        _ if life < UNATTENDED => false,
        _ if setting.was_job || has_job_name => !ended.is_end_doubtful,
        _ => !(ended.is_end_doubtful && has_ended_at_return(ended, setting)),
    }
}

/// True if the task's node was last updated when the task ended, as happens when the node returns from a restart. Any
/// later update, such as a new label, is no evidence of a restart.
fn has_ended_at_return(ended: &Task, setting: TimelineContext<'_>) -> bool {
    let written = setting.node(ended).and_then(|node| node.written);
    written.zip(ended.since).is_some_and(|(written, end)| written.apart(end) <= USUAL_START)
}

/// Returns the reason why an ended task should have kept running. `None` if the task looks like the run of a job.
pub(super) fn long_running_reason(
    service: &Service,
    ended: &Task,
    tasks: &[Task],
    setting: TimelineContext<'_>,
) -> Option<String> {
    // The engine reports no error when it stops an unhealthy container that then exits with 0 (seen on Docker 28.5).
    let is_restarted = service.restart == RestartCondition::Any;
    let life = if is_restarted { ended.lifetime().saturating_sub(service.restart_delay) } else { ended.lifetime() };
    if matches!(service.health_check.after(life), HealthCheck::Defined { .. }) {
        return Some("a failed health check may have stopped the task".to_owned());
    }
    if service.declared_workload() == Some("server") {
        return Some(format!("`{WORKLOAD_LABEL}` marks the service as long-running"));
    }
    if !service.names.ports.is_empty() {
        return Some("the service publishes a port, so it should keep running".to_owned());
    }
    if service.is_routed_to() {
        return Some("labels route requests to the service, so it should keep running".to_owned());
    }
    // With a different command, the image of a database or other server may be running a dump or a migration.
    let command = &service.names.command;
    let image = ImageRef::parse(&ended.image).ok().filter(|_| !command.starts_other_program);
    if let Some(product) = image.as_ref().and_then(Product::of_image) {
        return Some(format!("the service runs {}, so it should keep running", product.name));
    }
    // An application server may also be started just to check its configuration, and then exits immediately.
    if command.starts_app_server && life >= USUAL_START {
        return Some("the service's command starts a server or a worker".to_owned());
    }
    if ran_too_long(service, ended, life, setting) {
        return Some(if ended.is_end_doubtful && has_ended_at_return(ended, setting) {
            "a restart of the node has stopped the task, or has hidden when a job ended".to_owned()
        } else {
            format!("the task had been up for {}", span(life))
        });
    }
    // The remaining signs depend on task lifetimes, which would include the restart delay.
    if is_restarted {
        return None;
    }
    let earlier = tasks.iter().filter(|task| share_slot(service, task, ended) && task.created < ended.created);
    if let Some(before) = earlier.filter(|task| task.exit_code.is_some()).max_by_key(|task| task.created)
        && before.state == TaskState::Shutdown
        && before.lifetime() >= UNATTENDED
    {
        return Some(format!("the previous task was up for {}", span(before.lifetime())));
    }
    // A task that is never restarted may be a job that takes much longer on one node than on another.
    let limit = if service.restart == RestartCondition::None { UNATTENDED } else { DEFAULT_WAIT };
    let gone = setting.now.since(ended.since?);
    let runs_on = tasks.iter().any(|task| task.is_up() && task.image == ended.image && task.since <= ended.since);
    (runs_on && gone >= limit).then(|| format!("the other tasks have kept running for {}", span(gone)))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::sample;
    use crate::time::Time;

    #[test]
    fn the_workload_and_its_state() {
        use Workload::{Job, Periodic, Server};
        let always = sample::service("web", "r/web:1");
        let retried = Service { restart: RestartCondition::OnFailure, ..always.clone() };
        let once = Service { restart: RestartCondition::None, ..always.clone() };
        let daily = Service { restart_delay: Duration::from_secs(86_400), ..always.clone() };
        let labelled = |key: &str, value: &str| Service { labels: [(key.into(), value.into())].into(), ..once.clone() };
        for (service, story, workload, state) in [
            (&always, "exited:5 waiting:1", Server, "restarting"),
            (&retried, "running:60", Server, "ok"),
            (&retried, "exited:5", Job, "finished"),
            (&retried, "crashed:5 exited:5", Job, "finished"),
            (&retried, "exited:119", Job, "finished"),
            (&retried, "exited:120", Server, "failing"),
            (&retried, "exited:5 exited:600", Server, "failing"),
            (&Service { name: "shop_db-migrate".into(), ..retried.clone() }, "exited:600", Job, "finished"),
            (&Service { name: "shop_migrate".into(), ..retried.clone() }, "exited:3600", Server, "failing"),
            (&once, "exited:3599", Job, "finished"),
            (&once, "exited:3600", Server, "failing"),
            (&labelled("traefik.enable", "true"), "exited:5", Server, "failing"),
            (&labelled("traefik.enable", "false"), "exited:5", Job, "finished"),
            (&labelled("pinnace.workload", "job"), "exited:90000", Job, "finished"),
            (&daily, "exited:7200 waiting:5000", Periodic, "finished"),
            (&once, "old-exited:5 running:60", Job, "ok"),
            (&once, "old-exited:5 crashed:900", Job, "failing"),
            (&once, "old-exited:5 old-stopped:60 running:5", Job, "ok"),
            (&retried, "stopped:60 old-exited:1 running:5", Server, "ok"),
            (&retried, "old-exited:1 running:4000", Server, "ok"),
            (&daily, "exited:5 exited:5 waiting:5000", Periodic, "finished"),
            (&daily, "exited:5 crashed:5 waiting:5000", Periodic, "failing"),
            (&daily, "crashed:5 exited:5 waiting:5", Periodic, "finished"),
            (&daily, "running:60", Server, "ok"),
            (&Service { mode: ServiceMode::Replicated(0), ..once.clone() }, "exited:5", Periodic, "stopped"),
            (&labelled("swarm.cronjob.enable", "true"), "running:60", Periodic, "ok"),
            (&labelled("pinnace.workload", " Job"), "running:60", Job, "ok"),
            (&labelled("pinnace.workload", "server"), "exited:5", Server, "failing"),
        ] {
            let health = sample::health(service, &sample::story(service, story), &[].into());
            assert_eq!((health.workload, health.state.label()), (workload, state), "{story}");
        }
    }

    #[test]
    fn a_restart_of_its_node_turns_no_likely_job_into_a_server() {
        for (name, restart, edited_after, state) in [
            ("shop_import", RestartCondition::None, 0, "finished"),
            ("shop_consumer", RestartCondition::None, 3600, "failing"),
            ("shop_migrate", RestartCondition::OnFailure, 3600, "finished"),
            ("shop_worker", RestartCondition::OnFailure, 0, "failing"),
        ] {
            let service = Service { restart, ..sample::service(name, "r/web:1") };
            let task = Task { is_end_doubtful: true, ..sample::story(&service, "exited:900000").remove(0) };
            let written = task.since.map(|end| end.after(Duration::from_secs(edited_after)));
            let nodes = crate::swarm::nodes_by_id(vec![crate::swarm::Node { written, ..sample::node("a") }]);
            let reason = long_running_reason(&service, &task, &[], TimelineContext::at(sample::NOW, &nodes));
            assert_eq!(reason.is_some_and(|reason| reason.contains("had been up")), name == "shop_consumer", "{name}");
            let health = sample::health(&service, &[task], &nodes);
            assert_eq!(health.state.label(), state, "{name}");
        }
    }

    #[test]
    fn what_tells_a_server_from_a_one_shot() {
        let nodes = BTreeMap::new();
        let setting = TimelineContext::at(sample::NOW, &nodes);
        let plain = Service { restart: RestartCondition::OnFailure, ..sample::service("web", "r/web:1") };
        let health_check = HealthCheck::Defined { fails_after: Duration::from_secs(90) };
        let checked = Service { health_check, ..plain.clone() };
        let mut published = plain.clone();
        published.names.ports =
            crate::swarm::PublishedPort::of_endpoint(&serde_json::json!({ "Ports": [{ "TargetPort": 80 }] }));
        let ended = |state, lived: i64, ago: i64| Task {
            created: Some(Time(sample::NOW.0 - (lived + ago) * 1000)),
            exit_code: Some(0),
            ..sample::task(&ago.to_string(), &plain, "a", state, ago)
        };
        for (service, lived, before, is_server) in [
            (&plain, 100, None, false),
            (&plain, 7200, None, true),
            (&checked, 100, None, true),
            (&checked, 5, None, false),
            (&published, 5, None, true),
            (&plain, 5, Some((TaskState::Shutdown, 7200)), true),
            (&plain, 5, Some((TaskState::Shutdown, 600)), false),
            (&plain, 5, Some((TaskState::Complete, 7200)), false),
        ] {
            let mut tasks = vec![ended(TaskState::Complete, lived, 10)];
            tasks.extend(before.map(|(state, lived)| ended(state, lived, 20)));
            assert_eq!(long_running_reason(service, &tasks[0], &tasks, setting).is_some(), is_server, "{tasks:#?}");
        }
        let postgres = Task { image: "postgres:17".into(), ..ended(TaskState::Complete, 5, 10) };
        assert_eq!(
            long_running_reason(&plain, &postgres, &[], setting).as_deref(),
            Some("the service runs PostgreSQL, so it should keep running")
        );
        for (starts_other_program, starts_app_server, lived, is_server) in
            [(false, false, 5, true), (true, false, 60, false), (true, true, 60, true), (true, true, 5, false)]
        {
            let mut service = Service { own_command: true, ..plain.clone() };
            service.names.command =
                crate::swarm::CommandSigns { starts_other_program, starts_app_server, ..Default::default() };
            let task = Task { image: postgres.image.clone(), ..ended(TaskState::Complete, lived, 10) };
            assert_eq!(
                long_running_reason(&service, &task, &[], setting).is_some(),
                is_server,
                "{:?}",
                service.names.command
            );
        }
    }
}
