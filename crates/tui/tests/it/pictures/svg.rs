//! Pictures of a screen as SVG: text that is sharp at any size, and equal bytes for equal screens.

use std::fmt::Write as _;

use ratatui::buffer::Buffer;
use ratatui::style::{Color, Modifier, Style};

/// The size of a cell, in units of the picture.
const CELL: (usize, usize) = (8, 17);
/// The room around the screen.
const MARGIN: usize = 8;

/// Cells beside each other on one line, drawn as one text.
struct TextRun {
    x: usize,
    text: String,
    cells: usize,
    style: Style,
}

/// Draws a buffer; `screen` has the colours of cells without their own.
pub fn svg(buffer: &Buffer, screen: Style) -> String {
    let (columns, rows) = (usize::from(buffer.area.width), usize::from(buffer.area.height));
    let (width, height) = (columns * CELL.0 + 2 * MARGIN, rows * CELL.1 + 2 * MARGIN);
    let mut out = format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {width} {height}\" font-size=\"13\" \
         font-family=\"ui-monospace,SFMono-Regular,Menlo,Consolas,'DejaVu Sans Mono',monospace\">\n\
         <rect width=\"{width}\" height=\"{height}\" rx=\"6\" fill=\"{}\"/>\n",
        hex(screen.bg).unwrap_or_default()
    );
    for y in 0..buffer.area.height {
        let top = MARGIN + usize::from(y) * CELL.1;
        for run in runs(buffer, y, screen) {
            let (left, width) = (MARGIN + run.x * CELL.0, run.cells * CELL.0);
            if run.style.bg != screen.bg {
                let fill = hex(run.style.bg).unwrap_or_default();
                let _ = writeln!(out, "<path fill=\"{fill}\" d=\"M{left} {top}h{width}v{}h-{width}z\"/>", CELL.1);
            }
            if !run.text.trim().is_empty() {
                put_text(&mut out, &run, (left, top + 13));
            }
        }
    }
    out + "</svg>\n"
}

fn put_text(out: &mut String, run: &TextRun, (x, y): (usize, usize)) {
    let blanks = run.text.len() - run.text.trim_start().len();
    let text = run.text.trim();
    // The length keeps the columns in line, whatever font the reader has.
    let length = (run.cells - (run.text.len() - text.len())) * CELL.0;
    let weight = if run.style.add_modifier.contains(Modifier::BOLD) { " font-weight=\"bold\"" } else { "" };
    let text = text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace(' ', "\u{a0}");
    let fill = hex(run.style.fg).unwrap_or_default();
    let x = x + blanks * CELL.0;
    let _ = writeln!(out, "<text x=\"{x}\" y=\"{y}\" fill=\"{fill}\"{weight} textLength=\"{length}\">{text}</text>");
}

/// Joins the cells of a line that have the same style. Each symbol stands alone: its glyph may come from another font.
fn runs(buffer: &Buffer, y: u16, screen: Style) -> Vec<TextRun> {
    let mut runs: Vec<TextRun> = Vec::new();
    let mut covered = 0;
    for x in 0..buffer.area.width {
        if covered > 0 {
            covered -= 1;
            continue;
        }
        let cell = &buffer[(x, y)];
        let (symbol, style) = (cell.symbol(), screen.patch(known(cell.style())));
        let cells = pinnace_tui::wrap::width(symbol).max(1);
        covered = cells - 1;
        match runs.last_mut() {
            Some(last) if last.style == style && last.text.is_ascii() && symbol.is_ascii() => {
                last.text.push_str(symbol);
                last.cells += cells;
            }
            _ => runs.push(TextRun { x: usize::from(x), text: symbol.to_owned(), cells, style }),
        }
    }
    runs
}

/// Returns a style without the colours that mean the terminal's own.
fn known(style: Style) -> Style {
    let own = |color: Option<Color>| color.filter(|color| *color != Color::Reset);
    Style { fg: own(style.fg), bg: own(style.bg), underline_color: None, ..style }
}

fn hex(color: Option<Color>) -> Option<String> {
    match color {
        Some(Color::Rgb(red, green, blue)) => Some(format!("#{red:02x}{green:02x}{blue:02x}")),
        _ => None,
    }
}
