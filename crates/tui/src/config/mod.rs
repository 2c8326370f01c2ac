//! Parses the user's configuration: settings, keymaps, themes and contracts. Start at [`load`].
//!
//! This module reads no files and never fails. Invalid text becomes a [`ConfigWarning`] with a position and a hint, and
//! the rest is used. If a mistake could disable a write protection, the settings become read-only.
//!
//! `key.rs` parses key names, `keymap.rs` and `theme.rs` load their kind of file, `inheritance.rs` resolves `inherits`
//! for both, and `builtin.rs` embeds the built-in files.

pub mod builtin;
mod inheritance;
mod key;
mod keymap;
mod theme;

pub use crate::action::{Action, KeyContext};
pub use key::{Key, KeyParseError, KeySequence};
pub use keymap::{Binding, KeyMatch, KeyTableRow, Keymap};
pub use pinnace_core::settings::{ConfigWarning, SourceText};
pub use theme::{ColorDepth, StyleRole, Theme};

use pinnace_core::image::contract::{ContractError, Contracts};
use pinnace_core::settings::{AvailableNames, Settings};
use pinnace_core::text::source_text::{self, WARNINGS};

/// The contents of the user's configuration files. The built-in files are not included.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ConfigTexts<'t> {
    /// The text of `config.toml`, if the file exists.
    pub settings: Option<SourceText<'t>>,
    /// The files in the `keymaps/` directory.
    pub keymaps: Vec<SourceText<'t>>,
    /// The files in the `themes/` directory.
    pub themes: Vec<SourceText<'t>>,
    /// The files in the `contracts/` directory.
    pub contracts: Vec<SourceText<'t>>,
}

/// The settings, with the keymap and theme that they select.
#[derive(Debug, Clone)]
pub struct Config {
    pub settings: Settings,
    pub keymap: Keymap,
    pub theme: Theme,
    /// All keymaps, loaded at startup so that their mistakes are reported. Empty if the user has no keymap files.
    keymaps: Vec<Keymap>,
    /// The built-in themes and the user's themes.
    pub themes: Vec<Theme>,
    pub contracts: Contracts,
}

/// The text of a new configuration file, which explains every setting and sets none.
pub const CONFIG_TEMPLATE: &str = include_str!("template.toml");

/// Builds the configuration from the user's files. The warnings have no duplicates, and are ordered by kind: settings,
/// keymaps, themes, contracts.
pub fn load(texts: &ConfigTexts<'_>) -> (Config, Vec<ConfigWarning>) {
    let names = AvailableNames { keymaps: Keymap::names(&texts.keymaps), themes: Theme::names(&texts.themes) };
    let (settings, mut warnings) = match texts.settings.clone() {
        Some(text) => Settings::parse(text, &names),
        None => (Settings::default(), Vec::new()),
    };
    warnings.truncate(WARNINGS);
    let mut add = |more: Vec<ConfigWarning>| {
        for warning in more {
            // An inherited file is read once for each file that inherits from it, so its warnings repeat.
            if warnings.len() < WARNINGS && !warnings.contains(&warning) {
                warnings.push(warning);
            }
        }
    };
    let mut load_keymap = |name: &str| {
        let (keymap, more) = Keymap::load(name, &texts.keymaps);
        add(more);
        keymap
    };
    let keymaps: Vec<Keymap> = if texts.keymaps.is_empty() {
        Vec::new()
    } else {
        names.keymaps.iter().map(|name| load_keymap(name)).collect()
    };
    let selected = keymaps.iter().find(|keymap| keymap.name() == settings.keymap).cloned();
    let keymap = selected.unwrap_or_else(|| load_keymap(&settings.keymap));
    let mut load_theme = |name: &str| {
        let (theme, more) = Theme::load(name, &texts.themes);
        add(more);
        theme
    };
    let themes: Vec<Theme> = names.themes.iter().map(|name| load_theme(name)).collect();
    let selected = themes.iter().find(|theme| theme.name() == settings.theme).cloned();
    let theme = selected.unwrap_or_else(|| load_theme(&settings.theme));
    let mut contracts = Contracts::default();
    for text in &texts.contracts {
        for ContractError { line, column, message, hint } in contracts.add(text.name(), text.text) {
            let hint = (!hint.is_empty()).then_some(hint);
            add(vec![ConfigWarning { file: text.file.to_owned(), line, column, message, hint }]);
        }
    }
    if let Some(last) = warnings.get_mut(WARNINGS - 1) {
        last.message.push_str(" (any further warnings are not listed)");
    }
    (Config { settings, keymap, theme, keymaps, themes, contracts }, warnings)
}

impl Default for Config {
    fn default() -> Self {
        load(&ConfigTexts::default()).0
    }
}

impl Config {
    /// Returns the built-in keymaps and the user's keymaps.
    pub fn keymaps(&self) -> Vec<Keymap> {
        if self.keymaps.is_empty() {
            return Keymap::names(&[]).into_iter().map(|name| Keymap::load(name, &[]).0).collect();
        }
        self.keymaps.clone()
    }

    /// Returns the configuration with all themes reduced to the colours a terminal can show.
    #[must_use]
    pub fn for_depth(self, depth: ColorDepth) -> Self {
        Self {
            theme: self.theme.for_depth(depth),
            themes: self.themes.iter().map(|theme| theme.for_depth(depth)).collect(),
            ..self
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_template_explains_every_key_and_each_of_its_lines_is_valid() {
        let parse = |text: &str| {
            let texts = ConfigTexts { settings: Some(SourceText::new("c", text)), ..ConfigTexts::default() };
            let (config, warnings) = load(&texts);
            (config.settings, warnings)
        };
        assert_eq!(parse(CONFIG_TEMPLATE), (Settings::default(), vec![]));
        let is_value = |line: &str| line.starts_with(|one: char| one.is_ascii_lowercase() || one == '[' || one == '"');
        let set =
            CONFIG_TEMPLATE.lines().map(|line| line.strip_prefix('#').filter(|rest| is_value(rest)).unwrap_or(line));
        // A cluster cannot have both a host and a context.
        let set: Vec<&str> = set.filter(|line| !line.starts_with("host")).collect();
        let (settings, warnings) = parse(&set.join("\n"));
        assert_eq!(warnings, []);
        assert_eq!(settings.clusters.len(), 1);
        let named = |key: &&str| !set.iter().any(|line| line.trim_matches(['[', ']']).starts_with(key));
        assert_eq!(pinnace_core::settings::KEYS.iter().copied().find(|key| named(key)), None);
    }

    #[test]
    fn without_a_users_texts_there_is_nothing_to_warn_of() {
        let (config, warnings) = load(&ConfigTexts::default());
        assert_eq!(warnings, []);
        assert_eq!((config.theme.name(), config.keymap.name()), ("terminal", "default"));
        assert_eq!((config.themes.len(), config.keymaps().len()), (6, 3));
        assert!(Keymap::names(&[]).into_iter().all(|name| Keymap::load(name, &[]).1.is_empty()));
    }

    #[test]
    fn no_file_takes_the_keys_or_the_colours_away() {
        let names: Vec<_> = (0..40).map(|at| format!("themes/t{at}.toml")).collect();
        let chain: Vec<_> = (1..=40).map(|at| format!("inherits = 't{at}'\n")).collect();
        let themes = names.iter().zip(&chain).map(|(file, text)| SourceText::new(file, text)).collect();
        let junk = "\u{1b}[2J = [[[\n'\u{9b}' = 'quit'\nx y z\n".repeat(1000);
        let deep = format!("[fleet]\nx = {}{}\n", "[".repeat(5000), "]".repeat(5000));
        let texts = ConfigTexts {
            settings: Some(SourceText::new("config.toml", "theme = 't0'\nkeymap = 'junk'\n")),
            keymaps: vec![SourceText::new("keymaps/junk.toml", &junk), SourceText::new("keymaps/deep.toml", &deep)],
            themes,
            contracts: Vec::new(),
        };
        let (config, warnings) = load(&texts);
        assert_eq!(warnings.len(), WARNINGS);
        let (night, _) = Theme::load("night", &[]);
        assert_eq!(config.theme.style(StyleRole::Failing), night.style(StyleRole::Failing));
        let pressed: KeySequence = "R".parse().unwrap();
        for keymap in &config.keymaps {
            assert_eq!(keymap.lookup(KeyContext::Fleet, pressed.as_slice()), KeyMatch::Run(Action::Rollback));
        }
    }

    #[test]
    fn everything_a_user_wrote_is_used_and_complained_of_once() {
        let texts = ConfigTexts {
            settings: Some(SourceText::new("config.toml", "theme = 'mine'\nkeymap = 'emacs'\n")),
            keymaps: vec![SourceText::new("keymaps/default.toml", "[fleet]\nx = 'fly'\nz = 'none'\nX = 'logs'\n")],
            themes: vec![
                SourceText::new("themes/mine.toml", "inherits = 'base'\n"),
                SourceText::new("themes/base.toml", "[roles]\nfailng = 1\ndim = 8\n"),
            ],
            contracts: vec![SourceText::new("contracts/api.toml", "size = '1 MB'\nsixe = 2\n")],
        };
        let (config, warnings) = load(&texts);
        let messages: Vec<_> = warnings.iter().map(|warning| warning.message.as_str()).collect();
        assert_eq!(
            messages,
            [
                "unknown action `fly`",
                "`z` is not bound in [fleet]",
                "unknown role `failng`",
                "`sixe` is not a known key"
            ]
        );
        assert_eq!((warnings[3].file.as_str(), warnings[3].line), ("contracts/api.toml", 2));
        assert!(config.contracts.get("api").is_err() && config.contracts.get("service").is_ok());
        let pressed: KeySequence = "X".parse().unwrap();
        let found = config.keymap.lookup(KeyContext::Fleet, pressed.as_slice());
        assert_eq!(found, KeyMatch::Run(Action::Logs), "emacs stands on the user's default");
        assert_eq!(config.theme.style(StyleRole::Dim).fg, Some(ratatui::style::Color::Indexed(8)));
        let plain = config.for_depth(ColorDepth::None);
        assert_eq!(plain.theme.style(StyleRole::Dim).fg, None);
    }
}
