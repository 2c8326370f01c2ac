//! Lays out a refresh: its updates, what it leaves out, and what became of each update.

use std::collections::BTreeSet;

use pinnace_core::change::Progress;
use pinnace_core::diagnosis::Diagnosis;
use pinnace_core::finding::{Code, Severity};
use pinnace_core::history::RolledBack;
use pinnace_core::image::registry::Facts;
use pinnace_core::plan::{Detail, Plan, Rank};
use pinnace_core::queue::{Entry, Fate, Queue};
use pinnace_core::reference::{ImageRef, short, without_digest};
use pinnace_core::refresh::{self, Remark, RemarkKind};
use pinnace_core::report::outcome::{Verdict, effect_lines};
use pinnace_core::swarm::Naming;
use pinnace_core::text::command::Command;
use pinnace_core::text::grouped_as_met;
use pinnace_core::text::name_list::{counted, join_names};

use super::{Asked, RefreshPlan};
use crate::cli::change::plan_text::{self, add_note};
use crate::cli::change::planning;
use crate::cli::change::result::ChangeResult;
use crate::cli::connect::session::Session;
use crate::out::{Document, Fit, Stream, Table, Text, Tone};

/// The most services that a terminal gets in one place.
const NAMED: usize = 4;

pub(super) fn print_plan(session: &Session, asked: &Asked, plan: &RefreshPlan) {
    let settle = planning::settle(session, asked.how.settle);
    let plans: Vec<&Plan> = plan.updates.iter().map(|(_, plan)| plan).collect();
    let what = if plans.is_empty() {
        format!("nothing to update at level {} in {}", asked.level.label(), counted(plan.services, "service"))
    } else {
        refresh::describe(&plans)
    };
    let subject = if asked.targets.is_empty() { String::new() } else { format!(" {}", asked.targets.join(", ")) };
    let time = Plan::describe_total(&plans, settle).map(|time| format!(" · {time}")).unwrap_or_default();
    let mut document = Document::default();
    document.paragraph("", Tone::Strong.of(format!("Refresh{subject}: {what}")) + Tone::Quiet.of(time));
    document.gap();
    if session.is_verbose {
        session.out.print(&std::mem::take(&mut document));
        for plan in &plans {
            session.out.gap();
            plan_text::print(session, Stream::Output, plan, settle);
        }
    } else {
        document.table(updates(session, &plans));
        document.gap();
        add_notes(session, &plans, &mut document);
    }

    document.gap();
    add_remarks(session, &plan.remarks, &mut document);
    if plan.larger > 0 {
        let text = format!(
            "{} a larger update, which {} lists",
            if plan.larger == 1 { "1 service has".to_owned() } else { format!("{} services have", plan.larger) },
            Command::Outdated
        );
        add_note(&mut document, false, &text);
    }
    session.out.print(&document);
}

fn names(session: &Session, names: &[String]) -> String {
    join_names(names, if session.out.naming() == Naming::Short { NAMED } else { usize::MAX })
}

fn updates(session: &Session, plans: &[&Plan]) -> Table {
    let mut table = Table::new(2, &[("", Fit::Name), ("", Fit::Wrap)]);
    for plan in plans {
        let changes = plan.image_updates().filter_map(|placed| {
            let (from, to) = (&placed.image.from.image, &placed.image.to.image);
            let difference = placed.step.difference()?;
            let is_rebuilt = without_digest(from) == without_digest(to) || placed.image.rebuilt.is_some();
            let name = placed.image.rebuilt.as_ref().map_or(without_digest(to), |rebuilt| &rebuilt.name);
            let change = if is_rebuilt {
                ("new build of ".to_owned(), short(name))
            } else {
                (difference.from + " → ", difference.to)
            };
            Some((change, placed.step.name.clone()))
        });
        for ((lead, to), services) in grouped_as_met(changes) {
            table.row([
                Tone::Warning.of("~ ") + Tone::Strong.of(names(session, &services)),
                Text::from(lead) + Tone::Strong.of(to),
            ]);
        }
    }
    table
}

/// Adds the risks of all plans, each once, and the order of databases. `--verbose` has the rest.
fn add_notes(session: &Session, plans: &[&Plan], document: &mut Document) {
    let mut notes = Vec::new();
    for plan in plans {
        for (_, step) in plan.active() {
            let risks = step.notes.iter().filter(|note| note.rank == Rank::Risk);
            notes.extend(risks.map(|note| ((true, note.text.clone()), step.name.clone())));
        }
        for finding in plan.decisive_findings() {
            let is_risk = finding.severity != Severity::Info || finding.is_risk();
            let hint = if is_risk && !finding.hint.is_empty() { format!("; {}", finding.hint) } else { String::new() };
            if is_risk || finding.is(Code::WillBeOverwritten) {
                let subject = if is_risk {
                    plan.subject_of(finding, Detail::Brief, Naming::Full)
                } else {
                    plan.group.name.clone()
                };
                notes.push(((is_risk, format!("{}{hint}", finding.message)), subject));
            }
        }
        let order = plan.describe_order(Detail::Brief, Naming::Full);
        notes.extend(order.into_iter().map(|text| ((false, text), plan.group.name.clone())));
    }
    let mut notes = grouped_as_met(notes);
    notes.sort_by_key(|((is_risk, _), _)| !is_risk);
    for ((is_risk, text), mut subjects) in notes {
        subjects.dedup();
        add_note(document, is_risk, &format!("{}: {text}", names(session, &subjects)));
    }
}

fn add_remarks(session: &Session, remarks: &[Remark], document: &mut Document) {
    let mut table = Table::new(2, &[("", Fit::Whole), ("", Fit::Wrap)]);
    for Remark { kind, services, text, hint } in remarks {
        let tone = match kind {
            RemarkKind::Failed => Tone::Bad,
            RemarkKind::LeftOut => Tone::Warning,
            _ => Tone::Quiet,
        };
        let hint =
            if hint.is_empty() { String::new() } else { format!("; {}", session.out.invocation.place_flags(hint)) };
        table.row([
            tone.of(kind.label()),
            Tone::Strong.of(names(session, services) + ": ") + Tone::Plain.prose(text) + Tone::Quiet.prose(hint),
        ]);
    }
    document.table(table);
}

/// Says in a line what became of an update.
pub(super) fn fate(entry: &Entry) -> Document {
    let sign = match entry.fate {
        Fate::Ended(Verdict::Done, _) => Tone::Good.of("  ✓ "),
        Fate::Ended(..) => Tone::Bad.of("  ✖ "),
        _ => Tone::Warning.of("  ! "),
    };
    let text = Some(entry.describe()).filter(|text| !text.is_empty()).map(|text| format!(": {text}"));
    let mut document = Document::default();
    document.paragraph(sign, Tone::Strong.of(entry.name()) + Tone::Plain.prose(text.unwrap_or_default()));
    document
}

/// Adds to that line what the watch has seen of an update that went well.
pub(super) fn success(entry: &Entry, progress: &Progress) -> Document {
    let mut document = fate(entry);
    document.labelled(6, &seen(progress));
    document
}

/// Requests that were answered are no news in the morning.
fn seen(progress: &Progress) -> Vec<(&'static str, String)> {
    let mut effects = progress.effects.clone();
    for effect in effects.values_mut() {
        effect.requests = None;
    }
    effect_lines(&effects, str::to_owned).into_iter().map(|(_, text)| ("seen", text)).collect()
}

/// Adds the cause of a failure to that line, and what follows from it.
pub(super) async fn ending(session: &Session, entry: &Entry, result: &ChangeResult<'_>) -> Document {
    let mut document = fate(entry);
    let diagnosis = entry.plan.steps.iter().find_map(|step| result.diagnosis(&step.name));
    let mut lines = diagnosis.map(Diagnosis::lines).unwrap_or_default();
    lines.extend(seen(&result.progress));
    if result.outcome.verdict == Verdict::Failed {
        lines.extend(is_barred(session, &entry.plan).await.map(|is_barred| {
            (
                "next",
                if is_barred { "no refresh takes this build again" } else { "the next refresh tries it again" }
                    .to_owned(),
            )
        }));
    } else {
        lines.extend(
            result
                .outcome
                .next
                .iter()
                .chain(&result.outcome.left_to_do)
                .map(|next| ("next", session.out.invocation.sentence(next))),
        );
    }
    document.labelled(6, &lines);
    document
}

/// Returns whether the swarm now counts an image of a plan as one that went back; `None` if it cannot be read.
async fn is_barred(session: &Session, plan: &Plan) -> Option<bool> {
    let mut world = session.world().await.ok()?;
    let services = plan.image_updates().filter_map(|placed| world.services.get(&placed.image.service));
    let mut wants = RolledBack::queries(&world, &plan.group);
    wants.extend(services.filter_map(|service| RolledBack::task_query(&world, service)));
    session.cluster.learn(&wants, &mut world, &mut Facts::default()).await.ok()?;
    Some(plan.image_updates().any(|placed| {
        let found = world.services.get(&placed.image.service).zip(ImageRef::parse(&placed.image.to.image).ok());
        found.is_some_and(|(service, to)| {
            RolledBack::of(&world, &plan.group, service).find(&to, to.digest.as_ref()).is_some()
        })
    }))
}

pub(super) fn print_sum(session: &Session, queue: &Queue, remarks: &[Remark]) {
    let mut parts = vec![queue.summary()];
    for (kind, word) in [(RemarkKind::LeftOut, "left out"), (RemarkKind::Failed, "not checked")] {
        let services: BTreeSet<_> =
            remarks.iter().filter(|remark| remark.kind == kind).flat_map(|remark| &remark.services).collect();
        parts.extend((!services.is_empty()).then(|| format!("{} {word}", counted(services.len(), "service"))));
    }
    let mut document = Document::default();
    document.title(&parts.join("; "));
    session.out.gap();
    session.out.print(&document);
}
