//! Lays out `pinnace why STACK`: the activity chart, its events, and then one paragraph for each incident.

use std::collections::BTreeSet;

use pinnace_core::diagnosis::circumstances::Circumstances;
use pinnace_core::diagnosis::{Diagnosis, NextStep, ServiceReport};
use pinnace_core::report::chart::Chart;
use pinnace_core::report::incidents::Incident;
use pinnace_core::report::inspect::LineTone;
use pinnace_core::report::summary::Status;
use pinnace_core::swarm::member_of;
use pinnace_core::text::name_list::join_names;
use pinnace_core::world::World;
use pinnace_tui::ascii;

use super::diagnoses::{self, INDENT};
use crate::cli::connect::session::{Session, offset};
use crate::out::{Document, Stream, Text, Tone};

/// The width of the chart when stdout is not a terminal.
const PIPE_WIDTH: usize = 100;
/// The maximum number of events in the text output. The JSON output has all events.
const EVENTS: usize = 10;
/// The maximum number of log lines in the paragraph of an incident.
const EXCERPT: usize = 3;
/// The height that the output should not exceed: a screen of 24 rows, less the command and the next prompt.
const SCREEN: usize = 22;
/// The number of events that are shown even if the output is then taller than the screen.
const LEAST_EVENTS: usize = 4;

/// Puts the chart above the `incidents`. To fit both on a screen, it first leaves out the rows of uneventful services,
/// and then the less important events.
pub(super) fn with_chart(session: &Session, chart: &Chart, incidents: Document) -> Document {
    let chart = &chart.without_quiet_rows();
    let columns = session.out.medium(Stream::Output).columns;
    let room = SCREEN.saturating_sub(incidents.height(columns) + 1);
    let all_lines = chart.grid(PIPE_WIDTH, usize::MAX, 0).len();
    let fewer_rows = (chart.least_grid_lines().min(all_lines)..=all_lines).rev().map(|lines| (lines, EVENTS));
    let fewer_events = (LEAST_EVENTS..EVENTS).rev().map(|events| (chart.least_grid_lines(), events));

    let mut document = Document::default();
    for (lines, events) in fewer_rows.chain(fewer_events) {
        document = lay_out(session, chart, lines, events);
        if document.height(columns) <= room {
            break;
        }
    }
    document.gap();
    document.append(incidents);
    document
}

fn lay_out(session: &Session, chart: &Chart, grid_lines: usize, events: usize) -> Document {
    let mut document = Document::default();
    let medium = session.out.medium(Stream::Output);
    let width = medium.columns.unwrap_or(PIPE_WIDTH).saturating_sub(INDENT);
    let is_ascii = medium.is_ascii || session.config.settings.ascii;
    let toned =
        |tone: LineTone, text: &str| Tone::from(tone).of(if is_ascii { ascii::text(text) } else { text.to_owned() });
    let indent = || Text::from(" ".repeat(INDENT));
    let joined =
        |line: &[(LineTone, String)]| line.iter().fold(Text::default(), |all, (tone, text)| all + toned(*tone, text));

    let (tone, headline) = chart.headline(offset());
    document.paragraph("", Tone::Strong.of(&chart.stack) + ": " + toned(tone, &headline));
    document.gap();
    for line in chart.grid(width, grid_lines, offset()) {
        document.paragraph(indent(), joined(&line));
    }
    if !chart.services.is_empty() {
        document.paragraph(indent(), toned(LineTone::Quiet, &chart.legend(width)));
    }
    document.gap();
    for event in chart.event_lines(events, offset()) {
        let lead = indent() + joined(&event.lead);
        let (text, place) = (toned(LineTone::Plain, &event.text), toned(LineTone::Quiet, &event.place));
        // `place` names both ends of a call. If it does not fit, move it to the next line as a whole.
        if place.is_empty() {
            document.paragraph(lead, text);
        } else if medium.columns.is_none_or(|columns| lead.width() + text.width() + 2 + place.width() <= columns) {
            document.paragraph(lead, text + "  " + place);
        } else {
            document.paragraph(lead.clone(), text);
            document.paragraph(" ".repeat(lead.width()), place);
        }
    }
    if chart.events.len() > events {
        document.paragraph(
            indent(),
            Tone::Quiet.prose(format!("and {} more; `--json` lists all", chart.events.len() - events)),
        );
    }
    document
}

/// Cuts the log excerpt of a diagnosis down to its main line and the lines just before it. `why SERVICE` has the rest.
fn shortened(found: &Diagnosis) -> Diagnosis {
    let end = if found.quotes_error {
        found.excerpt.len().min((found.main_line + 1).max(EXCERPT))
    } else {
        found.excerpt.len()
    };
    let start = end.saturating_sub(EXCERPT);
    let main_line = found.main_line.saturating_sub(start);
    Diagnosis { excerpt: found.excerpt[start..end].to_vec(), main_line, ..found.clone() }
}

/// Builds the incident paragraphs below a stack's chart. The paragraphs omit what the chart already shows, and never
/// repeat a hint.
#[derive(Default)]
pub(super) struct Paragraphs {
    hinted: BTreeSet<String>,
}

impl Paragraphs {
    /// Adds the paragraph for one incident. `check` contains the lines about the health check of the service that is
    /// blamed.
    pub fn add(
        &mut self,
        document: &mut Document,
        world: &World,
        incident: &Incident<'_, '_>,
        around: &Circumstances,
        check: &[(&'static str, String)],
    ) {
        let ServiceReport { service, diagnosis, concerns, attribution, .. } = incident.head;
        let is_down = world.state(&service.id).is_trouble();
        let diagnosis = diagnosis.as_ref().filter(|_| is_down);
        let mut lines = Vec::new();
        // The chart's events already quote the main line of the error. Add the log excerpt only if it is longer, or if
        // no error was found.
        let quoted = diagnosis.filter(|found| !found.quotes_error || found.excerpt.len() > 1);
        lines.extend(quoted.map_or_default(|found| shortened(found).log_lines()));
        lines.extend_from_slice(check);
        let unmarked = concerns.iter().filter(|concern| concern.kind.is_from_log() && attribution.error.is_none());
        lines.extend(unmarked.map(|concern| ("log", format!("the service {}", concern.text))));
        lines.extend(around.lines_beside_chart());
        lines.extend(diagnosis.map_or_default(Diagnosis::suspect_lines));
        // If the blamed service looks healthy, only its clients can show why it is blamed.
        if !is_down && attribution.error.is_none() {
            lines.extend(
                incident.affected.iter().find_map(|client| client.describe_cause()).map(|cause| ("cause", cause)),
            );
        }
        for (label, reports) in [("same deploy", &incident.alike), ("affects", &incident.affected)] {
            let names: Vec<String> = reports.iter().map(|report| member_of(report.service)).collect();
            lines.extend((!names.is_empty()).then(|| (label, join_names(&names, usize::MAX))));
        }
        let hint = incident.next.as_ref().filter(|next| self.is_new(next));
        if lines.is_empty() && hint.is_none() && diagnosis.is_none() {
            return;
        }

        document.gap();
        if diagnosis.is_some() {
            diagnoses::add_headline(document, world, service, diagnosis);
        } else {
            let status = Status::of(world, service);
            document.paragraph(
                "",
                Tone::Strong.of(&service.name) + ": " + diagnoses::tone(status.condition).of(status.word),
            );
        }
        document.labelled(INDENT, &lines);
        diagnoses::add_next(document, hint);
    }

    fn is_new(&mut self, next: &NextStep) -> bool {
        self.hinted.insert(if next.command.is_some() { next.line() } else { next.text.clone() })
    }
}
