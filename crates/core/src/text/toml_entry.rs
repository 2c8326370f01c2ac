//! Helpers for walking a TOML file entry by entry, shared by settings, keymaps, themes, contracts and pins.
//!
//! These files report all their mistakes at once, whereas serde would stop at the first mistake.

use std::ops::Range;

use toml::de::{DeTable, DeValue};

use super::fuzzy::did_you_mean;
use super::source_text::{ConfigWarning, SourceText};

/// A key and its value, with their byte ranges in the text.
#[derive(Clone, Debug)]
pub struct TomlEntry<'a> {
    pub text: &'a SourceText<'a>,
    pub key: &'a str,
    pub key_span: Range<usize>,
    pub value: &'a DeValue<'a>,
    pub span: Range<usize>,
}

impl<'a> TomlEntry<'a> {
    /// Lists a table's entries in the order of the file, which `toml` does not keep.
    pub fn all(text: &'a SourceText<'a>, table: &'a DeTable<'a>) -> Vec<Self> {
        let mut entries = Vec::new();
        for (key, value) in table {
            let (key_span, span) = (key.span(), value.span());
            entries.push(Self { text, key: key.get_ref(), key_span, value: value.get_ref(), span });
        }
        entries.sort_by_key(|entry| entry.key_span.start);
        entries
    }

    /// Returns the entries of the table in this value, in file order. `None` if the value is not a table.
    pub fn entries(&self) -> Option<Vec<Self>> {
        Some(Self::all(self.text, self.value.as_table()?))
    }

    /// Returns the items of an array, each as an entry with the array's key. Any other value is treated as an array of
    /// one item.
    pub fn items(&self) -> Vec<Self> {
        let DeValue::Array(items) = self.value else { return vec![self.clone()] };
        items.iter().map(|item| Self { value: item.get_ref(), span: item.span(), ..self.clone() }).collect()
    }

    pub(crate) fn table(&self) -> Result<Vec<Self>, ConfigWarning> {
        self.entries().ok_or_else(|| self.mistyped("a table"))
    }

    /// Returns the tables in an array of tables (`[[key]]`). A single `[key]` table is accepted with a warning.
    pub(crate) fn tables(&self, warnings: &mut Vec<ConfigWarning>) -> Vec<Self> {
        if self.value.is_table() {
            warnings.push(self.key_warning(format!("`[{0}]` should be `[[{0}]]`", self.key)));
        }
        self.items()
    }

    pub(crate) fn boolean(&self) -> Result<bool, ConfigWarning> {
        self.value.as_bool().ok_or_else(|| self.mistyped("true or false"))
    }

    pub(crate) fn string(&self) -> Result<String, ConfigWarning> {
        match self.value.as_str().map(str::trim) {
            None => Err(self.mistyped("a string")),
            Some("") => Err(self.warning(format!("`{}` is empty", self.key))),
            Some(value) => Ok(value.to_owned()),
        }
    }

    pub(crate) fn strings(&self) -> Result<Vec<String>, ConfigWarning> {
        match self.items().as_slice() {
            [] => Err(self.warning(format!("`{}` is empty", self.key))),
            items => items.iter().map(Self::string).collect(),
        }
    }

    pub(crate) fn one_of(&self, names: &[&str]) -> Result<String, ConfigWarning> {
        let name = self.string()?;
        if names.contains(&name.as_str()) {
            return Ok(name);
        }
        let hint = did_you_mean(&name, names.iter().copied());
        let hint = hint.unwrap_or_else(|| format!("choose one of: {}", names.join(", ")));
        Err(self.warning(format!("unknown {} `{name}`", self.key)).with_hint(&hint))
    }

    pub fn warning(&self, message: impl Into<String>) -> ConfigWarning {
        self.text.warning(&self.span, message, None)
    }

    pub(crate) fn key_warning(&self, message: impl Into<String>) -> ConfigWarning {
        self.text.warning(&self.key_span, message, None)
    }

    /// Creates the warning for an unknown key, and suggests the closest of the `known` names. `noun` is what the
    /// message calls the key, such as `section`.
    pub fn unknown<'n>(&self, noun: &str, known: impl IntoIterator<Item = &'n str>) -> ConfigWarning {
        self.text.warning(&self.key_span, format!("unknown {noun} `{}`", self.key), did_you_mean(self.key, known))
    }

    pub fn unknown_value<'n>(&self, noun: &str, known: impl IntoIterator<Item = &'n str>) -> ConfigWarning {
        let name = self.value.as_str().unwrap_or_default();
        self.text.warning(&self.span, format!("unknown {noun} `{name}`"), did_you_mean(name, known))
    }

    pub fn mistyped(&self, wanted: &str) -> ConfigWarning {
        let found = match self.value {
            DeValue::String(_) => "a string",
            DeValue::Integer(_) => "a whole number",
            DeValue::Float(_) => "a decimal number",
            DeValue::Boolean(_) => "true or false",
            DeValue::Datetime(_) => "a date",
            DeValue::Array(_) => "a list",
            DeValue::Table(_) => "a table",
        };
        self.warning(format!("`{}` should be {wanted}, not {found}", self.key))
    }
}

/// Applies `read` to each entry and returns the successful results. Errors are added to `mistakes`.
pub fn read_each<T, E>(
    entries: &[TomlEntry<'_>],
    read: impl Fn(&TomlEntry<'_>) -> Result<T, E>,
    mistakes: &mut Vec<E>,
) -> Vec<T> {
    entries.iter().filter_map(|entry| keep(read(entry), mistakes)).collect()
}

/// Returns the value of a successful result. An error is added to `mistakes` instead.
pub fn keep<T, E>(result: Result<T, E>, mistakes: &mut Vec<E>) -> Option<T> {
    result.map_err(|mistake| mistakes.push(mistake)).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keeps_file_order_and_what_can_be_read() {
        let mut warnings = Vec::new();
        let text = SourceText::new("f", "z = 1\nb = \na = 2\n");
        let table = text.parse(&mut warnings);
        let keys: Vec<_> = TomlEntry::all(&text, &table).iter().map(|entry| entry.key.to_owned()).collect();
        assert_eq!((keys[0].as_str(), keys[keys.len() - 1].as_str()), ("z", "a"));
        assert_eq!((warnings.len(), warnings[0].line), (1, 2), "{warnings:?}");
    }
}
