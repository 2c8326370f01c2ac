//! Tests that on a protected cluster, resuming a change requires the same confirmations as applying a plan.

use pinnace_core::change::OperatorCommand;
use pinnace_core::plan::PlanKind;
use pinnace_core::settings::WriteProtection;
use pinnace_core::swarm::GroupKey;
use pinnace_core::world::Observation;
use pinnace_tui::app::{Dialog, State};
use pinnace_tui::model::clusters::ClusterId;
use pinnace_tui::msg::{Effect, Msg};
use pinnace_tui::prompts::{ActionToConfirm, FooterInputPurpose};

use crate::fixture::press;
use crate::scenario::{self, send, type_text};

/// Returns a console that shows another operator's unfinished change on a protected cluster.
fn left() -> State {
    let mut state = scenario::left(120, 40);
    state.model.clusters[ClusterId::FIRST].guard = WriteProtection::Protected;
    state
}

/// If the effects take over a change, returns the operator's order and reason.
fn resumed(effects: &[Effect]) -> Option<(OperatorCommand, &str)> {
    effects.iter().find_map(|effect| match effect {
        Effect::Execute { admitted, .. } => Some((admitted.takeover()?.order, admitted.reason())),
        _ => None,
    })
}

#[test]
fn resuming_wants_a_reason_and_the_name_of_the_cluster() {
    for (key, order) in [("C", OperatorCommand::Continue), ("K", OperatorCommand::KeepAsIs)] {
        let mut state = left();
        assert_eq!(resumed(&press(&mut state, key)), None);
        assert!(
            state.model.notice.as_ref().unwrap().text.contains("a change needs a reason"),
            "{:?}",
            state.model.notice
        );
        type_text(&mut state, "the rest");
        assert_eq!(resumed(&press(&mut state, "enter")), None);
        type_text(&mut state, "another");
        assert_eq!(resumed(&press(&mut state, "enter")), None);
        assert!(state.model.notice.as_ref().unwrap().text.contains("the name of this cluster is prod-eu"));
        type_text(&mut state, "prod-eu");
        assert_eq!(resumed(&press(&mut state, "enter")), None, "the question says what it does");
        assert_eq!(resumed(&press(&mut state, "enter")), Some((order, "the rest")));
    }
}

#[test]
fn rolling_back_to_what_ran_wants_neither() {
    let mut state = left();
    assert_eq!(resumed(&press(&mut state, "R enter")), Some((OperatorCommand::RollBack, "")));
}

#[test]
fn undoing_a_rollback_wants_both() {
    let mut state = left();
    let group = GroupKey::parse("database/storefront").unwrap();
    let entry = state.model.clusters[ClusterId::FIRST].world.history(&group).unfinished().unwrap().clone();
    let (change, mut record) = (entry.ticket.change, entry.record.unwrap());
    record.plan.kind = PlanKind::Rollback;
    let seen = vec![Observation::Record { change, record: Some(Box::new(record)) }];
    send(&mut state, Msg::Observed { cluster: ClusterId::FIRST, seen });
    assert_eq!(resumed(&press(&mut state, "R enter")), None);
    let what = FooterInputPurpose::ReasonFor(ActionToConfirm::OperatorCommand(OperatorCommand::RollBack));
    assert!(matches!(&state.modal, Some(Dialog::FooterInput(input)) if input.what == what), "no reason was typed");
}

#[test]
fn leaving_the_questions_changes_nothing() {
    let mut state = left();
    press(&mut state, "C");
    type_text(&mut state, "the rest");
    press(&mut state, "enter esc");
    assert_eq!(state.modal.as_ref().map(|_| ()), None);
    assert_eq!(resumed(&press(&mut state, "enter")), None);
}
