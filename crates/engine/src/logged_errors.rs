//! Reads the log of a task, and the logs of earlier tasks that say when its errors began.

use std::time::Duration;

use futures_util::FutureExt as _;
use pinnace_core::diagnosis::last_words::{Activity, LogTail};
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::swarm::logs::{LogEntry, LogOrigin};
use pinnace_core::swarm::postmortem::{ErrorKind, LoggedError, Postmortem};
use pinnace_core::timeline::ComparedTasks;
use pinnace_core::world::Observation;

use crate::cluster::Cluster;
use crate::docker::DockerError;
use crate::logs::{first_lines, last_lines};

/// The lines in which the beginning of an error is looked for.
const SEARCHED_LINES: u32 = 5000;
/// The lines that are read of the start of a revision, and of the end of the one before.
const COMPARED_LINES: u32 = 1000;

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
        for error in errors {
            error.past = Some(own.past(error, tasks, head.as_ref(), before.as_ref()));
        }
    }
}

/// `None` if the log could not be read. Nothing of it is quoted, so it needs no mask.
fn activity(read: Result<Vec<LogEntry>, DockerError>, asked: u32) -> Option<Activity> {
    let log = read.ok().filter(|log| log.iter().all(|line| line.origin != LogOrigin::Engine))?;
    let tail = LogTail::read(log.iter().map(|line| line.text.as_str()).collect(), &[], &[]);
    Some(tail.activity(&Vec::from_iter(&log), log.len() < asked as usize))
}
