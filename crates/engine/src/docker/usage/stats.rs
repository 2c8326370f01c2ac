//! Measures containers through their engine's statistics API.

use futures_util::future::join_all;
use pinnace_core::swarm::id::NodeId;
use pinnace_core::swarm::usage::{TaskUsage, UsageQuery};
use serde_json::Value;

use super::Counters;
use crate::docker::client::{Docker, encoded};
use crate::docker::error::DockerError;

/// Extracts the counters and their timestamp from a stats response. A CPU time of 0 counts as unknown, because the
/// engine reports 0 for a stopped container and when it has no CPU accounting.
fn read(stats: &Value) -> Option<(Counters, jiff::Timestamp)> {
    let cpu = &stats["cpu_stats"];
    let memory = &stats["memory_stats"];
    // With cgroup v1, the totals have the prefix `total_`.
    let files =
        |name: &str| memory["stats"][format!("total_{name}")].as_u64().or(memory["stats"][name].as_u64()).unwrap_or(0);
    let counters = Counters {
        cpu_nanos: cpu["cpu_usage"]["total_usage"].as_u64().filter(|nanos| *nanos > 0),
        periods: cpu["throttling_data"]["periods"].as_u64().unwrap_or(0),
        throttled_periods: cpu["throttling_data"]["throttled_periods"].as_u64().unwrap_or(0),
        memory: memory["usage"].as_u64(),
        active_files: files("active_file"),
        inactive_files: files("inactive_file"),
    };
    Some((counters, stats["read"].as_str()?.parse().ok()?))
}

impl Docker {
    /// Measures the usage of the query's containers on one node. Containers that stop during the measurement are left
    /// out.
    pub(crate) async fn usage_on(&self, node: &NodeId, query: &UsageQuery) -> Result<Vec<(String, TaskUsage)>, String> {
        let engine = if *node == query.connected {
            self.clone()
        } else {
            self.engine_of(node).await.ok_or("`node_host` is not set")??
        };
        let containers = query.containers.get(node).map_or(&[][..], Vec::as_slice);
        let answers = join_all(containers.iter().map(|id| engine.container_usage(id, query))).await;

        let mut measured = Vec::new();
        let mut failure = "Docker on the node has no statistics for these containers".to_owned();
        for (id, answer) in containers.iter().zip(answers) {
            match answer {
                Ok(usage) => measured.extend(usage.map(|usage| (id.clone(), usage))),
                Err(fault) if fault.is_not_found() => {}
                Err(fault) => failure = fault.why(),
            }
        }
        if measured.is_empty() { Err(failure) } else { Ok(measured) }
    }

    async fn container_usage(&self, id: &str, query: &UsageQuery) -> Result<Option<TaskUsage>, DockerError> {
        let path = format!("/containers/{}/stats?stream=false&one-shot=true", encoded(id));
        let what = "reading the usage of a container";
        let Some((first, from)) = read(&self.get_slowly(what, &path).await?) else { return Ok(None) };
        tokio::time::sleep(query.window).await;
        let Some((second, until)) = read(&self.get_slowly(what, &path).await?) else { return Ok(None) };
        Ok(second.usage_since(first, until.duration_since(from).unsigned_abs()))
    }
}
