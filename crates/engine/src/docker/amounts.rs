//! Formats resource limits and reservations. The values are never rounded, because the suggested permanent fix repeats
//! them.

use pinnace_core::swarm::{CPU_LIMIT, MEMORY_LIMIT};
use pinnace_core::text::size;

pub(super) struct Amount {
    pub path: &'static str,
    pub word: &'static str,
    pub describe: fn(u64) -> String,
}

pub(super) const AMOUNTS: &[Amount] = &[
    Amount { path: MEMORY_LIMIT, word: "memory", describe: memory },
    Amount { path: CPU_LIMIT, word: "CPUs", describe: cpus },
    Amount { path: "/TaskTemplate/Resources/Reservations/MemoryBytes", word: "reserved memory", describe: memory },
    Amount { path: "/TaskTemplate/Resources/Reservations/NanoCPUs", word: "reserved CPUs", describe: cpus },
];

pub(super) fn amount_at(path: &str) -> Option<&'static Amount> {
    AMOUNTS.iter().find(|amount| amount.path == path)
}

fn memory(bytes: u64) -> String {
    let forms = [size::memory(bytes), format!("{} MiB", bytes >> 20)];
    forms.into_iter().find(|form| size::read(form) == Some(bytes)).unwrap_or_else(|| format!("{bytes} B"))
}

fn cpus(shares: u64) -> String {
    format!("{}.{:09}", shares / 1_000_000_000, shares % 1_000_000_000)
        .trim_end_matches('0')
        .trim_end_matches('.')
        .to_owned()
}
