//! Tests of redeploys, and of the keys for a plan's options: credentials, start-first, the reason, and saving to a
//! file.

use pinnace_core::admission::Freshness;
use pinnace_core::finding::{Code, Finding, Severity};
use pinnace_core::image::registry::{Fact, FactSource, FactUpdate};
use pinnace_core::plan::{
    CredentialOrigin, CredentialPolicy, Goal, RedeployImage, SavedPlan, Scope, UpdateOrderOption,
};
use pinnace_core::swarm::GroupKey;
use pinnace_tui::app::State;
use pinnace_tui::app::stack::OpenScreen;
use pinnace_tui::model::clusters::ClusterId;
use pinnace_tui::msg::{Effect, Msg};
use pinnace_tui::screens::fleet::rows::FleetRowId;
use pinnace_tui::screens::plan::{AcknowledgementState, PlanState};

use crate::fixture::{NOW, PG, pinned, press};
use crate::pictures::screens::lines_of;
use crate::scenario::{self, found, send, type_text};

fn shown(state: &State) -> &PlanState {
    match state.screens.last() {
        Some(OpenScreen::Plan(plan)) => plan,
        other => unreachable!("{other:?}"),
    }
}

fn has_login(state: &mut State) {
    let learned = FactUpdate::Login("ghcr.io".into(), Fact::Known { value: true, at: NOW, via: FactSource::Curated });
    send(state, Msg::QueryAnswered { cluster: ClusterId::FIRST, learned });
}

#[test]
fn a_choice_is_another_plan_and_its_warnings_are_to_be_seen_again() {
    let mut state = scenario::plan(120, 40);
    has_login(&mut state);
    let before = shown(&state).shown.plan.id.clone();
    press(&mut state, "c");
    let plan = shown(&state);
    assert_eq!(plan.options.sending, CredentialPolicy::Operator);
    let sent = plan.shown.plan.active().map(|(_, unit)| unit.image().unwrap().credentials).collect::<Vec<_>>();
    assert_eq!(sent, [CredentialOrigin::Operator]);
    assert!(plan.shown.plan.id != before && plan.fresh == Freshness::UpToDate);
    press(&mut state, "c");
    assert_eq!(shown(&state).shown.plan.id, before, "and back");
    press(&mut state, "S");
    assert_eq!(shown(&state).options.replacing, UpdateOrderOption::AsItIs, "the tasks of a database could clash");
    press(&mut state, "p t");
    assert_eq!(shown(&state).options.care.pull_first, Some(false));
    press(&mut state, "ctrl-r");
    found(&mut state, scenario::GOOD, '1');
    assert_eq!(shown(&state).options.care.pull_first, Some(false), "what was chosen stays when it is planned again");
}

#[test]
fn a_unit_at_the_end_of_the_order_says_why_it_does_not_move() {
    let mut state = scenario::night(120, 40);
    state.fleet.cursor = Some(FleetRowId::Group(GroupKey::parse("stack/shop").unwrap()));
    press(&mut state, "d");
    for (keys, expected) in
        [("g g shift-up", "this is already the first step"), ("} } }", "this is already the last step")]
    {
        press(&mut state, keys);
        let said = state.model.notice.take().map_or_default(|notice| notice.text);
        assert!(said.ends_with(expected), "{keys}: {said}");
    }
}

#[test]
fn why_is_typed_and_goes_with_it() {
    let mut state = scenario::plan(120, 40);
    press(&mut state, "e");
    type_text(&mut state, "alarm 4711");
    press(&mut state, "enter");
    assert_eq!(shown(&state).why, "alarm 4711");
    press(&mut state, "e");
    type_text(&mut state, " and more");
    press(&mut state, "esc");
    assert_eq!(shown(&state).why, "alarm 4711", "esc takes back what was typed");
    let effects = press(&mut state, "a");
    let why = effects
        .iter()
        .find_map(|effect| if let Effect::Execute { admitted, .. } = effect { Some(admitted.reason()) } else { None });
    assert_eq!(why, Some("alarm 4711"));
}

#[test]
fn a_plan_is_saved_with_all_that_it_was_made_from() {
    let mut state = scenario::plan(120, 40);
    press(&mut state, "S");
    let effects = press(&mut state, "W");
    let [Effect::SavePlan { name, text }] = effects.as_slice() else { panic!("{effects:?}") };
    let saved = SavedPlan::read(text).unwrap();
    let stored = |plan| serde_json::to_value(plan).unwrap();
    let options = pinnace_core::plan::PlanOptions { is_interactive: false, ..shown(&state).options.clone() };
    assert_eq!((stored(&saved.plan), saved.options), (stored(&shown(&state).shown.plan), options));
    assert_eq!(*name, format!("storefront-{}", saved.plan.id));
    // A stale plan is not saved.
    let mut service = crate::fixture::bad_night(0).remove(0).service;
    service.editable_fields.image = pinned(scenario::WRONG, '9');
    send(
        &mut state,
        Msg::Observed {
            cluster: ClusterId::FIRST,
            seen: vec![pinnace_core::world::Observation::SomeServices(vec![service])],
        },
    );
    assert!(press(&mut state, "W").is_empty());
    assert!(
        state.model.notice.as_ref().unwrap().text.contains("incomplete or out of date"),
        "{:?}",
        state.model.notice
    );
}

#[test]
fn tasks_start_anew_by_a_key_and_by_the_tags_new_image_with_another() {
    let mut state = scenario::night(120, 40);
    press(&mut state, "down d");
    let Goal::Redeploy { scope, by, .. } = shown(&state).goal.clone() else { panic!("{:?}", shown(&state).goal) };
    assert!(matches!(scope, Scope::Service(_)) && by == RedeployImage::Same);
    found(&mut state, &pinned(PG, '1'), '1');
    assert_eq!(shown(&state).fresh, Freshness::UpToDate, "{:?}", shown(&state).shown.wants);
    assert!(shown(&state).shown.plan.steps.iter().all(|unit| unit.image().is_some_and(|image| image.from == image.to)));
    press(&mut state, "t");
    let Goal::Redeploy { by, .. } = shown(&state).goal.clone() else { panic!() };
    assert_eq!(by, RedeployImage::Tag);
    found(&mut state, PG, '7');
    let unit = &shown(&state).shown.plan.steps[0];
    assert!(unit.image().unwrap().to.image.contains("@sha256:7f2e"), "{}", unit.image().unwrap().to.image);
}

#[test]
fn warnings_below_the_screen_are_shown_before_they_are_acknowledged() {
    let mut state = scenario::plan(80, 24);
    let Some(OpenScreen::Plan(plan)) = state.screens.last_mut() else { unreachable!() };
    let findings = &mut plan.shown.plan.findings;
    let warning = Finding::new(Severity::Warning, Code::RolesUnknown, "n1", "a warning");
    findings.extend((0..30).map(|at| Finding { message: format!("warning number {at}"), ..warning.clone() }));
    assert!(lines_of(&state).join("\n").contains("warning number 0"), "the list opens at its beginning");
    let mut read = String::new();
    for _ in 0..10 {
        read += &lines_of(&state).join("\n");
        press(&mut state, "w");
        if shown(&state).warnings == AcknowledgementState::Given {
            break;
        }
    }
    assert_eq!(shown(&state).warnings, AcknowledgementState::Given);
    for at in 0..30 {
        assert!(read.contains(&format!("warning number {at}")), "{at} was never on the screen: {read}");
    }
    press(&mut state, "w");
    assert_eq!(shown(&state).warnings, AcknowledgementState::Missing, "the same key takes it back at once");
}
