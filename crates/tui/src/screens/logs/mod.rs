//! The log screen, which follows the logs of a service, a group or a single task.
//!
//! Start reading at [`LogsState`]. `buffer.rs` stores, filters and searches the lines, `scroll.rs` maps lines to screen
//! rows, `lives.rs` steps through the successive tasks of a slot, and `view.rs` draws the screen.

mod buffer;
mod lives;
mod scroll;
mod view;

use std::collections::BTreeMap;
use std::time::Duration;

use pinnace_core::finding::Severity;
use pinnace_core::plan::Scope;
use pinnace_core::swarm::Service;
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::swarm::logs::{LogGap, LogNews, LoggedTask, parse_since};
use pinnace_core::text::name_list::plural;
use pinnace_core::text::sanitize::clean;
use pinnace_core::time::Time;
use pinnace_core::world::World;
use ratatui::Frame;
use ratatui::layout::Rect;

use self::buffer::{LineNumber, LogBuffer};
use self::scroll::{LogPage, LogPosition};
use crate::action::{Action, KeyContext};
use crate::clipboard::copy;
use crate::layout::{Area as _, Panes};
use crate::model::Model;
use crate::model::clusters::ClusterId;
use crate::model::selection::Selection;
use crate::model::unavailable::Unavailable;
use crate::msg::{Effect, Msg};
use crate::prompts::FooterInputPurpose;
use crate::screens::{
    ActionOutcome, Click, Closed, LogSubject, Resolution, Screen, ScreenNews, commands, resolve_common,
};
use pinnace_pages::wrap::width;

/// The number of cells that one key press scrolls sideways.
const SIDEWAYS: usize = 20;

const WIDEST: usize = 8000;

/// After the operator asks for the last ended task, fresh data may show that another task ended later. The screen
/// switches to that task only within this time, because afterwards the operator is already reading.
const ASKED: Duration = Duration::from_secs(3);

/// The state of the log screen, including the lines received so far.
#[derive(Clone, Debug)]
pub struct LogsState {
    pub cluster: ClusterId,
    /// Identifies the current log request. Messages from earlier requests are dropped.
    pub log: u64,
    pub subject: LogSubject,
    pub lines: LogBuffer,
    /// The first visible row, or `None` to follow the end of the log.
    pub top: Option<LogPosition>,
    /// True if long lines continue on the next row.
    pub is_wrapped: bool,
    /// The horizontal scroll position, in cells.
    pub column: usize,
    /// The scroll position before the operator began typing a search. The search starts from there.
    pub searched_from: Option<LogPosition>,
    /// The line of the current search match.
    pub current: Option<LineNumber>,
    /// The start time that the operator set for the log, both parsed and as typed.
    pub since: Option<(Time, String)>,
    /// The sources whose lines are missing, as reported by the log reader.
    pub gaps: Vec<LogGap>,
    /// The services whose log driver Docker cannot read from.
    pub unreadable: Vec<LogGap>,
    /// True once all lines that existed when the log was opened have arrived.
    pub is_complete: bool,
    /// The reason why the log stream ended, or `None` while the stream is open.
    pub ended: Option<String>,
    /// When the operator asked for the last ended task. Set only while fresh data may still show that another task
    /// ended later.
    pub last_chosen: Option<Time>,
    /// The label of each task that has written a line, by task id.
    pub tasks: BTreeMap<String, TaskLabel>,
}

/// The label that identifies a task next to its log lines.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TaskLabel {
    /// The task's slot and node, such as `1@mgr-2`. In a group's log, the service's name comes first.
    pub text: String,
    /// The order in which the task first appeared, which selects the label's colour.
    pub nth: usize,
    /// True once the task is known to have ended. The label shows this, because the replacement task has the same slot
    /// and often the same node.
    pub has_ended: bool,
}

impl TaskLabel {
    /// Formats the label, such as `1@mgr-2` or `1@mgr-2 ended`.
    pub(crate) fn describe(&self) -> String {
        if self.has_ended { format!("{} ended", self.text) } else { self.text.clone() }
    }

    /// Formats the label for a screen that is `room` cells wide. A narrow screen shows only the slot.
    pub(crate) fn describe_in(&self, room: usize) -> String {
        match self.text.split_once('@') {
            Some((slot, _)) if room < 100 && slot.ends_with(|c: char| c.is_ascii_digit()) => {
                // A bare "1 ended" would read as a count.
                let is_bare = self.has_ended && slot.parse::<u64>().is_ok();
                let text = if is_bare { format!("task {slot}") } else { slot.to_owned() };
                Self { text, ..self.clone() }.describe()
            }
            _ => self.describe(),
        }
    }
}

impl LogsState {
    /// Creates a label for a task that wrote a line, unless the task already has one.
    pub(crate) fn add_task(&mut self, task: &LoggedTask) {
        if self.tasks.contains_key(&task.id) {
            return;
        }
        let name = task.short_name();
        let text = clean(&if self.subject.is_group { format!("{} {name}", task.member) } else { name });
        let nth = self.tasks.len();
        self.tasks.insert(task.id.clone(), TaskLabel { text, nth, has_ended: false });
    }

    /// Returns the width of the task label column, or zero if only one task is shown.
    pub(crate) fn label_cells(&self, room: usize) -> usize {
        if self.lines.task().is_some() {
            return 0;
        }
        let widest = self.tasks.values().map(|label| width(&label.describe_in(room))).max().unwrap_or(0);
        widest.min(if room < 100 { 16 } else { 30 }) + 1
    }

    /// Returns the width of the time column, which includes the date if the oldest shown line is not from today.
    pub(crate) fn time_cells(&self, now: Time, offset: i32) -> usize {
        let oldest = self.lines.shown().find_map(|line| line.entry.at);
        if oldest.is_some_and(|at| at.date(offset) != now.date(offset)) { 15 } else { 9 }
    }

    /// Returns the space left for log text in an area of `rows` by `room` cells, after the time and task columns.
    pub(crate) fn page(&self, rows: usize, room: usize, time_cells: usize) -> LogPage {
        // Subtract a space, the time, the task label, and the mark for stderr.
        let cells = room.saturating_sub(1 + time_cells + self.label_cells(room) + 2);
        LogPage { rows, cells, is_wrapped: self.is_wrapped, is_raw: self.lines.is_raw() }
    }

    /// True if the screen needs a line above the log to report missing parts or the end of the stream.
    pub(crate) fn has_notes(&self) -> bool {
        !self.gaps.is_empty() || !self.unreadable.is_empty() || self.ended.is_some() || self.lacks_start_of_period()
    }

    /// True if the operator asked for a period, and the screen does not have the period's oldest lines.
    fn lacks_start_of_period(&self) -> bool {
        self.since.is_some() && self.lines.lacks_older_lines()
    }

    /// Opens and follows the logs of some services. If `task` is set, only one task's lines are shown.
    pub(crate) fn open(
        model: &mut Model,
        cluster: ClusterId,
        subject: LogSubject,
        task: Option<String>,
        effects: &mut Vec<Effect>,
    ) -> Self {
        let mut lines = LogBuffer::default();
        let world = &model.clusters[cluster].world;
        let chosen = task.map(|id| {
            let tasks = subject.services.iter().flat_map(|service| world.tasks(service));
            let chosen = tasks.into_iter().find(|task| task.id == id);
            chosen.map_or(id, |chosen| lives::most_informative_task(world, chosen, model.now).id.clone())
        });
        lines.set_task(chosen);
        let unreadable = unreadable(world, &subject);
        let mut logs = Self {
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
        read(model, &mut logs, effects);
        logs
    }
}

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
    Action::RawLines,
    Action::Since,
    Action::SaveLog,
    Action::Copy,
];

impl Screen for LogsState {
    fn context(&self) -> KeyContext {
        KeyContext::Logs
    }

    fn selection<'a>(&'a self, model: &'a Model) -> Selection<'a> {
        let cluster_state = &model.clusters[self.cluster];
        let LogSubject { group, services, name, is_group } = &self.subject;
        let selection = Selection::new(self.cluster, Unavailable::NotHere).with_group(group);
        let selection = Selection { task: self.lines.task().map(str::to_owned), ..selection };
        let Some(id) = services.first().filter(|_| !is_group) else { return selection.with_scope(Scope::Group) };
        let selection = selection.with_service(cluster_state, id, name);
        let Some(service) = cluster_state.world.services.get(id) else { return selection };
        selection.with_scope(Scope::Service(service.name.clone())).with_image_of(Some(service))
    }

    fn resolve(&self, model: &Model, selection: &Selection<'_>, action: Action) -> Resolution {
        match action {
            Action::Logs => Err(Unavailable::Obstacle("the logs are already open".to_owned())),
            Action::History => Ok(commands::open_history(model, selection)),
            _ => check(model, self, action).and_then(|()| resolve_common(model, selection, action)),
        }
    }

    fn run(&mut self, model: &mut Model, action: Action, effects: &mut Vec<Effect>) -> ActionOutcome {
        let page = page(model, self);
        let step = isize::try_from(page.rows.saturating_sub(1).max(1)).unwrap_or(1);
        if action == Action::Filter {
            return ActionOutcome::prompt(FooterInputPurpose::LogFilter);
        }
        self.last_chosen = None;
        let by = |by: isize| page.moved(&self.lines, self.top, by);
        match action {
            Action::Down => self.top = by(1),
            Action::Up => self.top = by(-1),
            Action::PageDown => self.top = by(step),
            Action::PageUp => self.top = by(-step),
            Action::Top => self.top = self.lines.nth_shown(0).map(|line| LogPosition { line, row: 0 }),
            Action::Bottom => self.top = None,
            Action::Follow => self.top = if self.top.is_none() { page.held(&self.lines, None) } else { None },
            Action::Left => self.column = self.column.saturating_sub(SIDEWAYS),
            Action::Right if !self.is_wrapped => self.column = (self.column + SIDEWAYS).min(WIDEST),
            Action::RawLines => self.lines.toggle_raw(),
            Action::Wrap => (self.is_wrapped, self.column) = (!self.is_wrapped, 0),
            Action::NextMatch | Action::PreviousMatch => move_to_match(model, self, page, action),
            Action::EarlierTask | Action::LaterTask => show_task(model, self, action, effects),
            Action::Search => {
                self.searched_from = self.top;
                return ActionOutcome::prompt(FooterInputPurpose::LogSearch);
            }
            Action::Since => return ActionOutcome::prompt(FooterInputPurpose::LogSince),
            Action::SaveLog => save(model, self, effects),
            Action::ClearFilter => {
                self.lines.set_filter("");
                self.lines.set_search("");
                self.current = None;
            }
            Action::Copy => copy_page(model, self, page, effects),
            _ => return ActionOutcome::NotMine,
        }
        ActionOutcome::Handled
    }

    fn draw(&self, frame: &mut Frame<'_>, model: &Model) {
        view::view(frame, model, self);
    }

    fn keys(&self, _: &Model, _: &Selection<'_>) -> Vec<Action> {
        use Action as A;
        vec![A::NextMatch, A::Search, A::LaterTask, A::EarlierTask, A::Follow, A::Filter, A::Wrap]
    }

    fn receive(&mut self, model: &mut Model, msg: &mut Msg) {
        match msg {
            Msg::Log { log, news } if *log == self.log => take(model, self, std::mem::replace(news, LogNews::Complete)),
            Msg::LogEnded { log, why } if *log == self.log => {
                self.is_complete = true;
                self.ended = Some(why.as_deref().map_or_else(|| "the log has ended".to_owned(), clean));
            }
            _ => {}
        }
    }

    fn follow_up(&mut self, model: &mut Model, news: ScreenNews, _: &mut Vec<Effect>) {
        if news.knowledge && news.is_on_top {
            follow_ended_tasks(model, self);
        }
    }

    fn in_view(&self, _: &Model, _: ClusterId) -> Vec<ServiceId> {
        self.subject.services.clone()
    }

    fn line(&self, what: FooterInputPurpose) -> Option<&str> {
        match what {
            FooterInputPurpose::LogFilter => Some(self.lines.filter().typed()),
            FooterInputPurpose::LogSearch => Some(self.lines.search().typed()),
            FooterInputPurpose::LogSince => Some(self.since.as_ref().map_or("", |(_, text)| text)),
            _ => None,
        }
    }

    fn take_line(&mut self, model: &mut Model, what: FooterInputPurpose, text: &str) {
        let page = page(model, self);
        match what {
            FooterInputPurpose::LogFilter => self.lines.set_filter(text),
            FooterInputPurpose::LogSearch => {
                self.lines.set_search(text);
                self.top = self.searched_from;
                // Select the newest match on or above the screen, or else the first match below the screen.
                let last = page.rows(&self.lines, self.top).last().and_then(|(nth, _)| self.lines.nth_shown(*nth));
                let matches = self.lines.matches();
                let above = matches.partition_point(|number| Some(*number) <= last);
                self.current = matches.get(above.saturating_sub(1)).copied();
                if let Some(line) = self.current {
                    self.top = page.revealed(&self.lines, self.top, line);
                }
            }
            _ => {}
        }
    }

    fn enter_line(
        &mut self,
        model: &mut Model,
        what: FooterInputPurpose,
        text: &str,
        effects: &mut Vec<Effect>,
    ) -> Result<(), String> {
        if what != FooterInputPurpose::LogSince {
            return Ok(());
        }
        // Read the log again, but keep the lines of removed tasks, which Docker no longer has.
        self.since = if text.trim().is_empty() {
            None
        } else {
            Some((parse_since(text, model.now, model.offset)?, text.trim().to_owned()))
        };
        let world = &model.clusters[self.cluster].world;
        let is_known = |id: &str| {
            self.subject.services.iter().any(|service| world.tasks(service).iter().any(|task| task.id == id))
        };
        self.lines.keep_only(|id| !is_known(id));
        read(model, self, effects);
        Ok(())
    }

    fn click(&mut self, _: &mut Model, _: u16, _: u16) -> Option<Click> {
        // A click pauses the log, so that the line under the mouse stays in place.
        self.top.is_none().then_some(Click::Press(Action::Follow))
    }

    fn close(&mut self, _: &mut Model, effects: &mut Vec<Effect>) -> Closed {
        effects.push(Effect::StopLogs);
        Closed::ForGood
    }
}

/// Returns the services whose log driver Docker cannot read from.
fn unreadable(world: &World, subject: &LogSubject) -> Vec<LogGap> {
    let services = subject.services.iter().filter_map(|id| world.services.get(id));
    let gap = |service: &Service| {
        let reason = format!("Docker cannot read logs from the log driver `{}`", service.unreadable_log.as_ref()?);
        Some(LogGap { source: service.name.clone(), reason })
    };
    services.filter_map(gap).collect()
}

/// Starts a new log request, and resets the scroll position.
fn read(model: &mut Model, logs: &mut LogsState, effects: &mut Vec<Effect>) {
    model.logs_read += 1;
    let log = model.logs_read;
    (logs.log, logs.is_complete, logs.ended, logs.top, logs.current) = (log, false, None, None, None);
    logs.gaps.clear();
    logs.lines.set_lacks_older_lines(false);
    let (cluster, services) = (logs.cluster, logs.subject.services.clone());
    effects.push(Effect::FollowLogs { cluster, log, services, since: logs.since.as_ref().map(|(at, _)| *at) });
}

/// Applies a message from the log reader: new lines, missing parts, or the end of the backlog.
pub(crate) fn take(model: &Model, logs: &mut LogsState, news: LogNews) {
    let known = logs.tasks.len();
    match news {
        LogNews::Complete => logs.is_complete = true,
        LogNews::OnlyLast(_) => logs.lines.set_lacks_older_lines(true),
        LogNews::InOrder => {}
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
    if logs.tasks.len() > known {
        lives::mark_ended(&model.clusters[logs.cluster].world, logs);
    }
}

/// Returns the space for log text at the current terminal size.
fn page(model: &Model, logs: &LogsState) -> LogPage {
    let area = lines_area(model, logs);
    logs.page(area.height.into(), usize::from(area.width).saturating_sub(1), logs.time_cells(model.now, model.offset))
}

/// Returns the screen area for the log lines, below the optional lines about the selected task and about missing parts.
fn lines_area(model: &Model, logs: &LogsState) -> Rect {
    let mut area = Panes::without_pane(model.body()).table;
    let _ = area.take_top(u16::from(logs.lines.task().is_some()) + u16::from(logs.has_notes()));
    area
}

/// Checks that a log action is possible, such as that there is a search match to move to.
fn check(model: &Model, logs: &LogsState, action: Action) -> Result<(), Unavailable> {
    let world = &model.clusters[logs.cluster].world;
    let (is_possible, reason) = match action {
        Action::Follow | Action::Copy | Action::SaveLog => {
            (logs.lines.count_shown() > 0, Unavailable::Obstacle("there are no log lines".to_owned()))
        }
        Action::EarlierTask => (lives::earlier(world, logs).is_some(), Unavailable::NoOtherTask),
        Action::LaterTask => (logs.lines.task().is_some(), Unavailable::NoOtherTask),
        Action::NextMatch | Action::PreviousMatch if logs.lines.search().is_empty() => (false, Unavailable::NoSearch),
        Action::NextMatch | Action::PreviousMatch => (!logs.lines.matches().is_empty(), Unavailable::NoMatch),
        _ => return Ok(()),
    };
    if is_possible { Ok(()) } else { Err(reason) }
}

/// Copies the text of the visible lines to the clipboard.
fn copy_page(model: &mut Model, logs: &LogsState, page: LogPage, effects: &mut Vec<Effect>) {
    let mut rows: Vec<usize> = page.rows(&logs.lines, logs.top).into_iter().map(|(nth, _)| nth).collect();
    rows.dedup();
    let line = |nth: &usize| Some(logs.lines.line(logs.lines.nth_shown(*nth)?)?.entry.text.as_str());
    let text = rows.iter().filter_map(line).collect::<Vec<_>>().join("\n");
    copy(model, &text, effects);
}

/// Moves to the next or previous search match, wrapping around at the ends.
fn move_to_match(model: &mut Model, logs: &mut LogsState, page: LogPage, action: Action) {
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
        model.say(Severity::Info, format!("search wrapped to the {end} match"), "");
    }
}

/// Switches to the previous or next task of the same slot, and scrolls to the end of its log.
fn show_task(model: &Model, logs: &mut LogsState, action: Action, effects: &mut Vec<Effect>) {
    let now = model.now;
    let world = &model.clusters[logs.cluster].world;
    if action == Action::EarlierTask && logs.lines.task().is_none() {
        // A task's last lines can arrive before the swarm reports that the task ended, so refresh the tasks.
        logs.last_chosen = Some(now);
        effects.push(Effect::Refresh { cluster: logs.cluster });
    }
    let task = if action == Action::EarlierTask { lives::earlier(world, logs) } else { lives::later(world, logs) };
    logs.lines.set_task(task);
    (logs.top, logs.current) = (None, None);
}

/// Updates the labels of ended tasks. If the operator has just asked for the last ended task, and fresh data shows that
/// another task ended later, switches to that task.
pub(crate) fn follow_ended_tasks(model: &Model, logs: &mut LogsState) {
    let world = &model.clusters[logs.cluster].world;
    lives::mark_ended(world, logs);
    let Some(chosen) = logs.last_chosen else { return };
    if model.now.since(chosen) > ASKED {
        logs.last_chosen = None;
        return;
    }
    let last = lives::last_ended(world, logs);
    if let Some(last) = last.filter(|last| logs.lines.task() != Some(&last.id)) {
        let id = last.id.clone();
        logs.lines.set_task(Some(id));
        (logs.top, logs.current) = (None, None);
    }
}

/// Saves the lines that pass the filter to a file, named after the log and the current time.
fn save(model: &mut Model, logs: &LogsState, effects: &mut Vec<Effect>) {
    let (now, offset) = (model.now, model.offset);
    let count = logs.lines.count_shown();
    let text = logs.lines.shown().map(|line| line.entry.describe(offset) + "\n").collect();
    let name = format!("{}-{}-{}", logs.subject.name, now.date(offset), now.clock(offset).replace(':', ""));
    effects.push(Effect::SaveLog { name, text });
    model.say(Severity::Info, format!("saving {count} {} …", plural(count, "line")), "");
}
