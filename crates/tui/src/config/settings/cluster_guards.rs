//! The `[[guard]]` tables: clusters that may not be changed, or only with a reason and their typed name.

use toml::de::DeValue;

use super::{SettingsReader, string, tables, unknown_key};
use crate::config::source_text::{ConfigWarning, TomlEntry, in_order};
use crate::config::suggest::nearest;
use pinnace_core::contract::Glob;

const KEYS: [&str; 3] = ["cluster", "read_only", "protected"];

/// The protection of the clusters whose names match a pattern.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ClusterGuard {
    /// The pattern for the names; `None` matches all, because a mistake must not open a cluster to changes.
    cluster: Option<Glob>,
    /// Whether nothing may be changed.
    pub read_only: bool,
    /// Whether a change needs a reason and the typed name.
    pub protected: bool,
}

impl ClusterGuard {
    /// Returns whether the guard is for a cluster with this name.
    pub(crate) fn is_for(&self, name: &str) -> bool {
        self.cluster.as_ref().is_none_or(|pattern| pattern.matches(name))
    }
}

/// Reads the tables.
pub(super) fn read(
    reader: &SettingsReader<'_>,
    entry: &TomlEntry<'_, '_>,
    warnings: &mut Vec<ConfigWarning>,
) -> Vec<ClusterGuard> {
    tables(&reader.text, entry, warnings).iter().map(|one| guard(reader, one, warnings)).collect()
}

/// Returns a guard of all clusters for each `read_only` and `protected` in an entry where it has no effect.
pub(super) fn misplaced(
    reader: &SettingsReader<'_>,
    entry: &TomlEntry<'_, '_>,
    warnings: &mut Vec<ConfigWarning>,
) -> Vec<ClusterGuard> {
    let meant = nearest(entry.key, ["read_only", "protected"]);
    let inner = match entry.value {
        DeValue::Table(table) => in_order(table),
        DeValue::Array(_) => tables(&reader.text, entry, warnings),
        DeValue::Boolean(false) => Vec::new(),
        _ if meant.is_some() => {
            let message = format!("`{}` has no cluster here, so it counts for all clusters", entry.key);
            let hint = "move it into a `[[cluster]]` or a `[[guard]]`".to_owned();
            warnings.push(reader.text.warning(&entry.key_span, message, Some(hint)));
            return vec![ClusterGuard { cluster: None, read_only: meant == Some("read_only"), protected: true }];
        }
        _ => Vec::new(),
    };
    inner.iter().flat_map(|part| misplaced(reader, part, warnings)).collect()
}

fn guard(reader: &SettingsReader<'_>, entry: &TomlEntry<'_, '_>, warnings: &mut Vec<ConfigWarning>) -> ClusterGuard {
    let text = &reader.text;
    let mut guard = ClusterGuard::default();
    let DeValue::Table(table) = entry.value else {
        warnings.push(entry.mistyped(text, "a table"));
        return ClusterGuard { protected: true, ..guard };
    };
    for part in in_order(table) {
        let result = match part.key {
            "cluster" => string(text, &part).and_then(|name| {
                let pattern = Glob::text(&name).map_err(|(_, why)| text.warning(&part.span, why, None))?;
                guard.cluster = Some(pattern);
                Ok(())
            }),
            "read_only" => reader.forbid(&mut guard.read_only, &part),
            "protected" => reader.forbid(&mut guard.protected, &part),
            key => {
                let meant = nearest(key, KEYS);
                guard.read_only |= meant == Some("read_only");
                guard.protected |= meant == Some("protected");
                Err(unknown_key(text, &part, &KEYS))
            }
        };
        warnings.extend(result.err());
    }
    if guard.cluster.is_none() {
        warnings.push(text.warning(
            &entry.span,
            "this guard has no usable `cluster`, so it counts for all clusters",
            None,
        ));
    }
    guard
}
