//! The screen for terminals without UTF-8. Views draw as always, and each character is replaced afterwards.

use ratatui::buffer::Buffer;

/// The characters that views use, each with the one that stands for them.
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

/// Replaces all that is not ASCII in a frame. The second cell of a wide character is blank already.
pub(crate) fn restrict(buffer: &mut Buffer) {
    for cell in buffer.content.iter_mut().filter(|cell| !cell.symbol().is_ascii()) {
        let first = cell.symbol().chars().next().map_or(' ', stand_in);
        cell.set_char(first);
    }
}
