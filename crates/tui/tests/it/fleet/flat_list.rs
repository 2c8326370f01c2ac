//! Tests of the flat list, which shows the problems of all clusters, worst first.

use pinnace_core::change::ChangeState;
use pinnace_core::sample;
use pinnace_core::swarm::{Role, TaskState, UpdateState, UpdateStatus};
use pinnace_core::time::Time;
use pinnace_core::world::{ConnectionState, Observation};
use pinnace_tui::app::State;
use pinnace_tui::app::remembered::RememberedLayout;
use pinnace_tui::app::stack::OpenScreen;
use pinnace_tui::app::update::update;
use pinnace_tui::msg::{ArrivedMsg, Effect, Msg};
use pinnace_tui::screens::fleet::rows::{FleetRow, FleetRowId};

use crate::fixture::{self, NOW, One, change, console, node, press, seen, six_nodes};
use crate::fleet::clusters::{see, two_and_a_context};
use crate::fleet::marks::goals;
use crate::pictures::screens::{lines_of, picture, table_of};
use crate::scenario::type_text;

const MISSING: &str = "No such image: r.example/app:2";

/// The services of the second cluster: two failing and two running.
fn staging() -> Vec<One> {
    let failed = |name: &str| One::new(name, "r.example/app:2", 1).task("stg-1", TaskState::Rejected, 9, MISSING);
    vec![
        failed("shop_api").stack("shop").before("stg-1", "r.example/app:1", 60),
        failed("mail").task("stg-1", TaskState::Ready, 2, ""),
        One::new("shop_web", "r.example/web:1", 1).stack("shop").up("stg-1", 900),
        One::new("cron", "r.example/cron:1", 1).up("stg-1", 900),
    ]
}

/// Makes a console with problems in two clusters, and a third cluster that has never answered.
fn night(width: u16, height: u16) -> State {
    let mut state = console(width, height, seen(fixture::bad_night(9), six_nodes(), Vec::new()));
    see(&mut state, "staging", NOW, seen(staging(), vec![node("stg-1", Role::Manager)], Vec::new()));
    state
}

/// Returns the flat list of [`night`], with the side panes hidden.
fn flat() -> State {
    let mut state = night(99, 30);
    press(&mut state, "| | f");
    state
}

const ALL: [&str; 8] = [
    "dr cluster",
    "mail staging",
    "shop_api staging",
    "storefront n1",
    "queue",
    "shop_api prod-eu",
    "prod-eu cluster",
    "staging cluster",
];

/// Returns the texts that occur in the list, from top to bottom. A text matches a line that contains all of its words.
fn listed<'a>(state: &State, texts: &[&'a str]) -> Vec<&'a str> {
    let lines = table_of(state);
    let is_in = |line: &str, text: &str| text.split(' ').all(|word| line.split_whitespace().any(|one| one == word));
    lines.iter().skip(1).filter_map(|line| texts.iter().find(|text| is_in(line, text)).copied()).collect()
}

fn name(state: &State) -> &str {
    &state.model.cluster().name
}

fn service(state: &State) -> Option<(&str, &str)> {
    state.fleet.row().and_then(FleetRow::service).map(|row| (name(state), row.name.as_str()))
}

#[test]
fn what_is_wrong_in_any_cluster_is_listed_worst_first_and_every_cluster_is_named() {
    let mut state = flat();
    assert_eq!(listed(&state, &ALL), ALL, "{:#?}", lines_of(&state));
    assert_eq!(listed(&state, &["cron", "shop_web", "shop stack"]), [""; 0], "what is healthy is left out");
    press(&mut state, "f");
    assert_eq!(listed(&state, &["prod-eu cluster", "shop stack", "staging cluster"]).len(), 4, "by cluster again");
    press(&mut state, "c f");
    assert_eq!(listed(&state, &ALL), ALL, "also from the list of one cluster");
}

#[test]
fn what_does_not_run_at_all_comes_before_what_runs_in_part() {
    let mut state = night(99, 30);
    let mut paused = One::new("paused", "r.example/app:2", 3).up("stg-1", 900).up("stg-1", 900);
    let update = UpdateStatus { state: UpdateState::Paused, message: String::new(), started: None, completed: None };
    paused.service.update = Some(update);
    let down = One::new("waits", "r.example/db:1", 1).task("stg-1", TaskState::Ready, 90, "");
    let seen = seen(vec![paused, down], vec![node("stg-1", Role::Manager)], Vec::new());
    see(&mut state, "staging", NOW, seen);
    press(&mut state, "| | f");
    assert_eq!(listed(&state, &["paused 2/3", "waits 0/1"]), ["waits 0/1", "paused 2/3"], "{:#?}", lines_of(&state));
}

/// Pausing an update does not end a crash loop, even if the newest task has been running for a while.
#[test]
fn a_paused_update_whose_tasks_keep_crashing_is_said_to_crash() {
    for newest in [5, 50] {
        let mut state = night(120, 30);
        let crashed = |one: One, seconds| one.task("stg-1", TaskState::Failed, seconds, "task: non-zero exit (3)");
        let one = One::new("mail", "r.example/app:2", 1).update(UpdateState::Paused, "update paused", 300);
        let mut one = [200, 130, 60].into_iter().fold(one, crashed).task("stg-1", TaskState::Running, newest, "");
        for task in one.tasks.iter_mut().filter(|task| task.failed()) {
            task.created = task.since.map(|end| end.before(std::time::Duration::from_secs(70)));
        }
        see(&mut state, "staging", NOW, seen(vec![one], vec![node("stg-1", Role::Manager)], Vec::new()));
        press(&mut state, "| | f");
        let text = lines_of(&state).join("\n");
        for said in ["crash-loop", "3 crashes in", " paused"] {
            assert!(text.contains(said), "{said}: {text}");
        }
    }
}

#[test]
fn in_much_trouble_each_row_keeps_the_line_with_its_cause() {
    let mut state = night(80, 24);
    let names = (10..28).map(|at| format!("mail-{at}"));
    let failed = |name: String| One::new(&name, "r.example/app:2", 1).task("stg-1", TaskState::Rejected, 9, MISSING);
    see(&mut state, "staging", NOW, seen(names.map(failed).collect(), vec![node("stg-1", Role::Manager)], Vec::new()));
    press(&mut state, "f home");
    let lines = lines_of(&state);
    let rows = lines.windows(2).filter(|pair| pair[0].contains("mail-") && pair[1].contains("No such image")).count();
    assert_eq!(rows, (table_of(&state).len() - 2) / 2, "{lines:#?}");
    assert!(lines.iter().any(|line| line.contains("unhealthy below")), "{lines:#?}");
}

#[test]
fn one_cluster_has_its_groups_again() {
    let mut state = flat();
    press(&mut state, "home down c");
    assert_eq!(listed(&state, &["shop stack", "shop_api", "api", "shop_web", "web"]), ["shop stack", "api", "web"]);
    assert_eq!(service(&state), Some(("staging", "mail")));
}

#[test]
fn keys_act_on_the_cluster_of_the_row() {
    let mut state = flat();
    press(&mut state, "home down");
    assert_eq!(service(&state), Some(("staging", "mail")));
    press(&mut state, "down down");
    assert_eq!(service(&state), Some(("prod-eu", "storefront-n1-host-2")));
    press(&mut state, "up enter");
    assert!(matches!(state.screens.last(), Some(OpenScreen::Service(screen)) if screen.name == "shop_api"));
    assert_eq!(name(&state), "staging");
    press(&mut state, "esc d");
    let Some(OpenScreen::Plan(plan)) = state.screens.last() else { panic!("{:?}", state.model.notice) };
    assert_eq!(state.model.clusters[plan.cluster].name, "staging");
    assert_eq!(goals(&state)[0].group().name, "shop");
}

#[test]
fn next_trouble_follows_the_order_of_the_rows() {
    let mut state = flat();
    press(&mut state, "home");
    let mut found = Vec::new();
    for _ in 0..8 {
        press(&mut state, "n");
        found.push(match service(&state) {
            Some((cluster, name)) => format!("{cluster} {name}"),
            None => name(&state).to_owned(),
        });
    }
    let services =
        ["staging mail", "staging shop_api", "prod-eu storefront-n1-host-2", "prod-eu queue", "prod-eu shop_api"];
    // Two clusters follow the services: `prod-eu` has a node that is down, and `dr` does not answer.
    assert_eq!(found, [&services[..], &["prod-eu", "dr", "staging mail"]].concat());
}

#[test]
fn a_filter_finds_healthy_services_too_and_can_name_a_cluster() {
    let rows = ["shop_api staging", "shop_api prod-eu", "shop_web prod-eu", "shop_web staging", "cron staging"];
    for (typed, expected) in [
        ("shop_", &["shop_api staging", "shop_api prod-eu", "shop_web prod-eu", "shop_web staging"][..]),
        ("shop_ cluster:staging", &["shop_api staging", "shop_web staging"]),
        ("shop_ !cluster:staging", &["shop_api prod-eu", "shop_web prod-eu"]),
        ("cron", &["cron staging"]),
    ] {
        let mut state = flat();
        press(&mut state, "/");
        type_text(&mut state, typed);
        press(&mut state, "enter");
        assert_eq!(listed(&state, &rows), expected, "{typed}");
        assert!(service(&state).is_some(), "{typed}: the cursor is on a match");
        assert_eq!(listed(&state, &["dr cluster"]).is_empty(), typed == "shop_ cluster:staging", "{typed}");
    }
}

#[test]
fn a_group_that_is_searched_for_becomes_the_filter() {
    let mut state = flat();
    press(&mut state, ":");
    type_text(&mut state, "stack svc01");
    press(&mut state, "enter");
    assert_eq!(state.fleet.filter.typed(), "svc01 cluster:prod-eu");
    assert_eq!(listed(&state, &["svc01_api", "svc01_web", "svc01_job", "mail"]).len(), 3);
}

#[test]
fn marks_of_several_clusters_have_a_plan_for_each() {
    let mut state = flat();
    press(&mut state, "home down space down space");
    assert!(lines_of(&state)[1].contains("2 marked"), "{}", lines_of(&state)[1]);
    press(&mut state, "d");
    let groups: Vec<String> = goals(&state).iter().map(|goal| goal.group().to_string()).collect();
    assert_eq!(groups, ["database/storefront", "service/mail"], "{:?}", state.model.notice);
}

#[test]
fn a_cluster_that_does_not_answer_comes_first_and_its_rows_are_said_to_be_old() {
    let mut state = flat();
    let lost = ConnectionState::Lost { why: "connection refused".into(), hint: "is the engine up?".into() };
    see(&mut state, "staging", Time(NOW.0 + 180_000), vec![Observation::Link(lost)]);
    let lines = lines_of(&state);
    let place =
        |text: &str| lines.iter().position(|line| line.contains(text)).unwrap_or_else(|| panic!("{text} {lines:#?}"));
    assert!(place("staging cluster  no answer for 3m; showing old data · connection refused") < place("storefront n1"));
    assert!(
        lines[place("? mail")].contains(" failing ") && lines[place("mail") + 1].contains("last known · "),
        "{lines:#?}"
    );
    assert!(place("queue") < place("mail"), "what is known now comes before what is old");
}

#[test]
fn a_cluster_unfolds_its_healthy_services() {
    let mut state = flat();
    press(&mut state, "end enter");
    assert_eq!((name(&state), state.fleet.row().map(FleetRow::id)), ("staging", Some(FleetRowId::Cluster)));
    assert_eq!(
        listed(&state, &["staging cluster", "cron", "shop_web", "mail"]),
        ["mail", "staging cluster", "cron", "shop_web"]
    );
    press(&mut state, "enter");
    assert_eq!(listed(&state, &["cron", "shop_web"]), [""; 0]);
}

#[test]
fn an_unfinished_change_has_a_row_that_opens_it() {
    let mut state = flat();
    let units = [("shop_web", "web", "r.example/web:1", "r.example/web:2")];
    see(&mut state, "staging", NOW, change("stack/shop", 1, ChangeState::Detached, 1, &units));
    let lines = lines_of(&state);
    let line = lines.iter().find(|line| line.contains("shop stack")).unwrap_or_else(|| panic!("{lines:#?}"));
    assert!(line.contains("staging") && line.contains("unfinished"), "{line}");
    press(&mut state, "n n n n n n");
    assert_eq!(state.fleet.row().and_then(FleetRow::group).map(|group| group.name.as_str()), Some("shop"));
    press(&mut state, "enter");
    assert_eq!((name(&state), state.screens.len()), ("staging", 1));
}

/// A key meant for a deleted service must not act on the next service, which may belong to another cluster.
#[test]
fn no_other_service_is_selected_when_one_is_deleted() {
    let mut state = flat();
    press(&mut state, "home down");
    let left: Vec<String> = vec!["mail-id".into()];
    see(&mut state, "staging", NOW, vec![Observation::GoneServices(left.into_iter().map(Into::into).collect())]);
    assert_eq!((name(&state), state.fleet.row().map(FleetRow::id)), ("staging", Some(FleetRowId::Cluster)));
    press(&mut state, "R");
    assert!(state.screens.is_empty(), "{:?}", state.model.notice);
}

#[test]
fn a_marked_service_that_recovers_is_said_not_to_be_shown() {
    let mut state = flat();
    press(&mut state, "home down space down");
    let well = One::new("mail", "r.example/app:2", 1).up("stg-1", 60);
    see(&mut state, "staging", NOW, vec![Observation::Tasks { service: well.service.id, tasks: well.tasks }]);
    assert_eq!(listed(&state, &["mail"]), [""; 0]);
    assert!(lines_of(&state)[1].contains("1 marked, 1 not shown"), "{}", lines_of(&state)[1]);
}

#[test]
fn all_marks_are_those_of_the_listed_services() {
    let mut state = flat();
    let listed = state.fleet.list.rows.iter().filter(|row| row.service().is_some()).count();
    press(&mut state, "*");
    assert!(listed > 0 && state.fleet.list.marks.services.len() == listed, "{:?}", state.fleet.list.marks);
}

#[test]
fn the_mark_of_a_cluster_is_for_the_rows_below_its_heading() {
    for unfold in ["", "enter"] {
        let mut state = flat();
        press(&mut state, &format!("end {unfold} space"));
        let marks = &state.fleet.list.marks.services;
        let marked: Vec<&str> = marks.iter().map(|id| &*state.model.world().services[id].name).collect();
        assert_eq!(marked, ["cron", "shop_web"], "what is wrong stands further up");
        press(&mut state, "space");
        assert!(state.fleet.list.marks.services.is_empty());
    }
    // With a filter, healthy services move up too, so no rows remain below the cluster headings.
    let mut state = flat();
    press(&mut state, "/");
    type_text(&mut state, "shop_");
    press(&mut state, "enter end space");
    assert!(state.fleet.list.marks.services.is_empty(), "{:?}", state.fleet.list.marks);
    press(&mut state, "*");
    assert!(lines_of(&state)[1].contains("5 marked · 5 shown"), "{}", lines_of(&state)[1]);
}

#[test]
fn a_service_that_recovers_keeps_its_row_under_the_cursor() {
    let mut state = flat();
    press(&mut state, "home down");
    let well = One::new("mail", "r.example/app:2", 1).up("stg-1", 60);
    see(&mut state, "staging", NOW, vec![Observation::Tasks { service: well.service.id, tasks: well.tasks }]);
    assert_eq!(service(&state), Some(("staging", "mail")));
    assert_eq!(listed(&state, &["mail", "queue", "prod-eu cluster"]), ["queue", "mail", "prod-eu cluster"]);
}

#[test]
fn the_next_console_begins_with_the_flat_list() {
    let mut state = two_and_a_context();
    let effects = press(&mut state, "f");
    let saved = effects.iter().find_map(|effect| if let Effect::SaveLayout(text) = effect { Some(text) } else { None });
    let layout = RememberedLayout::read(saved.unwrap()).unwrap();
    let mut next = two_and_a_context();
    layout.restore(&mut next, false);
    update(&mut next, ArrivedMsg { at: sample::NOW, msg: Msg::Tick });
    assert_eq!(listed(&next, &["cam_sync", "prod cluster", "edge cluster", "laptop cluster"]).len(), 4);
    assert_eq!(listed(&next, &["shop_web"]), [""; 0], "{:#?}", lines_of(&next));
}

#[test]
fn pictures() {
    for (width, height) in [(80, 24), (120, 40), (200, 60)] {
        let mut state = night(width, height);
        press(&mut state, "f");
        insta::assert_snapshot!(format!("flat_list_{width}x{height}"), picture(&state));
    }
}
