//! The completion of images in the pins: the list under the cursor's line, and the image that it inserts.

mod token;

use std::collections::BTreeSet;

use pinnace_core::image::registry::FactQuery;
use pinnace_core::image::registry::tags::TagCandidate;
use pinnace_core::pins::PinScope;
use pinnace_core::reference::ImageRef;

use self::token::PinImageValue;
use crate::action::Action;
use crate::layout;
use crate::model::Model;
use crate::screens::pins::text::EditedPins;
use crate::screens::pins::{PinsState, edit};
use crate::widgets::tag_list::covered_services::CoveredServices;
use crate::widgets::tag_list::{CompletionState, KEYWORD};

/// Returns the number of entries that fit on the screen.
pub fn rows(model: &Model) -> usize {
    layout::choices(layout::pins(model.size, model.body()).text)
}

/// Finds the image value at the cursor.
pub(crate) fn under_cursor(text: &EditedPins) -> Option<PinImageValue> {
    let (line, column) = text.editor.cursor();
    PinImageValue::find(text.editor.lines().get(line)?, column)
}

/// Finds the image value of the cursor's line, wherever the cursor is. A proposed pin is a comment: also returns the number of
/// characters that make it one.
pub(crate) fn on_cursor_line(text: &EditedPins) -> Option<(usize, PinImageValue)> {
    let line = text.editor.lines().get(text.editor.cursor().0)?.as_str();
    let plain = if line.trim_start().starts_with('#') { line.trim_start_matches(['#', ' ', '\t']) } else { line };
    let after_equals = plain.chars().position(|c| c == '=')? + 1;
    let value = PinImageValue::find(plain, after_equals)?;
    Some((line.chars().count() - plain.chars().count(), value))
}

/// Selects the tag of the image in the cursor's line, which becomes a pin if it is a comment.
pub(crate) fn select_tag(text: &mut EditedPins) {
    let Some((comment, value)) = on_cursor_line(text) else { return };
    if comment > 0 {
        text.editor.replace_in_line(0..comment, "");
    }
    // A proposal for many services names none of their images.
    if value.text() == "…" {
        let line = text.editor.cursor().0;
        text.editor.replace_in_line(value.outer.clone(), "\"\"");
        text.editor.jump(line, value.outer.start + 1);
    } else {
        text.editor.select(&value.tag());
    }
}

/// Returns the key of the pin to which a line belongs; by its section's header if the line cannot be parsed yet.
fn key_of(text: &EditedPins, line: usize) -> Option<PinScope> {
    if let Some(key) = text.pin_at(line) {
        return Some(key.clone());
    }
    let above = text.editor.lines().get(..line).unwrap_or_default();
    let Some(header) = above.iter().rposition(|line| line.trim_start().starts_with('[')) else {
        return Some(PinScope::Group);
    };
    text.doc.headers.iter().find(|(_, at)| text.line_of(at.start) == header).map(|(key, _)| key.clone())
}

/// Creates the list for the cursor's position; `None` if no image can be written there.
pub(crate) fn opened(model: &Model, screen: &PinsState) -> Option<CompletionState> {
    let text = screen.typed_text()?;
    let spot = under_cursor(text)?;
    let line = text.editor.cursor().0;
    let cluster = &model.clusters[screen.cluster];
    let first = CoveredServices::new(cluster, &screen.group, key_of(text, line).as_ref()).repository(&spot.typed());
    Some(CompletionState { first, ..CompletionState::new(line, spot.text()) })
}

/// Updates the list for the typed text; loads it again if `moved`, which means that something was observed or
/// learned. Returns `None` if no image is at the cursor any more.
pub(crate) fn renewed(
    model: &Model,
    screen: &PinsState,
    mut list: CompletionState,
    moved: bool,
) -> Option<CompletionState> {
    let text = screen.typed_text()?;
    let spot = under_cursor(text).filter(|_| text.editor.cursor().0 == list.line)?;
    let cluster = &model.clusters[screen.cluster];
    let here = CoveredServices::new(cluster, &screen.group, key_of(text, list.line).as_ref());
    let typed = spot.typed();
    let repository = match &typed.tag {
        None if list.first != typed.repository => here.runs.first().map(|image| image.repository().to_owned()),
        _ => typed.repository,
    };
    let (whole, typed) = (typed.tag.is_none(), typed.tag.unwrap_or(typed.text));
    if moved || list.repository != repository || list.whole != whole || list.all.is_empty() {
        (list.repository, list.whole) = (repository, whole);
        here.fill(&mut list, cluster, &text.doc);
    }
    // A complete, known image at the cursor is the starting point in the list, not its filter.
    let stands = ImageRef::parse(spot.text()).ok().map(|image| image.without_digest().to_owned());
    let stands = stands.unwrap_or_default();
    let is_known = stands == KEYWORD || list.all.iter().any(|image| names(image, &stands));
    let is_start = spot.text() == list.opened_on && is_known;
    let typed = if is_start { String::new() } else { typed };
    list.filter(typed);
    if is_start && list.chosen.is_none() {
        list.chosen = Some(stands);
    }
    list.top = layout::scrolled(list.top, (list.index(), 1), rows(model), list.found.len());
    Some(list)
}

fn names(image: &TagCandidate, text: &str) -> bool {
    let repository = image.text.strip_suffix(&image.tag).unwrap_or_default();
    text.strip_prefix(repository).is_some_and(|tag| image.tags().any(|known| known == tag))
}

/// Returns the list's queries: versions, tags, and the details of the images on the screen; while the operator
/// types, only the versions and the tags of the first repository.
pub(crate) fn queries(model: &Model, screen: &PinsState) -> BTreeSet<FactQuery> {
    let Some(text) = screen.typed_text() else { return BTreeSet::new() };
    let Some(list) = &screen.complete else { return BTreeSet::new() };
    let cluster = &model.clusters[screen.cluster];
    let mut wants = BTreeSet::from([FactQuery::Versions]);
    let quiet = text.edited.is_none();
    let Some(repository) = &list.repository else { return wants };
    let opened = list.first.as_ref() == Some(repository);
    if quiet || opened {
        wants.insert(FactQuery::Tags(repository.clone()));
    }
    let untouched = under_cursor(text).is_some_and(|spot| spot.text() == list.opened_on);
    if !quiet && !untouched {
        return wants;
    }
    wants.extend(list.image_queries(cluster, rows(model)));
    wants
}

/// Opens the list under the cursor's line, with the images known so far.
pub(crate) fn open(model: &mut Model, screen: &mut PinsState) {
    let Some(list) = opened(model, screen) else { return };
    if let Some(repository) = &list.first {
        let one = &mut model.clusters[screen.cluster];
        one.renew_old_tags(repository, model.now);
    }
    if let Some(list) = renewed(model, screen, list, true) {
        screen.complete = Some(list);
    }
}

/// Offers an action to the list; returns whether the list is open and carried the action out.
pub(crate) fn run(model: &mut Model, screen: &mut PinsState, action: Action) -> bool {
    let page = rows(model);
    let Some(list) = &mut screen.complete else { return false };
    match action {
        Action::Open => take(model, screen),
        Action::Back => screen.complete = None,
        // A list that is opened again is loaded again.
        Action::Complete => open(model, screen),
        _ => return list.go(action, page),
    }
    true
}

/// Inserts the chosen image and closes the list; the rest of the line stays.
fn take(model: &Model, screen: &mut PinsState) {
    let Some(list) = screen.complete.take() else { return };
    let Some(value) = list.choice() else { return };
    let Some(text) = screen.typed_text() else { return };
    let Some(spot) = under_cursor(text) else { return };
    let line = text.editor.cursor().0;
    let touches = text.editor.lines().get(line).and_then(|it| it.chars().nth(spot.outer.start.saturating_sub(1)));
    let gap = if touches == Some('=') && spot.outer.is_empty() { " " } else { "" };
    let end = spot.outer.start + gap.len() + value.chars().count() + 1;
    edit(model, screen, |editor| {
        editor.replace_in_line(spot.outer, &format!("{gap}\"{value}\""));
        // The cursor goes before the closing quote, so that typing can continue there.
        editor.jump(line, end);
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn where_an_image_stands() {
        // `|` marks the cursor; expected are the range of the value, its text, and the part before the cursor.
        for (line, wanted) in [
            (r#"image = "a/b:1|""#, Some((8..15, "a/b:1", "a/b:1"))),
            (r#"image = "a/b:1"|"#, Some((8..15, "a/b:1", "a/b:1"))),
            (r#"image = "|a/b:1" # why"#, Some((8..15, "a/b:1", ""))),
            (r#"image = "a/|b:1" # why"#, Some((8..15, "a/b:1", "a/"))),
            (r#"image = "a/b:1" |# why"#, Some((8..15, "a/b:1", "a/b:1"))),
            (r#"image = "a/b:1" # w|hy"#, None),
            ("  image='a/b|'", Some((8..13, "a/b", "a/b"))),
            (r#"image = "a/b:|"#, Some((8..13, "a/b:", "a/b:"))),
            (r#"image = "a/b:|1 # why"#, Some((8..14, "a/b:1", "a/b:"))),
            (r#"image = "|"#, Some((8..9, "", ""))),
            (r#"image = ""|"#, Some((8..10, "", ""))),
            ("image = |", Some((8..8, "", ""))),
            ("image =|", Some((7..7, "", ""))),
            ("image = a/b|", Some((8..11, "a/b", "a/b"))),
            ("image = a/b|# why", Some((8..11, "a/b", "a/b"))),
            ("image |= \"a\"", None),
            ("|image = \"a\"", None),
            ("image|", None),
            ("images = \"a|\"", None),
            ("my_image = \"a|\"", None),
            ("# image = \"a|\"", None),
            ("[node.n1]|", None),
            ("|", None),
            ("image = \"日本|語\"", Some((8..13, "日本語", "日本"))),
        ] {
            let cursor = line.chars().position(|c| c == '|').unwrap();
            let found = PinImageValue::find(&line.replace('|', ""), cursor);
            let told = found.as_ref().map(|spot| (spot.outer.clone(), spot.text(), spot.typed().text));
            assert_eq!(told, wanted.map(|(outer, text, typed)| (outer, text, typed.to_owned())), "{line}");
        }
        assert_eq!(
            PinImageValue::find("image = \"a\"", 99).map(|spot| spot.typed().text).as_deref(),
            Some("a"),
            "no line is so long"
        );
    }

    #[test]
    fn what_is_typed_of_an_image() {
        let hex = "a".repeat(64);
        for (text, repository, tag) in [
            ("", None, None),
            ("ghcr.io", None, None),
            ("localhost:50", None, None),
            ("10.0.0.1:5000", None, None),
            ("10.0.0.1:5000/pg", Some("10.0.0.1:5000/pg"), None),
            ("10.0.0.1:5000/pg:", Some("10.0.0.1:5000/pg"), Some("")),
            ("ghcr.io/", None, None),
            ("ghcr.io/pgedge/pg:17.9", Some("ghcr.io/pgedge/pg"), Some("17.9")),
            ("nginx", Some("nginx"), None),
            ("nginx:1", Some("nginx"), Some("1")),
            ("ghcr.io/A/b:1", None, Some("1")),
            (&format!("r.io/pg:1@sha256:{hex}"), Some("r.io/pg"), Some("1")),
        ] {
            let line = format!("image = \"{text}\"");
            let typed = PinImageValue::find(&line, line.chars().count()).unwrap().typed();
            assert_eq!((typed.repository.as_deref(), typed.tag.as_deref()), (repository, tag), "{text}");
        }
    }
}
