//! Tests of the placement tab, which explains node by node why a task is pending.

use pinnace_core::swarm::{Availability, Node, Port, Role, TaskState};
use pinnace_tui::app::{Dialog, State};
use pinnace_tui::msg::Effect;
use serde_json::json;

use crate::fixture::{One, console, node, press, seen};
use crate::pictures::screens::{lines_of, picture};

const SAYS: &str = "no suitable node (insufficient resources on 21 nodes; unsupported platform on 2 nodes; \
                    1 node not available for new tasks)";

/// Returns 24 nodes. Half are in a second zone, two have a different platform, and one is drained.
fn nodes() -> Vec<Node> {
    let one = |at: usize| {
        let mut node = node(&format!("wrk-{at:02}"), Role::Worker);
        node.labels.insert("zone".into(), if at.is_multiple_of(2) { "eu-1" } else { "eu-2" }.into());
        if at.is_multiple_of(12) {
            node.offer.architecture = "aarch64".into();
            node.platform = pinnace_core::reference::Platform::new("linux", "aarch64");
        }
        if at == 14 {
            node.availability = Availability::Drain;
        }
        node
    };
    (1..=24).map(one).collect()
}

/// Returns a console with a service that has a pending task and most kinds of placement requirement.
fn pending(width: u16, height: u16) -> State {
    let cache = (1..=24)
        .filter(|at| at % 12 != 0 && *at != 14)
        .fold(One::new("cache", "redis:8", 21).reserves(6), |one, at| one.up(&format!("wrk-{at:02}"), 9000));
    let api = One::new("shop_api", "reg.example.com/shop/api:2.8.1", 1).stack("shop").reserves(3).with(|one| {
        one.service.constraints = vec!["node.labels.zone==eu-1".into()];
        one.service.editable_fields.platforms.value = Some(json!([{ "Architecture": "amd64", "OS": "linux" }]));
        one.service.needs.ports = vec![Port { number: 8443, protocol: "tcp".into() }];
        one.service.needs.max_per_node = 1;
        one.service.running = Some(0);
    });
    let api = api.task("", TaskState::Pending, 95, SAYS);
    console(width, height, seen(vec![cache, api], nodes(), Vec::new()))
}

#[test]
fn the_nearest_of_many_nodes_come_first() {
    for (width, height) in [(80, 24), (120, 40), (200, 60)] {
        for (name, keys) in [("pending", "W"), ("pending_details", "W down enter")] {
            let mut state = pending(width, height);
            press(&mut state, "n");
            press(&mut state, keys);
            insta::assert_snapshot!(format!("{name}_{width}x{height}"), picture(&state));
        }
    }
}

#[test]
fn a_pending_service_opens_on_the_reason_and_its_keys_work() {
    let mut state = pending(80, 24);
    press(&mut state, "n");
    let shown = |state: &State| lines_of(state).join("\n");
    assert!(shown(&state).lines().last().unwrap().contains("W why"), "{}", shown(&state));
    press(&mut state, "enter");
    let text = shown(&state);
    assert!(text.contains("[placement]") && text.contains("✖ drained") && text.contains("more nodes"), "{text}");
    assert!(!text.contains("wrk-23"));
    // Enter expands the "more nodes" line, and opens a dialog on every other line.
    while shown(&state).contains("more nodes") {
        press(&mut state, "enter");
        if let Some(Dialog::Detail(_)) = state.modal {
            press(&mut state, "esc down");
        }
    }
    press(&mut state, "end");
    let copied = press(&mut state, "y");
    let Some(Effect::Copy(command)) = copied.last() else { panic!("{copied:?}") };
    assert!(command.starts_with("docker "), "{command}");
    press(&mut state, "tab");
    assert!(shown(&state).contains("[tasks]"));
    press(&mut state, "W");
    assert!(shown(&state).contains("[placement]"));
}
