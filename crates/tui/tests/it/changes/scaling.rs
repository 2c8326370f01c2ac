//! Tests of the keys that scale a service: the resulting goals, refusals and screens.

use pinnace_core::change::ChangeState;
use pinnace_core::plan::{Goal, ReplicaTarget, Replicas};
use pinnace_core::swarm::{ServiceMode, Task, TaskState};
use pinnace_core::world::Observation;
use pinnace_tui::app::State;
use pinnace_tui::app::stack::OpenScreen;
use pinnace_tui::model::clusters::ClusterId;
use pinnace_tui::msg::{Effect, Msg};
use pinnace_tui::screens::plan::PlanState;

use crate::fixture::{change, press};
use crate::pictures::screens::{lines_of, picture};
use crate::scenario::{self, scaled, send, type_text};

fn plan(state: &State) -> &PlanState {
    match state.screens.last() {
        Some(OpenScreen::Plan(plan)) => plan,
        other => panic!("{other:?}"),
    }
}

fn target(state: &State, service: &str) -> ReplicaTarget {
    let Goal::Scale { replicas, .. } = &plan(state).goal else { panic!("{:?}", plan(state).goal) };
    replicas[service]
}

/// Edits a service, and sends the result to the console as an observation.
fn report(state: &mut State, service: &str, change: impl Fn(&mut pinnace_core::swarm::Service)) {
    let mut service = state.model.clusters[ClusterId::FIRST].world.services[format!("{service}-id").as_str()].clone();
    change(&mut service);
    let seen = vec![Observation::SomeServices(vec![service])];
    send(state, Msg::Observed { cluster: ClusterId::FIRST, seen });
}

#[test]
fn one_more_or_less_and_again_in_the_plan() {
    let mut state = scaled(120, 40, "shop_web", "+");
    assert_eq!(target(&state, "shop_web"), ReplicaTarget::Count(6));
    press(&mut state, "+ + -");
    assert_eq!(target(&state, "shop_web"), ReplicaTarget::Count(7));
    assert_eq!(state.screens.len(), 1, "the same plan changes");
    let effects = press(&mut state, "a");
    let applied = effects.iter().find_map(|effect| match effect {
        Effect::Execute { admitted, .. } => admitted.plan().steps[0].replicas(),
        _ => None,
    });
    assert_eq!(applied, Some(Replicas { from: 5, to: 7 }));
}

#[test]
fn a_number_is_typed_and_checked() {
    let mut state = scaled(120, 40, "shop_web", "#");
    type_text(&mut state, "many");
    press(&mut state, "enter");
    assert!(
        state.model.notice.as_ref().unwrap().text.contains("`many` is not a number of replicas"),
        "{:?}",
        state.model.notice
    );
    assert!(state.screens.is_empty() && state.modal.is_some(), "the text stays");
    press(&mut state, "ctrl-u 2 enter");
    assert_eq!(target(&state, "shop_web"), ReplicaTarget::Count(2));
    press(&mut state, "# esc");
    assert_eq!(target(&state, "shop_web"), ReplicaTarget::Count(2), "esc changes nothing");
    assert_eq!(state.fleet.filter.typed(), "");
}

#[test]
fn a_typed_difference_counts_from_the_number_on_the_screen() {
    let mut state = scaled(120, 40, "shop_web", "# - 6 enter");
    assert!(
        state.model.notice.as_ref().unwrap().text.contains("cannot scale down by 6: the replica count is 5"),
        "{:?}",
        state.model.notice
    );
    assert!(state.screens.is_empty() && state.modal.is_some(), "the text stays");
    press(&mut state, "ctrl-u + 2 enter");
    assert_eq!(target(&state, "shop_web"), ReplicaTarget::Count(7));
    press(&mut state, "# - 1 enter");
    assert_eq!(target(&state, "shop_web"), ReplicaTarget::Count(6));
}

#[test]
fn a_stopped_service_starts_and_what_has_no_number_says_so() {
    let mut state = scaled(120, 40, "shop_web", "");
    report(&mut state, "shop_web", |service| service.mode = ServiceMode::Replicated(0));
    press(&mut state, "-");
    assert!(state.model.notice.as_ref().unwrap().text.contains("already stopped"), "{:?}", state.model.notice);
    press(&mut state, "+");
    assert_eq!(target(&state, "shop_web"), ReplicaTarget::Start);
    press(&mut state, "esc");
    report(&mut state, "shop_web", |service| service.mode = ServiceMode::Global);
    for key in ["+", "-", "#"] {
        press(&mut state, key);
        assert!(state.model.notice.as_ref().unwrap().text.contains("one task per node"), "{:?}", state.model.notice);
    }
    assert!(state.screens.is_empty() && state.modal.is_none());
}

#[test]
fn the_permanent_fix_has_the_number() {
    let mut state = scaled(120, 40, "shop_web", "+");
    let effects = press(&mut state, "Y");
    assert!(format!("{:?}", state.model.notice).contains("for the stack file: web"), "{:?}", state.model.notice);
    assert!(!effects.is_empty());
    let mut state = scaled(120, 40, "storefront-n2-host-3", "-");
    assert!(press(&mut state, "Y").is_empty(), "the database's spec has no such number");
}

#[test]
fn screens_of_scaling() {
    for name in ["scale-up", "scale-down", "scale-rollout", "scale-database", "scale-stop", "scaling"] {
        for (width, height) in [(80, 24), (120, 40)] {
            let state = scenario::told(name, width, height).unwrap();
            insta::assert_snapshot!(format!("{}_{width}x{height}", name.replace('-', "_")), picture(&state));
        }
    }
}

/// A change polls its service's tasks more often than the console does, so the two views can disagree.
#[test]
fn a_task_that_a_change_starts_is_in_one_state() {
    let mut state = scenario::scaling(120, 40);
    let mut tasks = state.model.clusters[ClusterId::FIRST].world.tasks(&"shop_web-id".into()).to_vec();
    tasks.push(Task { id: "new".into(), slot: Some(6), state: TaskState::Pending, ..tasks[0].clone() });
    let seen = vec![Observation::Tasks { service: "shop_web-id".into(), tasks }];
    send(&mut state, Msg::Observed { cluster: ClusterId::FIRST, seen });
    let lines = lines_of(&state);
    assert!(lines.iter().any(|line| line.contains("slot 6   running")), "{lines:#?}");
    assert!(!lines.iter().any(|line| line.contains("slot 6   pending")), "{lines:#?}");
}

#[test]
fn a_number_is_never_for_the_service_that_took_the_place() {
    let mut state = scaled(120, 40, "shop_web", "#");
    type_text(&mut state, "3");
    let seen = vec![Observation::GoneServices(vec!["shop_web-id".into()])];
    send(&mut state, Msg::Observed { cluster: ClusterId::FIRST, seen });
    press(&mut state, "enter");
    assert!(state.screens.is_empty() && state.modal.is_none());
    assert!(
        state.model.notice.as_ref().unwrap().text.contains("changed while you were typing"),
        "{:?}",
        state.model.notice
    );
}

#[test]
fn without_an_older_image_a_rollback_names_the_way_to_undo_the_scaling() {
    let mut state = scaled(120, 40, "shop_web", "+");
    let scaling = plan(&state).shown.plan.clone();
    press(&mut state, "esc");
    let unit = ("shop_web", "web", "nginx:1.29", "nginx:1.29");
    let mut seen = change(&scaling.group.to_string(), 1, ChangeState::Done, 0, &[unit]);
    for one in &mut seen {
        if let Observation::Record { record: Some(record), .. } = one {
            record.plan = scaling.clone();
        }
    }
    seen.push(Observation::Tasks { service: "shop_web-id".into(), tasks: Vec::new() });
    send(&mut state, Msg::Observed { cluster: ClusterId::FIRST, seen });
    press(&mut state, "R");
    assert!(state.screens.is_empty(), "no plan opens");
    assert!(
        format!("{:?}", state.model.notice).contains("to undo it, press `h`, then `R`"),
        "{:?}",
        state.model.notice
    );
}
