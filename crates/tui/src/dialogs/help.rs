//! The help: the keys that work here, grouped by purpose, on one screen. The palette has the other commands, and a sentence on each.

use ratatui::Frame;
use ratatui::layout::Rect;
use ratatui::text::Line;

use crate::action::Action;
use crate::config::{StyleRole, Theme};
use crate::model::Model;
use crate::widgets::line_builder::{LineBuilder, draw, plain_line};
use crate::widgets::popup::{note_hidden, popup_page, window};
use crate::wrap::{width, wrapped};

/// The groups in their order, each with its actions.
#[rustfmt::skip]
const PURPOSES: [(&str, &[Action]); 8] = {
    use Action as A;
    [
        ("CHANGE", &[
            A::Apply, A::Acknowledge, A::AcceptUnverified, A::Override, A::ContinuePastFailure, A::Rollback, A::ResumeKeep,
            A::Stop, A::Candidates, A::PickImage, A::Pins, A::Edit, A::Plan, A::Revert, A::ToPin, A::AcceptDrift,
            A::MakePermanent, A::Redeploy, A::ScaleUp, A::ScaleDown, A::SetReplicas, A::NodeActions,
        ]),
        ("OPTIONS", &[
            A::Canary, A::PullFirst, A::WholeDeploy, A::AllAtOnce, A::StepMode, A::Via, A::StopFirst, A::StartFirst,
            A::Newest, A::Credentials, A::MoveUnitDown, A::MoveUnitUp, A::Reason,
        ]),
        ("TEXT", &[A::Complete, A::SelectTag, A::LeaveEditor, A::Undo, A::Redo, A::DeleteWordBack, A::DeleteLine]),
        ("LOOK", &[
            A::Open, A::Details, A::Logs, A::Why, A::History, A::Timeline, A::Outdated, A::Inspect, A::Files, A::Values,
            A::AskDatabase, A::EarlierTask, A::LaterTask, A::Follow, A::Since, A::Wrap,
        ]),
        ("FIND", &[
            A::Search, A::NextMatch, A::PreviousMatch, A::Filter, A::NextTrouble, A::Mark, A::MarkAll, A::SortNext,
            A::AllClusters, A::FlatList, A::ToggleFold,
        ]),
        ("SHARE", &[A::Report, A::Copy, A::CopyFix, A::SavePlan, A::SaveLog]),
        ("MOVE", &[A::NextPane, A::Left, A::Right, A::Top, A::Bottom, A::Back]),
        ("CONSOLE", &[A::Palette, A::Login, A::ThemePicker, A::Quit]),
    ]
};

/// The least width of a column, with the blanks behind it.
const COLUMN: usize = 25;
const MOST_COLUMNS: usize = 4;
const GAP: usize = 2;

/// A line of a column.
#[derive(Clone)]
enum Cell {
    Blank,
    Heading(&'static str),
    Key { key: String, label: String },
}

/// The content of the window.
pub(crate) struct Help {
    /// What the screen is about.
    about: Vec<String>,
    columns: Vec<Vec<Cell>>,
    room: usize,
}

impl Help {
    /// Lists the keys of the screen. `label` gives the words for an action that works now.
    pub(crate) fn new(model: &Model, label: &dyn Fn(Action) -> Option<String>) -> Self {
        let (context, keymap) = (model.focus.screen, &model.config.keymap);
        let cell = |action: &Action| {
            Some(Cell::Key { key: keymap.keys_for(context, *action)?.to_string(), label: label(*action)? })
        };
        let groups = PURPOSES.iter().map(|(name, actions)| {
            std::iter::once(Cell::Heading(name)).chain(actions.iter().filter_map(cell)).collect::<Vec<_>>()
        });
        let groups: Vec<Vec<Cell>> = groups.filter(|group| group.len() > 1).collect();
        let room = usize::from(model.size.width).saturating_sub(4);
        let count = (room / COLUMN).clamp(1, MOST_COLUMNS);
        let about = wrapped(context.help(), room);
        let page = popup_page(model).saturating_sub(about.len() + 1);
        let least = groups.iter().map(Vec::len).max().unwrap_or(0);
        let whole = (least..=page).map(|height| packed(&groups, height)).find(|columns| columns.len() <= count);
        // Where whole groups do not fit, they go on in the next column.
        let columns = whole.unwrap_or_else(|| {
            let cells = groups.concat();
            cells.chunks(cells.len().div_ceil(count).max(1)).map(<[Cell]>::to_vec).collect()
        });
        Self { about, columns, room }
    }

    /// Returns the number of its lines.
    pub(crate) fn height(&self) -> usize {
        self.about.len() + 1 + self.columns.iter().map(Vec::len).max().unwrap_or(0)
    }

    /// Returns for each column the width of its keys, and its whole width. The widest give way until all fit.
    fn widths(&self) -> Vec<(usize, usize)> {
        let of = |column: &Vec<Cell>| {
            let widest = |(keys, labels): (usize, usize), cell: &Cell| match cell {
                Cell::Key { key, label } => (keys.max(width(key) + 1), labels.max(width(label))),
                _ => (keys, labels),
            };
            let (keys, labels) = column.iter().fold((0, 8), widest);
            (keys, keys + labels + GAP)
        };
        let mut widths: Vec<_> = self.columns.iter().map(of).collect();
        for _ in self.room + GAP..widths.iter().map(|(_, all)| all).sum() {
            widths.iter_mut().max_by_key(|(_, all)| *all).into_iter().for_each(|(_, all)| *all -= 1);
        }
        widths
    }

    fn lines(&self, theme: &Theme) -> Vec<Line<'static>> {
        let (widths, about) = (self.widths(), self.about.iter());
        let mut lines: Vec<_> = about.map(|text| plain_line(theme, self.room, 0, StyleRole::Dim, text)).collect();
        lines.push(Line::default());
        for row in 0..self.height() - lines.len() {
            let (mut pen, mut end) = (LineBuilder::new(theme, self.room), 0);
            for (column, (keys, all)) in self.columns.iter().zip(&widths) {
                pen.until(end);
                match column.get(row) {
                    Some(Cell::Heading(name)) => pen.put(StyleRole::Title, name),
                    Some(Cell::Key { key, label }) => pen
                        .column(StyleRole::Key, key, *keys)
                        .put(StyleRole::KeyLabel, &crate::wrap::end(label, all.saturating_sub(keys + GAP))),
                    Some(Cell::Blank) | None => &mut pen,
                };
                end += all;
            }
            lines.push(pen.line());
        }
        lines
    }

    pub(crate) fn view(&self, frame: &mut Frame<'_>, area: Rect, (model, theme): (&Model, &Theme), top: usize) {
        let lines = self.lines(theme);
        let longest = lines.iter().map(Line::width).max().unwrap_or(0);
        let inner = window(frame, area, model, theme, "keys", (longest, lines.len()));
        for (at, line) in lines.iter().skip(top).enumerate() {
            draw(frame, inner, at, line);
        }
        note_hidden(frame, inner, model, theme, (top, lines.len()));
    }
}

/// Puts whole groups into columns of this height, each into the first that has room.
fn packed(groups: &[Vec<Cell>], height: usize) -> Vec<Vec<Cell>> {
    let mut columns: Vec<Vec<Cell>> = Vec::new();
    for group in groups {
        match columns.iter_mut().find(|column| column.len() + 1 + group.len() <= height) {
            Some(column) => column.extend([Cell::Blank].iter().chain(group).cloned()),
            None => columns.push(group.clone()),
        }
    }
    columns
}
