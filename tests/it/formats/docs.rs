//! Documents that are generated from the code. `UPDATE=1 cargo test --test it formats` rewrites them.

use std::fmt::Write as _;

use pinnace_core::finding::{Code, Finding};
use pinnace_core::pinning::export::{FixFormat, PermanentFix};
use pinnace_core::wire::v1;
use pinnace_tui::action::{Action, KeyContext};
use pinnace_tui::config::Keymap;

use crate::sources::{project_files, read, root};

/// Returns a Markdown table of keys for each keymap section, and another table for the keys that several sections
/// share.
fn keys() -> String {
    const HEAD: &str = "| keys | action | what it does |\n|---|---|---|\n";
    let (keymap, warnings) = Keymap::load("default", &[]);
    assert_eq!(warnings, []);
    let rows = keymap.table();
    let (shared, own): (Vec<_>, Vec<_>) = rows.iter().partition(|row| row.contexts.len() > 1);
    let line = |keys: &[String], action: Action| {
        format!("| `{}` | {} | {} |\n", keys.join("` `"), action.name(), action.help())
    };
    let mut text = String::new();
    for context in KeyContext::ALL {
        let _ = writeln!(text, "## `{}`\n\n{}\n", context.name(), context.help());
        let table: String =
            own.iter().filter(|row| row.contexts.contains(context)).map(|row| line(&row.keys, row.action)).collect();
        if !table.is_empty() {
            let _ = writeln!(text, "{HEAD}{table}");
        }
        let mut others = Vec::new();
        for row in shared.iter().filter(|row| row.contexts.contains(context)) {
            others.push(format!("`{}` {}", row.keys[0], row.action.name()));
        }
        if !others.is_empty() {
            let _ = writeln!(text, "[Shared keys](#shared-keys): {}.\n", others.join(", "));
        }
    }
    let table: String = shared.iter().map(|row| line(&row.keys, row.action)).collect();
    format!("{text}## Shared keys\n\n{HEAD}{table}\n")
}

/// Checks that the block between a document's `name` markers equals `made`. With `UPDATE=1`, rewrites the block
/// instead.
pub fn block(file: &str, name: &str, made: &str) {
    let text = read(file).unwrap();
    let (open, close) = (format!("<!-- {name} -->\n"), format!("<!-- /{name} -->"));
    let start = text.find(&open).unwrap_or_else(|| panic!("{file} has no {open}")) + open.len();
    let end = start + text[start..].find(&close).unwrap_or_else(|| panic!("{file} has no {close}"));
    if text[start..end] == *made {
        return;
    }
    assert!(
        std::env::var_os("UPDATE").is_some(),
        "{file}: the block `{name}` is old; run UPDATE=1 cargo test --test it formats"
    );
    std::fs::write(root().join(file), format!("{}{made}{}", &text[..start], &text[end..])).unwrap();
}

#[test]
fn the_key_reference_lists_every_key() {
    block("docs/reference/keys.md", "keys", &keys());
}

/// Generates the reference page for findings.
fn findings() -> String {
    let mut text = String::new();
    for code in Code::ALL {
        let _ = writeln!(text, "## `{}`\n\n{}\n", code.name(), code.meaning());
        let _ = writeln!(text, "- severity: {}\n- remedy: {}\n", code.weight(), code.remedy());
    }
    text.truncate(text.trim_end().len());
    text + "\n"
}

#[test]
fn the_reference_tells_every_finding() {
    block("docs/reference/findings.md", "findings", &findings());
}

/// Returns the JSON block after an example's marker.
fn example<'t>(text: &'t str, name: &str) -> &'t str {
    let marker = format!("<!-- example: {name} -->\n```json\n");
    let start =
        text.find(&marker).unwrap_or_else(|| panic!("docs/reference/json.md has no example `{name}`")) + marker.len();
    text[start..].split_once("```").unwrap().0
}

/// Checks that an example survives deserializing and serializing with no field lost, added or renamed.
fn holds<T: serde::Serialize + serde::de::DeserializeOwned>(text: &str, name: &str) {
    let shown: serde_json::Value = serde_json::from_str(example(text, name)).unwrap();
    let read: T = serde_json::from_value(shown.clone()).unwrap_or_else(|error| panic!("{name}: {error}"));
    assert_eq!(serde_json::to_value(read).unwrap(), shown, "{name}");
}

#[test]
fn the_json_shown_is_the_json_printed() {
    let text = read("docs/reference/json.md").unwrap();
    holds::<v1::StatusOutput>(&text, "status");
    holds::<v1::WhyOutput>(&text, "why");
    holds::<v1::WhyOutput>(&text, "why-node");
    holds::<v1::WhereOutput>(&text, "where");
    holds::<v1::SeveralClustersOutput>(&text, "clusters");
    holds::<v1::LogLineOutput>(&text, "logs");
    holds::<v1::Plan>(&text, "plan");
    holds::<v1::HistoryOutput>(&text, "history");
    holds::<v1::TimelineEvent>(&text, "event");
    holds::<v1::ExternalDeployReport>(&text, "record");
    holds::<v1::JournalFaultReport>(&text, "journal");
    holds::<v1::ImageInspectOutput>(&text, "inspect");
    let plan: v1::Plan = serde_json::from_str(example(&text, "plan")).unwrap();
    assert!(plan.steps.iter().all(|unit| unit.extra.is_empty()));
    let check: serde_json::Value = serde_json::from_str(example(&text, "check")).unwrap();
    let findings: Vec<Finding> = serde_json::from_value(check["findings"].clone()).unwrap();
    assert_eq!(serde_json::to_value(&findings).unwrap(), check["findings"]);
    for finding in plan.findings.iter().chain(&findings) {
        assert!(Code::ALL.iter().any(|code| finding.is(*code)), "{}", finding.code);
    }
    serde_json::from_str::<serde_json::Value>(example(&text, "pins")).unwrap();
    let mut shown: serde_json::Value = serde_json::from_str(example(&text, "permanent")).unwrap();
    shown.as_object_mut().unwrap().remove("group");
    let fix =
        PermanentFix { form: FixFormat::StackFile, holds: vec!["api".into()], text: String::new(), notes: Vec::new() };
    let mut printed = serde_json::to_value(&fix).unwrap();
    printed["text"] = shown["text"].clone();
    assert_eq!(printed, shown);
}

#[test]
fn the_contract_shown_is_one() {
    let text = read("docs/reference/contracts.md").unwrap();
    let shown = text.split_once("```toml\n").unwrap().1.split_once("```").unwrap().0;
    let contract = pinnace_core::image::contract::read("shown", shown).unwrap();
    assert!(contract.wants_files() && contract.immutable && contract.most == Some(10_000_000));
}

#[test]
fn the_scenarios_shown_can_be_read_and_the_first_one_runs() {
    let text = read("docs/reference/scenarios.md").unwrap();
    let shown = text.split("```toml\n").skip(1).map(|block| block.split_once("```").unwrap().0);
    let scenarios: Vec<_> = shown.map(|block| swarm_sim::Scenario::read(block).unwrap()).collect();
    let (world, faults) = scenarios[0].world(1_800_000_000_000_000_000).unwrap();
    assert!(world.find_service("shop_web").is_ok() && faults.len() == 1);
}

#[test]
fn the_reference_has_every_key_of_a_scenario() {
    let text = read("docs/reference/scenarios.md").unwrap();
    let tables = ["node", "registry", "image", "tag", "gone", "engine_sees", "document", "service", "change"];
    let others = ["aaa = 1", "engine.aaa = 1", "control_plane.aaa = 1", "[[fault]]\nkind = 'aaa'"].map(str::to_owned);
    for wrong in tables.map(|table| format!("[[{table}]]\naaa = 1")).into_iter().chain(others) {
        // The error for an unknown key lists the known ones.
        let error = swarm_sim::Scenario::read(&wrong).unwrap_err();
        let (_, known) = error.split_once("expected").unwrap_or_else(|| panic!("{error}"));
        for key in known.split('`').skip(1).step_by(2) {
            assert!(text.contains(&format!("`{key}`")) || text.contains(&format!("[{key}]")), "{key}, of {wrong}");
        }
    }
}

#[test]
fn the_architecture_names_existing_files() {
    // Documents shorten `crates/core/src/plan/goal.rs` to `core/plan/goal.rs`, and `src/cli/args.rs` to `cli/args.rs`.
    let short = |file: String| match file.strip_prefix("crates/").and_then(|rest| rest.split_once("/src/")) {
        Some((name, inner)) if !name.contains('/') => format!("/{name}/{inner}"),
        _ => format!("/{file}"),
    };
    let files: Vec<String> = project_files().into_iter().map(short).collect();
    let text = read("ARCHITECTURE.md").unwrap();
    let named = text
        .split('`')
        .skip(1)
        .step_by(2)
        .filter(|name| name.strip_suffix(".rs").is_some() && !name.contains(['{', ' ', '*']));
    let missing: Vec<&str> =
        named.filter(|name| !files.iter().any(|file| file.ends_with(&format!("/{name}")))).collect();
    assert_eq!(missing, [""; 0], "ARCHITECTURE.md names files that do not exist");
}
