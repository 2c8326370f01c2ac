//! A line of the sampler: `sample SCOPE/NAME=NUMBER,… … end`. The scope is `node`, or the short id of a container.

use std::collections::BTreeMap;
use std::time::Duration;

use pinnace_core::swarm::usage::{NodeUsage, Share, TaskUsage};

use super::Counters;

/// The counters of a node at one time.
#[derive(Clone, Debug)]
pub struct Sample {
    /// In ticks since the machine started.
    cpu: Share,
    memory: Share,
    disk: Share,
    inodes: Share,
    /// Each with the uptime at which it was read: a busy node takes a while to get through them.
    containers: BTreeMap<String, (Counters, Duration)>,
}

#[derive(Default)]
struct Fields<'a>(BTreeMap<&'a str, &'a str>);

impl Fields<'_> {
    fn number(&self, name: &str) -> Option<u64> {
        self.0.get(name)?.parse().ok()
    }

    fn numbers<const N: usize>(&self, name: &str) -> Option<[u64; N]> {
        let numbers: Option<Vec<u64>> = self.0.get(name)?.split(',').map(|text| text.parse().ok()).collect();
        numbers?.try_into().ok()
    }

    /// Takes the name of cgroup 1 first, and then that of cgroup 2.
    fn counters(&self) -> Option<Counters> {
        Some(Counters {
            cpu_nanos: self.number("cpuacct.usage").or_else(|| self.number("usage_usec")?.checked_mul(1000))?,
            periods: self.number("nr_periods").unwrap_or(0),
            throttled_periods: self.number("nr_throttled").unwrap_or(0),
            memory: self.number("memory.usage_in_bytes").or(self.number("memory.current"))?,
            active_files: self.number("total_active_file").or(self.number("active_file")).unwrap_or(0),
            inactive_files: self.number("total_inactive_file").or(self.number("inactive_file")).unwrap_or(0),
        })
    }
}

impl Sample {
    /// `None` for any other line, and for one that was cut.
    pub fn read(line: &str) -> Option<Self> {
        let mut scopes: BTreeMap<&str, Fields<'_>> = BTreeMap::new();
        for word in line.strip_prefix("sample ")?.strip_suffix(" end")?.split(' ') {
            let (key, value) = word.split_once('=')?;
            let (scope, name) = key.split_once('/')?;
            scopes.entry(scope).or_default().0.insert(name, value);
        }
        let node = scopes.remove("node")?;

        let ticks @ [_, _, _, idle, waiting, ..] = node.numbers::<8>("cpu")?;
        let all_ticks = ticks.into_iter().try_fold(0, u64::checked_add)?;
        let memory = node.number("MemTotal")?.checked_mul(1024)?;
        let available = node.number("MemAvailable")?.checked_mul(1024)?;
        let [block, blocks, free, usable, inodes, free_inodes] = node.numbers("disk")?;
        let stored = blocks.checked_sub(free)?.checked_mul(block)?;
        let timed = |fields: &Fields<'_>| {
            let hundredths = fields.number("uptime").or(node.number("uptime"))?;
            Some((fields.counters()?, Duration::from_millis(hundredths.checked_mul(10)?)))
        };
        Some(Self {
            cpu: Share { used: all_ticks - idle - waiting, total: all_ticks },
            memory: Share { used: memory.saturating_sub(available), total: memory },
            // As in `df`, the blocks that only root may use do not count.
            disk: Share { used: stored, total: stored.checked_add(usable.checked_mul(block)?)? },
            inodes: Share { used: inodes.saturating_sub(free_inodes), total: inodes },
            containers: scopes.iter().filter_map(|(id, fields)| Some(((*id).to_owned(), timed(fields)?))).collect(),
        })
    }

    /// Returns what the node and its containers have used since an earlier sample.
    pub fn usage_since(&self, earlier: &Self) -> (NodeUsage, Vec<(String, TaskUsage)>) {
        let cpu = Share {
            used: self.cpu.used.saturating_sub(earlier.cpu.used),
            total: self.cpu.total.saturating_sub(earlier.cpu.total),
        };
        let node = NodeUsage {
            cpu_percent: cpu.percent().min(100),
            memory_bytes: self.memory,
            disk_bytes: self.disk,
            inodes: self.inodes,
        };
        let tasks = self.containers.iter().filter_map(|(id, (counters, until))| {
            let (before, from) = *earlier.containers.get(id)?;
            Some((id.clone(), counters.usage_since(before, until.saturating_sub(from))?))
        });
        (node, tasks.collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn line(second: u64, container: &str) -> String {
        let node = "node/disk=10,100,10,5,50,40 node/MemTotal=8 node/MemAvailable=6";
        let periods = format!("a/nr_periods={second}0 a/nr_throttled={}", 9 * second);
        format!(
            "sample node/uptime={second}00 node/cpu={second},0,0,{},{second},0,0,0 {node} {periods} {container} end",
            2 * second
        )
    }

    #[test]
    fn both_versions_of_cgroups_give_the_same_usage() {
        for container in [
            "a/cpuacct.usage=N00000000 a/memory.usage_in_bytes=900 a/inactive_file=1 a/total_inactive_file=200 a/total_active_file=50",
            "a/usage_usec=N00000 a/memory.current=900 a/inactive_file=200 a/active_file=50",
        ] {
            let [first, second] =
                [1, 3].map(|at| Sample::read(&line(at, &container.replace('N', &at.to_string()))).unwrap());
            let (node, tasks) = second.usage_since(&first);
            let task = TaskUsage { nano_cpus: 100_000_000, throttled_percent: 90, memory_bytes: 700, cache_bytes: 50 };
            assert_eq!(tasks, [("a".to_owned(), task)]);
            assert_eq!((node.cpu_percent, node.memory_bytes.percent(), node.inodes.percent()), (25, 25, 20));
            assert_eq!(node.disk_bytes, Share { used: 900, total: 950 });
        }
    }

    #[test]
    fn a_container_that_is_read_late_has_its_own_time() {
        let first = Sample::read(&line(1, "a/uptime=200 a/usage_usec=0 a/memory.current=9")).unwrap();
        let second = Sample::read(&line(3, "a/uptime=300 a/usage_usec=250000 a/memory.current=9")).unwrap();
        assert_eq!(second.usage_since(&first).1[0].1.nano_cpus, 250_000_000);
    }

    #[test]
    fn a_cut_line_is_no_sample() {
        let whole = line(1, "a/usage_usec=1 a/memory.current=900");
        assert!(Sample::read(&whole).is_some());
        assert!((0..whole.len()).all(|length| Sample::read(&whole[..length]).is_none()));
    }
}
