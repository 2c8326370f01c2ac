//! Text with tones. Each tone has one meaning, and none is needed to understand the words.

use std::ops::Add;

use anstyle::{AnsiColor, Style};
use pinnace_core::text::sanitize::clean;
use pinnace_tui::wrap::{middle, width};
use textwrap::core::Fragment;
use textwrap::wrap_algorithms::wrap_first_fit;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Tone {
    Plain,
    /// A title, or the name of what a section is about.
    Strong,
    /// What may be skipped.
    Quiet,
    /// It works, or it is new.
    Good,
    /// It needs a look.
    Warning,
    /// It has failed, or it is removed.
    Bad,
    /// What can be typed. It is never broken, so that it can be copied.
    Command,
}

impl Tone {
    fn style(self) -> Style {
        match self {
            Self::Plain => Style::new(),
            Self::Strong => Style::new().bold(),
            Self::Quiet => Style::new().dimmed(),
            Self::Good => AnsiColor::Green.on_default(),
            Self::Warning => AnsiColor::Yellow.on_default(),
            Self::Bad => AnsiColor::Red.on_default().bold(),
            Self::Command => AnsiColor::Cyan.on_default(),
        }
    }

    pub fn of(self, text: impl AsRef<str>) -> Text {
        Text(vec![Span { tone: self, text: clean(text.as_ref()) }])
    }

    /// Like [`Tone::of`], for our own sentences: what stands in backquotes can be typed.
    pub fn prose(self, text: impl AsRef<str>) -> Text {
        let mut prose = Text::default();
        let mut rest = text.as_ref();
        while let Some((before, after)) = rest.split_once('`')
            && let Some((command, after)) = after.split_once('`')
        {
            prose = prose + self.of(before) + Self::Command.of(format!("`{command}`"));
            rest = after;
        }
        prose + self.of(rest)
    }
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Span {
    tone: Tone,
    text: String,
}

/// One line, or one paragraph, without control characters.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Text(Vec<Span>);

impl<T: AsRef<str>> From<T> for Text {
    fn from(text: T) -> Self {
        Tone::Plain.of(text)
    }
}

impl<T: Into<Self>> Add<T> for Text {
    type Output = Self;

    fn add(mut self, next: T) -> Self {
        for span in next.into().0 {
            self.push(span.tone, &span.text);
        }
        self
    }
}

impl Text {
    fn push(&mut self, tone: Tone, text: &str) {
        match self.0.last_mut() {
            _ if text.is_empty() => {}
            Some(last) if last.tone == tone => last.text.push_str(text),
            _ => self.0.push(Span { tone, text: text.to_owned() }),
        }
    }

    pub fn width(&self) -> usize {
        self.0.iter().map(|span| width(&span.text)).sum()
    }

    pub fn is_empty(&self) -> bool {
        self.0.iter().all(|span| span.text.is_empty())
    }

    pub(super) fn blank(cells: usize) -> Self {
        Self::from(" ".repeat(cells))
    }

    /// Takes cells out of the middle of its widest part.
    pub fn cut(&self, cells: usize) -> Self {
        let excess = self.width().saturating_sub(cells);
        let mut cut = self.clone();
        if let Some(widest) = cut.0.iter_mut().max_by_key(|span| width(&span.text)) {
            widest.text = middle(&widest.text, width(&widest.text).saturating_sub(excess));
        }
        cut
    }

    /// Breaks it at blanks. A word that is wider than a line stays whole.
    pub(super) fn wrapped(&self, cells: usize) -> Vec<Self> {
        let words = self.words();
        let mut lines = Vec::new();
        for words in wrap_first_fit(&words, &[as_width(cells)]) {
            let mut line = Self::default();
            let mut blanks = 0;
            for word in words {
                line = line + Self::blank(blanks) + word.text.clone();
                blanks = word.blanks;
            }
            lines.push(line);
        }
        lines
    }

    fn words(&self) -> Vec<Word> {
        let mut words = Vec::new();
        let mut word = Word::default();
        for span in &self.0 {
            for letter in span.text.chars() {
                if letter == ' ' && span.tone != Tone::Command {
                    word.blanks += 1;
                    continue;
                }
                if word.blanks > 0 {
                    words.push(std::mem::take(&mut word));
                }
                word.text.push(span.tone, letter.encode_utf8(&mut [0; 4]));
            }
        }
        words.push(word);
        words
    }

    pub(super) fn render(&self, has_colour: bool) -> String {
        let mut line = String::new();
        for Span { tone, text } in &self.0 {
            let style = if has_colour { tone.style() } else { Style::new() };
            line.extend([style.render().to_string(), text.clone(), style.render_reset().to_string()]);
        }
        line.trim_end().to_owned()
    }
}

#[derive(Debug, Default)]
struct Word {
    text: Text,
    /// The blanks after it.
    blanks: usize,
}

impl Fragment for Word {
    fn width(&self) -> f64 {
        as_width(self.text.width())
    }

    fn whitespace_width(&self) -> f64 {
        as_width(self.blanks)
    }

    fn penalty_width(&self) -> f64 {
        0.0
    }
}

fn as_width(cells: usize) -> f64 {
    u32::try_from(cells).unwrap_or(u32::MAX).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_break_at_blanks_but_not_in_a_command() {
        for (text, expected) in [
            ("one two three four", &["one two", "three four"][..]),
            ("run `pinnace why api`, then wait", &["run", "`pinnace why api`,", "then wait"]),
            ("an odd ` stays text", &["an odd `", "stays text"]),
            ("  a  b", &["  a  b"]),
            ("日本語 日本語", &["日本語", "日本語"]),
            ("", &[""]),
        ] {
            let lines: Vec<String> =
                Tone::Plain.prose(text).wrapped(10).iter().map(|line| line.render(false)).collect();
            assert_eq!(lines, expected);
        }
    }

    #[test]
    fn only_tones_bring_escape_codes() {
        assert_eq!((Tone::Good.of("ok") + " then").render(true), "\x1b[32mok\x1b[0m then");
        assert!(!Text::from("\x1b[2Jgone").render(true).contains('\x1b'));
    }
}
