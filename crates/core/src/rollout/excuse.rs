//! Decides which crashes a deploy waits out. No other module makes this decision.
//!
//! With plain Docker, tasks crash and restart until their dependencies are up, and such a deploy is still a good one.
//! So a crash is *excused* if it may be due to another step that was not ready, which `parts.rs` determines. Any other
//! crash fails its step at once.
//!
//! Start at [`Crash::excuse`].

use std::time::Duration;

use super::ServiceObservation;
use super::parts::{DeployState, Readiness};
use super::start::TRIES;
use crate::plan::{Plan, Step};
use crate::swarm::host_names::HostName;
use crate::swarm::postmortem::{LastWords, Topic};
use crate::swarm::reason::{Reason, reports_out_of_memory};
use crate::swarm::{ServiceMode, Task};
use crate::time::span;
use crate::timeline::limits::DEFAULT_WAIT;

/// A step's failed task, with the context that is needed to decide whether to wait for a retry.
#[derive(Clone, Copy)]
pub struct Crash<'a> {
    pub parts: DeployState<'a>,
    pub step: &'a Step,
    pub look: &'a ServiceObservation<'a>,
    pub task: &'a Task,
    /// What the task's last log lines indicate; `None` if the log is empty or was not read.
    pub last_words: Option<&'a LastWords>,
    /// How much of the `--stuck` time has passed.
    pub waited: Duration,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Excuse {
    /// The task belongs to a job that Docker will retry.
    Retry,
    /// The task may depend on the service of the step at index `at`. If `is_certain` is true, that service is known not
    /// to have been ready. Otherwise, it only may not have been ready.
    Part { at: usize, is_certain: bool },
    /// The node could not start the task. That happens while a node removes a network whose last task has just ended
    /// (seen on Docker 28.5).
    Node,
    /// The node could not start a job that Docker does not retry. The job has not run at all, so pinnace can start it
    /// again.
    Restart,
    /// The service is new and replaces nothing that worked, so a few more attempts cost nothing.
    FirstTries,
}

impl Excuse {
    pub fn describe(self, plan: &Plan, stuck: Duration) -> String {
        match self {
            Self::Retry => format!("Docker is retrying the job; pinnace waits up to {}", span(stuck)),
            Self::Part { at, is_certain } => match &plan.steps[at] {
                job if job.is_job() => format!("the service may need {}, which had not completed", job.name),
                server if is_certain => format!("the service may need {}, which was still starting", server.name),
                server => {
                    format!(
                        "{} has no health check and may still be starting, so pinnace waits up to {}",
                        server.name,
                        span(stuck)
                    )
                }
            },
            Self::Node => format!("the node caused this, so the service gets {TRIES} attempts"),
            Self::Restart => "the node caused this, and the job has not run, so it is started again".to_owned(),
            Self::FirstTries => format!("a new service gets {TRIES} attempts"),
        }
    }
}

/// The kind of error that a task crashed with, which shows whether another service could be the cause.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum CrashTopic {
    /// The failure is the task's own: no other service can be the cause.
    Own,
    Password,
    Peer,
    Schema,
    Other,
}

/// True if the crash may have happened because another step's service was not ready yet.
///
/// `readiness` and `is_job` describe the other step. `is_used` is true if the crashed task's spec names the other
/// step's service.
fn waits(complaint: CrashTopic, readiness: Readiness, is_job: bool, is_used: bool) -> bool {
    match (complaint, readiness) {
        (CrashTopic::Own, _) | (_, Readiness::Ready) => false,
        // A job may create the account.
        (CrashTopic::Password, _) => is_job,
        (_, Readiness::Starting) | (CrashTopic::Schema, _) | (CrashTopic::Peer, Readiness::MayBeStarting) => true,
        (CrashTopic::Other, Readiness::MayBeStarting) => is_used,
        (_, Readiness::MayMigrate) => false,
    }
}

impl Crash<'_> {
    pub fn excuse(&self) -> Option<Excuse> {
        let timeline = self.look.timeline();
        let has_tries = timeline.failed_attempts(self.task) < TRIES as u64;
        let is_by_node = has_tries && self.task.reason() == Reason::Network;
        if !timeline.is_retried(self.task) || self.look.service.restart_delay > self.parts.stuck.max(DEFAULT_WAIT) {
            return (is_by_node && self.look.service.mode == ServiceMode::ReplicatedJob(1)).then_some(Excuse::Restart);
        }
        if self.step.is_job() {
            return self.has_time().then_some(Excuse::Retry);
        }
        if is_by_node {
            return Some(Excuse::Node);
        }
        self.missing_part().or((has_tries && self.step.creates_service()).then_some(Excuse::FirstTries))
    }

    fn has_time(&self) -> bool {
        self.waited < self.parts.stuck
    }

    /// True if waiting for the crashed task to be retried could take the service down.
    ///
    /// Unless Docker halts a start-first update, the update ends by removing the old tasks, even if no new task works.
    /// In that case, pinnace waits only if there is evidence that the task depends on another step.
    fn risks_outage(&self) -> bool {
        let policy = &self.look.service.policy;
        policy.start_first && !policy.halts_on_failure() && self.look.old().is_some()
    }

    /// Finds the step that the crashed task is most likely waiting for.
    fn missing_part(&self) -> Option<Excuse> {
        let (complaint, created) = (CrashTopic::of(self.task, self.last_words), self.task.created?);
        let mut found = Vec::new();
        for (at, other) in self.parts.plan.active() {
            let (readiness, is_used) = (self.parts.readiness(at, self.step, created), self.step.needs(other));
            // The `--stuck` time does not apply while a job is still running.
            let has_time = self.has_time() || (other.is_job() && self.parts.progress.state(at).is_open());
            let counts_as = if self.risks_outage() { readiness.min(Readiness::MayBeStarting) } else { readiness };
            if has_time && waits(complaint, counts_as, other.is_job(), is_used) {
                found.push((self.names(other), readiness, is_used, at));
            }
        }
        let (_, readiness, _, at) = found.into_iter().max()?;
        Some(Excuse::Part { at, is_certain: readiness == Readiness::Starting })
    }

    fn names(&self, other: &Step) -> bool {
        self.last_words.is_some_and(|words| {
            words.topic.is_about_peer()
                && [&other.name, &other.member].iter().any(|name| words.hosts.contains(HostName::of(name)))
        })
    }
}

impl CrashTopic {
    fn of(task: &Task, last_words: Option<&LastWords>) -> Self {
        let has_run = matches!(task.reason(), Reason::Exited | Reason::Unhealthy) || task.error.is_empty();
        let lacks_command = matches!(task.exit_code, Some(126 | 127));
        // Only the node's daemon knows whether the kill was for lack of memory, but no other service kills a task.
        let was_killed = task.exit_code == Some(137) && !task.was_unhealthy();
        if !has_run || lacks_command || was_killed || reports_out_of_memory(&task.error) {
            return Self::Own;
        }
        match last_words.map(|words| words.topic) {
            Some(Topic::Password) => Self::Password,
            Some(Topic::Schema) => Self::Schema,
            Some(topic) if topic.is_own() => Self::Own,
            Some(topic) if topic.is_about_peer() => Self::Peer,
            _ => Self::Other,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::diagnosis::last_words::LogTail;
    use crate::sample;
    use crate::swarm::TaskState;

    #[test]
    fn the_table_of_crashes() {
        use Readiness::{MayBeStarting, MayMigrate, Ready, Starting};
        // The columns: a job, a service with a health check, a used and an unused service without one, and a service
        // that is still to come.
        let parts = [
            (Starting, true, false),
            (Starting, false, false),
            (MayBeStarting, false, true),
            (MayBeStarting, false, false),
            (MayMigrate, false, false),
        ];
        for (complaint, expected) in [
            (CrashTopic::Own, [false, false, false, false, false]),
            (CrashTopic::Password, [true, false, false, false, false]),
            (CrashTopic::Other, [true, true, true, false, false]),
            (CrashTopic::Peer, [true, true, true, true, false]),
            (CrashTopic::Schema, [true, true, true, true, true]),
        ] {
            let found = parts.map(|(readiness, is_job, is_used)| waits(complaint, readiness, is_job, is_used));
            assert_eq!(found, expected, "{complaint:?}");
            assert!(!waits(complaint, Ready, true, true), "{complaint:?}");
        }
    }

    #[test]
    fn only_a_plain_error_is_the_fault_of_the_task() {
        use CrashTopic::{Other, Own, Password, Peer, Schema};
        for (exit, line, expected) in [
            (1, "ModuleNotFoundError: No module named 'yaml'", Own),
            (1, "Error: Cannot find module 'express'", Own),
            (1, "nginx: [emerg] unknown directive \"proxy_pas\" in /etc/nginx/nginx.conf:9", Own),
            (1, "FATAL: SECRET_KEY is not set", Own),
            (1, "java.lang.OutOfMemoryError: Java heap space", Own),
            (137, "loading the model", Own),
            (127, "sh: gunicorn: not found", Own),
            (1, "FATAL: password authentication failed for user \"shop\"", Password),
            (1, "nginx: [emerg] host not found in upstream \"api\"", Peer),
            (1, "FATAL: the database system is starting up", Other),
            (1, "ERROR: relation \"orders\" does not exist", Schema),
            (1, "TypeError: Cannot read properties of null (reading 'get')", Other),
            (1, "LOG_LEVEL is not set, using info", Other),
            (1, "Environment variable PORT is not set. Defaulting to 8000", Other),
            (1, "cannot write /tmp/cache: permission denied; continuing without a cache", Other),
            (1, "SECRET_KEY is not set", Own),
            (2, "", Other),
        ] {
            let mut task = sample::task("t", &sample::service("web", "app:1"), "n", TaskState::Failed, 1);
            task.exit_code = Some(exit);
            task.error = format!("task: non-zero exit ({exit})").into();
            let words = LogTail::read(vec![line], &crate::text::TaskInputs::default()).last_words();
            assert_eq!(CrashTopic::of(&task, words.as_ref()), expected, "{line}");
        }
    }
}
