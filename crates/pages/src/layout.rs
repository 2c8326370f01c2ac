//! Shortens and wraps texts. A word is never split, so that it can be copied.

use textwrap::core::Fragment;
use textwrap::wrap_algorithms::wrap_first_fit;

use crate::wrap::{end, middle, width};
use crate::{Text, Tone};

/// The minimum width to which an image's name is truncated.
const SHORTEST_NAME: usize = 5;

pub(crate) fn cells(text: &Text) -> usize {
    text.iter().map(|(_, span)| width(span)).sum()
}

/// Shortens a text to `most` columns by removing the middle of its widest span.
pub fn cut(text: &Text, most: usize) -> Text {
    let (mut spans, excess) = (text.to_vec(), cells(text).saturating_sub(most));
    if let Some((_, widest)) = spans.iter_mut().max_by_key(|(_, span)| width(span)) {
        *widest = middle(widest, width(widest).saturating_sub(excess));
    }
    spans.into_iter().collect()
}

/// Shortens an image reference to `most` columns. The name is shortened first, and the tag only if necessary.
pub(crate) fn cut_image(text: &Text, most: usize) -> Text {
    let (mut spans, excess) = (text.to_vec(), cells(text).saturating_sub(most));
    if let Some((_, first)) = spans.first_mut()
        && let Some((name, tag)) = first.split_once(':')
    {
        let room = width(first).saturating_sub(excess);
        let name = end(name, width(name).saturating_sub(excess).max(SHORTEST_NAME));
        *first = format!("{name}:{}", cut_tag(tag, room.saturating_sub(width(&name) + 1)));
    }
    cut(&spans.into_iter().collect(), most)
}

/// Shortens a tag, but keeps the part after the last `-` whole if possible. A truncated commit hash could be mistaken
/// for another commit.
fn cut_tag(tag: &str, cells: usize) -> String {
    match tag.rsplit_once('-') {
        Some((_, last)) if width(tag) > cells && width(last) < cells => end(tag, cells - width(last)) + last,
        _ => end(tag, cells),
    }
}

/// Wraps `text` with a hanging indent. The first line starts with `lead`, and the other lines are indented to match.
pub(crate) fn hanging(lead: &Text, text: &Text, room: Option<usize>) -> Vec<Text> {
    let Some(room) = room else { return vec![lead.clone() + text.clone()] };
    let most = room.saturating_sub(cells(lead));
    let words: Vec<Word> = words(text).into_iter().flat_map(|word| word.continued(most)).collect();
    let leads = std::iter::once(lead.clone()).chain(std::iter::repeat(Text::blank(cells(lead))));
    let line = |(mut line, words): (Text, &[Word])| {
        let mut blanks = 0;
        for word in words {
            line = line + Text::blank(blanks) + word.text();
            blanks = word.blanks;
        }
        line
    };
    leads.zip(wrap_first_fit(&words, &[as_width(most)])).map(line).collect()
}

fn is_typed(tone: Tone) -> bool {
    matches!(tone, Tone::Command | Tone::Code)
}

/// Splits a text at its spaces. A command counts as one word.
fn words(text: &Text) -> Vec<Word> {
    let (mut words, mut word) = (Vec::new(), Word::default());
    for (tone, letter) in text.iter().flat_map(|(tone, span)| span.chars().map(|letter| (*tone, letter))) {
        if letter == ' ' && !is_typed(tone) {
            word.blanks += 1;
            continue;
        }
        if word.blanks > 0 {
            words.push(std::mem::take(&mut word));
        }
        word.letters.push((tone, letter));
    }
    words.push(word);
    words
}

#[derive(Debug, Default)]
struct Word {
    letters: Vec<(Tone, char)>,
    /// The number of spaces after the word.
    blanks: usize,
}

impl Word {
    fn text(&self) -> Text {
        let spans = self.letters.chunk_by(|one, next| one.0 == next.0);
        spans.map(|span| (span[0].0, span.iter().map(|(_, letter)| letter).collect())).collect()
    }

    /// Splits a command that is wider than a line at spaces outside quotes, and ends each part but the last with a
    /// backslash.
    fn continued(self, most: usize) -> Vec<Self> {
        let Some(tone) = self.letters.iter().map(|(tone, _)| *tone).find(|tone| is_typed(*tone)) else {
            return vec![self];
        };
        if cells(&self.text()) <= most {
            return vec![self];
        }
        let mut quote = None;
        let arguments = self.letters.split(|(_, letter)| {
            match (*letter, quote) {
                ('\'' | '"', None) => quote = Some(*letter),
                _ if quote == Some(*letter) => quote = None,
                _ => {}
            }
            *letter == ' ' && quote.is_none()
        });
        let mut parts: Vec<Self> = Vec::new();
        for argument in arguments.map(|letters| Self { letters: letters.to_vec(), blanks: self.blanks }) {
            let Some(last) = parts.last_mut() else {
                parts.push(argument);
                continue;
            };
            last.letters.push((tone, ' '));
            if cells(&last.text()) + cells(&argument.text()) + " \\".len() <= most {
                last.letters.extend(argument.letters);
            } else {
                last.letters.push((tone, '\\'));
                last.blanks = 1;
                parts.push(argument);
            }
        }
        parts
    }
}

impl Fragment for Word {
    fn width(&self) -> f64 {
        as_width(cells(&self.text()))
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
pub(crate) mod tests {
    use super::*;

    pub(crate) fn plain(line: &Text) -> String {
        line.iter().map(|(_, span)| span.as_str()).collect::<String>().trim_end().to_owned()
    }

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
                hanging(&Text::default(), &Tone::Plain.prose(text), Some(10)).iter().map(plain).collect();
            assert_eq!(lines, expected);
        }
    }
}
