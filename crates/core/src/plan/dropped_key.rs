//! The keys of a stack file that only Docker Compose applies. `docker stack deploy` drops them, so a service's spec has no
//! trace of them, and only the journal remembers them.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::text::join_names;

/// The dropped keys that change what a task can do, each with what comes closest in a swarm. Keys such as `build` and
/// `restart` are dropped too, without harm.
const KEYS: [(&str, &str); 10] = [
    ("container_name", "call the service by its own name, or add the other name to its network's `aliases`"),
    (
        "devices",
        "a swarm cannot pass a device to a task: run this container outside the swarm, on an attachable network",
    ),
    ("privileged", "grant what the program needs with `cap_add`, or run this container outside the swarm"),
    ("security_opt", "grant what the program needs with `cap_add`, or run this container outside the swarm"),
    ("network_mode", "for the node's network, attach the service to the external network `host`"),
    ("shm_size", "mount a `tmpfs` of that size at /dev/shm"),
    ("pid", "run this container outside the swarm, or remove the key"),
    ("ipc", "run this container outside the swarm, or remove the key"),
    ("userns_mode", "run this container outside the swarm, or remove the key"),
    ("mac_address", "run this container outside the swarm, or remove the key"),
];

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DroppedKey {
    pub key: String,
    /// The devices' paths in the container, or the container's name. Empty for other keys.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub values: Vec<String>,
}

impl DroppedKey {
    pub(crate) fn all() -> impl Iterator<Item = &'static str> {
        KEYS.into_iter().map(|(key, _)| key)
    }

    /// True for `container_name`, which matters only if another service calls that name.
    pub(crate) fn is_name(&self) -> bool {
        self.key == "container_name"
    }

    pub(crate) fn describe(&self, service: &str) -> String {
        match &self.values[..] {
            [] => format!("the stack file gives {service} `{}`", self.key),
            values => format!("the stack file gives {service} {} under `{}`", join_names(values, 2), self.key),
        }
    }

    pub(crate) fn alternative(&self) -> &'static str {
        KEYS.iter().find(|(key, _)| *key == self.key).map_or("", |(_, alternative)| alternative)
    }
}
