//! Tests with oversized or malformed text that is typed, pasted, received or copied.

use pinnace_core::world::{ConnectionState, Observation};
use pinnace_tui::app::State;
use pinnace_tui::app::stack::OpenScreen;
use pinnace_tui::app::update::{follow_up, take_in};
use pinnace_tui::config::Config;
use pinnace_tui::layout::TerminalSize;
use pinnace_tui::model::clusters::{ClusterId, ClusterState};
use pinnace_tui::msg::{ArrivedMsg, Effect, Msg};
use pinnace_tui::screens::pins::text::EditedPins;

use crate::fixture::{self, NOW, One, console, press};
use crate::pictures::screens::lines_of;
use crate::scenario::{pins, send};

fn text(state: &State) -> &EditedPins {
    let Some(OpenScreen::Pins(pins)) = state.screens.last() else { panic!("{:?}", state.screens) };
    pins.text().unwrap()
}

#[test]
fn very_many_typed_keys_are_checked_once() {
    let mut state = pins(120, 40);
    let before = text(&state).doc.clone();
    for c in "\nbogus = 1\n".chars() {
        let key = if c == '\n' { "enter".to_owned() } else { c.to_string().replace(' ', "space") };
        take_in(&mut state, ArrivedMsg { at: NOW, msg: Msg::Key(key.parse().unwrap()) });
    }
    assert!(text(&state).editor.text().contains("\nbogus = 1\n"));
    assert_eq!(text(&state).doc, before, "nothing is checked between the keys");
    follow_up(&mut state);
    assert_ne!(text(&state).doc.slips, before.slips);
}

#[test]
fn a_paste_that_is_too_long_is_refused_as_a_whole() {
    let mut state = pins(120, 40);
    let before = text(&state).editor.text();
    send(&mut state, Msg::Paste("word\n".repeat(100_000)));
    assert_eq!(text(&state).editor.text(), before);
    assert_eq!(state.model.notice.as_ref().unwrap().text, "not inserted: the pins are limited to 400 kB");
    press(&mut state, "esc esc /");
    send(&mut state, Msg::Paste("x".repeat(50_000)));
    assert_eq!(state.fleet.filter.typed(), "");
    assert!(lines_of(&state)[38].contains("not pasted: the text is too long for this line"));
}

#[test]
fn the_longest_log_line_is_kept_whole_for_searches() {
    let mut state = console(120, 40, fixture::seen(fixture::bad_night(0), fixture::six_nodes(), Vec::new()));
    press(&mut state, "l");
    fixture::send_log(&mut state, vec![fixture::log_line(None, "1", &"x".repeat(1_000_000))], false);
    let Some(OpenScreen::Logs(logs)) = state.screens.last() else { panic!() };
    let text = logs.lines.shown().next().unwrap().entry.text.as_str();
    assert_eq!(text.len(), 1_000_000);
    assert!(crate::pictures::screens::lines_of(&state).iter().any(|line| line.contains(&"x".repeat(60))));
}

#[test]
fn nothing_that_is_copied_acts_where_it_is_pasted() {
    let hostile = "r.example/x:1\u{1b}[201~\n touch /tmp/x\r\n\u{9b}2J";
    let mut copied = 0;
    for keys in ["j y", "j enter y", "j i y", "j B y", "j h y", "j p y", "j p t esc y", "j Y"] {
        let one = One::new("a_x", hostile, 1).stack("a").up("mgr-1", 5000).before("mgr-1", hostile, 600);
        let mut state = console(120, 40, fixture::seen(vec![one], fixture::six_nodes(), Vec::new()));
        for effect in press(&mut state, keys) {
            let Effect::Copy(text) = effect else { continue };
            assert!(!text.chars().any(char::is_control), "{keys}: {text:?}");
            copied += 1;
        }
    }
    assert!(copied >= 2, "{copied}");
}

#[test]
fn fifty_clusters_leave_room_for_the_nodes() {
    let clusters = (0..50).map(|at| {
        let mut one = ClusterState::new(&format!("cluster-{at}"), "tcp://10.9.0.1:2376");
        let lost = ConnectionState::Lost { why: "no answer".into(), hint: String::new() };
        one.world.apply(Observation::Link(lost), NOW);
        one
    });
    let size = TerminalSize { width: 160, height: 40 };
    let mut state = State::new(clusters.collect(), Config::default(), size, NOW, 0);
    let seen = fixture::seen(fixture::bad_night(9), fixture::six_nodes(), Vec::new());
    send(&mut state, Msg::Observed { cluster: ClusterId::FIRST, seen });
    let shown = |state: &State| lines_of(state).join("\n");
    let screen = shown(&state);
    assert!(screen.contains("cluster-0") && screen.contains(" more") && screen.contains("mgr-3"), "{screen}");
    press(&mut state, "shift-tab G");
    let screen = shown(&state);
    assert!(screen.contains("▌  cluster-49") && screen.contains("├ Nodes"), "{screen}");
}
