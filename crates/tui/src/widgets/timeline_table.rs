//! Renders history entries, which are changes and events, as table rows and pane lines.

use pinnace_core::history::HistoryEntry;
use pinnace_core::journal::operator_name;
use pinnace_core::text::sanitize::clean;
use pinnace_core::time::Time;
use pinnace_core::world::World;

use crate::config::StyleRole;
use crate::model::timeline::HistoryScope;
use crate::model::{Model, ago_in_words};
use crate::widgets::pane::{Pane, TIME};
use crate::widgets::styled_text::{dotted, styled};
use crate::widgets::symbols;
use crate::widgets::table::{Column, Fit, Row};
use crate::wrap::left;

/// Returns the columns of the history table. `oldest` decides whether the time column needs room for a date, and
/// `group` is the minimum width of the group column.
pub(crate) fn columns(model: &Model, oldest: Option<&HistoryEntry<'_>>, group: usize) -> [Column; 5] {
    let time = oldest.and_then(HistoryEntry::at).map_or(1, |at| when(model, at).len());
    [
        Column::new("WHEN", Fit::Whole).at_least(time),
        Column::new("OUTCOME", Fit::Whole).at_least("x rolled-back".len()),
        Column::new("GROUP", Fit::Name).at_least(group),
        Column::new("BY", Fit::Optional).at_least("another tool".len()),
        Column::new("WHAT", Fit::Rest).at_least(32),
    ]
}

/// Builds the row of a history entry. `sign` is a symbol in front of the description, for an entry that can be unfolded
/// or that is part of such an entry. `summary` is appended to the description.
pub(crate) fn row(model: &Model, entry: &HistoryEntry<'_>, has_group: bool, sign: &str, summary: &str) -> Row {
    let (outcome, role) = symbols::timeline(entry);
    let text = if has_group { entry.describe_beside_group(model.offset) } else { entry.describe_at(model.offset) };
    let mut what = Vec::from_iter((!sign.is_empty()).then(|| (StyleRole::Accent, format!("{sign} "))));
    what.extend(entry.change().map(|change| (StyleRole::Dim, format!("#{} ", change.ticket.seq))));
    what.push((StyleRole::Text, text + summary));
    let why = entry.change().map(|change| &change.ticket.labels.why).filter(|why| !why.is_empty());
    what.extend(why.map(|why| (StyleRole::Dim, format!("  “{}”", clean(why)))));

    Row::new([
        styled(StyleRole::Dim, entry.at().map_or_default(|at| when(model, at))),
        styled(role, format!("{outcome} {}", entry.outcome())),
        styled(StyleRole::Text, if has_group { entry.group_name() } else { String::new() }),
        styled(StyleRole::Dim, by(entry)),
        what,
    ])
}

/// Formats a time as `HH:MM`, preceded by the month and day unless the date is today.
fn when(model: &Model, at: Time) -> String {
    let (date, clock) = (at.date(model.offset), at.clock(model.offset));
    if date == model.now.date(model.offset) { clock[..5].to_owned() } else { format!("{} {}", &date[5..], &clock[..5]) }
}

fn by(entry: &HistoryEntry<'_>) -> String {
    if entry.change().is_some() { operator_name(&entry.by()) } else { entry.by() }
}

/// Returns the message for a history that is empty without any filter, such as `no changes yet`.
pub(crate) fn why_empty(world: &World, span: &HistoryScope) -> (StyleRole, &'static str) {
    match (world.knows_journal(), span) {
        (false, _) if world.journal_fault().is_some() => {
            (StyleRole::Failing, "the history is unavailable: the journal cannot be read")
        }
        (false, _) => (StyleRole::Dim, "reading the journal …"),
        (true, _) if !world.knows_events() => (StyleRole::Dim, "reading the events saved on this machine …"),
        (true, HistoryScope::All) => (StyleRole::Dim, "nothing recorded yet"),
        (true, _) => (StyleRole::Dim, "no changes yet"),
    }
}

/// Adds history entries to a pane, one line each.
pub(crate) fn add_entries(pane: &mut Pane<'_>, model: &Model, entries: &[HistoryEntry<'_>]) {
    for entry in entries {
        let (sign, role) = symbols::timeline(entry);
        let age = entry.at().map_or_default(|at| ago_in_words(model, at));
        let lead = [(StyleRole::Dim, left(&age, TIME)), (role, format!("{sign} {}  ", entry.outcome()))];
        pane.line(&[&lead[..], &dotted([(StyleRole::Text, entry.describe()), (StyleRole::Dim, by(entry))])].concat());
    }
}
