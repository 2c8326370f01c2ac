//! Checks that the simulator looks the same to a client as a real engine does.
//!
//! Each scenario is a script that calls an engine and writes a transcript of status codes, messages, update states,
//! task states, errors, specs and events. A transcript records their order, but not their timing.
//!
//! The expected transcripts are in `expected/28.5/`. An older engine's folder holds only the transcripts that differ.
//! Both the lab and the simulator must match them, and the simulator is tested as each engine version. To record the
//! transcripts again from the lab, set `PINNACE_BLESS=1`.
//!
//! `INDEX.md` lists which scenario covers each known engine behaviour.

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

/// The engine versions that have expected transcripts, oldest first.
const ENGINES: [&str; 3] = ["20.10", "26.1", NEWEST];
const NEWEST: &str = "28.5";

fn folder(engine: &str) -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("tests/it/conformance/expected").join(engine)
}

/// Returns the path of a scenario's expected transcript. Falls back to the newest engine's file if `engine` has none.
fn expected(engine: &str, name: &str) -> PathBuf {
    let own = folder(engine).join(format!("{name}.txt"));
    if own.exists() { own } else { folder(NEWEST).join(format!("{name}.txt")) }
}

/// Saves `seen` as the expected transcript. An older engine gets a file only if its transcript differs from the newest
/// engine's.
fn bless(engine: &str, name: &str, seen: &str) {
    let own = folder(engine).join(format!("{name}.txt"));
    if engine != NEWEST && std::fs::read_to_string(folder(NEWEST).join(format!("{name}.txt"))).unwrap() == seen {
        drop(std::fs::remove_file(own));
    } else {
        std::fs::create_dir_all(folder(engine)).unwrap();
        std::fs::write(own, seen).unwrap();
    }
}

/// Returns the differences between `seen` and the expected transcript, or `None` if they match.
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

/// Runs a scenario on the lab. Returns the differences from the expected transcript, or `None` if there are none.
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

/// This test needs the spare lab, because other tests make the engine write to its node objects, for example by using
/// an overlay network. After each such write, the engine rejects tasks that violate their service's new constraints,
/// and replaces a global service's tasks regardless of its rollout.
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

/// Checks that `INDEX.md` lists every scenario, and none that does not exist.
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
