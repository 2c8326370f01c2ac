//! The documentation's screenshots, drawn by the real views.
//!
//! To regenerate them, run `UPDATE=1 cargo test --workspace --test it screenshots`.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use pinnace_core::change::ChangeState;
use pinnace_core::swarm::postmortem::OutputLine;
use pinnace_tui::app::State;
use pinnace_tui::config::Theme;
use pinnace_tui::model::clusters::ClusterId;
use pinnace_tui::msg::Msg;

use crate::drawing::{draw_at, lines};
use crate::fixture::{PG, change, pinned, press};
use crate::pictures::svg::{TERMINALS, svg};
use crate::scenario;
use crate::screen_states::{self, Condition};

/// The terminal size for the screenshots.
const SHOWN: (u16, u16) = (120, 22);

/// Returns the stages of an incident, reached by pressing the keys that `docs/guides/incident.md` describes.
fn tour(size: (u16, u16)) -> Vec<(&'static str, State)> {
    let mut state = screen_states::start(Condition::Populated, false, size);

    state = screen_states::open(state, "n", Condition::Populated);

    state = screen_states::open(state, "R", Condition::Populated);
    let mut steps = vec![("plan", state.clone())];
    state = scenario::applied(state);
    scenario::at_work(&mut state, 0);
    let line = |text: &str| OutputLine { at: Some(state.model.now), text: text.to_owned(), is_error: false };
    let output = ["LOG:  starting PostgreSQL 17.9", "LOG:  redo starts at 0/5000028"].map(line);
    scenario::send(&mut state, Msg::TaskOutput { task: "task-starting".into(), lines: Ok(output.into()) });
    steps.push(("change", state.clone()));
    scenario::finish(&mut state, 0);
    let wrong = "ghcr.io/pgedge/pgedge-postgres:my-custom-image";
    let new = pinned(PG, '1');
    let units = [("storefront-n1-host-2", "n1", wrong, new.as_str())];
    let seen = change("database/storefront", 3, ChangeState::Done, 0, &units);
    scenario::send(&mut state, Msg::Observed { cluster: ClusterId::FIRST, seen });

    // A problem counts as resolved only after the service has been healthy for a while.
    for _ in 0..12 {
        scenario::pass(&mut state, 1000);
    }
    press(&mut state, "h");
    steps.push(("timeline", state));
    steps
}

/// Returns all screenshots, keyed by file name.
fn pictures() -> BTreeMap<String, String> {
    let drain = ("drain", scenario::told("drain", SHOWN.0, SHOWN.1).unwrap());
    let states = tour(SHOWN).into_iter().chain([drain]);
    let mut files = BTreeMap::new();
    for (name, state) in states {
        let buffer =
            draw_at(&state, (state.model.size.width, state.model.size.height), &Theme::load("terminal", &[]).0);
        files.insert(format!("{name}.txt"), lines(&buffer).join("\n") + "\n");
        for terminal in &TERMINALS {
            files.insert(format!("{name}-{}.svg", terminal.name), svg(&buffer, terminal));
        }
    }
    files
}

pub(super) fn folder() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("../../screenshots")
}

#[test]
fn screenshots_show_the_present_screens() {
    let made = pictures();
    let is_picture = |name: &String| name != "README.md" && !name.starts_with("demo-");
    let files = std::fs::read_dir(folder()).unwrap().map(|file| file.unwrap().file_name().into_string().unwrap());
    let kept: BTreeMap<String, String> = files
        .filter(is_picture)
        .map(|name| (name.clone(), std::fs::read_to_string(folder().join(name)).unwrap()))
        .collect();
    if made == kept {
        return;
    }
    let old: BTreeSet<&String> =
        made.keys().chain(kept.keys()).filter(|name| made.get(*name) != kept.get(*name)).collect();
    let command = "UPDATE=1 cargo test --workspace --test it screenshots";
    assert!(std::env::var_os("UPDATE").is_some(), "{old:?} differ from the screens; run {command}");
    for name in kept.keys().filter(|name| !made.contains_key(*name)) {
        std::fs::remove_file(folder().join(name)).unwrap();
    }
    for (name, text) in made {
        std::fs::write(folder().join(name), text).unwrap();
    }
}
