//! Prints a refresh: the planned updates, the skipped services, and the result of each update.

use std::collections::BTreeSet;

use pinnace_core::change::Progress;
use pinnace_core::finding::{Code, Severity};
use pinnace_core::history::RolledBack;
use pinnace_core::plan::{Detail, Plan, Rank, Step};
use pinnace_core::planner::PlanDraft;
use pinnace_core::queue::{EntryOutcome, Fate, Queue, QueueEntry};
use pinnace_core::reference::ImageRef;
use pinnace_core::refresh::{self, Remark, RemarkKind};
use pinnace_core::report::outcome::{Verdict, effect_lines};
use pinnace_core::swarm::Naming;
use pinnace_core::text::command::Command;
use pinnace_core::text::grouped_as_met;
use pinnace_core::text::name_list::{counted, join_names};
use pinnace_core::time::{Time, age};
use pinnace_pages::plan::add_note;
use pinnace_pages::{Doc, Fit, Table, Text, Tone};

use super::{RefreshOptions, RefreshPlan};
use crate::cli::change::planning;
use crate::cli::change::result::ChangeResult;
use crate::cli::connect::session::Session;
use crate::out::Stream;

/// The maximum number of service names in one list on a terminal.
const NAMED: usize = 4;

pub(super) fn print_plan(session: &Session, asked: &RefreshOptions, plan: &RefreshPlan) {
    let settle = planning::settle(session, asked.how.settle);
    let plans: Vec<&Plan> = plan.updates.iter().map(|(_, plan)| plan).collect();
    let what = if plans.is_empty() {
        format!("nothing to update at level {} in {}", asked.level.label(), counted(plan.services, "service"))
    } else {
        refresh::describe(&plans)
    };
    let subject = if asked.targets.is_empty() { String::new() } else { format!(" {}", asked.targets.join(", ")) };
    let time = Plan::describe_total(&plans, settle).map_or_default(|time| format!(" · {time}"));
    let mut document = Doc::default();
    document.paragraph("", Tone::Strong.of(format!("Refresh{subject}: {what}")) + Tone::Quiet.of(time));
    document.gap();
    if session.is_verbose {
        session.out.print(&std::mem::take(&mut document));
        for plan in &plans {
            session.out.gap();
            planning::print(session, Stream::Output, plan, Some(settle.as_secs()));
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
            "{} a larger update available; see {}",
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

fn update(step: &Step) -> Option<String> {
    let backup = if step.backup().is_some() { ", after its backup command" } else { "" };
    Some(refresh::describe_update(step)? + backup)
}

/// Returns each distinct image update in a plan, as a description and the names of the affected services.
fn updates_of(plan: &Plan, describe: fn(&Step) -> Option<String>) -> Vec<(String, Vec<String>)> {
    grouped_as_met(plan.image_updates().filter_map(|placed| Some((describe(placed.step)?, placed.step.name.clone()))))
}

/// Prints the rollback plans of `refresh --undo`. `began` is the start of the refresh to undo, or `None` if the journal
/// has no such refresh.
pub(super) fn print_undo(
    session: &Session,
    asked: &RefreshOptions,
    began: Option<Time>,
    drafts: &[PlanDraft],
    remarks: &[Remark],
) {
    let ago = began.map(|began| age(session.cluster.docker.clock().now().since(began)));
    let services: usize = drafts.iter().map(|draft| draft.plan.image_updates().count()).sum();
    let mut document = Doc::default();
    document.title(&match ago {
        None => "Nothing to undo: the journal has no refresh that updated these services".to_owned(),
        Some(ago) if drafts.is_empty() => {
            format!("Nothing to undo: no service still has its update from the refresh {ago} ago")
        }
        Some(ago) => format!("Undo the last refresh, {ago} ago: {}", counted(services, "service")),
    });
    session.out.print(&document);
    for draft in drafts {
        session.out.gap();
        planning::print(session, Stream::Output, &draft.plan, asked.how.settle);
    }
    print_remarks(session, remarks);
}

pub(super) fn print_remarks(session: &Session, remarks: &[Remark]) {
    let mut document = Doc::default();
    add_remarks(session, remarks, &mut document);
    session.out.print(&document);
}

fn updates(session: &Session, plans: &[&Plan]) -> Table {
    let mut table = Table::new(2, &[("", Fit::Name), ("", Fit::Wrap)]);
    for plan in plans {
        for (change, services) in updates_of(plan, update) {
            table.row([Tone::Warning.of("~ ") + Tone::Strong.of(names(session, &services)), Text::from(change)]);
        }
    }
    table
}

/// Adds notes to `document`: the risks of all plans, without duplicates, and the order in which database members are
/// updated. The plans' other notes are only shown with `--verbose`.
fn add_notes(session: &Session, plans: &[&Plan], document: &mut Doc) {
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
    if let Some(finding) = plans.iter().find_map(|plan| plan.starts_releases()) {
        add_note(document, false, &finding.message);
    }
}

fn add_remarks(session: &Session, remarks: &[Remark], document: &mut Doc) {
    let mut table = Table::new(2, &[("", Fit::Whole), ("", Fit::Wrap)]);
    for Remark { kind, services, text, hint, .. } in remarks {
        let tone = match kind {
            RemarkKind::Down | RemarkKind::Failed => Tone::Bad,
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

/// Formats the result of one update of a refresh as a line, with `details` below.
pub(super) fn describe_result(entry: &QueueEntry, details: Doc) -> Doc {
    let mut lead = Doc::default();
    let sign = match entry.fate {
        Fate::Ended(Verdict::Done, _) => Tone::Good.of("  ✓ "),
        Fate::Ended(..) => Tone::Bad.of("  ✖ "),
        _ => Tone::Warning.of("  ! "),
    };
    let (name, trouble) = (Tone::Strong.of(entry.name()), entry.describe());
    let mut document = Doc::default();
    if trouble.is_empty() {
        for (mut text, services) in updates_of(&entry.plan, update) {
            if entry.plan.refresh && entry.outcome() == EntryOutcome::Undone {
                text += ", rolled back";
            }
            document.paragraph(
                sign.clone(),
                Tone::Strong.of(join_names(&services, usize::MAX)) + "  " + Tone::Plain.prose(text),
            );
        }
    } else {
        document.paragraph(sign, name + Tone::Plain.prose(format!(": {trouble}")));
        let updates = updates_of(&entry.plan, refresh::describe_update).into_iter().map(|(text, _)| text);
        lead.fact("update", updates);
    }
    lead.append(details);
    document.indented(6, lead);
    document
}

/// Formats the result of a successful update, with the effects that were observed on the services.
pub(super) fn success(entry: &QueueEntry, progress: &Progress) -> Doc {
    describe_result(entry, observed_effects(progress))
}

/// Returns a line for each effect that the update had on a service, such as new errors. Request counts are omitted,
/// because they are not worth reporting after an unattended `pinnace refresh`.
fn observed_effects(progress: &Progress) -> Doc {
    let mut effects = progress.effects.clone();
    for effect in effects.values_mut() {
        effect.requests = None;
    }
    let mut doc = Doc::default();
    doc.fact("seen", effect_lines(&effects, str::to_owned).into_iter().map(|(_, text)| text));
    doc
}

/// Formats the result of an update that had problems, with the diagnosis and what happens next.
pub(super) async fn ending(session: &Session, entry: &QueueEntry, result: &ChangeResult<'_>) -> Doc {
    let diagnosis = result.diagnoses.first().map(|(_, found)| found);
    let mut lines = diagnosis.map_or_default(pinnace_pages::service::diagnosis);
    lines.append(observed_effects(&result.progress));
    if result.outcome.verdict == Verdict::Failed && entry.plan.refresh {
        lines.fact(
            "next",
            is_barred(session, &entry.plan).await.map(|is_barred| {
                if is_barred {
                    "future refreshes will skip this build"
                } else {
                    "the next refresh will try this build again"
                }
            }),
        );
    } else {
        lines.fact(
            "next",
            result.outcome.next.iter().chain(&result.outcome.left_to_do).map(|next| Tone::Plain.prose(&**next)),
        );
    }
    describe_result(entry, lines)
}

/// True if one of the plan's new images counts as rolled back, so that `pinnace refresh` will skip that image in
/// future. `None` if the swarm cannot be read.
async fn is_barred(session: &Session, plan: &Plan) -> Option<bool> {
    let mut world = session.world().await.ok()?;
    let services = plan.image_updates().filter_map(|placed| world.services.get(&placed.image.service));
    let mut wants = RolledBack::queries(&world, &plan.group);
    wants.extend(services.filter_map(|service| RolledBack::task_query(&world, service)));
    session.cluster.read(&mut world, wants).await.ok()?;
    Some(plan.image_updates().any(|placed| {
        let found = world.services.get(&placed.image.service).zip(ImageRef::parse(&placed.image.to.image).ok());
        found.is_some_and(|(service, to)| {
            RolledBack::of(&world, &plan.group, service).find(&to, to.digest.as_ref()).is_some()
        })
    }))
}

/// Formats the totals of a refresh: the updates in the queue, and the number of services with each of the given kinds
/// of remark.
fn sums(queue: &Queue, remarks: &[Remark], kinds: &[(RemarkKind, &str)]) -> String {
    let mut parts = Vec::from_iter(Some(queue.summary()).filter(|summary| !summary.is_empty()));
    for (kind, word) in kinds {
        let services: BTreeSet<_> =
            remarks.iter().filter(|remark| remark.kind == *kind).flat_map(|remark| &remark.services).collect();
        parts.extend((!services.is_empty()).then(|| format!("{} {word}", counted(services.len(), "service"))));
    }
    parts.join("; ")
}

const TROUBLES: [(RemarkKind, &str); 3] =
    [(RemarkKind::Down, "failing"), (RemarkKind::LeftOut, "left out"), (RemarkKind::Failed, "not checked")];

pub(super) fn print_sum(session: &Session, queue: &Queue, remarks: &[Remark]) {
    let mut document = Doc::default();
    document.title(&sums(queue, remarks, &TROUBLES));
    session.out.gap();
    session.out.print(&document);
}

/// Prints the first line of the `--quiet` report, which also works as the subject of an email.
pub(super) fn print_headline(session: &Session, queue: &Queue, news: &[Remark]) {
    let others =
        [(RemarkKind::Held, "held"), (RemarkKind::Waits, "waiting"), (RemarkKind::Base, "on an old base image")];
    let mut document = Doc::default();
    document.title(&format!("Refresh {}: {}", session.name, sums(queue, news, &[TROUBLES, others].concat())));
    session.out.print(&document);
    session.out.gap();
}
