//! Draws the history screen, with the time, outcome, group, effect, operator and reason of each change.

use pinnace_core::history::HistoryEntry;
use pinnace_core::journal::ChangeEntry;
use pinnace_core::plan::{Step, Values};
use pinnace_core::reference::{apart, short};
use pinnace_core::text::name_list::plural;
use pinnace_core::text::sanitize::clean;
use ratatui::Frame;

use crate::config::StyleRole;
use crate::model::timeline::HistoryScope;
use crate::model::{Model, ago_in_words};
use crate::screens::history::{HistoryRow, HistoryState, items, panes};
use crate::widgets::pane::{Pane, Title, labelled};
use crate::widgets::styled_text::{StyledText, dotted, styled};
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
    let widest = &model.clusters[screen.cluster].widest;
    let columns = timeline_table::columns(model, list.last().map(|item| &item.entry), widest.group).to_vec();
    let mut table = Table { columns, top: scroll.top, total, ..Table::default() };
    let mut line = 0;
    // A history can have thousands of entries, so only the visible ones are laid out.
    for (at, item) in list.iter().enumerate() {
        if line + item.lines() > scroll.top && line < scroll.top + panes.page() {
            table.cut_lines += scroll.top.saturating_sub(line);
            table.selected = table.selected.or((at == scroll.at).then_some(table.rows.len()));
            table.rows.push(row(model, item));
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

fn row(model: &Model, item: &HistoryRow<'_>) -> Row {
    let sign = match (item.is_part, item.summary.is_empty()) {
        (true, _) => "↳",
        (false, false) => symbols::fold(item.open),
        (false, true) => "",
    };
    let mut row = timeline_table::row(model, &item.entry, true, sign, &item.summary);
    if let Some(change) = item.entry.change().filter(|_| item.open) {
        row.below =
            unfolded(model, change).into_iter().map(|text| [styled(StyleRole::Text, "    "), text].concat()).collect();
    }
    row
}

/// Lists the lines below an unfolded change: its steps, and the commands that operators gave it.
fn unfolded(model: &Model, change: &ChangeEntry) -> Vec<StyledText> {
    let mut lines = match &change.record {
        Some(record) if record.plan.steps.is_empty() => vec![styled(StyleRole::Dim, "no services in this change")],
        Some(record) => record.plan.steps.iter().enumerate().map(|(at, step)| step_line(change, at, step)).collect(),
        None => vec![styled(StyleRole::Dim, unread(change, model))],
    };
    for order in change.ticket.labels.orders() {
        let text = format!("{} {} by {}", &order.at.clock(model.offset)[..5], order.order, order.by);
        lines.push(styled(StyleRole::Dim, clean(&text)));
    }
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
    let reason = Some(clean(&labels.why)).filter(|why| !why.is_empty());
    pane.facts(
        &[labelled("reason", StyleRole::Text, reason), labelled("cause", StyleRole::Text, labels.cause())].concat(),
    );
    pane
}

/// Explains why a change's record, and so its list of steps, is unavailable.
fn unread(entry: &ChangeEntry, model: &Model) -> String {
    let mut histories = model.clusters.iter().flat_map(|(_, cluster)| cluster.world.histories());
    match histories.find_map(|history| history.unreadable(entry)) {
        Some(record) => {
            format!("cannot read the change's record: config {} ({})", clean(&record.config), clean(&record.why))
        }
        None => "the change's record is still loading, or was deleted".to_owned(),
    }
}

fn step_line(entry: &ChangeEntry, at: usize, step: &Step) -> StyledText {
    let state = entry.step_state(at);
    let (sign, role) = symbols::unit(state);
    let what = match step.image() {
        None => {
            let Values { from, to } = step.values(short);
            format!("{from} → {to}")
        }
        Some(image) if image.rewrite.is_some() => step.change_lines().join(" · "),
        Some(_) if let Some(parts) = step.parts_alone() => format!("the earlier {parts}"),
        Some(image) if image.keeps_image() => format!("restart {}", short(&image.to.image)),
        Some(image) => {
            let (from, to) = apart(&image.from.image, &image.to.image);
            format!("{from} → {to}")
        }
    };
    let word = state.word(entry.ticket.labels.is_refused(at));
    vec![(role, format!("{sign} {word:<13}")), (StyleRole::Text, clean(&format!("{}  {what}", step.short_name())))]
}
