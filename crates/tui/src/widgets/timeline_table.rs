//! Renders history entries, which are changes and events, as table rows and pane lines.

use pinnace_core::history::HistoryEntry;
use pinnace_core::world::World;
use pinnace_pages::wrap::left;
use pinnace_pages::{Column, Tone, history, signs};

use crate::config::StyleRole;
use crate::model::Model;
use crate::model::clusters::ClusterId;
use crate::model::timeline::HistoryScope;
use crate::widgets::pane::{Pane, TIME};
use crate::widgets::styled_text::{text_width, themed};

/// Returns the columns of the history table, wide enough for every entry. `oldest` decides whether the time column needs
/// room for a date.
pub(crate) fn columns(model: &Model, cluster: ClusterId, oldest: Option<&HistoryEntry<'_>>) -> [Column; 4] {
    let [when, name, outcome, what] = history::columns();
    let time = text_width(&themed(&history::when(&model.input(cluster), oldest.and_then(HistoryEntry::at))));
    let names = model.clusters[cluster].widest.group + "#10".len();
    [when.at_least(time), name.at_least(names), outcome.at_least("x rolled-back".len()), what.at_least(32)]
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
        let (input, (sign, tone)) = (model.input(model.active), signs::timeline(entry));
        let age = Tone::Quiet.of(left(&entry.at().map_or_default(|at| input.ago(at)), TIME));
        let what = history::row(&input, entry, "").pop().unwrap_or_default();
        pane.line(&themed(&(age + tone.of(format!("{sign} {}  ", entry.outcome())) + what)));
    }
}
