//! `pinnace config` and `pinnace keys`: the user's configuration.

use std::io::Write as _;

use pinnace_core::settings::ClusterSettings;
use pinnace_core::text::name_list::counted;
use pinnace_core::text::sanitize::clean;
use pinnace_core::wire::v1::{ConfigCheckOutput, ConfigInitOutput, ConfigMistake, ConfigPathsOutput};
use pinnace_engine::version_manifest::CacheFolder;
use pinnace_pages::{Doc, Fit, Table, Text, Tone};
use pinnace_tui::config::{Action, CONFIG_TEMPLATE};
use schemars::JsonSchema;
use serde::Serialize;

use crate::cli::connect::clusters::ClusterEndpoint;
use crate::cli::connect::config_files::{config_file, config_folder, settings};
use crate::cli::connect::session::{CliContext, state_folder, versions};
use crate::cli::{Exit, Failure, usage};

fn no_home() -> Failure {
    usage("cannot find the configuration folder: HOME is not set", "set HOME, or specify a file with `--config`")
}

pub fn init(cli: &CliContext) -> Result<Exit, Failure> {
    let file = config_file(&cli.common).ok_or_else(no_home)?;
    let shown = file.display();
    if cli.common.read_only {
        return Err(usage("cannot write the configuration file with `--read-only`", "remove `--read-only`"));
    }
    let cannot = |error: std::io::Error| {
        if error.kind() == std::io::ErrorKind::AlreadyExists {
            return usage(
                format!("{shown} already exists, and was not changed"),
                "edit the existing file, or move it away first",
            );
        }
        usage(format!("cannot write {shown}: {error}"), "choose another file with `--config`")
    };
    if let Some(folder) = file.parent() {
        std::fs::create_dir_all(folder).map_err(cannot)?;
    }
    let mut made = std::fs::File::create_new(&file).map_err(cannot)?;
    made.write_all(CONFIG_TEMPLATE.as_bytes()).map_err(cannot)?;
    if cli.out.is_json {
        cli.out.json(&ConfigInitOutput { configuration: shown.to_string() });
    } else {
        cli.out.success(&format!("wrote {shown}: all settings are explained and commented out"));
    }
    Ok(Exit::Done)
}

pub fn check(cli: &CliContext) -> Result<Exit, Failure> {
    let (config, warnings) = settings(&cli.common)?;
    let file = config_file(&cli.common).ok_or_else(no_home)?;
    let endpoint = |cluster: &ClusterSettings| {
        let fault = ClusterEndpoint::configured(cluster).err()?;
        Some((format!("cluster {} cannot be used: {fault}", clean(&cluster.name)), fault.hint()))
    };
    let mut unusable: Vec<(String, String)> = config.settings.clusters.iter().filter_map(endpoint).collect();
    if let Err(why) = versions(&config.settings.manifest, Some(&file), CacheFolder::default()).check_file() {
        let hint = "correct `file` under `[manifest]`; relative paths start from the configuration file's folder";
        unusable.push((format!("the version manifest cannot be used: {why}"), hint.to_owned()));
    }
    for why in config.settings.trust.iter().filter_map(pinnace_engine::signatures::why_unusable) {
        let hint =
            "correct `key` or `root` under `[[trust]]`; relative paths start from the configuration file's folder";
        unusable.push((clean(&format!("a trust rule cannot be used: {why}")), hint.to_owned()));
    }
    let mistakes = warnings.len() + unusable.len();
    let exit = if mistakes == 0 { Exit::Done } else { Exit::Trouble };
    if cli.out.is_json {
        let others = unusable.iter().map(|(message, hint)| ConfigMistake::Unusable { message, hint });
        let all: Vec<_> = warnings.iter().map(ConfigMistake::InFile).chain(others).collect();
        let (file, read_only) =
            (file.exists().then(|| file.display().to_string()), config.settings.locked_by.is_some());
        cli.out.json(&ConfigCheckOutput { configuration: file, mistakes: all, read_only });
        return Ok(exit);
    }
    for warning in &warnings {
        cli.out.line(&warning.to_string());
    }
    let mut document = Doc::default();
    for (message, hint) in &unusable {
        document.error(message);
        document.hint(2, hint);
    }
    let from =
        if file.exists() { file.display().to_string() } else { "defaults: there is no configuration file".into() };
    let (theme, keymap) = (config.theme.name(), config.keymap.name());
    let clusters = counted(config.settings.clusters.len(), "cluster");
    document.say(&format!("theme {theme}, keymap {keymap}, {clusters} ({from})"));
    document.paragraph(
        "",
        match (mistakes, &config.settings.locked_by) {
            (0, _) => Tone::Good.of("no errors"),
            (count, Some(first)) => Tone::Bad.of(format!(
                "{} to fix; pinnace is read-only because of line {}",
                counted(count, "error"),
                first.line
            )),
            (count, None) => {
                Tone::Bad.of(format!("{} to fix; the other settings still apply", counted(count, "error")))
            }
        },
    );
    cli.out.print(&document);
    Ok(exit)
}

pub fn path(cli: &CliContext) -> Result<Exit, Failure> {
    let file = config_file(&cli.common).ok_or_else(no_home)?;
    let folder = config_folder().ok_or_else(no_home)?;
    if cli.out.is_json {
        let [keymaps, themes, contracts] =
            ["keymaps", "themes", "contracts"].map(|kind| folder.join(kind).display().to_string());
        let (file, state) = (file.display().to_string(), state_folder().map(|state| state.display().to_string()));
        cli.out.json(&ConfigPathsOutput { configuration: file, keymaps, themes, contracts, state });
        return Ok(Exit::Done);
    }
    let exists = |path: &std::path::Path| if path.exists() { "" } else { "does not exist" }.to_owned();
    let mut rows = vec![vec!["configuration".to_owned(), file.display().to_string(), exists(&file)]];
    rows.extend(["keymaps", "themes", "contracts"].map(|kind| {
        let folder = folder.join(kind);
        vec![kind.to_owned(), folder.display().to_string(), exists(&folder)]
    }));
    if let Some(state) = state_folder() {
        rows.push(vec!["written by pinnace".to_owned(), state.display().to_string(), exists(&state)]);
    }
    cli.out.table(&rows);
    Ok(Exit::Done)
}

/// One entry in the output of `pinnace keys --json`.
#[derive(Serialize, JsonSchema)]
pub(in crate::cli) struct KeyOutput {
    action: &'static str,
    keys: Vec<String>,
    contexts: Vec<&'static str>,
    help: &'static str,
}

/// Prints the key bindings of the named keymap, or of the configured keymap if `name` is `None`.
pub fn keys(cli: &CliContext, name: Option<&str>) -> Result<Exit, Failure> {
    let (config, warnings) = settings(&cli.common)?;
    cli.warn_of_mistakes(&(config.clone(), warnings).into());
    let keymap = if let Some(name) = name {
        let keymaps = config.keymaps();
        let names: Vec<String> = keymaps.iter().map(|keymap| keymap.name().to_owned()).collect();
        let found = keymaps.into_iter().find(|keymap| keymap.name() == name);
        found
            .ok_or_else(|| usage(format!("unknown keymap `{name}`"), format!("choose one of: {}", names.join(", "))))?
    } else {
        config.keymap
    };
    let table = keymap.table().into_iter().map(|row| KeyOutput {
        action: Action::name(row.action),
        keys: row.keys,
        contexts: row.contexts.iter().map(|context| context.name()).collect(),
        help: row.action.help(),
    });
    if cli.out.is_json {
        cli.out.json(&table.collect::<Vec<_>>());
        return Ok(Exit::Done);
    }
    let mut list = Table::new(0, &[("KEYS", Fit::Name), ("ACTION", Fit::Whole), ("WHAT", Fit::Wrap)]);
    for row in table {
        let contexts = Tone::Quiet.of(format!(" ({})", row.contexts.join(", ")));
        list.row([Tone::Command.of(row.keys.join(" ")), row.action.into(), Text::from(row.help) + contexts]);
    }
    cli.out.print_table(list);
    Ok(Exit::Done)
}
