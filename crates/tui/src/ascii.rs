//! ASCII output for terminals without UTF-8. Screens always draw Unicode, and one pass over the finished frame replaces
//! every non-ASCII character.

use ratatui::buffer::Buffer;

/// The non-ASCII characters that screens draw, grouped by their ASCII replacement.
const STAND_INS: [(&str, char); 22] = [
    ("╭╮╰╯├┤✓", '+'),
    ("─–—·∅", '-'),
    ("│┆", '|'),
    ("┃◆█▇", '#'),
    ("━‖▆▅", '='),
    ("▌▸▶→›↳", '>'),
    ("←‹", '<'),
    ("▾▼↓", 'v'),
    ("▲↑", '^'),
    ("✖×", 'x'),
    ("●", '*'),
    ("○◌", 'o'),
    ("◐◔", '%'),
    ("…≈", '~'),
    ("“”„", '"'),
    ("‘’", '\''),
    ("▁", '_'),
    ("▂", '.'),
    ("▃▄", ':'),
    ("↻", '@'),
    ("µ", 'u'),
    ("\u{a0}", ' '),
];

fn stand_in(c: char) -> char {
    if c.is_ascii() {
        return c;
    }
    STAND_INS.iter().find(|(all, _)| all.contains(c)).map_or('?', |(_, plain)| *plain)
}

pub fn text(text: &str) -> String {
    text.chars().map(stand_in).collect()
}

/// Replaces every non-ASCII character in a frame. The second cell of a wide character is already blank.
pub(crate) fn restrict(buffer: &mut Buffer) {
    for cell in buffer.content.iter_mut().filter(|cell| !cell.symbol().is_ascii()) {
        let first = cell.symbol().chars().next().map_or(' ', stand_in);
        cell.set_char(first);
    }
}
