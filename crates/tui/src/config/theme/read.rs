//! Parses theme files. The `[palette]` section names colours, and the `[roles]` section uses them.

use std::collections::BTreeMap;

use ratatui::style::{Color, Modifier, Style};
use toml::de::DeValue;

use super::color::{MODIFIERS, NAMES};
use super::role::StyleRole;
use crate::config::inheritance::ParsedFile;
use crate::config::source_text::ConfigWarning;
use crate::config::theme::color;
use pinnace_core::text::fuzzy::did_you_mean;
use pinnace_core::text::toml_entry::{TomlEntry, keep, read_each};

const SECTIONS: [&str; 3] = ["inherits", "palette", "roles"];

/// A role's style as written in one file. The colour names are resolved after the palettes of all files have been
/// merged.
#[derive(Default)]
struct UnresolvedStyle<'a> {
    fg: Option<NamedColor<'a>>,
    bg: Option<NamedColor<'a>>,
    modifiers: Modifier,
}

struct NamedColor<'a> {
    name: String,
    entry: TomlEntry<'a>,
}

/// Builds the styles from a chain of theme files that starts with the root. The result is in the order of
/// [`StyleRole::ALL`].
///
/// A role's whole style comes from the last file that defines the role, but colour names are resolved in the merged
/// palette. A theme that has only a palette therefore recolours the inherited roles.
pub(super) fn styles(layers: &[ParsedFile<'_>], warnings: &mut Vec<ConfigWarning>) -> Vec<Style> {
    let (mut palette, mut roles) = (BTreeMap::new(), BTreeMap::new());
    for section in layers.iter().flat_map(|layer| TomlEntry::all(&layer.text, &layer.table)) {
        match (section.key, section.entries()) {
            ("inherits", _) => {}
            ("palette", Some(entries)) => palette.extend(read_each(&entries, palette_color, warnings)),
            ("roles", Some(entries)) => {
                for entry in entries {
                    match entry.key.parse::<StyleRole>().ok() {
                        Some(role) => _ = roles.insert(role, read_style(&entry, warnings)),
                        None => warnings.push(entry.unknown("role", StyleRole::NAMES.iter().copied())),
                    }
                }
            }
            ("palette" | "roles", None) => warnings.push(section.mistyped("a section")),
            _ => warnings.push(section.unknown("key", SECTIONS)),
        }
    }
    if let Some(top) = layers.last() {
        for role in StyleRole::ALL.iter().filter(|role| !roles.contains_key(*role)) {
            let hint = Some(format!("set it, or inherit from `{}`", super::ROOT));
            warnings.push(top.text.warning(&(0..0), format!("role `{role}` is not set"), hint));
        }
    }
    let mut styles = Vec::new();
    for role in StyleRole::ALL {
        let style = roles.remove(role).unwrap_or_default();
        let fg = style.fg.and_then(|color| keep(color.resolve(&palette), warnings));
        let bg = style.bg.and_then(|color| keep(color.resolve(&palette), warnings));
        styles.push(Style { fg, bg, ..Style::new() }.add_modifier(style.modifiers));
    }
    styles
}

fn read_style<'a>(entry: &TomlEntry<'a>, warnings: &mut Vec<ConfigWarning>) -> UnresolvedStyle<'a> {
    let mut style = UnresolvedStyle::default();
    let Some(parts) = entry.entries() else {
        return UnresolvedStyle { fg: keep(NamedColor::read(entry), warnings), ..style };
    };
    for part in parts {
        match part.key {
            "fg" => style.fg = keep(NamedColor::read(&part), warnings),
            "bg" => style.bg = keep(NamedColor::read(&part), warnings),
            "modifiers" if part.value.is_array() => {
                style.modifiers.extend(read_each(&part.items(), modifier, warnings));
            }
            "modifiers" => warnings.push(part.mistyped("a list such as [\"bold\"]")),
            _ => warnings.push(part.unknown("key", ["fg", "bg", "modifiers"])),
        }
    }
    style
}

fn modifier(item: &TomlEntry<'_>) -> Result<Modifier, ConfigWarning> {
    let name = item.value.as_str().ok_or_else(|| item.warning("a modifier should be a string"))?;
    match MODIFIERS.iter().find(|(known, _)| *known == name) {
        Some((_, modifier)) => Ok(*modifier),
        None => Err(item.unknown_value("modifier", MODIFIERS.iter().map(|(known, _)| *known))),
    }
}

/// Parses a palette entry, which may not refer to another palette entry.
fn palette_color(entry: &TomlEntry<'_>) -> Result<(String, Color), ConfigWarning> {
    Ok((entry.key.to_owned(), NamedColor::read(entry)?.resolve(&BTreeMap::new())?))
}

impl<'a> NamedColor<'a> {
    fn read(entry: &TomlEntry<'a>) -> Result<Self, ConfigWarning> {
        let name = match entry.value {
            DeValue::String(name) => name.to_string(),
            DeValue::Integer(index) => index.to_string(),
            _ => return Err(entry.mistyped("a colour")),
        };
        Ok(Self { name, entry: entry.clone() })
    }

    fn resolve(&self, palette: &BTreeMap<String, Color>) -> Result<Color, ConfigWarning> {
        if let Some(color) = palette.get(&self.name).copied().or_else(|| color::parse(&self.name)) {
            return Ok(color);
        }
        let known = palette.keys().map(String::as_str).chain(NAMES.iter().map(|(known, _)| *known));
        let hint = did_you_mean(&self.name, known);
        let hint = hint.as_deref().unwrap_or("use a name, `#rrggbb`, or a number from 0 to 255");
        Err(self.entry.warning(format!("unknown colour `{}`", self.name)).with_hint(hint))
    }
}
