//! The table of changes and events.

use pinnace_core::history::TimelineEntry;
use pinnace_core::journal::operator_name;
use pinnace_core::text::sanitize::clean;
use pinnace_core::world::World;

use crate::config::StyleRole;
use crate::model::timeline::HistoryScope;
use crate::model::{Model, ago};
use crate::widgets::detail_lines::DetailLines;
use crate::widgets::line_builder::ascii;
use crate::widgets::symbols;
use crate::widgets::table::{Column, TableColumns};
use crate::wrap::{end, middle, width};

/// A line of the table.
pub(crate) struct TimelineRow<'a> {
    pub entry: TimelineEntry<'a>,
    /// The sign of an entry that unfolds, or belongs to one; empty for others.
    pub sign: &'static str,
    /// What follows its description.
    pub summary: String,
}

/// Builds the table of the history, one line each: time, outcome, group, description, operator, reason. The column of the
/// groups is as wide as the longest name needs; without one it is left out.
pub(crate) fn table(model: &Model, room: usize, longest_group: Option<usize>) -> TableColumns<'_, TimelineRow<'_>> {
    let when = Column::left("WHEN", 17, move |pen, TimelineRow { entry, .. }: &TimelineRow<'_>, _| {
        let when = entry.at().map(|at| format!("{} {}", &at.date(model.offset)[5..], &at.clock(model.offset)[..5]));
        let age = entry.at().map(|at| ago(model, at)).unwrap_or_default();
        pen.column(StyleRole::Text, &when.unwrap_or_default(), 12).column(StyleRole::Dim, &age, 5);
    });
    let outcome = Column::left("OUTCOME", 14, |pen, TimelineRow { entry, .. }: &TimelineRow<'_>, _| {
        let (sign, role) = symbols::timeline(entry, ascii(model));
        pen.put(role, sign).gap(1).column(role, entry.outcome(), 11);
    });
    let group = Column::left(
        "GROUP",
        (longest_group.unwrap_or(0) + 2).clamp(7, group_cells(room)),
        |pen, TimelineRow { entry, .. }: &TimelineRow<'_>, cells| {
            pen.column(StyleRole::Text, &middle(&entry.group_name(), cells - 1), cells);
        },
    );
    let what = Column::rest("WHAT", move |pen, TimelineRow { entry, sign, summary }: &TimelineRow<'_>| {
        let by = entry.by();
        let why = entry.change().map(|change| clean(&change.slot.labels.why)).unwrap_or_default();
        let who = match entry {
            TimelineEntry::Change(_) => operator_name(&by),
            TimelineEntry::Event(_) | TimelineEntry::Gap(_) => by,
        };
        let text = if longest_group.is_some() {
            entry.describe_beside_group(model.offset)
        } else {
            entry.describe_at(model.offset)
        };
        if !sign.is_empty() {
            pen.put(StyleRole::Accent, sign).gap(1);
        }
        if let Some(change) = entry.change() {
            pen.put(StyleRole::Dim, &format!("#{} ", change.slot.seq));
        }
        let text = (text + summary).replace('→', symbols::arrow(ascii(model)));
        // What happened is worth more than a guess at the client.
        let is_named = entry.change().is_some() || width(&text) + width(&who) + 2 <= pen.room();
        let who = if is_named { who } else { String::new() };
        let most = pen.room().saturating_sub(width(&who) + 2);
        pen.put(StyleRole::Text, &end(&text, most)).gap(2).put(StyleRole::Dim, &who);
        if !why.is_empty() {
            pen.gap(2).put(StyleRole::Dim, &format!("“{why}”"));
        }
    });
    let group = longest_group.map(|_| group);
    TableColumns::new(room, [when.after(1), outcome].into_iter().chain(group).chain([what]).collect())
}

fn group_cells(room: usize) -> usize {
    (room / 4).max(14)
}

/// Says why there is no entry of this range, without a filter.
pub(crate) fn why_empty(world: &World, span: &HistoryScope) -> (StyleRole, &'static str) {
    match (world.knows_journal(), span) {
        (false, _) if world.journal_fault().is_some() => {
            (StyleRole::Failing, "the changes are not known: the journal cannot be read")
        }
        (false, _) => (StyleRole::Dim, "reading the journal …"),
        (true, HistoryScope::Everything) => (StyleRole::Dim, "nothing was recorded yet"),
        (true, _) => (StyleRole::Dim, "no changes yet"),
    }
}

/// Adds entries to a pane of details.
pub(crate) fn add_entries(page: &mut DetailLines<'_>, model: &Model, entries: &[TimelineEntry<'_>]) {
    for entry in entries {
        let (sign, role) = symbols::timeline(entry, ascii(model));
        let age = entry.at().map(|at| ago(model, at)).unwrap_or_default();
        let mut pen = page.pen();
        pen.put(role, sign).gap(1).put(role, &end(entry.outcome(), page.room.saturating_sub(width(&age) + 4)));
        let by = if entry.change().is_some() { operator_name(&entry.by()) } else { entry.by() };
        if !by.is_empty() {
            let by = end(&format!(" · {by}"), pen.room().saturating_sub(width(&age) + 1));
            pen.put(StyleRole::Dim, &by);
        }
        pen.until(page.room.saturating_sub(width(&age))).put(StyleRole::Dim, &age);
        page.push(pen);
        let text = entry.describe().replace('→', symbols::arrow(ascii(model)));
        page.text(2, &[(StyleRole::Text, text)], 2);
    }
}
