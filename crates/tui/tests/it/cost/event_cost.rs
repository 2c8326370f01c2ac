//! Tests of how many rows an event rebuilds, and that cached rows equal freshly built rows.

use std::cell::RefCell;
use std::sync::Arc;

use pinnace_core::image::registry::{Fact, FactSource, FactUpdate, ImageInfo};
use pinnace_core::reference::ImageRef;
use pinnace_core::swarm::{NodeState, TaskState};
use pinnace_core::time::Time;
use pinnace_core::world::{ApiList, ConnectionState, Observation};
use pinnace_pages::badges::Badge;
use pinnace_tui::app::State;
use pinnace_tui::app::stack::OpenScreen;
use pinnace_tui::app::update::{follow_up, is_behind, take_in, update};
use pinnace_tui::model::clusters::ClusterId;
use pinnace_tui::msg::{ArrivedMsg, Msg};
use pinnace_tui::screens::fleet::rows::{FleetRow, FleetRowsInput, ServiceRow, build};

use crate::fixture::{self, One, bad_night, console, not_found, press, six_nodes};
use crate::pictures::screens::lines_of;
use crate::scenario::{image_info, pins, resolved, send};

fn learn(state: &mut State, learned: FactUpdate) {
    send(state, Msg::QueryAnswered { cluster: ClusterId::FIRST, learned });
}

fn observe(state: &mut State, seen: Vec<Observation>) {
    send(state, Msg::Observed { cluster: ClusterId::FIRST, seen });
}

/// Returns an observation of a service's tasks, with the newest task in this state.
fn tasks(state: &State, service: &str, word: TaskState) -> Observation {
    let id = format!("{service}-id");
    let mut tasks = state.model.clusters[ClusterId::FIRST].world.tasks(&id.as_str().into()).to_vec();
    tasks[0].state = word;
    Observation::Tasks { service: id.into(), tasks }
}

fn built(state: &State) -> usize {
    state.fleet.list.rows_built()
}

/// Returns a console with a thousand failing services, each on its own row.
fn thousand() -> State {
    let service =
        |at: usize| One::new(&format!("s{}_x{at}", at / 10), "r.example/app:1", 1).stack(&format!("s{}", at / 10));
    let services = (0..1000).map(|at| service(at).task("mgr-1", TaskState::Failed, 60, "exit 1")).collect();
    console(200, 60, fixture::seen(services, six_nodes(), Vec::new()))
}

/// Finishes all deferred work.
fn settle(state: &mut State) {
    while is_behind(state) {
        follow_up(state);
    }
}

#[test]
fn a_thousand_events_keep_no_key_waiting() {
    let mut state = thousand();
    press(&mut state, "j");
    settle(&mut state);
    let before = built(&state);
    let mut services: Vec<_> = state.model.clusters[ClusterId::FIRST].world.services.values().cloned().collect();
    for service in &mut services {
        service.editable_fields.image = "r.example/app:2".into();
    }
    let is_new = |row: &FleetRow| row.service().is_none_or(|row| row.image == "r.example/app:2");
    observe(&mut state, vec![Observation::Services(services)]);
    assert!(built(&state) - before < 700, "{} rows before the next frame", built(&state) - before);
    let shown = lines_of(&state).join("\n");
    assert!(shown.contains("app:2") && !shown.contains("app:1"), "nothing on the screen is old:\n{shown}");
    let before = built(&state);
    press(&mut state, "j");
    assert!(built(&state) - before < 150, "{} rows before the key's frame", built(&state) - before);
    settle(&mut state);
    assert!(state.fleet.list.rows.iter().all(is_new));
}

#[test]
fn a_key_waits_only_for_the_rows_that_it_shows() {
    let mut state = thousand();
    press(&mut state, "j");
    settle(&mut state);
    let before = built(&state);
    let mut services: Vec<_> = state.model.clusters[ClusterId::FIRST].world.services.values().cloned().collect();
    services.retain(|service| service.name.starts_with("s9"));
    for service in &mut services {
        service.editable_fields.image = "r.example/app:2".into();
    }
    let msg = Msg::Observed { cluster: ClusterId::FIRST, seen: vec![Observation::SomeServices(services)] };
    let at = state.model.now;
    take_in(&mut state, ArrivedMsg { at, msg });
    press(&mut state, "j");
    assert_eq!(built(&state), before, "the news are about the end of the list");
    assert!(is_behind(&state));
    press(&mut state, "G");
    let mut shown =
        state.fleet.list.rows.iter().rev().take(usize::from(state.model.size.height) / 3).filter_map(FleetRow::service);
    assert!(shown.all(|row| row.image == "r.example/app:2"), "nothing on the screen is old");
}

#[test]
fn an_event_builds_the_rows_of_its_group_only() {
    let mut state = thousand();
    press(&mut state, "j");
    settle(&mut state);
    let before = built(&state);
    let failed = tasks(&state, "s7_x75", TaskState::Running);
    observe(&mut state, vec![failed]);
    assert!(built(&state) - before <= 10, "{} rows for one service", built(&state) - before);
    let before = built(&state);
    not_found(&mut state, "r.example/other:1");
    assert_eq!(built(&state), before, "an answer about an image that no service has");
    observe(&mut state, Vec::new());
    press(&mut state, "j k");
    assert_eq!(built(&state), before, "nothing changed");
    let same = vec![
        Observation::Link(ConnectionState::Live),
        Observation::Nodes(state.model.clusters[ClusterId::FIRST].world.nodes.values().cloned().collect()),
        Observation::Unreadable(ApiList::Tasks, 0),
    ];
    observe(&mut state, same.clone());
    settle(&mut state);
    let before = built(&state);
    observe(&mut state, same);
    assert_eq!(built(&state), before, "a poll without news");
}

/// Returns three lookup results that, in this order, show that an image's base image is outdated.
fn outdated_base(state: &State) -> [FactUpdate; 3] {
    let images =
        state.model.clusters[ClusterId::FIRST].world.services.values().map(|service| service.image().to_owned());
    let mut images = images.filter_map(|image| ImageRef::parse(&image).ok());
    let (image, digest) = images.find_map(|image| Some((image.clone(), image.digest?))).unwrap();
    let FactUpdate::ImageInfo(by_digest, Fact::Known { value, at, via }) = image_info(&image.by_digest(&digest)) else {
        unreachable!()
    };
    let notes = [("name", "r.example/base:1".to_owned()), ("digest", format!("sha256:{}", "a".repeat(64)))];
    let annotations = notes.map(|(key, value)| (format!("org.opencontainers.image.base.{key}"), value)).into();
    let value = Arc::new(ImageInfo { annotations, ..(*value).clone() });
    let base = resolved("r.example/base:1", FactSource::Registry);
    let now = base.known().unwrap().digest.clone();
    [
        FactUpdate::ImageInfo(by_digest, Fact::Known { value, at, via }),
        FactUpdate::Image("r.example/base:1".into(), base),
        image_info(&format!("r.example/base@{now}")),
    ]
}

#[test]
fn rows_that_are_kept_equal_those_that_would_be_built() {
    let mut state = console(200, 400, fixture::seen(bad_night(9), six_nodes(), Vec::new()));
    let check = |state: &State, what: &str| {
        let one = &state.model.clusters[ClusterId::FIRST];
        let (cache, fleet) = (RefCell::default(), &state.fleet);
        let (folds, filter, order) = (&fleet.list.folds, &fleet.filter, fleet.order);
        let (world, facts) = (&one.world, &one.facts);
        let input = FleetRowsInput {
            world,
            facts,
            cache: &cache,
            folds,
            filter,
            order,
            kept: None,
            flat: None,
            page: 300,
            now: state.model.now,
        };
        assert_eq!(*state.fleet.list.rows, *build(&input), "after {what}");
    };
    check(&state, "the first lists");
    for (service, word) in
        [("queue", TaskState::Running), ("shop_web", TaskState::Failed), ("shop_web", TaskState::Running)]
    {
        let seen = tasks(&state, service, word);
        observe(&mut state, vec![seen]);
        check(&state, service);
    }
    let mut moved = state.model.clusters[ClusterId::FIRST].world.services["shop_web-id"].clone();
    moved.labels.clear();
    observe(&mut state, vec![Observation::SomeServices(vec![moved])]);
    check(&state, "a service that left its stack");
    observe(&mut state, vec![Observation::GoneServices(vec!["shop_api-id".into()])]);
    check(&state, "a removed service");
    let mut services: Vec<_> = state.model.clusters[ClusterId::FIRST].world.services.values().cloned().collect();
    services.pop();
    observe(&mut state, vec![Observation::Services(services)]);
    check(&state, "a list without the last service");
    not_found(&mut state, "ghcr.io/pgedge/pgedge-postgres:my-custom-image");
    check(&state, "an answer of a registry");
    for learned in outdated_base(&state) {
        let what = format!("{learned:?}");
        learn(&mut state, learned);
        check(&state, &what);
    }
    let is_marked = |row: &ServiceRow| row.marks.contains(&Badge::BaseOld);
    assert!(state.fleet.list.rows.iter().filter_map(FleetRow::service).any(is_marked));
    let mut nodes = six_nodes();
    nodes[1].state = NodeState::Down;
    observe(&mut state, vec![Observation::Nodes(nodes)]);
    check(&state, "a node that went down");
    observe(&mut state, fixture::history());
    check(&state, "changes and pins");
    let lost = ConnectionState::Lost { why: "no answer".into(), hint: String::new() };
    observe(&mut state, vec![Observation::Link(lost)]);
    check(&state, "a lost connection");
}

#[test]
fn keys_do_not_sort_the_tasks_of_a_service() {
    let many = |one: One, at: i64| one.task("mgr-1", TaskState::Running, at, "");
    let service = (0..3000).fold(One::new("many", "r.example/app:1", 1), many);
    let mut state = console(200, 60, fixture::seen(vec![service], six_nodes(), Vec::new()));
    press(&mut state, "enter");
    let order = |state: &State| match state.screens.last() {
        Some(OpenScreen::Service(screen)) => screen.order.clone().unwrap(),
        other => panic!("{other:?}"),
    };
    let sorted = order(&state);
    assert_eq!(sorted.len(), 3000);
    press(&mut state, "j j k G");
    assert!(Arc::ptr_eq(&sorted, &order(&state)));
    let seen = tasks(&state, "many", TaskState::Failed);
    observe(&mut state, vec![seen]);
    assert!(!Arc::ptr_eq(&sorted, &order(&state)), "news can change the order");
}

#[test]
fn a_long_text_of_pins_is_checked_when_the_typing_pauses() {
    let mut state = pins(120, 40);
    let checks = |state: &State| match state.screens.last() {
        Some(OpenScreen::Pins(screen)) => screen.text().unwrap().checks(),
        other => panic!("{other:?}"),
    };
    let says = |state: &State, text: &str| lines_of(state).iter().any(|line| line.contains(text));
    send(&mut state, Msg::Paste("\n# note".repeat(400)));
    let before = checks(&state);
    press(&mut state, "a b c d");
    assert_eq!(checks(&state), before);
    assert!(says(&state, "not checked yet"));
    let pause = Time(state.model.now.0 + 1000);
    update(&mut state, ArrivedMsg { at: pause, msg: Msg::Tick });
    assert_eq!(checks(&state), before + 1);
    assert!(!says(&state, "not checked yet"));
    press(&mut state, "x y ctrl-t");
    assert_eq!(checks(&state), before + 2, "an action needs the text as it is");
}
