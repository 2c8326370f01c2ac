//! Conformance of the simulator: a client observes the same as with a real engine.
//!
//! Each scenario is a script against an engine that writes a transcript: status codes and messages, update states,
//! task states and errors, specs and events, by sequence and not by time. Each scenario has a committed expectation in
//! `expected/28.5/`, and another one in the folder of each older engine that differs. The simulator (always, as each of
//! the engines) and the lab's swarm must match it. The expectations come from the lab's engine:
//! `PINNACE_BLESS=1` writes them again. `INDEX.md` lists which scenario covers which known engine behaviour.

mod captures;
mod client;
mod objects;
mod refusals;
mod rollbacks;
mod rollouts;
mod setup;
mod tasks;

use std::collections::BTreeMap;
use std::future::Future;
use std::path::PathBuf;
use std::pin::Pin;

use futures_util::{StreamExt as _, stream};

use client::Target;
pub use client::lay;

type Script = fn(Target) -> Pin<Box<dyn Future<Output = ()> + Send>>;

/// Returns all scenarios by name.
fn scenarios() -> BTreeMap<&'static str, Script> {
    let mut all: BTreeMap<&'static str, Script> = BTreeMap::new();
    for part in [refusals::all(), rollouts::all(), rollbacks::all(), tasks::all(), objects::all()] {
        for (name, script) in part {
            assert!(all.insert(name, script).is_none(), "{name} twice");
        }
    }
    all
}

/// Defines `all()`, which returns the listed scripts by name.
macro_rules! scripts {
    ($($name:ident),* $(,)?) => {
        pub(super) fn all() -> Vec<(&'static str, super::Script)> {
            vec![$((stringify!($name), |target| Box::pin($name(target)))),*]
        }
    };
}
use scripts;

/// The engines with expectations, the newest last.
const ENGINES: [&str; 3] = ["20.10", "26.1", NEWEST];
const NEWEST: &str = "28.5";

fn folder(engine: &str) -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("tests/it/conformance/expected").join(engine)
}

/// Returns the path of an expectation: that of the engine if it differs from the newest one.
fn expected(engine: &str, name: &str) -> PathBuf {
    let own = folder(engine).join(format!("{name}.txt"));
    if own.exists() { own } else { folder(NEWEST).join(format!("{name}.txt")) }
}

/// Writes what an engine did as the expectation. An older engine keeps one only where it differs from the newest.
fn bless(engine: &str, name: &str, seen: &str) {
    let own = folder(engine).join(format!("{name}.txt"));
    if engine != NEWEST && std::fs::read_to_string(folder(NEWEST).join(format!("{name}.txt"))).unwrap() == seen {
        drop(std::fs::remove_file(own));
    } else {
        std::fs::create_dir_all(folder(engine)).unwrap();
        std::fs::write(own, seen).unwrap();
    }
}

/// Compares a transcript with its expectation; returns the differences, or `None`.
fn compare(engine: &str, name: &str, seen: &str) -> Option<String> {
    let wanted = std::fs::read_to_string(expected(engine, name)).unwrap_or_default();
    if wanted == seen {
        return None;
    }
    let (wanted, seen): (Vec<&str>, Vec<&str>) = (wanted.lines().collect(), seen.lines().collect());
    let mut text = format!("== {name} on {engine}\n");
    for at in 0..wanted.len().max(seen.len()) {
        match (wanted.get(at), seen.get(at)) {
            (Some(one), Some(other)) if one == other => text.extend([format!("    {one}\n")]),
            (one, other) => {
                text.extend(one.map(|line| format!("  - {line}\n")));
                text.extend(other.map(|line| format!("  + {line}\n")));
            }
        }
    }
    Some(text)
}

fn chosen(name: &str) -> bool {
    std::env::var("PINNACE_SCENARIO").map_or(true, |part| name.contains(&part))
}

#[test]
fn the_simulator_conforms() {
    assert!(scenarios().into_keys().any(chosen), "PINNACE_SCENARIO is part of no scenario's name");
    let mut wrong = Vec::new();
    for engine in ENGINES {
        for (name, script) in scenarios().into_iter().filter(|(name, _)| chosen(name)) {
            let runtime =
                tokio::runtime::Builder::new_current_thread().enable_all().start_paused(true).build().unwrap();
            let seen = runtime.block_on(async {
                let target = Target::simulated(engine);
                script(target.clone()).await;
                target.seen()
            });
            wrong.extend(compare(engine, name, &seen));
        }
    }
    assert!(wrong.is_empty(), "the simulator differs (+) from what is expected (-):\n{}", wrong.join("\n"));
}

/// Plays a scenario on the lab; returns the differences from its expectation, or `None`.
async fn play(lab: std::sync::Arc<setup::LabTarget>, name: &'static str, script: Script) -> Option<String> {
    let target = Target::real(&lab);
    let done = tokio::spawn(script(target.clone())).await;
    target.clean_up().await;
    let seen = target.seen();
    if let Err(error) = done {
        return Some(format!("== {name} did not end: {error}\n{seen}"));
    }
    if std::env::var("PINNACE_BLESS").is_ok() {
        bless(&lab.engine, name, &seen);
        return None;
    }
    compare(&lab.engine, name, &seen)
}

/// Other tests make the engine write its nodes, for example by using an overlay network. After each such write it rejects the tasks
/// that miss their service's new constraints, and replaces those of a global service without regard to its rollout.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the spare lab"]
async fn the_lab_conforms() {
    assert!(scenarios().into_keys().any(chosen), "PINNACE_SCENARIO is part of no scenario's name");
    let spare = crate::lab::SpareLab::take();
    let lab = std::sync::Arc::new(setup::LabTarget::of(spare.lab.clone()));
    let chosen = scenarios().into_iter().filter(|(name, _)| chosen(name));
    let played = stream::iter(chosen).map(|(name, script)| play(lab.clone(), name, script));
    // Several scripts run at once, because most of the time is spent waiting for the engine.
    let wrong: Vec<String> = played.buffer_unordered(4).filter_map(async |differences| differences).collect().await;
    assert!(wrong.is_empty(), "the lab differs (+) from what is expected (-):\n{}", wrong.join("\n"));
}

/// Checks that the index names every scenario and no unknown one.
#[test]
fn the_index_is_whole() {
    let text = include_str!("INDEX.md");
    let known = scenarios();
    for name in known.keys() {
        assert!(text.contains(&format!("`{name}`")), "{name} is not in INDEX.md");
        assert!(expected(NEWEST, name).exists(), "{name} has no expectation");
    }
    for word in text
        .split('`')
        .skip(1)
        .step_by(2)
        .filter(|word| word.contains('_') && !word.starts_with('_') && !word.contains([' ', '.', '=']))
    {
        assert!(known.contains_key(word), "INDEX.md names `{word}`, which is no scenario");
    }
}
