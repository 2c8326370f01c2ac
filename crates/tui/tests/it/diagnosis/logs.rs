//! Tests of the logs screen.

use pinnace_core::swarm::id::ServiceId;
use pinnace_core::swarm::logs::{LogGap, LogNews};
use pinnace_core::time::Time;
use pinnace_tui::app::State;
use pinnace_tui::app::stack::OpenScreen;
use pinnace_tui::app::update::update;
use pinnace_tui::model::clusters::ClusterId;
use pinnace_tui::msg::{ArrivedMsg, Effect, Msg};
use pinnace_tui::screens::logs::LogsState;

use crate::fixture::{self, NOW, console, log_line, press, send_log};
use crate::pictures::screens::lines_of;

fn night() -> State {
    console(120, 40, fixture::seen(fixture::bad_night(31), fixture::six_nodes(), Vec::new()))
}

fn logs(state: &State) -> &LogsState {
    let Some(OpenScreen::Logs(logs)) = state.screens.last() else { panic!("{:?}", state.screens) };
    logs
}

/// Returns the text of the shown lines, joined by spaces.
fn shown(state: &State) -> String {
    logs(state).lines.shown().map(|line| line.entry.text.as_str()).collect::<Vec<_>>().join(" ")
}

/// Presses keys. Returns the services whose logs the console starts to follow, and the start time that it requests.
fn followed(state: &mut State, keys: &str) -> (Vec<ServiceId>, Option<Time>) {
    let follows = press(state, keys).into_iter().find_map(|effect| match effect {
        Effect::FollowLogs { cluster: ClusterId::FIRST, services, since, .. } => Some((services, since)),
        _ => None,
    });
    follows.unwrap_or_else(|| panic!("{keys}: {:?}", state.model.notice))
}

/// Returns the first line of the screen that has this text.
fn line_with(state: &State, text: &str) -> String {
    lines_of(state).into_iter().find(|line| line.contains(text)).unwrap_or_else(|| panic!("{:#?}", lines_of(state)))
}

#[test]
fn logs_are_those_of_what_is_under_the_cursor() {
    let mut state = night();
    assert_eq!(followed(&mut state, "l"), (vec!["queue-id".into()], None));
    assert!(press(&mut state, "q").contains(&Effect::StopLogs));
    let (services, _) = followed(&mut state, "/ s h o p enter g g l");
    assert_eq!(services.len(), 3, "the whole stack");
    assert_eq!(services[0], "shop_api-id", "what is in trouble is read first");
    let mut state = night();
    press(&mut state, "enter");
    followed(&mut state, "l");
    // The selected task has run for only a few seconds, so the previous task's log is shown, which explains the
    // crashes.
    assert_eq!(logs(&state).lines.task(), Some("queue-2"), "from a task only its own lines are shown");
    press(&mut state, "] ]");
    assert_eq!(logs(&state).lines.task(), None);
}

#[test]
fn the_task_that_failed_is_two_keys_away() {
    let mut state = night();
    press(&mut state, "l [");
    assert_eq!(logs(&state).lines.task(), Some("queue-2"));
    line_with(&state, "task 1@wrk-1, failed at 02:13:27: task: non-zero exit (1)");
    press(&mut state, "[");
    assert_eq!(logs(&state).lines.task(), Some("queue-1"), "the life before it");
    press(&mut state, "] ]");
    assert_eq!(logs(&state).lines.task(), Some("queue-3"), "the one that runs now");
    line_with(&state, "task 1@wrk-1, running since 02:14:02");
    press(&mut state, "]");
    assert_eq!(logs(&state).lines.task(), None, "all tasks");
}

#[test]
fn the_tasks_of_a_slot_are_shown_in_their_order_and_end_with_all() {
    let mut state = night();
    press(&mut state, "l");
    // The newest task's lines arrive first, and Docker has already deleted the oldest task.
    let tasks = ["queue-3", "queue-2", "queue-1", "older"].map(|id| log_line(Some(0), &format!("{id} 1@wrk-1"), "x"));
    send_log(&mut state, tasks.into(), true);
    let mut after = |key: &str| {
        press(&mut state, key);
        logs(&state).lines.task().unwrap_or("all").to_owned()
    };
    assert_eq!(["[", "[", "[", "["].map(&mut after), ["queue-2", "queue-1", "queue-0", "older"]);
    assert_eq!(after("["), "older", "there is none before it");
    assert_eq!(["]", "]", "]", "]", "]"].map(&mut after), ["queue-0", "queue-1", "queue-2", "queue-3", "all"]);
}

#[test]
fn lines_of_several_tasks_are_merged_and_named() {
    let mut state = night();
    press(&mut state, "l");
    let (one, two) = ("queue-3 1@mgr-1", "gone 2@mgr-2");
    let lines = [
        (Some(1000), one, "a"),
        (Some(5000), one, "d"),
        (None, one, "e"),
        (Some(2000), two, "b"),
        (Some(2000), two, "c"),
    ];
    send_log(&mut state, lines.map(|(at, task, text)| log_line(at, task, text)).into(), true);
    assert_eq!(shown(&state), "a b c d e");
    send_log(&mut state, vec![log_line(Some(9000), one, "x"), log_line(Some(1500), two, "late")], false);
    assert_eq!(shown(&state), "a b c d e late x", "older than the window of the newest line");
    assert!(line_with(&state, "late").contains("2@mgr-2") && line_with(&state, "late").contains(" ~ late"));
}

#[test]
fn the_lines_of_an_ended_task_differ_from_those_of_its_successor() {
    let mut state = night();
    press(&mut state, "l");
    let lines = [("queue-2 1@wrk-1", "old"), ("queue-3 1@wrk-1", "new"), ("gone 2@mgr-2", "unlisted")];
    send_log(&mut state, lines.map(|(task, text)| log_line(Some(0), task, text)).into(), true);
    assert!(line_with(&state, " old").contains(" 1@wrk-1 ended "));
    for text in [" new", " unlisted"] {
        assert!(!line_with(&state, text).contains("ended"), "{text}");
    }
}

#[test]
fn a_log_pauses_and_follows() {
    let mut state = night();
    fixture::log(&mut state, "l");
    line_with(&state, " following · 45 lines");
    press(&mut state, "space");
    let before = lines_of(&state);
    send_log(&mut state, vec![log_line(Some(0), "queue-3 1@wrk-1", "new")], false);
    line_with(&state, " paused, 1 line below · 46 lines");
    assert_eq!(lines_of(&state)[2..38], before[2..38], "the lines stay");
    press(&mut state, "space");
    line_with(&state, "new");
    press(&mut state, "up");
    line_with(&state, " paused, 1 line below");
    press(&mut state, "G");
    line_with(&state, " following");
}

#[test]
fn a_search_moves_between_its_matches_and_a_filter_hides_the_rest() {
    let mut state = night();
    press(&mut state, "l n");
    assert_eq!(state.model.notice.clone().unwrap().text, "next match: there is no active search");
    fixture::log(&mut state, "");
    press(&mut state, "/ f a t a l enter");
    line_with(&state, "fatal: 15 of 15");
    press(&mut state, "N N");
    line_with(&state, "fatal: 13 of 15");
    press(&mut state, "n n n");
    line_with(&state, "fatal: 1 of 15");
    assert_eq!(state.model.notice.clone().unwrap().text, "search wrapped to the first match");
    press(&mut state, "N");
    line_with(&state, "fatal: 15 of 15");
    press(&mut state, "& c h e c k enter");
    line_with(&state, "15 of 45 lines · only: check");
    press(&mut state, "& x enter");
    line_with(&state, " none of 45 lines matches; press esc to clear the filter");
    press(&mut state, "esc");
    line_with(&state, " · 45 lines");
    press(&mut state, "G / f a");
    line_with(&state, "fa: 15 of 15");
    press(&mut state, "N esc");
    line_with(&state, " following · 45 lines");
}

#[test]
fn long_lines_wrap_or_scroll_sideways() {
    let mut state = night();
    press(&mut state, "l");
    let text = format!("{} end", (0..40).map(|n| format!("word{n:02}")).collect::<Vec<_>>().join(" "));
    send_log(&mut state, vec![log_line(Some(0), "queue-3 1@wrk-1", &text)], true);
    let screen = |state: &State| lines_of(state).join("\n");
    assert!(!screen(&state).contains("word39"));
    press(&mut state, "w");
    assert!(screen(&state).contains("word39 end") && screen(&state).contains("word00"));
    press(&mut state, "w right right right right right right right right right right");
    assert!(screen(&state).contains("word39 end") && !screen(&state).contains("word00"));
}

#[test]
fn a_log_is_read_again_from_a_time_and_lines_of_removed_tasks_stay() {
    let mut state = night();
    fixture::log(&mut state, "l");
    press(&mut state, "s x enter");
    assert!(state.model.notice.clone().unwrap().text.starts_with("`x` is not a time: use a duration"));
    assert_eq!(followed(&mut state, "backspace 5 m enter"), (vec!["queue-id".into()], Some(Time(NOW.0 - 300_000))));
    let left = logs(&state).lines.shown().map(|line| line.entry.task.id.clone()).collect::<Vec<_>>();
    assert!(!left.is_empty() && left.iter().all(|task| task == "gone"), "{left:?}");
    line_with(&state, "since 5m");
}

#[test]
fn what_is_missing_is_named() {
    let mut state = night();
    press(&mut state, "l");
    line_with(&state, " reading …");
    let gap = LogGap { source: "wrk-1".into(), reason: "does not answer".into() };
    for news in [LogNews::Gaps(vec![gap]), LogNews::Complete] {
        let log = logs(&state).log;
        update(&mut state, ArrivedMsg { at: NOW, msg: Msg::Log { log, news } });
    }
    line_with(&state, " lines missing from wrk-1 (does not answer)");
    line_with(&state, " no lines yet");
    let old = Msg::Log { log: 0, news: LogNews::Gaps(Vec::new()) };
    update(&mut state, ArrivedMsg { at: NOW, msg: old });
    line_with(&state, " lines missing from wrk-1");
}

#[test]
fn the_shown_lines_are_saved_with_time_and_task() {
    let mut state = night();
    fixture::log(&mut state, "l & f a t a l enter");
    let saved = press(&mut state, "W").into_iter().find_map(|effect| match effect {
        Effect::SaveLog { name, text } => Some((name, text)),
        _ => None,
    });
    let (name, text) = saved.unwrap();
    assert_eq!(name, "queue-2026-11-20-021407");
    let first = text.lines().next().unwrap();
    assert_eq!(
        first,
        "2026-11-20 02:13:08.000 queue.1.queu@wrk-1 ! FATAL:  password authentication failed for user \"app\""
    );
    assert_eq!(text.lines().count(), 15);
}
