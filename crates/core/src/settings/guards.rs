//! The `[[guard]]` tables. A guard makes clusters read-only, or protects them so that a change needs a reason and the
//! cluster's name typed out.
//!
//! This module also detects keys that were meant as a guard but have no effect, because they are misspelled or
//! misplaced.

use toml::de::DeValue;

use super::{ClusterSettings, Settings};
use crate::image::contract::Glob;
use crate::text::fuzzy::nearest;
use crate::text::name_list::first_names;
use crate::text::source_text::{ConfigPosition, ConfigWarning};
use crate::text::toml_entry::TomlEntry;

const KEYS: [&str; 3] = ["cluster", "read_only", "protected"];

/// The configuration keys that forbid or restrict changes to a cluster.
const OPTIONS: [&str; 2] = ["read_only", "protected"];

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum WriteProtection {
    None,
    /// Changes are allowed after an additional confirmation.
    Protected,
    ReadOnly,
}

impl WriteProtection {
    /// Returns the strictest protection that applies to a cluster, from the cluster's `[[cluster]]` tables and from the
    /// guards that match any of `names`.
    pub fn of(settings: &Settings, tables: &[&ClusterSettings], names: &[String]) -> Self {
        let guards = || settings.guards.iter().filter(|guard| names.iter().any(|name| guard.is_for(name)));
        if tables.iter().any(|table| table.read_only) || guards().any(|guard| guard.read_only) {
            Self::ReadOnly
        } else if tables.iter().any(|table| table.protected) || guards().any(|guard| guard.protected) {
            Self::Protected
        } else {
            Self::None
        }
    }
}

/// One `[[guard]]` table, which restricts changes to the clusters whose names match a pattern.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ClusterGuard {
    cluster: Glob,
    at: ConfigPosition,
    /// True if the matching clusters may not be changed at all.
    pub read_only: bool,
    /// True if a change requires the operator to give a reason and type the cluster's name.
    pub protected: bool,
}

impl ClusterGuard {
    pub(super) fn is_for(&self, name: &str) -> bool {
        self.cluster.matches(name)
    }
}

/// A guarded cluster, with what is known about its swarm.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GuardedSwarm {
    pub cluster: String,
    pub protection: WriteProtection,
    /// The swarm's id, or `None` if the cluster has never reported it.
    pub id: Option<String>,
}

impl GuardedSwarm {
    /// True unless the cluster is known to be a different swarm from `swarm`.
    pub fn may_be(&self, swarm: &str) -> bool {
        self.id.as_ref().is_none_or(|id| id == swarm)
    }
}

impl Settings {
    /// Returns the protection of a swarm, from the `[[cluster]]` tables that have the swarm's id, and from the guarded
    /// clusters that may be this swarm. The protection applies at any address, even while the configured addresses do
    /// not respond.
    pub fn protection_of_swarm(&self, swarm: &str) -> WriteProtection {
        let tables: Vec<_> = self.clusters.iter().filter(|table| table.swarm.as_deref() == Some(swarm)).collect();
        let names: Vec<_> = tables.iter().map(|table| table.name.clone()).collect();
        let guarded = self.guarded_swarms.iter().filter(|guarded| guarded.may_be(swarm));
        guarded.map(|guarded| guarded.protection).fold(WriteProtection::of(self, &tables, &names), Ord::max)
    }

    /// Returns a warning for each guard whose pattern matches none of the cluster names in `names`.
    pub fn unmatched_guards(&self, names: &[String]) -> Vec<ConfigWarning> {
        let warning = |guard: &ClusterGuard| {
            let message = format!("guard `{}` matches no cluster, so it has no effect", guard.cluster.as_str());
            guard.at.warning(message, Some(format!("the known clusters are: {}", first_names(names))))
        };
        self.guards.iter().filter(|guard| !names.iter().any(|name| guard.is_for(name))).map(warning).collect()
    }
}

pub(super) fn read(entry: &TomlEntry<'_>) -> Result<ClusterGuard, ConfigWarning> {
    let (mut cluster, mut read_only, mut protected) = (None, None, None);
    for part in entry.table()? {
        match part.key {
            "cluster" => {
                let pattern = Glob::text(&part.string()?).map_err(|(_, why)| part.warning(why));
                cluster = Some((pattern?, part.text.place(part.span.start)));
            }
            "read_only" => read_only = Some(part.boolean()?),
            "protected" => protected = Some(part.boolean()?),
            _ => return Err(part.unknown("key", KEYS)),
        }
    }
    let incomplete = |message, hint: &str| entry.warning(message).with_hint(hint);
    let Some((cluster, at)) = cluster else {
        return Err(incomplete("this guard has no `cluster`", "add a name, or `cluster = \"*\"` for all clusters"));
    };
    if read_only.or(protected).is_none() {
        return Err(incomplete("this guard forbids nothing", "add `protected = true` or `read_only = true`"));
    }
    Ok(ClusterGuard { cluster, at, read_only: read_only == Some(true), protected: protected == Some(true) })
}

/// Returns a warning if a top-level entry of the configuration seems meant to protect a cluster but has no effect.
/// Examples are a misspelled `[[guard]]` section, or `read_only` in the wrong table.
pub(super) fn stray(entry: &TomlEntry<'_>) -> Option<ConfigWarning> {
    let is_misspelled = match nearest(entry.key, super::KEYS) {
        Some(meant) => ["read_only", "cluster", "guard"].contains(&meant),
        None => mentions_guard(entry.key) && nearest(entry.key, OPTIONS).is_none(),
    };
    if is_misspelled { Some(entry.unknown("key", super::KEYS)) } else { misplaced(entry) }
}

/// Returns a warning for the first key, at any depth of `entry`, that seems meant to forbid changes.
fn misplaced(entry: &TomlEntry<'_>) -> Option<ConfigWarning> {
    let inner = match entry.value {
        DeValue::Boolean(false) => return None,
        // Keys with string values are not searched for guard words, because a key in `[bases]` may be any name.
        _ if nearest(entry.key, OPTIONS).is_some() || (!entry.value.is_str() && mentions_guard(entry.key)) => {
            let hint =
                "write `read_only` or `protected` in a `[[cluster]]` or a `[[guard]]`, or `read_only` above all tables";
            return Some(entry.key_warning(format!("`{}` has no effect here", entry.key)).with_hint(hint));
        }
        DeValue::Array(_) => entry.items(),
        _ => entry.entries()?,
    };
    inner.iter().find_map(misplaced)
}

/// True if a key contains a word that suggests a guard, as `readOnlyMode` and `protected_clusters` do.
fn mentions_guard(key: &str) -> bool {
    let letters: String = key.chars().filter(char::is_ascii_alphabetic).collect::<String>().to_ascii_lowercase();
    ["readonly", "protect", "guard"].iter().any(|word| letters.contains(word))
}
