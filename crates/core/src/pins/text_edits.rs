//! Sets and clears pins in the text of a pin document, preserving comments and formatting.

use std::cmp::Reverse;
use std::ops::Range;

use super::{PinDoc, PinScope, key_by, keys_of, read};
use crate::swarm::{GroupKey, GroupKind, Service, member_of};

/// Applies `edits` to `text`, where an image of `None` clears the pin. `doc` must have been parsed from `text`, and no
/// scope may appear twice in `edits`.
pub(crate) fn edit_as_read(text: &mut String, doc: &PinDoc, mut edits: Vec<(PinScope, Option<&str>)>) {
    // Edit from the end of the text and add new sections last, so that the positions in `doc` stay valid.
    edits.sort_by_key(|(key, _)| Reverse(doc.place.get(key).or(doc.headers.get(key)).map(|at| at.start)));
    for (key, image) in edits {
        *text = match image {
            Some(image) => set_as_read(text, doc, &key, image),
            None => clear_as_read(text, doc, &key),
        };
    }
}

/// Returns the document with the pin `key` set to `image`. The rest of the text is unchanged.
pub fn set(text: &str, key: &PinScope, image: &str) -> String {
    set_as_read(text, &read(text), key, image)
}

fn set_as_read(text: &str, doc: &PinDoc, key: &PinScope, image: &str) -> String {
    let value = toml::Value::from(image).to_string();
    if let Some(at) = doc.place.get(key) {
        return format!("{}{value}{}", &text[..at.start], &text[at.end..]);
    }
    if let Some(at) = doc.headers.get(key) {
        return set_in_section(text, at, &value);
    }
    if *key == PinScope::Group {
        // In TOML, a top-level key must come before the first section.
        let top = text.split_inclusive('\n').take_while(|line| !line.trim_start().starts_with('['));
        return with_line(text, top.map(str::len).sum(), &format!("image = {value}"));
    }
    let section = key.written();
    let gap = if text.is_empty() || text.ends_with("\n\n") {
        ""
    } else if text.ends_with('\n') {
        "\n"
    } else {
        "\n\n"
    };
    format!("{text}{gap}{section}\nimage = {value}\n")
}

/// Adds an `image` to a section that has none, matching the section's syntax (header, inline table or dotted key).
/// `name` is the byte range of the section's name.
fn set_in_section(text: &str, name: &Range<usize>, value: &str) -> String {
    let start = text[..name.start].rfind('\n').map_or(0, |line| line + 1);
    let (before, rest) = (&text[start..name.start], text[name.end..].trim_start());
    let inline = rest.strip_prefix('=').and_then(|rest| rest.trim_start().strip_prefix('{'));
    if let Some(inner) = inline {
        let comma = if inner.trim_start().starts_with('}') { "" } else { "," };
        return format!("{} image = {value}{comma}{inner}", &text[..text.len() - inner.len()]);
    }
    // A plain `image` line below `node.n1.floating = true` would belong to the enclosing table, and pin the whole
    // database.
    if rest.starts_with('.') && !before.trim_start().starts_with('[') && !before.contains('{') {
        return with_line(text, start, &format!("{}.image = {value}", &text[start..name.end]));
    }
    let end = text[name.end..].find('\n').map_or(text.len(), |line| name.end + line + 1);
    with_line(text, end, &format!("image = {value}"))
}

/// Inserts `line` at the offset `at`, which must be the start of a line or the end of the text. When appending, first
/// adds a newline if the text lacks a final newline.
fn with_line(text: &str, at: usize, line: &str) -> String {
    let gap = if at == 0 || text[..at].ends_with('\n') { "" } else { "\n" };
    format!("{}{gap}{line}\n{}", &text[..at], &text[at..])
}

/// Returns the document without the pin `key`. The pin's line is removed, but its section is kept.
pub fn clear(text: &str, key: &PinScope) -> String {
    clear_as_read(text, &read(text), key)
}

fn clear_as_read(text: &str, doc: &PinDoc, key: &PinScope) -> String {
    let Some(at) = doc.place.get(key) else { return text.to_owned() };
    let start = text[..at.start].rfind('\n').map_or(0, |line| line + 1);
    // An inline table may have other keys on the same line, so blank the image instead. A blank image pins nothing.
    if text[start..at.start].contains('{') {
        return set_as_read(text, doc, key, "");
    }
    let end = text[at.end..].find('\n').map_or(text.len(), |line| at.end + line + 1);
    format!("{}{}", &text[..start], &text[end..])
}

/// Appends a section for `service` to a pin document, with the current image as a commented-out pin. Returns the text
/// unchanged if the document already has a pin or a section for the service, or if the service is standalone.
pub fn with_place_for(text: &str, group: &GroupKey, service: &Service) -> String {
    let doc = read(text);
    let has_place = |key: &PinScope| doc.place.contains_key(key) || doc.headers.contains_key(key);
    if group.kind == GroupKind::Service || keys_of(group, service).iter().any(has_place) {
        return text.to_owned();
    }
    let pinned = set(text, &key_by(group, service, &member_of(service)), service.image());
    pinned
        .strip_prefix(text)
        .map_or_else(|| text.to_owned(), |section| text.to_owned() + &with_images_as_comments(section))
}

/// Comments out every `image = …` line, so that the text shows the images without pinning them.
pub(crate) fn with_images_as_comments(text: &str) -> String {
    let comment = |line: &str| if line.starts_with("image = ") { format!("# {line}\n") } else { format!("{line}\n") };
    text.lines().map(comment).collect()
}
