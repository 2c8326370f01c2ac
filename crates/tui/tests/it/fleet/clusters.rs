//! Tests of several clusters in one console: what the inactive clusters report, how to find a cluster, and when the
//! console connects.

use pinnace_core::sample::{NOW, service};
use pinnace_core::settings::WriteProtection;
use pinnace_core::swarm::{Role, ServiceMode};
use pinnace_core::time::Time;
use pinnace_core::world::{ConnectionState, EngineInfo, Observation};
use pinnace_tui::app::State;
use pinnace_tui::app::remembered::RememberedLayout;
use pinnace_tui::app::stack::OpenScreen;
use pinnace_tui::app::update::update;
use pinnace_tui::config::Config;
use pinnace_tui::layout::TerminalSize;
use pinnace_tui::model::clusters::{ClusterId, ClusterState};
use pinnace_tui::msg::{ArrivedMsg, Effect, Msg};
use pinnace_tui::screens::fleet::rows::{FleetRow, FleetRowId};

use crate::fixture::{self, console, node, press};
use crate::pictures::screens::{lines_of, picture, table_of};
use crate::scenario::type_text;

/// A console on `prod`, with a failing service on `edge`, and a Docker context that was never opened.
pub fn two_and_a_context() -> State {
    let clusters = vec![
        ClusterState::new("prod", "ssh://prod"),
        ClusterState::new("edge", "ssh://edge"),
        ClusterState::new("laptop", "unix:///laptop.sock").closed(),
    ];
    let mut state = State::new(clusters, Config::default(), TerminalSize { width: 120, height: 40 }, NOW, 0);
    for ((cluster, name), running) in ClusterId::numbered(["shop_web", "cam_sync"]).zip([1, 0]) {
        let mut one = service(name, "r/web:1");
        (one.mode, one.running) = (ServiceMode::Replicated(1), Some(running));
        let seen = vec![
            Observation::Link(ConnectionState::Live),
            Observation::Nodes(vec![node("mgr-1", Role::Manager)]),
            Observation::Services(vec![one]),
        ];
        update(&mut state, ArrivedMsg { at: NOW, msg: Msg::Observed { cluster, seen } });
    }
    state
}

fn name(state: &State) -> &str {
    &state.model.cluster().name
}

#[test]
fn a_context_is_connected_once_it_is_opened() {
    let mut state = two_and_a_context();
    let connects = |effects: Vec<Effect>| effects.iter().filter(|one| matches!(one, Effect::Connect { .. })).count();
    assert_eq!(connects(press(&mut state, "shift-tab down enter")), 0);
    assert_eq!(name(&state), "edge");
    assert_eq!(connects(press(&mut state, "shift-tab down enter")), 1);
    assert_eq!((name(&state), &state.model.world().link), ("laptop", &ConnectionState::Connecting));
    assert_eq!(connects(press(&mut state, "shift-tab up enter shift-tab down enter")), 0, "once is enough");
}

#[test]
fn next_trouble_moves_to_a_cluster_that_needs_attention() {
    let mut state = two_and_a_context();
    let chosen = |state: &State| state.model.clusters[state.fleet.cluster].name.clone();
    press(&mut state, "shift-tab");
    for keys in ["n", "n", "up N"] {
        press(&mut state, keys);
        assert_eq!((chosen(&state).as_str(), &state.model.notice), ("edge", &None), "{keys}");
    }
    assert_eq!(name(&state), "edge", "the screen follows the cursor");
}

#[test]
fn next_trouble_moves_to_a_node_that_takes_no_tasks() {
    let mut state = console(120, 40, fixture::seen(fixture::bad_night(9), fixture::six_nodes(), Vec::new()));
    press(&mut state, "tab end");
    press(&mut state, "n");
    assert_eq!(state.model.notice, None);
    let chosen = state.fleet.node_id.clone().and_then(|id| state.model.world().nodes.get(&id));
    assert!(chosen.is_some_and(|node| !node.takes_tasks()), "{chosen:?}");
}

#[test]
fn the_filter_names_another_cluster() {
    let mut state = two_and_a_context();
    press(&mut state, "/ c l u s t e r : e d g e space s y n c");
    assert_eq!(name(&state), "prod", "nothing changes while it is typed");
    press(&mut state, "enter");
    assert_eq!((name(&state), state.fleet.filter.typed()), ("edge", "sync"));
    assert!(state.fleet.list.rows.iter().filter_map(FleetRow::service).any(|row| row.name == "cam_sync"));
    press(&mut state, "/ ctrl-u c l u s t e r : x enter");
    assert_eq!((name(&state), state.fleet.filter.typed()), ("edge", ""));
    assert!(state.model.messages.back().is_some_and(|notice| notice.text == "no cluster `x`"));
}

#[test]
fn a_service_of_another_cluster_is_found_and_its_trouble_is_on_every_screen() {
    let mut state = two_and_a_context();
    press(&mut state, ": c a m s y n c");
    let lines = lines_of(&state);
    assert!(lines.iter().any(|line| line.contains("cam_sync") && line.contains("edge")), "{lines:#?}");
    press(&mut state, "enter");
    assert_eq!(name(&state), "edge");
    assert!(matches!(state.screens.last(), Some(OpenScreen::Service(screen)) if screen.name == "cam_sync"));
    press(&mut state, "esc : c a m space e d g e");
    assert!(
        lines_of(&state).iter().any(|line| line.contains("cam_sync")),
        "the name of the shown cluster finds it too"
    );
    press(&mut state, "esc esc shift-tab up enter h");
    assert_eq!(name(&state), "prod");
    assert!(lines_of(&state).iter().any(|line| line.starts_with("│ 2 edge ") && line.contains("✖ 1")));
}

#[test]
fn the_history_opened_from_the_pane_is_that_of_the_chosen_cluster() {
    let mut state = two_and_a_context();
    state.model.are_lists_hidden = true;
    press(&mut state, "shift-tab down h");
    assert!(matches!(state.screens.last(), Some(OpenScreen::History(_))));
    assert_eq!(name(&state), "edge");
    press(&mut state, "esc");
    assert_eq!(name(&state), "prod");
}

#[test]
fn two_addresses_of_one_swarm_share_the_strictest_protection() {
    let mut state = two_and_a_context();
    let ids: Vec<ClusterId> = ClusterId::numbered([(), ()]).map(|(id, ())| id).collect();
    let (prod, edge) = (ids[0], ids[1]);
    state.model.clusters[edge].guard = WriteProtection::Protected;
    for (cluster, swarm, expected) in [
        (prod, "one", WriteProtection::None),
        (edge, "two", WriteProtection::None),
        (edge, "one", WriteProtection::Protected),
    ] {
        let engine = EngineInfo { swarm: swarm.to_owned(), ..EngineInfo::default() };
        update(
            &mut state,
            ArrivedMsg { at: NOW, msg: Msg::Observed { cluster, seen: vec![Observation::Engine(engine)] } },
        );
        assert_eq!(state.model.clusters[prod].guard, expected, "{swarm}");
    }
}

/// Sends observations of the named cluster.
pub fn see(state: &mut State, name: &str, at: Time, seen: Vec<Observation>) {
    let found =
        ClusterId::numbered(0..9).find(|(id, _)| state.model.clusters.get(*id).is_some_and(|one| one.name == name));
    let msg = Msg::Observed { cluster: found.unwrap().0, seen };
    update(state, ArrivedMsg { at, msg });
}

/// Returns the cluster headings from top to bottom, each with the names of the services listed below it.
fn listed(state: &State) -> Vec<String> {
    let mut all: Vec<String> = Vec::new();
    for line in table_of(state) {
        let word = |name: &&&str| line.contains(**name);
        let clusters = ["prod cluster", "edge cluster", "laptop cluster"];
        all.extend(clusters.iter().find(word).map(|name| name.trim_end_matches(" cluster").to_owned()));
        if let (Some(last), Some(name)) = (all.last_mut(), ["shop_web", "cam_sync"].iter().find(word)) {
            last.push(' ');
            last.push_str(name);
        }
    }
    all
}

/// A console that lists all clusters of [`two_and_a_context`], with the details pane hidden.
fn all_of_them() -> State {
    let mut state = two_and_a_context();
    press(&mut state, "| | c");
    state
}

#[test]
fn all_clusters_are_listed_with_trouble_first_and_keys_act_on_the_cluster_of_the_row() {
    let mut state = all_of_them();
    assert_eq!(listed(&state), ["edge cam_sync", "prod shop_web", "laptop"]);
    assert_eq!(name(&state), "prod", "the cursor stays on its row");
    press(&mut state, "n enter");
    assert!(matches!(state.screens.last(), Some(OpenScreen::Service(screen)) if screen.name == "cam_sync"));
    assert_eq!(name(&state), "edge");
    press(&mut state, "esc");
    assert_eq!(listed(&state).len(), 3, "the way back leads to all clusters");
    press(&mut state, "d");
    let Some(OpenScreen::Plan(plan)) = state.screens.last() else { panic!("{:?}", state.model.notice) };
    assert_eq!(state.model.clusters[plan.cluster].name, "edge");
    press(&mut state, "esc c");
    assert_eq!((name(&state), listed(&state).len()), ("edge", 0), "one cluster again: that of the row");
}

#[test]
fn a_cluster_is_folded_by_its_heading() {
    let mut state = all_of_them();
    press(&mut state, "home enter");
    assert_eq!(listed(&state), ["edge", "prod shop_web", "laptop"]);
    press(&mut state, "end n");
    assert_eq!(
        (name(&state), state.fleet.row().map(FleetRow::id)),
        ("edge", Some(FleetRowId::Cluster)),
        "it hides trouble"
    );
    press(&mut state, "right down");
    assert_eq!(state.fleet.row().and_then(FleetRow::service).map(|row| row.name.as_str()), Some("cam_sync"));
    press(&mut state, "left");
    assert_eq!(state.fleet.row().map(FleetRow::id), Some(FleetRowId::Cluster));
}

#[test]
fn a_filter_searches_all_clusters_and_can_name_one() {
    for (typed, expected) in [
        ("r/web:1", &["edge cam_sync", "prod shop_web", "laptop"][..]),
        ("shop", &["prod shop_web", "laptop"]),
        ("shop cluster:prod", &["prod shop_web"]),
        ("cluster:edge", &["edge cam_sync"]),
        ("!cluster:edge", &["prod shop_web", "laptop"]),
    ] {
        let mut state = all_of_them();
        press(&mut state, "/");
        type_text(&mut state, typed);
        press(&mut state, "enter");
        assert_eq!(listed(&state), expected, "{typed}");
        assert!(state.fleet.row().is_some_and(|row| row.service().is_some()), "{typed}: the cursor is on a match");
        press(&mut state, "esc");
        assert_eq!(listed(&state).len(), 3, "{typed}");
    }
}

#[test]
fn a_cluster_that_does_not_answer_keeps_its_rows_as_old() {
    let mut state = all_of_them();
    let lost = ConnectionState::Lost { why: "connection refused".into(), hint: "is the engine up?".into() };
    see(&mut state, "prod", Time(NOW.0 + 180_000), vec![Observation::Link(lost)]);
    let lines = lines_of(&state);
    let line = |text: &str| lines.iter().find(|line| line.contains(text)).unwrap();
    assert!(line("prod cluster").contains("no answer for 3m; showing old data · connection refused"), "{lines:#?}");
    assert!(line("? shop_web").contains(" ok "), "{lines:#?}");
    assert!(line("cam_sync").contains(" failing ") || line("cam_sync").contains("pending"), "{lines:#?}");
}

#[test]
fn a_context_in_the_list_is_connected_by_enter_and_not_by_the_cursor() {
    let mut state = all_of_them();
    let connects = |effects: Vec<Effect>| effects.iter().filter(|one| matches!(one, Effect::Connect { .. })).count();
    assert_eq!(connects(press(&mut state, "end")), 0);
    assert_eq!((name(&state), &state.model.world().link), ("laptop", &ConnectionState::Closed));
    assert!(lines_of(&state).iter().any(|line| line.contains("not connected; press enter to connect")));
    assert_eq!(connects(press(&mut state, "enter")), 1);
}

#[test]
fn the_next_console_lists_all_clusters_again_unless_one_is_named() {
    let mut state = two_and_a_context();
    let effects = press(&mut state, "c");
    let saved = effects.iter().find_map(|effect| if let Effect::SaveLayout(text) = effect { Some(text) } else { None });
    let layout = RememberedLayout::read(saved.unwrap()).unwrap();
    assert!(
        !press(&mut state, "n").iter().any(|effect| matches!(effect, Effect::SaveLayout(_))),
        "a move is no choice"
    );
    for (is_named, expected) in [(false, 3), (true, 0)] {
        let mut next = two_and_a_context();
        layout.restore(&mut next, is_named);
        update(&mut next, ArrivedMsg { at: NOW, msg: Msg::Tick });
        assert_eq!(listed(&next).len(), expected);
    }
}

#[test]
fn pictures() {
    for (width, height) in [(80, 24), (120, 40), (200, 60)] {
        let mut state = console(width, height, fixture::seen(fixture::bad_night(9), fixture::six_nodes(), Vec::new()));
        let services = fixture::bad_night(3).split_off(6);
        see(&mut state, "staging", NOW, fixture::seen(services, vec![node("stg-1", Role::Manager)], Vec::new()));
        press(&mut state, "c");
        insta::assert_snapshot!(format!("all_clusters_{width}x{height}"), picture(&state));
    }
}
