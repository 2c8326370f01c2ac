//! Tests that a plan or question cannot be confirmed until the user has had time to read it.

use pinnace_core::settings::WriteProtection;
use pinnace_core::time::Time;
use pinnace_tui::app::State;
use pinnace_tui::app::stack::OpenScreen;
use pinnace_tui::app::update::update;
use pinnace_tui::model::clusters::ClusterId;
use pinnace_tui::msg::{ArrivedMsg, Effect, Msg};

use crate::drawing::{draw_now, lines};
use crate::scenario::{back, pass, scaled};

/// Presses keys, waiting `gap` milliseconds before each key. Returns how many plans were applied.
fn type_at(state: &mut State, gap: i64, keys: &str) -> usize {
    let mut effects = Vec::new();
    for key in keys.split_whitespace() {
        let at = Time(state.model.now.0 + gap);
        effects.extend(update(state, ArrivedMsg { at, msg: Msg::Key(key.parse().unwrap()) }));
    }
    effects.iter().filter(|effect| matches!(effect, Effect::Execute { .. })).count()
}

fn text(state: &State) -> String {
    lines(&draw_now(state, (120, 40))).join("\n")
}

#[test]
fn a_word_typed_into_the_fleet_applies_no_plan() {
    for gap in [0, 40, 200, 499] {
        let mut state = scaled(120, 40, "shop_web", "g g");
        // `d` opens the plan of a redeploy.
        assert_eq!(type_at(&mut state, gap, "d a t a b a s e"), 0, "{gap} ms");
        let mut state = scaled(120, 40, "shop_web", "+");
        assert_eq!(type_at(&mut state, gap, "a t a b a a"), 0, "{gap} ms");
        let said = state.model.notice.as_ref().map(|notice| (notice.text.as_str(), notice.hint.as_str()));
        let expected =
            ("apply: ignored, because the screen has only just changed", "read the screen, then press a again");
        assert_eq!(said, Some(expected));
        assert!(!text(&state).contains("a apply"), "{}", text(&state));
        pass(&mut state, 500);
        assert!(text(&state).contains("a apply"), "{}", text(&state));
        assert_eq!(type_at(&mut state, 0, "s a"), 1, "a plan that was read takes fast keys");
    }
}

#[test]
fn a_plan_that_changed_must_be_read_again() {
    let mut state = scaled(120, 40, "shop_web", "+");
    pass(&mut state, 500);
    assert_eq!(type_at(&mut state, 0, "+ a"), 0);
    let Some(OpenScreen::Plan(plan)) = state.screens.last() else { panic!("{}", text(&state)) };
    assert_eq!(plan.shown.plan.active().count(), 1);
    pass(&mut state, 500);
    assert_eq!(type_at(&mut state, 0, "i esc a"), 1, "a look at something else does not count");
}

#[test]
fn a_question_takes_no_answer_that_was_meant_for_something_else() {
    let mut state = back(120, 40);
    state.model.clusters[ClusterId::FIRST].guard = WriteProtection::Protected;
    pass(&mut state, 500);
    assert_eq!(type_at(&mut state, 30, "a enter"), 0);
    assert!(state.modal.is_some() && !text(&state).contains("enter apply"), "{}", text(&state));
    pass(&mut state, 500);
    assert!(text(&state).contains("enter apply"), "{}", text(&state));
    assert_eq!(type_at(&mut state, 0, "enter"), 1);
}
