//! The CPU, memory and disk usage of tasks and nodes. Usage is measured on request, and kept only in memory.
//!
//! Measurements come from the engines that pinnace can reach, and from the *sampler*, a temporary helper service that
//! measures the other nodes.

use std::collections::BTreeMap;
use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::id::{NodeId, ServiceId};
use crate::text::size::memory;

/// The host folder that the usage sampler mounts read-only on each node.
pub const SAMPLER_MOUNT: &str = "/sys/fs/cgroup";
/// How long a usage sampler that the console starts keeps running.
pub const SAMPLER_LIFE: Duration = Duration::from_secs(540);

const CPU: u64 = 1_000_000_000;
/// A throttled task counts as at its CPU limit once it uses this percentage of the limit.
const CPU_AT_LIMIT: u64 = 80;
/// A task counts as throttled once it is throttled in this percentage of its scheduling periods.
const THROTTLED: u64 = 25;
/// Memory counts as almost full from this percentage on, not counting the file cache.
const MEMORY_FULL: u64 = 90;
/// A disk counts as full once this percentage of its space or of its inodes is in use.
const DISK_FULL: u64 = 95;

/// A request to measure the resource usage of tasks through the Docker Engines on their nodes. If pinnace's temporary
/// sampler service is running on the nodes, the answer covers all other tasks too.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct UsageQuery {
    /// The short ids of the containers to measure, by node.
    pub containers: BTreeMap<NodeId, Vec<String>>,
    /// The services whose usage is requested.
    pub services: Vec<ServiceId>,
    /// The node of the engine that pinnace is connected to.
    pub connected: NodeId,
    /// The time between the two readings from which CPU usage is computed.
    pub window: Duration,
    /// The number of earlier measurements. This makes each repeated query distinct, so that the query is sent again.
    pub round: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct UsageReport {
    /// The services whose usage was requested.
    pub services: Vec<ServiceId>,
    /// The usage of each task, by the short id of its container.
    pub tasks: BTreeMap<String, TaskUsage>,
    pub nodes: BTreeMap<NodeId, NodeUsage>,
    /// Why a node or its tasks could not be measured.
    pub failures: BTreeMap<NodeId, String>,
    pub is_sampling: bool,
}

/// The CPU and memory usage of a task. A value is `None` if the task's node has no such counter.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct TaskUsage {
    /// In billionths of a CPU, as Docker's limits are.
    pub nano_cpus: Option<u64>,
    /// The percentage of scheduling periods in which the CPU limit throttled the task.
    pub throttled_percent: u64,
    /// Memory in use without the inactive file cache, as in `docker stats`.
    pub memory_bytes: Option<u64>,
    /// The part of `memory_bytes` that is file cache, which the kernel can free.
    pub cache_bytes: u64,
}

/// The usage of a whole machine, including programs outside Docker.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct NodeUsage {
    /// The CPU usage as a percentage of all of the node's CPUs together.
    pub cpu_percent: Option<u64>,
    pub memory_bytes: Option<Share>,
    /// The disk usage of the fuller of two filesystems: the one with Docker's images, and the one with Docker's other
    /// data.
    pub disk_bytes: Option<Share>,
    pub inodes: Option<Share>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Share {
    pub used: u64,
    pub total: u64,
}

impl Share {
    /// Returns `used` as a percentage of `total`, or 0 if `total` is 0.
    pub fn percent(self) -> u64 {
        self.used.saturating_mul(100).checked_div(self.total).unwrap_or(0)
    }
}

/// A measurement formatted for display, and whether it is close to its limit.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Gauge {
    pub text: String,
    pub is_at_limit: bool,
}

impl Gauge {
    fn unknown() -> Self {
        Self { text: "no counter".to_owned(), is_at_limit: false }
    }
}

fn cpus(nano_cpus: u64) -> String {
    let hundredths = nano_cpus.saturating_add(CPU / 200) / (CPU / 100);
    format!("{}.{:02}", hundredths / 100, hundredths % 100)
}

/// Formats used and total bytes, with the unit only once if both have the same unit: `212 of 512 MiB`.
fn bytes_of(share: Share) -> String {
    let used = memory(share.used);
    let total = memory(share.total);
    match used.split_once(' ').zip(total.split_once(' ')) {
        Some(((number, unit), (_, same))) if unit == same => format!("{number} of {total}"),
        _ => format!("{used} of {total}"),
    }
}

impl TaskUsage {
    pub fn cpu(self, limit: Option<u64>) -> Gauge {
        let Some(nano_cpus) = self.nano_cpus else { return Gauge::unknown() };
        let used = cpus(nano_cpus);
        let Some(total) = limit else { return Gauge { text: used, is_at_limit: false } };
        let is_throttled = self.throttled_percent >= THROTTLED;
        Gauge {
            text: format!("{used} of {}{}", cpus(total), if is_throttled { ", throttled" } else { "" }),
            is_at_limit: is_throttled && Share { used: nano_cpus, total }.percent() >= CPU_AT_LIMIT,
        }
    }

    pub fn memory(self, limit: Option<u64>) -> Gauge {
        let Some(used) = self.memory_bytes else { return Gauge::unknown() };
        let Some(total) = limit else { return Gauge { text: memory(used), is_at_limit: false } };
        let needed = Share { used: used.saturating_sub(self.cache_bytes), total };
        Gauge { text: bytes_of(Share { used, total }), is_at_limit: needed.percent() >= MEMORY_FULL }
    }

    /// Returns the higher CPU usage and the higher memory usage of two tasks, which need not come from the same task.
    /// Limits apply to each task, so a sum would hide a task that is at its limit.
    pub(crate) fn busier(self, other: Self) -> Self {
        let by_cpu = std::cmp::max_by_key(self, other, |usage| usage.nano_cpus);
        let by_memory = std::cmp::max_by_key(self, other, |usage| usage.memory_bytes);
        Self { nano_cpus: by_cpu.nano_cpus, throttled_percent: by_cpu.throttled_percent, ..by_memory }
    }
}

impl NodeUsage {
    pub fn cpu(self) -> Gauge {
        let Some(percent) = self.cpu_percent else { return Gauge::unknown() };
        Gauge { text: format!("{percent} %"), is_at_limit: false }
    }

    pub fn memory(self) -> Gauge {
        let Some(memory) = self.memory_bytes else { return Gauge::unknown() };
        Gauge { text: bytes_of(memory), is_at_limit: memory.percent() >= MEMORY_FULL }
    }

    /// Returns the percentage of disk space or of inodes in use, whichever is higher.
    pub fn disk_percent(self) -> Option<u64> {
        self.disk_bytes.map(Share::percent).max(self.inodes.map(Share::percent))
    }

    pub fn disk(self) -> Gauge {
        let Some(disk) = self.disk_bytes else { return Gauge::unknown() };
        let bytes = disk.percent();
        let inodes = self.inodes.map_or(0, Share::percent);
        let text = if inodes >= DISK_FULL && inodes > bytes {
            format!("{inodes} % of inodes")
        } else {
            format!("{bytes} % of {}", memory(disk.total))
        };
        Gauge { text, is_at_limit: bytes.max(inodes) >= DISK_FULL }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_limit_is_reached_by_what_cannot_give_way() {
        let busy = |nano_cpus, throttled_percent| TaskUsage {
            nano_cpus: Some(nano_cpus),
            throttled_percent,
            ..TaskUsage::default()
        };
        let holds = |all: u64, cache: u64| TaskUsage {
            memory_bytes: Some(all << 20),
            cache_bytes: cache << 20,
            ..TaskUsage::default()
        };
        let disk = |bytes: u64, used| NodeUsage {
            disk_bytes: Some(Share { used: bytes << 30, total: 100 << 30 }),
            inodes: Some(Share { used, total: 100 }),
            ..NodeUsage::default()
        };
        for (gauge, text, is_at_limit) in [
            (busy(3 * CPU, 0).cpu(None), "3.00", false),
            (busy(CPU / 4 - 1, 99).cpu(Some(CPU / 4)), "0.25 of 0.25, throttled", true),
            (busy(CPU / 10, 50).cpu(Some(CPU / 4)), "0.10 of 0.25, throttled", false),
            (busy(CPU / 4, 0).cpu(Some(CPU / 4)), "0.25 of 0.25", false),
            (busy(CPU, 0).memory(Some(512 << 20)), "no counter", false),
            (holds(500, 0).memory(Some(512 << 20)), "500 of 512 MiB", true),
            (holds(500, 300).memory(Some(512 << 20)), "500 of 512 MiB", false),
            (holds(500, 0).memory(Some(1 << 30)), "500 MiB of 1 GiB", false),
            (disk(41, 60).disk(), "41 % of 100 GiB", false),
            (disk(99, 5).disk(), "99 % of 100 GiB", true),
            (disk(41, 100).disk(), "100 % of inodes", true),
        ] {
            assert_eq!(gauge, Gauge { text: text.to_owned(), is_at_limit });
        }
    }
}
