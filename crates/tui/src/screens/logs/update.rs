//! The update of the screen of logs: incoming lines, and its actions.

use crate::action::{Action, KeyContext};
use crate::availability::Unavailable;
use crate::dialogs::state::FooterInputPurpose;
use crate::dialogs::update::open_line;
use crate::layout;
use crate::msg::Effect;
use crate::screens::ActionOutcome;
use crate::screens::logs::buffer::{LineNumber, LogBuffer};
use crate::screens::logs::lives;
use crate::screens::logs::scroll::{LogPage, LogPosition};
use crate::screens::logs::state::{LogSubject, LogsState};
use crate::selection::Selection;
use crate::state::{Screen, State};
use pinnace_core::finding::Severity;
use pinnace_core::logs::{LogGap, LogNews, parse_since};
use pinnace_core::plan::{Scope, plural};
use pinnace_core::sanitize::clean;
use pinnace_core::swarm::{GroupKey, GroupKind, Service};
use pinnace_core::world::World;
use std::time::Duration;

use crate::update::{body, copy};

/// The actions that only this screen has, without cursor movement.
pub(crate) const ACTIONS: &[Action] = &[
    Action::Search,
    Action::NextMatch,
    Action::PreviousMatch,
    Action::Filter,
    Action::ClearFilter,
    Action::EarlierTask,
    Action::LaterTask,
    Action::Follow,
    Action::Wrap,
    Action::Since,
    Action::SaveLog,
    Action::Copy,
];

/// The number of cells that one key scrolls sideways, and the most.
const SIDEWAYS: usize = 20;
const WIDEST: usize = 8000;
/// How long the answer counts that another task ended last. Later, the operator reads.
const ASKED: Duration = Duration::from_secs(3);

/// Returns the services whose logs the selection means.
///
/// # Errors
/// Returns the reason why there are none.
pub(crate) fn subject(state: &State) -> Result<LogSubject, Unavailable> {
    if state.screen_context() == KeyContext::Logs {
        return Err(Unavailable::Obstacle("they are shown already".to_owned()));
    }
    let selection = Selection::of(state);
    let world = state.clusters.get(selection.cluster).map(|one| &one.world).ok_or(Unavailable::Gone)?;
    let (name, group) = match (&selection.service, &selection.group, &selection.scope) {
        (None, Some(group), Some(Scope::Group)) if group.kind != GroupKind::Nodes => (group.name.clone(), group),
        _ => {
            let id = selection.service_id()?.to_owned();
            let service = world.services.get(&id).ok_or(Unavailable::Gone)?;
            let (group, name) = (GroupKey::of(service), service.name.clone());
            return Ok(LogSubject { group, services: vec![id], name, is_group: false });
        }
    };
    let mut services: Vec<_> = world.members(group).collect();
    // There are not streams for any number of services: those in trouble are read first.
    services.sort_by_key(|service| !world.state(&service.id).is_trouble());
    let services: Vec<String> = services.into_iter().map(|service| service.id.clone()).collect();
    if services.is_empty() {
        return Err(Unavailable::Gone);
    }
    let is_group = services.len() > 1;
    Ok(LogSubject { group: group.clone(), services, name, is_group })
}

/// Opens the logs of the selection, and follows them; from a task only those of the task are shown.
pub(crate) fn open(state: &mut State, effects: &mut Vec<Effect>) {
    let Ok(subject) = subject(state) else { return };
    let Selection { cluster, task, .. } = Selection::of(state);
    let mut lines = LogBuffer::default();
    let world = state.clusters.get(cluster).map(|one| &one.world);
    let chosen = task.map(|id| {
        let tasks = subject.services.iter().flat_map(|service| world.map_or(&[][..], |world| world.tasks(service)));
        let chosen = tasks.into_iter().find(|task| task.id == id);
        world.zip(chosen).map_or(id, |(world, chosen)| lives::telling(world, chosen, state.now).id.clone())
    });
    lines.set_task(chosen);
    let unreadable = state.clusters.get(cluster).map(|one| unreadable(&one.world, &subject)).unwrap_or_default();
    let logs = LogsState {
        cluster,
        log: 0,
        subject,
        lines,
        top: None,
        is_wrapped: false,
        column: 0,
        searched_from: None,
        current: None,
        since: None,
        gaps: Vec::new(),
        unreadable,
        is_complete: false,
        ended: None,
        last_chosen: None,
        tasks: std::collections::BTreeMap::new(),
    };
    state.screens.push(Screen::Logs(Box::new(logs)));
    read(state, effects);
}

/// Returns the services whose log driver the engine cannot read.
fn unreadable(world: &World, subject: &LogSubject) -> Vec<LogGap> {
    let services = subject.services.iter().filter_map(|id| world.services.get(id));
    let gap = |service: &Service| {
        let reason = format!("the engine cannot read the log driver `{}`", service.unreadable_log.as_ref()?);
        Some(LogGap { source: service.name.clone(), reason })
    };
    services.filter_map(gap).collect()
}

/// Reads the log of the top screen from its beginning.
fn read(state: &mut State, effects: &mut Vec<Effect>) {
    state.logs_read += 1;
    let log = state.logs_read;
    let Some(Screen::Logs(logs)) = state.screens.last_mut() else { return };
    (logs.log, logs.is_complete, logs.ended, logs.top, logs.current) = (log, false, None, None, None);
    logs.gaps.clear();
    let (cluster, services) = (logs.cluster, logs.subject.services.clone());
    effects.push(Effect::FollowLogs { cluster, log, services, since: logs.since.as_ref().map(|(at, _)| *at) });
}

fn of(screens: &mut [Screen], log: u64) -> Option<&mut LogsState> {
    screens.iter_mut().find_map(|screen| match screen {
        Screen::Logs(logs) if logs.log == log => Some(&mut **logs),
        _ => None,
    })
}

/// Takes a report of the reader in; reports for a log that is no longer open are dropped.
pub(crate) fn take(state: &mut State, log: u64, news: LogNews) {
    let Some(logs) = of(&mut state.screens, log) else { return };
    let known = logs.tasks.len();
    match news {
        LogNews::Complete => logs.is_complete = true,
        LogNews::Gaps(gaps) => logs.gaps = gaps,
        LogNews::Lines { lines, is_past } => {
            for line in &lines {
                logs.add_task(&line.task);
            }
            let rows = logs.top.iter_mut().chain(&mut logs.searched_from);
            let mut marks: Vec<&mut LineNumber> = rows.map(|top| &mut top.line).collect();
            marks.extend(&mut logs.current);
            logs.lines.add(lines, is_past, &mut marks);
        }
    }
    if let Some(one) = state.clusters.get(logs.cluster).filter(|_| logs.tasks.len() > known) {
        lives::mark_ended(&one.world, logs);
    }
}

/// Records that no more lines will come, and why.
pub(crate) fn end(state: &mut State, log: u64, why: Option<String>) {
    if let Some(logs) = of(&mut state.screens, log) {
        logs.is_complete = true;
        logs.ended = Some(why.map_or_else(|| "the log has ended".to_owned(), |why| clean(&why)));
    }
}

/// Stores the text typed so far in this input line.
pub(crate) fn take_line(state: &mut State, what: FooterInputPurpose, text: &str) {
    let page = page(state);
    let Some(Screen::Logs(logs)) = state.screens.last_mut() else { return };
    match what {
        FooterInputPurpose::LogFilter => logs.lines.set_filter(text),
        FooterInputPurpose::LogSearch => {
            logs.lines.set_search(text);
            logs.top = logs.searched_from;
            // The newest match that is not below the screen, else the first one below it.
            let last = page.rows(&logs.lines, logs.top).last().and_then(|(nth, _)| logs.lines.nth_shown(*nth));
            let matches = logs.lines.matches();
            let above = matches.partition_point(|number| Some(*number) <= last);
            logs.current = matches.get(above.saturating_sub(1)).copied();
            if let Some(line) = logs.current {
                logs.top = page.revealed(&logs.lines, logs.top, line);
            }
        }
        _ => {}
    }
}

/// Reads the log again from the typed time on. Lines of tasks that were removed stay: the engine no longer has them.
pub(crate) fn take_since(state: &mut State, text: &str, effects: &mut Vec<Effect>) {
    let since = if text.trim().is_empty() { Ok(None) } else { parse_since(text, state.now, state.offset).map(Some) };
    let since = match since {
        Ok(since) => since.map(|at| (at, text.trim().to_owned())),
        Err(why) => return state.say(Severity::Warning, why, ""),
    };
    state.modal = None;
    let Some(Screen::Logs(logs)) = state.screens.last_mut() else { return };
    logs.since = since;
    let world = state.clusters.get(logs.cluster).map(|one| &one.world);
    let is_known = |world: &World, id: &str| {
        logs.subject.services.iter().any(|service| world.tasks(service).iter().any(|task| task.id == id))
    };
    logs.lines.keep_only(|id| world.is_some_and(|world| !is_known(world, id)));
    read(state, effects);
}

/// Returns the place for the lines of the top screen.
fn page(state: &State) -> LogPage {
    let Some(Screen::Logs(logs)) = state.screens.last() else {
        return LogPage { rows: 0, cells: 0, is_wrapped: false };
    };
    let body = body(state);
    let rows = usize::from(layout::titled(body, 1 + u16::from(logs.has_notes())).list.height);
    logs.page(rows, usize::from(body.width).saturating_sub(1), logs.time_cells(state.now, state.offset))
}

/// Checks whether an action is possible on a log.
pub(crate) fn is_possible(state: &State, logs: &LogsState, action: Action) -> Result<(), Unavailable> {
    let world = state.clusters.get(logs.cluster).map(|one| &one.world).ok_or(Unavailable::Gone)?;
    let (is_possible, reason) = match action {
        Action::Follow | Action::Copy | Action::SaveLog => {
            (logs.lines.count_shown() > 0, Unavailable::Obstacle("no line is shown".to_owned()))
        }
        Action::EarlierTask => (lives::earlier(world, logs).is_some(), Unavailable::NoOtherTask),
        Action::LaterTask => (logs.lines.task().is_some(), Unavailable::NoOtherTask),
        Action::NextMatch | Action::PreviousMatch if logs.lines.search().is_empty() => (false, Unavailable::NoSearch),
        Action::NextMatch | Action::PreviousMatch => (!logs.lines.matches().is_empty(), Unavailable::NoMatch),
        _ => return Ok(()),
    };
    if is_possible { Ok(()) } else { Err(reason) }
}

pub(crate) fn run(state: &mut State, action: Action, effects: &mut Vec<Effect>) -> ActionOutcome {
    let page = page(state);
    let Some(Screen::Logs(logs)) = state.screens.last_mut() else { return ActionOutcome::NotMine };
    let step = isize::try_from(page.rows.saturating_sub(1).max(1)).unwrap_or(1);
    logs.last_chosen = None;
    let by = |by: isize| page.moved(&logs.lines, logs.top, by);
    match action {
        Action::Down => logs.top = by(1),
        Action::Up => logs.top = by(-1),
        Action::PageDown => logs.top = by(step),
        Action::PageUp => logs.top = by(-step),
        Action::Top => logs.top = logs.lines.nth_shown(0).map(|line| LogPosition { line, row: 0 }),
        Action::Bottom => logs.top = None,
        Action::Follow => logs.top = if logs.top.is_none() { page.held(&logs.lines, None) } else { None },
        Action::Left => logs.column = logs.column.saturating_sub(SIDEWAYS),
        Action::Right if !logs.is_wrapped => logs.column = (logs.column + SIDEWAYS).min(WIDEST),
        Action::Wrap => (logs.is_wrapped, logs.column) = (!logs.is_wrapped, 0),
        Action::NextMatch | Action::PreviousMatch => move_to_match(state, page, action),
        Action::EarlierTask | Action::LaterTask => show_task(state, action, effects),
        Action::Search => {
            logs.searched_from = logs.top;
            open_line(state, FooterInputPurpose::LogSearch);
        }
        Action::Since => open_line(state, FooterInputPurpose::LogSince),
        Action::SaveLog => save(state, effects),
        Action::ClearFilter => {
            logs.lines.set_filter("");
            logs.lines.set_search("");
            logs.current = None;
        }
        Action::Copy => copy_page(state, page, effects),
        _ => return ActionOutcome::NotMine,
    }
    ActionOutcome::Handled
}

/// Copies the texts of the lines on the screen.
fn copy_page(state: &mut State, page: LogPage, effects: &mut Vec<Effect>) {
    let Some(Screen::Logs(logs)) = state.screens.last() else { return };
    let mut rows: Vec<usize> = page.rows(&logs.lines, logs.top).into_iter().map(|(nth, _)| nth).collect();
    rows.dedup();
    let line = |nth: &usize| Some(logs.lines.line(logs.lines.nth_shown(*nth)?)?.entry.text.as_str());
    let text = rows.iter().filter_map(line).collect::<Vec<_>>().join("\n");
    copy(state, &text, effects);
}

/// Moves to the next or the previous match.
fn move_to_match(state: &mut State, page: LogPage, action: Action) {
    let Some(Screen::Logs(logs)) = state.screens.last_mut() else { return };
    let matches = logs.lines.matches();
    let from = logs.current.unwrap_or_default();
    let (found, around, end) = if action == Action::NextMatch {
        (matches.get(matches.partition_point(|number| *number <= from)), matches.front(), "first")
    } else {
        let before = matches.partition_point(|number| *number < from).checked_sub(1);
        (before.and_then(|at| matches.get(at)), matches.back(), "last")
    };
    let goes_around = found.is_none();
    let Some(line) = found.or(around).copied() else { return };
    logs.current = Some(line);
    logs.top = page.revealed(&logs.lines, logs.top, line);
    if goes_around {
        state.say(Severity::Info, format!("went on at the {end} match"), "");
    }
}

/// Shows the earlier or the later task of a slot, from its end.
fn show_task(state: &mut State, action: Action, effects: &mut Vec<Effect>) {
    let now = state.now;
    let Some(Screen::Logs(logs)) = state.screens.last_mut() else { return };
    let Some(world) = state.clusters.get(logs.cluster).map(|one| &one.world) else { return };
    if action == Action::EarlierTask && logs.lines.task().is_none() {
        // Its last lines are here before the swarm is asked again how its tasks are.
        logs.last_chosen = Some(now);
        effects.push(Effect::Refresh { cluster: logs.cluster });
    }
    let task = if action == Action::EarlierTask { lives::earlier(world, logs) } else { lives::later(world, logs) };
    logs.lines.set_task(task);
    (logs.top, logs.current) = (None, None);
}

/// Marks the tasks that ended, and moves from the one that was chosen as the last of them to one that ended after it, once the
/// swarm says so.
pub(crate) fn after_message(state: &mut State) {
    let Some(Screen::Logs(logs)) = state.screens.last_mut() else { return };
    if let Some(one) = state.clusters.get(logs.cluster) {
        lives::mark_ended(&one.world, logs);
    }
    let Some(chosen) = logs.last_chosen else { return };
    if state.now.since(chosen) > ASKED {
        logs.last_chosen = None;
        return;
    }
    let last = state.clusters.get(logs.cluster).and_then(|one| lives::last_ended(&one.world, logs));
    if let Some(last) = last.filter(|last| logs.lines.task() != Some(&last.id)) {
        let id = last.id.clone();
        logs.lines.set_task(Some(id));
        (logs.top, logs.current) = (None, None);
    }
}

/// Saves the shown lines.
fn save(state: &mut State, effects: &mut Vec<Effect>) {
    let (now, offset) = (state.now, state.offset);
    let Some(Screen::Logs(logs)) = state.screens.last() else { return };
    let count = logs.lines.count_shown();
    let mut text = String::new();
    for line in logs.lines.shown() {
        text.push_str(&line.entry.describe(offset));
        text.push('\n');
    }
    let name = format!("{}-{}-{}", logs.subject.name, now.date(offset), now.clock(offset).replace(':', ""));
    effects.push(Effect::SaveLog { name, text });
    state.say(Severity::Info, format!("saving {count} {} …", plural(count, "line")), "");
}

/// Returns the label of a key on this screen.
pub(crate) fn label(state: &State, action: Action) -> &'static str {
    let Some(Screen::Logs(logs)) = state.screens.last() else { return action.label() };
    let world = state.clusters.get(logs.cluster).map(|one| &one.world);
    match action {
        Action::EarlierTask if logs.lines.task().is_none() => "task that ended",
        Action::LaterTask if world.is_none_or(|world| lives::later(world, logs).is_none()) => "all tasks",
        Action::Follow if logs.top.is_none() => "pause",
        _ => action.label(),
    }
}
