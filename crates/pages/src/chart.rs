//! A stack's activity chart: the grid, its legend, and the events.

use pinnace_core::report::chart::Chart;

use crate::layout::cells;
use crate::wrap::{end, width};
use crate::{Doc, Text, Tone};

/// The maximum number of events that a command prints. Its JSON has all events.
const EVENTS: usize = 10;
/// The number of events that a command prints even if its output is then taller than the screen.
const LEAST_EVENTS: usize = 4;
/// The maximum number of lines that a small pane reserves for events. Events also use the lines that the grid leaves.
const PANE_EVENTS: usize = 3;

/// The room for a chart.
#[derive(Clone, Copy)]
pub struct Room {
    pub indent: usize,
    pub width: usize,
    pub lines: usize,
}

/// Returns the one-line status of a stack. It is called healthy only after its logs have been read.
pub fn headline(chart: &Chart, offset: i32) -> Text {
    match chart.headline(offset) {
        (Tone::Good, _) if !chart.is_read => Tone::Quiet.of("logs not checked yet"),
        (tone, text) => tone.of(text),
    }
}

/// Builds a chart whose grid has at most `room.lines` lines, followed by at most `events` events in full.
pub fn build(chart: &Chart, offset: i32, room: Room, events: usize) -> Doc {
    let (mut doc, indent, inner) = (Doc::default(), Text::blank(room.indent), room.width.saturating_sub(room.indent));
    for line in chart.grid(inner, room.lines, offset) {
        doc.line(indent.clone() + Text::from_iter(line));
    }
    if !chart.services.is_empty() {
        doc.paragraph(indent.clone(), Tone::Quiet.of(chart.legend(inner)));
    }
    doc.gap();
    for event in chart.event_lines(events, offset) {
        let (lead, place) = (indent.clone() + Text::from_iter(event.lead), Tone::Quiet.of(event.place));
        // `place` names both ends of a call. If it does not fit, move it to the next line as a whole.
        if place.is_empty() {
            doc.paragraph(lead, event.text);
        } else if cells(&lead) + width(&event.text) + 2 + cells(&place) <= room.width {
            doc.paragraph(lead, Text::from(event.text) + "  " + place);
        } else {
            doc.paragraph(lead.clone(), event.text);
            doc.paragraph(Text::blank(cells(&lead)), place);
        }
    }
    if let more @ 1.. = chart.events.len().saturating_sub(events) {
        doc.paragraph(indent, Tone::Quiet.prose(format!("and {more} more; `--json` lists all")));
    }
    doc
}

/// Builds a chart that takes about `room.lines` lines on a terminal of `columns`. It first leaves out the rows of
/// uneventful services, and then the less important events.
pub(crate) fn fitted(chart: &Chart, offset: i32, room: Room, columns: Option<usize>) -> Doc {
    let chart = &chart.without_quiet_rows();
    let (least, all) = (chart.least_grid_lines(), chart.grid(room.width, usize::MAX, offset).len());
    let fewer_rows = (least.min(all)..=all).rev().map(|lines| (lines, EVENTS));
    let fewer_events = (LEAST_EVENTS..EVENTS).rev().map(|events| (least, events));
    let mut doc = Doc::default();
    for (lines, events) in fewer_rows.chain(fewer_events) {
        doc = build(chart, offset, Room { lines, ..room }, events);
        if doc.lines(columns).len() <= room.lines {
            break;
        }
    }
    doc
}

/// Builds a chart of at most `room.lines` lines, with one line for each event. The events leave room for at least
/// `least_rows` services.
pub fn brief(chart: &Chart, offset: i32, room: Room, least_rows: usize) -> Doc {
    let (mut doc, lines) = (Doc::default(), room.lines);
    // The grid also needs an axis, and a line for the services that are not shown.
    let for_events = chart.events.len().min(PANE_EVENTS).min(lines / 3).min(lines.saturating_sub(least_rows + 2));
    for line in chart.grid(room.width, lines - for_events, offset) {
        doc.line(Text::from_iter(line));
    }
    if lines > doc.blocks.len() + chart.events.len() + 1 {
        doc.line(Tone::Quiet.of(chart.legend(room.width)));
    }
    for event in chart.event_lines(lines.saturating_sub(doc.blocks.len()), offset) {
        let lead = Text::from_iter(event.lead);
        let left = room.width.saturating_sub(cells(&lead));
        // The message matters more than where it occurred.
        let has_place = (1..=left / 2).contains(&width(&event.place));
        let place = if has_place { format!("  {}", event.place) } else { String::new() };
        doc.line(lead + end(&event.text, left.saturating_sub(width(&place))) + Tone::Quiet.of(place));
    }
    doc
}
