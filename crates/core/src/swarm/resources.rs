//! The resources that nodes offer and tasks reserve, and the other requirements of a task on its node.

use std::collections::{BTreeMap, BTreeSet};

use crate::swarm::Port;
use crate::text::size::memory;

/// An amount of CPU, memory and generic resources: either a node's capacity or a task's reservation.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Resources {
    /// In billionths of a CPU.
    pub nano_cpus: u64,
    /// In bytes.
    pub memory: u64,
    /// Generic resources by kind, such as `gpu`.
    pub generic: BTreeMap<String, u64>,
}

impl Resources {
    /// True if nothing is reserved. The scheduler then skips its resource check.
    pub fn is_empty(&self) -> bool {
        self.nano_cpus == 0 && self.memory == 0 && self.generic.is_empty()
    }

    pub(super) fn add(&mut self, other: &Self) {
        self.nano_cpus = self.nano_cpus.saturating_add(other.nano_cpus);
        self.memory = self.memory.saturating_add(other.memory);
        for (kind, count) in &other.generic {
            let own = self.generic.entry(kind.clone()).or_default();
            *own = own.saturating_add(*count);
        }
    }

    pub(super) fn remove(&mut self, other: &Self) {
        self.nano_cpus = self.nano_cpus.saturating_sub(other.nano_cpus);
        self.memory = self.memory.saturating_sub(other.memory);
        for (kind, count) in &other.generic {
            if let Some(own) = self.generic.get_mut(kind) {
                *own = own.saturating_sub(*count);
            }
        }
    }

    /// Iterates over each resource with its amount. CPU and memory are included even if the amount is 0.
    pub(crate) fn each(&self) -> impl Iterator<Item = (ResourceKind, u64)> {
        let generic = self.generic.iter().map(|(kind, count)| (ResourceKind::Generic(kind.clone()), *count));
        [(ResourceKind::Cpu, self.nano_cpus), (ResourceKind::Memory, self.memory)].into_iter().chain(generic)
    }

    pub(crate) fn of(&self, kind: &ResourceKind) -> u64 {
        match kind {
            ResourceKind::Cpu => self.nano_cpus,
            ResourceKind::Memory => self.memory,
            ResourceKind::Generic(kind) => self.generic.get(kind).copied().unwrap_or(0),
        }
    }

    /// Returns how many times `reservation` fits into these resources after subtracting `used`. If it does not fit even
    /// once, also lists the shortages.
    pub(super) fn room(&self, used: &Self, reservation: &Self) -> (u64, Vec<Shortage>) {
        if reservation.is_empty() {
            return (u64::MAX, Vec::new());
        }
        let (mut room, mut short) = (u64::MAX, Vec::new());
        for (kind, needed) in reservation.each() {
            let (offered, used) = (self.of(&kind), used.of(&kind));
            // A node that has shrunk can be overcommitted. The engine then refuses even a reservation of zero.
            match offered.checked_sub(used) {
                Some(free) if free >= needed => room = room.min(free.checked_div(needed).unwrap_or(u64::MAX)),
                _ => {
                    room = 0;
                    short.push(Shortage { kind, by: used.saturating_add(needed).saturating_sub(offered) });
                }
            }
        }
        (room, short)
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ResourceKind {
    Cpu,
    Memory,
    Generic(String),
}

impl ResourceKind {
    /// Formats an amount without its noun: `0.5`, `512 MiB`, `1`.
    pub(crate) fn quantity(&self, amount: u64) -> String {
        match self {
            // Round up to thousandths of a CPU, the engine's smallest reservation.
            Self::Cpu => {
                let thousandths = amount.div_ceil(1_000_000);
                let text = format!("{}.{:03}", thousandths / 1000, thousandths % 1000);
                text.trim_end_matches('0').trim_end_matches('.').to_owned()
            }
            Self::Memory => memory(amount),
            Self::Generic(_) => amount.to_string(),
        }
    }

    /// Formats an amount with its noun: `0.5 CPUs`, `512 MiB of memory`, `1 gpu`.
    pub fn describe(&self, amount: u64) -> String {
        let quantity = self.quantity(amount);
        match self {
            Self::Cpu => format!("{quantity} CPUs"),
            Self::Memory => format!("{quantity} of memory"),
            Self::Generic(kind) => format!("{quantity} {kind}"),
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, derive_more::Display)]
#[display("{} short", kind.describe(*by))]
pub struct Shortage {
    pub kind: ResourceKind,
    /// The missing amount, in the unit of `kind`.
    pub by: u64,
}

/// A plugin of an engine, by type and name: `Volume`, `local`.
pub type EnginePlugin = (String, String);

/// The architecture, resources and plugins that a node reports.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NodeDescription {
    /// The architecture in the kernel's spelling (`x86_64`, `armv7l`).
    pub architecture: String,
    /// The node's total capacity, including what is in use; `None` if the node reports none.
    pub resources: Option<Resources>,
    /// The plugins of the node's engine; `None` if the node reports none.
    pub plugins: Option<BTreeSet<EnginePlugin>>,
}

/// What each task of a service needs on its node, besides constraints and platforms.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TaskNeeds {
    pub reserved: Resources,
    /// The volume and log plugins that the task needs.
    pub plugins: Vec<EnginePlugin>,
    /// The ports that the task publishes in host mode.
    pub ports: Vec<Port>,
    /// The maximum number of tasks on one node; 0 means no limit.
    pub max_per_node: u64,
    /// The names of the cluster volumes (CSI) that the task mounts. pinnace does not know which nodes can mount these
    /// volumes.
    pub cluster_volumes: Vec<String>,
    /// True if the service has placement preferences, so that its tasks are spread by label rather than evenly over the
    /// nodes.
    pub has_preferences: bool,
}

#[cfg(test)]
mod tests {
    use super::*;

    fn resources(nano_cpus: u64, memory: u64, gpus: u64) -> Resources {
        let generic = if gpus == 0 { BTreeMap::new() } else { [("gpu".to_owned(), gpus)].into() };
        Resources { nano_cpus, memory, generic }
    }

    #[test]
    fn room_and_shortage() {
        const GB: u64 = 1 << 30;
        let offer = resources(2_000_000_000, 4 * GB, 1);
        for (used, wanted, room, short) in [
            (resources(0, 0, 0), resources(0, 0, 0), u64::MAX, ""),
            (resources(0, 0, 0), resources(500_000_000, 0, 0), 4, ""),
            (resources(1_000_000_000, 0, 0), resources(500_000_000, 3 * GB, 0), 1, ""),
            (resources(1_000_000_000, 0, 0), resources(1_500_000_000, 0, 0), 0, "0.5 CPUs short"),
            (resources(0, 7 * GB / 2, 0), resources(0, GB, 0), 0, "512 MiB of memory short"),
            (resources(0, 0, 1), resources(0, 0, 1), 0, "1 gpu short"),
            (resources(3_000_000_000, 0, 0), resources(0, 1, 0), 0, "1 CPUs short"),
            (resources(0, 0, 0), resources(9_000_000_000, 9 * GB, 0), 0, "7 CPUs short, 5 GiB of memory short"),
        ] {
            let (found, lacks) = offer.room(&used, &wanted);
            let lacks: Vec<String> = lacks.iter().map(ToString::to_string).collect();
            assert_eq!((found, lacks.join(", ").as_str()), (room, short), "{used:?} {wanted:?}");
        }
    }
}
