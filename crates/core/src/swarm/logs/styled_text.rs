//! The text of a log line, with the colours that the program gave it.
//!
//! Only colour and bold are kept. Colours are reduced to a few tints that each theme can draw readably. All other
//! terminal control sequences are removed.

use crate::text::sanitize::clean_styled;

/// The maximum number of bytes that are kept of a log line.
pub const LONGEST_LINE: usize = 1_000_000;

/// A sanitized text, with the positions at which its colour or weight changes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ColouredText {
    text: Box<str>,
    styles: Box<[TextStyle]>,
    is_cut: bool,
}

/// A style that applies from one position in a text until the next style begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TextStyle {
    /// The byte offset at which the style begins.
    pub from: u32,
    /// `None` for the default text colour.
    pub tint: Option<Tint>,
    pub bold: bool,
}

/// One of the few colours to which the colours in a log are reduced.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Tint {
    Red,
    Amber,
    Green,
    Cyan,
    Blue,
    Violet,
    Grey,
}

impl ColouredText {
    /// Sanitizes a text with ANSI escape sequences, keeping colour and bold as styles.
    pub fn read(text: &str) -> Self {
        let mut styles: Vec<TextStyle> = Vec::new();
        let text = clean_styled(text, |at, codes| {
            let before = styles.last().copied().unwrap_or(TextStyle { from: 0, tint: None, bold: false });
            let next = TextStyle { from: u32::try_from(at).unwrap_or(u32::MAX), ..changed(before, codes) };
            if (next.tint, next.bold) != (before.tint, before.bold) {
                styles.retain(|style| style.from < next.from);
                styles.push(next);
            }
        });
        Self { text: text.into(), styles: styles.into(), is_cut: false }
    }

    pub fn as_str(&self) -> &str {
        &self.text
    }

    /// Returns the style changes, sorted by position.
    pub fn styles(&self) -> &[TextStyle] {
        &self.styles
    }

    /// Appends a note from pinnace to the text, as `… (NOTE)`.
    #[must_use]
    pub fn with_note(self, note: &str) -> Self {
        Self { text: format!("{}… ({note})", self.text).into(), ..self }
    }

    /// Marks the text as a truncated line, and appends `note` to explain the truncation.
    #[must_use]
    pub fn cut_with_note(self, note: &str) -> Self {
        Self { is_cut: true, ..self.with_note(note) }
    }

    pub fn is_cut(&self) -> bool {
        self.is_cut
    }

    /// Returns the memory that the text takes, in bytes.
    pub fn bytes(&self) -> usize {
        self.text.len() + size_of_val(&*self.styles)
    }
}

/// Applies the codes of one escape sequence (ECMA-48, SGR) to a style.
fn changed(mut style: TextStyle, codes: &str) -> TextStyle {
    let mut codes = codes.split([';', ':']).map(|code| if code.is_empty() { Some(0) } else { code.parse().ok() });
    while let Some(code) = codes.next() {
        match code {
            Some(0) => (style.tint, style.bold) = (None, false),
            Some(1) => style.bold = true,
            Some(22) => style.bold = false,
            Some(39) => style.tint = None,
            Some(code @ 30..=37) => style.tint = named(code - 30),
            Some(code @ 90..=97) => style.tint = named(code - 82),
            Some(code @ (38 | 48)) => {
                let mut next = || codes.next().flatten().unwrap_or(0);
                let tint = match next() {
                    5 => indexed(next()),
                    2 => mixed(next(), next(), next()),
                    _ => None,
                };
                // A background colour (48) is parsed and then dropped.
                if code == 38 {
                    style.tint = tint;
                }
            }
            _ => {}
        }
    }
    style
}

/// Maps one of the 16 ANSI colours to a tint. Black and white become the default colour, because one of them is the
/// background.
fn named(color: u16) -> Option<Tint> {
    match color {
        8 => Some(Tint::Grey),
        1 | 9 => Some(Tint::Red),
        2 | 10 => Some(Tint::Green),
        3 | 11 => Some(Tint::Amber),
        4 | 12 => Some(Tint::Blue),
        5 | 13 => Some(Tint::Violet),
        6 | 14 => Some(Tint::Cyan),
        _ => None,
    }
}

/// Maps one of the 256 terminal colours to a tint. The palette consists of 16 named colours, a 6×6×6 cube, and greys.
fn indexed(color: u16) -> Option<Tint> {
    match color {
        0..=15 => named(color),
        16..=231 => {
            let level = |steps: u16| (color - 16) / steps % 6 * 51;
            mixed(level(36), level(6), level(1))
        }
        232..=245 => Some(Tint::Grey),
        _ => None,
    }
}

/// Maps an RGB colour to a tint, by its hue.
fn mixed(red: u16, green: u16, blue: u16) -> Option<Tint> {
    let [red, green, blue] = [red, green, blue].map(|part| i32::from(part.min(255)));
    let (most, least) = (red.max(green).max(blue), red.min(green).min(blue));
    let range = most - least;
    if range < 48 {
        return (64..160).contains(&most).then_some(Tint::Grey);
    }
    let hue = match most {
        _ if most == red => (60 * (green - blue) / range).rem_euclid(360),
        _ if most == green => 120 + 60 * (blue - red) / range,
        _ => 240 + 60 * (red - green) / range,
    };
    Some(match hue {
        20..70 => Tint::Amber,
        70..165 => Tint::Green,
        165..200 => Tint::Cyan,
        200..255 => Tint::Blue,
        255..345 => Tint::Violet,
        _ => Tint::Red,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn styled(text: &str) -> (String, Vec<(u32, Option<Tint>, bool)>) {
        let read = ColouredText::read(text);
        (read.as_str().to_owned(), read.styles().iter().map(|style| (style.from, style.tint, style.bold)).collect())
    }

    #[test]
    fn only_colour_and_bold_are_kept() {
        for (text, plain, styles) in [
            ("plain", "plain", vec![]),
            ("\x1b[31mred\x1b[0m plain", "red plain", vec![(0, Some(Tint::Red), false), (3, None, false)]),
            (
                "a \x1b[1;33mb\x1b[22mc\x1b[m",
                "a bc",
                vec![(2, Some(Tint::Amber), true), (3, Some(Tint::Amber), false), (4, None, false)],
            ),
            ("\x1b[4;5;7;41mloud\x1b[2J\x1b]0;title\x07\x1b[8mhidden", "loudhidden", vec![]),
            (
                "\x1b[38;5;196mr\x1b[38;2;0;0;255mb\x1b[48;5;196mb",
                "rbb",
                vec![(0, Some(Tint::Red), false), (1, Some(Tint::Blue), false)],
            ),
            ("\x1b[30mblack\x1b[97mwhite\x1b[90mgrey", "blackwhitegrey", vec![(10, Some(Tint::Grey), false)]),
            ("\x1b[31m\x1b[32mgreen", "green", vec![(0, Some(Tint::Green), false)]),
            ("\u{9b}35mviolet", "violet", vec![(0, Some(Tint::Violet), false)]),
            ("\x1b[31", "", vec![]),
            ("\x1b[99999999999999999999m\x1b[38mx", "x", vec![]),
        ] {
            assert_eq!(styled(text), (plain.to_owned(), styles), "{text:?}");
        }
    }

    proptest::proptest! {
        #[test]
        fn nothing_is_left_that_a_terminal_obeys(text in "[\\x1b\\[;0-9mKa-c\\n]*") {
            let read = ColouredText::read(&text);
            proptest::prop_assert!(!read.as_str().chars().any(char::is_control));
            proptest::prop_assert_eq!(read.as_str(), crate::text::sanitize::clean(&text));
            proptest::prop_assert!(read.styles().iter().all(|style| read.as_str().is_char_boundary(style.from as usize)));
            proptest::prop_assert!(read.styles().is_sorted_by(|one, next| one.from < next.from));
        }
    }
}
