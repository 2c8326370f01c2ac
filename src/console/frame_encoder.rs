//! The encoding of frames in few bytes: over a slow connection, most bytes of a cursor move would be styles and positions.
//!
//! - A style is set before the text that shows it: blanks show neither the colour of text nor bold,
//!   and a blank that changes in nothing else is not written.
//! - Texts of one style are written one after another, wherever they stand, if that takes fewer bytes.
//! - The cursor skips unchanged cells by their number or by the column alone; a few of them are written again, if that is
//!   shorter.
//! - Colours are written for the terminal's depth: none at all without colours, and with the oldest codes for sixteen
//!   colours.

use ratatui::buffer::Cell;
use ratatui::style::{Color, Modifier};

use pinnace_tui::config::ColorDepth;
use pinnace_tui::wrap::width;

/// The most unchanged cells that are written again instead of skipped.
const GAP: u16 = 3;
/// The modifiers that blanks show.
const ON_BLANKS: Modifier = Modifier::UNDERLINED.union(Modifier::REVERSED).union(Modifier::CROSSED_OUT);
/// The modifiers that one code ends together, with that code.
const ENDS: [(Modifier, u8); 7] = [
    (Modifier::BOLD.union(Modifier::DIM), 22),
    (Modifier::ITALIC, 23),
    (Modifier::UNDERLINED, 24),
    (Modifier::SLOW_BLINK.union(Modifier::RAPID_BLINK), 25),
    (Modifier::REVERSED, 27),
    (Modifier::HIDDEN, 28),
    (Modifier::CROSSED_OUT, 29),
];
/// The modifiers in the order of their codes, from 1.
const MODIFIERS: [Modifier; 9] = [
    Modifier::BOLD,
    Modifier::DIM,
    Modifier::ITALIC,
    Modifier::UNDERLINED,
    Modifier::SLOW_BLINK,
    Modifier::RAPID_BLINK,
    Modifier::REVERSED,
    Modifier::HIDDEN,
    Modifier::CROSSED_OUT,
];

/// The colours and modifiers that a cell has.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct CellStyle {
    text: Color,
    ground: Color,
    modifiers: Modifier,
}

impl CellStyle {
    /// Returns the codes that turn this style into another one.
    fn codes_to(self, to: Self, depth: ColorDepth) -> String {
        let (mut codes, mut kept) = (Vec::new(), self.modifiers);
        for (ended, code) in ENDS {
            if self.modifiers.difference(to.modifiers).intersects(ended) {
                codes.push(code.to_string());
                kept.remove(ended);
            }
        }
        let added = MODIFIERS.iter().zip(1..).filter(|(one, _)| to.modifiers.difference(kept).contains(**one));
        codes.extend(added.map(|(_, code): (_, u8)| code.to_string()));
        if depth != ColorDepth::None {
            let colors = [(self.text, to.text, 30), (self.ground, to.ground, 40)];
            codes.extend(colors.iter().filter(|(from, to, _)| from != to).map(|(_, to, base)| code(*to, *base, depth)));
        }
        codes.join(";")
    }
}

/// Returns the code of a colour; `base` is 30 for text, and 40 for its background.
fn code(color: Color, base: u8, depth: ColorDepth) -> String {
    let index = match color {
        Color::Reset => return (base + 9).to_string(),
        Color::Rgb(red, green, blue) => return format!("{};2;{red};{green};{blue}", base + 8),
        Color::Indexed(index) => index,
        Color::Black => 0,
        Color::Red => 1,
        Color::Green => 2,
        Color::Yellow => 3,
        Color::Blue => 4,
        Color::Magenta => 5,
        Color::Cyan => 6,
        Color::Gray => 7,
        Color::DarkGray => 8,
        Color::LightRed => 9,
        Color::LightGreen => 10,
        Color::LightYellow => 11,
        Color::LightBlue => 12,
        Color::LightMagenta => 13,
        Color::LightCyan => 14,
        Color::White => 15,
    };
    match index {
        // The codes that every colour terminal knows.
        0..8 if depth == ColorDepth::Ansi16 => (base + index).to_string(),
        8..16 if depth == ColorDepth::Ansi16 => (base + 52 + index).to_string(),
        _ => format!("{};5;{index}", base + 8),
    }
}

/// Neighbouring cells of a row that are drawn in one style.
#[derive(Clone, Debug)]
struct CellRun {
    row: u16,
    column: u16,
    /// The column behind it.
    end: u16,
    text: String,
    style: CellStyle,
    /// Set if any style with the same background draws it.
    is_blank: bool,
}

impl CellRun {
    fn new(row: u16, column: u16) -> Self {
        let style = CellStyle::default();
        Self { row, column, end: column, text: String::new(), style, is_blank: true }
    }

    /// Adds the next cell, if the style of the run draws it.
    fn add(&mut self, cell: &Cell) -> bool {
        let style = CellStyle { text: cell.fg, ground: cell.bg, modifiers: cell.modifier };
        let is_blank = is_blank(cell);
        let fits = match (self.is_blank, is_blank) {
            _ if self.text.is_empty() => true,
            (_, true) => self.style.ground == cell.bg && !self.style.modifiers.intersects(ON_BLANKS),
            (true, false) => self.style.ground == cell.bg && !cell.modifier.intersects(ON_BLANKS),
            (false, false) => self.style == style,
        };
        if fits {
            if self.is_blank {
                (self.style, self.is_blank) = (style, is_blank);
            }
            self.text.push_str(cell.symbol());
            self.end += cells(cell);
        }
        fits
    }
}

/// Returns whether a cell shows only its background.
fn is_blank(cell: &Cell) -> bool {
    cell.symbol() == " " && !cell.modifier.intersects(ON_BLANKS)
}

/// Returns the number of cells that a cell's text takes.
fn cells(cell: &Cell) -> u16 {
    u16::try_from(width(cell.symbol())).unwrap_or(1).max(1)
}

/// The encoder of frames: it knows what the terminal shows.
#[derive(Debug)]
pub struct FrameEncoder {
    depth: ColorDepth,
    /// The cells as they were written, by row and column; `None` where that is not known.
    screen: Vec<Vec<Option<Cell>>>,
}

impl FrameEncoder {
    /// Makes an encoder for a terminal of this colour depth.
    pub fn new(depth: ColorDepth) -> Self {
        Self { depth, screen: Vec::new() }
    }

    /// Forgets the screen, which was cleared.
    pub(super) fn clear(&mut self) {
        self.screen.clear();
    }

    /// Returns what to write so that the terminal shows these cells, given in the order of rows and columns.
    pub fn encode<'a>(&mut self, changed: impl Iterator<Item = (u16, u16, &'a Cell)>) -> String {
        let runs = self.runs(changed);
        let in_place = FrameText::write(runs.iter(), self.depth);
        // Among many colours, a style takes more bytes than a way back for the next text of the same style.
        let mut styles: Vec<CellStyle> = Vec::new();
        for run in runs.iter().filter(|run| !run.is_blank) {
            if !styles.contains(&run.style) {
                styles.push(run.style);
            }
        }
        // Styles that share a colour follow one another, so that it is set once.
        let met = styles.clone();
        styles.sort_by_cached_key(|style| {
            (
                met.iter().position(|other| other.ground == style.ground),
                met.iter().position(|other| other.text == style.text),
            )
        });
        let draws = |style: &CellStyle, run: &CellRun| {
            *style == run.style
                || (run.is_blank && style.ground == run.style.ground && !style.modifiers.intersects(ON_BLANKS))
        };
        let mut by_style: Vec<&CellRun> = runs.iter().collect();
        by_style.sort_by_key(|run| styles.iter().position(|style| draws(style, run)));
        let by_style = FrameText::write(by_style.into_iter(), self.depth);
        if by_style.len() < in_place.len() { by_style } else { in_place }
    }

    /// Gathers changed cells in runs, with the few unchanged ones between them that are sooner written than skipped.
    fn runs<'a>(&mut self, changed: impl Iterator<Item = (u16, u16, &'a Cell)>) -> Vec<CellRun> {
        let mut runs: Vec<CellRun> = Vec::new();
        for (column, row, cell) in changed {
            if is_blank(cell) && self.shown(row, column).is_some_and(|old| is_blank(old) && old.bg == cell.bg) {
                continue;
            }
            let last = runs.last_mut().filter(|run| run.row == row && run.end <= column);
            if !last.is_some_and(|run| self.fill(run, column) && run.add(cell)) {
                let mut run = CellRun::new(row, column);
                run.add(cell);
                runs.push(run);
            }
            self.remember(row.into(), column.into(), cell);
        }
        runs
    }

    fn shown(&self, row: u16, column: u16) -> Option<&Cell> {
        self.screen.get(usize::from(row))?.get(usize::from(column))?.as_ref()
    }

    fn remember(&mut self, row: usize, column: usize, cell: &Cell) {
        if self.screen.len() <= row {
            self.screen.resize(row + 1, Vec::new());
        }
        let (line, end) = (&mut self.screen[row], column + usize::from(cells(cell)));
        while line.len() < end {
            line.push(None);
        }
        line[column] = Some(cell.clone());
        // A wide character hides the cells behind it.
        line[column + 1..end].fill(None);
    }

    /// Extends a run over unchanged cells up to a column; returns whether it reaches it.
    fn fill(&self, run: &mut CellRun, column: u16) -> bool {
        if run.end == column {
            return true;
        }
        // Some terminals draw other characters wider than expected: the unchanged cells would be moved.
        if column - run.end > GAP || !run.text.is_ascii() {
            return false;
        }
        let mut filled = run.clone();
        let is_filled = (run.end..column)
            .all(|column| self.shown(run.row, column).is_some_and(|cell| cell.symbol().is_ascii() && filled.add(cell)));
        if is_filled {
            *run = filled;
        }
        is_filled
    }
}

/// A frame under construction.
struct FrameText {
    depth: ColorDepth,
    out: String,
    /// The style that the terminal has; `None` if it is not known, as before the frame.
    style: Option<CellStyle>,
    /// The cursor's row and column, and whether the column is certain.
    cursor: Option<(u16, u16, bool)>,
}

impl FrameText {
    /// Writes runs in the given order.
    fn write<'a>(runs: impl Iterator<Item = &'a CellRun>, depth: ColorDepth) -> String {
        let mut frame = Self { depth, out: String::new(), style: None, cursor: None };
        for run in runs {
            frame.move_to(run.row, run.column);
            frame.set(match frame.style {
                Some(now) if run.is_blank => {
                    CellStyle { ground: run.style.ground, modifiers: now.modifiers.difference(ON_BLANKS), ..now }
                }
                _ => run.style,
            });
            frame.out.push_str(&run.text);
            // Some terminals draw other characters wider than expected.
            frame.cursor = Some((run.row, run.end, run.text.is_ascii()));
        }
        if frame.style.is_some() {
            frame.set(CellStyle::default());
        }
        frame.out
    }

    /// Moves the cursor by the shortest sequence.
    fn move_to(&mut self, row: u16, column: u16) {
        let sequence = match self.cursor {
            Some((now, end, _)) if now == row && end == column => return,
            Some((now, end, true)) if now == row && end < column && column - end < 100 => match column - end {
                1 => "\x1b[C".to_owned(),
                gap => format!("\x1b[{gap}C"),
            },
            Some((now, ..)) if now == row => format!("\x1b[{}G", column + 1),
            _ => format!("\x1b[{};{}H", row + 1, column + 1),
        };
        self.out.push_str(&sequence);
    }

    /// Gives the terminal a style, by the shorter of two ways: from the present one, or after a reset.
    fn set(&mut self, style: CellStyle) {
        if self.style == Some(style) {
            return;
        }
        let after_reset = CellStyle::default().codes_to(style, self.depth);
        let after_reset = if after_reset.is_empty() { after_reset } else { format!("0;{after_reset}") };
        let codes = match self.style.replace(style) {
            None => after_reset,
            Some(before) => {
                let codes = before.codes_to(style, self.depth);
                if codes.is_empty() {
                    return;
                }
                if codes.len() <= after_reset.len() { codes } else { after_reset }
            }
        };
        self.out.push_str("\x1b[");
        self.out.push_str(&codes);
        self.out.push('m');
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use ratatui::buffer::Buffer;
    use ratatui::layout::Rect;
    use ratatui::style::Style;

    /// Draws texts with their styles over a screen of this text; returns what is written.
    fn written(before: &str, parts: &[(u16, &str, Style)], depth: ColorDepth) -> String {
        let area = Rect::new(0, 0, 40, 2);
        let [empty, mut old] = [Buffer::empty(area), Buffer::empty(area)];
        old.set_string(0, 0, before, Style::new());
        let mut new = old.clone();
        for (column, text, style) in parts {
            new.set_string(*column, 0, text, *style);
        }
        let mut encoder = FrameEncoder::new(depth);
        encoder.encode(empty.diff(&old).into_iter());
        encoder.encode(old.diff(&new).into_iter()).replace('\x1b', "^")
    }

    #[test]
    fn a_style_is_set_where_it_shows() {
        let (key, label) = (Style::new().fg(Color::Rgb(1, 2, 3)).bold(), Style::new());
        for (parts, expected) in [
            (&[(0, "a", key), (1, " ", label), (2, "b", key)][..], "^[1;1H^[0;1;38;2;1;2;3ma b^[m"),
            (&[(0, "a", key), (1, "b", label)], "^[1;1H^[0;1;38;2;1;2;3ma^[mb"),
            (&[(0, "a", label.on_red()), (1, "b", label.on_red().underlined())], "^[1;1H^[0;48;5;1ma^[4mb^[m"),
            (&[(0, " ", label.underlined()), (1, "x", label)], "^[1;1H^[0;4m ^[mx"),
        ] {
            assert_eq!(written("xyz", parts, ColorDepth::True), expected);
        }
    }

    #[test]
    fn the_cursor_takes_the_short_way() {
        let plain = Style::new();
        for (before, parts, expected) in [
            ("one two", &[(0, "a", plain), (3, "b", plain)][..], "^[1;1H^[maneb"),
            ("one two", &[(0, "a", plain), (6, "b", plain)], "^[1;1H^[ma^[5Cb"),
            ("one two", &[(0, "●", plain), (2, "b", plain)], "^[1;1H^[m●^[3Gb"),
            ("", &[(1, "日x", plain)], "^[1;2H^[m日x"),
        ] {
            assert_eq!(written(before, parts, ColorDepth::True), expected, "{before}");
        }
    }

    #[test]
    fn colours_are_written_as_the_terminal_knows_them() {
        let style = Style::new().fg(Color::Indexed(9)).bg(Color::Blue).bold();
        for (depth, expected) in [
            (ColorDepth::None, "^[1;1H^[0;1ma^[m"),
            (ColorDepth::Ansi16, "^[1;1H^[0;1;91;44ma^[m"),
            (ColorDepth::Ansi256, "^[1;1H^[0;1;38;5;9;48;5;4ma^[m"),
        ] {
            assert_eq!(written("", &[(0, "a", style)], depth), expected, "{depth:?}");
        }
    }
}
