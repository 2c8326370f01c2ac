//! Which crashes a deploy waits out. Under plain Docker, tasks crash and restart until what they need is there, and such a release
//! is a good one. Any other crash fails its step at once.

use std::time::Duration;

use super::ServiceObservation;
use super::parts::{Parts, Readiness};
use super::start::TRIES;
use crate::plan::{Plan, Step};
use crate::swarm::host_names::HostName;
use crate::swarm::postmortem::{LastWords, Topic};
use crate::swarm::reason::{Reason, reports_out_of_memory};
use crate::swarm::{ServiceMode, Task};
use crate::time::span;
use crate::timeline::limits::DEFAULT_WAIT;

/// A failed task of a step.
#[derive(Clone, Copy)]
pub struct Crash<'a> {
    pub parts: Parts<'a>,
    pub step: &'a Step,
    pub look: &'a ServiceObservation<'a>,
    pub task: &'a Task,
    /// `None` if its log is empty or was not read.
    pub last_words: Option<&'a LastWords>,
    /// How much of the stuck time is used up.
    pub waited: Duration,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Excuse {
    /// Docker tries the job again.
    Retry,
    /// The step with this index is not ready, or may not be.
    Part { at: usize, is_certain: bool },
    /// Its node could not start it. That happens while a node removes a network whose last task has just ended (seen on 28.5).
    Node,
    /// The same for a job that Docker does not retry. Nothing of it has run, so it can be started again.
    Restart,
    /// A new service replaces nothing that worked, so a few more tries cost nothing.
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

/// What a task ended of, as far as it matters here.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Complaint {
    /// No other service can be the cause.
    Own,
    Password,
    Peer,
    Schema,
    Other,
}

/// The table of crashes: returns whether a task waits for one part. `is_used` is set if its spec names that part.
fn waits(complaint: Complaint, readiness: Readiness, is_job: bool, is_used: bool) -> bool {
    match (complaint, readiness) {
        (Complaint::Own, _) | (_, Readiness::Ready) => false,
        // A job may create the account.
        (Complaint::Password, _) => is_job,
        (_, Readiness::Starting) | (Complaint::Schema, _) | (Complaint::Peer, Readiness::MayBeStarting) => true,
        (Complaint::Other, Readiness::MayBeStarting) => is_used,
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

    /// A start-first update keeps the old tasks only until it ends, even if no new one works. Unless Docker halts it, a wait costs
    /// those tasks, and so needs a sign that the task depends on the part.
    fn risks_outage(&self) -> bool {
        let policy = &self.look.service.policy;
        policy.start_first && !policy.halts_on_failure() && self.look.old().is_some()
    }

    /// Finds the likeliest of the parts that it may wait for.
    fn missing_part(&self) -> Option<Excuse> {
        let (complaint, created) = (Complaint::of(self.task, self.last_words), self.task.created?);
        let mut found = Vec::new();
        for (at, other) in self.parts.plan.active() {
            let (readiness, is_used) = (self.parts.readiness(at, self.step, created), self.step.needs(other));
            // A job takes as long as it takes.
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

impl Complaint {
    fn of(task: &Task, last_words: Option<&LastWords>) -> Self {
        let has_run = matches!(task.reason(), Reason::Exited | Reason::Unhealthy) || task.error.is_empty();
        let lacks_command = matches!(task.exit_code, Some(126 | 127));
        // Only the engine of its node knows that this was for its memory, but no peer kills a task.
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
        // Whether it waits for: a job, a server with a check, one without that it uses, one that it does not, one that is to come.
        let parts = [
            (Starting, true, false),
            (Starting, false, false),
            (MayBeStarting, false, true),
            (MayBeStarting, false, false),
            (MayMigrate, false, false),
        ];
        for (complaint, expected) in [
            (Complaint::Own, [false, false, false, false, false]),
            (Complaint::Password, [true, false, false, false, false]),
            (Complaint::Other, [true, true, true, false, false]),
            (Complaint::Peer, [true, true, true, true, false]),
            (Complaint::Schema, [true, true, true, true, true]),
        ] {
            let found = parts.map(|(readiness, is_job, is_used)| waits(complaint, readiness, is_job, is_used));
            assert_eq!(found, expected, "{complaint:?}");
            assert!(!waits(complaint, Ready, true, true), "{complaint:?}");
        }
    }

    #[test]
    fn only_a_plain_error_is_the_fault_of_the_task() {
        use Complaint::{Other, Own, Password, Peer, Schema};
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
            let words = LogTail::read(vec![line], &[], &[]).last_words();
            assert_eq!(Complaint::of(&task, words.as_ref()), expected, "{line}");
        }
    }
}
