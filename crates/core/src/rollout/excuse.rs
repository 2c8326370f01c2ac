//! Which crashes a deploy waits out. Under plain Docker, tasks crash and restart until what they need is there, and such a release
//! is a good one. Any other crash fails its step at once.

use std::time::Duration;

use super::ServiceObservation;
use super::start::TRIES;
use crate::change::Progress;
use crate::plan::{Plan, Step};
use crate::swarm::host_names::HostName;
use crate::swarm::postmortem::LastWords;
use crate::swarm::reason::{Reason, reports_out_of_memory};
use crate::swarm::{ServiceMode, Task};
use crate::time::span;
use crate::timeline::Workload;
use crate::timeline::limits::PATIENCE;

/// A failed task of a step.
#[derive(Clone, Copy)]
pub struct Crash<'a> {
    pub plan: &'a Plan,
    pub progress: &'a Progress,
    pub step: &'a Step,
    pub look: &'a ServiceObservation<'a>,
    pub task: &'a Task,
    /// `None` if its log is empty or was not read.
    pub last_words: Option<&'a LastWords>,
    pub stuck: Duration,
    /// How much of that is used up.
    pub waited: Duration,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Excuse {
    /// Docker tries the job again.
    Retry,
    /// A new service started before this job had completed.
    Job(String),
    /// This server may not be ready.
    Server(String),
    /// Its node could not start it. That happens while a node removes a network whose last task has just ended (seen on 28.5).
    Node,
    /// The same for a job that Docker does not retry. Nothing of it has run, so it can be started again.
    Restart,
    /// A new service replaces nothing that worked, so a few more tries cost nothing.
    FirstTries,
}

impl Excuse {
    pub fn describe(&self, stuck: Duration) -> String {
        match self {
            Self::Retry => format!("Docker retries the job, and gets {} for that", span(stuck)),
            Self::Job(name) => format!("it may need {name}, which had not completed"),
            Self::Server(name) => format!("{name} may not be ready yet, so it gets {}", span(stuck)),
            Self::Node => format!("that is the node's fault, so it gets {TRIES} tries"),
            Self::Restart => "that is the node's fault, and the job has not run, so it is started again".to_owned(),
            Self::FirstTries => format!("a new service gets {TRIES} tries"),
        }
    }
}

impl Crash<'_> {
    pub fn excuse(&self) -> Option<Excuse> {
        let timeline = self.look.timeline();
        let has_tries = timeline.failed_attempts(self.task) < TRIES as u64;
        let is_by_node = has_tries && self.task.reason() == Reason::Network;
        if !timeline.is_retried(self.task) || self.look.service.restart_delay > self.stuck.max(PATIENCE) {
            return (is_by_node && self.look.service.mode == ServiceMode::ReplicatedJob(1)).then_some(Excuse::Restart);
        }
        if self.step.is_job() {
            return self.has_time().then_some(Excuse::Retry);
        }
        if is_by_node {
            return Some(Excuse::Node);
        }
        self.missing_service().or((has_tries && self.step.creates_service()).then_some(Excuse::FirstTries))
    }

    fn has_time(&self) -> bool {
        self.waited < self.stuck
    }

    fn missing_service(&self) -> Option<Excuse> {
        if is_own_fault(self.task, self.last_words) {
            return None;
        }
        let is_new = self.step.creates_service();
        let has_worked =
            self.plan.active().any(|(at, own)| own.name == self.step.name && self.progress.steps[at].has_relapsed);
        let mut excuses = Vec::new();
        for (at, other) in self.plan.active().filter(|(_, other)| other.name != self.step.name && other.disturbs()) {
            let was_done = self.progress.steps[at].ended.is_some_and(|end| Some(end) <= self.task.created);
            let need = self.step.expects.needs.iter().find(|need| need.name == other.name);
            match other.expects.workload {
                Workload::Job if !is_new || was_done || self.step.expects.precedes_job => {}
                Workload::Job if self.has_time() || self.progress.state(at).is_open() => {
                    excuses.push((false, true, Excuse::Job(other.name.clone())));
                }
                Workload::Server if self.has_time() && !(was_done && need.is_some_and(|need| need.is_checked)) => {
                    // What a service needs may be in a file, as for a proxy.
                    let is_possible = need.is_some() || (is_new && other.creates_service()) || has_worked;
                    let is_named = self.names(other) && !other.watches_client();
                    excuses.extend(
                        (is_named || is_possible)
                            .then(|| (is_named, need.is_some(), Excuse::Server(other.name.clone()))),
                    );
                }
                _ => {}
            }
        }
        excuses.into_iter().max_by_key(|(is_named, is_used, _)| (*is_named, *is_used)).map(|(.., excuse)| excuse)
    }

    fn names(&self, other: &Step) -> bool {
        self.last_words.is_some_and(|words| {
            words.topic.is_about_peer()
                && [&other.name, &other.member].iter().any(|name| words.hosts.contains(HostName::of(name)))
        })
    }
}

/// Returns whether the end of a task is plainly not about another service.
fn is_own_fault(task: &Task, last_words: Option<&LastWords>) -> bool {
    let has_run = matches!(task.reason(), Reason::Exited | Reason::Unhealthy) || task.error.is_empty();
    // A shell could not find or run its command.
    if !has_run || matches!(task.exit_code, Some(126 | 127)) || reports_out_of_memory(&task.error) {
        return true;
    }
    last_words.is_some_and(|words| words.topic.is_own())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::diagnosis::last_words::LogTail;
    use crate::sample;
    use crate::swarm::TaskState;

    #[test]
    fn only_a_plain_error_is_the_fault_of_the_task() {
        for (exit, line, expected) in [
            (1, "ModuleNotFoundError: No module named 'yaml'", true),
            (1, "Error: Cannot find module 'express'", true),
            (1, "nginx: [emerg] unknown directive \"proxy_pas\" in /etc/nginx/nginx.conf:9", true),
            (1, "FATAL: SECRET_KEY is not set", true),
            (1, "java.lang.OutOfMemoryError: Java heap space", true),
            (127, "sh: gunicorn: not found", true),
            (1, "nginx: [emerg] host not found in upstream \"api\"", false),
            (1, "FATAL: the database system is starting up", false),
            (1, "ERROR: relation \"orders\" does not exist", false),
            (1, "TypeError: Cannot read properties of null (reading 'get')", false),
            (1, "LOG_LEVEL is not set, using info", false),
            (1, "Environment variable PORT is not set. Defaulting to 8000", false),
            (1, "cannot write /tmp/cache: permission denied; continuing without a cache", false),
            (1, "SECRET_KEY is not set", true),
            (2, "", false),
        ] {
            let mut task = sample::task("t", &sample::service("web", "app:1"), "n", TaskState::Failed, 1);
            task.exit_code = Some(exit);
            task.error = format!("task: non-zero exit ({exit})").into();
            assert_eq!(
                is_own_fault(&task, LogTail::read(vec![line], &[], &[]).last_words().as_ref()),
                expected,
                "{line}"
            );
        }
    }
}
