//! Parses a service spec into a [`Spec`], which holds the JSON that the engine returns and the values that the
//! orchestrator needs.

use serde_json::Value;

use super::images::{ImageReference, reference};
use super::schema;
use super::time::{Nanos, SECOND};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ServiceMode {
    /// A replicated service, with the number of replicas.
    Replicated(u64),
    /// One task on every node.
    Global,
    /// A replicated job, which runs until `total` tasks have completed.
    Job {
        /// Number of tasks that run in parallel (`MaxConcurrent`).
        at_once: u64,
        /// Number of tasks that must complete (`TotalCompletions`).
        total: u64,
    },
    /// A job with one task on every node.
    GlobalJob,
}

impl ServiceMode {
    /// True if both modes are the same variant, ignoring the numbers of tasks. An update cannot change the variant.
    pub fn is_kind_of(self, other: Self) -> bool {
        std::mem::discriminant(&self) == std::mem::discriminant(&other)
    }

    pub fn is_job(self) -> bool {
        matches!(self, Self::Job { .. } | Self::GlobalJob)
    }
}

/// The `FailureAction` of a rollout.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OnFailure {
    Continue,
    Pause,
    Rollback,
}

/// The settings of a rollout, parsed from a service's `UpdateConfig` or `RollbackConfig`.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Policy {
    /// The number of slots that are updated in parallel. 0 means all slots at once.
    pub parallelism: usize,
    /// How long the updater waits after updating each slot.
    pub delay: Nanos,
    pub on_failure: OnFailure,
    /// A task that ends within this time after starting counts as a failure of the rollout.
    pub monitor: Nanos,
    /// The fraction of slots that may fail, from 0 to 1 (`MaxFailureRatio`).
    pub ratio: f64,
    /// True if the new task starts before the old task stops.
    pub start_first: bool,
}

/// The `Condition` of a restart policy, which determines whether a task that has ended is replaced.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RestartCondition {
    /// A task is never replaced. Docker calls this condition `none`.
    Never,
    /// A task is replaced unless it exited with code 0.
    OnFailure,
    /// A task is replaced regardless of its exit code.
    Any,
}

/// A placement constraint, `key==value` or `key!=value`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Constraint {
    /// The key, such as `node.labels.zone`.
    pub key: String,
    /// True for `==`, false for `!=`.
    pub equal: bool,
    pub value: String,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Port {
    /// The protocol, such as `tcp`.
    pub protocol: String,
    /// The published port, or 0 if the swarm chooses the port.
    pub published: u64,
    /// True if the port is published in `host` mode, and false for `ingress` mode.
    pub host: bool,
}

/// A service spec, as stored by the swarm.
#[derive(Debug)]
pub struct Spec {
    /// The service spec as JSON text, exactly as the engine returns it.
    pub text: String,
    /// The `Spec` field of the service's tasks as JSON text, exactly as the engine returns it.
    pub task_text: String,
    /// The parsed form of `text`, for looking up fields.
    pub value: Value,
    /// The version index of the write that set this spec. Two specs with the same version are identical.
    pub version: u64,
    /// The registry credentials that were sent with the spec, still encoded as in `X-Registry-Auth`.
    pub auth: Option<String>,
    pub image: String,
    /// The parsed image reference, or `None` if the reference is invalid.
    pub named: Option<ImageReference>,
    pub name: String,
    pub mode: ServiceMode,
    pub constraints: Vec<Constraint>,
    /// The allowed platforms as `(os, architecture)`, with `x86_64` normalized to `amd64` and `aarch64` to `arm64`. An
    /// empty list allows any platform.
    pub platforms: Vec<(String, String)>,
    pub ports: Vec<Port>,
    /// The maximum number of the service's tasks on one node. 0 means no limit.
    pub max_replicas: u64,
    /// The resources that each task reserves: CPU in billionths of a core, and memory in bytes.
    pub reserved: (u64, u64),
    /// True if the spec reserves generic resources, which no simulated node has.
    pub reserves_generic: bool,
}

impl Spec {
    /// Parses a service spec, keeping only the fields that exist in API version `1.minor`.
    pub fn new(given: &Value, minor: u32, version: u64, auth: Option<String>) -> Self {
        let text = schema::service(given, minor);
        let value: Value = serde_json::from_str(&text).unwrap_or(Value::Null);
        let number = |pointer: &str| value.pointer(pointer).and_then(Value::as_u64).unwrap_or(0);
        let word = |pointer: &str| value.pointer(pointer).and_then(Value::as_str).unwrap_or_default().to_owned();
        let image = word("/TaskTemplate/ContainerSpec/Image");
        let constraints = list(&value["TaskTemplate"]["Placement"]["Constraints"]).iter();
        let constraints = constraints.filter_map(|text| constraint(text.as_str()?).ok()).collect();
        Self {
            task_text: schema::task(&value, minor),
            named: reference(&image),
            image,
            name: word("/Name"),
            mode: mode(&value),
            constraints,
            platforms: platforms(&value),
            ports: ports(&value),
            max_replicas: number("/TaskTemplate/Placement/MaxReplicas"),
            reserved: (
                number("/TaskTemplate/Resources/Reservations/NanoCPUs"),
                number("/TaskTemplate/Resources/Reservations/MemoryBytes"),
            ),
            reserves_generic: !list(&value["TaskTemplate"]["Resources"]["Reservations"]["GenericResources"]).is_empty(),
            text,
            value,
            version,
            auth,
        }
    }

    /// Returns the service's `UpdateConfig`, or its `RollbackConfig` if `back` is true.
    pub fn policy(&self, back: bool) -> Policy {
        let config = self.value.get(if back { "RollbackConfig" } else { "UpdateConfig" });
        let number = |key: &str| config.and_then(|config| config.get(key)).and_then(Value::as_u64);
        let word = |key: &str| config.and_then(|config| config.get(key)).and_then(Value::as_str).unwrap_or_default();
        Policy {
            parallelism: match config {
                None => 1,
                Some(_) => number("Parallelism").and_then(|many| usize::try_from(many).ok()).unwrap_or(0),
            },
            delay: number("Delay").unwrap_or(0),
            on_failure: match word("FailureAction") {
                "continue" => OnFailure::Continue,
                "rollback" => OnFailure::Rollback,
                _ => OnFailure::Pause,
            },
            monitor: number("Monitor").unwrap_or(5 * SECOND),
            ratio: config.and_then(|config| config.get("MaxFailureRatio")).and_then(Value::as_f64).unwrap_or(0.0),
            start_first: word("Order") == "start-first",
        }
    }

    /// Returns the restart policy as `(Condition, Delay, MaxAttempts, Window)`, with Docker's defaults filled in.
    pub fn restart(&self) -> (RestartCondition, Nanos, u64, Nanos) {
        let policy = self.value.pointer("/TaskTemplate/RestartPolicy");
        let number = |key: &str| policy.and_then(|policy| policy.get(key)).and_then(Value::as_u64);
        let condition = match policy.and_then(|policy| policy.get("Condition")).and_then(Value::as_str) {
            Some("none") => RestartCondition::Never,
            Some("on-failure") => RestartCondition::OnFailure,
            _ => RestartCondition::Any,
        };
        (
            condition,
            number("Delay").unwrap_or(5 * SECOND),
            number("MaxAttempts").unwrap_or(0),
            number("Window").unwrap_or(0),
        )
    }

    pub fn grace(&self) -> Nanos {
        let given = self.value.pointer("/TaskTemplate/ContainerSpec/StopGracePeriod").and_then(Value::as_u64);
        given.unwrap_or(10 * SECOND)
    }

    /// Returns the container's `StopSignal`, or an empty string if the spec sets none.
    pub fn stop_signal(&self) -> &str {
        self.value.pointer("/TaskTemplate/ContainerSpec/StopSignal").and_then(Value::as_str).unwrap_or_default()
    }

    /// Returns the field `key` of `TaskTemplate.ContainerSpec`.
    pub fn container(&self, key: &str) -> Option<&Value> {
        self.value.pointer("/TaskTemplate/ContainerSpec")?.get(key)
    }

    /// Returns an array field of `TaskTemplate.ContainerSpec`, such as `Env`. A missing field gives an empty slice.
    pub fn container_list(&self, key: &str) -> &[Value] {
        self.container(key).map_or(&[], list)
    }

    /// True if a task created from `self` is still up to date under `other`. Different registry credentials do not
    /// matter once the task has pulled its image.
    pub fn makes_the_same_tasks(&self, other: &Self, has_pulled: bool) -> bool {
        self.version == other.version
            || ((has_pulled || self.auth == other.auth)
                && self.value.get("TaskTemplate") == other.value.get("TaskTemplate")
                && self.value.get("EndpointSpec") == other.value.get("EndpointSpec"))
    }

    /// True if the two task templates differ in `Placement` and in nothing else. Published ports are not compared.
    pub fn differs_by_placement_only(&self, other: &Self) -> bool {
        let bare = |spec: &Self| {
            let mut template = spec.value.get("TaskTemplate").cloned().unwrap_or(Value::Null);
            if let Some(members) = template.as_object_mut() {
                members.remove("Placement");
            }
            template
        };
        self.auth == other.auth
            && bare(self) == bare(other)
            && self.value.get("TaskTemplate") != other.value.get("TaskTemplate")
    }
}

pub fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

fn mode(value: &Value) -> ServiceMode {
    let number = |pointer: &str| value.pointer(pointer).and_then(Value::as_u64);
    let has = |key: &str| value.pointer("/Mode").and_then(|mode| mode.get(key)).is_some();
    if has("Global") {
        ServiceMode::Global
    } else if has("GlobalJob") {
        ServiceMode::GlobalJob
    } else if has("ReplicatedJob") {
        let at_once = number("/Mode/ReplicatedJob/MaxConcurrent").unwrap_or(1);
        ServiceMode::Job { at_once, total: number("/Mode/ReplicatedJob/TotalCompletions").unwrap_or(at_once) }
    } else {
        ServiceMode::Replicated(number("/Mode/Replicated/Replicas").unwrap_or(1))
    }
}

fn platforms(value: &Value) -> Vec<(String, String)> {
    let items = value.pointer("/TaskTemplate/Placement/Platforms").and_then(Value::as_array);
    let word = |item: &Value, key: &str| item.get(key).and_then(Value::as_str).unwrap_or_default().to_owned();
    let read = |item: &Value| (word(item, "OS"), architecture(&word(item, "Architecture")).to_owned());
    items.into_iter().flatten().map(read).collect()
}

/// Returns true if a machine with this kernel architecture (`armv7l`) runs images of a platform (`linux/arm/v6`).
pub fn runs(kernel: &str, platform: &str) -> bool {
    let mut parts = platform.split('/').skip(1);
    let (wanted, variant) = (parts.next().unwrap_or_default(), parts.next().unwrap_or_default());
    let version = |text: &str| text.chars().find_map(|c| c.to_digit(10));
    match kernel.strip_prefix("armv") {
        Some(own) => wanted == "arm" && version(variant) <= version(own),
        None => wanted == architecture(kernel),
    }
}

/// Converts a kernel's architecture name as the scheduler does: `x86_64` to `amd64`, and `aarch64` to `arm64`. Other
/// names are unchanged.
pub fn architecture(kernel: &str) -> &str {
    match kernel {
        "x86_64" => "amd64",
        "aarch64" => "arm64",
        other => other,
    }
}

fn ports(value: &Value) -> Vec<Port> {
    let read = |item: &Value| Port {
        protocol: item["Protocol"].as_str().unwrap_or_default().to_owned(),
        published: item["PublishedPort"].as_u64().unwrap_or(0),
        host: item["PublishMode"] == "host",
    };
    list(&value["EndpointSpec"]["Ports"]).iter().map(read).collect()
}

/// Parses a placement constraint, such as `node.role==manager`.
///
/// # Errors
/// Returns the engine's error message if the constraint is invalid.
pub fn constraint(text: &str) -> Result<Constraint, String> {
    let (key, equal, value) = if let Some((key, value)) = text.split_once("==") {
        (key, true, value)
    } else if let Some((key, value)) = text.split_once("!=") {
        (key, false, value)
    } else {
        return Err("constraint expected one operator from ==, !=".to_owned());
    };
    let (key, value) = (key.trim(), value.trim());
    let is_key = |c: char| c.is_ascii_alphanumeric() || "-_./".contains(c);
    if key.is_empty() || !key.starts_with(|c: char| c.is_ascii_alphabetic()) || !key.chars().all(is_key) {
        return Err(format!("key '{key}' is invalid"));
    }
    let is_value = |c: char| c.is_ascii_alphanumeric() || "-_./:+@,= \\".contains(c);
    if value.is_empty() || !value.chars().all(is_value) {
        return Err(format!("value '{value}' is invalid"));
    }
    Ok(Constraint { key: key.to_owned(), equal, value: value.to_owned() })
}
