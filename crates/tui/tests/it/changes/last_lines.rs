//! Tests of the lines that the console prints on exit.

use pinnace_core::change::{ChangeEventKind, ChangeState};
use pinnace_tui::app::last_lines::LeftChanges;
use pinnace_tui::model::clusters::ClusterId;
use pinnace_tui::model::tour::Tour;
use pinnace_tui::msg::Msg;

use crate::scenario::{self, CHANGE, event, send};

#[test]
fn a_unit_in_work_is_awaited_and_the_outcome_is_named() {
    let mut state = scenario::working(120, 40);
    let left = LeftChanges::of(&state);
    assert_eq!(left.awaited(&state), ["finishing the current step of the change to storefront …"]);
    event(&mut state, ChangeEventKind::Ended { state: ChangeState::Done, text: String::new() });
    assert_eq!(left.outcomes(&state), ["the change to storefront ended: done"]);
}

#[test]
fn an_unfinished_change_is_named_with_the_whole_command_that_continues_it() {
    let mut state = scenario::asking(120, 40);
    let left = LeftChanges::of(&state);
    assert!(left.awaited(&state).is_empty(), "it waits for an answer: no unit is in work");
    send(&mut state, Msg::ChangeEnded { cluster: ClusterId::FIRST, change: CHANGE.into(), text: "detached".into() });
    for (name, option) in
        [("default", ""), ("prod-eu", " --context prod-eu"), ("ssh://ops@mgr-1", " --host ssh://ops@mgr-1")]
    {
        name.clone_into(&mut state.model.clusters[ClusterId::FIRST].name);
        let command =
            format!("the change to storefront is unfinished; continue with `pinnace resume storefront#1{option}`");
        assert_eq!(left.outcomes(&state), [command]);
    }
    state.model.clusters[ClusterId::FIRST].has_local_journal = true;
    assert!(
        left.outcomes(&state)[0].ends_with("--host ssh://ops@mgr-1 --journal disk`"),
        "{:?}",
        left.outcomes(&state)
    );
    state.model.tour = Some(Tour::default());
    assert_eq!(left.outcomes(&state), ["the change to storefront is unfinished, and ends with the demo"]);
}

#[test]
fn without_a_running_change_nothing_is_said() {
    let state = scenario::done(120, 40);
    let left = LeftChanges::of(&state);
    assert!(left.awaited(&state).is_empty() && left.outcomes(&state).is_empty());
}
