//! The view of a service: its state, and a tab with its tasks, its settings or its changes.
//!
//! ```text
//!  state     ✖ failing   0/1 tasks running
//!  image     repo:tag@digest
//!  group     shop stack
//!  before    1.6, replaced 12m ago
//!  error     No such image
//!  cause     the registry has no such image
//!
//!  [TASKS]  settings   changes   placement
//! ```

use ratatui::Frame;
use ratatui::layout::Rect;
use ratatui::text::Line;

use crate::config::{StyleRole, Theme};
use crate::layout;
use crate::screens::fleet::rows::short_error;
use crate::screens::history::state as history;
use crate::screens::history::state::HistoryScope;
use crate::screens::history::view as history_view;
use crate::screens::service::placement_view;
use crate::screens::service::state::{ServiceState, ServiceTab};
use crate::screens::service::summary;
use crate::screens::service::tasks;
use crate::screens::service::tasks::ServiceSettingLine;
use crate::state::{ClusterState, State};
use pinnace_core::sanitize::clean;
use pinnace_core::swarm::{Task, TaskState};

use crate::screens::fleet::row_view::ago;
use crate::widgets::detail_lines::{StyledText, SummaryLine};
use crate::widgets::fleet_detail_panel::task_image;
use crate::widgets::line_builder::{LineBuilder, ascii, draw, select};
use crate::widgets::symbols as signs;
use crate::widgets::table::{Column, TableColumns};
use crate::widgets::width::middle;

/// Draws the service screen.
pub fn view(frame: &mut Frame<'_>, area: Rect, state: &State, theme: &Theme, screen: &ServiceState) {
    let body = layout::ScreenArea { x: area.x, y: area.y, width: area.width, height: area.height };
    let parts = layout::titled(body, summary::rows(state, screen));
    let Some(cluster) = state.clusters.get(screen.cluster) else { return };
    let room = usize::from(area.width).saturating_sub(1);
    let rows = crate::view::area(parts.summary);
    if let Some(service) = cluster.world.services.get(&screen.service) {
        let facts = summary::facts(cluster, service, &screen.group, state);
        for (at, line) in facts.iter().flat_map(|fact| fact_lines(fact, theme, room)).enumerate() {
            draw(frame, rows, at, &line);
        }
    } else {
        let mut pen = LineBuilder::new(theme, room);
        pen.gap(1).put(StyleRole::Failing, "This service is gone. Its changes list what it ran.");
        draw(frame, rows, 0, &pen.line());
    }
    let list = crate::view::area(parts.list);
    tabs(frame, list, screen, theme);
    let page = usize::from(list.height.saturating_sub(2));
    let inner = Rect { y: list.y + 2, height: list.height.saturating_sub(2), ..list };
    let paged = |(heading, lines): (Line<'static>, Vec<Line<'static>>)| {
        let top = first_line(screen, page, lines.len());
        (heading, (top, lines.into_iter().skip(top).take(page).collect()))
    };
    let (heading, (top, lines)) = match screen.tab {
        ServiceTab::Tasks => task_lines(cluster, screen, state, theme, (room, page)),
        ServiceTab::Settings => paged((Line::default(), setting_lines(cluster, screen, theme, room))),
        ServiceTab::Changes => paged(change_lines(cluster, screen, state, theme, room)),
        ServiceTab::Placement => paged(placement_view::view(screen, state, theme, room)),
    };
    draw(frame, list, 1, &heading);
    for (row, line) in lines.iter().enumerate() {
        draw(frame, inner, row, line);
        if top + row == screen.scroll.at {
            select(frame, inner, row, 1, theme, true);
        }
    }
}

/// The lines of a tab that are in view, with the number of lines above them.
type TabPage = (usize, Vec<Line<'static>>);

/// Returns the first of `total` lines that is in view. The page may be lower than at the last motion.
fn first_line(screen: &ServiceState, page: usize, total: usize) -> usize {
    layout::scrolled(screen.scroll.top, (screen.scroll.at, 1), page, total)
}

fn tabs(frame: &mut Frame<'_>, area: Rect, screen: &ServiceState, theme: &Theme) {
    let mut pen = LineBuilder::new(theme, usize::from(area.width));
    pen.gap(1);
    for tab in ServiceTab::ALL {
        let chosen = tab == screen.tab;
        let text = if chosen { format!("[{}]", tab.title()) } else { format!(" {} ", tab.title().to_lowercase()) };
        pen.put(if chosen { StyleRole::Title } else { StyleRole::Dim }, &text).gap(1);
    }
    draw(frame, area, 0, &pen.line());
}

/// Builds the lines of a fact.
fn fact_lines(fact: &SummaryLine, theme: &Theme, room: usize) -> Vec<Line<'static>> {
    let lines = summary::lines_of(fact, room).into_iter().enumerate();
    let line = |(at, parts): (usize, StyledText)| {
        let mut pen = LineBuilder::new(theme, room);
        pen.gap(1).column(StyleRole::Dim, if at == 0 { fact.label } else { "" }, 10);
        for (role, text) in &parts {
            pen.put(*role, text);
        }
        pen.line()
    };
    lines.map(line).collect()
}

fn task_lines(
    cluster: &ClusterState,
    screen: &ServiceState,
    state: &State,
    theme: &Theme,
    (room, page): (usize, usize),
) -> (Line<'static>, TabPage) {
    let table = tasks_table(cluster, state, room);
    let (all, order) = (cluster.world.tasks(&screen.service), screen.task_order(&cluster.world));
    let task = |at: usize| all.get(*order.get(at)?);
    let place = |at: usize| task(at).map(|task| tasks::place(&cluster.world, task));
    let row = |at: usize| Some(TaskRow { task: task(at)?, first: at == 0 || place(at - 1) != place(at) });
    let top = first_line(screen, page, order.len());
    let mut lines: Vec<_> = (top..top + page).filter_map(row).map(|row| table.line(&row, theme)).collect();
    if order.is_empty() {
        let is_gone = !cluster.world.services.contains_key(&screen.service);
        let is_known = is_gone || cluster.world.knows_history(&screen.service);
        lines.push(nothing(if is_known { "no tasks" } else { "reading its tasks …" }, theme, room));
    }
    (table.heading(theme), (top, lines))
}

/// Builds the line that stands for an empty list.
fn nothing(text: &str, theme: &Theme, room: usize) -> Line<'static> {
    let mut pen = LineBuilder::new(theme, room);
    pen.gap(1).put(StyleRole::Dim, text);
    pen.line()
}

/// A task of the table; `first` marks the first task listed for its slot.
struct TaskRow<'a> {
    task: &'a Task,
    first: bool,
}

impl TaskRow<'_> {
    /// Returns the text style: dim for a task that should not run any more and did not fail.
    fn role(&self) -> StyleRole {
        let is_old = self.task.desired != TaskState::Running && !self.task.state.is_failure();
        if is_old { StyleRole::Dim } else { StyleRole::Text }
    }
}

fn tasks_table<'a>(cluster: &'a ClusterState, state: &'a State, room: usize) -> TableColumns<'a, TaskRow<'a>> {
    let image = if room < 100 { 22 } else { 38 };
    let slot = Column::right("SLOT", 4, |row: &TaskRow<'_>| {
        let slot = row.task.slot.filter(|_| row.first).map(|slot| slot.to_string());
        (StyleRole::Dim, slot.unwrap_or_default())
    });
    let standing = Column::left("STATE", 12, |pen, row: &TaskRow<'_>, _| {
        let (sign, word, role) = signs::task_state(&cluster.world, row.task, ascii(state));
        pen.put(role, sign).gap(1).column(role, word, 10);
    });
    let node = Column::left("NODE", 15, |pen, row: &TaskRow<'_>, cells| {
        pen.column(row.role(), &middle(&tasks::host(&cluster.world, row.task), 14), cells);
    });
    let image = Column::left("IMAGE", image, |pen, row: &TaskRow<'_>, cells| {
        pen.column(row.role(), &task_image(row.task, cells.saturating_sub(1)), cells);
    });
    let since = Column::right("SINCE", 6, |row: &TaskRow<'_>| {
        (StyleRole::Dim, row.task.since.map(|at| ago(state, at)).unwrap_or_default())
    });
    let error = Column::rest("ERROR", |pen, row: &TaskRow<'_>| {
        put_error(pen, row.task, signs::task(row.task, ascii(state)).1);
    });
    TableColumns::new(room, vec![slot.after(1), standing.after(2), node, image, since.after(1), error.after(2)])
}

/// Appends the error of a task in this style, or else the engine's message.
pub(crate) fn put_error(pen: &mut LineBuilder<'_>, task: &Task, role: StyleRole) {
    if task.error.is_empty() {
        pen.put(StyleRole::Dim, &clean(&task.end_note()));
    } else {
        // The engine writes `task: non-zero exit (1)`.
        let exit = task.exit_code.filter(|_| task.error.starts_with("task: non-zero exit"));
        let text = exit.map_or_else(|| short_error(&task.error, &task.image), |code| format!("exit {code}"));
        pen.put(role, &text);
    }
}

fn setting_lines(cluster: &ClusterState, screen: &ServiceState, theme: &Theme, room: usize) -> Vec<Line<'static>> {
    let Some(service) = cluster.world.services.get(&screen.service) else { return Vec::new() };
    let settings = tasks::settings(&cluster.world, service);
    let line = |setting: &ServiceSettingLine| {
        let mut pen = LineBuilder::new(theme, room);
        match setting {
            ServiceSettingLine::Title(text) => pen.gap(1).put(StyleRole::TableHeader, text),
            ServiceSettingLine::Pair(name, value) => {
                let cells = if room < 100 { 24 } else { 36 };
                pen.gap(3).column(StyleRole::Dim, &middle(name, cells - 2), cells).put(StyleRole::Text, value)
            }
            ServiceSettingLine::Danger(text) => pen.gap(3).put(StyleRole::Waiting, &format!("! {text}")),
        };
        pen.line()
    };
    settings.iter().map(line).collect()
}

fn change_lines(
    cluster: &ClusterState,
    screen: &ServiceState,
    state: &State,
    theme: &Theme,
    room: usize,
) -> (Line<'static>, Vec<Line<'static>>) {
    let span = HistoryScope::Service(screen.group.clone(), screen.name.clone());
    let entries = history::entries(&cluster.world, &span);
    let table = history_view::table(state, room, None);
    let mut lines: Vec<_> = entries.iter().map(|entry| table.line(entry, theme)).collect();
    if lines.is_empty() {
        lines.push(nothing(history_view::why_empty(&cluster.world, &span).1, theme, room));
    }
    (table.heading(theme), lines)
}
