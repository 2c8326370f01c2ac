//! `pinnace config` and `pinnace keys`: the user's configuration.

use std::io::Write as _;

use serde::Serialize;

use crate::cli::args::{CommonArgs, ConfigVerb, KeysArgs};
use crate::cli::connect::clusters::ClusterEndpoint;
use crate::cli::connect::config_files::{config_file, config_folder, settings};
use crate::cli::connect::session::{CliContext, state_folder, versions};
use crate::cli::{Exit, Failure, usage};
use pinnace_core::sanitize::clean;
use pinnace_core::settings::ClusterSettings;
use pinnace_engine::version_manifest::CacheFolder;
use pinnace_tui::config::{Action, CONFIG_TEMPLATE, Keymap};

/// Runs a subcommand of `config`.
pub fn run(stage: &CliContext, verb: ConfigVerb) -> Result<Exit, Failure> {
    match verb {
        ConfigVerb::Init => init(stage),
        ConfigVerb::Check => check(stage),
        ConfigVerb::Path => path(stage),
    }
}

fn no_home() -> Failure {
    usage("no configuration folder is known: HOME is not set", "set HOME, or name a file with `--config`")
}

fn init(stage: &CliContext) -> Result<Exit, Failure> {
    let file = config_file(&stage.common).ok_or_else(no_home)?;
    let shown = file.display();
    if stage.common.read_only {
        return Err(usage("`--read-only` writes no files", "leave it out"));
    }
    let cannot = |error: std::io::Error| {
        if error.kind() == std::io::ErrorKind::AlreadyExists {
            return usage(format!("{shown} exists already, and was not changed"), "edit it, or move it away first");
        }
        usage(format!("cannot write {shown}: {error}"), "name another file with `--config`")
    };
    if let Some(folder) = file.parent() {
        std::fs::create_dir_all(folder).map_err(cannot)?;
    }
    let mut made = std::fs::File::create_new(&file).map_err(cannot)?;
    made.write_all(CONFIG_TEMPLATE.as_bytes()).map_err(cannot)?;
    stage.out.line(&format!("wrote {shown}: every key is explained, and none is set"));
    Ok(Exit::Done)
}

fn check(stage: &CliContext) -> Result<Exit, Failure> {
    let (config, warnings) = settings(&stage.common)?;
    for warning in &warnings {
        stage.out.line(&warning.to_string());
    }
    let endpoint = |one: &ClusterSettings| Some((clean(&one.name), ClusterEndpoint::configured(one).err()?));
    let unusable: Vec<_> = config.settings.clusters.iter().filter_map(endpoint).collect();
    for (name, fault) in &unusable {
        stage.out.line(&format!("cluster {name} cannot be used: {fault}"));
        stage.out.line(&format!("  hint: {}", fault.hint()));
    }
    let file = config_file(&stage.common).ok_or_else(no_home)?;
    let manifest = versions(&config.settings.manifest, Some(&file), CacheFolder::default()).check_file().err();
    if let Some(why) = &manifest {
        stage.out.line(&format!("the version manifest cannot be used: {why}"));
        stage.out.line(
            "  hint: correct `file` under `[manifest]`; a relative path starts at the configuration file's folder",
        );
    }
    let from = if file.exists() { file.display().to_string() } else { "the defaults: no configuration file".into() };
    let (theme, keymap) = (config.theme.name(), config.keymap.name());
    stage.out.line(&format!("theme {theme}, keymap {keymap}, {} clusters ({from})", config.settings.clusters.len()));
    let mistakes = warnings.len() + unusable.len() + usize::from(manifest.is_some());
    stage.out.line(&match (mistakes, &config.settings.locked_by) {
        (0, _) => "no mistakes".to_owned(),
        (count, Some(first)) => format!("{count} to correct; pinnace is read-only because of line {}", first.line),
        (count, None) => format!("{count} to correct; the other lines apply"),
    });
    Ok(if mistakes == 0 { Exit::Done } else { Exit::Trouble })
}

fn path(stage: &CliContext) -> Result<Exit, Failure> {
    let file = config_file(&stage.common).ok_or_else(no_home)?;
    let folder = config_folder().ok_or_else(no_home)?;
    let exists = |path: &std::path::Path| if path.exists() { "" } else { "does not exist" }.to_owned();
    let mut rows = vec![vec!["configuration".to_owned(), file.display().to_string(), exists(&file)]];
    rows.extend(["keymaps", "themes", "contracts"].map(|kind| {
        let folder = folder.join(kind);
        vec![kind.to_owned(), folder.display().to_string(), exists(&folder)]
    }));
    if let Some(state) = state_folder() {
        rows.push(vec!["written by pinnace".to_owned(), state.display().to_string(), exists(&state)]);
    }
    stage.out.table(&rows);
    Ok(Exit::Done)
}

/// A row of `keys --json`.
#[derive(Serialize)]
struct KeyOutput {
    action: &'static str,
    keys: Vec<String>,
    contexts: Vec<&'static str>,
    help: &'static str,
}

/// Prints the keys of a keymap.
pub fn keys(stage: &CliContext, args: &KeysArgs) -> Result<Exit, Failure> {
    let keymap = keymap(&stage.common, args.keymap.as_deref())?;
    let table = keymap.table().into_iter().map(|row| KeyOutput {
        action: Action::name(row.action),
        keys: row.keys,
        contexts: row.contexts.iter().map(|context| context.name()).collect(),
        help: row.action.help(),
    });
    if args.json {
        stage.out.json(&table.collect::<Vec<_>>());
        return Ok(Exit::Done);
    }
    let mut rows = vec![["KEYS", "ACTION", "WHERE", "WHAT"].map(str::to_owned).to_vec()];
    rows.extend(
        table.map(|row| vec![row.keys.join(" "), row.action.to_owned(), row.contexts.join(", "), row.help.to_owned()]),
    );
    stage.out.table(&rows);
    Ok(Exit::Done)
}

fn keymap(common: &CommonArgs, name: Option<&str>) -> Result<Keymap, Failure> {
    let (config, _) = settings(common)?;
    let Some(name) = name else { return Ok(config.keymap) };
    let keymaps = config.keymaps();
    let names: Vec<String> = keymaps.iter().map(|keymap| keymap.name().to_owned()).collect();
    let found = keymaps.into_iter().find(|keymap| keymap.name() == name);
    found.ok_or_else(|| usage(format!("unknown keymap `{name}`"), format!("choose one of: {}", names.join(", "))))
}
