//! The view of the completion list under a line of the pins.
//!
//! ```text
//!   ┌ ghcr.io/pgedge/pgedge-postgres · 14 tags ────────────────────────┐
//!   │ 17.9-spock5.0.6-standard-2        41d @1f2e  immutable  manifest │
//!   │ manifest                                                17.9_5   │
//!   │ manifest version: 17.9_5 · immutable: it has a build number      │
//!   └──────────────────────────────────────────────────────────────────┘
//! ```

use pinnace_core::image::registry::tags::{ImageRunState, TagCandidate};
use pinnace_core::reference::commit::{DIGITS, shortened};
use pinnace_core::text::sanitize::clean;
use pinnace_core::text::sentence::instruction;
use pinnace_core::time;
use ratatui::Frame;
use ratatui::layout::Rect;
use ratatui::text::Line;

use crate::config::StyleRole;
use crate::model::Model;
use crate::model::clusters::ClusterState;
use crate::widgets::line_builder::{LineBuilder, draw_lines, select};
use crate::widgets::popup::{boxed, with_margins};
use crate::widgets::tag_list::{Completion, CompletionState, KEYWORD, descriptions};
use crate::wrap::{end, left_middle, middle, width, wrapped};

/// The cells left of the list.
const INDENT: u16 = 2;

/// The most lines for each reason why entries are missing.
const TROUBLE: usize = 3;

/// The most lines about the chosen entry.
const ABOUT: usize = 2;

/// The completion list, laid out in lines.
pub struct CompletionLines {
    /// The repository, and its number of tags.
    pub title: String,
    /// The images, then what is missing, or else more about the chosen one.
    pub lines: Vec<Line<'static>>,
    /// The line of the chosen image, if it is on the screen.
    pub chosen: Option<usize>,
}

impl CompletionLines {
    /// Lays the list out for a text pane of `cells` cells, with at most `rows` images.
    pub fn new(list: &CompletionState, cluster: &ClusterState, model: &Model, (cells, rows): (u16, usize)) -> Self {
        let room = usize::from(cells).saturating_sub(usize::from(INDENT) + 5);
        Self::fitting(list, cluster, model, (room, rows))
    }

    /// Lays the list out in lines of `room` cells, with at most `rows` images.
    pub(crate) fn fitting(
        list: &CompletionState,
        cluster: &ClusterState,
        model: &Model,
        (room, rows): (usize, usize),
    ) -> Self {
        let shown: Vec<Completion> = list.shown(rows).collect();
        let marks = shown.iter().map(|pick| width(&marks(list, *pick))).max().unwrap_or(0);
        let mut lines: Vec<_> = shown.iter().map(|pick| row(list, *pick, model, room, marks)).collect();
        let trouble = descriptions::trouble(model, cluster, list);
        for told in &trouble {
            let role = if told.hint.is_empty() { StyleRole::Dim } else { StyleRole::Warning };
            let text = wrapped(&told.why, room).into_iter().take(TROUBLE).map(|text| (role, text));
            let hint = (!told.hint.is_empty()).then(|| (StyleRole::Hint, end(&instruction(&told.hint), room)));
            lines.extend(text.chain(hint).map(|(role, text)| Line::styled(text, model.theme().style(role))));
        }
        if let (true, Some(pick)) = (trouble.is_empty(), list.found.get(list.index())) {
            let about = match descriptions::unread(model, cluster, list) {
                Some(unread) => vec![end(&unread, room)],
                None => wrapped(&descriptions::about(model, cluster, list, *pick), room),
            };
            lines.extend(
                about.into_iter().take(ABOUT).map(|text| Line::styled(text, model.theme().style(StyleRole::Dim))),
            );
        }
        let chosen = list.index().checked_sub(list.top).filter(|at| *at < shown.len() && list.has_choice());
        Self { title: middle(&descriptions::title(cluster, list), room.saturating_sub(2)), lines, chosen }
    }

    /// Returns the height in rows, with the frame.
    pub fn height(&self) -> usize {
        self.lines.len() + 2
    }

    /// Draws the list below a row of the text.
    pub fn view(&self, frame: &mut Frame<'_>, area: Rect, below: usize, model: &Model) {
        let cells = |count: usize| u16::try_from(count).unwrap_or(u16::MAX);
        let y = area.y.saturating_add(cells(below).saturating_add(1));
        let height = cells(self.height()).min((area.y + area.height).saturating_sub(y));
        if height < 3 {
            return;
        }
        let outer = Rect { x: area.x + INDENT, y, width: area.width.saturating_sub(INDENT + 1), height };
        let inner = boxed(frame, outer, model, &self.title);
        draw_lines(frame, inner, 0, &self.lines);
        if let Some(at) = self.chosen {
            select(frame, with_margins(inner), at, model, true);
        }
    }
}

fn marks(list: &CompletionState, pick: Completion) -> String {
    match list.image(pick) {
        Some(image) => match (descriptions::marks(image), list.rollback(pick)) {
            (marks, None) => marks,
            (marks, Some(_)) if marks.is_empty() => "rolled back".to_owned(),
            (marks, Some(_)) => format!("{marks} · rolled back"),
        },
        None => list.keyword.as_ref().map(|one| clean(&one.label)).unwrap_or_default(),
    }
}

fn row(list: &CompletionState, pick: Completion, model: &Model, room: usize, marks_room: usize) -> Line<'static> {
    let mut pen = LineBuilder::new(model.theme(), room);
    let marks = marks(list, pick);
    // The age and the word for the tag's constancy are always shown; the
    // digest only if 20 cells are left for the tag.
    let (age, constancy) = (5, 11);
    let digits = if room < 90 { 4 } else { 8 };
    let commit = |pick: &Completion| {
        let image = list.image(*pick)?;
        image.build.as_ref()?.commit_beside(&image.tag)
    };
    let has_commits = list.found.iter().any(|pick| commit(pick).is_some());
    let digest = if has_commits { digits.max(DIGITS) } else { digits } + 2;
    let free = room.saturating_sub(marks_room + 2 + constancy);
    let digest = if free >= 20 + age + digest { digest } else { 0 };
    let name = free.saturating_sub(digest + age).max(8);
    let Some(image) = list.image(pick) else {
        pen.put(StyleRole::Code, KEYWORD);
        pen.until(room.saturating_sub(marks_room)).put(StyleRole::Accent, &marks);
        return pen.line();
    };
    let shown = if is_elsewhere(list, image) { image.text.clone() } else { shortened(&image.tag, list.digits) };
    pen.put(role(image), &left_middle(&clean(&shown), name));
    let since = image.created().map(|at| time::age(model.now.since(at))).unwrap_or_default();
    pen.put(StyleRole::Dim, &format!("{since:>age$}"));
    if digest > 0 {
        let by_digest = || image.digest.as_ref().map(|digest| format!(" @{}", &digest.short()[..digits]));
        let text = commit(&pick).map(|commit| format!("  {commit}")).or_else(by_digest).unwrap_or_default();
        pen.put(StyleRole::Dim, &format!("{text:digest$}"));
    }
    let role = if image.constancy.floats() { StyleRole::Waiting } else { StyleRole::Dim };
    pen.put(role, &format!("  {:9}", descriptions::constancy(image)));
    let role = match image.here {
        Some(ImageRunState::Failed | ImageRunState::Failing) => StyleRole::Failing,
        Some(ImageRunState::Moved) => StyleRole::Warning,
        _ if list.rollback(pick).is_some() => StyleRole::Warning,
        _ => StyleRole::Accent,
    };
    pen.until(room.saturating_sub(marks_room)).put(role, &marks).line()
}

/// Returns whether an image is in another repository than the one listed.
fn is_elsewhere(list: &CompletionState, image: &TagCandidate) -> bool {
    list.repository.as_ref().is_none_or(|repository| image.text != format!("{repository}:{}", image.tag))
}

fn role(image: &TagCandidate) -> StyleRole {
    if matches!(image.here, Some(ImageRunState::Failed | ImageRunState::Failing)) {
        StyleRole::Failing
    } else {
        StyleRole::Text
    }
}
