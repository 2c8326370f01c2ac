//! The view of the history: time, outcome, group, effect, operator and reason of each change.

use pinnace_core::history::TimelineEntry;
use pinnace_core::journal::ChangeEntry;
use pinnace_core::plan::{Step, Values};
use pinnace_core::reference::{apart, short};
use pinnace_core::swarm::GroupKind;
use pinnace_core::text::name_list::plural;
use pinnace_core::text::sanitize::clean;
use ratatui::Frame;
use ratatui::layout::Rect;
use ratatui::text::Line;

use crate::action::{Action, KeyContext};
use crate::config::{StyleRole, Theme};
use crate::layout;
use crate::model::Model;
use crate::model::timeline::HistoryScope;
use crate::screens::history::{HISTORY_SUMMARY, HistoryRow, HistoryState, items};
use crate::widgets::line_builder::{LineBuilder, ascii, draw, draw_lines, plain_line, select};
use crate::widgets::symbols;
use crate::widgets::timeline_table::{TimelineRow, table, why_empty};
use crate::wrap::{middle, width};

/// Counts the changes and the events of a list, in words.
fn count(list: &[HistoryRow<'_>], span: &HistoryScope) -> String {
    let changes = list.iter().filter(|item| item.entry.change().is_some()).count();
    let gaps = list.iter().filter(|item| matches!(item.entry, TimelineEntry::Gap(_))).count();
    let of = |count: usize, noun: &str| format!("{count} {}", plural(count, noun));
    match (changes, list.len() - gaps - changes) {
        (changes, 0) => of(changes, "change"),
        (0, events) if *span == HistoryScope::Everything => of(events, "event"),
        (changes, events) if *span == HistoryScope::Everything => {
            format!("{} and {}", of(changes, "change"), of(events, "event"))
        }
        (changes, events) => format!("{} by pinnace, {}", of(changes, "change"), of(events, "other event")),
    }
}

/// Draws the history screen.
pub fn view(frame: &mut Frame<'_>, area: Rect, model: &Model, screen: &HistoryState) {
    let theme = model.theme();
    let parts = layout::titled(area, HISTORY_SUMMARY);
    let room = usize::from(area.width).saturating_sub(1);
    let list = items(model, screen);
    let longest = list.iter().map(|item| width(&item.entry.group_name())).max().unwrap_or(0);
    let table = table(model, room, Some(longest));
    let top = parts.summary;
    let mut pen = LineBuilder::new(theme, room);
    pen.gap(1);
    for (action, span, name) in
        [(Action::History, HistoryScope::All, "changes"), (Action::Timeline, HistoryScope::Everything, "all events")]
    {
        let key = model.config.keymap.keys_for(KeyContext::History, action).map(ToString::to_string);
        pen.put(StyleRole::Key, &key.unwrap_or_default()).gap(1);
        if screen.span == span {
            pen.put(StyleRole::Title, &format!("[{name}]"))
        } else {
            pen.put(StyleRole::Text, name)
        };
        pen.gap(2);
    }
    pen.gap(1);
    let world = &model.clusters[screen.cluster].world;
    match list.len() {
        0 if screen.filter.is_empty() || !world.knows_journal() => {
            let (role, text) = why_empty(world, &screen.span);
            pen.put(role, text)
        }
        0 => pen.put(StyleRole::Dim, "nothing matches the filter"),
        _ => {
            let scope = match &screen.span {
                HistoryScope::All | HistoryScope::Everything => "",
                HistoryScope::Group(group) if group.kind == GroupKind::Nodes => " of the nodes",
                HistoryScope::Group(_) => " of this group",
                HistoryScope::Service(..) => " of this service",
            };
            pen.put(StyleRole::Dim, &format!("{}{scope}", count(&list, &screen.span)))
        }
    };
    if !screen.filter.is_empty() {
        pen.gap(3).put(StyleRole::Match, &format!("filter: {}", screen.filter.typed()));
    }
    draw(frame, top, 0, &pen.line());
    draw(frame, top, 1, &table.heading(theme));
    let inner = parts.list;
    let page = usize::from(parts.list.height);
    let scroll = screen.scroll(&list, page);
    let mut end = 0_usize;
    for (index, item) in list.iter().enumerate() {
        let from = end;
        end += item.lines();
        // A history can have thousands of entries: only those in view are laid out.
        if end <= scroll.top || from >= scroll.top + page {
            continue;
        }
        let sign = match (item.is_part, item.summary.is_empty()) {
            (true, _) => symbols::below(ascii(model)),
            (false, false) => symbols::fold(item.open, ascii(model)),
            (false, true) => "",
        };
        let row = TimelineRow { entry: item.entry, sign, summary: item.summary.clone() };
        let mut lines = vec![table.line(&row, theme)];
        if item.open
            && let Some(change) = item.entry.change()
        {
            match &change.record {
                Some(record) if !record.plan.steps.is_empty() => {
                    let steps = record.plan.steps.iter().enumerate();
                    lines.extend(steps.map(|(at, step)| unit_line(change, at, step, model, room)));
                }
                Some(_) => lines.push(note("no services in this change", theme, room)),
                None => lines.push(note(&unread(change, model), theme, room)),
            }
            for one in change.slot.labels.orders() {
                let text = format!("{} {} by {}", &one.at.clock(model.offset)[..5], clean(&one.order), clean(&one.by));
                lines.push(note(&text, theme, room));
            }
        }
        draw_lines(frame, inner, from.saturating_sub(scroll.top), lines.iter().skip(scroll.top.saturating_sub(from)));
        if index == scroll.at
            && let Some(row) = from.checked_sub(scroll.top)
        {
            select(frame, inner, row, model, true);
        }
    }
}

/// Explains why a change shows no steps.
fn unread(entry: &ChangeEntry, model: &Model) -> String {
    let mut histories = model.clusters.iter().flat_map(|(_, cluster)| cluster.world.histories());
    match histories.find_map(|history| history.unreadable(entry)) {
        Some(record) => format!("its record cannot be read: config {} ({})", clean(&record.config), clean(&record.why)),
        None => "its record is not read yet, or is gone".to_owned(),
    }
}

fn note(text: &str, theme: &Theme, room: usize) -> Line<'static> {
    plain_line(theme, room, 18, StyleRole::Dim, text)
}

fn unit_line(entry: &ChangeEntry, at: usize, step: &Step, model: &Model, room: usize) -> Line<'static> {
    let step_state = entry.step_state(at);
    let (sign, role) = symbols::unit(step_state, ascii(model));
    let mut pen = LineBuilder::new(model.theme(), room);
    pen.gap(18).put(role, sign).gap(1).column(role, step_state.word(entry.slot.labels.is_refused(at)), 13);
    pen.column(StyleRole::Text, &middle(&step.short_name(), 21), 22);
    let images = (pen.room().saturating_sub(3) / 2).min(40);
    let Some(image) = step.image() else {
        let Values { from, to } = step.values(|image| clean(&short(image)));
        pen.put(StyleRole::Dim, &from).gap(1).put(StyleRole::Dim, symbols::arrow(ascii(model))).gap(1);
        pen.put(StyleRole::Text, &to);
        return pen.line();
    };
    if image.rewrite.is_some() {
        pen.put(StyleRole::Text, &step.change_lines().join(" · ").replace('→', symbols::arrow(ascii(model))));
        return pen.line();
    }
    if let Some(parts) = step.parts_alone() {
        pen.put(StyleRole::Text, &format!("the earlier {}", clean(&parts)));
        return pen.line();
    }
    if image.keeps_image() {
        pen.put(StyleRole::Text, &format!("redeploy {}", middle(&clean(&short(&image.to.image)), images)));
        return pen.line();
    }
    let (from, to) = apart(&image.from.image, &image.to.image);
    pen.put(StyleRole::Dim, &middle(&clean(&from), images));
    pen.gap(1).put(StyleRole::Dim, symbols::arrow(ascii(model))).gap(1);
    pen.put(StyleRole::Text, &middle(&clean(&to), images)).line()
}
