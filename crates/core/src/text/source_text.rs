//! The text of a configuration file, and warnings that point to a line and column in that text.

use std::fmt;
use std::ops::Range;
use std::sync::{Arc, OnceLock};

use toml::de::DeTable;

/// The maximum number of warnings that are listed. A file that is not a configuration at all would produce a warning
/// for every line.
pub const WARNINGS: usize = 100;

/// The contents of a file, together with the file name to use in warnings.
#[derive(Debug, Clone)]
pub struct SourceText<'t> {
    pub file: &'t str,
    pub text: &'t str,
    /// The byte offset at which each line starts. The offsets are cached because a file can have a warning on every
    /// line.
    line_starts: OnceLock<Arc<[usize]>>,
}

impl PartialEq for SourceText<'_> {
    fn eq(&self, other: &Self) -> bool {
        (self.file, self.text) == (other.file, other.text)
    }
}

impl Eq for SourceText<'_> {}

impl<'t> SourceText<'t> {
    pub const fn new(file: &'t str, text: &'t str) -> Self {
        Self { file, text, line_starts: OnceLock::new() }
    }

    /// Returns the file name without directories and `.toml`. Settings and `inherits` refer to a file by this name.
    pub fn name(&self) -> &'t str {
        let base = self.file.rsplit(['/', '\\']).next().unwrap_or(self.file);
        base.strip_suffix(".toml").unwrap_or(base)
    }

    /// Creates a warning that points to the start of the byte range `span`.
    pub fn warning(&self, span: &Range<usize>, message: impl Into<String>, hint: Option<String>) -> ConfigWarning {
        self.place(span.start).warning(message, hint)
    }

    /// Returns the line and column of a byte offset.
    pub fn place(&self, at: usize) -> ConfigPosition {
        let ends = || self.text.match_indices('\n').map(|(at, _)| at + 1);
        let line_starts = self.line_starts.get_or_init(|| [0].into_iter().chain(ends()).collect());
        let line = line_starts.partition_point(|start| *start <= at).max(1);
        let start = line_starts.get(line - 1).copied().unwrap_or_default();
        ConfigPosition {
            file: self.file.to_owned(),
            line,
            column: self.text.get(start..at).unwrap_or_default().chars().count() + 1,
        }
    }

    /// Parses the text as TOML. Parts that cannot be parsed become warnings; the rest is kept.
    pub fn parse(&self, warnings: &mut Vec<ConfigWarning>) -> DeTable<'t> {
        let (table, errors) = DeTable::parse_recoverable(self.text);
        warnings.extend(errors.iter().take(WARNINGS).map(|error| {
            let span = error.span().unwrap_or(0..0);
            self.warning(&span, syntax_message(self.text, error), None)
        }));
        table.into_inner()
    }
}

/// Describes a TOML syntax error. If the line has a character that only looks like a space or a quote, the message
/// names that character, because the user cannot see the difference.
pub(crate) fn syntax_message(text: &str, error: &toml::de::Error) -> String {
    let start = error.span().and_then(|span| text.get(..span.start)?.rfind('\n')).map_or(0, |at| at + 1);
    let line = text[start..].split(['\n', '#']).next().unwrap_or_default();
    let alike = line.chars().find_map(|c| match c {
        '\u{a0}' | '\u{202f}' => Some((c, "a no-break space")),
        '\u{2000}'..='\u{200d}' | '\u{3000}' => Some((c, "an unusual space")),
        '\u{2018}' | '\u{2019}' | '\u{201c}' | '\u{201d}' => Some((c, "a curly quote")),
        _ => None,
    });
    let named = alike.map(|(c, name)| format!("; this line has {name} (U+{:04X})", u32::from(c)));
    format!("{}{}", error.message().trim(), named.unwrap_or_default())
}

/// A line and column in a file. The position stays usable after the file's text is dropped.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ConfigPosition {
    pub file: String,
    /// The line number, counted from 1.
    pub line: usize,
    pub(crate) column: usize,
}

impl ConfigPosition {
    /// Creates a warning at this position. Control characters in the message and the hint are replaced.
    pub fn warning(&self, message: impl Into<String>, hint: Option<String>) -> ConfigWarning {
        ConfigWarning {
            file: self.file.clone(),
            line: self.line,
            column: self.column,
            message: printable(&message.into()),
            hint: hint.map(|hint| printable(&hint)),
        }
    }
}

/// A warning about a part of a file that could not be used. The rest of the file still applies.
#[derive(
    Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, serde::Serialize, serde::Deserialize, schemars::JsonSchema,
)]
pub struct ConfigWarning {
    pub file: String,
    /// The line number, counted from 1.
    pub line: usize,
    /// The column in characters, counted from 1.
    pub column: usize,
    pub message: String,
    pub hint: Option<String>,
}

impl ConfigWarning {
    #[must_use]
    pub fn with_hint(self, hint: &str) -> Self {
        Self { hint: Some(printable(hint)), ..self }
    }

    /// Returns the position in the form that editors accept: `config.toml:2:7`.
    pub fn place(&self) -> String {
        format!("{}:{}:{}", self.file, self.line, self.column)
    }
}

impl fmt::Display for ConfigWarning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.place(), self.message)?;
        match &self.hint {
            Some(hint) => write!(f, "\nhint: {hint}"),
            None => Ok(()),
        }
    }
}

/// Replaces control characters other than line feeds. TOML allows them as escapes, and they must not reach a message.
fn printable(text: &str) -> String {
    text.chars().map(|c| if c.is_control() && c != '\n' { '\u{fffd}' } else { c }).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_the_file_without_folders_and_ending() {
        for (file, name) in [("/etc/x/themes/night.toml", "night"), ("day.toml", "day"), ("plain", "plain")] {
            assert_eq!(SourceText::new(file, "").name(), name);
        }
    }

    #[test]
    fn a_syntax_error_names_a_character_that_looks_like_another() {
        for (text, named) in [
            ("a = 1\nb =\u{a0}\"x\"\n", Some("a no-break space (U+00A0)")),
            ("b = \u{201c}x\u{201d}\n", Some("a curly quote (U+201C)")),
            ("a = \"\u{a0}\"\nb = x # \u{a0}\n", None),
        ] {
            let mut warnings = Vec::new();
            SourceText::new("f.toml", text).parse(&mut warnings);
            assert_eq!(warnings[0].message.split_once("; this line has ").map(|(_, named)| named), named, "{text}");
        }
    }

    #[test]
    fn counts_lines_and_columns_from_one_in_characters() {
        let text = SourceText::new("f.toml", "a = 1\n\"ü\" = 2\n");
        let at = text.text.find('2').unwrap();
        let warning = text.warning(&(at..at + 1), "bad \u{1b}[2J", Some("fix it".to_owned()));
        assert_eq!(warning.to_string(), "f.toml:2:7: bad \u{fffd}[2J\nhint: fix it");
    }
}
