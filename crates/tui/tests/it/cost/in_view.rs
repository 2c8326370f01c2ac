//! Tests that the cursor stays in place while the swarm changes, that a notice does not cover the selected row, and
//! that the end of a list is visible.

use pinnace_core::finding::Severity;
use pinnace_core::swarm::TaskState;
use pinnace_core::time::Time;
use pinnace_core::world::Observation;
use pinnace_tui::app::State;
use pinnace_tui::app::update::update;
use pinnace_tui::model::Notice;
use pinnace_tui::model::clusters::ClusterId;
use pinnace_tui::msg::{ArrivedMsg, Msg};
use pinnace_tui::screens::fleet::rows::{FleetRow, FleetRowId};

use crate::fixture::{self, NOW, console, press};
use crate::pictures::screens::lines_of;
use crate::scenario::send;

fn chosen(state: &State) -> Option<FleetRowId> {
    state.fleet.row().map(FleetRow::id)
}

/// Sends observations at `seconds` after the start of the test.
fn later(state: &mut State, seconds: i64, seen: Vec<Observation>) {
    let at = Time(NOW.0 + seconds * 1000);
    update(state, ArrivedMsg { at, msg: Msg::Observed { cluster: ClusterId::FIRST, seen } });
}

#[test]
fn later_trouble_does_not_move_the_cursor_between_the_eye_and_the_key() {
    let swarm = |down: bool| {
        let one = |name: &str| fixture::One::new(name, "r/x:1", 1);
        let well = |name: &str| one(name).up("mgr-1", 5000);
        let late = one("late").task("mgr-1", TaskState::Failed, 5, "task: non-zero exit (1)");
        let late = if down { late } else { well("late") };
        fixture::seen(vec![well("early"), late, well("web")], fixture::six_nodes(), Vec::new())
    };
    let mut state = console(120, 40, swarm(false));
    let first = chosen(&state);
    later(&mut state, 60, Vec::new());
    later(&mut state, 61, swarm(true));
    assert!(state.fleet.list.rows.iter().any(FleetRow::is_trouble));
    assert_eq!(chosen(&state), first, "no key was pressed");
    // At startup, the lists arrive one after another. During that time, the cursor still moves to a failing service.
    let mut state = console(120, 40, swarm(false));
    later(&mut state, 0, swarm(true));
    assert_eq!(chosen(&state), Some(FleetRowId::Service("late-id".into())));
}

#[test]
fn a_notice_covers_no_row() {
    let mut state = console(80, 24, fixture::seen(fixture::bad_night(31), fixture::six_nodes(), Vec::new()));
    press(&mut state, "space G");
    let rows = state.fleet.list.rows.len();
    for _ in 0..rows {
        let name = state.fleet.row().and_then(FleetRow::service).map(|row| row.name.clone());
        send(
            &mut state,
            Msg::Notice(Notice {
                at: NOW,
                severity: Severity::Info,
                text: "something happened".into(),
                hint: String::new(),
            }),
        );
        let lines = lines_of(&state);
        assert!(lines[lines.len() - 2].contains("something happened"), "{lines:#?}");
        // A database's rows show db node names instead of service names, so skip those rows.
        if let Some((_, name)) = name.as_ref().and_then(|name| name.split_once('_')) {
            assert!(lines[..lines.len() - 2].iter().any(|line| line.contains(name)), "{name}: {lines:#?}");
        }
        press(&mut state, "up");
    }
}

/// Makes a console whose filtered list is longer than the screen. Each failing service takes several lines.
fn crowded(height: u16) -> State {
    let error = "task: non-zero exit (1)";
    let failing = |at: usize| {
        let one = fixture::One::new(&format!("bad-{at}"), "r.io/app:2", 1).before("mgr-1", "r.io/app:1", 300);
        one.task("mgr-1", TaskState::Failed, 40, error)
    };
    let mut services: Vec<_> = (0..9).map(failing).collect();
    services.extend((0..9).map(|at| fixture::One::new(&format!("well-{at}"), "r.io/app:2", 1).up("mgr-1", 5000)));
    let mut state = console(120, height, fixture::seen(services, fixture::six_nodes(), Vec::new()));
    press(&mut state, "/ - enter");
    state
}

#[test]
fn the_list_never_begins_with_the_second_line_of_a_row() {
    for height in [16, 17, 18] {
        let mut state = crowded(height);
        for key in ["down", "up"] {
            for _ in 0..state.fleet.list.rows.len() {
                press(&mut state, key);
                let lines = lines_of(&state);
                assert!(!lines[2].trim_start().starts_with('↳'), "{key}: {lines:#?}");
            }
        }
    }
}

#[test]
fn the_trouble_at_the_top_is_visible_after_the_list_was_switched() {
    for keys in ["c", "enter esc"] {
        let mut state = crowded(20);
        press(&mut state, "G");
        state.fleet.cursor = Some(FleetRowId::Service("bad-2-id".into()));
        later(&mut state, 60, Vec::new());
        let is_visible = |state: &State| lines_of(state).iter().any(|line| line.contains(" bad-0 "));
        assert!(!is_visible(&state), "{:#?}", lines_of(&state));
        press(&mut state, keys);
        assert!(is_visible(&state), "{keys}: {:#?}", lines_of(&state));
        assert_eq!(chosen(&state), Some(FleetRowId::Service("bad-2-id".into())));
    }
}
