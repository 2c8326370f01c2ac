//! The `[[accent]]` tables, which give clusters a colour and a word in the console's header so that production stands
//! out.

use crate::image::contract::Glob;
use crate::text::source_text::ConfigWarning;
use crate::text::toml_entry::TomlEntry;

const KEYS: [&str; 3] = ["cluster", "color", "word"];
/// The colour of a cluster in the console's header. Every theme defines these colours.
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

/// How the console's header shows the clusters whose names match a pattern.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ClusterAccent {
    cluster: Glob,
    pub color: AccentColor,
    /// A word to show before the cluster's name. May be empty.
    pub word: String,
}

impl ClusterAccent {
    /// True if the accent's pattern matches either of `names`, which are the cluster's name and its displayed title.
    pub fn is_for(&self, names: [&str; 2]) -> bool {
        names.iter().any(|name| self.cluster.matches(name))
    }
}

pub(super) fn read(entry: &TomlEntry<'_>, warnings: &mut Vec<ConfigWarning>) -> Result<ClusterAccent, ConfigWarning> {
    let (mut cluster, mut color, mut word) = (None, AccentColor::Red, String::new());
    for part in entry.table()? {
        match part.key {
            "cluster" => cluster = Some(Glob::text(&part.string()?).map_err(|(_, why)| part.warning(why))?),
            "color" => {
                let name = part.one_of(&COLORS.map(|(name, _)| name))?;
                color = COLORS.iter().find(|(known, _)| *known == name).map_or(color, |(_, color)| *color);
            }
            "word" => word = part.string()?,
            _ => warnings.push(part.unknown("key", KEYS)),
        }
    }
    let cluster = cluster.ok_or_else(|| entry.warning("this accent has no `cluster`, so pinnace ignores it"))?;
    Ok(ClusterAccent { cluster, color, word })
}
