//! Measures the CPU, memory and disk usage of containers and nodes.
//!
//! There are two sources. `stats` asks an engine that pinnace can reach for the statistics of its containers. `sampler`
//! runs a temporary global service that prints each node's counters, and `sample` parses that output. Both sources
//! produce `Counters`, and usage is the difference between two readings.

mod sample;
mod sampler;
mod stats;

use std::time::Duration;

use pinnace_core::swarm::usage::{Share, TaskUsage};
pub use sample::Sample;
pub(crate) use sampler::{Sampler, SamplerTask};

/// A container's cgroup counters. CPU or memory is `None` if the kernel lacks that controller, as Raspberry Pi OS does
/// for memory.
#[derive(Clone, Copy, Debug)]
struct Counters {
    cpu_nanos: Option<u64>,
    periods: u64,
    throttled_periods: u64,
    memory: Option<u64>,
    active_files: u64,
    inactive_files: u64,
}

impl Counters {
    /// Computes the usage between two readings that are `time` apart. Returns `None` if neither CPU nor memory is
    /// known.
    fn usage_since(self, earlier: Self, time: Duration) -> Option<TaskUsage> {
        let throttled = Share {
            used: self.throttled_periods.saturating_sub(earlier.throttled_periods),
            total: self.periods.saturating_sub(earlier.periods),
        };
        let usage = TaskUsage {
            nano_cpus: self.nano_cpus_since(earlier, time),
            throttled_percent: throttled.percent().min(100),
            memory_bytes: self.memory.map(|memory| memory.checked_sub(self.inactive_files).unwrap_or(memory)),
            cache_bytes: self.active_files,
        };
        (usage.nano_cpus.is_some() || usage.memory_bytes.is_some()).then_some(usage)
    }

    fn nano_cpus_since(self, earlier: Self, time: Duration) -> Option<u64> {
        let spent = u128::from(self.cpu_nanos?.checked_sub(earlier.cpu_nanos?)?);
        (spent * 1_000_000_000).checked_div(time.as_nanos())?.try_into().ok()
    }
}
