//! The page of changes and events, newest first.

pub mod candidates;

use pinnace_core::history::HistoryEntry;
use pinnace_core::journal::{ChangeEntry, operator_name};
use pinnace_core::plan::{Detail, ImageStep, SpecImage, Step, StepState};
use pinnace_core::reference::apart;
use pinnace_core::swarm::Naming;
use pinnace_core::text::grouped_as_met;
use pinnace_core::text::name_list::join_names;
use pinnace_core::time::Time;
use pinnace_core::wire::v1::{HistoryChange, HistoryCommand, HistoryOutput, HistoryUnit};

use crate::{Column, Doc, Fit, Input, Table, Text, Tone, signs};

/// Builds the page. If `service` is given, the details about other services are omitted.
pub fn build(input: &Input<'_>, entries: &[HistoryEntry<'_>], all: &HistoryOutput, service: Option<&str>) -> Doc {
    let mut doc = Doc::default();
    if entries.is_empty() {
        doc.say("no changes yet");
    }
    let mut table = Table::of(columns(), []);
    for entry in entries {
        table.row(row(input, entry, ""));
        if let Some(change) = entry.change().map(change) {
            // The row already describes a single step.
            let is_in_row = matches!(&change.units[..], [only] if only.outcome == change.outcome);
            let lines = details(input, &change, service, !is_in_row || input.detail == Detail::Full);
            for line in lines {
                table.below(line);
            }
        }
    }
    doc.table(table);

    let mut table = Table::of(columns(), []);
    for change in &all.local_only {
        table.row([when(input, change.at), change.id.as_str().into(), result(&change.outcome), (&change.group).into()]);
        for line in details(input, change, service, true) {
            table.below(line);
        }
    }
    if !table.is_empty() {
        doc.title("Changes recorded only on this machine");
        doc.table(table);
    }

    let columns = [("WHEN", Fit::Whole), ("SERVICE", Fit::Name), ("IMAGE", Fit::Tag), ("RECORDED BY", Fit::Wrap)];
    let mut table = Table::new(0, &columns);
    for seen in all.external.iter().filter(|_| input.detail == Detail::Full) {
        let image = signs::image(&seen.image, input.naming);
        table.row([when(input, seen.at), (&seen.service).into(), image.into(), (&seen.by).into()]);
    }
    if !table.is_empty() {
        doc.title("Images that were recorded as working");
        doc.table(table);
    }
    doc
}

pub fn columns() -> [Column; 4] {
    [("WHEN", Fit::Whole), ("CHANGE", Fit::Name), ("OUTCOME", Fit::Whole), ("WHAT", Fit::Wrap)]
        .map(|(heading, fit)| Column::new(heading, fit))
}

/// Builds the cells of an entry's row. `summary` is appended to the description.
pub fn row(input: &Input<'_>, entry: &HistoryEntry<'_>, summary: &str) -> Vec<Text> {
    let (is_short, (sign, tone)) = (input.naming == Naming::Short, signs::timeline(entry));
    let name = entry.change().map_or_else(|| entry.group_name(), |change| change.ticket.name());
    let outcome = if is_short { format!("{sign} {}", entry.outcome()) } else { entry.outcome().to_owned() };
    let mut what = if is_short { entry.describe_beside_group(input.offset) } else { entry.describe_in_full() };
    // A deploy's summary lists only its services, so add the difference if there is a single step.
    let deploy = entry.change().filter(|entry| entry.record.as_ref().is_some_and(|record| record.plan.deploys_file()));
    if let Some([only]) = deploy.map(change).as_ref().map(|change| &change.units[..]) {
        what = format!("{what} ({})", difference(only, Detail::Brief));
    }
    let why = entry.change().map(|change| &change.ticket.labels.why).filter(|why| !why.is_empty());
    let by = if is_short && entry.change().is_some() { operator_name(&entry.by()) } else { entry.by() };
    let by = if by.is_empty() { by } else { format!(" · by {by}") };
    let rest = Tone::Quiet.of(why.map_or_default(|why| format!("  “{why}”")) + &by);
    vec![when(input, entry.at()), name.into(), tone.of(outcome), Text::from(what + summary) + rest]
}

/// Formats a time as `HH:MM`. On a screen, only another day has its date. A log is read later, so it always has.
pub fn when(input: &Input<'_>, at: Option<Time>) -> Text {
    let Some(at) = at else { return Text::default() };
    let (date, clock) = (at.date(input.offset), at.clock(input.offset));
    Tone::Quiet.of(match &clock[..5] {
        clock if input.naming == Naming::Full || input.detail == Detail::Full => format!("{date} {clock}"),
        clock if date == input.now.date(input.offset) => clock.to_owned(),
        clock => format!("{} {clock}", &date[5..]),
    })
}

pub fn result(word: &str) -> Text {
    match word {
        "done" => Tone::Good,
        "failed" | "partial" => Tone::Bad,
        "external" => Tone::Quiet,
        _ => Tone::Warning,
    }
    .of(word)
}

/// Lists the lines below a change: the commands that operators gave it, and its steps. Equal steps share a line.
pub fn details(input: &Input<'_>, change: &HistoryChange, service: Option<&str>, has_steps: bool) -> Vec<Text> {
    let mut lines =
        Vec::from_iter((input.detail == Detail::Full).then(|| Tone::Quiet.of(format!("id: {}", change.id))));
    for order in &change.orders {
        lines.push(when(input, Some(order.at)) + format!("  {} by {}", order.order, order.by));
    }
    let steps = change.units.iter().filter(|step| has_steps && service.is_none_or(|name| step.service == name));
    let steps = steps.map(|step| {
        let is_short = input.naming == Naming::Short && step.service.ends_with(&step.member);
        ((&step.outcome, difference(step, input.detail)), if is_short { &step.member } else { &step.service })
    });
    for ((outcome, difference), names) in grouped_as_met(steps) {
        let is_plain = *outcome == change.outcome && outcome != "failed";
        let outcome = if is_plain { Text::default() } else { Text::from(" · ") + result(outcome) };
        lines.push(Tone::Quiet.of(format!("{}: {difference}", join_names(&names, usize::MAX))) + outcome);
    }
    lines
}

fn difference(step: &HistoryUnit, detail: Detail) -> String {
    let (from, to) = (&step.from.image, &step.to.image);
    let (from, to) = if detail == Detail::Full {
        (signs::with_short_digest(from), signs::with_short_digest(to))
    } else {
        apart(from, to)
    };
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

/// Converts a change from the journal to the form that the page and the JSON output show.
pub fn change(entry: &ChangeEntry) -> HistoryChange {
    let labels = &entry.ticket.labels;
    let units = entry.record.iter().flat_map(|record| record.plan.steps.iter().enumerate());
    let units = units.map(|(at, step)| unit(step, entry.step_state(at)));
    HistoryChange {
        id: entry.ticket.change.clone(),
        group: labels.group.clone(),
        seq: entry.ticket.seq,
        at: entry.ticket.created.or(labels.at),
        operator: labels.by.clone(),
        reason: Some(labels.why.clone()).filter(|why| !why.is_empty()),
        kind: entry.record.as_ref().map(|record| record.plan.kind.as_str().to_owned()),
        outcome: entry.journaled_outcome().to_owned(),
        owner: entry.missing_owner().map(str::to_owned),
        units: units.collect(),
        orders: labels.orders().into_iter().map(HistoryCommand::from).collect(),
    }
}

pub fn unit(step: &Step, state: StepState) -> HistoryUnit {
    let (value_before, value_after) = step.plain_values().map(|values| (values.from, values.to)).unzip();
    let of = step.service();
    HistoryUnit {
        service: step.name.clone(),
        member: step.member.clone(),
        action: step.action_str().to_owned(),
        from: of.map_or_else(|| SpecImage::new(""), |of| of.from.clone()),
        to: of.map_or_else(|| SpecImage::new(""), |of| of.to.clone()),
        versions: step.image().and_then(|image| image.versions.as_deref().cloned()),
        value_before,
        value_after,
        restored: step.image().and_then(ImageStep::restored_parts),
        changes: step.change_lines(),
        outcome: state.label().to_owned(),
    }
}
