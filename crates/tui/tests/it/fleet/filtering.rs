//! Tests of filtering and sorting: the help shown while typing a filter, restoring a filter with its screen, and what
//! is remembered for the next session.

use pinnace_tui::app::State;
use pinnace_tui::app::remembered::RememberedLayout;
use pinnace_tui::msg::Effect;

use crate::fixture::{self, console, press};
use crate::pictures::screens::{lines_of, table_of};
use crate::scenario::type_text;

fn night(width: u16) -> State {
    let mut seen = fixture::seen(fixture::bad_night(31), fixture::six_nodes(), Vec::new());
    seen.extend(fixture::history());
    console(width, 40, seen)
}

fn footer(state: &State) -> String {
    lines_of(state).last().unwrap().trim().to_owned()
}

#[test]
fn tab_completes_keys_and_values() {
    let mut state = night(120);
    press(&mut state, "/ s t");
    assert!(footer(&state).contains("tab  state:"), "{}", footer(&state));
    press(&mut state, "tab");
    assert_eq!(state.fleet.filter.typed(), "state:");
    press(&mut state, "c");
    assert!(footer(&state).contains("state:crash-loop"), "{}", footer(&state));
    press(&mut state, "tab enter");
    assert_eq!(state.fleet.filter.typed(), "state:crash-loop");
    assert_eq!(state.fleet.list.rows.iter().filter(|row| row.service().is_some()).count(), 1);
}

#[test]
fn a_mistake_is_named_and_underlined() {
    let mut state = night(80);
    press(&mut state, "/ n o d e : x space w e b");
    assert!(footer(&state).ends_with("no node `x`"), "{}", footer(&state));
    insta::assert_snapshot!("filter_mistake_80x40", crate::pictures::screens::picture(&state).lines().last().unwrap());
}

#[test]
fn the_cursor_stays_on_its_service_when_the_filter_goes() {
    let mut state = night(120);
    press(&mut state, "/ w e b enter n esc");
    let name = |state: &State| state.fleet.row().and_then(|row| row.service()).map(|row| row.name.clone());
    assert!(name(&state).is_some_and(|name| name.contains("web")), "{:?}", name(&state));
    assert_eq!(state.fleet.filter.typed(), "");
}

#[test]
fn a_filter_returns_with_its_screen() {
    let mut state = night(120);
    press(&mut state, "/ w e b enter shift-tab down enter");
    assert_eq!((state.model.cluster().name.as_str(), state.fleet.filter.typed()), ("staging", ""));
    press(&mut state, "shift-tab up enter");
    assert_eq!((state.model.cluster().name.as_str(), state.fleet.filter.typed()), ("prod-eu", "web"));
    let rows = |state: &State| table_of(state).join("\n").matches("INC-4711").count();
    press(&mut state, "h");
    assert_eq!(rows(&state), 2);
    press(&mut state, "/ s t o r e f r o n t enter q h");
    assert_eq!(rows(&state), 1);
    press(&mut state, "esc v");
    assert!(rows(&state) != 1, "the timeline has a filter of its own");
}

#[test]
fn the_heading_shows_the_column_of_the_order() {
    let mut state = night(200);
    let heading = |state: &State| lines_of(state)[2].clone();
    assert!(!heading(&state).contains(['↑', '↓']), "trouble first");
    for expected in ["SERVICE↑", "TASKS↓", "IMAGE↑", "LAST CHANGE↓"] {
        press(&mut state, ">");
        assert!(heading(&state).contains(expected), "{}", heading(&state));
    }
    press(&mut state, ">");
    assert!(!heading(&state).contains(['↑', '↓']));
    press(&mut state, "< / w e b enter");
    assert!(heading(&state).contains("LAST CHANGE↓"), "{}", heading(&state));
}

#[test]
fn nodes_have_an_order_of_their_own_and_the_cursor_stays_on_its_node() {
    let mut state = night(80);
    press(&mut state, "tab");
    let names = |state: &State| -> Vec<String> {
        pinnace_tui::screens::fleet::nodes(&state.model, &state.fleet)
            .iter()
            .map(|node| node.hostname.clone())
            .collect()
    };

    assert_eq!(names(&state), ["mgr-1", "mgr-2", "mgr-3", "wrk-1", "wrk-2", "wrk-3"]);
    press(&mut state, "down");
    let chosen = state.fleet.node_id.clone();
    let mut firsts = std::collections::BTreeSet::new();
    for _ in 0..4 {
        press(&mut state, ">");
        firsts.insert(names(&state).remove(0));
        assert_eq!(state.fleet.node_id, chosen);
    }
    assert!(firsts.contains("wrk-2"), "one order has the node that is down first: {firsts:?}");
}

#[test]
fn the_next_console_begins_with_the_layout_of_the_last_one() {
    let mut state = night(120);
    assert_eq!(saved(&press(&mut state, "down up")), None);
    press(&mut state, "| > >");
    let text = saved(&press(&mut state, "shift-tab down enter")).unwrap();
    let layout = RememberedLayout::read(&text).unwrap();
    for (is_named, cluster) in [(false, "staging"), (true, "prod-eu")] {
        let mut next = night(120);
        layout.restore(&mut next, is_named);
        assert_eq!((next.model.cluster().name.as_str(), next.model.is_pane_hidden), (cluster, true));
        assert_eq!(next.fleet.order, state.fleet.order);
        assert_eq!(saved(&press(&mut next, "down")), None, "nothing changed");
    }
    assert!(RememberedLayout::read("{\"flat\": 1}").is_err());
    assert_eq!(RememberedLayout::read("{\"later\": 1}"), Ok(RememberedLayout::default()), "a newer pinnace wrote it");
}

fn saved(effects: &[Effect]) -> Option<String> {
    effects.iter().find_map(|effect| if let Effect::SaveLayout(text) = effect { Some(text.clone()) } else { None })
}

#[test]
fn what_is_in_images_is_asked_for_and_said_to_be_unknown_until_then() {
    let mut state = night(120);
    let mut effects = press(&mut state, "/");
    effects.extend(type_text(&mut state, "base:debian:12"));
    let asks = |effect: &Effect| matches!(effect, Effect::SendQueries { wants, .. } if !wants.is_empty());
    assert!(effects.iter().any(asks), "{effects:?}");
    press(&mut state, "enter");
    let heading = lines_of(&state)[1].clone();
    assert!(heading.contains("/ base:debian:12") && heading.contains(" of them uncertain"), "{heading}");
}

#[test]
fn a_filter_for_what_registries_say_asks_about_folded_services_too() {
    let mut state = night(120);
    press(&mut state, "/");
    let effects = type_text(&mut state, "moved");
    let asked = |effect: &Effect| if let Effect::SendQueries { wants, .. } = effect { wants.len() } else { 0 };
    assert!(effects.iter().map(asked).sum::<usize>() > 5, "{effects:?}");
    press(&mut state, "enter");
    let heading = lines_of(&state)[1].clone();
    assert!(heading.contains("0 shown") && heading.contains("not checked yet"), "{heading}");
}
