//! Encodes frames in as few bytes as possible, for slow connections. Without this, most of the bytes for moving the
//! selection would be styles and positions. Start at [`FrameEncoder::encode`].
//!
//! - A style is set only for text that shows it. Blanks show neither the text colour nor bold, so a blank that changes
//!   only in those is not written.
//! - Texts with the same style are written consecutively, regardless of their position, if that takes fewer bytes.
//! - The cursor skips unchanged cells with a relative move or a column number. A short gap is rewritten instead, if
//!   that takes fewer bytes.
//! - Many blanks at the end of a text are erased instead of written, if they have the default background.
//! - Colours match the terminal's colour depth: no codes without colour support, and the oldest codes for sixteen
//!   colours.

use ratatui::buffer::Cell;
use ratatui::style::{Color, Modifier};

use pinnace_pages::wrap::width;
use pinnace_tui::config::ColorDepth;

/// The maximum number of unchanged cells that are rewritten instead of skipped with a cursor move.
const GAP: u16 = 3;
/// The minimum number of blanks that are erased instead of written. Erasing them and moving past them takes up to 12
/// bytes.
const ERASED: u16 = 12;
/// The modifiers that are visible on a blank cell.
const ON_BLANKS: Modifier = Modifier::UNDERLINED.union(Modifier::REVERSED).union(Modifier::CROSSED_OUT);
/// Each SGR code that turns modifiers off, with the modifiers that it affects.
const ENDS: [(Modifier, u8); 7] = [
    (Modifier::BOLD.union(Modifier::DIM), 22),
    (Modifier::ITALIC, 23),
    (Modifier::UNDERLINED, 24),
    (Modifier::SLOW_BLINK.union(Modifier::RAPID_BLINK), 25),
    (Modifier::REVERSED, 27),
    (Modifier::HIDDEN, 28),
    (Modifier::CROSSED_OUT, 29),
];
/// The modifiers in the order of their SGR codes, starting at 1.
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

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct CellStyle {
    text: Color,
    ground: Color,
    modifiers: Modifier,
}

impl CellStyle {
    /// Returns the SGR parameters that switch the terminal from this style to the style `to`.
    fn codes_to(self, to: Self, depth: ColorDepth) -> String {
        let (mut codes, mut kept) = (Vec::new(), self.modifiers);
        for (ended, code) in ENDS {
            if self.modifiers.difference(to.modifiers).intersects(ended) {
                codes.push(code.to_string());
                kept.remove(ended);
            }
        }
        let added =
            MODIFIERS.iter().zip(1..).filter(|(modifier, _)| to.modifiers.difference(kept).contains(**modifier));
        codes.extend(added.map(|(_, code): (_, u8)| code.to_string()));
        if depth != ColorDepth::None {
            let colors = [(self.text, to.text, 30), (self.ground, to.ground, 40)];
            codes.extend(colors.iter().filter(|(from, to, _)| from != to).map(|(_, to, base)| code(*to, *base, depth)));
        }
        codes.join(";")
    }
}

/// Returns the SGR parameters for a colour. `base` is 30 for the text colour, and 40 for the background.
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
        // Use the basic codes, which every colour terminal supports.
        0..8 if depth == ColorDepth::Ansi16 => (base + index).to_string(),
        8..16 if depth == ColorDepth::Ansi16 => (base + 52 + index).to_string(),
        _ => format!("{};5;{index}", base + 8),
    }
}

/// Adjacent cells in one row that can be drawn with the same style.
#[derive(Clone, Debug)]
struct CellRun {
    row: u16,
    column: u16,
    /// The column after the run's last cell.
    end: u16,
    text: String,
    style: CellStyle,
    /// True if the run has only blanks, so that any style with the same background can draw it.
    is_blank: bool,
}

impl CellRun {
    fn new(row: u16, column: u16) -> Self {
        let style = CellStyle::default();
        Self { row, column, end: column, text: String::new(), style, is_blank: true }
    }

    /// Appends a cell if the run's style can draw it. Returns whether the cell was appended.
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

/// True if a cell shows nothing but its background colour.
fn is_blank(cell: &Cell) -> bool {
    cell.symbol() == " " && !cell.modifier.intersects(ON_BLANKS)
}

/// Returns the width of a cell's text in columns, which is at least 1.
fn cells(cell: &Cell) -> u16 {
    u16::try_from(width(cell.symbol())).unwrap_or(1).max(1)
}

/// Turns changed cells into escape sequences. The encoder remembers what the terminal shows, to avoid needless writes.
#[derive(Debug)]
pub struct FrameEncoder {
    depth: ColorDepth,
    /// The cells as last written, indexed by row and column. `None` where the content is unknown.
    screen: Vec<Vec<Option<Cell>>>,
}

impl FrameEncoder {
    pub fn new(depth: ColorDepth) -> Self {
        Self { depth, screen: Vec::new() }
    }

    /// Forgets the remembered cells. Call this after the screen has been cleared.
    pub(super) fn clear(&mut self) {
        self.screen.clear();
    }

    /// Returns the output that makes the terminal show the changed cells. The cells must be sorted by row and then by
    /// column.
    pub fn encode<'a>(&mut self, changed: impl Iterator<Item = (u16, u16, &'a Cell)>) -> String {
        let runs = self.runs(changed);
        let in_place = FrameText::write(runs.iter(), self.depth);
        // With many colours, switching styles costs more bytes than moving the cursor, so also try writing the runs
        // grouped by style.
        let mut styles: Vec<CellStyle> = Vec::new();
        for run in runs.iter().filter(|run| !run.is_blank) {
            if !styles.contains(&run.style) {
                styles.push(run.style);
            }
        }
        // Put styles that share a colour next to each other, so that the colour is set only once.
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

    /// Groups the changed cells into runs. A run includes short gaps of unchanged cells that are cheaper to rewrite
    /// than to skip.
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
        // A wide character covers the following cells.
        line[column + 1..end].fill(None);
    }

    /// Extends a run over unchanged cells up to `column`. Returns whether the run now reaches that column.
    fn fill(&self, run: &mut CellRun, column: u16) -> bool {
        if run.end == column {
            return true;
        }
        // Some terminals draw non-ASCII characters wider than expected, which would shift the rewritten cells.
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

/// The output for one frame while it is being built, with the terminal's resulting style and cursor position.
struct FrameText {
    depth: ColorDepth,
    out: String,
    /// The terminal's current style. `None` if unknown, as at the start of a frame.
    style: Option<CellStyle>,
    /// The cursor's row and column, and whether the column is certain.
    cursor: Option<(u16, u16, bool)>,
}

impl FrameText {
    /// Returns the output that draws the runs in the given order, and resets the style at the end.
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
            frame.draw(run);
        }
        if frame.style.is_some() {
            frame.set(CellStyle::default());
        }
        frame.out
    }

    /// Writes a run's text at the cursor, in the current style.
    fn draw(&mut self, run: &CellRun) {
        let text = run.text.trim_end_matches(' ');
        let blanks = u16::try_from(run.text.len() - text.len()).unwrap_or(0);
        // Some terminals always erase with the default background, and a VT100, which has no colours, cannot erase.
        let can_erase = self.depth != ColorDepth::None
            && run.style.ground == Color::Reset
            && !run.style.modifiers.intersects(ON_BLANKS);
        let end = if can_erase && blanks >= ERASED {
            self.out.extend([text, "\x1b[", &blanks.to_string(), "X"]);
            run.end - blanks
        } else {
            self.out.push_str(&run.text);
            run.end
        };
        // Some terminals draw non-ASCII characters wider than expected, so the column is certain only after ASCII text.
        self.cursor = Some((run.row, end, run.text.is_ascii()));
    }

    /// Moves the cursor with the shortest possible escape sequence.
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

    /// Switches the terminal to `style`, either relative to the current style or after a reset, whichever is shorter.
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

    /// Draws the styled `parts` over a screen that shows `before`, and returns the encoder's output.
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
    fn many_blanks_are_erased_where_the_terminal_can() {
        let (plain, blanks) = (Style::new(), " ".repeat(12));
        for (style, depth, expected) in [
            (plain, ColorDepth::Ansi16, "^[1;1H^[m^[12X^[14Ca".to_owned()),
            (plain, ColorDepth::None, format!("^[1;1H^[m{blanks}^[2Ca")),
            (plain.on_red(), ColorDepth::Ansi16, format!("^[1;1H^[0;41m{blanks}^[2C^[ma")),
            (plain.underlined(), ColorDepth::Ansi16, format!("^[1;1H^[0;4m{blanks}^[2C^[ma")),
        ] {
            assert_eq!(written("xxxxxxxxxxxx●●x", &[(0, &blanks, style), (14, "a", plain)], depth), expected);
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
