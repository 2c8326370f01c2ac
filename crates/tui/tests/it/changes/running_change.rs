//! Tests of the keys and effects that lead from pins to a plan and a change, including answers to the change's
//! questions.

use std::collections::BTreeSet;

use pinnace_core::admission::Freshness;
use pinnace_core::change::{ChangeEventKind, ChangeState, OnFailure, OperatorCommand, Question, TaskLine};
use pinnace_core::finding::Code;
use pinnace_core::image::registry::{Fact, FactQuery, FactSource, FactUpdate};
use pinnace_core::plan::{Goal, RollbackChoice, Scope, StepState};
use pinnace_core::settings::WriteProtection;
use pinnace_core::swarm::{GroupKey, Service, ServiceMode, TaskState, UntouchedHash};
use pinnace_core::time::Time;
use pinnace_core::world::Observation;
use pinnace_tui::action::KeyContext;
use pinnace_tui::app::State;
use pinnace_tui::app::stack::OpenScreen;
use pinnace_tui::app::update::{TickRate, pace};
use pinnace_tui::model::changes::{ChangeStage, StopRequest};
use pinnace_tui::model::clusters::ClusterId;
use pinnace_tui::msg::{Effect, Msg};
use pinnace_tui::screens::fleet::rows::FleetRowId;

use crate::fixture::{NOW, One, PG, bad_night, change, pinned, press};
use crate::pictures::screens::lines_of;
use crate::scenario::{self, CHANGE, GOOD, WRONG, event, found, missing, pass, pin, send, type_text};

fn group() -> GroupKey {
    GroupKey::parse("database/storefront").unwrap()
}

fn asked(effects: &[Effect]) -> BTreeSet<FactQuery> {
    let wants = effects
        .iter()
        .filter_map(|effect| if let Effect::SendQueries { wants, .. } = effect { Some(wants) } else { None });
    wants.flatten().cloned().collect()
}

fn orders(effects: &[Effect]) -> Vec<OperatorCommand> {
    effects
        .iter()
        .filter_map(|effect| if let Effect::OperatorCommand { order, .. } = effect { Some(*order) } else { None })
        .collect()
}

fn text(state: &State) -> String {
    match state.screens.last() {
        Some(OpenScreen::Pins(pins)) => pins.text().unwrap().editor.text(),
        other => panic!("{other:?}"),
    }
}

#[test]
fn an_update_that_the_engine_refused_gets_no_tick() {
    let mut state = scenario::working(120, 40);
    event(&mut state, ChangeEventKind::Unit { unit: 1, state: StepState::Updating });
    scenario::phase(&mut state, 1, pinnace_core::change::StepPhase::Update, 200);
    event(
        &mut state,
        ChangeEventKind::Failed { unit: 1, why: "invalid mount".into(), hint: "".into(), obstacle: None },
    );
    event(&mut state, ChangeEventKind::Unit { unit: 1, state: StepState::RolledBack });
    let lines = lines_of(&state);
    let row = lines.iter().find(|line| line.contains("refused: invalid mount"));
    assert!(row.is_some_and(|row| !row.contains('✓')), "{lines:#?}");
}

#[test]
fn a_task_on_a_node_that_is_down_neither_runs_nor_stays() {
    let mut state = scenario::working(120, 40);
    let task = |node: &str| TaskLine {
        id: format!("task-{node}"),
        service: String::new(),
        slot: Some(2),
        node: node.into(),
        state: "running".into(),
        error: String::new(),
        since: Some(Time(state.model.now.0 - 3 * 86_400_000)),
        fresh: true,
    };
    let (tasks, update) = (vec![task("wrk-1"), task("wrk-2")], String::new());
    event(&mut state, ChangeEventKind::Tasks { unit: 1, tasks, update, wait: None });
    let lines = lines_of(&state);
    let line = |node: &str| lines.iter().find(|line| line.contains("slot 2") && line.contains(node)).unwrap();
    assert!(line("wrk-1").contains("stays") && line("wrk-1").contains("running"), "{lines:#?}");
    let lost = line("wrk-2").rsplit("││").next().unwrap();
    assert!(lost.contains("not known") && lost.contains("node down"), "{lost}");
    assert!(!lost.contains("stays") && !lost.contains("running") && !lost.contains("3d"), "{lost}");
}

#[test]
fn pins_open_on_the_member_ready_to_type() {
    let mut state = scenario::night(120, 40);
    let effects = press(&mut state, "p t");
    assert!(effects.contains(&Effect::LoadDraft { cluster: ClusterId::FIRST, group: group() }), "{effects:?}");
    scenario::no_draft(&mut state);
    assert_eq!(state.context(), KeyContext::Editor);
    let Some(OpenScreen::Pins(pins)) = state.screens.last() else { panic!() };
    let read = pins.text().unwrap();
    let (line, _) = read.editor.cursor();
    assert!(read.editor.lines()[line - 1].starts_with("[node.n1]"), "{:?}", read.editor.lines());
    press(&mut state, "q");
    assert!(text(&state).contains("q# image"), "a key is a letter here");
}

#[test]
fn the_text_of_the_pins_says_what_a_pin_is_and_where_help_is() {
    for width in [80, 120] {
        let mut state = scenario::pins(width, 40);
        let text = lines_of(&state).join("\n");
        assert!(text.contains("# Image pins of database \"storefront\": the images it should run."), "{text}");
        assert!(text.contains("f1 keys"), "{text}");
        press(&mut state, "f1");
        let text = lines_of(&state).join("\n");
        assert!(text.contains("A pin is the image that a service should run."), "{text}");
    }
}

#[test]
fn nothing_is_asked_or_kept_while_somebody_types() {
    let mut state = scenario::pins(120, 40);
    press(&mut state, "ctrl-u");
    let typed = type_text(&mut state, &format!("image = \"{WRONG}\""));
    let wants = |effects: &[Effect]| asked(effects).contains(&FactQuery::Image(WRONG.into()));
    assert!(!wants(&typed) && pace(&state) == TickRate::Quiet);
    assert!(!wants(&pass(&mut state, 150)));
    let quiet = pass(&mut state, 150);
    assert!(wants(&quiet), "{quiet:?}");
    let kept = quiet.iter().any(|effect| matches!(effect, Effect::SaveDraft { text, .. } if text.contains(WRONG)));
    assert!(kept && pace(&state) != TickRate::Quiet);
    press(&mut state, "ctrl-z");
    pass(&mut state, 400);
    let undone: Vec<_> = std::iter::repeat_with(|| press(&mut state, "ctrl-z")).take(100).flatten().collect();
    assert!(undone.is_empty() || !undone.contains(&Effect::Quit));
    let dropped = pass(&mut state, 400);
    assert!(dropped.contains(&Effect::DropDraft { cluster: ClusterId::FIRST, group: group() }), "{dropped:?}");
}

#[test]
fn a_late_answer_for_a_text_that_has_changed_is_on_no_other_line() {
    let mut state = scenario::pins(120, 40);
    pin(&mut state, WRONG);
    press(&mut state, "left backspace");
    type_text(&mut state, "3");
    let changed = text(&state);
    assert!(!changed.contains(&format!("{WRONG}\"")), "{changed}");
    missing(&mut state, WRONG);
    let found = |state: &State| match state.screens.last() {
        Some(OpenScreen::Pins(pins)) => {
            let placed = &pins.text().unwrap().placed;
            placed.iter().filter(|placed| placed.finding.is(Code::NotFound)).count()
        }
        _ => 0,
    };
    assert_eq!(found(&state), 0, "the answer is about a reference that stands nowhere");
    press(&mut state, "backspace");
    type_text(&mut state, "2");
    assert_eq!(found(&state), 1, "and it is known at once when it stands there again");
}

#[test]
fn a_kept_draft_wins_and_says_so() {
    let mut state = scenario::night(120, 40);
    press(&mut state, "p t");
    let draft = format!("[node.n1]\nimage = \"{GOOD}\"\n");
    send(
        &mut state,
        Msg::Draft {
            cluster: ClusterId::FIRST,
            group: group(),
            text: Some(draft.clone()),
            at: Some(crate::fixture::NOW),
        },
    );
    assert_eq!(text(&state), draft);
    let screen = crate::pictures::screens::lines_of(&state).join("\n");
    assert!(screen.contains("saved draft: 1 edit, not applied"), "{screen}");
    let effects = press(&mut state, "esc r");
    assert!(effects.contains(&Effect::DropDraft { cluster: ClusterId::FIRST, group: group() }), "{effects:?}");
    assert!(text(&state).starts_with("# Image pins"));
}

#[test]
fn a_discarded_draft_gives_way_to_the_pins_that_others_put_in_force_meanwhile() {
    let mut state = scenario::pins(120, 40);
    pin(&mut state, GOOD);
    let others = change("database/storefront", 1, ChangeState::Done, 0, &[("storefront-n1-host-2", "n1", GOOD, WRONG)]);
    send(&mut state, Msg::Observed { cluster: ClusterId::FIRST, seen: others });
    assert!(text(&state).contains(GOOD), "the draft stays");
    press(&mut state, "esc r");
    assert_eq!(text(&state), format!("[node.n1]\nimage = \"{WRONG}\"\n"));
}

#[test]
fn a_draft_keeps_the_pins_that_others_put_in_force_meanwhile() {
    let mut state = scenario::pins(120, 40);
    pin(&mut state, GOOD);
    let others = change("database/storefront", 1, ChangeState::Done, 0, &[("storefront-n2-host-4", "n2", GOOD, WRONG)]);
    send(&mut state, Msg::Observed { cluster: ClusterId::FIRST, seen: others });
    let pins: Vec<String> = pinnace_core::pins::read(&text(&state)).pins.into_values().collect();
    assert_eq!(pins, [GOOD, WRONG], "{}", text(&state));
}

#[test]
fn pins_become_a_plan_a_change_and_are_in_force() {
    let mut state = scenario::plan(120, 40);
    let Some(OpenScreen::Plan(plan)) = state.screens.last() else { panic!() };
    assert_eq!(plan.fresh, Freshness::UpToDate);
    let shown = plan.shown.plan.clone();
    assert_eq!(shown.active().count(), 1);
    let copied = press(&mut state, "y");
    let line = format!("docker service update --image {} storefront-n1-host-2", pinned(PG, '1'));
    assert!(copied.contains(&Effect::Copy(line)), "{copied:?}");
    let effects = press(&mut state, "a");
    let applied = effects.iter().find_map(|effect| match effect {
        Effect::Execute { cluster: ClusterId::FIRST, admitted, mode } => Some((admitted.plan(), *mode)),
        _ => None,
    });
    let (plan, mode) = applied.unwrap();
    assert_eq!((plan.clone(), mode.on_failure, mode.asks), (shown.clone(), OnFailure::RollBackUnit, true));
    assert_eq!((state.screens.len(), state.context()), (1, KeyContext::Change));
    send(&mut state, Msg::ChangeStarted { cluster: ClusterId::FIRST, plan: shown.id, change: CHANGE.into() });
    assert_eq!(
        state.model.clusters[ClusterId::FIRST].local_changes[0].stage,
        ChangeStage::Running { change: CHANGE.into(), stop: StopRequest::No }
    );
    assert_eq!(pace(&state), TickRate::Seconds);
    let done = event(&mut state, ChangeEventKind::Ended { state: ChangeState::Done, text: String::new() });
    assert!(done.contains(&Effect::DropDraft { cluster: ClusterId::FIRST, group: group() }), "{done:?}");
}

#[test]
fn it_asks_after_a_failure_and_goes_on_by_two_keys() {
    let mut state = scenario::asking(120, 40);
    assert_eq!(orders(&press(&mut state, "C")), []);
    assert_eq!(state.context(), KeyContext::Ask);
    assert_eq!(orders(&press(&mut state, "esc")), []);
    assert_eq!(orders(&press(&mut state, "C C")), [OperatorCommand::Continue]);
    let mut state = scenario::asking(120, 40);
    assert_eq!(orders(&press(&mut state, "R")), [OperatorCommand::RollBack]);
    let mut state = scenario::asking(120, 40);
    assert_eq!(orders(&press(&mut state, "K")), [OperatorCommand::KeepAsIs]);
}

#[test]
fn stopping_takes_one_key_and_giving_up_two() {
    let mut state = scenario::working(120, 40);
    assert_eq!(orders(&press(&mut state, "C L")), [], "it did not ask");
    assert_eq!(orders(&press(&mut state, "x")), [OperatorCommand::Stop]);
    assert_eq!(orders(&press(&mut state, "x")), [OperatorCommand::Detach]);
    assert_eq!(orders(&press(&mut state, "x")), []);
}

#[test]
fn a_change_given_up_is_offered_again_as_the_journal_has_it() {
    let mut state = scenario::left(120, 40);
    let effects = press(&mut state, "C C");
    let resumed = effects.iter().find_map(|effect| match effect {
        Effect::Execute { admitted, .. } => Some((admitted.takeover()?.change.clone(), admitted.plan().id.clone())),
        _ => None,
    });
    let (change, plan) = resumed.unwrap();
    send(&mut state, Msg::ChangeStarted { cluster: ClusterId::FIRST, plan, change: change.clone() });
    assert_eq!(orders(&press(&mut state, "x x")), [OperatorCommand::Stop, OperatorCommand::Detach]);
    send(&mut state, Msg::ChangeEnded { cluster: ClusterId::FIRST, change, text: "given up".into() });
    let screen = crate::pictures::screens::lines_of(&state).join("\n");
    assert!(screen.contains("Detached by") && screen.contains(" unknown"), "{screen}");
    assert!(
        press(&mut state, "K enter")
            .iter()
            .any(|effect| matches!(effect, Effect::Execute { admitted, .. } if admitted.takeover().is_some()))
    );
}

#[test]
fn a_change_goes_on_without_its_screen_and_is_found_again() {
    let mut state = scenario::working(120, 40);
    press(&mut state, "esc");
    let header = crate::pictures::screens::lines_of(&state)[0].clone();
    assert!(header.contains("1 change running"), "{header}");
    assert!(!press(&mut state, "q").contains(&Effect::Quit));
    assert_eq!(state.context(), KeyContext::Ask);
    press(&mut state, "esc h");
    assert_eq!(state.context(), KeyContext::Change);
}

#[test]
fn a_question_goes_when_the_change_ends_that_it_is_about() {
    let mut state = scenario::working(120, 40);
    assert!(!press(&mut state, "q q").contains(&Effect::Quit));
    assert_eq!(state.context(), KeyContext::Ask);
    event(&mut state, ChangeEventKind::Ended { state: ChangeState::Done, text: String::new() });
    assert_eq!(state.context(), KeyContext::Fleet, "it is over: nothing would be left");
    assert!(press(&mut state, "q").contains(&Effect::Quit));
}

#[test]
fn a_change_that_is_done_names_what_needs_attention_now() {
    let mut state = scenario::done(120, 40);
    let screen = |state: &State| lines_of(state).join("\n");
    assert!(screen(&state).contains("Done.") && !screen(&state).contains("attention now"), "{}", screen(&state));
    let failed = One::new("storefront-n1-host-2", &pinned(PG, '1'), 1).database("storefront", "n1");
    let failed = failed.task("mgr-2", TaskState::Failed, 1, "task: non-zero exit (1)");
    let seen = vec![Observation::Tasks { service: failed.service.id, tasks: failed.tasks }];
    send(&mut state, Msg::Observed { cluster: ClusterId::FIRST, seen });
    let text = "storefront-n1-host-2 needs attention, as before the change.";
    assert!(screen(&state).contains(text), "{}", screen(&state));
}

/// Returns the observations of a service whose image or replica count another tool has just changed.
fn edited(state: &State, edit: impl FnOnce(&mut Service), task: Option<(TaskState, &str)>) -> Vec<Observation> {
    let one = bad_night(6).into_iter().find(|one| one.service.name == "storefront-n2-host-3").unwrap();
    let one = One { tasks: Vec::new(), ..one };
    let one = one.with(|one| {
        edit(&mut one.service);
        one.service.updated = Some(state.model.now);
    });
    let one = task.into_iter().fold(one, |one, (word, error)| one.task("mgr-3", word, 1, error));
    let (service, tasks) = (one.service.id.clone(), one.tasks);
    vec![Observation::SomeServices(vec![one.service]), Observation::Tasks { service, tasks }]
}

#[test]
fn a_pause_names_what_else_needs_attention() {
    let paused = || {
        let mut state = scenario::scaled(200, 60, "storefront-n2-host-3", "left d");
        found(&mut state, &pinned(PG, '1'), '1');
        // One instance's tag has no version, so the plan reads the version from the image.
        assert!(lines_of(&state).join("\n").contains("Reading image details"));
        found(&mut state, WRONG, '6');
        // The current node once ran this digest, so the console asks whether the node still has the image.
        let asked = pinned("ghcr.io/pgedge/pgedge-postgres:my-custom-image", '6');
        let build = pinnace_core::image::registry::Build::new(
            pinnace_core::reference::digest_of(&asked).unwrap(),
            None,
            |_| None,
        );
        let value = Some(pinnace_core::image::registry::LocalImage {
            origin: pinnace_core::image::registry::LocalOrigin::Registry,
            build,
            contents: Vec::new(),
            config: None,
        });
        let learned = FactUpdate::Local(asked, Fact::Known { value, at: NOW, via: FactSource::Engine });
        send(&mut state, Msg::QueryAnswered { cluster: ClusterId::FIRST, learned });
        let text = lines_of(&state).join("\n");
        assert!(text.contains("the running build is unknown") && text.contains("preview"), "{text}");
        press(&mut state, "w");
        state = scenario::applied(state);
        event(&mut state, ChangeEventKind::Unit { unit: 0, state: StepState::Done });
        event(&mut state, ChangeEventKind::Asked { question: Question::StepPause });
        state
    };
    let mut state = paused();
    let text = lines_of(&state).join("\n");
    assert!(text.contains("Continue with the next?") && !text.contains("Another tool"), "{text}");
    assert!(text.contains("storefront-n1-host-2 needs attention, as before the change."), "{text}");
    let crash = Some((TaskState::Failed, "task: non-zero exit (1)"));
    let seen = edited(&state, |service| service.editable_fields.image = pinned(WRONG, '9'), crash);
    send(&mut state, Msg::Observed { cluster: ClusterId::FIRST, seen });
    let text = lines_of(&state).join("\n");
    assert!(text.contains("storefront-n2-host-3 needs attention now."), "{text}");
    assert!(text.contains("Another tool changed storefront-n2-host-3 since the plan was made."), "{text}");
    for (running, word) in [(1, "stopping"), (0, "stopped")] {
        let mut state = paused();
        let stop = |service: &mut Service| {
            (service.mode, service.rest) = (ServiceMode::Replicated(0), UntouchedHash("stopped".into()));
            service.running = Some(running);
        };
        let seen = edited(&state, stop, None);
        send(&mut state, Msg::Observed { cluster: ClusterId::FIRST, seen });
        let text = lines_of(&state).join("\n");
        assert!(text.contains(&format!("storefront-n2-host-3 is {word}.")), "{text}");
        assert!(text.contains("Another tool changed storefront-n2-host-3 since the plan was made."), "{text}");
    }
}

#[test]
fn a_failure_that_another_client_mended_is_not_offered_to_be_rolled_back() {
    let mut state = scenario::working(200, 60);
    let why = "failed: task: non-zero exit (1)".to_owned();
    event(&mut state, ChangeEventKind::Failed { unit: 1, why, hint: "look at its logs (l)".into(), obstacle: None });
    event(&mut state, ChangeEventKind::Unit { unit: 1, state: StepState::Failed });
    event(&mut state, ChangeEventKind::Asked { question: Question::Failed { unit: 1 } });
    let text = lines_of(&state).join("\n");
    assert!(text.contains("roll back n1 on mgr-2 to") && !text.contains("Another tool"), "{text}");
    pass(&mut state, 5000);
    let mended = One::new("storefront-n1-host-2", &pinned(WRONG, '8'), 1).database("storefront", "n1").up("mgr-2", 1);
    let tasks = Observation::Tasks { service: mended.service.id.clone(), tasks: mended.tasks };
    let seen = vec![Observation::SomeServices(vec![mended.service]), tasks];
    send(&mut state, Msg::Observed { cluster: ClusterId::FIRST, seen });
    let text = lines_of(&state).join("\n");
    let now =
        "Another tool has since changed storefront-n1-host-2: now on 18.3-spock5.0.6-standard-2@8f2e · 1/1 running.";
    assert!(text.contains(now) && !text.contains("roll back n1") && !text.contains("look at its logs"), "{text}");
    assert_eq!(orders(&press(&mut state, "R")), [], "nothing is left to roll back");
    assert_eq!(orders(&press(&mut state, "K")), [OperatorCommand::KeepAsIs]);
    event(&mut state, ChangeEventKind::Ended { state: ChangeState::Partial, text: "partial: n1".into() });
    let text = lines_of(&state).join("\n");
    assert!(text.contains("another tool has overwritten its changes.") && text.contains(now), "{text}");
}

#[test]
fn every_outcome_names_what_needs_attention() {
    let mut state = scenario::asking(120, 40);
    event(&mut state, ChangeEventKind::Ended { state: ChangeState::RolledBackByUser, text: String::new() });
    let text = lines_of(&state).join("\n");
    assert!(text.contains("storefront-n1-host-2 needs attention, as before the change."), "{text}");
    let mut state = scenario::working(120, 40);
    event(&mut state, ChangeEventKind::Unit { unit: 1, state: StepState::Superseded });
    event(&mut state, ChangeEventKind::Ended { state: ChangeState::RolledBackByUser, text: String::new() });
    let text = lines_of(&state).join("\n");
    assert!(text.contains("The update was cancelled."), "nothing was rolled back: {text}");
}

#[test]
fn a_change_that_was_rolled_back_names_what_runs_now() {
    let mut state = scenario::asking(120, 40);
    let text = "rolled-back: undo rollback, to pgedge-postgres:18.3-spock5.0.6-standard-2 on 1 service of n1";
    event(&mut state, ChangeEventKind::Ended { state: ChangeState::RolledBackByUser, text: text.into() });
    let text = lines_of(&state).join("\n");
    assert!(text.contains("Now storefront-n1-host-2 has pgedge-postgres:my-custom-image"), "{text}");
    assert!(!text.contains("undo rollback, to"), "{text}");
}

#[test]
fn the_header_names_the_place_to_answer() {
    let mut state = scenario::asking(160, 40);
    press(&mut state, "esc");
    assert!(lines_of(&state)[0].contains("answer needed, press h"), "{}", lines_of(&state)[0]);
    press(&mut state, "enter");
    assert_eq!(state.context(), KeyContext::Service);
    let lines = lines_of(&state);
    assert!(lines[0].contains("answer needed, press h"), "{}", lines[0]);
    assert!(lines[39].contains("h history (open change)"), "{}", lines[39]);
    press(&mut state, "h");
    assert_eq!(state.context(), KeyContext::Change);
    press(&mut state, "esc l");
    assert!(lines_of(&state)[0].contains("answer needed by storefront"), "{}", lines_of(&state)[0]);
}

#[test]
fn a_drain_is_not_blamed_for_what_failed_before_it() {
    let mut state = scenario::told("draining", 120, 40).unwrap();
    event(&mut state, ChangeEventKind::Unit { unit: 0, state: StepState::Done });
    event(&mut state, ChangeEventKind::Ended { state: ChangeState::Done, text: String::new() });
    let text = lines_of(&state).join("\n");
    assert!(text.contains("queue needs attention, as before the change."), "{text}");
    assert!(!text.contains("attention now"), "{text}");
}

#[test]
fn quitting_finishes_no_unit_while_the_change_waits_for_an_answer() {
    for (mut state, finishes) in [(scenario::working(120, 40), true), (scenario::asking(120, 40), false)] {
        press(&mut state, "esc q");
        let text = lines_of(&state).join("\n");
        assert!(text.contains("You can resume the change later from any manager."), "{text}");
        assert_eq!(text.contains("finishes the current step first"), finishes, "{text}");
    }
}

/// Over a slow connection, a change writes its log several seconds after the outcome is known.
#[test]
fn a_change_that_only_writes_its_log_is_over() {
    let mut state = scenario::working(120, 40);
    event(&mut state, ChangeEventKind::Ended { state: ChangeState::Done, text: String::new() });
    press(&mut state, "esc");
    assert!(!lines_of(&state)[0].contains("running"), "{}", lines_of(&state)[0]);
    press(&mut state, "R");
    assert_eq!(state.context(), KeyContext::Plan, "{}", lines_of(&state).join("\n"));
}

#[test]
fn an_outcome_is_told_once_and_only_where_it_was_not_seen() {
    let end = ChangeEventKind::Ended { state: ChangeState::Done, text: String::new() };
    let over = |state: &mut State| {
        send(state, Msg::ChangeEnded { cluster: ClusterId::FIRST, change: CHANGE.into(), text: "done".into() });
        state.model.notice.as_ref().map(|notice| notice.text.clone())
    };
    let mut state = scenario::working(120, 40);
    event(&mut state, end.clone());
    press(&mut state, "esc");
    assert_eq!(over(&mut state), None, "it was on the screen");
    let mut state = scenario::working(120, 40);
    press(&mut state, "esc");
    event(&mut state, end);
    assert_eq!(state.model.notice.as_ref().unwrap().text, "the change to storefront ended: done");
    press(&mut state, "j");
    assert_eq!(over(&mut state), None, "once");
}

#[test]
fn a_change_left_open_is_offered_by_images_and_taken_over() {
    let mut state = scenario::left(120, 40);
    let screen = crate::pictures::screens::lines_of(&state).join("\n");
    assert!(screen.contains("set n1 on mgr-2, n2 on mgr-2 to 18.3-spock5.0.6-standard-2@2f2e"), "{screen}");
    let effects = press(&mut state, "R enter");
    let resumed = effects.iter().find_map(|effect| match effect {
        Effect::Execute { admitted, .. } => Some((admitted.takeover()?.order, admitted.plan().id.clone())),
        _ => None,
    });
    let (order, plan) = resumed.unwrap();
    assert_eq!(order, OperatorCommand::RollBack);
    assert_eq!(
        state.model.clusters[ClusterId::FIRST].local_changes[0].stage,
        ChangeStage::TakingOver { change: "0199aa01-78351f60".into() }
    );
    send(
        &mut state,
        Msg::ChangeRefused { cluster: ClusterId::FIRST, plan, why: "somebody was first".into(), hint: "look".into() },
    );
    assert!(state.model.notice.as_ref().unwrap().text.contains("somebody was first"), "{:?}", state.model.notice);
    let again = press(&mut state, "R enter");
    assert!(
        again.iter().any(|effect| matches!(effect, Effect::Execute { admitted, .. } if admitted.takeover().is_some())),
        "it may be taken over later"
    );
}

#[test]
fn a_change_left_open_promises_only_what_its_services_still_allow() {
    let mut state = scenario::left(120, 40);
    scenario::has_image(&mut state, "storefront-n1-host-2", &pinned(PG, '1'));
    let screen = lines_of(&state).join(" ").split_whitespace().collect::<Vec<_>>().join(" ");
    let note = "n1 on mgr-2 has 17.9-spock5.0.6-standard-2@1f2e: the update was not applied, or was reverted.";
    assert!(screen.contains(&note[..44]) && !screen.contains("R roll back n1 on mgr-2, n1 on mgr-2"), "{screen}");
    scenario::has_image(&mut state, "storefront-n1-host-2", "my-custom-image");
    let screen = lines_of(&state).join("\n");
    assert!(screen.contains("Another tool has since changed storefront-n1-host-2"), "{screen}");
    assert!(screen.contains("C  ask about n1 on mgr-2, which another tool changed"), "{screen}");
}

#[test]
fn a_finished_unit_that_was_reversed_is_named_before_its_change_is_resumed() {
    let mut state = scenario::left(200, 60);
    assert!(
        lines_of(&state).join(" ").contains("roll back n1 on mgr-2, n1 on mgr-2 to"),
        "{}",
        lines_of(&state).join("\n")
    );
    let one = bad_night(0).into_iter().find(|one| one.service.name == "storefront-n1-host-1").unwrap();
    let mut service = one.service;
    service.editable_fields.image = pinned(PG, '1');
    service.updated = Some(state.model.now);
    send(&mut state, Msg::Observed { cluster: ClusterId::FIRST, seen: vec![Observation::SomeServices(vec![service])] });
    let screen = lines_of(&state).join("\n");
    let note = "n1 on mgr-2 has 17.9-spock5.0.6-standard-2@1f2e again: the update was reverted.";
    assert!(screen.contains(note) && screen.contains("roll back n1 on mgr-2 to"), "{screen}");
}

#[test]
fn a_plan_that_is_not_equal_to_what_is_live_is_refused_until_planned_again() {
    let mut state = scenario::plan(120, 40);
    let Some(OpenScreen::Plan(plan)) = state.screens.last() else { panic!() };
    let before = plan.shown.clone();
    let mut service = bad_night(0).remove(0).service;
    service.editable_fields.image = pinned(WRONG, '9');
    send(&mut state, Msg::Observed { cluster: ClusterId::FIRST, seen: vec![Observation::SomeServices(vec![service])] });
    let Some(OpenScreen::Plan(plan)) = state.screens.last() else { panic!() };
    assert_eq!(plan.shown, before, "the plan on screen never changes by itself");
    assert_eq!(plan.fresh, Freshness::Stale("storefront-n1-host-2 now runs 18.3-spock5.0.6-standard-2".into()));
    let effects = press(&mut state, "a");
    assert!(!effects.iter().any(|effect| matches!(effect, Effect::Execute { .. })));
    press(&mut state, "ctrl-r");
    found(&mut state, GOOD, '1');
    // The plan compares the build times of the running image and the target image.
    found(&mut state, &pinned(WRONG, '9'), '9');
    let effects = press(&mut state, "a");
    assert!(effects.iter().any(|effect| matches!(effect, Effect::Execute { .. })), "{:?}", state.model.notice);
}

#[test]
fn rollback_asks_for_what_the_cursor_is_on() {
    let goal = |state: &State| match state.screens.last() {
        Some(OpenScreen::Plan(plan)) => plan.goal.clone(),
        other => panic!("{other:?}"),
    };
    let mut state = scenario::night(120, 40);
    press(&mut state, "R");
    let scope = Scope::Service("storefront-n1-host-2".into());
    assert_eq!(goal(&state), Goal::Back { group: group(), scope, to: None });
    press(&mut state, "esc left R");
    assert_eq!(goal(&state), Goal::Back { group: group(), scope: Scope::Group, to: None });
    let mut state = scenario::night(120, 40);
    let new = pinned(PG, '1');
    let units = [("storefront-n1-host-2", "n1", new.as_str(), WRONG)];
    let seen = change("database/storefront", 1, ChangeState::Done, 1, &units);
    send(&mut state, Msg::Observed { cluster: ClusterId::FIRST, seen });
    press(&mut state, "h R");
    assert!(matches!(goal(&state), Goal::Back { scope: Scope::Group, to: Some(RollbackChoice::Change(_)), .. }));
}

#[test]
fn a_protected_cluster_wants_a_reason_and_its_name() {
    let applied = |effects: &[Effect]| effects.iter().any(|effect| matches!(effect, Effect::Execute { .. }));
    let mut state = scenario::plan(120, 40);
    state.model.clusters[ClusterId::FIRST].guard = WriteProtection::Protected;
    let name = state.model.clusters[ClusterId::FIRST].name.clone();
    assert!(!applied(&press(&mut state, "a")));
    assert!(state.model.notice.as_ref().unwrap().text.contains("a change needs a reason"));
    scenario::type_text(&mut state, "CVE-2026-1");
    assert!(!applied(&press(&mut state, "enter")));
    scenario::type_text(&mut state, "another");
    assert!(!applied(&press(&mut state, "enter")));
    assert!(state.model.notice.as_ref().unwrap().text.contains(&format!("the name of this cluster is {name}")));
    scenario::type_text(&mut state, &name);
    let effects = press(&mut state, "enter");
    let why = effects
        .iter()
        .find_map(|effect| if let Effect::Execute { admitted, .. } = effect { Some(admitted.reason()) } else { None });
    assert_eq!(why, Some("CVE-2026-1"));
}

#[test]
fn a_protected_cluster_returns_to_what_ran_without_typing() {
    let applied = |effects: &[Effect]| effects.iter().any(|effect| matches!(effect, Effect::Execute { .. }));
    let mut state = scenario::back(120, 40);
    state.model.clusters[ClusterId::FIRST].guard = WriteProtection::Protected;
    assert!(!applied(&press(&mut state, "a")));
    assert!(applied(&press(&mut state, "enter")));
}

#[test]
fn a_read_only_cluster_applies_nothing() {
    let applied = |effects: &[Effect]| effects.iter().any(|effect| matches!(effect, Effect::Execute { .. }));
    let mut state = scenario::plan(120, 40);
    state.model.clusters[ClusterId::FIRST].guard = WriteProtection::ReadOnly;
    assert!(!applied(&press(&mut state, "a")));
    assert_eq!(state.model.notice.unwrap().text, "apply: this cluster is set to read-only");
}

/// Presses the key that copies the permanent fix. Returns the copied JSON and the resulting notice.
fn copied_fix(state: &mut State) -> Option<(serde_json::Value, String)> {
    let effects = press(state, "Y");
    let copied = effects.iter().find_map(|effect| if let Effect::Copy(text) = effect { Some(text) } else { None });
    let said = state.model.notice.as_ref().unwrap().text.clone();
    copied.map(|text| (serde_json::from_str(text).unwrap(), said))
}

#[test]
fn the_permanent_fix_is_copied_wherever_it_is_to_be_had() {
    let mut state = scenario::night(120, 40);
    assert_eq!(copied_fix(&mut state), None);
    assert_eq!(
        state.model.notice.as_ref().unwrap().text,
        "permanent fix: no image is pinned here: nothing to make permanent"
    );
    // The edited pins, a plan, and the change that applies it.
    let mut state = scenario::pins(120, 40);
    pin(&mut state, GOOD);
    found(&mut state, GOOD, '1');
    press(&mut state, "esc");
    let image = serde_json::json!({ "swarm": { "image": pinned(PG, '1') } });
    let wanted = serde_json::json!({ "postgres_version": "17.9", "spock_version": "5",
        "nodes": [{ "name": "n1", "orchestrator_opts": image }] });
    let said = "sent to the terminal's clipboard: the permanent fix for pgEdge's API: n1".to_owned();
    assert_eq!(copied_fix(&mut state), Some((wanted.clone(), said.clone())));
    assert!(
        state.model.notice.as_ref().unwrap().hint.contains("replace all of the database's"),
        "{:?}",
        state.model.notice
    );
    for tell in [scenario::plan, scenario::working, scenario::done] {
        let mut state = tell(120, 40);
        assert_eq!(copied_fix(&mut state), Some((wanted.clone(), said.clone())));
    }
    // A failed change has nothing to make permanent.
    let mut state = scenario::asking(120, 40);
    event(&mut state, ChangeEventKind::Ended { state: ChangeState::Failed, text: String::new() });
    assert_eq!(copied_fix(&mut state), None);
    // Later, on the fleet screen, the fix is based on the current pins.
    let mut state = scenario::night(120, 40);
    let units = [("storefront-n1-host-2", "n1", WRONG, GOOD)];
    let mut seen = change("database/storefront", 1, ChangeState::Done, 1, &units);
    for one in &mut seen {
        if let Observation::Record { record: Some(record), .. } = one {
            record.plan.pins_after = Some(format!("[node.n1]\nimage = \"{}\"\n", pinned(PG, '1')));
        }
    }
    send(&mut state, Msg::Observed { cluster: ClusterId::FIRST, seen });
    assert_eq!(copied_fix(&mut state), Some((wanted, said)));
}

/// A database's spec in the format of pgEdge's API.
const SPEC: &str = "{\r\n  \"id\": \"storefront\", \"spec\": { \"database_users\": [{ \"password\": \"hunter2\" }],\r
  \"postgres_version\": \"17.9\", \"spock_version\": \"5\", \"nodes\": [{ \"name\": \"n1\" },\r
  { \"name\": \"n2\", \"orchestrator_opts\": { \"swarm\": { \"extra_labels\": {} } } }],\r
  \"orchestrator_opts\": { \"swarm\": { \"image\": \"ghcr.io/pgedge/pgedge-postgres:my-custom-image\" } } } }";

#[test]
fn a_pasted_spec_becomes_the_pins_and_its_passwords_are_kept_nowhere() {
    let mut state = scenario::pins(120, 40);
    let before = text(&state);
    let mut effects = send(&mut state, Msg::Paste(SPEC.into()));
    let wanted = "# Image pins of database \"storefront\", imported from pgEdge's spec.\npostgres_version = \"17.9\"\nspock_version = \"5\"\nimage = \"ghcr.io/pgedge/pgedge-postgres:my-custom-image\"\n\n[node.n2]\nimage = \"manifest\"\n";
    assert_eq!(text(&state), wanted);
    let notice = state.model.notice.clone().unwrap();
    assert_eq!(notice.text, "imported from pgEdge's spec: the images of the database, n2, and versions");
    assert_eq!(notice.hint, "press ctrl-z to undo; press m for 2 findings");
    let told: Vec<_> = state.model.messages.iter().map(|notice| notice.text.as_str()).collect();
    assert!(
        told.iter().any(|text| text.contains("not imported, because pins only set images: database_users")),
        "{told:?}"
    );
    assert!(told.iter().any(|text| text.contains("orchestrator_opts of n2 have no image")), "{told:?}");
    effects.extend(pass(&mut state, 400));
    assert!(
        effects.contains(&Effect::SaveDraft { cluster: ClusterId::FIRST, group: group(), text: wanted.into() }),
        "{effects:?}"
    );
    assert!(!format!("{effects:?}{:?}", state.model.messages).contains("hunter2"));
    press(&mut state, "ctrl-z ctrl-z");
    assert_eq!(text(&state), before);
    // Text that is not a valid spec is rejected, so that no password in the text can end up in a draft.
    for (pasted, told) in [
        ("{ \"password\": \"hunter2\" }", "not pasted: this is not a pgEdge spec"),
        ("{ \"nodes\": [ \"hunter2\"", "not pasted: the text is not valid JSON"),
    ] {
        let effects = send(&mut state, Msg::Paste(pasted.into()));
        assert!(!format!("{effects:?}").contains("hunter2") && text(&state) == before, "{effects:?}");
        assert!(state.model.notice.as_ref().unwrap().text.starts_with(told), "{:?}", state.model.notice);
    }
    send(&mut state, Msg::Paste("{ not json".into()));
    assert!(text(&state).contains("{ not json"), "any other text is put in");
}

#[test]
fn a_second_plan_of_a_tag_asks_registry_and_engine_again() {
    let mut state = scenario::plan(120, 40);
    // The console remembers which queries it has sent, but each new plan must send them again.
    for _ in 0..2 {
        press(&mut state, "esc");
        pass(&mut state, 61_000);
        let mut wants = asked(&press(&mut state, "P"));
        wants.extend(asked(&found(&mut state, GOOD, '1')));
        for want in [FactQuery::Image(GOOD.into()), FactQuery::Engine(GOOD.into())] {
            assert!(wants.contains(&want), "{want:?} in {wants:?}");
        }
    }
    let Some(OpenScreen::Plan(plan)) = state.screens.last() else { panic!() };
    assert_eq!(plan.fresh, Freshness::UpToDate);
}

#[test]
fn a_task_that_the_update_never_reached_is_not_called_new() {
    let mut state = scenario::working(120, 40);
    let task = |slot, hours: i64| TaskLine {
        id: format!("task-{slot}"),
        service: String::new(),
        slot: Some(slot),
        node: "mgr-2".into(),
        state: "running".into(),
        error: String::new(),
        since: Some(Time(state.model.now.0 - hours * 3_600_000)),
        fresh: true,
    };
    let tasks = vec![task(1, 0), task(2, 48)];
    event(&mut state, ChangeEventKind::Tasks { unit: 1, tasks, update: String::new(), wait: None });
    let text = lines_of(&state).join("\n");
    assert!(text.contains("new    slot 1") && text.contains("stays  slot 2"), "{text}");
}

#[test]
fn the_details_of_a_unit_follow_the_change() {
    let mut state = scenario::working(120, 40);
    press(&mut state, "D");
    assert!(lines_of(&state).join("\n").contains("state    updating"));
    event(&mut state, ChangeEventKind::Unit { unit: 1, state: StepState::Done });
    assert!(lines_of(&state).join("\n").contains("state    done"));
}

#[test]
fn what_was_planned_is_not_said_to_be_so_now() {
    let mut state = scenario::begun(120, 40);
    scenario::at_work(&mut state, 1);
    let text = lines_of(&state).join("\n");
    assert!(!text.contains("none was running") && !text.contains("instance   n1 on"), "{text}");
    press(&mut state, "D");
    let text = lines_of(&state).join("\n");
    assert!(text.split_once("Original plan:").is_some_and(|(_, rest)| rest.contains("none was running")), "{text}");
}

#[test]
fn undo_after_a_revert_brings_back_the_draft_and_never_an_empty_text() {
    let mut state = scenario::pins(120, 40);
    let filled = text(&state);
    type_text(&mut state, "x");
    let draft = text(&state);
    press(&mut state, "esc r e");
    assert_eq!(text(&state), filled);
    press(&mut state, "ctrl-z");
    assert_eq!(text(&state), draft);
    press(&mut state, "ctrl-z ctrl-z ctrl-z");
    assert_eq!(text(&state), filled);
}

#[test]
fn the_manifest_is_only_proposed_where_it_means_the_pinned_image() {
    let upgrade = "ghcr.io/pgedge/pgedge-postgres:18.4-spock5.0.10-standard-1";
    for (image, is_proposed) in [(PG, true), (upgrade, false)] {
        let mut state = scenario::night(200, 60);
        state.fleet.cursor = Some(FleetRowId::Service("storefront-n2-host-3-id".into()));
        press(&mut state, "p t");
        scenario::no_draft(&mut state);
        pin(&mut state, image);
        missing(&mut state, WRONG);
        found(&mut state, image, '1');
        press(&mut state, "up");
        let shown = lines_of(&state).join("\n");
        assert!(shown.contains("this is the manifest image for"), "{shown}");
        assert_eq!(shown.contains("to follow the manifest instead"), is_proposed, "{shown}");
    }
}

#[test]
fn a_partial_change_names_the_services_that_have_the_new_spec() {
    let mut state = scenario::left(120, 40);
    let (old, new) = (pinned(PG, '1'), pinned(WRONG, '2'));
    scenario::has_image(&mut state, "storefront-n1-host-2", &old);
    let units = [("storefront-n1-host-1", "n1"), ("storefront-n1-host-2", "n1"), ("storefront-n2-host-3", "n2")];
    let units = units.map(|(service, member)| (service, member, old.as_str(), new.as_str()));
    let mut seen = change("database/storefront", 1, ChangeState::Partial, 1, &units);
    if let Some(Observation::ChangeTicket(ticket)) = seen.first_mut() {
        ticket.index += 1;
        ticket.labels.units = vec![StepState::Done, StepState::Untouched, StepState::Untouched];
    }
    send(&mut state, Msg::Observed { cluster: ClusterId::FIRST, seen });
    let shown = lines_of(&state).join("\n");
    assert!(shown.contains("is partly applied: storefront-n1-host-1 has the new"), "{shown}");
    assert!(shown.contains("storefront-n2-host-3 do not") && !shown.contains("may have"), "{shown}");
}
