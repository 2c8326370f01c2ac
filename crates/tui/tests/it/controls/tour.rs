//! Tests of the demo's guided tour, on made-up states.

use pinnace_tui::app::State;
use pinnace_tui::app::tour::instruction;
use pinnace_tui::model::tour::{Tour, TourStep};

use crate::fixture::press;
use crate::pictures::screens::{lines_of, picture};
use crate::scenario;

fn touring(tell: fn(u16, u16) -> State, width: u16, height: u16, keys: &str) -> State {
    let mut state = tell(width, height);
    state.model.tour = Some(Tour::default());
    press(&mut state, keys);
    state
}

#[test]
fn the_tour_hides_nothing() {
    for (width, height) in [(80, 24), (120, 40)] {
        let state = touring(scenario::night, width, height, "right");
        let text = lines_of(&state).join("\n");
        assert!(text.contains("2 crashes in 2 min") && text.contains("read the failing service's log"), "{text}");
        insta::assert_snapshot!(format!("tour_{width}x{height}"), picture(&state));
        let state = touring(scenario::done, width, height, "down");
        insta::assert_snapshot!(format!("tour_done_{width}x{height}"), picture(&state));
    }
}

#[test]
fn the_tour_follows_what_is_done() {
    let mut state = touring(scenario::night, 120, 40, "right");
    let next = |state: &State| state.model.tour.as_ref().unwrap().next();
    let key = |state: &State| instruction(state).unwrap().key.map(|(key, _)| key);
    for (step, keys) in [(TourStep::Logs, "l"), (TourStep::Plan, "esc"), (TourStep::Plan, "R")] {
        assert_eq!((next(&state), key(&state).as_deref()), (Some(step), Some(keys)));
        press(&mut state, keys);
    }
    assert_eq!(next(&state), Some(TourStep::Apply));
    let state = touring(scenario::done, 120, 40, "down");
    assert_eq!((next(&state), key(&state).as_deref()), (None, Some("esc")));
}

#[test]
fn one_key_puts_the_tour_away_and_takes_it_out_again() {
    let mut state = touring(scenario::night, 80, 24, "right");
    let shown = |state: &State| lines_of(state).join("\n").contains("read the failing service's log");
    for after in [false, true] {
        press(&mut state, "F");
        assert_eq!(shown(&state), after);
        assert_eq!(lines_of(&state).join("\n").contains("press F to show it again"), !after);
    }
    let mut other = scenario::night(80, 24);
    press(&mut other, "F");
    assert!(lines_of(&other).join("\n").contains("only `pinnace demo` has a tour"));
}
