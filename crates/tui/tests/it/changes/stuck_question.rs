//! Tests of the console's questions: about a stuck step, before undoing a rollback, and before taking over a change.
//! Also covers questions that no longer need an answer.

use pinnace_core::change::{ChangeEventKind, ChangeState, OperatorCommand};
use pinnace_core::swarm::GroupKey;
use pinnace_core::world::Observation;
use pinnace_tui::action::KeyContext;
use pinnace_tui::model::clusters::ClusterId;
use pinnace_tui::msg::{Effect, Msg};

use crate::fixture::press;
use crate::scenario::{self, event};

fn orders(effects: &[Effect]) -> Vec<OperatorCommand> {
    effects
        .iter()
        .filter_map(|effect| if let Effect::OperatorCommand { order, .. } = effect { Some(*order) } else { None })
        .collect()
}

#[test]
fn a_question_about_what_is_stuck_goes_by_itself() {
    let mut state = scenario::stuck(100, 30);
    press(&mut state, "C");
    assert_eq!(state.context(), KeyContext::Ask);
    event(&mut state, ChangeEventKind::Withdrawn);
    assert_eq!(state.context(), KeyContext::Change, "there is nothing to go past any more");
    assert_eq!(orders(&press(&mut state, "C")), []);
    assert!(!crate::pictures::screens::lines_of(&state).join("\n").contains("making no progress"));
    let mut state = scenario::stuck(100, 30);
    assert_eq!(orders(&press(&mut state, "C enter")), [OperatorCommand::Continue]);
    assert_eq!(orders(&press(&mut scenario::stuck(100, 30), "K")), [OperatorCommand::KeepAsIs]);
    assert_eq!(orders(&press(&mut scenario::stuck(100, 30), "R")), [OperatorCommand::RollBack]);
}

#[test]
fn the_rollback_key_leads_to_the_change_that_waits_for_an_answer() {
    let mut state = scenario::asking(100, 30);
    press(&mut state, "esc");
    assert_eq!((state.context(), state.screens.len()), (KeyContext::Fleet, 0));
    press(&mut state, "R");
    assert_eq!((state.context(), state.screens.len()), (KeyContext::Change, 1), "a plan could not be applied");
    assert_eq!(orders(&press(&mut state, "R")), [OperatorCommand::RollBack]);
}

#[test]
fn a_plan_that_is_on_the_screen_is_not_opened_again() {
    let mut state = scenario::back(100, 30);
    press(&mut state, "R");
    let open = state.screens.len();
    press(&mut state, "R R");
    assert_eq!(state.screens.len(), open);
}

#[test]
fn a_running_rollback_is_undone_only_after_a_question() {
    let mut state = scenario::applied(scenario::back(100, 30));
    assert_eq!(orders(&press(&mut state, "R")), []);
    assert_eq!(state.context(), KeyContext::Ask);
    let text = crate::pictures::screens::lines_of(&state).join("\n");
    assert!(
        text.contains("Undo this rollback?")
            && text.contains("enter undo the rollback")
            && text.contains("my-custom-image failed here before"),
        "{text}"
    );
    assert_eq!(orders(&press(&mut state, "enter")), [OperatorCommand::RollBack]);
}

#[test]
fn a_takeover_says_what_it_waits_for_and_until_when() {
    let group = GroupKey::parse("database/storefront").unwrap();
    for (owner, expected) in [
        ("", "Taking over the change: recording the new owner in the journal …"),
        ("1f2e", "Checking whether root (sudo by ops, ssh from 10.0.0.7) on mgr-1 is still running this change"),
    ] {
        let mut state = scenario::left(200, 60);
        let mut ticket = state.model.clusters[ClusterId::FIRST].world.history(&group).newest().unwrap().ticket.clone();
        (ticket.index, ticket.labels.owner, ticket.labels.state) =
            (ticket.index + 1, owner.into(), ChangeState::Running);
        let seen = vec![Observation::ChangeTicket(Box::new(ticket))];
        scenario::send(&mut state, Msg::Observed { cluster: ClusterId::FIRST, seen });
        let effects = press(&mut state, "C enter");
        assert!(
            effects
                .iter()
                .any(|effect| matches!(effect, Effect::Execute { admitted, .. } if admitted.takeover().is_some())),
            "{effects:?}"
        );
        let text = crate::pictures::screens::lines_of(&state).join("\n");
        assert!(text.contains(expected), "{text}");
        assert_eq!(text.contains("you take over after"), !owner.is_empty(), "{text}");
    }
}
