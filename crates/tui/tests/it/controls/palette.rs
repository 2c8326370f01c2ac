//! Tests that the palette finds commands and cluster objects, and opens them.

use std::time::Instant;

use pinnace_core::swarm::GroupKey;
use pinnace_tui::app::stack::OpenScreen;
use pinnace_tui::app::{Dialog, State};
use pinnace_tui::screens::fleet::rows::{FleetRow, FleetRowId};

use crate::fixture::{self, console, press};
use crate::pictures::screens::lines_of;
use crate::scenario;

fn night() -> State {
    let mut seen = fixture::seen(fixture::bad_night(31), fixture::six_nodes(), Vec::new());
    seen.extend(fixture::history());
    console(120, 40, seen)
}

/// Types into the palette, and returns the name of the best match.
fn search(state: &mut State, typed: &str) -> String {
    press(state, ":");
    for c in typed.chars() {
        press(state, &if c == ' ' { "space".to_owned() } else { c.to_string() });
    }
    let Some(Dialog::Palette(palette)) = &state.modal else { panic!("{:?}", state.modal) };
    palette.chosen().map_or_default(|entry| entry.name.clone())
}

#[test]
fn enter_goes_to_what_was_found() {
    let mut state = night();
    assert_eq!(search(&mut state, "svc09web"), "svc09_web");
    press(&mut state, "enter");
    assert!(matches!(state.screens.last(), Some(OpenScreen::Service(screen)) if screen.name == "svc09_web"));
    press(&mut state, "esc");
    let service = || Some(FleetRowId::Service("svc09_web-id".into()));
    assert_eq!(state.fleet.row().map(FleetRow::id), service(), "the next key is about the service that was shown");
    press(&mut state, "/ q u e u e enter");
    search(&mut state, "svc09web");
    press(&mut state, "enter esc");
    assert_eq!(state.fleet.row().map(FleetRow::id), service(), "the filter would hide it");
    assert_eq!(search(&mut state, "wrk-3"), "wrk-3");
    press(&mut state, "enter");
    assert!(matches!(state.screens.last(), Some(OpenScreen::Node(screen)) if screen.watched.name == "wrk-3"));
    assert_eq!(search(&mut state, "stack svc05"), "svc05");
    press(&mut state, "enter");
    let group = GroupKey::parse("stack/svc05").unwrap();
    assert_eq!(state.fleet.row().map(FleetRow::id), Some(FleetRowId::Group(group)));
    assert!(state.screens.is_empty());
    assert_eq!(search(&mut state, "staging"), "staging");
    press(&mut state, "enter");
    assert_eq!(state.model.cluster().name, "staging");
}

#[test]
fn a_group_behind_a_filter_is_found() {
    let mut state = night();
    press(&mut state, "/ q u e u e enter");
    search(&mut state, "stack svc05");
    press(&mut state, "enter");
    let group = GroupKey::parse("stack/svc05").unwrap();
    assert_eq!(state.fleet.row().map(FleetRow::id), Some(FleetRowId::Group(group)));
}

#[test]
fn changes_are_found_by_their_reason_and_findings_by_their_text() {
    let mut state = night();
    assert!(search(&mut state, "inc-4711").contains("storefront"));
    press(&mut state, "enter");
    let Some(OpenScreen::History(screen)) = state.screens.last() else { panic!("{:?}", state.screens) };
    assert_eq!(screen.open.len(), 1, "with its units");
    press(&mut state, "esc");
    assert!(search(&mut state, "no digest 16-2026").contains("no digest"));
    press(&mut state, "enter");
    assert!(matches!(state.screens.last(), Some(OpenScreen::Service(screen)) if screen.name == "shop_db"));
    let notice = state.model.notice.clone().unwrap();
    assert!(notice.text.contains("no digest") && notice.hint.contains("pin the image"), "{notice:?}");
}

#[test]
fn what_vanished_meanwhile_is_not_opened() {
    let mut state = night();
    search(&mut state, "svc09_web");
    let seen = fixture::seen(fixture::bad_night(3), fixture::six_nodes(), Vec::new());
    crate::scenario::send(
        &mut state,
        pinnace_tui::msg::Msg::Observed { cluster: pinnace_tui::model::clusters::ClusterId::FIRST, seen },
    );
    assert!(lines_of(&state).join("\n").contains("no longer exists"));
    press(&mut state, "enter");
    assert!(
        state.screens.is_empty()
            && state.model.notice.as_ref().is_some_and(|one| one.text == "that item no longer exists")
    );
}

#[test]
fn five_thousand_services_are_searched_while_typing() {
    let mut state = console(120, 40, fixture::seen(fixture::bad_night(5000), fixture::six_nodes(), Vec::new()));
    // The first key press also sends queries, so leave it out of the measurement.
    press(&mut state, "f12");
    let mut times = Vec::new();
    for keys in [":", "w", "e", "down", "backspace"] {
        let before = Instant::now();
        press(&mut state, keys);
        times.push(format!("{keys} {:?}", before.elapsed()));
    }
    println!("{}", times.join(", "));
    assert!(lines_of(&state).join("\n").contains("more: keep typing"));
}

#[test]
fn an_unfinished_change_is_found_by_what_people_call_it() {
    for word in ["unfinished", "resume"] {
        let mut state = scenario::left(120, 40);
        press(&mut state, "q");
        search(&mut state, word);
        press(&mut state, "enter");
        assert!(matches!(state.screens.last(), Some(OpenScreen::Change(_))), "{word}: {:?}", state.screens.last());
    }
}

#[test]
fn commands_are_found_by_the_words_that_people_bring_along() {
    let cases = [
        ("where", "filter"),
        ("find", "filter"),
        ("restart", "restart"),
        ("redeploy", "restart"),
        ("undo", "roll back"),
        ("revert", "roll back"),
        ("update", "image"),
        ("image", "image"),
        ("who", "history"),
        ("log of changes", "history"),
        ("exit", "quit"),
        ("quit", "quit"),
        ("rollbak", "roll back"),
    ];
    for (typed, command) in cases {
        assert_eq!(search(&mut night(), typed), command, "{typed}");
    }
}

#[test]
fn what_ends_or_changes_something_is_never_found_by_a_weak_match() {
    // Each of these strings occurs in the name or description of `quit`, `suspend` or `roll back`.
    for typed in ["typing", "ends", "console", "shell", "it", "uit", "ack", "o"] {
        let mut state = night();
        search(&mut state, typed);
        let Some(Dialog::Palette(palette)) = &state.modal else { panic!("{:?}", state.modal) };
        let found: Vec<_> = palette.listed().map(|(entry, _)| entry.name.as_str()).collect();
        let weak = found.iter().find(|name| ["quit", "quit now", "suspend", "roll back"].contains(name));
        assert_eq!(weak, None, "{typed}: {found:?}");
    }
}
