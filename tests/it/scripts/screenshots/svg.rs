//! Renders a screen as SVG, which stays sharp at any size. Equal screens produce identical files.

use std::fmt::Write as _;

use ratatui::buffer::{Buffer, Cell};
use ratatui::style::{Color, Modifier};

/// The width and height of a cell, in SVG units.
const CELL: (usize, usize) = (8, 17);
const MARGIN: usize = 8;

/// A terminal's colour palette. The default theme relies on the terminal for these colours.
pub struct TerminalColors {
    pub name: &'static str,
    background: u32,
    text: u32,
    /// Red, green, yellow, blue, magenta and cyan.
    hues: [u32; 6],
}

pub const TERMINALS: [TerminalColors; 2] = [
    TerminalColors {
        name: "dark",
        background: 0x0d_11_17,
        text: 0xdd_dd_dd,
        hues: [0xf1_5c_5c, 0x3f_c5_7b, 0xe5_c0_4b, 0x5b_9b_f0, 0xc6_78_dd, 0x3c_bc_d4],
    },
    TerminalColors {
        name: "light",
        background: 0xff_ff_ff,
        text: 0x1f_23_28,
        hues: [0xcf_22_2e, 0x11_63_29, 0x7d_4e_00, 0x09_69_da, 0x82_50_df, 0x1b_7c_83],
    },
];

/// How a cell looks in a terminal.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Look {
    text: u32,
    background: u32,
    is_bold: bool,
}

/// Adjacent cells on one line, drawn as one `text` element.
struct TextRun {
    x: usize,
    text: String,
    cells: usize,
    look: Look,
}

pub fn svg(buffer: &Buffer, terminal: &TerminalColors) -> String {
    picture(buffer, terminal, &cells(buffer, terminal))
}

/// Draws a looping animation that shows each buffer for its number of seconds. Viewers without animation support show
/// the first buffer.
pub fn animation(frames: &[(Buffer, u32)], terminal: &TerminalColors) -> String {
    let total: u32 = frames.iter().map(|(_, seconds)| seconds).sum();
    let (mut out, mut start) = (String::new(), 0);
    for (buffer, seconds) in frames {
        let [from, to] = [start, start + seconds].map(|at| f64::from(at) / f64::from(total));
        let _ = write!(
            out,
            "<g opacity=\"{}\">\n<animate attributeName=\"opacity\" calcMode=\"discrete\" values=\"0;1;0\" \
             keyTimes=\"0;{from:.3};{to:.3}\" dur=\"{total}s\" repeatCount=\"indefinite\"/>\n{}</g>\n",
            u8::from(start == 0),
            cells(buffer, terminal)
        );
        start += seconds;
    }
    picture(&frames[0].0, terminal, &out)
}

fn picture(buffer: &Buffer, terminal: &TerminalColors, content: &str) -> String {
    let (columns, rows) = (usize::from(buffer.area.width), usize::from(buffer.area.height));
    let (width, height) = (columns * CELL.0 + 2 * MARGIN, rows * CELL.1 + 2 * MARGIN);
    format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 {width} {height}\" font-size=\"13\" \
         font-family=\"ui-monospace,SFMono-Regular,Menlo,Consolas,'DejaVu Sans Mono',monospace\">\n\
         <rect width=\"{width}\" height=\"{height}\" rx=\"6\" fill=\"#{:06x}\"/>\n{content}</svg>\n",
        terminal.background
    )
}

fn cells(buffer: &Buffer, terminal: &TerminalColors) -> String {
    let mut out = String::new();
    for y in 0..buffer.area.height {
        let top = MARGIN + usize::from(y) * CELL.1;
        for run in runs(buffer, y, terminal) {
            let (left, width) = (MARGIN + run.x * CELL.0, run.cells * CELL.0);
            if run.look.background != terminal.background {
                let fill = format!("#{:06x}", run.look.background);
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
    // An explicit text length keeps the columns aligned in any font.
    let length = (run.cells - (run.text.len() - text.len())) * CELL.0;
    let weight = if run.look.is_bold { " font-weight=\"bold\"" } else { "" };
    let text = text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace(' ', "\u{a0}");
    let fill = format!("#{:06x}", run.look.text);
    let x = x + blanks * CELL.0;
    let _ = writeln!(out, "<text x=\"{x}\" y=\"{y}\" fill=\"{fill}\"{weight} textLength=\"{length}\">{text}</text>");
}

/// Joins adjacent cells that have the same style. Each symbol gets its own run, because its glyph may come from another
/// font.
fn runs(buffer: &Buffer, y: u16, terminal: &TerminalColors) -> Vec<TextRun> {
    let mut runs: Vec<TextRun> = Vec::new();
    let mut covered = 0;
    for x in 0..buffer.area.width {
        if covered > 0 {
            covered -= 1;
            continue;
        }
        let cell = &buffer[(x, y)];
        let (symbol, look) = (cell.symbol(), terminal.look(cell));
        let cells = pinnace_pages::wrap::width(symbol).max(1);
        covered = cells - 1;
        match runs.last_mut() {
            Some(last) if last.look == look && last.text.is_ascii() && symbol.is_ascii() => {
                last.text.push_str(symbol);
                last.cells += cells;
            }
            _ => runs.push(TextRun { x: usize::from(x), text: symbol.to_owned(), cells, look }),
        }
    }
    runs
}

impl TerminalColors {
    fn look(&self, cell: &Cell) -> Look {
        let (mut text, mut background) = (self.rgb(cell.fg, self.text), self.rgb(cell.bg, self.background));
        if cell.modifier.contains(Modifier::DIM) {
            let [text_bytes, below] = [text, background].map(u32::to_be_bytes);
            text = u32::from_be_bytes(std::array::from_fn(|at| text_bytes[at] / 3 * 2 + below[at] / 3));
        }
        if cell.modifier.contains(Modifier::REVERSED) {
            (text, background) = (background, text);
        }
        Look { text, background, is_bold: cell.modifier.contains(Modifier::BOLD) }
    }

    fn rgb(&self, color: Color, own: u32) -> u32 {
        let [red, green, blue] = match color {
            Color::Reset => return own,
            Color::Red | Color::LightRed => return self.hues[0],
            Color::Green | Color::LightGreen => return self.hues[1],
            Color::Yellow | Color::LightYellow => return self.hues[2],
            Color::Blue | Color::LightBlue => return self.hues[3],
            Color::Magenta | Color::LightMagenta => return self.hues[4],
            Color::Cyan | Color::LightCyan => return self.hues[5],
            Color::Rgb(red, green, blue) => [red, green, blue],
            Color::Indexed(grey @ 232..) => [8 + (grey - 232) * 10; 3],
            Color::Indexed(index @ 16..) => {
                let steps = [(index - 16) / 36, (index - 16) / 6 % 6, (index - 16) % 6];
                steps.map(|step| if step == 0 { 0 } else { 55 + 40 * step })
            }
            _ => panic!("the pictures have no value for {color}"),
        };
        u32::from_be_bytes([0, red, green, blue])
    }
}

#[test]
fn a_colour_of_the_256_has_its_value() {
    assert_eq!(TERMINALS[0].rgb(Color::Indexed(210), 0), 0xff_87_87);
}

#[test]
fn each_frame_of_an_animation_has_its_share_of_the_time() {
    let frames = [(Buffer::with_lines(["one"]), 1), (Buffer::with_lines(["two"]), 3)];
    let picture = animation(&frames, &TERMINALS[0]);
    let times: Vec<&str> = picture.split("keyTimes=\"").skip(1).filter_map(|rest| rest.split('"').next()).collect();
    assert_eq!(times, ["0;0.000;0.250", "0;0.250;1.000"]);
}
