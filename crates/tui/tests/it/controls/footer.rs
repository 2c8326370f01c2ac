//! Tests that the footer starts with the most useful keys for the selected row, and says what each key will do.

use pinnace_core::plan::{Goal, NodeAction};
use pinnace_core::swarm::{Node, TaskState};
use pinnace_tui::app::State;
use pinnace_tui::app::stack::OpenScreen;
use pinnace_tui::msg::Msg;
use pinnace_tui::screens::fleet::rows::FleetRowId;

use crate::fixture::{One, PG, console, pinned, press, seen, six_nodes};
use crate::pictures::screens::lines_of;
use crate::scenario;

fn footer(state: &State) -> String {
    lines_of(state).last().unwrap().trim().to_owned()
}

#[test]
fn the_target_of_a_rollback_is_named_whole_or_not_at_all() {
    for (width, expected) in [(80, "R roll back  l logs"), (120, "R roll back to 17.9-spock5.0.6-standard-2  l logs")] {
        let footer = footer(&scenario::night(width, 24));
        assert!(footer.starts_with(expected), "{width}: {footer}");
    }
}

#[test]
fn a_footer_has_five_to_ten_keys_and_that_of_a_service_has_image_and_pins() {
    for width in [80, 120, 200] {
        let mut state = scenario::night(width, 60);
        press(&mut state, "home");
        for _ in 0..state.fleet.list.rows.len() {
            let keys = footer(&state);
            assert!((5..=10).contains(&keys.split("  ").count()), "{keys}");
            if state.fleet.row().is_some_and(|row| row.service().is_some()) {
                assert!(keys.contains("I image  p pins"), "{keys}");
            }
            press(&mut state, "down");
        }
    }
}

#[test]
fn the_key_back_to_the_pin_names_its_image() {
    let mut seen = seen(crate::fixture::bad_night(6), six_nodes(), Vec::new());
    seen.extend(crate::fixture::history());
    let mut state = console(120, 40, seen);
    press(&mut state, "n n");
    let footer = footer(&state);
    assert!(footer.contains("= restore pin my-custom-image  A accept"), "{footer}");
}

#[test]
fn another_tag_of_the_present_build_is_no_rollback_target() {
    for (digit, known) in [('1', "R roll back  I"), ('2', "R roll back to 4.0-management  I")] {
        let mut state = console(120, 40, seen(crate::fixture::bad_night(6), six_nodes(), Vec::new()));
        state.fleet.cursor = Some(FleetRowId::Service("queue-id".into()));
        scenario::send(&mut state, Msg::Tick);
        assert!(footer(&state).starts_with("l logs  R roll back to 4.0-management? "), "{}", footer(&state));
        scenario::found(&mut state, "rabbitmq:4.1-management", '1');
        scenario::found(&mut state, "rabbitmq:4.0-management", digit);
        assert!(footer(&state).starts_with(&format!("l logs  {known}")), "{digit}: {}", footer(&state));
    }
}

/// Returns a console with a service whose only node is drained or full.
fn without_node(says: &str, nodes: Vec<Node>) -> State {
    let one = One::new("solo", &pinned(PG, '2'), 1)
        .before("wrk-3", &pinned(PG, '1'), 86_400)
        .task("wrk-3", TaskState::Shutdown, 60, "")
        .task("", TaskState::Pending, 58, says)
        .with(|one| one.service.running = Some(0));
    console(120, 40, seen(vec![one], nodes, Vec::new()))
}

#[test]
fn a_service_without_a_node_is_helped_by_the_node_and_not_by_another_image() {
    let drained = "no suitable node (1 node not available for new tasks)";
    let mut state = without_node(drained, six_nodes());
    let text = footer(&state);
    assert!(text.starts_with("o change node wrk-3  W why  l logs  R roll back to"), "{text}");
    for keys in ["o enter", "esc W o enter"] {
        press(&mut state, keys);
        let Some(OpenScreen::Plan(plan)) = state.screens.last() else {
            panic!("{keys}: {}", lines_of(&state).join("\n"))
        };
        let Goal::Nodes { nodes, action, .. } = &plan.goal else { panic!("{:?}", plan.goal) };
        assert_eq!((nodes[0].as_str(), *action), ("wrk-3-id", NodeAction::Activate), "{keys}");
    }
    let mut nodes = six_nodes();
    nodes.truncate(4);
    let full = footer(&without_node("no suitable node (insufficient resources on 4 nodes)", nodes.clone()));
    assert!(full.starts_with("W why  l logs  R roll back to"), "{full}");
    // If the image does not support the nodes' platform, the fix is a different image.
    let foreign = footer(&without_node("no suitable node (unsupported platform on 4 nodes)", nodes));
    assert!(foreign.starts_with("W why") && foreign.contains("R roll back to"), "{foreign}");
}

#[test]
fn a_drained_node_is_described_once() {
    let lines = lines_of(&scenario::on_node(80, 24, "wrk-3"));
    let state = lines.iter().find(|line| line.starts_with("│ state ")).unwrap_or_else(|| panic!("{lines:#?}"));
    assert_eq!(state.matches("drain").count(), 1, "{lines:#?}");
}

#[test]
fn after_the_first_key_of_a_sequence_the_footer_shows_the_others() {
    let mut state = scenario::night(80, 24);
    press(&mut state, "z");
    let shown = lines_of(&state).last().cloned().unwrap_or_default();
    assert!(shown.starts_with(" z a "), "{shown}");
    press(&mut state, "a");
    assert!(!lines_of(&state).last().unwrap().contains("z a"), "the sequence has ended");
}
