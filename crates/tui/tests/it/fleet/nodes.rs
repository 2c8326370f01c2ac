//! Tests of the keys that change a node: the list of actions, each action's plan, and the screens.

use pinnace_core::change::{ChangeEventKind, ChangeState};
use pinnace_core::plan::{Goal, NodeAction, NodeStep, SpecEdit, StepKind, StepState};
use pinnace_core::swarm::{Availability, NodeState, Task, TaskState};
use pinnace_core::world::Observation;
use pinnace_tui::action::KeyContext;
use pinnace_tui::app::stack::OpenScreen;
use pinnace_tui::app::{Dialog, State};
use pinnace_tui::model::clusters::ClusterId;
use pinnace_tui::msg::{Effect, Msg};

use crate::fixture::{self, One, change, press, six_nodes};
use crate::pictures::screens::{lines_of, picture};
use crate::scenario::{self, drained_by_ann, on_node, type_text};

/// Returns the action and the node of the plan on the screen.
fn planned(state: &State) -> Option<(NodeAction, &str)> {
    match state.screens.last() {
        Some(OpenScreen::Plan(plan)) => match &plan.goal {
            Goal::Nodes { nodes, action, .. } => Some((*action, nodes[0].as_str())),
            other => panic!("{other:?}"),
        },
        _ => None,
    }
}

#[test]
fn the_list_opens_the_plan_of_what_is_picked() {
    let mut state = on_node(120, 40, "mgr-1");
    press(&mut state, "o");
    let Some(Dialog::NodeActions(list, title)) = &state.modal else { panic!("{:?}", state.modal) };
    assert_eq!((title.as_str(), list.items.len(), list.at), ("node mgr-1", 7, 0));
    let refused: Vec<&str> = list.items.iter().filter_map(|item| item.why_not.as_deref()).collect();
    let ready = "the node is ready: only a node that is down can be removed";
    assert_eq!(refused, ["already active", "already a manager", ready]);
    type_text(&mut state, "pau");
    press(&mut state, "enter");
    assert_eq!((planned(&state), state.modal.is_none()), (Some((NodeAction::Pause, "mgr-1-id")), true));
    let effects = press(&mut state, "a");
    let applied = effects.iter().find_map(|effect| match effect {
        Effect::Execute { admitted, .. } => admitted.plan().steps[0].node_action(),
        _ => None,
    });
    assert_eq!(applied, Some(NodeAction::Pause));
}

#[test]
fn a_drained_node_is_offered_to_be_activated_first() {
    let mut state = on_node(120, 40, "wrk-3");
    press(&mut state, "o enter");
    assert_eq!(planned(&state), Some((NodeAction::Activate, "wrk-3-id")));
    let mut state = scenario::night(120, 40);
    press(&mut state, "o");
    let notice = state.model.notice.as_ref().map(|notice| (notice.text.clone(), notice.hint.clone())).unwrap();
    assert!(notice.0.contains("choose a node first") && notice.1.contains("tab"), "{notice:?}");
}

#[test]
fn a_lost_node_is_removed_by_its_own_plan_without_a_way_back() {
    let mut state = on_node(120, 40, "wrk-2");
    press(&mut state, "o");
    type_text(&mut state, "remove");
    press(&mut state, "enter");
    let (action, node) = planned(&state).unwrap();
    assert_eq!(action, NodeAction::Remove);
    let node = node.to_owned();
    let text = lines_of(&state).join("\n");
    assert!(text.contains("the removal cannot be undone") && text.contains("docker swarm join"), "{text}");
    assert!(press(&mut state, "a").iter().all(|effect| !matches!(effect, Effect::Execute { .. })), "a warning is open");
    let effects = press(&mut state, "w a");
    assert!(
        effects
            .iter()
            .any(|effect| matches!(effect, Effect::Execute { admitted, .. } if admitted.plan().is_irreversible()))
    );
    // The node comes back while the plan for its removal is open.
    let mut state = on_node(120, 40, "wrk-2");
    press(&mut state, "o");
    type_text(&mut state, "remove");
    press(&mut state, "enter w");
    let mut nodes = six_nodes();
    nodes.iter_mut().find(|one| one.id == node.as_str()).unwrap().state = NodeState::Ready;
    observe(&mut state, vec![Observation::Nodes(nodes)]);
    assert!(press(&mut state, "a").iter().all(|effect| !matches!(effect, Effect::Execute { .. })), "it is ready again");
}

fn observe(state: &mut State, seen: Vec<Observation>) {
    scenario::send(state, Msg::Observed { cluster: ClusterId::FIRST, seen });
}

#[test]
fn a_node_says_who_drained_it_and_whether_it_can_be_stopped() {
    let mut state = on_node(120, 40, "wrk-3");
    let effects = press(&mut state, "enter");
    let polled =
        effects.iter().any(|effect| matches!(effect, Effect::Poll { node: Some(id), .. } if *id == "wrk-3-id"));
    assert!(polled, "all tasks of the node are read: {effects:?}");
    let text = |state: &State| lines_of(state).join("\n");
    assert!(text(&state).contains("reading the node's tasks"), "{}", text(&state));
    let one = One::new("nightly", "r.io/backup:1", 1).up("wrk-3", 9000);
    let stopping = Task { desired: TaskState::Shutdown, ..one.tasks[0].clone() };
    observe(&mut state, drained_by_ann(vec![stopping]));
    let shown = text(&state);
    for part in
        ["drained 2h ago by ann: replace disk", "not yet: tasks are still stopping", "o  Let the node accept tasks"]
    {
        assert!(shown.contains(part), "{part}: {shown}");
    }
    observe(&mut state, drained_by_ann(Vec::new()));
    assert!(text(&state).contains("safe: no swarm tasks are left"), "{}", text(&state));
    press(&mut state, "o down down");
    press(&mut state, "esc esc");
    assert!(text(&state).contains("drained 2h · ann") || text(&state).contains("drained 2h"), "{}", text(&state));
}

#[test]
fn the_keys_of_a_node() {
    let opened = |keys: &str| {
        let mut state = on_node(120, 40, "wrk-1");
        press(&mut state, "enter");
        press(&mut state, keys);
        state
    };
    let context = |keys: &str| opened(keys).context();
    assert_eq!(context(""), KeyContext::Node);
    for (keys, context_after) in [
        ("enter", KeyContext::Service),
        ("l", KeyContext::Logs),
        ("i", KeyContext::Image),
        ("h", KeyContext::History),
        ("n", KeyContext::Node),
        ("esc", KeyContext::Fleet),
    ] {
        assert_eq!(context(keys), context_after, "{keys}");
    }
    let Some(OpenScreen::Service(first)) = opened("enter").screens.pop() else { panic!() };
    let Some(OpenScreen::Service(second)) = opened("down enter").screens.pop() else { panic!() };
    assert_ne!(first.name, second.name, "the task under the cursor");
    assert!(matches!(opened("o").modal, Some(Dialog::NodeActions(..))));
    let mut state = opened("R");
    assert!(state.model.notice.take().unwrap().text.contains("no node change to undo"), "nothing to undo yet");
    observe(&mut state, drained_by_ann(Vec::new()));
    press(&mut state, "R");
    let said = state.model.notice.take().unwrap().text;
    assert!(said.contains("for a different node: drain wrk-3"), "a key on wrk-1 does not change wrk-3: {said}");
    let mut state = on_node(120, 40, "wrk-3");
    observe(&mut state, drained_by_ann(Vec::new()));
    press(&mut state, "enter R");
    let Some(OpenScreen::Plan(plan)) = state.screens.last() else { panic!() };
    assert!(matches!(&plan.goal, Goal::Back { group, .. } if group.to_string() == "swarm/nodes"));
}

#[test]
fn what_was_taken_back_is_not_offered_again() {
    let footer = |state: &State| lines_of(state).last().cloned().unwrap_or_default();
    let opened = |seen: Vec<Observation>| {
        let mut state = on_node(120, 40, "wrk-3");
        observe(&mut state, seen);
        press(&mut state, "enter");
        state
    };
    assert!(footer(&opened(drained_by_ann(Vec::new()))).contains("R roll back drain wrk-3"));
    // On the change screen, `R` rolls back the change itself.
    let mut rolled_back = drained_by_ann(Vec::new());
    if let Some(Observation::ChangeTicket(ticket)) = rolled_back.first_mut() {
        ticket.labels.state = ChangeState::RolledBackByUser;
    }
    // Later, `R` undoes the drain with a separate change.
    let mut undone = drained_by_ann(Vec::new());
    let mut back = change("swarm/nodes", 2, ChangeState::Done, 1, &[("wrk-3", "wrk-3", "", "")]);
    if let (
        Some(Observation::Record { record: Some(drain), .. }),
        Some(Observation::Record { record: Some(back), .. }),
    ) = (undone.iter().find(|one| matches!(one, Observation::Record { .. })), back.last_mut())
    {
        back.plan.kind = drain.plan.kind;
        back.plan.steps = drain.plan.steps.clone();
        let StepKind::Node(NodeStep { edits, .. }) = &mut back.plan.steps[0].kind else { panic!("no node") };
        let edit = &mut edits[0];
        std::mem::swap(&mut edit.before, &mut edit.after);
    }
    undone.extend(back);
    for seen in [rolled_back, undone] {
        let mut state = opened(seen);
        assert!(!footer(&state).contains("roll back"), "{}", footer(&state));
        press(&mut state, "R");
        assert!(state.model.notice.take().unwrap().text.contains("already undone"));
    }
}

#[test]
fn no_key_takes_back_a_removal() {
    let mut state = on_node(120, 40, "wrk-3");
    let mut seen = drained_by_ann(Vec::new());
    for one in &mut seen {
        if let Observation::Record { record: Some(record), .. } = one {
            let StepKind::Node(step) = &mut record.plan.steps[0].kind else { panic!("no node") };
            step.edits[0] = SpecEdit { path: String::new(), before: Some("drain".into()), after: None, kept: false };
        }
    }
    observe(&mut state, seen);
    press(&mut state, "R");
    assert!(state.screens.is_empty());
    assert!(state.model.notice.take().unwrap().text.contains("a node removal cannot be undone"));
}

#[test]
fn a_change_that_never_began_is_not_the_one_that_is_taken_back() {
    let mut state = on_node(120, 40, "wrk-1");
    observe(&mut state, drained_by_ann(Vec::new()));
    let mut unbegun = change("swarm/nodes", 2, ChangeState::Abandoned, 1, &[("wrk-1", "wrk-1", "", "")]);
    if let Some(Observation::ChangeTicket(ticket)) = unbegun.first_mut() {
        ticket.labels.units = vec![StepState::Untouched];
    }
    observe(&mut state, unbegun);
    press(&mut state, "R");
    assert!(state.screens.is_empty(), "the key would activate wrk-3");
    assert!(state.model.notice.take().unwrap().text.contains("for a different node: drain wrk-3"));
}

#[test]
fn an_unfinished_change_of_nodes_is_opened_from_a_node() {
    let mut state = on_node(120, 40, "wrk-3");
    press(&mut state, "enter");
    let mut seen = drained_by_ann(Vec::new());
    if let Some(Observation::ChangeTicket(ticket)) = seen.first_mut() {
        ticket.labels.state = ChangeState::Detached;
    }
    observe(&mut state, seen);
    let text = lines_of(&state).join("\n");
    assert!(
        text.contains("h  A change to swarm/nodes is unfinished") && text.contains("h history (open change)"),
        "{text}"
    );
    press(&mut state, "h");
    assert!(matches!(state.screens.last(), Some(OpenScreen::Change(_))));
}

#[test]
fn the_services_of_a_node_are_listed_by_the_filter() {
    let mut state = on_node(120, 40, "wrk-3");
    press(&mut state, "/");
    assert_eq!((state.fleet.filter.typed(), state.context()), ("node:wrk-3", KeyContext::FooterInput));
    press(&mut state, "esc");
    assert_eq!((state.fleet.filter.typed(), state.context()), ("", KeyContext::Fleet));
}

#[test]
fn screens_of_one_node() {
    for (name, node) in [("node_manager", "mgr-1"), ("node_down", "wrk-2"), ("node_worker", "wrk-1")] {
        for (width, height) in [(80, 24), (120, 40)] {
            let mut state = on_node(width, height, node);
            press(&mut state, "enter");
            insta::assert_snapshot!(format!("{name}_{width}x{height}"), picture(&state));
        }
    }
    for (width, height) in [(80, 24), (120, 40)] {
        let mut state = scenario::told("node-drained", width, height).unwrap();
        insta::assert_snapshot!(format!("node_drained_{width}x{height}"), picture(&state));
        press(&mut state, "esc");
        insta::assert_snapshot!(format!("nodes_drained_{width}x{height}"), picture(&state));
    }
}

#[test]
fn screens_of_nodes() {
    for name in ["node-actions", "drain", "draining"] {
        for (width, height) in [(80, 24), (120, 40)] {
            let state = scenario::told(name, width, height).unwrap();
            insta::assert_snapshot!(format!("{}_{width}x{height}", name.replace('-', "_")), picture(&state));
        }
    }
}

#[test]
fn a_node_keeps_its_place_when_it_is_drained() {
    let mut state = on_node(120, 40, "wrk-1");
    let under = |state: &State| state.selection().node;
    let before = under(&state);
    let mut nodes = six_nodes();
    let drained = nodes.iter_mut().find(|node| Some(&node.id) == before.as_ref()).unwrap();
    drained.availability = Availability::Drain;
    observe(&mut state, vec![Observation::Nodes(nodes)]);
    assert_eq!(state.fleet.node, 3, "nodes keep their places");
    assert_eq!(under(&state), before);
}

#[test]
fn an_activated_node_names_the_services_that_are_still_down() {
    let waiting =
        "no suitable node (scheduling constraints not satisfied on 5 nodes; 1 node not available for new tasks)";
    let bound = |name: &str| {
        One::new(name, "r.io/pg:1", 1).with(|one| one.service.constraints = vec!["node.hostname == wrk-3".to_owned()])
    };
    let down = |name: &str| bound(name).task("", TaskState::Pending, 95, waiting);
    let swarm = |services| fixture::seen(services, six_nodes(), Vec::new());
    let mut state = fixture::console(120, 40, swarm(vec![down("pg-n1"), down("pg-n2"), bound("pg-n3").up("wrk-3", 9)]));
    press(&mut state, "tab end o enter");
    assert_eq!(planned(&state), Some((NodeAction::Activate, "wrk-3-id")));
    let mut state = scenario::applied(state);
    scenario::event(&mut state, ChangeEventKind::Unit { unit: 0, state: StepState::Done });
    scenario::event(&mut state, ChangeEventKind::Ended { state: ChangeState::Done, text: String::new() });
    let shown = lines_of(&state).join("\n");
    assert!(shown.contains("Done.") && shown.contains("pg-n1, pg-n2 have no running task yet."), "{shown}");
    let seen = swarm(["pg-n1", "pg-n2", "pg-n3"].map(|name| bound(name).up("wrk-3", 1)).into());
    scenario::send(&mut state, Msg::Observed { cluster: ClusterId::FIRST, seen });
    let shown = lines_of(&state).join("\n");
    assert!(shown.contains("Done.") && !shown.contains("no running task yet"), "{shown}");
}
