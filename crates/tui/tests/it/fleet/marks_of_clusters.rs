//! Tests of an action on marked services in several clusters. Each group gets a plan, and the plans are applied in
//! turn.

use pinnace_core::change::{ChangeEvent, ChangeEventKind, ChangeState};
use pinnace_core::image::registry::{Fact, FactQuery, FactSource, FactUpdate, ResolvedImage};
use pinnace_core::plan::Goal;
use pinnace_core::reference::Digest;
use pinnace_core::settings::WriteProtection;
use pinnace_core::swarm::Role;
use pinnace_core::world::{ConnectionState, EngineInfo, Observation};
use pinnace_tui::app::State;
use pinnace_tui::app::stack::OpenScreen;
use pinnace_tui::config::Config;
use pinnace_tui::layout::TerminalSize;
use pinnace_tui::model::clusters::{ClusterId, ClusterState};
use pinnace_tui::msg::{Effect, Msg};
use pinnace_tui::screens::fleet::rows::FleetRow;

use crate::changes::completion_states::tags;
use crate::fixture::{NOW, One, node, press, seen};
use crate::fleet::marks::goals;
use crate::pictures::screens::{lines_of, picture};
use crate::scenario::{send, type_text};

const CLUSTERS: [&str; 3] = ["prod", "edge", "lab"];

fn id(name: &str) -> ClusterId {
    ClusterId::numbered(CLUSTERS).find(|(_, one)| *one == name).unwrap().0
}

/// Makes a console that lists three clusters with the same stack. The first cluster also has a service with a different
/// image.
fn all(width: u16, height: u16) -> State {
    let clusters = CLUSTERS.map(|name| ClusterState::new(name, &format!("ssh://{name}"))).into();
    let mut state = State::new(clusters, Config::default(), TerminalSize { width, height }, NOW, 0);
    for (cluster, name) in ClusterId::numbered(CLUSTERS) {
        let web = One::new("shop_web", "r.example/web:1", 2).stack("shop").up("mgr-1", 900).up("mgr-1", 900);
        let queue = One::new("queue", "r.example/queue:1", 1).up("mgr-1", 900);
        let services = [web, queue].into_iter().map(|one| one.label("com.docker.stack.image", "any"));
        let services = services.take(if name == "prod" { 2 } else { 1 }).collect();
        let seen = seen(services, vec![node("mgr-1", Role::Manager)], Vec::new());
        send(&mut state, Msg::Observed { cluster, seen });
    }
    press(&mut state, "| | c");
    state
}

/// Marks the services that run `web:1` in all clusters, and plans to scale each down by one replica.
fn planned(width: u16, height: u16) -> State {
    let mut state = all(width, height);
    press(&mut state, "/");
    type_text(&mut state, "image:web:1");
    press(&mut state, "enter * -");
    state
}

/// If the effects apply a plan, returns its cluster, id and reason.
fn applied(effects: &[Effect]) -> Option<(&'static str, String, String)> {
    effects.iter().find_map(|effect| match effect {
        Effect::Execute { cluster, admitted, .. } => {
            let name = CLUSTERS.into_iter().find(|name| id(name) == *cluster).unwrap();
            Some((name, admitted.plan().id.clone(), admitted.reason().to_owned()))
        }
        _ => None,
    })
}

/// Starts and ends a change, and returns the effects.
fn carried_out(state: &mut State, (cluster, plan, _): (&str, String, String), outcome: ChangeState) -> Vec<Effect> {
    let (cluster, change) = (id(cluster), format!("change-{cluster}"));
    send(state, Msg::ChangeStarted { cluster, plan, change: change.clone().into() });
    let kind = ChangeEventKind::Ended { state: outcome, text: String::new() };
    let event = ChangeEvent { index: 0, at: state.model.now, kind };
    send(state, Msg::ChangeEvent { cluster, change: change.clone().into(), event });
    send(state, Msg::ChangeEnded { cluster, change: change.into(), text: outcome.label().into() })
}

fn lose(state: &mut State, name: &str) -> Vec<Effect> {
    let lost = ConnectionState::Lost { why: "connection refused".into(), hint: "is the engine up?".into() };
    send(state, Msg::Observed { cluster: id(name), seen: vec![Observation::Link(lost)] })
}

fn said(state: &State) -> &str {
    state.model.notice.as_ref().map_or("", |notice| &notice.text)
}

#[test]
fn what_a_filter_finds_in_all_clusters_is_changed_cluster_by_cluster() {
    let mut state = planned(120, 40);
    let row = state.fleet.row().map(FleetRow::id);
    assert_eq!(goals(&state).len(), 3);
    let mut effects = press(&mut state, "w a");
    for (at, name) in CLUSTERS.into_iter().enumerate() {
        let next = applied(&effects).unwrap_or_else(|| panic!("{name}: {:?}", lines_of(&state)));
        assert_eq!(next.0, name);
        let title = lines_of(&state)[0].clone();
        assert!(title.contains(&format!("[{name}]")), "{title}");
        let table = crate::pictures::screens::table_of(&state);
        assert_eq!(table.iter().position(|line| line.contains('▌')), Some(2 + 2 * at), "{table:#?}");
        effects = carried_out(&mut state, next, ChangeState::Done);
    }
    assert_eq!(applied(&effects), None);
    assert!(said(&state).contains("all 3 groups succeeded"), "{:?}", state.model.notice);
    let text = lines_of(&state).join("\n");
    assert!(!text.contains("to plan a rollback") || text.contains("to plan a rollback in lab"), "{text}");
    press(&mut state, "esc");
    assert_eq!((state.model.cluster().name.as_str(), state.fleet.row().map(FleetRow::id)), ("prod", row));
    assert!(!lines_of(&state)[1].contains("marked"), "{}", lines_of(&state)[1]);
}

#[test]
fn the_header_names_the_cluster_of_the_plan_under_the_cursor() {
    let mut state = planned(120, 40);
    let titles = |state: &mut State| {
        let title = lines_of(state)[0].clone();
        press(state, "down");
        title
    };
    for name in CLUSTERS {
        let title = titles(&mut state);
        assert!(title.contains(&format!("[{name}]")), "{title}");
    }
    press(&mut state, "esc");
    assert_eq!(state.model.cluster().name, "prod", "the way back leads to the row");
}

#[test]
fn copied_commands_say_which_cluster_they_are_for() {
    let mut state = planned(120, 40);
    let effects = press(&mut state, "y");
    let copied = effects.iter().find_map(|effect| if let Effect::Copy(text) = effect { Some(text) } else { None });
    let lines: Vec<&str> = copied.unwrap().lines().collect();
    assert_eq!([lines[0], lines[2], lines[4]], ["# cluster prod", "# cluster edge", "# cluster lab"], "{lines:?}");
}

#[test]
fn a_failure_or_a_silent_cluster_keeps_the_next_ones_as_they_are() {
    let mut state = planned(120, 40);
    let first = applied(&press(&mut state, "w a")).unwrap();
    assert_eq!(applied(&carried_out(&mut state, first, ChangeState::Failed)), None);
    assert_eq!(said(&state), "not applied to shop in edge, shop in lab: the change to shop in prod ended: failed");
    press(&mut state, "esc");
    assert!(lines_of(&state)[1].contains("2 marked"), "{}", lines_of(&state)[1]);

    let mut state = planned(120, 40);
    let first = applied(&press(&mut state, "w a")).unwrap();
    lose(&mut state, "edge");
    assert_eq!(applied(&carried_out(&mut state, first, ChangeState::Done)), None);
    assert_eq!(said(&state), "not applied to shop in edge, shop in lab: cluster edge is not responding");
    press(&mut state, "down");
    let text = lines_of(&state).join("\n");
    assert!(text.contains("Not applied to shop in edge, shop in lab: cluster edge is not responding."), "{text}");
}

#[test]
fn a_cluster_that_does_not_answer_is_named_before_anything_is_applied() {
    let mut state = planned(120, 40);
    lose(&mut state, "lab");
    assert!(lines_of(&state).join("\n").contains("Cluster lab is not responding; nothing can be applied now."));
    assert_eq!(applied(&press(&mut state, "w a")), None);
    assert_eq!(said(&state), "apply: shop in lab: cluster lab is not responding");
}

#[test]
fn each_protected_cluster_is_named_before_the_first_change() {
    let mut state = planned(120, 40);
    for name in ["prod", "lab"] {
        state.model.clusters[id(name)].guard = WriteProtection::Protected;
    }
    assert_eq!(applied(&press(&mut state, "w a")), None);
    assert!(said(&state).contains("a change needs a reason"), "{:?}", state.model.notice);
    type_text(&mut state, "CVE");
    press(&mut state, "enter a");
    for (name, wrong) in [("prod", "lab"), ("lab", "prod")] {
        assert!(lines_of(&state)[0].contains(&format!("[{name}]")), "{}", lines_of(&state)[0]);
        type_text(&mut state, wrong);
        assert_eq!(applied(&press(&mut state, "enter")), None);
        assert!(said(&state).contains(&format!("the name of this cluster is {name}")), "{:?}", state.model.notice);
        type_text(&mut state, name);
        let effects = press(&mut state, "enter");
        assert_eq!(applied(&effects).map(|(cluster, _, why)| (cluster, why)).is_some(), name == "lab");
    }
}

#[test]
fn one_key_marks_row_by_row_and_no_whole_cluster_on_its_way() {
    let mut state = all(120, 40);
    press(&mut state, "home down");
    for (name, marked) in [("prod", 1), ("prod", 2), ("edge", 3), ("lab", 4), ("lab", 3)] {
        assert_eq!(state.model.cluster().name, name, "{:#?}", lines_of(&state));
        press(&mut state, "space");
        assert!(lines_of(&state)[1].contains(&format!("{marked} marked")), "{:#?}", lines_of(&state));
    }
}

#[test]
fn marks_count_in_the_clusters_that_are_listed() {
    let mut state = planned(120, 40);
    press(&mut state, "esc c");
    assert!(lines_of(&state)[1].contains("1 marked"), "{}", lines_of(&state)[1]);
    press(&mut state, "d");
    assert_eq!(goals(&state).len(), 1);
    press(&mut state, "esc c d");
    assert_eq!(goals(&state).len(), 3);
}

#[test]
fn one_tag_is_pinned_in_all_clusters() {
    let mut state = all(120, 90);
    press(&mut state, "/");
    type_text(&mut state, "image:web:1");
    press(&mut state, "enter * I");
    tags(&mut state, "r.example/web", "1 2 3");
    assert!(lines_of(&state).join("\n").contains("Image of 3 services"), "{:?}", lines_of(&state));
    type_text(&mut state, "2");
    let effects = press(&mut state, "enter");
    let wanted = FactQuery::Image("r.example/web:2".into());
    // The image picker has already queried the first cluster.
    for name in ["edge", "lab"] {
        let is_asked = |effect: &Effect| matches!(effect, Effect::SendQueries { cluster, wants } if *cluster == id(name) && wants.contains(&wanted));
        assert!(effects.iter().any(is_asked), "{name}: {effects:?}");
    }
    let goals = goals(&state);
    let texts: Vec<&str> =
        goals.iter().map(|goal| if let Goal::Pins { text, .. } = goal { text.as_str() } else { "" }).collect();
    assert_eq!(texts, ["[service.web]\nimage = \"r.example/web:2\"\n"; 3]);
    let digest = Digest::parse(&format!("sha256:{}", "2f2e3d4c".repeat(8))).unwrap();
    let value = ResolvedImage::new(digest, None);
    for name in CLUSTERS {
        let fact = Fact::Known { value: value.clone(), at: NOW, via: FactSource::Registry };
        let learned = FactUpdate::Image("r.example/web:2".into(), fact);
        send(&mut state, Msg::QueryAnswered { cluster: id(name), learned });
    }
    let text = lines_of(&state).join("\n");
    assert_eq!(text.matches(" web      1     2   ").count(), CLUSTERS.len(), "{text}");
    assert!(CLUSTERS.iter().all(|name| text.contains(&format!("shop in {name}  "))), "{text}");
}

/// Makes a console in which the named clusters report the same swarm id.
fn with_one_swarm_id(names: &[&str]) -> State {
    let mut state = all(120, 40);
    for name in names {
        let engine = EngineInfo { swarm: "one".into(), ..EngineInfo::default() };
        send(&mut state, Msg::Observed { cluster: id(name), seen: vec![Observation::Engine(engine)] });
    }
    state
}

/// Returns the clusters and groups of the open plans.
fn plans(state: &State) -> Vec<(&str, &str)> {
    let Some(OpenScreen::Plan(screen)) = state.screens.last() else { panic!("{:#?}", lines_of(state)) };
    screen.each().map(|plan| (&*state.model.clusters[plan.cluster].name, &*plan.goal.group().name)).collect()
}

#[test]
fn a_service_under_two_names_of_its_swarm_is_changed_once_and_that_is_said() {
    let mut state = with_one_swarm_id(&["edge", "lab"]);
    press(&mut state, "* d");
    assert_eq!(plans(&state), [("prod", "shop"), ("prod", "queue"), ("edge", "shop")]);
    assert_eq!(said(&state), "planned in edge only: lab has the same swarm id and services");
}

#[test]
fn what_is_marked_in_a_copy_of_a_swarm_is_changed_there() {
    let mut state = with_one_swarm_id(&["prod", "lab"]);
    let row = |state: &State, wanted: &str| {
        state.model.cluster().name == wanted && state.fleet.row().is_some_and(|row| row.service().is_some())
    };
    press(&mut state, "home");
    for (name, service) in [("prod", "queue"), ("lab", "shop_web")] {
        while !(row(&state, name) && state.fleet.row().unwrap().service().unwrap().name == service) {
            press(&mut state, "down");
        }
        press(&mut state, "space");
    }
    press(&mut state, "d");
    assert_eq!(plans(&state), [("prod", "queue"), ("lab", "shop")]);
    assert!(state.model.notice.is_none(), "{:?}", state.model.notice);
}

#[test]
fn pictures() {
    for (width, height) in [(80, 24), (120, 40)] {
        let mut state = planned(width, height);
        state.model.clusters[id("lab")].guard = WriteProtection::Protected;
        insta::assert_snapshot!(format!("marks_clusters_plan_{width}x{height}"), picture(&state));
    }
}
