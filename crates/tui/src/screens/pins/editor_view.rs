//! The view of the pins text: line numbers, colours, and findings below their lines, as a compiler prints them.
//!
//! ```text
//!    4  [node.n1]
//!  ✖ 5  image = "ghcr.io/pgedge/pgedge-postgres:17.x"
//!       │ error image-not-found: …
//!       │ hint: …
//! ```

use pinnace_core::finding::{Finding, Severity};
use pinnace_core::image::registry::Fact;
use pinnace_core::text::sanitize::clean;
use ratatui::Frame;
use ratatui::layout::Rect;
use ratatui::text::{Line, Span};
use unicode_width::UnicodeWidthChar as _;

use crate::action::KeyContext;
use crate::config::StyleRole;
use crate::layout::Panes;
use crate::model::Model;
use crate::model::clusters::ClusterState;
use crate::screens::pins::text::EditedPins;
use crate::screens::pins::{PinsMode, PinsState};
use crate::widgets::line_builder::{LineBuilder, draw_lines, window};
use crate::widgets::{hint, symbols};
use pinnace_pages::wrap::{width, wrapped};

/// The width of the margin with the severity sign and the line number, in cells.
const GUTTER: usize = 7;

pub(super) fn area(model: &Model) -> Rect {
    Panes::without_pane(model.body()).table
}

/// Draws the text, scrolled so that the cursor and the findings of its line are visible.
pub(super) fn view(frame: &mut Frame<'_>, model: &Model, screen: &PinsState, text: &EditedPins) {
    let EditorRows { rows, top } = EditorRenderer::new(model, screen, text).rows();
    draw_lines(frame, area(model), 0, rows.iter().skip(top).map(|(_, line)| line));
}

/// Returns the index of the text line that is drawn in a row of the editor, for mouse clicks.
pub(super) fn line_at(model: &Model, screen: &PinsState, row: usize) -> Option<usize> {
    let all = EditorRenderer::new(model, screen, screen.text()?).rows();
    all.rows.get(all.top + row).map(|(line, _)| *line)
}

/// The laid-out screen rows around the cursor, including the findings below each line.
struct EditorRows {
    /// The screen rows, each with the index of the text line that it belongs to.
    rows: Vec<(usize, Line<'static>)>,

    /// The index into `rows` of the first visible row.
    top: usize,
}

struct EditorRenderer<'a> {
    model: &'a Model,
    screen: &'a PinsState,
    text: &'a EditedPins,
    cluster: &'a ClusterState,
    room: usize,
}

impl<'a> EditorRenderer<'a> {
    fn new(model: &'a Model, screen: &'a PinsState, text: &'a EditedPins) -> Self {
        let room = usize::from(area(model).width).saturating_sub(1);
        Self { model, screen, text, cluster: &model.clusters[screen.cluster], room }
    }

    /// Lays out only the lines that may be visible: up to a page before and a page after the cursor's line.
    fn rows(&self) -> EditorRows {
        let page = usize::from(area(self.model).height);
        let (at, _) = self.text.editor.cursor();
        let laid_out = |line: usize| {
            let mut lines = vec![self.line(line)];
            self.below(line, page, &mut lines);
            lines.into_iter().map(move |row| (line, row))
        };
        let mut rows: Vec<(usize, Line<'static>)> = Vec::new();
        for line in (0..at).rev().take(page) {
            if rows.len() >= page {
                break;
            }
            rows.splice(0..0, laid_out(line));
        }
        let from = rows.len();
        rows.extend(laid_out(at));
        let cursor = from..rows.len();
        for line in at + 1..self.text.editor.lines().len() {
            if rows.len() >= cursor.end + page {
                break;
            }
            rows.extend(laid_out(line));
        }
        EditorRows { top: window(&cursor, page, rows.len()), rows }
    }

    /// Builds a line of the text with its gutter; the cursor's line scrolls sideways with the cursor.
    fn line(&self, at: usize) -> Line<'static> {
        let text = self.text.editor.lines().get(at).map_or("", String::as_str);
        let worst = self.text.under(at).iter().map(|placed| placed.finding.severity).min();
        let (sign, role) = worst.map_or((" ", StyleRole::Text), symbols::severity);
        let (row, column) = self.text.editor.cursor();
        let cursor = (row == at).then_some(column);
        let number = if cursor.is_some() { StyleRole::Accent } else { StyleRole::LineNumber };
        let mut pen = LineBuilder::new(self.model.theme(), self.room);
        pen.gap(1).put(role, sign).put(number, &format!("{:>3}", at + 1)).gap(GUTTER - 5);
        let cells = pen.room();
        let (roles, selected) = (roles(text), self.text.editor.selected());
        let before: usize = cursor.map_or(0, |at| text.chars().take(at).map(|c| c.width().unwrap_or(0)).sum());
        // Some text after the cursor stays visible, and `…` marks that text before it is left out.
        let mut skip = if before + 2 > cells { before + 2 + cells / 4 - cells } else { 0 };
        if cursor.is_some() && !selected.is_empty() {
            // Show the selection from its beginning, because the next key replaces it.
            let start: usize = text.chars().take(selected.start).map(|c| c.width().unwrap_or(0)).sum();
            skip = skip.min(start.saturating_sub(cells / 4));
        }
        let typing = self.screen.mode == PinsMode::Editing && self.model.focus.dialog.is_none();
        let mut gone = 0;
        if skip > 0 {
            pen.put(StyleRole::Dim, "…");
        }
        for (at, c) in text.chars().enumerate() {
            gone += c.width().unwrap_or(0);
            if gone <= skip + usize::from(skip > 0) {
                continue;
            }
            let is_cursor = cursor == Some(at) && typing;
            let role = match roles.get(at) {
                _ if is_cursor => StyleRole::Cursor,
                _ if cursor.is_some() && selected.contains(&at) => StyleRole::Selection,
                role => role.copied().unwrap_or(StyleRole::TextValue),
            };
            if pen.room() <= 1 && text.chars().nth(at + 1).is_some() {
                pen.put(StyleRole::Dim, "…");
                break;
            }
            pen.put(role, c.encode_utf8(&mut [0; 4]));
        }
        if typing && cursor == Some(text.chars().count()) {
            pen.put(StyleRole::Cursor, " ");
        }
        pen.line()
    }

    /// Adds the rows below a text line: its findings, and the state of its registry lookup. At most a page of findings
    /// is added; the details dialog has the rest.
    fn below(&self, at: usize, page: usize, lines: &mut Vec<Line<'static>>) {
        for placed in self.text.under(at).iter().take(page) {
            self.finding(&placed.finding, placed.key.is_some(), lines);
        }
        match self.text.lookup(at, self.cluster) {
            Some((image, Fact::Pending)) => {
                self.wrapped(StyleRole::Dim, &format!("asking {} …", clean(&image.host)), lines);
            }
            Some((_, Fact::Known { value, .. }))
                if self.text.under(at).iter().all(|placed| placed.finding.severity == Severity::Info) =>
            {
                let platforms: Vec<String> = value.platforms.iter().flatten().map(ToString::to_string).collect();
                let text = if platforms.is_empty() { String::new() } else { format!(", for {}", platforms.join(", ")) };
                self.wrapped(StyleRole::Ok, &clean(&format!("✓ exists{text}")), lines);
            }
            _ => {}
        }
        let line = self.text.editor.lines().get(at).map_or("", String::as_str);
        if self.text.editor.cursor().0 == at && self.screen.mode == PinsMode::Editing && line.starts_with("# image") {
            self.wrapped(StyleRole::Hint, "this line is a comment: remove the `# ` to make it a pin", lines);
        }
    }

    fn finding(&self, finding: &Finding, of_image: bool, lines: &mut Vec<Line<'static>>) {
        let role = symbols::severity(finding.severity).1;
        let head = format!("{}: ", finding.severity);
        let first = lines.len();
        self.wrapped(role, &format!("{head}{}", clean(&finding.message)), lines);
        // Only the severity has its style; the message has the style of plain text.
        for (at, line) in lines.iter_mut().enumerate().skip(first) {
            if let Some(span) = line.spans.pop() {
                let cut = if at == first { span.content.len().min(head.len()) } else { 0 };
                let cut = span.content.floor_char_boundary(cut);
                let (head, rest) = span.content.split_at(cut);
                let rest = Span::styled(rest.to_owned(), self.model.theme().style(StyleRole::Text));
                line.spans.extend([Span::styled(head.to_owned(), span.style), rest]);
            }
        }
        if of_image && !finding.services.is_empty() {
            self.wrapped(StyleRole::Dim, &format!("for {}", clean(&finding.subject)), lines);
        }
        if !finding.hint.is_empty() {
            self.wrapped(StyleRole::Hint, &hint::text(&finding.hint, self.model, KeyContext::Pins), lines);
        }
    }

    fn wrapped(&self, role: StyleRole, text: &str, lines: &mut Vec<Line<'static>>) {
        let bar = "│ ";
        for piece in wrapped(text, self.room.saturating_sub(GUTTER + width(bar))) {
            let mut pen = LineBuilder::new(self.model.theme(), self.room);
            pen.gap(GUTTER).put(StyleRole::Border, bar).put(role, &piece);
            lines.push(pen.line());
        }
    }
}

/// Highlights a line of TOML, by returning a style for each character: comment, key or section, or value.
fn roles(line: &str) -> Vec<StyleRole> {
    let trimmed = line.trim_start();
    let count = line.chars().count();
    if trimmed.starts_with('#') {
        return vec![StyleRole::Comment; count];
    }
    if trimmed.starts_with('[') {
        return with_comment(line, vec![StyleRole::TextKey; count]);
    }
    let key = line.find('=').map_or(0, |at| line[..at].chars().count());
    let roles = (0..count).map(|at| if at < key { StyleRole::TextKey } else { StyleRole::TextValue });
    with_comment(line, roles.collect())
}

/// Applies the comment style from the first `#` outside of quotes to the end of the line.
fn with_comment(line: &str, mut roles: Vec<StyleRole>) -> Vec<StyleRole> {
    let mut quote = None;
    for (at, c) in line.chars().enumerate() {
        match (quote, c) {
            (None, '"' | '\'') => quote = Some(c),
            (Some(open), c) if open == c => quote = None,
            (None, '#') => {
                roles[at..].fill(StyleRole::Comment);
                return roles;
            }
            _ => {}
        }
    }
    roles
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn colours_follow_the_text() {
        let short = |line: &str| -> String {
            let letter = |role: &StyleRole| match role {
                StyleRole::Comment => '#',
                StyleRole::TextKey => 'k',
                _ => 'v',
            };
            roles(line).iter().map(letter).collect()
        };
        for (line, wanted) in [
            ("# a", "###"),
            ("[node.n1]", "kkkkkkkkk"),
            ("a = \"#\" # b", "kkvvvvvv###"),
            ("日 = '本'", "kkvvvvv"),
            ("", ""),
        ] {
            assert_eq!(short(line), wanted, "{line}");
        }
    }
}
