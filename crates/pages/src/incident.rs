//! The paragraphs about the problems of several services, below a list or a chart of them. Services whose problems have
//! one cause share a paragraph and a hint.

use std::collections::BTreeMap;

use pinnace_core::diagnosis::circumstances::Circumstances;
use pinnace_core::diagnosis::{Diagnosis, DiagnosisSuspect, ServiceReport, SuspectKind};
use pinnace_core::history::changed_since_good;
use pinnace_core::report::incidents::{Incident, incidents};
use pinnace_core::report::summary::Status;
use pinnace_core::swarm::{Service, member_of};
use pinnace_core::text::name_list::join_names;

use crate::{Doc, Input, Text, Tone, Weight, service, signs};

/// The maximum number of log lines in a paragraph below a chart.
const EXCERPT: usize = 3;

/// What stands above the paragraphs. They do not repeat it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Below {
    List,
    Chart,
}

pub(crate) fn add_all(doc: &mut Doc, input: &Input<'_>, reports: &[ServiceReport<'_>], below: Below) {
    let incidents = incidents(input.world, reports);
    let led: BTreeMap<_, _> = incidents.iter().map(|incident| (&incident.head.service.id, incident)).collect();
    for report in reports {
        let incident = led.get(&report.service.id).copied();
        if incident.is_some() || (!report.is_wrong() && has_news(input, report, below)) {
            add(doc, input, report, incident, below);
        }
    }
}

/// True if a service without a current problem still deserves a paragraph. A chart already shows past failures.
fn has_news(input: &Input<'_>, report: &ServiceReport<'_>, below: Below) -> bool {
    if below == Below::List {
        return service::symptom(input.world, report).is_some();
    }
    let mut suspects = report.diagnosis.iter().flat_map(|found| &found.suspects);
    suspects.any(|suspect| suspect.kind != SuspectKind::Unknown)
        || report.next.is_some()
        || !service::health_check_lines(input, report.service).is_empty()
}

fn add(
    doc: &mut Doc,
    input: &Input<'_>,
    report: &ServiceReport<'_>,
    incident: Option<&Incident<'_, '_>>,
    below: Below,
) {
    let (world, service) = (input.world, report.service);
    let (found, status) = (report.diagnosis.clone().unwrap_or_default(), Status::of(world, service));
    let is_down = world.state(&service.id).is_trouble();
    let mut concerns = report.concerns.iter().map(|concern| &concern.text);
    let symptom = service::symptom(world, report).filter(|_| report.fails() || report.concerns.is_empty());
    let problem = symptom.map(|text| format!(": {text}")).or_else(|| Some(format!(" {}", concerns.next()?)));
    let tone = if incident.is_some() { signs::tone(status.condition) } else { Tone::Strong };
    doc.gap();
    doc.line(tone.of(&service.name) + problem.unwrap_or_else(|| format!(": {}", status.word)));

    // A chart's events already quote the main line of an error.
    if below == Below::List || (is_down && (!found.quotes_error || found.excerpt.len() > 1)) {
        service::add_excerpt(doc, &shortened(&found, if below == Below::List { 1 } else { EXCERPT }));
    }
    service::add_health_check(doc, input, service);
    doc.fact("also", concerns);
    if below == Below::Chart {
        doc.fact("facts", Circumstances::of(world, input.facts, service, &report.attribution).facts_beside_chart());
    } else if incident.is_some() && !is_down {
        // If the service looks healthy, only its recent events can show why it is blamed.
        let around = Circumstances::of(world, input.facts, service, &report.attribution);
        doc.fact("facts", &around.hosts);
        doc.fact("recently", around.events.iter().rev().take(2).rev().map(|event| event.describe(input.now)));
    } else {
        doc.fact("changed", changed(input, service, &found));
    }
    service::add_causes(doc, report);
    doc.fact("possible", found.further_causes(false).filter(|_| below == Below::Chart && is_down));

    let Some(incident) = incident else { return doc.next(report.next.clone().filter(|_| below == Below::Chart)) };
    if report.describe_cause().is_none() {
        doc.weighted(Weight::Cause, "cause", incident.affected.iter().find_map(|client| client.describe_cause()));
    }
    for (label, others) in [("same deploy", &incident.alike), ("affects", &incident.affected)] {
        let names: Vec<String> = others.iter().map(|other| member_of(other.service)).collect();
        match below {
            Below::Chart => doc.fact(label, (!names.is_empty()).then(|| join_names(&names, usize::MAX))),
            Below::List => doc.fact(label, others.iter().map(|other| describe_other(other))),
        }
    }
    doc.next(incident.next.clone());
}

/// Cuts the log excerpt of a diagnosis down to its main line and the lines just before it.
fn shortened(found: &Diagnosis, lines: usize) -> Diagnosis {
    let end = found.excerpt.len().min(if found.quotes_error { (found.main_line + 1).max(lines) } else { usize::MAX });
    let start = end.saturating_sub(lines);
    let main_line = found.main_line.saturating_sub(start);
    Diagnosis { excerpt: found.excerpt[start..end].to_vec(), main_line, ..found.clone() }
}

/// Describes the settings that changed since the service last worked, unless something else is blamed.
fn changed(input: &Input<'_>, service: &Service, found: &Diagnosis) -> Option<String> {
    let blames_other = |first: &DiagnosisSuspect| matches!(first.kind, SuspectKind::Service | SuspectKind::Node);
    let changed = changed_since_good(input.world, service).filter(|changed| changed.has_parts)?;
    let when = changed.at.map_or_default(|at| format!(", {}", input.ago(at)));
    (!found.suspects.first().is_some_and(blames_other)).then(|| changed.words + &when)
}

fn describe_other(report: &ServiceReport<'_>) -> Text {
    let what = match report.diagnosis.as_ref().filter(|_| report.fails()) {
        Some(Diagnosis { symptom, last_words: Some(words), .. }) => format!("{symptom}: {words}"),
        Some(found) => found.symptom.clone(),
        None => report.concerns.first().map_or_default(|concern| concern.text.clone()),
    };
    format!("{}: {what}", report.service.name).into()
}
