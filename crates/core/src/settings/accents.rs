//! The `[[accent]]` tables: how the header shows clusters, so that production looks like production.

use super::source_text::{ConfigWarning, SourceText, TomlEntry};
use super::{one_of, string, tables, unknown_key};
use crate::image::contract::Glob;

const KEYS: [&str; 3] = ["cluster", "color", "word"];
/// The colour of an accent: one of the tints that every theme has.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AccentColor {
    Red,
    Amber,
    Green,
    Cyan,
    Blue,
    Violet,
}

const COLORS: [(&str, AccentColor); 6] = [
    ("red", AccentColor::Red),
    ("amber", AccentColor::Amber),
    ("green", AccentColor::Green),
    ("cyan", AccentColor::Cyan),
    ("blue", AccentColor::Blue),
    ("violet", AccentColor::Violet),
];

/// The appearance of some clusters in the header.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ClusterAccent {
    /// The pattern for the names of the clusters.
    cluster: Glob,
    pub color: AccentColor,
    /// The word before the name; empty for none.
    pub word: String,
}

impl ClusterAccent {
    /// Returns whether the accent is for a cluster with one of these names.
    pub fn is_for(&self, names: [&str; 2]) -> bool {
        names.iter().any(|name| self.cluster.matches(name))
    }
}

/// Reads the tables; one with a mistake is left out.
pub(super) fn read(
    text: &SourceText<'_>,
    entry: &TomlEntry<'_, '_>,
    warnings: &mut Vec<ConfigWarning>,
) -> Vec<ClusterAccent> {
    let all = tables(text, entry, warnings);
    all.iter().filter_map(|one| accent(text, one, warnings).map_err(|warning| warnings.push(warning)).ok()).collect()
}

fn accent(
    text: &SourceText<'_>,
    entry: &TomlEntry<'_, '_>,
    warnings: &mut Vec<ConfigWarning>,
) -> Result<ClusterAccent, ConfigWarning> {
    let (mut cluster, mut color, mut word) = (None, AccentColor::Red, String::new());
    for part in entry.table(text)? {
        match part.key {
            "cluster" => {
                let name = string(text, &part)?;
                cluster = Some(Glob::text(&name).map_err(|(_, why)| text.warning(&part.span, why, None))?);
            }
            "color" => {
                let name = one_of(text, &part, &COLORS.map(|(name, _)| name))?;
                color = COLORS.iter().find(|(known, _)| *known == name).map_or(color, |(_, color)| *color);
            }
            "word" => word = string(text, &part)?,
            _ => warnings.push(unknown_key(text, &part, &KEYS)),
        }
    }
    let missing = || text.warning(&entry.span, "this accent names no `cluster`, so pinnace ignores it", None);
    Ok(ClusterAccent { cluster: cluster.ok_or_else(missing)?, color, word })
}
