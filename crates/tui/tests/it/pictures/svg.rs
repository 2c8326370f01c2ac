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
    picture(buffer, screen, &cells(buffer, screen))
}

/// Draws buffers one after another, each for so many seconds, in a loop. Without animations, the first one stays.
pub fn animation(frames: &[(Buffer, u32)], screen: Style) -> String {
    let total: u32 = frames.iter().map(|(_, seconds)| seconds).sum();
    let (mut out, mut start) = (String::new(), 0);
    for (buffer, seconds) in frames {
        let [from, to] = [start, start + seconds].map(|at| f64::from(at) / f64::from(total));
        let _ = write!(
            out,
            "<g opacity=\"{}\">\n<animate attributeName=\"opacity\" calcMode=\"discrete\" values=\"0;1;0\" \
             keyTimes=\"0;{from:.3};{to:.3}\" dur=\"{total}s\" repeatCount=\"indefinite\"/>\n{}</g>\n",
            u8::from(start == 0),
            cells(buffer, screen)
        );
        start += seconds;
    }
    picture(&frames[0].0, screen, &out)
}

fn picture(buffer: &Buffer, screen: Style, content: &str) -> String {
    let (columns, rows) = (usize::from(buffer.area.width), usize::from(buffer.area.height));
    let (width, height) = (columns * CELL.0 + 2 * MARGIN, rows * CELL.1 + 2 * MARGIN);
    format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {width} {height}\" font-size=\"13\" \
         font-family=\"ui-monospace,SFMono-Regular,Menlo,Consolas,'DejaVu Sans Mono',monospace\">\n\
         <rect width=\"{width}\" height=\"{height}\" rx=\"6\" fill=\"{}\"/>\n{content}</svg>\n",
        hex(screen.bg).unwrap_or_default()
    )
}

fn cells(buffer: &Buffer, screen: Style) -> String {
    let mut out = String::new();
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
    out
}

fn put_text(out: &mut String, run: &TextRun, (x, y): (usize, usize)) {
    let blanks = run.text.len() - run.text.trim_start().len();
    let text = run.text.trim();
    // The length keeps the columns in line, whatever font the reader has.
    let length = (run.cells - (run.text.len() - text.len())) * CELL.0;
    let weight = if run.style.add_modifier.contains(Modifier::BOLD) { " font-weight=\"bold\"" } else { "" };
    let dim = if run.style.add_modifier.contains(Modifier::DIM) { " opacity=\".6\"" } else { "" };
    let text = text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace(' ', "\u{a0}");
    let fill = hex(run.style.fg).unwrap_or_default();
    let x = x + blanks * CELL.0;
    let _ =
        writeln!(out, "<text x=\"{x}\" y=\"{y}\" fill=\"{fill}\"{weight}{dim} textLength=\"{length}\">{text}</text>");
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

/// Returns a colour as a dark terminal shows it.
fn hex(color: Option<Color>) -> Option<String> {
    let (red, green, blue) = match color? {
        Color::Rgb(red, green, blue) => (red, green, blue),
        Color::Red | Color::LightRed => (0xf1, 0x5c, 0x5c),
        Color::Green | Color::LightGreen => (0x3f, 0xc5, 0x7b),
        Color::Yellow | Color::LightYellow => (0xe5, 0xc0, 0x4b),
        Color::Blue | Color::LightBlue => (0x5b, 0x9b, 0xf0),
        Color::Magenta | Color::LightMagenta => (0xc6, 0x78, 0xdd),
        Color::Cyan | Color::LightCyan => (0x3c, 0xbc, 0xd4),
        Color::DarkGray => (0x80, 0x80, 0x80),
        Color::Gray | Color::White => (0xe5, 0xe5, 0xe5),
        Color::Indexed(grey @ 232..) => [8 + (grey - 232) * 10; 3].into(),
        Color::Indexed(index @ 16..) => {
            let steps = [(index - 16) / 36, (index - 16) / 6 % 6, (index - 16) % 6];
            steps.map(|step| if step == 0 { 0 } else { 55 + 40 * step }).into()
        }
        _ => return None,
    };
    Some(format!("#{red:02x}{green:02x}{blue:02x}"))
}

#[test]
fn a_colour_of_the_256_has_its_value() {
    assert_eq!(hex(Some(Color::Indexed(210))).as_deref(), Some("#ff8787"));
}

#[test]
fn each_frame_of_an_animation_has_its_share_of_the_time() {
    let frames = [(Buffer::with_lines(["one"]), 1), (Buffer::with_lines(["two"]), 3)];
    let picture = animation(&frames, Style::new());
    let times: Vec<&str> = picture.split("keyTimes=\"").skip(1).filter_map(|rest| rest.split('"').next()).collect();
    assert_eq!(times, ["0;0.000;0.250", "0;0.250;1.000"]);
}
