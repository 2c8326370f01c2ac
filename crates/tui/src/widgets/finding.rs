//! A finding as lines: its sign, then its message and its hint as sentences. Its code is in the details.

use pinnace_core::finding::{Finding, Severity};
use pinnace_core::text::sanitize::clean;
use pinnace_core::text::sentence;
use ratatui::text::Line;

use crate::action::KeyContext;
use crate::config::StyleRole;
use crate::model::Model;
use crate::widgets::detail_lines::wrapped_parts;
use crate::widgets::line_builder::{LineBuilder, ascii};
use crate::widgets::{hint, symbols};

/// Builds the lines of a finding; long text is wrapped, never cut.
pub(crate) fn lines(finding: &Finding, model: &Model, here: KeyContext, room: usize) -> Vec<Line<'static>> {
    let severity =
        if finding.severity == Severity::Info && finding.is_risk() { Severity::Warning } else { finding.severity };
    let (sign, role) = symbols::severity(severity, ascii(model));
    let role = if finding.is_risk() { role } else { StyleRole::Text };
    let mut parts = vec![(role, statement(finding))];
    let mut hint = hint::parts(&finding.hint, &model.config.keymap, here);
    if let Some((_, first)) = hint.first_mut() {
        first.insert(0, ' ');
    }
    parts.extend(hint);
    let mut lines = Vec::new();
    for pieces in wrapped_parts(&parts, room.saturating_sub(4)) {
        let mut pen = LineBuilder::new(model.theme(), room);
        pen.gap(2).put(role, if lines.is_empty() { sign } else { " " }).gap(1).put_all(&pieces);
        lines.push(pen.line());
    }
    lines
}

/// Builds one dim line with as much of a finding's statement as fits.
pub(crate) fn beginning(finding: &Finding, model: &Model, room: usize) -> Line<'static> {
    let (sign, _) = symbols::severity(finding.severity, ascii(model));
    LineBuilder::new(model.theme(), room).gap(2).put(StyleRole::Dim, &format!("{sign} {}", statement(finding))).line()
}

fn statement(finding: &Finding) -> String {
    let (subject, message) = (clean(&finding.subject), clean(&finding.message));
    let text = if message.contains(&subject) { message } else { format!("{subject}: {message}") };
    // A name keeps its case, also if it is a word such as `a`.
    match text.strip_prefix(&subject).filter(|rest| !subject.is_empty() && rest.starts_with([' ', ':'])) {
        Some(rest) => subject + &sentence::statement(rest),
        None => sentence::statement(&text),
    }
}
