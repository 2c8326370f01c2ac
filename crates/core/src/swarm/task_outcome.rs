//! What the state of a task says about its end, its image and its node.

use super::{Task, TaskState};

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
        let port_is_taken = ["port is already allocated", "address already in use"];
        self.state == TaskState::Rejected
            || (self.error.starts_with("starting container failed")
                && port_is_taken.iter().any(|text| self.error.contains(text)))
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

#[cfg(test)]
mod tests {
    use super::*;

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
