//! Parses the sampler's output. Each line has the form `sample SCOPE/NAME=NUMBER,… … end`, where the scope is `node` or
//! a container's short id.

use std::collections::BTreeMap;
use std::time::Duration;

use pinnace_core::swarm::usage::{NodeUsage, Share, TaskUsage};

use super::Counters;

/// The counters of a node at one time.
#[derive(Clone, Debug)]
pub struct Sample {
    /// The busy and total CPU time, in clock ticks since the machine started.
    cpu: Option<Share>,
    memory: Option<Share>,
    /// The filesystems that hold Docker's images and Docker's other data. The two may be the same.
    disks: Vec<Disk>,
    /// The counters by short container id, each with the node's uptime when they were read. A busy node takes a while
    /// to read all containers.
    containers: BTreeMap<String, (Counters, Duration)>,
}

#[derive(Clone, Copy, Debug)]
struct Disk {
    bytes: Share,
    inodes: Share,
}

#[derive(Default)]
struct SampleFields<'a>(BTreeMap<&'a str, &'a str>);

impl SampleFields<'_> {
    fn number(&self, name: &str) -> Option<u64> {
        self.0.get(name)?.parse().ok()
    }

    fn numbers<const N: usize>(&self, name: &str) -> Option<[u64; N]> {
        let numbers: Option<Vec<u64>> = self.0.get(name)?.split(',').map(|text| text.parse().ok()).collect();
        numbers?.try_into().ok()
    }

    /// Reads a container's counters under their cgroup v1 names, or else under their cgroup v2 names.
    fn counters(&self) -> Counters {
        Counters {
            cpu_nanos: self.number("cpuacct.usage").or_else(|| self.number("usage_usec")?.checked_mul(1000)),
            periods: self.number("nr_periods").unwrap_or(0),
            throttled_periods: self.number("nr_throttled").unwrap_or(0),
            memory: self.number("memory.usage_in_bytes").or(self.number("memory.current")),
            active_files: self.number("total_active_file").or(self.number("active_file")).unwrap_or(0),
            inactive_files: self.number("total_inactive_file").or(self.number("inactive_file")).unwrap_or(0),
        }
    }

    fn cpu(&self) -> Option<Share> {
        let ticks @ [_, _, _, idle, waiting, ..] = self.numbers::<8>("cpu")?;
        let total = ticks.into_iter().try_fold(0, u64::checked_add)?;
        Some(Share { used: total - idle - waiting, total })
    }

    fn memory(&self) -> Option<Share> {
        let total = self.number("MemTotal")?.checked_mul(1024)?;
        let available = self.number("MemAvailable")?.checked_mul(1024)?;
        Some(Share { used: total.saturating_sub(available), total })
    }

    fn disk(&self, name: &str) -> Option<Disk> {
        let [block, blocks, free, usable, inodes, free_inodes] = self.numbers(name)?;
        let stored = blocks.checked_sub(free)?.checked_mul(block)?;
        Some(Disk {
            // As in `df`, the blocks that only root may use do not count.
            bytes: Share { used: stored, total: stored.checked_add(usable.checked_mul(block)?)? },
            inodes: Share { used: inodes.saturating_sub(free_inodes), total: inodes },
        })
    }
}

impl Sample {
    /// Parses one line from the sampler, which reads the usage counters on a node. Returns `None` if the line is
    /// truncated or is not a sample.
    pub fn read(line: &str) -> Option<Self> {
        let mut scopes: BTreeMap<&str, SampleFields<'_>> = BTreeMap::new();
        for word in line.strip_prefix("sample ")?.strip_suffix(" end")?.split(' ') {
            let (key, value) = word.split_once('=')?;
            let (scope, name) = key.split_once('/')?;
            scopes.entry(scope).or_default().0.insert(name, value);
        }
        let node = scopes.remove("node")?;

        let timed = |fields: &SampleFields<'_>| {
            let hundredths = fields.number("uptime").or(node.number("uptime")).unwrap_or(0);
            (fields.counters(), Duration::from_millis(hundredths.saturating_mul(10)))
        };
        Some(Self {
            cpu: node.cpu(),
            memory: node.memory(),
            disks: ["disk", "data"].into_iter().filter_map(|name| node.disk(name)).collect(),
            containers: scopes.iter().map(|(id, fields)| ((*id).to_owned(), timed(fields))).collect(),
        })
    }

    /// Returns what the node and its containers have used since an earlier sample.
    pub fn usage_since(&self, earlier: &Self) -> (NodeUsage, Vec<(String, TaskUsage)>) {
        let cpu = self.cpu.zip(earlier.cpu).map(|(now, before)| Share {
            used: now.used.saturating_sub(before.used),
            total: now.total.saturating_sub(before.total),
        });
        let fuller = self.disks.iter().max_by_key(|disk| disk.bytes.percent().max(disk.inodes.percent()));
        let node = NodeUsage {
            cpu_percent: cpu.map(|cpu| cpu.percent().min(100)),
            memory_bytes: self.memory,
            disk_bytes: fuller.map(|disk| disk.bytes),
            inodes: fuller.map(|disk| disk.inodes),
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
            let task = TaskUsage {
                nano_cpus: Some(100_000_000),
                throttled_percent: 90,
                memory_bytes: Some(700),
                cache_bytes: 50,
            };
            assert_eq!(tasks, [("a".to_owned(), task)]);
            assert_eq!(
                [node.cpu_percent, node.memory_bytes.map(Share::percent), node.inodes.map(Share::percent)],
                [25, 25, 20].map(Some)
            );
            assert_eq!(node.disk_bytes, Some(Share { used: 900, total: 950 }));
        }
    }

    #[test]
    fn a_container_that_is_read_late_has_its_own_time() {
        let first = Sample::read(&line(1, "a/uptime=200 a/usage_usec=0 a/memory.current=9")).unwrap();
        let second = Sample::read(&line(3, "a/uptime=300 a/usage_usec=250000 a/memory.current=9")).unwrap();
        assert_eq!(second.usage_since(&first).1[0].1.nano_cpus, Some(250_000_000));
    }

    #[test]
    fn a_missing_counter_hides_only_itself() {
        let read = |at: u64| {
            let line = line(at, &format!("a/usage_usec={at}00000 b/memory.current=900"));
            Sample::read(&line.replace(" node/MemAvailable=6", "")).unwrap()
        };
        let (node, tasks) = read(3).usage_since(&read(1));
        assert_eq!((node.cpu_percent, node.memory_bytes), (Some(25), None));
        let amounts: Vec<_> = tasks.iter().map(|(_, usage)| (usage.nano_cpus, usage.memory_bytes)).collect();
        assert_eq!(amounts, [(Some(100_000_000), None), (None, Some(900))]);
    }

    #[test]
    fn the_fuller_of_two_disks_counts() {
        for (data, percent) in [("10,100,1,1,50,40", 99), ("10,100,90,90,50,40", 94), ("", 94)] {
            let sample = Sample::read(&line(1, &format!("node/data={data}"))).unwrap();
            assert_eq!(sample.usage_since(&sample).0.disk_percent(), Some(percent), "{data}");
        }
    }

    #[test]
    fn a_cut_line_is_no_sample() {
        let whole = line(1, "a/usage_usec=1 a/memory.current=900");
        assert!(Sample::read(&whole).is_some());
        assert!((0..whole.len()).all(|length| Sample::read(&whole[..length]).is_none()));
    }
}
