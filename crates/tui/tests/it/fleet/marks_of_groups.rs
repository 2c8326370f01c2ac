//! Tests of an action on marked services in several groups. Each group gets a plan, and the plans are applied in turn.

use pinnace_core::change::{ChangeEvent, ChangeEventKind, ChangeState};
use pinnace_core::world::Observation;
use pinnace_tui::app::stack::OpenScreen;
use pinnace_tui::app::{Dialog, State};
use pinnace_tui::model::clusters::ClusterId;
use pinnace_tui::msg::{Effect, Msg};

use crate::fixture::press;
use crate::fleet::marks::{goals, mark};
use crate::pictures::screens::{lines_of, picture, table_of};
use crate::scenario::{found, scaled, send};

/// Returns a console with plans that scale three groups down by one replica each.
fn planned(width: u16, height: u16) -> State {
    let mut state = scaled(width, height, "shop_web", "");
    mark(&mut state, &["shop_web", "svc00_api", "svc01_api"]);
    press(&mut state, "-");
    state
}

/// If the effects apply a plan, returns its group and id.
fn applied(effects: &[Effect]) -> Option<(String, String)> {
    effects.iter().find_map(|effect| match effect {
        Effect::Execute { admitted, .. } => Some((admitted.plan().group.name.clone(), admitted.plan().id.clone())),
        _ => None,
    })
}

fn started(state: &mut State, plan: &str, change: &str) -> Vec<Effect> {
    send(state, Msg::ChangeStarted { cluster: ClusterId::FIRST, plan: plan.into(), change: change.into() })
}

/// Ends a change with an outcome, and returns the effects.
fn ended(state: &mut State, change: &str, outcome: ChangeState) -> Vec<Effect> {
    let kind = ChangeEventKind::Ended { state: outcome, text: String::new() };
    let event = ChangeEvent { index: 0, at: state.model.now, kind };
    let cluster = ClusterId::FIRST;
    let effects = send(state, Msg::ChangeEvent { cluster, change: change.into(), event });
    assert_eq!(applied(&effects), None, "its log is not complete yet");
    send(state, Msg::ChangeEnded { cluster, change: change.into(), text: outcome.label().into() })
}

#[test]
fn each_group_is_changed_after_the_one_before_it() {
    let mut state = planned(120, 40);
    assert_eq!(
        goals(&state).iter().map(|goal| goal.group().name.clone()).collect::<Vec<_>>(),
        ["shop", "svc00", "svc01"]
    );
    insta::assert_snapshot!("marks_groups_120x40", picture(&state));
    let mut groups = Vec::new();
    let mut effects = press(&mut state, "w a");
    for (at, change) in ["one", "two", "three"].into_iter().enumerate() {
        let (group, plan) = applied(&effects).unwrap_or_else(|| panic!("{groups:?}: {:?}", lines_of(&state)));
        started(&mut state, &plan, change);
        let table = table_of(&state);
        let selected = table.iter().position(|line| line.contains('▌')).unwrap();
        assert!(table[selected - 1].contains(&group), "{table:#?}");
        assert_eq!(
            table.iter().filter(|line| line.contains("svc0")).count(),
            2,
            "every group has its rows in change {at}"
        );
        groups.push(group);
        effects = ended(&mut state, change, ChangeState::Done);
    }
    assert_eq!((groups.join(" "), applied(&effects)), ("shop svc00 svc01".to_owned(), None));
    assert!(state.model.notice.as_ref().unwrap().text.contains("all 3 groups succeeded"), "{:?}", state.model.notice);
    assert!(state.fleet.list.marks.services.is_empty());
}

#[test]
fn a_failure_leaves_the_other_groups_and_their_marks() {
    for outcome in [ChangeState::Failed, ChangeState::Partial] {
        let mut state = planned(120, 40);
        let (_, plan) = applied(&press(&mut state, "w a")).unwrap();
        started(&mut state, &plan, "one");
        let effects = ended(&mut state, "one", outcome);
        assert_eq!(applied(&effects), None, "{outcome:?}");
        let said = state.model.notice.as_ref().unwrap();
        assert!(said.text.starts_with("not applied to svc00, svc01: the change to shop ended"), "{said:?}");
        assert_eq!(state.fleet.list.marks.services, ["svc00_api-id".into(), "svc01_api-id".into()].into());
    }
}

#[test]
fn a_stop_and_step_mode_hold_for_the_groups_that_wait() {
    for (keys, stop, why) in [("w a", "x", "you stopped after shop"), ("w s a", "", "paused after shop")] {
        let mut state = planned(120, 40);
        let (_, plan) = applied(&press(&mut state, keys)).unwrap();
        started(&mut state, &plan, "one");
        press(&mut state, stop);
        assert_eq!(applied(&ended(&mut state, "one", ChangeState::Done)), None);
        let said = &state.model.notice.as_ref().unwrap().text;
        assert!(said.contains(why), "{said}");
        assert_eq!(state.fleet.list.marks.services.len(), 2);
    }
}

#[test]
fn a_group_that_another_client_edited_meanwhile_is_not_changed() {
    let mut state = planned(120, 40);
    let (_, plan) = applied(&press(&mut state, "w a")).unwrap();
    started(&mut state, &plan, "one");
    let mut service = state.model.clusters[ClusterId::FIRST].world.services["svc00_api-id"].clone();
    service.rest = pinnace_core::swarm::UntouchedHash("edited".into());
    let seen = vec![Observation::SomeServices(vec![service])];
    send(&mut state, Msg::Observed { cluster: ClusterId::FIRST, seen });
    assert_eq!(applied(&ended(&mut state, "one", ChangeState::Done)), None);
    let said = &state.model.notice.as_ref().unwrap().text;
    assert!(said.starts_with("not applied to svc00, svc01: the plan is stale"), "{said}");
}

#[test]
fn quitting_names_the_groups_that_wait() {
    let mut state = planned(120, 40);
    press(&mut state, "w a q q");
    let Some(Dialog::Ask(question)) = &state.modal else { panic!("{:?}", state.modal) };
    assert!(question.lines.join(" ").contains("svc00, svc01"), "{question:?}");
}

#[test]
fn the_cursor_moves_through_all_groups_and_warnings_are_acknowledged_for_all() {
    let mut state = planned(120, 40);
    let group = |state: &State| match state.screens.last() {
        Some(OpenScreen::Plan(plan)) => plan.goal.group().name.clone(),
        other => panic!("{other:?}"),
    };
    press(&mut state, "end");
    assert_eq!(group(&state), "svc01");
    press(&mut state, "home");
    assert_eq!(group(&state), "shop");
    let mut seen = vec![group(&state)];
    for _ in 0..20 {
        press(&mut state, "down");
        if seen.last() != Some(&group(&state)) {
            seen.push(group(&state));
        }
    }
    assert_eq!(seen, ["shop", "svc00", "svc01"]);
    press(&mut state, "s");
    let Some(OpenScreen::Plan(plan)) = state.screens.last() else { panic!() };
    assert!(plan.each().all(|one| one.stepping == plan.stepping));
}

#[test]
fn groups_that_change_nothing_come_last_and_are_left_out() {
    let mut state = scaled(120, 40, "queue", "");
    let mut stopped = state.model.clusters[ClusterId::FIRST].world.services["orders-n1-id"].clone();
    stopped.mode = pinnace_core::swarm::ServiceMode::Replicated(0);
    let seen = vec![Observation::SomeServices(vec![stopped])];
    send(&mut state, Msg::Observed { cluster: ClusterId::FIRST, seen });
    mark(&mut state, &["orders-n1", "queue"]);
    press(&mut state, "d");
    let names = |state: &State| goals(state).iter().map(|goal| goal.group().name.clone()).collect::<Vec<_>>();
    assert_eq!(names(&state), ["queue", "orders"]);
    assert!(lines_of(&state).join("\n").contains("Change 1 service"), "{:?}", lines_of(&state));
    found(&mut state, "rabbitmq:4.1-management", '4');
    assert_eq!(applied(&press(&mut state, "w a")).map(|(group, _)| group).as_deref(), Some("queue"));
    press(&mut state, "q q");
    let Some(Dialog::Ask(question)) = &state.modal else { panic!("{:?}", state.modal) };
    assert!(!question.lines.join(" ").contains("orders"), "{question:?}");
}
