//! Finds and edits the value of `image = "…"` in a line of the pins, even if the value is only partly typed.

use std::ops::Range;

use pinnace_core::pins::PinScope;

use super::text::EditedPins;

/// The value of an `image` key in a line.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PinImageValue {
    /// The range of the value in characters of the line, including quotes, if any.
    pub outer: Range<usize>,
    /// The value without quotes.
    text: String,
}

impl PinImageValue {
    /// Finds the `image` value at the cursor. Returns `None` in a comment, in another key, or before the `=`.
    pub fn find(line: &str, cursor: usize) -> Option<Self> {
        let line: Vec<char> = line.chars().collect();
        let blank = |at: usize| line.get(at).is_some_and(|c| c.is_whitespace());
        let skip = |mut at: usize| {
            while blank(at) {
                at += 1;
            }
            at
        };
        let key = skip(0);
        let name: String = line.iter().skip(key).take(5).collect();
        let equals = skip(key + 5);
        if name != "image" || line.get(equals) != Some(&'=') || cursor <= equals {
            return None;
        }
        let start = skip(equals + 1);
        let quote = line.get(start).copied().filter(|c| matches!(c, '"' | '\''));
        let inner = start + usize::from(quote.is_some());
        // An image has no spaces, so a value without a closing quote ends at a space. An unquoted value also ends at a
        // comment.
        let is_end = |at: &usize| match quote {
            Some(quote) if line.iter().skip(inner).any(|c| *c == quote) => line[*at] == quote,
            Some(_) => line[*at].is_whitespace(),
            None => line[*at].is_whitespace() || line[*at] == '#',
        };
        let end = (inner..line.len()).find(is_end).unwrap_or(line.len());
        let is_closed = quote.is_some() && line.get(end).copied() == quote;
        let outer = start..end + usize::from(is_closed);
        // A cursor after the value counts too, unless a comment begins before it.
        if line.get(outer.end..cursor.min(line.len())).is_some_and(|rest| rest.contains(&'#')) {
            return None;
        }
        let text: String = line.get(inner..end).unwrap_or_default().iter().collect();

        Some(Self { outer, text })
    }

    /// Returns the value without quotes.
    pub fn text(&self) -> &str {
        &self.text
    }

    /// Returns the character range of the tag and any digest within the line. Without a tag, returns an empty range at
    /// the end of the value.
    pub(crate) fn tag(&self) -> Range<usize> {
        let count = self.text.chars().count();
        let inner = self.outer.start + usize::from(self.outer.len() > count);
        let name = self.text.split('@').next().unwrap_or_default();
        let before = match name.rsplit_once(':') {
            Some((repository, tag)) if !tag.contains('/') && !is_host(repository) => repository.chars().count() + 1,
            _ => count,
        };
        inner + before..inner + count
    }
}

/// True if the text is a registry's hostname, so that a following `:` starts a port rather than a tag.
fn is_host(text: &str) -> bool {
    !text.contains('/') && (text.contains('.') || text.split(':').next() == Some("localhost"))
}

/// Finds the image value anywhere on the cursor's line. The template's proposed pins are commented out, so this also
/// returns the length of any comment prefix.
pub(crate) fn on_cursor_line(text: &EditedPins) -> Option<(usize, PinImageValue)> {
    let line = text.editor.lines().get(text.editor.cursor().0)?.as_str();
    let plain = if line.trim_start().starts_with('#') { line.trim_start_matches(['#', ' ', '\t']) } else { line };
    let after_equals = plain.chars().position(|c| c == '=')? + 1;
    let value = PinImageValue::find(plain, after_equals)?;
    Some((line.chars().count() - plain.chars().count(), value))
}

/// Selects the tag of the image on the cursor's line, uncommenting the line if necessary.
pub(crate) fn select_tag(text: &mut EditedPins) {
    let Some((comment, value)) = on_cursor_line(text) else { return };
    if comment > 0 {
        text.editor.replace_in_line(0..comment, "");
    }
    // A proposal that covers many services has a placeholder instead of an image.
    if value.text() == "…" {
        let line = text.editor.cursor().0;
        text.editor.replace_in_line(value.outer.clone(), "\"\"");
        text.editor.jump(line, value.outer.start + 1);
    } else {
        text.editor.select(&value.tag());
    }
}

/// Returns the scope of the pin on a line. If the line cannot be parsed yet, the scope comes from the section header
/// above.
pub(super) fn key_of(text: &EditedPins, line: usize) -> Option<PinScope> {
    if let Some(key) = text.pin_at(line) {
        return Some(key.clone());
    }
    let above = text.editor.lines().get(..line).unwrap_or_default();
    let Some(header) = above.iter().rposition(|line| line.trim_start().starts_with('[')) else {
        return Some(PinScope::Group);
    };
    text.doc.headers.iter().find(|(_, at)| text.line_of(at.start) == header).map(|(key, _)| key.clone())
}

/// Replaces the image on the cursor's line, uncommenting the line if necessary. The rest of the line is kept.
pub(super) fn insert(text: &mut EditedPins, image: &str) {
    let Some((comment, value)) = on_cursor_line(text) else { return };
    let line = text.editor.cursor().0;
    text.editor.replace_in_line(0..comment, "");
    let before = text.editor.lines().get(line).and_then(|line| line.chars().nth(value.outer.start.saturating_sub(1)));
    let gap = if before == Some('=') && value.outer.is_empty() { " " } else { "" };
    text.editor.replace_in_line(value.outer.clone(), &format!("{gap}\"{image}\""));
    // The cursor goes before the closing quote, so that typing can continue there.
    text.editor.jump(line, value.outer.start + gap.len() + image.chars().count() + 1);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_value_at_the_cursor_is_found() {
        // `|` marks the cursor.
        for (line, expected) in [
            (r#"image = "a/b:1|""#, Some((8..15, "a/b:1"))),
            (r#"image = "a/b:1"|"#, Some((8..15, "a/b:1"))),
            (r#"image = "|a/b:1" # why"#, Some((8..15, "a/b:1"))),
            (r#"image = "a/b:1" |# why"#, Some((8..15, "a/b:1"))),
            (r#"image = "a/b:1" # w|hy"#, None),
            ("  image='a/b|'", Some((8..13, "a/b"))),
            (r#"image = "a/b:|"#, Some((8..13, "a/b:"))),
            (r#"image = "a/b:|1 # why"#, Some((8..14, "a/b:1"))),
            (r#"image = "|"#, Some((8..9, ""))),
            (r#"image = ""|"#, Some((8..10, ""))),
            ("image = |", Some((8..8, ""))),
            ("image =|", Some((7..7, ""))),
            ("image = a/b|", Some((8..11, "a/b"))),
            ("image = a/b|# why", Some((8..11, "a/b"))),
            ("image |= \"a\"", None),
            ("|image = \"a\"", None),
            ("image|", None),
            ("images = \"a|\"", None),
            ("my_image = \"a|\"", None),
            ("# image = \"a|\"", None),
            ("[node.n1]|", None),
            ("|", None),
            ("image = \"日本|語\"", Some((8..13, "日本語"))),
        ] {
            let cursor = line.chars().position(|c| c == '|').unwrap();
            let found = PinImageValue::find(&line.replace('|', ""), cursor);
            assert_eq!(found.as_ref().map(|value| (value.outer.clone(), value.text())), expected, "{line}");
        }
        assert!(PinImageValue::find("image = \"a\"", 99).is_some(), "a cursor may be behind the line");
    }

    #[test]
    fn a_port_is_no_tag() {
        for (image, tag) in [
            ("nginx", ""),
            ("nginx:1", "1"),
            ("localhost:50", ""),
            ("10.0.0.1:5000", ""),
            ("10.0.0.1:5000/pg", ""),
            ("10.0.0.1:5000/pg:17.9", "17.9"),
            ("r.io/pg:1@sha256:ab", "1@sha256:ab"),
        ] {
            let line = format!("image = \"{image}\"");
            assert_eq!(&line[PinImageValue::find(&line, line.len()).unwrap().tag()], tag, "{image}");
        }
    }
}
