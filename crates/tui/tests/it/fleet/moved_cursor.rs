//! Tests of keys pressed just after the selected row has disappeared, and of rows that must stay in the list.

use pinnace_core::swarm::TaskState;
use pinnace_core::world::Observation;
use pinnace_tui::app::State;
use pinnace_tui::model::clusters::ClusterId;
use pinnace_tui::msg::Msg;
use pinnace_tui::screens::fleet::rows::{FleetRow, FleetRowId};

use crate::fixture::{self, One, console, press, six_nodes};
use crate::scenario::{night, pass, send};

fn observe(state: &mut State, seen: Vec<Observation>) {
    send(state, Msg::Observed { cluster: ClusterId::FIRST, seen });
}

fn select(state: &mut State, service: &str) {
    state.fleet.cursor = Some(FleetRowId::Service(format!("{service}-id").into()));
}

#[test]
fn a_key_for_a_service_that_was_just_removed_changes_no_other() {
    for key in ["d", "R", "+", "space"] {
        let mut state = night(120, 40);
        select(&mut state, "shop_web");
        observe(&mut state, vec![Observation::GoneServices(vec!["shop_web-id".into()])]);
        press(&mut state, key);
        assert!(state.screens.is_empty() && state.modal.is_none(), "{key}");
        let said = state.model.notice.take().unwrap();
        assert!(said.text.contains("shop_web is no longer listed"), "{key}: {}", said.text);
        assert!(said.hint.contains("press the key again"), "{key}: {}", said.hint);
    }
}

#[test]
fn a_key_that_comes_later_is_for_the_row_on_the_screen() {
    let mut state = night(120, 40);
    select(&mut state, "shop_web");
    observe(&mut state, vec![Observation::GoneServices(vec!["shop_web-id".into()])]);
    pass(&mut state, 1500);
    press(&mut state, "d");
    assert_eq!(state.screens.len(), 1);
}

#[test]
fn a_selected_group_stays_while_trouble_takes_its_room() {
    let one =
        |at: usize| One::new(&format!("s{}_x{at}", at / 10), "r.example/app:1", 1).stack(&format!("s{}", at / 10));
    let all: Vec<One> = (0..200).map(|at| one(at).up("mgr-1", 3600)).collect();
    let mut state = console(120, 30, fixture::seen(all, six_nodes(), Vec::new()));
    let heading =
        state.fleet.list.rows.iter().find(|row| matches!(row, FleetRow::Group(row) if row.group.name == "s14"));
    let heading = heading.unwrap().id();
    state.fleet.cursor = Some(heading.clone());
    let failed = |at: usize| {
        let id = format!("s{}_x{at}-id", at / 10);
        let mut tasks = state.model.clusters[ClusterId::FIRST].world.tasks(&id.as_str().into()).to_vec();
        (tasks[0].state, tasks[0].error) = (TaskState::Rejected, "No such image: r.example/app:1".into());
        Observation::Tasks { service: id.into(), tasks }
    };
    let storm = (0..30).map(failed).collect();
    observe(&mut state, storm);
    assert_eq!(state.fleet.row().map(FleetRow::id), Some(heading));
}

#[test]
fn the_screen_of_a_removed_service_changes_no_namesake() {
    let mut state = night(120, 40);
    select(&mut state, "shop_web");
    press(&mut state, "enter");
    let mut namesake = state.model.world().services["shop_web-id"].clone();
    namesake.id = "another-id".into();
    observe(
        &mut state,
        vec![Observation::GoneServices(vec!["shop_web-id".into()]), Observation::SomeServices(vec![namesake])],
    );
    press(&mut state, "d");
    assert_eq!(state.screens.len(), 1, "no plan: {:?}", state.model.notice);
}
