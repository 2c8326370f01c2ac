//! A task as the Docker Engine reports it.

use std::cmp::Reverse;
use std::sync::Arc;
use std::time::Duration;

use arcstr::ArcStr;

use super::{EditableFields, Resources, Service, ServiceMode, TaskState, TemplateParts, UntouchedHash};
use crate::swarm::id::{NodeId, ServiceId};
use crate::time::Time;

/// The limit of the replacements of a task that ends or is stopped with its node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RestartLimit {
    /// The most replacements in one slot; 0 for the restart condition `none`.
    pub attempts: u64,
    /// The period in which they are counted; zero for all of them.
    pub window: Duration,
}

/// One task of a service, from `/tasks`. A swarm in trouble has tens of thousands, so they share what they have in common.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Task {
    pub id: String,
    pub service: ServiceId,
    /// The slot number among the service's replicas; `None` for global services.
    pub slot: Option<u64>,
    /// The id of its node; `None` until it is assigned to one.
    pub node: Option<NodeId>,
    /// The image reference in the task's spec.
    pub image: ArcStr,
    /// The editable fields in the task's spec, shared by the tasks of one template; `update` is `None`.
    pub places: Arc<EditableFields>,
    /// The resources that it reserves on its node; `None` for none.
    pub reserved: Option<Arc<Resources>>,
    /// The limit of its replacements; `None` if it is always replaced.
    pub restart_limit: Option<Arc<RestartLimit>>,
    /// The hash of the rest of its template; `None` unless the service's task history was read.
    pub rest: Option<Arc<UntouchedHash>>,
    /// The parts of that rest; known whenever its hash is.
    pub parts: Option<Arc<TemplateParts>>,
    pub state: TaskState,
    /// The state that the swarm wants the task to be in.
    pub desired: TaskState,
    /// The engine's message about the state.
    pub message: ArcStr,
    /// The engine's error; empty if there is none.
    pub error: ArcStr,
    /// The exit code of the container, once it ended.
    pub exit_code: Option<i64>,
    /// The short id of its container, once it has one.
    pub container: Option<ArcStr>,
    /// The time of creation, by the engine's clock.
    pub created: Option<Time>,
    /// The time at which the task entered its state.
    pub since: Option<Time>,
}

impl Task {
    /// Returns whether the engine rejected it because its node stopped satisfying its constraints.
    pub(crate) fn was_evicted(&self) -> bool {
        self.state == TaskState::Rejected && self.error.contains("no longer meets constraints")
    }

    /// How long the engine waits for the stop of a task before it starts the next one (61 s on 28.5). Its rollback waits that long
    /// for a task that has no node; an update ends such a task at once, because it raises the version of the spec.
    pub(crate) const AWAITED_STOP: Duration = Duration::from_secs(60);

    /// Returns whether the task was refused by every node.
    pub(crate) fn is_unplaced(&self) -> bool {
        self.state == TaskState::Pending && !self.error.is_empty()
    }

    /// Returns the time from its creation to its present state; for an ended task that includes the wait for its start.
    pub(crate) fn lifetime(&self) -> Duration {
        self.since.zip(self.created).map(|(since, created)| since.since(created)).unwrap_or_default()
    }

    /// Returns whether it was told to stop, and has not ended yet.
    pub fn is_stopping(&self) -> bool {
        !self.state.is_over() && self.desired > TaskState::Complete
    }

    /// Returns whether it was told to stop, and its container still runs.
    pub fn lingers(&self) -> bool {
        self.is_stopping() && self.state == TaskState::Running
    }

    /// Returns the time at which it entered its state. A task that is told to stop reports `running` once more, with a new time.
    pub fn state_since(&self) -> Option<Time> {
        self.since.or(self.created).filter(|_| !self.is_stopping())
    }

    /// Returns what tasks have in common that replace each other: a service, and a slot or, without one, a node.
    pub fn series(&self) -> (&str, Option<u64>, Option<&str>) {
        (&self.service, self.slot, self.node.as_deref().filter(|_| self.slot.is_none()))
    }
}

/// Parts of the errors of failed pulls, in lower case. Up to Docker 29.5 a task has only the first; later engines pass on the
/// pull's own error, whose words depend on the image store and on the registry.
const FAILED_PULL: [&str; 27] = [
    "no such image",
    "manifest unknown",
    "not found: manifest",
    "name unknown",
    "unknown blob",
    "no matching manifest",
    "no match for platform",
    "pull access denied",
    "no basic auth credentials",
    "authentication required",
    "unauthorized:",
    "requested access to the resource is denied",
    "authorization token has expired",
    "toomanyrequests",
    "pull rate limit",
    "error from registry",
    "received unexpected http status",
    "error parsing http",
    "failed to resolve reference",
    "failed to authorize",
    "failed to pull",
    "error pulling image",
    "httpreadseeker",
    "failed to register layer",
    "failed to extract layer",
    "layer verification failed",
    "download failed after",
];

/// Returns whether an error says that a node could not get an image, so that the registry's answer can explain it.
pub fn is_about_image(error: &str) -> bool {
    let lower = error.to_lowercase();
    // A request to a registry or its token service that failed: `Get "https://r.example/v2/": dial tcp …`.
    let is_request = lower.contains("\"http") && ["/v2/", "scope=repository"].iter().any(|part| lower.contains(part));
    let is_denied = lower.starts_with("denied:") || lower.contains(": denied:");
    is_request || is_denied || FAILED_PULL.iter().any(|part| lower.contains(part))
}

pub(super) fn is_about_health(error: &str) -> bool {
    error.contains("unhealthy")
}

impl Task {
    /// Returns what the engine adds to the state of an ended task: its message, unless it repeats the state, and the exit
    /// code.
    pub fn end_note(&self) -> String {
        let message = if self.message == self.state.as_str() { "" } else { &self.message };
        match self.exit_code {
            Some(code) if message.is_empty() => format!("exit {code}"),
            Some(code) => format!("{message} (exit {code})"),
            None => message.to_owned(),
        }
    }

    /// Returns whether the task ended with an error that says something about its image, spec or node.
    pub fn failed(&self) -> bool {
        self.state.is_failure() && !self.was_interrupted()
    }

    /// Returns whether the engine ended it by itself. With the containerd image store, that happens to a start when the swarm
    /// changes the wanted state at that moment; and a container is lost when its engine crashes. The engine reports both as
    /// failures (seen on 28.5), and replaces the task.
    pub(crate) fn was_interrupted(&self) -> bool {
        self.state.is_failure() && (self.error.ends_with("context canceled") || self.lost_its_container())
    }

    pub(crate) fn was_unhealthy(&self) -> bool {
        is_about_health(&self.error)
    }

    /// Returns whether its error says that the program ended with another exit code than 0.
    pub fn exited_with_error(&self) -> bool {
        self.error.starts_with("task: non-zero exit")
    }

    /// Returns whether its container is gone, which the engine finds after a crash.
    pub(crate) fn lost_its_container(&self) -> bool {
        self.error.starts_with("No such container")
    }

    /// Returns whether its node could not get its image: it may be missing, or its registry may not have answered. That says
    /// nothing about how the image runs.
    pub(crate) fn lacked_its_image(&self) -> bool {
        self.state == TaskState::Rejected && is_about_image(&self.error)
    }

    /// Returns whether it could not start because a secret or a config of its spec was removed (seen on 28.5).
    pub(crate) fn lacked_a_secret(&self) -> bool {
        ["from secret store", "from config store"].iter().any(|text| self.error.contains(text))
    }

    /// Returns whether its node is known to be why it failed: it never started a container of the image, or another program has
    /// a port that the task publishes.
    pub(crate) fn was_refused_by_its_node(&self) -> bool {
        self.state == TaskState::Rejected || self.found_its_port_taken()
    }

    pub(crate) fn found_its_port_taken(&self) -> bool {
        self.error.starts_with("starting container failed")
            && ["port is already allocated", "address already in use"].iter().any(|text| self.error.contains(text))
    }

    /// Returns whether the task has reached its node and has not ended. One that waits for room may name its node already.
    pub(crate) fn is_on_its_node(&self) -> bool {
        self.state > TaskState::Pending && !self.state.is_over()
    }

    /// Returns whether the task's node is known to have had its image: a container was created from it. That does not prove
    /// that the container ran.
    pub(crate) fn had_its_image(&self) -> bool {
        matches!(self.state, TaskState::Ready | TaskState::Starting | TaskState::Running) || self.exit_code.is_some()
    }
}

/// Returns whether the state and the error of a task show that its program has started.
pub(crate) fn has_started(state: &TaskState, error: &str) -> bool {
    match state {
        TaskState::Starting | TaskState::Running | TaskState::Complete => true,
        TaskState::Failed => !error.contains("starting container failed"),
        _ => false,
    }
}

// The series of tasks that replace each other: the slots of a replicated service, the nodes of a global one.

/// The key of a series of tasks: a slot number, or a node id for global services.
pub(crate) type TaskSlotKey<'a> = (Option<u64>, Option<&'a str>);

/// Returns the key of a task's series. The engine leaves out the number 0, which the first slot of a job has.
pub(crate) fn slot_key<'t>(service: &Service, task: &'t Task) -> TaskSlotKey<'t> {
    let is_by_node = task.slot.is_none() && !matches!(service.mode, ServiceMode::ReplicatedJob(_));
    (task.slot, task.node.as_deref().filter(|_| is_by_node))
}

/// Returns whether one of two tasks of a service replaced the other, directly or not.
pub fn share_slot(service: &Service, one: &Task, other: &Task) -> bool {
    slot_key(service, one) == slot_key(service, other)
}

/// Returns the tasks of each slot of a service, newest first.
pub(crate) fn tasks_by_slot<'t>(service: &Service, tasks: &'t [Task]) -> Vec<Vec<&'t Task>> {
    let mut tasks: Vec<&Task> = tasks.iter().collect();
    tasks.sort_by_key(|task| (slot_key(service, task), Reverse(task.created)));
    tasks.chunk_by(|one, other| share_slot(service, one, other)).map(<[_]>::to_vec).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;

    #[test]
    fn the_start_of_a_task_that_is_being_stopped_is_not_known() {
        let task = sample::task("t", &sample::service("web", "app:1"), "n", TaskState::Running, 1);
        assert!(task.state_since().is_some());
        assert_eq!(Task { desired: TaskState::Shutdown, ..task }.state_since(), None);
    }

    #[test]
    fn a_failed_pull_is_known_in_the_words_of_each_engine() {
        for error in [
            "No such image: r.example/app:9",
            "manifest for r.example/app:9 not found: manifest unknown: manifest unknown",
            r#"Head "http://r.example/v2/app/manifests/1": no basic auth credentials"#,
            r#"Get "https://r.example/v2/": dial tcp 10.0.0.1:443: connect: connection refused"#,
            r#"failed to resolve reference "r.example/app:9": r.example/app:9: not found"#,
            "toomanyrequests: You have reached your unauthenticated pull rate limit",
            "denied: Your authorization token has expired. Reauthenticate and try again.",
            "no matching manifest for linux/amd64 in the manifest list entries",
        ] {
            assert!(is_about_image(error), "{error}");
        }
        for error in [
            r#"invalid mount config for type "bind": bind source path does not exist: /srv/v2/data"#,
            r#"starting container failed: exec: "/app": permission denied: unknown"#,
            "no command specified",
        ] {
            assert!(!is_about_image(error), "{error}");
        }
    }
}
