//! A finding as lines: its sign, subject and message, then its hint. Its code is in the details.

use pinnace_core::plan::finding::{Finding, Severity};
use pinnace_core::text::sanitize::clean;
use ratatui::text::Line;

use crate::config::{StyleRole, Theme};
use crate::widgets::line_builder::LineBuilder;
use crate::widgets::symbols;
use crate::wrap::wrapped;

/// Builds the lines of a finding; long text is wrapped, never cut.
pub(crate) fn lines(finding: &Finding, theme: &Theme, room: usize, ascii: bool) -> Vec<Line<'static>> {
    let (sign, role) = symbols::severity(finding.severity, ascii);
    let (role, hint) =
        if finding.severity == Severity::Info { (StyleRole::Dim, StyleRole::Dim) } else { (role, StyleRole::Hint) };
    let (mut sign, mut lines) = (Some(sign), Vec::new());
    let advice = clean(finding.console_hint.as_ref().unwrap_or(&finding.hint));
    let advice = (!advice.is_empty()).then(|| (hint, format!("hint: {advice}")));
    for (role, text) in [(role, statement(finding))].into_iter().chain(advice) {
        for piece in wrapped(&text, room.saturating_sub(4)) {
            let mut pen = LineBuilder::new(theme, room);
            pen.gap(2).put(role, sign.take().unwrap_or(" ")).gap(1).put(role, &piece);
            lines.push(pen.line());
        }
    }
    lines
}

/// Builds at most so many lines with as much of a finding's statement as fits.
pub(crate) fn beginning(finding: &Finding, most: usize, theme: &Theme, room: usize, ascii: bool) -> Vec<Line<'static>> {
    let (sign, role) = symbols::severity(finding.severity, ascii);
    let role = if finding.severity == Severity::Info { StyleRole::Dim } else { role };
    let mut pieces = wrapped(&statement(finding), room.saturating_sub(4));
    let last = pieces.split_off(pieces.len().min(most.max(1)) - 1).join(" ");
    let line = |(at, piece): (usize, String)| {
        let mut pen = LineBuilder::new(theme, room);
        pen.gap(2).put(role, if at == 0 { sign } else { " " }).gap(1).put(role, &piece);
        pen.line()
    };
    pieces.into_iter().chain([last]).enumerate().map(line).collect()
}

fn statement(finding: &Finding) -> String {
    let (subject, message) = (clean(&finding.subject), clean(&finding.message));
    if message.contains(&subject) { message } else { format!("{subject}: {message}") }
}
