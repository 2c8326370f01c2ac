//! Text with *tones*, which are colours that each have one meaning. The words must always be understandable without the
//! colours.

use std::ops::Add;

use anstyle::{AnsiColor, Style};
use pinnace_core::report::inspect::LineTone;
use pinnace_core::text::invocation::Invocation;
use pinnace_core::text::markup;
use pinnace_core::text::sanitize::clean;
use pinnace_tui::wrap::{end, middle, width};
use textwrap::core::Fragment;
use textwrap::wrap_algorithms::wrap_first_fit;

/// The minimum width to which an image's name is truncated.
const SHORTEST_NAME: usize = 5;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Tone {
    Plain,
    /// Bold, for titles and for the subject of a section.
    Strong,
    /// Dimmed, for details that the reader may skip.
    Quiet,
    /// Green, for something that works or is new.
    Good,
    /// Yellow, for something that needs attention.
    Warning,
    /// Bold red, for something that failed or is being removed.
    Bad,
    /// Cyan, for a command that the user can type. It wraps only where a shell allows, so that it can be copied.
    Command,
    /// Like `Command`, for a command or an option in backquotes within a sentence.
    Code,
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
            Self::Command | Self::Code => AnsiColor::Cyan.on_default(),
        }
    }

    pub fn of(self, text: impl AsRef<str>) -> Text {
        Text(vec![Span { tone: self, text: clean(text.as_ref()) }])
    }

    /// Styles a sentence in this tone, and its parts in backquotes as commands. Use this only for text that pinnace
    /// wrote.
    pub fn prose(self, text: impl AsRef<str>) -> Text {
        let mut prose = Text::default();
        for fragment in markup::fragments(text.as_ref()) {
            prose = prose
                + match fragment {
                    markup::Fragment::Words(words) => self.of(words),
                    markup::Fragment::Code(code) => Self::Code.of(format!("`{code}`")),
                };
        }
        prose
    }

    fn is_typed(self) -> bool {
        matches!(self, Self::Command | Self::Code)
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

/// A styled line or paragraph that contains no control characters.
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

    /// Adds the user's cluster options to each command in the text.
    pub(super) fn complete(&mut self, invocation: &Invocation) {
        for span in &mut self.0 {
            match span.tone {
                Tone::Command => span.text = clean(&invocation.complete(&span.text)),
                Tone::Code => span.text = clean(&invocation.sentence(&span.text)),
                _ => {}
            }
        }
    }

    pub(super) fn blank(cells: usize) -> Self {
        Self::from(" ".repeat(cells))
    }

    /// Shortens the text to `cells` columns by removing the middle of its widest span.
    pub fn cut(&self, cells: usize) -> Self {
        let excess = self.width().saturating_sub(cells);
        let mut cut = self.clone();
        if let Some(widest) = cut.0.iter_mut().max_by_key(|span| width(&span.text)) {
            widest.text = middle(&widest.text, width(&widest.text).saturating_sub(excess));
        }
        cut
    }

    /// Shortens an image reference to `cells` columns. The name is shortened first, and the tag only if necessary.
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

    /// Wraps the text at spaces to `cells` columns. An overlong word is not split, and an overlong command is continued
    /// with a backslash.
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
                if letter == ' ' && !span.tone.is_typed() {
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
    /// The number of spaces after the word.
    blanks: usize,
}

impl Word {
    /// Splits a command that is wider than a line at spaces outside quotes, and ends each part but the last with a
    /// backslash.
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

        let tone = self.text.0.iter().map(|span| span.tone).find(|tone| tone.is_typed()).unwrap_or(Tone::Command);
        let mut parts = Vec::new();
        let mut part = Text::default();
        for argument in arguments {
            if part.is_empty() {
                part = argument;
            } else if part.width() + 1 + argument.width() + MARK.len() <= cells {
                part = part + tone.of(" ") + argument;
            } else {
                parts.push(Self { text: part + tone.of(MARK), blanks: 1 });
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

/// Wraps `text` with a hanging indent. The first line starts with `lead`, and the other lines are indented to match.
pub(super) fn hanging(lead: &Text, text: &Text, room: Option<usize>) -> Vec<Text> {
    let Some(room) = room else { return vec![lead.clone() + text.clone()] };
    let leads = std::iter::once(lead.clone()).chain(std::iter::repeat(Text::blank(lead.width())));
    leads.zip(text.wrapped(room.saturating_sub(lead.width()))).map(|(lead, line)| lead + line).collect()
}

/// Shortens a tag, but keeps the part after the last `-` whole if possible. A truncated commit hash could be mistaken
/// for another commit.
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
