//! Lays out the text of `pinnace history`, with one row per change.

use pinnace_core::history::HistoryEntry;
use pinnace_core::reference::apart;
use pinnace_core::swarm::Naming;
use pinnace_core::text::grouped_as_met;
use pinnace_core::text::name_list::join_names;
use pinnace_core::time::{Time, age};
use pinnace_core::wire::v1::{HistoryChange, HistoryOutput, HistoryUnit};

use super::history_change::change;
use crate::cli::connect::session::{Session, offset};
use crate::out::{self, Document, Shrink, Text, TextTable, Tone};

const COLUMNS: [(&str, Shrink); 4] =
    [("WHEN", Shrink::Whole), ("CHANGE", Shrink::Name), ("EVENT", Shrink::Whole), ("WHAT", Shrink::Wrap)];

/// Adds the history tables to `document`. Set `names_groups` if the entries span several groups. If `service` is given,
/// the details about other services are omitted.
pub(super) fn add(
    document: &mut Document,
    session: &Session,
    entries: &[HistoryEntry<'_>],
    view: &HistoryOutput,
    names_groups: bool,
    service: Option<&str>,
) {
    if entries.is_empty() {
        document.say("no changes yet");
    }
    let mut table = TextTable::new(0, &COLUMNS);
    for entry in entries {
        let name = entry.change().map_or_default(|change| change.ticket.name());
        let is_in_full = session.out.naming() == Naming::Full || (names_groups && name.is_empty());
        let what = if is_in_full { entry.describe_in_full() } else { entry.describe() };
        let details = entry.change().map(change);
        // A deploy's summary lists only its services, so add the difference if there is a single step.
        let is_deploy =
            entry.change().and_then(|entry| entry.record.as_ref()).is_some_and(|record| record.plan.deploys_file());
        let what = match details.as_ref().map(|details| &details.units[..]) {
            Some([only]) if is_deploy && only.outcome == entry.outcome() && !session.is_verbose => {
                format!("{what} ({})", difference(only, false))
            }
            _ => what,
        };
        let by = if entry.by().is_empty() { String::new() } else { format!(" · by {}", entry.by()) };
        table.row([
            when(session, entry.at()).into(),
            name.into(),
            result(entry.outcome()),
            Text::from(what) + Tone::Quiet.of(by),
        ]);
        if let Some(details) = &details {
            add_details(&mut table, session, details, service, true);
        }
    }
    document.table(table);

    let mut table = TextTable::new(0, &COLUMNS);
    for change in &view.local_only {
        table.row([
            when(session, change.at).into(),
            Text::from(change.id.as_str()),
            result(&change.outcome),
            Text::from(&change.group),
        ]);
        add_details(&mut table, session, change, service, false);
    }
    if !table.is_empty() {
        document.title("Changes recorded only on this machine");
        document.table(table);
    }

    let mut table = TextTable::new(
        0,
        &[("WHEN", Shrink::Whole), ("SERVICE", Shrink::Name), ("IMAGE", Shrink::Image), ("RECORDED BY", Shrink::Wrap)],
    );
    for seen in &view.external {
        table.row([when(session, seen.at), seen.service.clone(), session.out.image(&seen.image), seen.by.clone()]);
    }
    if session.is_verbose && !table.is_empty() {
        document.title("Images that were recorded as working");
        document.table(table);
    }
}

/// Formats a time as an age on a terminal. Logs are read later, so they get the local date and time, as does
/// `--verbose`.
fn when(session: &Session, at: Option<Time>) -> String {
    let Some(at) = at else { return String::new() };
    if session.out.naming() == Naming::Short && !session.is_verbose {
        return format!("{} ago", age(session.cluster.docker.clock().now().since(at)));
    }
    format!("{} {}", at.date(offset()), &at.clock(offset())[..5])
}

pub(super) fn result(word: &str) -> Text {
    match word {
        "done" => Tone::Good,
        "failed" | "partial" => Tone::Bad,
        "external" => Tone::Quiet,
        _ => Tone::Warning,
    }
    .of(word)
}

/// Adds the details of a change below its row. Set `is_in_row` if the row already describes the change, so that a
/// single step is not repeated.
fn add_details(
    table: &mut TextTable,
    session: &Session,
    change: &HistoryChange,
    service: Option<&str>,
    is_in_row: bool,
) {
    if session.is_verbose {
        table.below(Tone::Quiet.of(format!("id: {}", change.id)));
    }
    if let Some(reason) = &change.reason {
        table.below(Tone::Quiet.of("reason: ") + reason);
    }
    for order in &change.orders {
        table.below(Text::from(format!("{}  {} by {}", when(session, Some(order.at)), order.order, order.by)));
    }
    let naming = session.out.naming();
    let steps = change.units.iter().filter(|step| service.is_none_or(|name| step.service == name)).map(|step| {
        let is_short = naming == Naming::Short && step.service.ends_with(&step.member);
        ((&step.outcome, difference(step, session.is_verbose)), if is_short { &step.member } else { &step.service })
    });
    for ((outcome, difference), names) in grouped_as_met(steps) {
        // The row already shows this step.
        if is_in_row && change.units.len() == 1 && *outcome == change.outcome && !session.is_verbose {
            continue;
        }
        let is_plain = *outcome == change.outcome && outcome != "failed";
        let outcome = if is_plain { Text::default() } else { Text::from(" · ") + result(outcome) };
        table.below(Tone::Quiet.of(format!("{}: {difference}", join_names(&names, usize::MAX))) + outcome);
    }
}

fn difference(step: &HistoryUnit, is_verbose: bool) -> String {
    let (from, to) = (&step.from.image, &step.to.image);
    let (from, to) = if is_verbose { (out::short(from), out::short(to)) } else { apart(from, to) };
    match (&step.value_before, &step.value_after, &step.restored) {
        _ if !step.changes.is_empty() => step.changes.join(" · "),
        (Some(before), Some(after), _) => format!("{before} → {after}"),
        (.., Some(parts)) if step.from == step.to => format!("restores {parts}"),
        (.., Some(parts)) => format!("{from} → {to}, restoring {parts}"),
        _ if let Some(versions) = &step.versions => format!("{from} → {to} ({})", versions.brief()),
        _ if from == to => to,
        _ => format!("{from} → {to}"),
    }
}
