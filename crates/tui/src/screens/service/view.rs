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

use crate::wrap::{middle, width};
use pinnace_core::swarm::{Task, TaskState};
use ratatui::Frame;
use ratatui::layout::Rect;
use ratatui::text::Line;

use crate::config::{StyleRole, Theme};
use crate::layout;
use crate::model::clusters::ClusterState;
use crate::model::service_settings::{self, ServiceSettingLine};
use crate::model::timeline::{self, HistoryScope};
use crate::model::{Model, ago, tasks};
use crate::screens::service::{ServiceState, ServiceTab, lines_of, placement_view, summary_rows};
use crate::widgets::detail_lines::{StyledText, SummaryLine};
use crate::widgets::line_builder::{LineBuilder, ascii, draw, draw_lines, plain_line, select};
use crate::widgets::table::{Column, TableColumns};
use crate::widgets::tasks::{put_error, task_image};
use crate::widgets::timeline_table::TimelineRow;
use crate::widgets::{symbols, timeline_table};

/// Draws the service screen.
pub fn view(frame: &mut Frame<'_>, area: Rect, model: &Model, screen: &ServiceState) {
    let theme = model.theme();
    let parts = layout::titled(area, summary_rows(model, screen));
    let cluster = &model.clusters[screen.cluster];
    let room = usize::from(area.width).saturating_sub(1);
    let rows = parts.summary;
    if let Some(service) = cluster.world.services.get(&screen.service) {
        let facts = screen.summary(model, service);
        draw_lines(frame, rows, 0, facts.iter().flat_map(|fact| fact_lines(fact, theme, room)));
    } else {
        let text = "This service is gone. Its changes list what it ran.";
        draw(frame, rows, 0, &plain_line(theme, room, 1, StyleRole::Failing, text));
    }
    let list = parts.list;
    let mut pen = LineBuilder::new(theme, usize::from(list.width));
    pen.gap(1);
    for tab in ServiceTab::ALL {
        let chosen = tab == screen.tab;
        let text = if chosen { format!("[{}]", tab.title()) } else { format!(" {} ", tab.title().to_lowercase()) };
        pen.put(if chosen { StyleRole::Title } else { StyleRole::Dim }, &text).gap(1);
    }
    draw(frame, list, 0, &pen.line());
    let page = usize::from(list.height.saturating_sub(2));
    let inner = Rect { y: list.y + 2, height: list.height.saturating_sub(2), ..list };
    let paged = |(heading, lines): (Line<'static>, Vec<Line<'static>>)| {
        let top = first_line(screen, page, lines.len());
        (heading, (top, lines.into_iter().skip(top).take(page).collect()))
    };
    let (heading, (top, lines)) = match screen.tab {
        ServiceTab::Tasks => {
            let table = tasks_table(cluster, model, (cluster.world.tasks(&screen.service), room));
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
        ServiceTab::Settings => paged((Line::default(), setting_lines(cluster, screen, theme, room))),
        ServiceTab::Changes => {
            let span = HistoryScope::Service(screen.group.clone(), screen.name.clone());
            let entries = timeline::entries(&cluster.world, &span);
            let table = timeline_table::table(model, room, None);
            let rows = entries.into_iter().map(|entry| TimelineRow { entry, sign: "", summary: String::new() });
            let mut lines: Vec<_> = rows.map(|row| table.line(&row, theme)).collect();
            if lines.is_empty() {
                lines.push(nothing(timeline_table::why_empty(&cluster.world, &span).1, theme, room));
            }
            paged((table.heading(theme), lines))
        }
        ServiceTab::Placement => paged(placement_view::view(screen, model, room)),
    };
    draw(frame, list, 1, &heading);
    for (row, line) in lines.iter().enumerate() {
        draw(frame, inner, row, line);
        if top + row == screen.scroll.at {
            select(frame, inner, row, model, true);
        }
    }
}

/// Returns the first of `total` lines that is in view. The page may be lower than at the last motion.
fn first_line(screen: &ServiceState, page: usize, total: usize) -> usize {
    layout::scrolled(screen.scroll.top, (screen.scroll.at, 1), page, total)
}

/// Builds the lines of a fact.
fn fact_lines(fact: &SummaryLine, theme: &Theme, room: usize) -> Vec<Line<'static>> {
    let lines = lines_of(fact, room).into_iter().enumerate();
    let line = |(at, parts): (usize, StyledText)| {
        let mut pen = LineBuilder::new(theme, room);
        pen.gap(1).column(StyleRole::Dim, if at == 0 { fact.label } else { "" }, 11).put_all(&parts).line()
    };
    lines.map(line).collect()
}

/// Builds the line that stands for an empty list.
fn nothing(text: &str, theme: &Theme, room: usize) -> Line<'static> {
    plain_line(theme, room, 1, StyleRole::Dim, text)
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

fn tasks_table<'a>(
    cluster: &'a ClusterState,
    model: &'a Model,
    (all, room): (&[Task], usize),
) -> TableColumns<'a, TaskRow<'a>> {
    // Errors get what the names leave, and at least a quarter.
    let (free, some) = ((room * 3 / 4).saturating_sub(26), &all[..all.len().min(100)]);
    let widest =
        |text: &dyn Fn(&Task) -> String| some.iter().map(|task| width(&text(task)) + 2).max().unwrap_or(0).max(7);
    let hosts = widest(&|task| tasks::host(&cluster.world, task)).min(free / 2).max(7);
    let image = widest(&|task| task_image(task, room)).min(free.saturating_sub(hosts)).max(7);
    let slot = Column::right("SLOT", 4, |row: &TaskRow<'_>| {
        let slot = row.task.slot.filter(|_| row.first).map(|slot| slot.to_string());
        (StyleRole::Dim, slot.unwrap_or_default())
    });
    let standing = Column::left("STATE", 12, |pen, row: &TaskRow<'_>, _| {
        let (sign, word, role) = symbols::task_state(&cluster.world, row.task, ascii(model));
        pen.put(role, sign).gap(1).column(role, word, 10);
    });
    let node = Column::left("NODE", hosts, |pen, row: &TaskRow<'_>, cells| {
        pen.column(row.role(), &middle(&tasks::host(&cluster.world, row.task), cells - 1), cells);
    });
    let image = Column::left("IMAGE", image, |pen, row: &TaskRow<'_>, cells| {
        pen.column(row.role(), &task_image(row.task, cells.saturating_sub(1)), cells);
    });
    let since = Column::right("SINCE", 6, |row: &TaskRow<'_>| {
        (StyleRole::Dim, row.task.state_since().map(|at| ago(model, at)).unwrap_or_default())
    });
    let error = Column::rest("ERROR", |pen, row: &TaskRow<'_>| {
        put_error(pen, row.task, symbols::task(row.task, ascii(model)).1);
    });
    TableColumns::new(room, vec![slot.after(1), standing.after(2), node, image, since.after(1), error.after(2)])
}

fn setting_lines(cluster: &ClusterState, screen: &ServiceState, theme: &Theme, room: usize) -> Vec<Line<'static>> {
    let Some(service) = cluster.world.services.get(&screen.service) else { return Vec::new() };
    let settings = service_settings::settings(&cluster.world, service);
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
