//! Finds and reads the user's configuration file, keymaps, themes and contracts.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use super::clusters::known_names;
use crate::cli::args::CommonArgs;
use crate::cli::{Failure, usage};
use pinnace_core::image::contract::Contracts;
use pinnace_core::settings::{ConfigWarning, Settings, SourceText};
use pinnace_engine::text_files::{InputFileKind, is_standard_stream, read_text};
use pinnace_tui::config::{Config, ConfigTexts, load};

/// The maximum number of files that are read from each of the keymap, theme and contract folders.
const MOST: usize = 100;

/// The part of the user's configuration that commands need. Keymaps and themes contribute only their warnings.
#[derive(Clone)]
pub struct Configuration {
    pub settings: Settings,
    pub contracts: Contracts,
    pub warnings: Vec<ConfigWarning>,
}

impl From<(Config, Vec<ConfigWarning>)> for Configuration {
    fn from((config, warnings): (Config, Vec<ConfigWarning>)) -> Self {
        Self { settings: config.settings, contracts: config.contracts, warnings }
    }
}

pub fn config_folder() -> Option<PathBuf> {
    directories::ProjectDirs::from("", "", "pinnace").map(|folders| folders.config_dir().to_owned())
}

/// Returns the path from `--config`, or else the default path of the configuration file. The file may not exist.
pub fn config_file(common: &CommonArgs) -> Option<PathBuf> {
    common.config.clone().or_else(|| config_folder().map(|folder| folder.join("config.toml")))
}

/// Reads the user's configuration, and up to 100 keymaps, themes and contracts each. An unreadable file becomes a
/// warning.
///
/// # Errors
/// If the `--config` file does not exist.
pub fn settings(common: &CommonArgs) -> Result<(Config, Vec<ConfigWarning>), Failure> {
    require_named_file(common)?;
    let (config, mut warnings) = read(config_file(common).as_deref(), config_folder().as_deref());
    if !config.settings.guards.is_empty() {
        warnings.extend(config.settings.unmatched_guards(&known_names(common, &config.settings)));
    }
    Ok((config, warnings))
}

/// Reads only the `--config` file and the keymaps, themes and contracts next to it. The user's default configuration is
/// ignored.
pub fn named_settings(common: &CommonArgs) -> Result<(Config, Vec<ConfigWarning>), Failure> {
    require_named_file(common)?;
    let file = common.config.as_deref();
    Ok(read(file, file.and_then(Path::parent)))
}

/// Fails if the `--config` file does not exist. Falling back to the defaults would drop the guards in that file.
fn require_named_file(common: &CommonArgs) -> Result<(), Failure> {
    match &common.config {
        Some(file) if is_standard_stream(file) => Err(usage(
            "cannot read the configuration from standard input, because pinnace reads it more than once",
            "specify a file",
        )),
        Some(file) if matches!(file.try_exists(), Ok(false)) => Err(usage(
            format!("the configuration file {} does not exist", file.display()),
            "check the path after `--config`, or create the file with `pinnace config init --config FILE`",
        )),
        _ => Ok(()),
    }
}

fn read(main: Option<&Path>, folder: Option<&Path>) -> (Config, Vec<ConfigWarning>) {
    let mut unread = Vec::new();
    let main = main.and_then(|path| text(path, &mut unread));
    let main_unread = unread.first().cloned();
    let mut all = |kind: &str| -> Vec<(String, String)> {
        let Some(folder) = folder.map(|folder| folder.join(kind)) else { return Vec::new() };
        let files = std::fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path());
        let is_toml = |path: &PathBuf| path.extension().is_some_and(|end| end == "toml") && path.is_file();
        let mut files: Vec<PathBuf> = files.filter(is_toml).collect();
        files.sort();
        if let Some(first) = files.get(MOST) {
            let message = format!("only {MOST} {kind} are read, so this file and those after it are ignored");
            let hint = Some("remove the files that you do not use".to_owned());
            unread.push(ConfigWarning { file: first.display().to_string(), line: 1, column: 1, message, hint });
        }
        files.truncate(MOST);
        files.iter().filter_map(|path| text(path, &mut unread)).collect()
    };
    let (keymaps, themes, contracts) = (all("keymaps"), all("themes"), all("contracts"));
    let texts = ConfigTexts {
        settings: main.as_ref().map(|(file, text)| SourceText::new(file, text)),
        keymaps: keymaps.iter().map(|(file, text)| SourceText::new(file, text)).collect(),
        themes: themes.iter().map(|(file, text)| SourceText::new(file, text)).collect(),
        contracts: contracts.iter().map(|(file, text)| SourceText::new(file, text)).collect(),
    };
    let (mut config, warnings) = load(&texts);
    if let Some(mistake) = main_unread {
        config.settings.lock(mistake);
    }
    unread.extend(warnings);
    (config, unread)
}

/// Returns the path and the content of a file. If the file exists but cannot be read, adds a warning to `unread`.
fn text(path: &Path, unread: &mut Vec<ConfigWarning>) -> Option<(String, String)> {
    let file = path.display().to_string();
    match read_text(path, InputFileKind::Configuration) {
        Ok(text) => return Some((file, text)),
        Err(_) if is_absent(path) => {}
        Err(error) => {
            let message = format!("cannot read the file: {error}");
            let hint = Some("fix or remove the file".to_owned());
            unread.push(ConfigWarning { file, line: 1, column: 1, message, hint });
        }
    }
    None
}

/// True if the file definitely does not exist. A file behind a broken link or in an unreadable folder does not count as
/// absent, because it may contain guards.
fn is_absent(path: &Path) -> bool {
    let is_missing = |error: std::io::Error| matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory);
    path.symlink_metadata().is_err_and(is_missing) && !path.ancestors().any(|part| part.is_symlink() && !part.exists())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_that_cannot_be_read_is_told_and_the_others_count() {
        let home = tempfile::tempdir().unwrap();
        let themes = home.path().join("themes");
        std::fs::create_dir(&themes).unwrap();
        let main = home.path().join("config.toml");
        std::fs::write(&main, "theme = 'mine'\n").unwrap();
        std::fs::write(themes.join("mine.toml"), "inherits = 'night'\n").unwrap();
        // A sparse file of 50 MB, which takes no disk space.
        std::fs::File::create(themes.join("huge.toml")).unwrap().set_len(50_000_000).unwrap();
        let (config, warnings) = read(Some(&main), Some(home.path()));
        assert_eq!(config.theme.name(), "mine");
        let texts: Vec<_> = warnings.iter().map(|warning| (&*warning.file, &*warning.message)).collect();
        let huge = themes.join("huge.toml").display().to_string();
        assert_eq!(texts, [(&*huge, "cannot read the file: the file is larger than 1 MB")]);
        assert!(!config.settings.read_only);
        std::fs::File::create(&main).unwrap().set_len(50_000_000).unwrap();
        assert!(read(Some(&main), None).0.settings.read_only, "it may have said so");
        assert!(!read(Some(&home.path().join("none.toml")), None).0.settings.read_only);
    }

    #[test]
    fn a_broken_link_to_the_file_or_its_folder_locks() {
        let home = tempfile::tempdir().unwrap();
        let link = home.path().join("link");
        std::os::unix::fs::symlink(home.path().join("unmounted"), &link).unwrap();
        for file in [link.join("config.toml"), link] {
            let settings = read(Some(&file), None).0.settings;
            assert!(settings.read_only && settings.locked_by.is_some(), "{}", file.display());
        }
    }
}
