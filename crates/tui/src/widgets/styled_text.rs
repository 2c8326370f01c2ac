//! Styled text, stored as pieces that each have a style role.

use pinnace_pages::Text;
use pinnace_pages::wrap::{middle, width, wrapped};

use crate::config::StyleRole;

/// A text as a list of pieces, each with its style role.
pub(crate) type StyledText = Vec<(StyleRole, String)>;

/// Creates a text that has a single style.
pub(crate) fn styled(role: impl Into<StyleRole>, text: impl Into<String>) -> StyledText {
    vec![(role.into(), text.into())]
}

/// Gives each tone of a page's text its role.
pub(crate) fn themed(text: &Text) -> StyledText {
    text.iter().map(|(tone, span)| ((*tone).into(), span.clone())).collect()
}

pub(crate) fn text_width(text: &[(StyleRole, String)]) -> usize {
    text.iter().map(|(_, part)| width(part)).sum()
}

/// Joins the non-empty texts with ` · `.
pub(crate) fn dotted(parts: impl IntoIterator<Item = (StyleRole, String)>) -> StyledText {
    let parts = parts.into_iter().filter(|(_, text)| !text.is_empty());
    parts.flat_map(|part| [(StyleRole::Dim, " · ".to_owned()), part]).skip(1).collect()
}

/// Shortens a text to `cells` cells by cutting the middle out of its longest part.
pub(crate) fn without_middle(text: &[(StyleRole, String)], cells: usize) -> StyledText {
    let excess = text_width(text).saturating_sub(cells);
    let mut text = text.to_vec();
    if let Some((_, longest)) = text.iter_mut().max_by_key(|(_, part)| width(part)).filter(|_| excess > 0) {
        *longest = middle(longest, width(longest).saturating_sub(excess));
    }
    text
}

/// Wraps styled text into lines of at most `cells` cells.
pub(crate) fn wrapped_parts(parts: &[(StyleRole, String)], cells: usize) -> Vec<StyledText> {
    let whole = plain(parts);
    let mut source = parts.iter().flat_map(|(role, text)| text.chars().map(move |c| (*role, c))).peekable();
    let mut lines = Vec::new();
    for line in wrapped(&whole, cells) {
        // Drop the spaces at a line break.
        while !lines.is_empty() && source.next_if(|(_, c)| c.is_whitespace()).is_some() {}
        let mut text: StyledText = Vec::new();
        for (role, c) in source.by_ref().take(line.chars().count()) {
            match text.last_mut() {
                Some((last, text)) if *last == role => text.push(c),
                _ => text.push((role, c.to_string())),
            }
        }
        lines.push(text);
    }
    lines
}

/// Returns a text without its styles.
pub(crate) fn plain(text: &[(StyleRole, String)]) -> String {
    text.iter().map(|(_, part)| part.as_str()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parts_keep_their_styles_across_line_breaks() {
        let parts = [(StyleRole::Failing, "no such image".to_owned()), (StyleRole::Dim, ", 12m ago".to_owned())];
        let text = |role, text: &str| (role, text.to_owned());
        assert_eq!(
            wrapped_parts(&parts, 12),
            [
                vec![text(StyleRole::Failing, "no such")],
                vec![text(StyleRole::Failing, "image"), text(StyleRole::Dim, ", 12m")],
                vec![text(StyleRole::Dim, "ago")],
            ]
        );
        assert_eq!(wrapped_parts(&[], 12), [Vec::new()]);
    }
}
