//! Reads the log of a task, and the logs of earlier tasks that say when its errors began.

use std::time::Duration;

use futures_util::FutureExt as _;
use pinnace_core::diagnosis::last_words::{Activity, LogTail};
use pinnace_core::swarm::Task;
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::swarm::logs::{LogEntry, LogOrigin};
use pinnace_core::swarm::postmortem::{EarlierRun, ErrorKind, LoggedError, Postmortem};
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
            self.add_past(&mut found, activity, &tasks, silence, compared).boxed().await;
            seen.push(Observation::Tasks { service: service.clone(), tasks });
        }
        seen.push(Observation::Postmortem(service.clone(), Box::new(found)));
        seen
    }

    async fn add_past(
        &self,
        found: &mut Postmortem,
        tail: Activity,
        all: &[Task],
        silence: Option<Duration>,
        compared: &[ErrorKind],
    ) {
        let Some(tasks) = ComparedTasks::of(&found.task, all) else { return };
        let own = async { if tail.is_whole() { None } else { self.end_of_log(&found.task, SEARCHED_LINES).await } };
        let before = async { self.end_of_log(&tasks.before?.id, COMPARED_LINES).await };
        let (own, before) = tokio::join!(own, before);
        let own = own.unwrap_or(tail);

        found.earlier_interval = before.as_ref().zip(silence).and_then(|(log, silence)| log.interval_within(silence));
        let is_new = |error: &LoggedError| error.recurs() && !compared.contains(&error.kind);
        if !found.errors.iter().any(is_new) {
            return;
        }
        let head = self.start_of_revision(&tasks, &found.task, &own).await;
        for error in found.errors.iter_mut().filter(|error| is_new(error)) {
            error.past = Some(own.past(error, &tasks, head.as_ref(), before.as_ref()));
        }
        let has_erred = found.errors.iter().any(LoggedError::came_with_deploy);
        found.earlier_runs = self.earlier_runs(all, tasks.before.zip(before), has_erred).await;
    }

    /// Goes back from the last task of the previous revision, for as long as each revision has brought errors of its own.
    async fn earlier_runs<'a>(
        &self,
        all: &'a [Task],
        mut earlier: Option<(&'a Task, Activity)>,
        mut has_next_erred: bool,
    ) -> Vec<EarlierRun> {
        let mut runs = Vec::new();
        while let Some((task, log)) = earlier.take() {
            let errors = log.lasting_errors();
            let tasks = ComparedTasks::of(&task.id, all).filter(|tasks| !errors.is_empty() && tasks.was_brief(task));
            if let Some(tasks) = tasks
                && let Some(before) = tasks.before
                && let Some(control) = self.end_of_log(&before.id, COMPARED_LINES).await
            {
                let head = self.start_of_revision(&tasks, &task.id, &log).await;
                let came_with_deploy = |mut error: LoggedError| {
                    error.past = Some(log.past(&error, &tasks, head.as_ref(), Some(&control)));
                    error.came_with_deploy()
                };
                if errors.into_iter().any(came_with_deploy) {
                    runs.push(EarlierRun::Erred { task: task.id.clone(), had_new_image: task.image != before.image });
                    earlier = Some((before, control));
                    has_next_erred = true;
                    continue;
                }
            }
            runs.extend(has_next_erred.then(|| EarlierRun::Worked(task.id.clone())));
        }
        runs
    }

    async fn end_of_log(&self, task: &str, lines: u32) -> Option<Activity> {
        activity(last_lines(&self.docker, task, lines).await, lines)
    }

    /// Reads the beginning of the log of a revision's first task, unless that is the `log` of this `task`.
    async fn start_of_revision(&self, tasks: &ComparedTasks<'_>, task: &str, log: &Activity) -> Option<Activity> {
        if tasks.first.id == task && log.is_whole() {
            return Some(log.clone());
        }
        activity(first_lines(&self.docker, &tasks.first.id, COMPARED_LINES as usize).await, COMPARED_LINES)
    }
}

/// `None` if the log could not be read. Nothing of it is quoted, so it needs no mask.
fn activity(read: Result<Vec<LogEntry>, DockerError>, asked: u32) -> Option<Activity> {
    let log = read.ok().filter(|log| log.iter().all(|line| line.origin != LogOrigin::Engine))?;
    let tail = LogTail::read(log.iter().map(|line| line.text.as_str()).collect(), &[], &[]);
    Some(tail.activity(&Vec::from_iter(&log), log.len() < asked as usize))
}
