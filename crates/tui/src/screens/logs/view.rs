//! Draws the log screen: the status in the title, notes on missing lines, and the lines themselves.

use std::ops::Range;

use pinnace_core::diagnosis::last_words::{is_error, timestamp_length};
use pinnace_core::swarm::logs::{ColouredText, LogOrigin, TextStyle, Tint, find};
use pinnace_core::text::name_list::{counted, plural};
use pinnace_core::text::sanitize::clean;
use pinnace_core::time::Time;
use pinnace_core::world::ConnectionState;
use ratatui::Frame;
use ratatui::style::{Modifier, Style};

use crate::action::{Action, KeyContext};
use crate::config::StyleRole;
use crate::layout::Panes;
use crate::model::Model;
use crate::screens::logs::buffer::BufferedLine;
use crate::screens::logs::scroll::LogRow;
use crate::screens::logs::{LogsState, lines_area, lives};
use crate::widgets::frame;
use crate::widgets::line_builder::{LineBuilder, draw, draw_lines, plain_line, select};
use crate::widgets::pane::Title;
use crate::widgets::styled_text::{dotted, styled};
use pinnace_pages::wrap::{front, middle};

/// The maximum number of bytes assumed for one terminal cell, which holds a character and its accents.
const CELL_BYTES: usize = 20;

/// The colours that are assigned to task labels in turn.
const TASKS: [StyleRole; 5] =
    [StyleRole::TintBlue, StyleRole::TintGreen, StyleRole::TintViolet, StyleRole::TintCyan, StyleRole::TintAmber];

pub(super) fn view(frame: &mut Frame<'_>, model: &Model, screen: &LogsState) {
    let (panes, list) = (Panes::without_pane(model.body()), lines_area(model, screen));
    let time_cells = screen.time_cells(model.now, model.offset);
    let view = LogView { model, screen, room: usize::from(list.width).saturating_sub(1), time_cells };

    let rows = screen.page(usize::from(list.height), view.room, time_cells).rows(&screen.lines, screen.top);
    let mut note = view.note(rows.last());
    let mut in_sight = rows.iter().filter_map(|row| screen.lines.line(screen.lines.nth_shown(row.0)?));
    if in_sight.any(|line| line.text(false).as_str().len() != line.text(true).as_str().len()) {
        let other = if screen.lines.is_raw() { "messages" } else { "raw JSON" };
        note.push((StyleRole::Dim, format!("press {} for {other}", model.key(KeyContext::Logs, Action::RawLines))));
    }
    let title = Title::new(format!("Log of {}", clean(&screen.subject.name))).with_note(dotted(note));
    frame::borders(frame, model, &panes, &title, &Title::default());
    let above = view.task().map(|task| (StyleRole::Title, task)).into_iter();
    let above = above.chain(screen.has_notes().then(|| (StyleRole::Waiting, view.notes())));
    draw_lines(frame, panes.table, 0, above.map(|(role, text)| plain_line(model.theme(), view.room, 1, role, &text)));
    let mut shown = None;
    for (at, row) in rows.into_iter().enumerate() {
        let Some(number) = screen.lines.nth_shown(row.0) else { continue };
        let Some(line) = screen.lines.line(number) else { continue };
        draw(frame, list, at, &view.row(line, &row, shown != Some(row.0)).line());
        if screen.current == Some(number) && !screen.lines.search().is_empty() {
            select(frame, list, at, model, false);
        }
        shown = Some(row.0);
    }
    if shown.is_none() {
        draw(frame, list, 0, &plain_line(model.theme(), view.room, 1, StyleRole::Dim, &view.why_empty()));
    }
}

struct LogView<'a> {
    model: &'a Model,
    screen: &'a LogsState,
    room: usize,
    time_cells: usize,
}

impl<'a> LogView<'a> {
    /// Builds the title's note: whether the log is following or paused, the line count, and the filter and search.
    fn note(&self, last: Option<&LogRow>) -> Vec<(StyleRole, String)> {
        let screen = self.screen;
        let world = &self.model.clusters[screen.cluster].world;
        let (shown, all) = (screen.lines.count_shown(), screen.lines.len());
        let has_task_ended =
            screen.lines.task().is_some() && lives::shown_task(world, screen).is_none_or(|task| task.state.is_over());
        let below = shown.saturating_sub(last.map_or(0, |(nth, _)| nth + 1));
        let (role, state) = match screen.top {
            _ if screen.ended.is_some() && all == 0 => (StyleRole::Waiting, "not read"),
            _ if screen.ended.is_some() => (StyleRole::Waiting, "ended"),
            None if has_task_ended => (StyleRole::Dim, "task ended"),
            None if !screen.is_complete => (StyleRole::Updating, "reading …"),
            None if matches!(world.link, ConnectionState::Lost { .. }) => {
                (StyleRole::Waiting, "no connection to the swarm")
            }
            None => (StyleRole::Ok, "following"),
            Some(_) if below == 0 => (StyleRole::Accent, "paused"),
            Some(_) => (StyleRole::Accent, &*format!("paused, {} below", counted(below, "line"))),
        };
        let mut parts = styled(role, state);

        // If only the task filter hides lines, do not show a count such as "3 of 90".
        let is_whole = shown == all || (screen.lines.task().is_some() && screen.lines.filter().is_empty());
        let last = if screen.lines.lacks_older_lines() { "last " } else { "" };
        let count = if is_whole {
            format!("{last}{}", counted(shown, "line"))
        } else {
            format!("{shown} of {last}{}", counted(all, "line"))
        };
        let since = screen.since.as_ref().map_or_default(|(_, since)| format!(" since {since}"));
        parts.push((StyleRole::Dim, count + &since));
        if !screen.lines.filter().is_empty() {
            parts.push((StyleRole::Match, format!("only: {}", screen.lines.filter().typed())));
        }
        if !screen.lines.search().is_empty() {
            let matches = screen.lines.matches();
            let nth = screen.current.map_or(0, |current| matches.partition_point(|number| *number <= current));
            parts.push((StyleRole::Match, format!("{}: {nth} of {}", screen.lines.search().typed(), matches.len())));
        }
        parts
    }

    /// Formats a local time of day, preceded by the month and day if `has_date` is true.
    fn time(&self, at: Time, has_date: bool) -> String {
        let (date, clock) = (at.date(self.model.offset), at.clock(self.model.offset));
        if has_date { format!("{} {clock}", date.get(5..).unwrap_or_default()) } else { clock }
    }

    /// Describes the state of the task that the log is limited to, including how the task ended.
    fn task(&self) -> Option<String> {
        let id = self.screen.lines.task()?;
        let world = &self.model.clusters[self.screen.cluster].world;
        let label = self.screen.tasks.get(id).map(|label| label.text.clone());
        let Some(task) = lives::shown_task(world, self.screen) else {
            return Some(format!("task {}, removed", label.unwrap_or_else(|| id.chars().take(8).collect())));
        };
        let node = task.node.as_ref().and_then(|node| world.nodes.get(node)).map(|node| clean(&node.hostname));
        let name = match (task.slot, node) {
            (Some(slot), Some(node)) => format!("{slot}@{node}"),
            (Some(slot), None) => slot.to_string(),
            (None, node) => node.unwrap_or_default(),
        };
        let is_old = |at: Time| self.model.now.date(self.model.offset) != at.date(self.model.offset);
        if task.is_stopping() {
            return Some(format!("task {name}, stopping"));
        }
        let since = task.since.map_or_default(|at| self.time(at, is_old(at)));
        if !task.state.is_over() {
            return Some(format!("task {name}, {} since {since}", task.state.as_str()));
        }
        let error = if task.error.is_empty() { task.end_note() } else { clean(&task.error) };
        Some(format!("task {name}, {} at {since}: {error}", task.state.as_str()))
    }

    /// Describes why the log stream ended, and which sources' lines are missing.
    fn notes(&self) -> String {
        let gaps = self.screen.gaps.iter().chain(&self.screen.unreadable);
        let gaps: Vec<String> = gaps.map(|gap| format!("{} ({})", clean(&gap.source), clean(&gap.reason))).collect();
        let missing = (!gaps.is_empty()).then(|| format!("lines missing from {}", gaps.join(", ")));
        let again = self.model.config.keymap.keys_for(KeyContext::Logs, Action::Since);
        let again = again.filter(|_| self.screen.ended.is_some()).map(|key| {
            format!("press {key}, then {} to reload", self.model.key(KeyContext::FooterInput, Action::Open))
        });
        let cut = "the oldest lines do not fit; `pinnace logs --since` prints all of them";
        let cut = self.screen.lacks_start_of_period().then(|| cut.to_owned());
        let text: Vec<String> = self.screen.ended.iter().cloned().chain(missing).chain(cut).chain(again).collect();
        text.join(" · ")
    }

    /// Returns the placeholder text for an empty log. The text is empty while loading, or if a note already gives the
    /// reason.
    fn why_empty(&self) -> String {
        let (screen, all) = (self.screen, self.screen.lines.len());
        let keymap = &self.model.config.keymap;
        let key = |action, what: &str| {
            keymap.keys_for(KeyContext::Logs, action).map_or_default(|key| format!("; press {key} to {what}"))
        };
        match (screen.lines.filter().is_empty(), screen.lines.task()) {
            _ if !screen.is_complete && all == 0 => String::new(),
            _ if all == 0 && (screen.ended.is_some() || !screen.unreadable.is_empty()) => String::new(),
            _ if all == 0 => "no lines yet".to_owned(),
            (false, _) => {
                format!("none of {all} {} matches{}", plural(all, "line"), key(Action::ClearFilter, "clear the filter"))
            }
            (true, Some(_)) => {
                let key = key(Action::LaterTask, "leave this task");
                format!("none of the {all} loaded lines is from this task{key}")
            }
            (true, None) => String::new(),
        }
    }

    /// Builds one screen row of a log line. Only the line's first row shows the time and the task.
    fn row(&self, line: &BufferedLine, (_, part): &LogRow, is_first: bool) -> LineBuilder<'a> {
        let mut pen = LineBuilder::new(self.model.theme(), self.room);
        let cells = self.screen.label_cells(self.room);
        pen.gap(1);
        if is_first {
            let at = line.entry.at.map_or_default(|at| self.time(at, self.time_cells > 9));
            pen.column(StyleRole::Dim, &at, self.time_cells);
            if cells > 0 {
                let label = self.screen.tasks.get(&line.entry.task.id);
                let own = label.map_or(StyleRole::Dim, |label| TASKS[label.nth % TASKS.len()]);
                let is_match = label.is_some_and(|label| find(&label.text, self.searched(), 0).is_some());
                let role = if is_match { StyleRole::Match } else { own };
                let name = label.map_or_default(|label| label.describe_in(self.room));
                pen.column(role, &middle(&name, cells - 1), cells);
            }
            let (role, mark) = match (line.is_late, line.entry.origin) {
                (true, _) => (StyleRole::Waiting, "~ "),
                (false, LogOrigin::Out) => (StyleRole::Dim, "  "),
                (false, _) => (StyleRole::Waiting, "! "),
            };
            pen.put(role, mark);
        } else {
            pen.gap(self.time_cells + cells + 2);
        }
        let styled = line.text(self.screen.lines.is_raw());
        let text = styled.as_str();
        // Skip the line's own timestamp, because the row already shows the time.
        let time = if part.start == 0 && line.entry.at.is_some() { timestamp_length(text).min(part.end) } else { 0 };
        let start = if part.start == 0 { time + front(&text[time..], self.screen.column).len() } else { part.start };
        // A line may be a megabyte long, while a row shows only a few cells.
        let end = part.end.min(text.floor_char_boundary(start + (self.room + 1) * CELL_BYTES));
        self.text(&mut pen, styled, start..end);
        pen
    }

    /// Returns the text to highlight: the search text, or else the filter text.
    fn searched(&self) -> &str {
        let lines = &self.screen.lines;
        if lines.search().is_empty() { lines.filter().wanted() } else { lines.search().wanted() }
    }

    /// Appends part of a log line in the line's own colours, highlighting the matches of the search or filter.
    fn text(&self, pen: &mut LineBuilder<'_>, text: &ColouredText, part: Range<usize>) {
        let searched = self.searched();
        // Colour an error red only if the program did not colour the line itself.
        let is_red = text.styles().iter().all(|style| style.tint.is_none()) && is_error(text.as_str());
        let mut at = part.start;
        let before = text.as_str().floor_char_boundary(part.start.saturating_sub(searched.len()));
        let near = &text.as_str()[..text.as_str().floor_char_boundary(part.end + searched.len() + CELL_BYTES)];
        let mut found = find(near, searched, before);
        while at < part.end {
            while found.as_ref().is_some_and(|range| range.end <= at) {
                found = found.and_then(|range| find(near, searched, range.end));
            }
            let is_match = found.as_ref().is_some_and(|range| range.contains(&at));
            let next = text.styles().partition_point(|style| style.from as usize <= at);
            let style = next.checked_sub(1).map_or_default(|last| self.style(text.styles()[last]));
            let style = if is_red { style.patch(self.model.theme().style(StyleRole::TintRed)) } else { style };
            let change = text.styles().get(next).map_or(part.end, |style| style.from as usize);
            let edge = found.as_ref().map_or(part.end, |range| if is_match { range.end } else { range.start });
            let end = change.min(edge).min(part.end).max(at + 1);
            let style = if is_match { style.patch(self.model.theme().style(StyleRole::Match)) } else { style };
            pen.put_styled(style, &text.as_str()[at..end]);
            at = end;
        }
    }

    fn style(&self, own: TextStyle) -> Style {
        let role = match own.tint {
            None => StyleRole::Text,
            Some(Tint::Red) => StyleRole::TintRed,
            Some(Tint::Amber) => StyleRole::TintAmber,
            Some(Tint::Green) => StyleRole::TintGreen,
            Some(Tint::Cyan) => StyleRole::TintCyan,
            Some(Tint::Blue) => StyleRole::TintBlue,
            Some(Tint::Violet) => StyleRole::TintViolet,
            Some(Tint::Grey) => StyleRole::Dim,
        };
        let style = self.model.theme().style(role);
        if own.bold { style.add_modifier(Modifier::BOLD) } else { style }
    }
}
