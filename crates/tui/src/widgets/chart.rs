//! Renders a stack's activity chart as the lines of a pane.

use pinnace_core::report::chart::{Chart, ChartLine};
use pinnace_core::report::inspect::LineTone;

use crate::config::StyleRole;
use crate::model::Model;
use crate::widgets::pane::Pane;
use crate::widgets::styled_text::{StyledText, styled, text_width};
use crate::wrap::{end, width};

/// The maximum number of lines that a small pane reserves for events. Events can also use any lines that the chart
/// leaves free.
const LEAST_EVENTS: usize = 3;

pub(crate) fn role(tone: LineTone) -> StyleRole {
    match tone {
        LineTone::Plain => StyleRole::Text,
        LineTone::Quiet => StyleRole::Dim,
        LineTone::Good => StyleRole::Ok,
        LineTone::Warn => StyleRole::Warning,
        LineTone::Bad => StyleRole::Error,
    }
}

fn with_roles(line: ChartLine) -> StyledText {
    line.into_iter().map(|(tone, text)| (role(tone), text)).collect()
}

/// Returns the one-line status of a stack. A healthy status is shown only after the stack's logs have been read.
pub(crate) fn headline(model: &Model, chart: &Chart) -> StyledText {
    match chart.headline(model.offset) {
        (LineTone::Good, _) if !chart.is_read => styled(StyleRole::Dim, "logs not checked yet"),
        (tone, text) => styled(role(tone), text),
    }
}

/// Adds a compact activity chart to a pane, in at most `lines` lines. Each event gets one line below the grid, but the
/// events leave room for at least `least_rows` service rows.
pub(crate) fn add_brief(pane: &mut Pane<'_>, model: &Model, chart: &Chart, lines: usize, least_rows: usize) {
    // The grid also needs an axis, and a line for the services that are not shown.
    let for_events = chart.events.len().min(LEAST_EVENTS).min(lines / 3).min(lines.saturating_sub(least_rows + 2));
    let grid = chart.grid(pane.room, lines - for_events, model.offset);
    let mut left = lines.saturating_sub(grid.len());
    for line in grid {
        pane.line(&with_roles(line));
    }
    if left > chart.events.len() + 1 {
        pane.line(&styled(StyleRole::Dim, chart.legend(pane.room)));
        left -= 1;
    }
    for event in chart.event_lines(left, model.offset) {
        let mut line = with_roles(event.lead);
        let room = pane.room.saturating_sub(text_width(&line));
        // The message matters more than where it occurred.
        let place = if event.place.is_empty() || width(&event.place) > room / 2 {
            String::new()
        } else {
            format!("  {}", event.place)
        };
        line.extend([(StyleRole::Text, end(&event.text, room.saturating_sub(width(&place)))), (StyleRole::Dim, place)]);
        pane.line(&line);
    }
}

/// Adds the whole chart, with its legend and all events.
pub(crate) fn add_whole(pane: &mut Pane<'_>, model: &Model, chart: &Chart) {
    for line in chart.grid(pane.room, usize::MAX, model.offset) {
        pane.line(&with_roles(line));
    }
    pane.paragraph(StyleRole::Dim, chart.legend(pane.room));
    pane.line(&[]);
    for event in chart.event_lines(usize::MAX, model.offset) {
        let lead = with_roles(event.lead);
        let (text, place) = ((StyleRole::Text, event.text), (StyleRole::Dim, event.place));
        if place.1.is_empty() || text_width(&lead) + width(&text.1) + 2 + width(&place.1) <= pane.room {
            pane.hanging(&lead, &[text, (StyleRole::Text, "  ".to_owned()), place]);
        } else {
            pane.hanging(&lead, &[text]);
            pane.hanging(&styled(StyleRole::Text, " ".repeat(text_width(&lead))), &[place]);
        }
    }
}
