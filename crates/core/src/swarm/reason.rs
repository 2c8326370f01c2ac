//! Classifies why a task ended, from the engine's error message. The phrases cover Docker 20.10 to 29.7, with both
//! image stores.

/// Why a task ended, according to the engine's error message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reason {
    /// The program exited with a non-zero code.
    Exited,
    Unhealthy,
    UnknownUser,
    /// The container did not start, and no more specific reason applies.
    NotStarted,
    /// The node could not pull the image.
    Pull,
    /// A secret or a config of the spec was removed.
    MissingSecret,
    MissingBindSource,
    PortTaken,
    Volume,
    LogDriver,
    /// The node could not attach the task to an overlay network.
    Network,
    NoAddress,
    DiskFull,
    /// The node no longer satisfies the task's placement constraints.
    Evicted,
    /// The engine aborted the start because of a race condition in the engine. This happens with containerd's image
    /// store if the task's desired state changes during the start, and on a busy node while secrets are mounted.
    StartCancelled,
    /// The engine crashed, and could not find the container after restarting.
    ContainerLost,
    /// The task has no error, or an error that pinnace does not recognize.
    Other,
}

/// What is to blame for the end of a task.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Fault {
    /// The image, or the way in which the spec runs the image.
    Program,
    Registry,
    /// The spec asks for something that is not available, so any image would fail.
    Spec,
    Node,
}

const EXITED: &str = "task: non-zero exit";
const NOT_STARTED: &str = "starting container failed";
const NO_BIND_SOURCE: &str = "bind source path does not exist";

/// Phrases in the engine's errors, with their meaning. The first match counts, because the engine wraps specific errors
/// in more general errors.
const PHRASES: [(&str, Reason); 17] = [
    ("no longer meets constraints", Reason::Evicted),
    ("from secret store", Reason::MissingSecret),
    ("from config store", Reason::MissingSecret),
    (NO_BIND_SOURCE, Reason::MissingBindSource),
    ("unable to find user", Reason::UnknownUser),
    ("failed to initialize logging driver", Reason::LogDriver),
    ("error while mounting volume", Reason::Volume),
    ("failed to mount local volume", Reason::Volume),
    ("port is already allocated", Reason::PortTaken),
    ("address already in use", Reason::PortTaken),
    // With a capital letter, the message refers to an address in an overlay network.
    ("Address already in use", Reason::Network),
    ("ip addresses may be exhausted", Reason::NoAddress),
    ("node is missing network attachments", Reason::NoAddress),
    ("failed to set up container networking", Reason::Network),
    ("sandbox join failed", Reason::Network),
    ("error creating vxlan interface", Reason::Network),
    ("Pool overlaps with other one", Reason::Network),
];

impl Reason {
    pub fn of(error: &str) -> Self {
        // The most common errors come first, because an outage produces thousands of them.
        match error {
            "" => Self::Other,
            _ if reports_exit(error) && error.len() <= EXITED.len() + " (255)".len() => Self::Exited,
            _ if error.starts_with("No such container") => Self::ContainerLost,
            _ if is_aborted_start(error) => Self::StartCancelled,
            _ if error.starts_with("No such image") => Self::Pull,
            _ if error.contains("unhealthy container") => Self::Unhealthy,
            _ if reports_exit(error) => Self::Exited,
            _ if let Some((_, reason)) = PHRASES.iter().find(|(phrase, _)| error.contains(phrase)) => *reason,
            _ if reports_full_disk(error) => Self::DiskFull,
            _ if is_failed_pull(error) => Self::Pull,
            _ if reports_failed_start(error) => Self::NotStarted,
            _ => Self::Other,
        }
    }

    /// True if the engine ended the task through no fault of the task. Docker still reports a failure, and replaces the
    /// task.
    pub(crate) fn is_displacement(self) -> bool {
        matches!(self, Self::Evicted | Self::StartCancelled | Self::ContainerLost)
    }

    pub(crate) fn fault(self) -> Fault {
        match self {
            Self::Exited | Self::Unhealthy | Self::UnknownUser | Self::NotStarted | Self::Other => Fault::Program,
            Self::MissingSecret | Self::MissingBindSource | Self::PortTaken | Self::Volume | Self::LogDriver => {
                Fault::Spec
            }
            Self::Network
            | Self::NoAddress
            | Self::DiskFull
            | Self::Evicted
            | Self::StartCancelled
            | Self::ContainerLost => Fault::Node,
            Self::Pull => Fault::Registry,
        }
    }
}

fn is_aborted_start(error: &str) -> bool {
    error.ends_with("context canceled") || (error.ends_with("resource busy") && error.contains("unable to remount dir"))
}

// Predicates for details that an error can contain in addition to its main reason.

pub fn reports_exit(error: &str) -> bool {
    error.starts_with(EXITED)
}

pub(crate) fn reports_failed_start(error: &str) -> bool {
    error.contains(NOT_STARTED)
}

pub fn reports_full_disk(error: &str) -> bool {
    error.contains("no space left on device")
}

/// True if the error says that the image has no build for the node's platform.
pub(crate) fn reports_wrong_platform(error: &str) -> bool {
    ["no matching manifest", "no match for platform", "does not match the specified platform", "exec format error"]
        .iter()
        .any(|phrase| error.contains(phrase))
}

pub(crate) fn reports_out_of_memory(error: &str) -> bool {
    error.contains("OOM")
}

pub(crate) fn exit_code(error: &str) -> Option<i64> {
    error.split_once("non-zero exit (")?.1.split_once(')')?.0.parse().ok()
}

pub(crate) fn missing_bind_source(error: &str) -> Option<&str> {
    error.split_once(NO_BIND_SOURCE)?.1.strip_prefix(": ")
}

/// Phrases that identify a failed image pull in a task's error, in lower case.
///
/// Up to Docker 29.5, every failed pull is reported as `no such image`. Later engines pass on the pull's own error,
/// whose wording depends on the image store and the registry.
const FAILED_PULL: [&str; 31] = [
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
    "failed to copy:",
    "short read:",
    "failed commit on ref",
    "failed to prepare extraction snapshot",
];

/// True if the error says that a node could not pull an image. A registry lookup may explain such a failure.
fn is_failed_pull(error: &str) -> bool {
    let lower = error.to_lowercase();
    // A request to a registry or its token service that failed: `Get "https://r.example/v2/": dial tcp …`.
    let is_request = lower.contains("\"http") && ["/v2/", "scope=repository"].iter().any(|part| lower.contains(part));
    let is_denied = lower.starts_with("denied:") || lower.contains(": denied:");
    is_request || is_denied || FAILED_PULL.iter().any(|part| lower.contains(part))
}

#[cfg(test)]
mod tests {
    use super::Reason;

    #[test]
    fn errors_are_known_in_the_words_of_each_engine() {
        for (error, expected) in [
            ("No such image: r.example/unhealthy:9", Reason::Pull),
            ("manifest for r.example/app:9 not found: manifest unknown: manifest unknown", Reason::Pull),
            (r#"Head "http://r.example/v2/app/manifests/1": no basic auth credentials"#, Reason::Pull),
            (r#"Get "https://r.example/v2/": dial tcp 10.0.0.1:443: connect: connection refused"#, Reason::Pull),
            (r#"failed to resolve reference "r.example/app:9": r.example/app:9: not found"#, Reason::Pull),
            ("toomanyrequests: You have reached your unauthenticated pull rate limit", Reason::Pull),
            ("denied: Your authorization token has expired. Reauthenticate and try again.", Reason::Pull),
            ("no matching manifest for linux/amd64 in the manifest list entries", Reason::Pull),
            ("failed to register layer: write /usr/lib/x: no space left on device", Reason::DiskFull),
            ("failed commit on ref \"layer\": no space left on device", Reason::DiskFull),
            ("short read: expected 512 bytes but got 0: unexpected EOF", Reason::Pull),
            ("invalid mount config: bind source path does not exist: /srv/v2/data", Reason::MissingBindSource),
            ("invalid pool request: Pool overlaps with other one on this address space", Reason::Network),
            ("task: non-zero exit (1)", Reason::Exited),
            ("task: non-zero exit (137): dockerexec: unhealthy container", Reason::Unhealthy),
            ("assigned node no longer meets constraints", Reason::Evicted),
            ("No such container: web.1.x", Reason::ContainerLost),
            ("no command specified", Reason::Other),
        ] {
            assert_eq!(Reason::of(error), expected, "{error}");
        }
    }

    #[test]
    fn the_innermost_error_of_a_failed_start_counts() {
        for (error, expected) in [
            (r#"exec: "/app": permission denied: unknown"#, Reason::NotStarted),
            ("unable to find user nosuch: no matching entries in passwd file", Reason::UnknownUser),
            ("failed to set up container networking: Address already in use", Reason::Network),
            ("failed to set up container networking: bind: address already in use", Reason::PortTaken),
            ("failed to set up container networking: context canceled", Reason::StartCancelled),
            (
                "starting container failed: unable to remount dir as readonly: mount tmpfs:/c/mounts/secrets: device or resource busy",
                Reason::StartCancelled,
            ),
            ("network sandbox join failed: error creating vxlan interface: file exists", Reason::Network),
            ("failed to initialize logging driver: dial tcp: connection refused", Reason::LogDriver),
            ("error while mounting volume '/data': connection timed out", Reason::Volume),
            ("mkdir /var/lib/docker/x: no space left on device", Reason::DiskFull),
        ] {
            assert_eq!(Reason::of(&format!("starting container failed: {error}")), expected, "{error}");
        }
    }
}
