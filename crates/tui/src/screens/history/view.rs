//! Draws the history screen, with the time, outcome, group, effect, operator and reason of each change.

use pinnace_core::history::HistoryEntry;
use pinnace_core::journal::ChangeEntry;
use pinnace_core::text::name_list::plural;
use pinnace_core::text::sanitize::clean;
use pinnace_pages::{Doc, Input, Text, Tone, history};
use ratatui::Frame;

use crate::config::StyleRole;
use crate::model::timeline::HistoryScope;
use crate::model::{Model, ago_in_words};
use crate::screens::history::{HistoryRow, HistoryState, items, panes};
use crate::widgets::pane::{Pane, Title};
use crate::widgets::styled_text::{dotted, styled, themed};
use crate::widgets::table::{Row, Table};
use crate::widgets::{frame, symbols, timeline_table};

/// Formats the counts for the title, such as `3 changes and 2 events`.
fn count(list: &[HistoryRow<'_>], span: &HistoryScope) -> String {
    let changes = list.iter().filter(|item| item.entry.change().is_some()).count();
    let gaps = list.iter().filter(|item| matches!(item.entry, HistoryEntry::Gap(_))).count();
    let of = |count: usize, noun: &str| format!("{count} {}", plural(count, noun));
    match (changes, list.len() - gaps - changes) {
        (changes, 0) => of(changes, "change"),
        (0, events) if *span == HistoryScope::All => of(events, "event"),
        (changes, events) if *span == HistoryScope::All => {
            format!("{} and {}", of(changes, "change"), of(events, "event"))
        }
        (changes, events) => format!("{} by pinnace, {}", of(changes, "change"), of(events, "other event")),
    }
}

pub(super) fn view(frame: &mut Frame<'_>, model: &Model, screen: &HistoryState) {
    let list = items(model, screen);
    let total = list.iter().map(HistoryRow::lines).sum();
    let panes = panes(model);
    let scroll = screen.scroll(&list, panes.page());
    let columns = timeline_table::columns(model, screen.cluster, list.last().map(|item| &item.entry)).to_vec();
    let mut table = Table { columns, top: scroll.top, total, ..Table::default() };
    let mut line = 0;
    // A history can have thousands of entries, so only the visible ones are laid out.
    for (at, item) in list.iter().enumerate() {
        if line + item.lines() > scroll.top && line < scroll.top + panes.page() {
            table.cut_lines += scroll.top.saturating_sub(line);
            table.selected = table.selected.or((at == scroll.at).then_some(table.rows.len()));
            table.rows.push(row(&model.input(screen.cluster), item));
        }
        line += item.lines();
    }

    let world = &model.clusters[screen.cluster].world;
    if list.is_empty() && (screen.filter.is_empty() || !world.knows_journal()) {
        let (role, why) = timeline_table::why_empty(world, &screen.span);
        table = Table::empty(role, why);
    } else if list.is_empty() {
        table = Table::empty(StyleRole::Dim, "nothing matches the filter");
    }
    let pane = list.get(scroll.at).map_or_else(|| Pane::new(model, Title::default()), |item| pane(model, &item.entry));
    let mut title = title(screen, &list);
    // Locally recorded events are listed even while the journal is not loaded.
    if !list.is_empty() && !world.knows_journal() {
        let (role, why) = timeline_table::why_empty(world, &screen.span);
        title.note = styled(role, why);
    }
    frame::view(frame, model, &panes, &title, &table, &pane);
}

fn title(screen: &HistoryState, list: &[HistoryRow<'_>]) -> Title {
    let mut title = Title::new(match &screen.span {
        HistoryScope::All => "History".to_owned(),
        HistoryScope::Group(group) => format!("History of {}", clean(&group.name)),
        HistoryScope::Service(_, name) => format!("History of {}", clean(name)),
    });
    title.name.extend((!screen.filter.is_empty()).then(|| (StyleRole::Match, format!(" / {}", screen.filter.typed()))));
    title.with_note(styled(StyleRole::Dim, if list.is_empty() { String::new() } else { count(list, &screen.span) }))
}

fn row(input: &Input<'_>, item: &HistoryRow<'_>) -> Row {
    let mut row = Row::of_page(&history::row(input, &item.entry, &item.summary));
    let sign = if item.is_part { Some("↳") } else { (!item.summary.is_empty()).then(|| symbols::fold(item.open)) };
    if let Some((sign, what)) = sign.zip(row.cells.last_mut()) {
        what.insert(0, (StyleRole::Accent, format!("{sign} ")));
    }
    row.below = item.details.iter().map(|line| themed(&(Text::blank(4) + line.clone()))).collect();
    row
}

/// Lists the lines below an unfolded change, or explains why its steps are unknown.
pub(super) fn unfolded(input: &Input<'_>, entry: &ChangeEntry) -> Vec<Text> {
    let mut lines = history::details(input, &history::change(entry), None, true);
    let unread = input.world.histories().find_map(|history| history.unreadable(entry));
    let missing = match (&entry.record, unread) {
        (Some(record), _) => record.plan.steps.is_empty().then(|| "no services in this change".to_owned()),
        (None, Some(record)) => {
            Some(format!("cannot read the change's record: config {} ({})", record.config, record.why))
        }
        (None, None) => Some("the change's record is still loading, or was deleted".to_owned()),
    };
    lines.extend(missing.map(|text| Tone::Quiet.of(text)));
    lines
}

/// Builds the pane with an entry's full text, which the table row may have truncated.
fn pane<'a>(model: &'a Model, entry: &HistoryEntry<'_>) -> Pane<'a> {
    let when = entry.at().map_or_default(|at| ago_in_words(model, at));
    let note = dotted([(StyleRole::Dim, when), (StyleRole::Dim, entry.by())]);
    let mut pane = Pane::new(model, Title::new(entry.group_name()).with_note(note));
    pane.paragraph(StyleRole::Text, entry.describe_at(model.offset));
    let Some(change) = entry.change() else { return pane };
    let labels = &change.ticket.labels;
    let mut doc = Doc::default();
    doc.fact("reason", Some(&labels.why).filter(|why| !why.is_empty()));
    doc.fact("cause", labels.cause());
    pane.doc(&doc);
    pane
}
