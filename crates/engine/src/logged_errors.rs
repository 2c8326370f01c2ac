//! The errors that running tasks log: their past, from the logs of earlier tasks, and those that a deploy has brought.

use std::time::Duration;

use futures_util::FutureExt as _;
use pinnace_core::diagnosis::erring::Erring;
use pinnace_core::diagnosis::last_words::{Activity, LogTail};
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::swarm::logs::{LogEntry, LogOrigin};
use pinnace_core::swarm::postmortem::{ErrorKind, LoggedError, NewError, Postmortem};
use pinnace_core::swarm::{Service, Task};
use pinnace_core::time::Time;
use pinnace_core::timeline::ComparedTasks;
use pinnace_core::world::{Observation, World};

use crate::cluster::Cluster;
use crate::docker::DockerError;
use crate::logs::{first_lines, last_lines};

/// The lines in which the beginning of an error is looked for.
const SEARCHED_LINES: u32 = 5000;
/// The lines that are read of the start of a revision, and of the end of the one before.
const COMPARED_LINES: u32 = 1000;
/// The longest wait for an error to come again, before a release is blamed for it.
const LONGEST_CONFIRMATION: Duration = Duration::from_secs(20);
/// An error of this age came while a task was watched, and not with its start.
const JUST_NOW: Duration = Duration::from_secs(8);

/// Whether an error has to come once more before it counts against a release.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Confirmation {
    Awaited,
    /// No release is blamed then.
    Skipped,
}

impl Cluster {
    /// Reads the log of a task. For the errors of a running one that are not `compared` yet, it also reads the logs before it.
    pub(crate) async fn observe_log(
        &self,
        service: &ServiceId,
        task: &str,
        compared: &[ErrorKind],
        is_new_revision: bool,
    ) -> Vec<Observation> {
        let docker = &self.docker;
        let (mut found, activity) = docker.postmortem(task, |lines| last_lines(docker, task, lines)).boxed().await;
        let mut seen = Vec::new();
        let is_new = |error: &LoggedError| error.recurs() && !compared.contains(&error.kind);
        let silence =
            found.created.zip(activity.as_ref()).and_then(|(created, log)| log.silence(created, docker.clock().now()));
        let silence = silence.filter(|_| is_new_revision && found.is_running);

        if let Some(activity) = activity.filter(|_| found.errors.iter().any(is_new) || silence.is_some())
            && let Ok(tasks) = docker.tasks_of(service).await
        {
            if let Some(earlier) = ComparedTasks::of(task, &tasks) {
                self.add_past(&mut found, activity, &earlier, silence, compared).boxed().await;
            }
            seen.push(Observation::Tasks { service: service.clone(), tasks });
        }
        seen.push(Observation::Postmortem(service.clone(), Box::new(found)));
        seen
    }

    async fn add_past(
        &self,
        found: &mut Postmortem,
        tail: Activity,
        tasks: &ComparedTasks<'_>,
        silence: Option<Duration>,
        compared: &[ErrorKind],
    ) {
        let end_of = async |task: &str, lines| activity(last_lines(&self.docker, task, lines).await, lines);
        let own = async { if tail.is_whole() { None } else { end_of(&found.task, SEARCHED_LINES).await } };
        let before = async { end_of(&tasks.before?.id, COMPARED_LINES).await };
        let (own, before) = tokio::join!(own, before);
        let own = own.unwrap_or(tail);

        found.earlier_interval = before.as_ref().zip(silence).and_then(|(log, silence)| log.interval_within(silence));
        let errors: Vec<_> =
            found.errors.iter_mut().filter(|error| error.recurs() && !compared.contains(&error.kind)).collect();
        if errors.is_empty() {
            return;
        }
        let head = if tasks.first.id == found.task && own.is_whole() {
            Some(own.clone())
        } else {
            activity(first_lines(&self.docker, &tasks.first.id, COMPARED_LINES as usize).await, COMPARED_LINES)
        };
        let before: Option<(&Task, &Activity)> = tasks.before.zip(before.as_ref());
        for error in errors {
            error.past = Some(own.past(error, tasks.first, head.as_ref(), before));
        }
    }

    /// Lists the errors that the new tasks of these services keep logging, by their names. One that has not come since `all_up` was for
    /// want of a part that was still starting.
    pub async fn new_errors(
        &self,
        names: &[String],
        all_up: Option<Time>,
        confirmation: Confirmation,
    ) -> Vec<(String, NewError)> {
        if names.is_empty() {
            return Vec::new();
        }
        let Some(first) = self.world_with_logs(names).boxed().await else { return Vec::new() };
        let looked = self.docker.clock().now();
        let services = || names.iter().filter_map(|name| first.service_named(name));
        let pause = services().filter_map(|service| pause_to_confirm(&first, service, looked)).max();
        let Some(pause) = pause.filter(|_| confirmation == Confirmation::Awaited) else {
            let erring = services().filter_map(|service| Some((service, Erring::of(&first, service)?)));
            let lasting = erring.filter(|(_, erring)| Some(erring.error.last) >= all_up);
            return lasting
                .filter_map(|(service, erring)| {
                    Some((service.name.clone(), NewError { is_blamed: false, ..erring.as_new_error()? }))
                })
                .collect();
        };

        // A program may log errors while it warms up.
        tokio::time::sleep(pause).await;
        let second = self.world_with_logs(names).boxed().await.unwrap_or_default();
        let confirmed = |service: &Service| {
            let erring = Erring::of(&second, second.service_named(&service.name)?)?;
            let goes_on = erring.error.last.since(first.last_logged_error(&service.id).unwrap_or(looked)) >= pause / 2;
            Some((service.name.clone(), erring.as_new_error().filter(|_| goes_on)?))
        };
        services().filter_map(confirmed).collect()
    }

    /// Reads the swarm, the logs of some services, and what may explain their errors.
    async fn world_with_logs(&self, names: &[String]) -> Option<World> {
        let mut world = self.world().await.ok()?;
        let mut ids: Vec<ServiceId> =
            names.iter().filter_map(|name| Some(world.service_named(name)?.id.clone())).collect();
        self.learn_concerns(&ids, &mut world).await;
        ids.retain(|id| world.recurring_error(id).is_some());
        self.learn_circumstances(&ids, &mut world).await;
        Some(world)
    }
}

/// `None` if the log could not be read. Nothing of it is quoted, so it needs no mask.
fn activity(read: Result<Vec<LogEntry>, DockerError>, asked: u32) -> Option<Activity> {
    let log = read.ok().filter(|log| log.iter().all(|line| line.origin != LogOrigin::Engine))?;
    let tail = LogTail::read(log.iter().map(|line| line.text.as_str()).collect(), &[], &[]);
    Some(tail.activity(&Vec::from_iter(&log), log.len() < asked as usize))
}

/// Returns how long to wait for further errors of a service: it is blamed for one, or has just logged too few to tell.
fn pause_to_confirm(world: &World, service: &Service, now: Time) -> Option<Duration> {
    match Erring::of(world, service) {
        Some(erring) => {
            erring.as_new_error()?.is_blamed.then(|| erring.error.telling_pause().min(LONGEST_CONFIRMATION))
        }
        None => (now.since(world.last_logged_error(&service.id)?) < JUST_NOW).then_some(LONGEST_CONFIRMATION),
    }
}
