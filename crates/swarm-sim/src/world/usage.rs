//! Simulates the CPU, memory and disk usage of tasks and nodes.
//!
//! The environment variable `SIM_CPU` sets a task's demand in thousandths of a CPU, and the behaviour `memory` sets its
//! memory usage. The output of pinnace's sampler, the helper service that measures usage on each node, is generated
//! here too.

use std::fmt::Write as _;

use super::World;
use super::dependencies::variable;
use super::images::Behaviour;
use super::model::Task;
use super::time::{MILLI, Nanos, SECOND};

/// The node label that sets the simulated disk usage, as a percentage.
const DISK_LABEL: &str = "sim.disk";

pub struct Counters {
    pub cpu_nanos: u64,
    pub periods: u64,
    pub throttled_periods: u64,
    pub memory: u64,
}

/// Returns how long a task of pinnace's usage sampler runs, or `None` for any other task.
pub(super) fn sampler_life(task: &Task) -> Option<Nanos> {
    let command = task.spec.container("Command").filter(|command| command[3] == "sampler")?;
    command[4].as_str()?.parse::<u64>().ok()?.checked_mul(SECOND)
}

impl World {
    pub fn counters(&self, task: &Task, at: Nanos) -> Counters {
        let millis = at.saturating_sub(task.started.unwrap_or(at)) / MILLI;
        let by_name = task.spec.name.bytes().map(u64::from).sum::<u64>() % 20;
        let wanted = variable(&task.spec, "SIM_CPU")
            .and_then(|text| text.parse::<u16>().ok())
            .map_or(5 + 2 * by_name, u64::from);
        let limit =
            task.spec.value["TaskTemplate"]["Resources"]["Limits"]["NanoCPUs"].as_u64().filter(|limit| *limit > 0);
        let used = limit.map_or(wanted, |limit| wanted.min(limit / 1_000_000));
        let periods = if limit.is_some() { millis / 100 } else { 0 };
        let mebibytes = match self.behaviour(task) {
            Behaviour::Memory { mebibytes, growth } => mebibytes + growth * millis / 1000,
            _ => 8 + by_name,
        };
        Counters {
            cpu_nanos: millis * used * 1000,
            periods,
            throttled_periods: if used < wanted { periods } else { 0 },
            memory: mebibytes << 20,
        }
    }

    /// Returns the last two lines that a task of pinnace's usage sampler has printed by the time `until`, with their
    /// timestamps.
    pub(super) fn samples(&self, sampler: &Task, until: Nanos) -> Vec<(Nanos, String)> {
        let (Some(began), Some(_)) = (sampler.started, sampler_life(sampler)) else { return Vec::new() };
        let last = until.saturating_sub(began) / SECOND;
        let times = (last.saturating_sub(1)..=last).map(|second| began + second * SECOND);
        times.filter_map(|at| Some((at, self.sample(sampler, at)?))).collect()
    }

    fn sample(&self, sampler: &Task, at: Nanos) -> Option<String> {
        let node = self.nodes.get(sampler.node.as_ref()?)?;
        let mut containers = String::new();
        let mut busy = 0;
        let mut used = 400 << 20;
        for task in self.tasks().filter(|task| task.node == sampler.node && task.is_alive()) {
            let Some(id) = task.container.as_ref().and_then(|container| container.id.get(..12)) else { continue };
            let Counters { cpu_nanos, periods, throttled_periods, memory } = self.counters(task, at);
            let _ = write!(containers, " {id}/usage_usec={} {id}/nr_periods={periods}", cpu_nanos / 1000);
            let _ = write!(containers, " {id}/nr_throttled={throttled_periods} {id}/memory.current={memory}");
            busy += cpu_nanos / (10 * MILLI);
            used += memory;
        }

        let uptime = at / (10 * MILLI);
        let idle = (uptime * (node.cpus / SECOND).max(1)).saturating_sub(busy);
        let free = 100_u64.saturating_sub(node.labels.get(DISK_LABEL).and_then(|text| text.parse().ok()).unwrap_or(41));
        let disk = format!("node/disk={},100,{free},{free},1000,900", 1 << 30);
        let memory =
            format!("node/MemTotal={} node/MemAvailable={}", node.memory >> 10, node.memory.saturating_sub(used) >> 10);
        Some(format!("sample node/uptime={uptime} node/cpu={busy},0,0,{idle},0,0,0,0 {disk} {memory}{containers} end"))
    }
}
