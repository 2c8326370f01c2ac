//! Tests of marks: which rows a key marks, how long marks last, and the plan that an action opens for the marked rows.

use std::collections::BTreeSet;

use pinnace_core::image::registry::FactQuery;
use pinnace_core::plan::{Goal, NodeAction, ReplicaTarget, Scope};
use pinnace_core::swarm::GroupKey;
use pinnace_core::world::Observation;
use pinnace_tui::app::State;
use pinnace_tui::app::stack::OpenScreen;
use pinnace_tui::model::clusters::ClusterId;
use pinnace_tui::msg::{Effect, Msg};
use pinnace_tui::screens::fleet::rows::FleetRowId;

use crate::changes::completion_states::tags;
use crate::fixture::{One, console, press, seen, six_nodes};
use crate::pictures::screens::{lines_of, picture};
use crate::scenario::{self, night, on_node, send, type_text};

/// Moves the cursor to each of these services, and marks the service.
pub fn mark(state: &mut State, services: &[&str]) {
    for service in services {
        state.fleet.cursor = Some(FleetRowId::Service(format!("{service}-id").into()));
        press(state, "space");
    }
}

fn marked(state: &State) -> BTreeSet<&str> {
    state.fleet.list.marks.services.iter().map(|id| id.trim_end_matches("-id")).collect()
}

/// Returns the goals of the plans on the screen.
pub fn goals(state: &State) -> Vec<Goal> {
    match state.screens.last() {
        Some(OpenScreen::Plan(screen)) => screen.each().map(|plan| plan.goal.clone()).collect(),
        other => panic!("{other:?}"),
    }
}

fn names(names: &[&str]) -> BTreeSet<String> {
    names.iter().map(|name| (*name).to_owned()).collect()
}

#[test]
fn a_key_marks_the_row_and_moves_on_and_a_group_means_its_services() {
    let mut state = night(120, 40);
    press(&mut state, "home space space");
    assert_eq!(
        marked(&state),
        ["queue", "storefront-n1-host-1", "storefront-n1-host-2", "storefront-n2-host-3"].into()
    );
    assert!(lines_of(&state)[1].contains("4 marked"), "{}", lines_of(&state)[1]);
    assert_ne!(state.fleet.row().and_then(|row| row.group()).map(|group| group.name.as_str()), Some("storefront"));
    mark(&mut state, &["storefront-n2-host-3"]);
    assert_eq!(
        marked(&state),
        ["queue", "storefront-n1-host-1", "storefront-n1-host-2"].into(),
        "the same key removes the mark"
    );
}

#[test]
fn marks_stay_through_filters_until_they_are_cleared() {
    let mut state = night(120, 40);
    mark(&mut state, &["queue", "shop_web"]);
    press(&mut state, "/");
    type_text(&mut state, "shop");
    press(&mut state, "enter");
    let title = &lines_of(&state)[1];
    assert!(title.contains("2 marked, 1 not shown"), "{title}");
    press(&mut state, "*");
    assert_eq!(marked(&state), ["queue", "shop_api", "shop_db", "shop_web"].into());
    press(&mut state, "esc");
    assert_eq!((marked(&state).len(), state.fleet.filter.typed()), (0, "shop"), "first the marks, then the filter");
    press(&mut state, "esc");
    assert_eq!(state.fleet.filter.typed(), "");
}

/// Reports that these services and nodes were removed.
fn delete(state: &mut State, services: &[&str], nodes: &[&str]) {
    let services = services.iter().map(|name| format!("{name}-id").into()).collect();
    let left = state.model.world().nodes.values().filter(|node| !nodes.contains(&node.hostname.as_str())).cloned();
    let seen = vec![Observation::GoneServices(services), Observation::Nodes(left.collect())];
    send(state, Msg::Observed { cluster: ClusterId::FIRST, seen });
}

#[test]
fn an_action_on_a_marked_service_that_was_deleted_is_for_no_other_service() {
    let mut state = night(120, 40);
    mark(&mut state, &["queue", "shop_web"]);
    delete(&mut state, &["shop_web"], &[]);
    assert!(lines_of(&state)[1].contains("2 marked, 1 deleted"), "{}", lines_of(&state)[1]);
    press(&mut state, "d");
    let [Goal::Redeploy { scope, .. }] = &goals(&state)[..] else { panic!() };
    assert_eq!(*scope, Scope::Service("queue".into()));
    press(&mut state, "esc");
    delete(&mut state, &["queue"], &[]);
    for key in ["d", "R", "I", "+", "-", "#", "="] {
        press(&mut state, key);
        let said = state.model.notice.take().unwrap();
        assert!(state.screens.is_empty() && state.modal.is_none(), "{key}");
        assert!(said.text.contains("the marked rows no longer exist"), "{key}: {}", said.text);
        assert_eq!(said.hint, "press esc to clear the marks", "{key}");
    }
    press(&mut state, "esc d");
    assert_eq!(goals(&state).len(), 1, "without marks, the row under the cursor is meant");
}

#[test]
fn an_action_on_a_marked_node_that_was_removed_is_for_no_other_node() {
    let mut state = on_node(120, 40, "mgr-2");
    press(&mut state, "space");
    delete(&mut state, &[], &["mgr-2"]);
    assert!(lines_of(&state).join("\n").contains("1 removed"), "{:?}", lines_of(&state));
    press(&mut state, "o");
    assert!(
        state.modal.is_none() && state.model.notice.take().unwrap().text.contains("the marked rows no longer exist")
    );
}

#[test]
fn each_cluster_keeps_its_marks() {
    let mut state = night(120, 40);
    mark(&mut state, &["queue", "shop_web"]);
    press(&mut state, "shift-tab down enter");
    assert_eq!((state.model.cluster().name.as_str(), marked(&state).len()), ("staging", 0));
    press(&mut state, "shift-tab up enter");
    assert_eq!(marked(&state), ["queue", "shop_web"].into());
}

#[test]
fn an_action_is_planned_for_the_marked_services_and_not_for_the_row_under_the_cursor() {
    let marks = &["shop_api", "shop_web"];
    let opened = |marks: &[&str], key: &str| {
        let mut state = night(120, 40);
        mark(&mut state, marks);
        state.fleet.cursor = Some(FleetRowId::Service("queue-id".into()));
        press(&mut state, key);
        goals(&state)
    };
    for key in ["d", "R"] {
        let [Goal::Redeploy { scope, group, .. } | Goal::Back { scope, group, .. }] = &opened(marks, key)[..] else {
            panic!("{key}")
        };
        // The rollback covers only `shop_api`, because the other marked service has no known earlier image.
        let wanted = if key == "R" { Scope::Service("shop_api".into()) } else { Scope::Services(names(marks)) };
        assert_eq!((scope, group.name.as_str()), (&wanted, "shop"), "{key}");
    }
    let [Goal::Redeploy { scope, .. }] = &opened(&["shop_api"], "d")[..] else { panic!() };
    assert_eq!(*scope, Scope::Service("shop_api".into()));
    let [Goal::Scale { replicas, .. }] = &opened(marks, "+")[..] else { panic!() };
    let wanted = [("shop_api".into(), ReplicaTarget::Count(5)), ("shop_web".into(), ReplicaTarget::Count(6))];
    assert_eq!(*replicas, wanted.clone().into());
    let [Goal::Scale { replicas, .. }] = &opened(marks, "# 3 enter")[..] else { panic!() };
    assert!(replicas.len() == 2 && replicas.values().all(|target| *target == ReplicaTarget::Count(3)), "{replicas:?}");
    let [Goal::Scale { replicas, .. }] = &opened(marks, "# + 1 enter")[..] else { panic!() };
    assert_eq!(*replicas, wanted.into(), "a difference counts from the number of each");
}

#[test]
fn what_one_of_the_marked_services_forbids_is_refused_with_its_name() {
    let mut state = night(120, 40);
    mark(&mut state, &["shop_api", "shop_web"]);
    let mut service = state.model.clusters[ClusterId::FIRST].world.services["shop_web-id"].clone();
    service.mode = pinnace_core::swarm::ServiceMode::Global;
    let seen = vec![Observation::SomeServices(vec![service])];
    send(&mut state, Msg::Observed { cluster: ClusterId::FIRST, seen });
    for (key, reason) in [("+", "shop_web: "), ("=", "no drift")] {
        press(&mut state, key);
        let said = state.model.notice.take().unwrap().text;
        assert!(state.screens.is_empty() && said.contains(reason), "{key}: {said}");
    }
}

#[test]
fn marked_services_without_a_way_back_are_named_before_a_plan_opens() {
    let one = |name: &str| One::new(name, "r.io/a:2", 1).up("mgr-1", 900);
    let services = || vec![one("mail"), one("queue"), one("shop").before("mgr-1", "r.io/a:1", 900)];
    let mut state = console(120, 40, seen(services(), six_nodes(), Vec::new()));
    press(&mut state, "| |");
    mark(&mut state, &["mail", "queue"]);
    let effects = press(&mut state, "down");
    for one in services() {
        let group = GroupKey::of(&one.service);
        let wanted = FactQuery::ExternalDeploys(group.clone());
        let is_asked = |effect: &Effect| matches!(effect, Effect::SendQueries { wants, .. } if wants.contains(&wanted));
        println!("{} {}", one.service.name, effects.iter().any(is_asked));
        let tasks = Observation::Tasks { service: one.service.id, tasks: one.tasks };
        let seen = vec![tasks, Observation::Sightings { group, sightings: Vec::new(), known_here: [].into() }];
        send(&mut state, Msg::Observed { cluster: ClusterId::FIRST, seen });
    }
    press(&mut state, "R");
    let said = state.model.notice.take().unwrap().text;
    assert_eq!(said, "nothing to roll back: no earlier working image is known for mail, queue");
    assert!(state.screens.is_empty());
    mark(&mut state, &["shop"]);
    press(&mut state, "R");
    let said = state.model.notice.take().unwrap().text;
    assert_eq!(said, "2 services left out: no earlier working image is known for mail, queue");
    let [Goal::Back { scope, .. }] = &goals(&state)[..] else { panic!("{:?}", goals(&state)) };
    assert_eq!(*scope, Scope::Service("shop".into()));
}

#[test]
fn too_many_groups_are_refused() {
    let services = (0..51).map(|at| One::new(&format!("one{at}"), "r.io/a:1", 1).up("mgr-1", 60)).collect();
    let mut state = console(120, 40, seen(services, six_nodes(), Vec::new()));
    press(&mut state, "* d");
    assert!(state.model.notice.take().unwrap().text.contains("span 51 groups"), "{:?}", lines_of(&state));
    mark(&mut state, &["one7"]);
    press(&mut state, "d");
    assert_eq!(goals(&state).len(), 50);
}

#[test]
fn one_tag_is_pinned_for_services_of_different_repositories() {
    let mut state = night(120, 40);
    mark(&mut state, &["shop_api", "shop_web"]);
    let effects = press(&mut state, "I");
    let [api, web] = ["api", "web"].map(|name| format!("reg.example.com:5000/shop/{name}"));
    for repository in [&api, &web] {
        let wanted = FactQuery::Tags(repository.clone());
        let is_asked = |effect: &Effect| matches!(effect, Effect::SendQueries { wants, .. } if wants.contains(&wanted));
        assert!(effects.iter().any(is_asked), "{repository}: {effects:?}");
    }
    tags(&mut state, &api, "2.8.1 3.0.0 3.1.0");
    assert!(lines_of(&state).join("\n").contains("loading the tags of"), "{:?}", lines_of(&state));
    tags(&mut state, &web, "1.31.0");
    assert!(lines_of(&state).join("\n").contains("0 tags in all 2 repositories"), "{:?}", lines_of(&state));
    tags(&mut state, &web, "1.31.0 3.0.0 3.2.0");
    assert!(lines_of(&state).join("\n").contains("1 tag in all 2 repositories"));
    insta::assert_snapshot!("marks_tags_120x40", picture(&state));
    press(&mut state, "enter");
    let [Goal::Pins { text, .. }] = &goals(&state)[..] else { panic!("{:?}", goals(&state)) };
    for (member, repository) in [("api", api), ("web", web)] {
        assert!(text.contains(&format!("[service.{member}]\nimage = \"{repository}:3.0.0\"")), "{text}");
    }
}

#[test]
fn marked_nodes_share_one_plan() {
    let mut state = on_node(120, 40, "mgr-2");
    press(&mut state, "space space o");
    assert!(lines_of(&state).join("\n").contains("2 nodes: mgr-2, mgr-3"), "{:?}", lines_of(&state));
    type_text(&mut state, "drain");
    press(&mut state, "enter");
    let [Goal::Nodes { nodes, action, .. }] = &goals(&state)[..] else { panic!() };
    assert_eq!((nodes.join(" "), *action), ("mgr-2-id mgr-3-id".to_owned(), NodeAction::Drain));
    press(&mut state, "esc esc");
    assert!(state.fleet.list.marks.nodes.is_empty());
}

#[test]
fn screens_of_marks() {
    for (width, height) in [(80, 24), (120, 40)] {
        let mut state = night(width, height);
        press(&mut state, "home space");
        mark(&mut state, &["shop_web", "storefront-n2-host-3"]);
        insta::assert_snapshot!(format!("marks_{width}x{height}"), picture(&state));
        press(&mut state, "d");
        scenario::missing(&mut state, "rabbitmq:4.1-management");
        insta::assert_snapshot!(format!("marks_plan_{width}x{height}"), picture(&state));
    }
}
