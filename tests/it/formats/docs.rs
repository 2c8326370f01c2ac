//! Documents that are generated from the code. `UPDATE=1 cargo test --test it formats` rewrites them.

use std::fmt::Write as _;

use pinnace_core::finding::Code;
use pinnace_tui::action::{Action, KeyContext};
use pinnace_tui::config::Keymap;

use crate::sources::{project_files, read, root};

fn first_sentence(text: &str) -> String {
    text.split_inclusive(". ").next().unwrap().trim_end().replace('|', "\\|")
}

/// Returns a Markdown table of keys for each keymap section, and another table for the keys that several sections
/// share.
fn keys() -> String {
    let (keymap, warnings) = Keymap::load("default", &[]);
    assert_eq!(warnings, []);
    let rows = keymap.table();
    let (shared, own): (Vec<_>, Vec<_>) = rows.iter().partition(|row| row.contexts.len() > 1);
    let line = |keys: &[String], action: Action| {
        format!("| `{}` | {} | {} |", keys.join("` `"), action.name(), first_sentence(action.help()))
    };
    let mut text = String::new();
    for context in KeyContext::ALL {
        let _ = writeln!(text, "## `{}`\n\n{}\n", context.name(), context.help());
        let table: Vec<String> =
            own.iter().filter(|row| row.contexts.contains(context)).map(|row| line(&row.keys, row.action)).collect();
        if !table.is_empty() {
            let _ = writeln!(text, "| keys | action | what it does |\n|---|---|---|\n{}\n", table.join("\n"));
        }
    }
    text += "## Shared keys\n\n| keys | action | what it does | screens |\n|---|---|---|---|\n";
    for row in shared {
        let screens: Vec<_> = row.contexts.iter().map(|context| context.name()).collect();
        let _ = writeln!(text, "{} {} |", line(&row.keys, row.action), screens.join(", "));
    }
    text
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

/// Generates the table of findings, with the usual severity and the first sentence of each meaning.
fn findings() -> String {
    let mut text = "| code | usual severity | meaning |\n|---|---|---|\n".to_owned();
    let mut codes = Code::ALL.to_vec();
    codes.sort_by_key(|code| code.name());
    for code in codes {
        let severity = code.weight().split([' ', ';', ',']).next().unwrap();
        assert!(["error", "warning", "info"].contains(&severity), "{code}: {}", code.weight());
        let meaning = first_sentence(code.meaning());
        let _ = writeln!(text, "| `{code}` | {severity} | {meaning} |");
    }
    text
}

#[test]
fn the_reference_tells_every_finding() {
    block("docs/reference/findings.md", "findings", &findings());
}

#[test]
fn the_contract_shown_is_one() {
    let text = read("docs/settings.md").unwrap();
    let shown =
        text.split_once("## Contracts").unwrap().1.split_once("```toml\n").unwrap().1.split_once("```").unwrap().0;
    let contract = pinnace_core::image::contract::read("shown", shown).unwrap();
    assert!(contract.wants_files() && contract.immutable && contract.most == Some(10_000_000));
}

#[test]
fn the_scenarios_shown_can_be_read_and_the_first_one_runs() {
    let text = read("docs/development/scenarios.md").unwrap();
    let shown = text.split("```toml\n").skip(1).map(|block| block.split_once("```").unwrap().0);
    let scenarios: Vec<_> = shown.map(|block| swarm_sim::Scenario::read(block).unwrap()).collect();
    let (world, faults) = scenarios[0].world(1_800_000_000_000_000_000).unwrap();
    assert!(world.find_service("shop_web").is_ok() && faults.len() == 1);
}

#[test]
fn the_reference_has_every_key_of_a_scenario() {
    let text = read("docs/development/scenarios.md").unwrap();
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
