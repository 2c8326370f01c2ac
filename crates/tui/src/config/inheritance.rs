//! Resolves the `inherits` key of keymap and theme files into a chain of files.

use toml::de::DeTable;

use super::source_text::{ConfigWarning, SourceText};
use pinnace_core::text::toml_entry::TomlEntry;

/// The value of `inherits` for a file that inherits from nothing.
const NOTHING: &str = "none";

/// The maximum length of an inheritance chain.
const DEEPEST: usize = 8;

/// All keymap files or all theme files. A user's file takes precedence over a built-in file with the same name.
#[derive(Debug, Clone, Copy)]
pub(super) struct FileCatalog<'t> {
    /// The word for such a file in messages, such as `theme`.
    pub word: &'static str,
    /// The name of the built-in file that other files inherit from by default.
    pub root: &'static str,
    pub builtin: &'static [SourceText<'static>],
    pub user: &'t [SourceText<'t>],
}

/// A keymap or theme file with its parsed TOML.
#[derive(Debug)]
pub(super) struct ParsedFile<'t> {
    pub text: SourceText<'t>,
    pub table: DeTable<'t>,
}

impl<'t> FileCatalog<'t> {
    /// Lists the names of all files without duplicates, the built-in files first.
    pub(super) fn names(&self) -> Vec<&'t str> {
        let mut names: Vec<&'t str> = Vec::new();
        for text in self.builtin.iter().chain(self.user) {
            if !names.contains(&text.name()) {
                names.push(text.name());
            }
        }
        names
    }

    /// Parses the named file and all its ancestors, and returns them with the root first. The list is empty for an
    /// unknown name.
    pub(super) fn layers(&self, name: &str, warnings: &mut Vec<ConfigWarning>) -> Vec<ParsedFile<'t>> {
        let mut layers: Vec<ParsedFile<'t>> = Vec::new();
        let mut next = self.find(name);
        while let Some(text) = next {
            let table = text.parse(warnings);
            let file = ParsedFile { text: text.clone(), table };
            next = self.parent(&file, warnings);
            layers.push(file);
            let Some(parent) = &next else { break };
            let message = if layers.iter().any(|layer| layer.text == *parent) {
                format!("`{}` inherits from itself in a cycle", text.name())
            } else if layers.len() >= DEEPEST {
                format!("`{name}` has more than {DEEPEST} levels of inheritance")
            } else {
                continue;
            };
            warnings.push(text.warning(&(0..0), message, None));
            next = builtin(self.builtin, self.root).filter(|root| layers.iter().all(|layer| layer.text != *root));
        }
        layers.reverse();
        layers
    }

    fn find(&self, name: &str) -> Option<SourceText<'t>> {
        let own = self.user.iter().find(|text| text.name() == name).cloned();
        own.or_else(|| builtin(self.builtin, name))
    }

    /// Finds a file's parent: the file named in `inherits`, or else the built-in file with the same name, or else the
    /// root.
    fn parent(&self, file: &ParsedFile<'t>, warnings: &mut Vec<ConfigWarning>) -> Option<SourceText<'t>> {
        let ParsedFile { text, table } = file;
        if let Some(entry) = TomlEntry::all(text, table).iter().find(|entry| entry.key == "inherits") {
            match entry.value.as_str() {
                None => warnings.push(entry.mistyped(&format!("the name of a {}", self.word))),
                Some(NOTHING) => return None,
                Some(name) => {
                    // If a user's `night` inherits from `night`, the built-in file is meant.
                    let found = if name == text.name() { builtin(self.builtin, name) } else { self.find(name) };
                    if found.is_some() {
                        return found;
                    }
                    warnings.push(entry.unknown_value(self.word, self.names()));
                }
            }
        }
        if self.builtin.contains(text) {
            return None;
        }
        builtin(self.builtin, text.name()).or_else(|| builtin(self.builtin, self.root))
    }
}

fn builtin<'t>(texts: &'static [SourceText<'static>], name: &str) -> Option<SourceText<'t>> {
    texts.iter().find(|text| text.name() == name).cloned()
}

#[cfg(test)]
mod tests {
    use super::*;

    static BUILTIN: [SourceText<'static>; 2] =
        [SourceText::new("root.toml", ""), SourceText::new("other.toml", "inherits = \"root\"")];

    fn chain(name: &str, user: &[SourceText<'_>]) -> (String, Vec<String>) {
        let catalog = FileCatalog { word: "theme", root: "root", builtin: &BUILTIN, user };
        let mut warnings = Vec::new();
        let layers = catalog.layers(name, &mut warnings);
        let files: Vec<_> = layers.iter().map(|layer| layer.text.file).collect();
        (files.join(" < "), warnings.iter().map(|warning| warning.message.clone()).collect())
    }

    #[test]
    fn follows_what_files_stand_on() {
        let user = [
            SourceText::new("u/mine.toml", ""),
            SourceText::new("u/other.toml", ""),
            SourceText::new("u/root.toml", "inherits = \"root\""),
            SourceText::new("u/on.toml", "inherits = \"mine\""),
            SourceText::new("u/bare.toml", "inherits = \"none\""),
        ];
        for (name, expected) in [
            ("mine", "root.toml < u/mine.toml"),
            ("other", "root.toml < u/root.toml < other.toml < u/other.toml"),
            ("root", "root.toml < u/root.toml"),
            ("on", "root.toml < u/mine.toml < u/on.toml"),
            ("bare", "u/bare.toml"),
            ("nobody", ""),
        ] {
            assert_eq!(chain(name, &user), (expected.to_owned(), vec![]), "{name}");
        }
    }

    #[test]
    fn warns_of_circles_and_unknown_names_and_goes_on() {
        let user = [
            SourceText::new("u/a.toml", "inherits = \"b\""),
            SourceText::new("u/b.toml", "inherits = \"a\""),
            SourceText::new("u/c.toml", "inherits = \"rot\""),
            SourceText::new("u/d.toml", "inherits = 3"),
        ];
        for (name, expected, message) in [
            ("a", "root.toml < u/b.toml < u/a.toml", "`b` inherits from itself in a cycle"),
            ("c", "root.toml < u/c.toml", "unknown theme `rot`"),
            ("d", "root.toml < u/d.toml", "`inherits` should be the name of a theme, not a whole number"),
        ] {
            assert_eq!(chain(name, &user), (expected.to_owned(), vec![message.to_owned()]));
        }
    }
}
