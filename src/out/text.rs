//! Text with tones. Each tone has one meaning, and none is needed to understand the words.

use std::ops::Add;

use anstyle::{AnsiColor, Style};
use pinnace_core::report::inspect::LineTone;
use pinnace_core::text::invocation::Invocation;
use pinnace_core::text::sanitize::clean;
use pinnace_tui::wrap::{end, middle, width};
use textwrap::core::Fragment;
use textwrap::wrap_algorithms::wrap_first_fit;

/// The fewest cells to which the name of an image is cut.
const SHORTEST_NAME: usize = 5;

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
    /// What can be typed. It is broken only as a shell allows, so that it can be copied.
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

impl From<LineTone> for Tone {
    fn from(tone: LineTone) -> Self {
        match tone {
            LineTone::Bad => Self::Bad,
            LineTone::Warn => Self::Warning,
            LineTone::Good => Self::Good,
            LineTone::Quiet => Self::Quiet,
            LineTone::Plain => Self::Plain,
        }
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

    /// Adds the cluster to what can be typed.
    pub(super) fn complete(&mut self, invocation: &Invocation) {
        for span in self.0.iter_mut().filter(|span| span.tone == Tone::Command) {
            let is_quoted = span.text.starts_with('`');
            span.text =
                clean(&if is_quoted { invocation.sentence(&span.text) } else { invocation.complete(&span.text) });
        }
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

    /// Takes cells from the name of an image, and only then from its tag.
    pub(super) fn cut_image(&self, cells: usize) -> Self {
        let excess = self.width().saturating_sub(cells);
        let mut cut = self.clone();
        if let Some(first) = cut.0.first_mut()
            && let Some((name, tag)) = first.text.split_once(':')
        {
            let room = width(&first.text).saturating_sub(excess);
            let name = end(name, width(name).saturating_sub(excess).max(SHORTEST_NAME));
            first.text = format!("{name}:{}", cut_tag(tag, room.saturating_sub(width(&name) + 1)));
        }
        cut.cut(cells)
    }

    /// Breaks it at blanks. A word that is wider than a line stays whole, and such a command goes on after a backslash.
    pub(super) fn wrapped(&self, cells: usize) -> Vec<Self> {
        let words: Vec<Word> = self.words().into_iter().flat_map(|word| word.continued(cells)).collect();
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

impl Word {
    /// Splits a command that is wider than a line where a shell allows it: at blanks outside of quotes.
    fn continued(self, cells: usize) -> Vec<Self> {
        const MARK: &str = " \\";
        if self.text.width() <= cells {
            return vec![self];
        }
        let mut arguments = vec![Text::default()];
        let mut quote = None;
        for span in &self.text.0 {
            for letter in span.text.chars() {
                match (letter, quote) {
                    (' ', None) => {
                        arguments.push(Text::default());
                        continue;
                    }
                    ('\'' | '"', None) => quote = Some(letter),
                    _ if quote == Some(letter) => quote = None,
                    _ => {}
                }
                if let Some(last) = arguments.last_mut() {
                    last.push(span.tone, letter.encode_utf8(&mut [0; 4]));
                }
            }
        }

        let mut parts = Vec::new();
        let mut part = Text::default();
        for argument in arguments {
            if part.is_empty() {
                part = argument;
            } else if part.width() + 1 + argument.width() + MARK.len() <= cells {
                part = part + Tone::Command.of(" ") + argument;
            } else {
                parts.push(Self { text: part + Tone::Command.of(MARK), blanks: 1 });
                part = argument;
            }
        }
        parts.push(Self { text: part, blanks: self.blanks });
        parts
    }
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

/// Wraps a text beside its lead.
pub(super) fn hanging(lead: &Text, text: &Text, room: Option<usize>) -> Vec<Text> {
    let Some(room) = room else { return vec![lead.clone() + text.clone()] };
    let leads = std::iter::once(lead.clone()).chain(std::iter::repeat(Text::blank(lead.width())));
    leads.zip(text.wrapped(room.saturating_sub(lead.width()))).map(|(lead, line)| lead + line).collect()
}

/// Cuts a tag, and keeps its last part whole where it can: the end of a commit would pass for another one.
fn cut_tag(tag: &str, cells: usize) -> String {
    match tag.rsplit_once('-') {
        Some((_, last)) if width(tag) > cells && width(last) < cells => end(tag, cells - width(last)) + last,
        _ => end(tag, cells),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_break_at_blanks_and_commands_as_in_a_shell() {
        for (text, expected) in [
            ("one two three four", &["one two", "three four"][..]),
            ("run `ls -l a`, then wait", &["run", "`ls -l a`,", "then wait"]),
            ("run `echo a 'b c d' e` now", &["run", "`echo a \\", "'b c d' \\", "e` now"]),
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
