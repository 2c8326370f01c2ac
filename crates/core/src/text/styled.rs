//! Text with *tones*, each of which has one meaning. A terminal shows a tone as a colour, but the words must be
//! understandable without it.

use std::ops::Add;

use super::markup::{self, Fragment};
use super::sanitize::clean;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Tone {
    #[default]
    Plain,
    /// A title, or the subject of a section.
    Strong,
    /// A detail that the reader may skip.
    Quiet,
    /// Something that works or is new.
    Good,
    Warning,
    /// Something that has failed or is being removed.
    Bad,
    Changing,
    Unknown,
    /// Something that has finished, or was stopped on purpose.
    Stopped,
    /// A command that the user can type. It wraps only where a shell allows, so that it can be copied.
    Command,
    /// Like `Command`, for a command or an option in backquotes within a sentence.
    Code,
}

impl Tone {
    pub fn of(self, text: impl AsRef<str>) -> Text {
        Text(vec![(self, clean(text.as_ref()))])
    }

    /// Styles a sentence in this tone, and its parts in backquotes as commands. Use this only for text that pinnace
    /// wrote.
    pub fn prose(self, text: impl AsRef<str>) -> Text {
        let span = |fragment| match fragment {
            Fragment::Words(words) => (self, words.to_owned()),
            Fragment::Code(code) => (Self::Code, format!("`{code}`")),
        };
        markup::fragments(text.as_ref()).into_iter().map(span).collect()
    }
}

/// A line or a paragraph, as spans that each have a tone. It contains no control characters.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, derive_more::Deref)]
pub struct Text(Vec<(Tone, String)>);

impl Text {
    pub fn blank(cells: usize) -> Self {
        Self::from(" ".repeat(cells))
    }

    pub fn is_empty(&self) -> bool {
        self.0.iter().all(|(_, text)| text.is_empty())
    }
}

impl<T: AsRef<str>> From<T> for Text {
    fn from(text: T) -> Self {
        Tone::Plain.of(text)
    }
}

impl FromIterator<(Tone, String)> for Text {
    fn from_iter<I: IntoIterator<Item = (Tone, String)>>(spans: I) -> Self {
        spans.into_iter().fold(Self::default(), |all, (tone, text)| all + tone.of(text))
    }
}

impl<T: Into<Self>> Add<T> for Text {
    type Output = Self;

    fn add(mut self, next: T) -> Self {
        for (tone, text) in next.into().0 {
            match self.0.last_mut() {
                _ if text.is_empty() => {}
                Some((last, before)) if *last == tone => before.push_str(&text),
                _ => self.0.push((tone, text)),
            }
        }
        self
    }
}
