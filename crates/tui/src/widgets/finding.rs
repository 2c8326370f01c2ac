//! A finding as lines: its sign, then its message and its hint as sentences. Its code is in the details.

use pinnace_core::plan::finding::{Finding, Severity};
use pinnace_core::text::sanitize::clean;
use pinnace_core::text::sentence;
use ratatui::text::Line;

use crate::config::{StyleRole, Theme};
use crate::widgets::detail_lines::wrapped_parts;
use crate::widgets::line_builder::LineBuilder;
use crate::widgets::symbols;
use crate::wrap::wrapped;

/// Builds the lines of a finding; long text is wrapped, never cut.
pub(crate) fn lines(finding: &Finding, theme: &Theme, room: usize, ascii: bool) -> Vec<Line<'static>> {
    let (sign, role) = symbols::severity(finding.severity, ascii);
    let role = if finding.severity == Severity::Info { StyleRole::Text } else { role };
    let mut parts = vec![(role, statement(finding))];
    let hint = sentence::instruction(&clean(finding.console_hint.as_ref().unwrap_or(&finding.hint)));
    for word in without_commands(&hint).split_whitespace() {
        match word.as_bytes() {
            [b'`', key, b'`', ..] if key.is_ascii_alphabetic() || *key == b'!' => {
                parts.push((StyleRole::Key, format!(" {}", char::from(*key))));
                parts.extend((word.len() > 3).then(|| (StyleRole::Hint, word[3..].to_owned())));
            }
            _ => parts.push((StyleRole::Hint, format!(" {word}"))),
        }
    }
    let mut lines = Vec::new();
    for pieces in wrapped_parts(&parts, room.saturating_sub(4)) {
        let mut pen = LineBuilder::new(theme, room);
        pen.gap(2).put(role, if lines.is_empty() { sign } else { " " }).gap(1);
        for (role, piece) in pieces {
            pen.put(role, &piece);
        }
        lines.push(pen.line());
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
    let text = if message.contains(&subject) { message } else { format!("{subject}: {message}") };
    // A name keeps its case, also if it is a word such as `a`.
    match text.strip_prefix(&subject).filter(|rest| !subject.is_empty() && rest.starts_with([' ', ':'])) {
        Some(rest) => subject + &sentence::statement(rest),
        None => sentence::statement(&text),
    }
}

/// Leaves out the command or flag that follows a key in brackets, for the readers of verbs.
fn without_commands(hint: &str) -> String {
    let mut pieces = hint.split("` (`");
    let mut text = pieces.next().unwrap_or_default().to_owned();
    for piece in pieces {
        match piece.split_once("`)") {
            Some((_, rest)) if piece.starts_with("--") || piece.starts_with("pinnace ") => text.extend(["`", rest]),
            _ => text.extend(["` (`", piece]),
        }
    }
    text
}
