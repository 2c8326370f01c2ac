//! The sampler: a temporary, unprivileged global service that prints the usage counters of each node.
//!
//! The sampler runs in a loop. Creating a service for each reading would push the evidence of an incident out of the
//! 256 events that a manager stores.
//!
//! The sampler does not run on drained or paused nodes, and does not see volumes on another filesystem.

use std::collections::BTreeMap;
use std::time::Duration;

use pinnace_core::reference::without_digest;
use pinnace_core::swarm::id::{NodeId, ServiceId};
use pinnace_core::swarm::reason::{Reason, reports_full_disk};
use pinnace_core::swarm::usage::SAMPLER_MOUNT;
use pinnace_core::text::redacted::Redacted;
use pinnace_core::text::sanitize::clean;
use pinnace_core::time::Time;
use serde_json::{Value, json};

use crate::docker::client::{Docker, filters};
use crate::docker::error::DockerError;

const SCRIPT: &str = include_str!("sampler.sh");
/// Every sampler task ends at most this long after the sampler was created, even a task that starts late because its
/// node was down.
const LONGEST_LIFE: Duration = Duration::from_secs(590);
/// The sampler's CPU limit, in billionths of a CPU. The sampler has limits but no reservations, so that it can start on
/// a node that is short of resources.
const CPU_LIMIT: u64 = 500_000_000;
/// The memory limit of each sampler task, in bytes.
const MEMORY_LIMIT: u64 = 64 << 20;
const PROCESS_LIMIT: u64 = 32;

#[derive(Clone, Debug)]
pub(crate) struct Sampler {
    pub name: String,
    pub until: Time,
    id: ServiceId,
    image: String,
}

pub(crate) enum SamplerTask {
    Starting,
    /// The sampler's task is running. Holds the task's id.
    Running(String),
    /// The sampler's task has stopped or cannot start. Holds the reason, for display.
    Ended(String),
}

impl Docker {
    /// Starts a sampler that runs for `life`. First removes any expired samplers that were left behind.
    pub(crate) async fn create_sampler(
        &self,
        image: &str,
        login: Option<&Redacted>,
        life: Duration,
    ) -> Result<Sampler, DockerError> {
        let now = self.clock().now();
        self.remove_expired_jobs().await?;
        let (name, end) = (self.expiring_job_name("usage", LONGEST_LIFE), self.unix_time_after(LONGEST_LIFE));
        // Each task compares the deadline with its own node's clock, so allow for the fastest clock.
        let deadline = end + self.node_clocks().extremes().map_or(0, |(_, most)| most / 1000);
        let template = json!({
            "ContainerSpec": {
                "Image": image, "Command": ["sh", "-c", SCRIPT, "sampler", life.as_secs().to_string(), deadline.to_string()],
                "User": "65534:65534", "ReadOnly": true, "CapabilityDrop": ["ALL"], "Healthcheck": { "Test": ["NONE"] },
                "Mounts": [{ "Type": "bind", "Source": SAMPLER_MOUNT, "Target": "/cgroup", "ReadOnly": true }],
            },
            "Resources": { "Limits": { "NanoCPUs": CPU_LIMIT, "MemoryBytes": MEMORY_LIMIT, "Pids": PROCESS_LIMIT } },
            "LogDriver": { "Name": "json-file", "Options": { "max-size": "1m", "max-file": "2" } },
        });
        let id = self.create_job_in_mode(&name, "", template, json!({ "Global": {} }), login).await?;
        Ok(Sampler { name, until: now.after(life), id, image: clean(without_digest(image)) })
    }

    pub(crate) async fn sampler_tasks(&self, sampler: &Sampler) -> Result<BTreeMap<NodeId, SamplerTask>, DockerError> {
        let path = format!("/tasks?{}", filters(&[("service", &[sampler.id.as_str()])]));
        let mut tasks: Vec<Value> = self.get("reading the sampler", &path).await?;
        tasks.sort_by_key(|task| task["Version"]["Index"].as_u64());
        Ok(tasks.iter().filter_map(|task| Some((task["NodeID"].as_str()?.into(), sampler.state_of(task)?))).collect())
    }
}

impl Sampler {
    fn state_of(&self, task: &Value) -> Option<SamplerTask> {
        let status = &task["Status"];
        Some(match (status["State"].as_str()?, status["Err"].as_str().unwrap_or_default()) {
            ("running", _) => SamplerTask::Running(task["ID"].as_str()?.to_owned()),
            ("complete" | "shutdown", _) => SamplerTask::Ended("the sampler on the node has stopped".to_owned()),
            (_, "") => SamplerTask::Starting,
            (_, error) if reports_full_disk(error) => {
                SamplerTask::Ended("the node's disk is full, so the sampler cannot start".to_owned())
            }
            (_, error) if Reason::of(error) == Reason::Pull => SamplerTask::Ended(format!(
                "{} cannot be pulled; set `probe_image` to another BusyBox image in pinnace's configuration",
                self.image
            )),
            (_, error) => SamplerTask::Ended(format!("the sampler (image {}) failed: {}", self.image, clean(error))),
        })
    }
}
