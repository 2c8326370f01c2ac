//! Edits of pin documents as text: setting and clearing pins, and the initial document of a group.

use std::cmp::Reverse;
use std::ops::Range;

use super::{PinDoc, PinScope, key_by, keys_of, read};
use crate::swarm::{GroupKey, GroupKind, Service, member_of};

/// Sets or clears exactly these keys, which differ from each other, in the text from which `doc` was read.
pub(crate) fn edit_as_read(text: &mut String, doc: &PinDoc, mut edits: Vec<(PinScope, Option<&str>)>) {
    // From the end, and new sections last, so that the positions of one reading hold for all edits.
    edits.sort_by_key(|(key, _)| Reverse(doc.place.get(key).or(doc.headers.get(key)).map(|at| at.start)));
    for (key, image) in edits {
        *text = match image {
            Some(image) => set_as_read(text, doc, &key, image),
            None => clear_as_read(text, doc, &key),
        };
    }
}

/// Returns the document with this key set; the rest of the text stays unchanged.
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
        // A top-level key must stand before the first section.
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

/// Adds the image to a section that has none, in the form that the section has; `name` is the place of its name.
fn set_in_section(text: &str, name: &Range<usize>, value: &str) -> String {
    let start = text[..name.start].rfind('\n').map_or(0, |line| line + 1);
    let (before, rest) = (&text[start..name.start], text[name.end..].trim_start());
    let inline = rest.strip_prefix('=').and_then(|rest| rest.trim_start().strip_prefix('{'));
    if let Some(inner) = inline {
        let comma = if inner.trim_start().starts_with('}') { "" } else { "," };
        return format!("{} image = {value}{comma}{inner}", &text[..text.len() - inner.len()]);
    }
    // A line below `node.n1.floating = true` would belong to the table around it, and pin the whole database.
    if rest.starts_with('.') && !before.trim_start().starts_with('[') && !before.contains('{') {
        return with_line(text, start, &format!("{}.image = {value}", &text[start..name.end]));
    }
    let end = text[name.end..].find('\n').map_or(text.len(), |line| name.end + line + 1);
    with_line(text, end, &format!("image = {value}"))
}

/// Inserts a line at the start of another, or at the end of a text, whose last line may lack its line feed.
fn with_line(text: &str, at: usize, line: &str) -> String {
    let gap = if at == 0 || text[..at].ends_with('\n') { "" } else { "\n" };
    format!("{}{gap}{line}\n{}", &text[..at], &text[at..])
}

/// Returns the document without this pin: its line is removed, its section stays.
pub fn clear(text: &str, key: &PinScope) -> String {
    clear_as_read(text, &read(text), key)
}

fn clear_as_read(text: &str, doc: &PinDoc, key: &PinScope) -> String {
    let Some(at) = doc.place.get(key) else { return text.to_owned() };
    let start = text[..at.start].rfind('\n').map_or(0, |line| line + 1);
    // An inline table has more on its line than this pin, and a blank image is no pin.
    if text[start..at.start].contains('{') {
        return set_as_read(text, doc, key, "");
    }
    let end = text[at.end..].find('\n').map_or(text.len(), |line| at.end + line + 1);
    format!("{}{}", &text[..start], &text[end..])
}

/// Returns a document with a place for the pin of a service: a section with its image as a comment, unless the document has a place.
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

/// Returns a text that shows the same images and pins none.
pub(crate) fn with_images_as_comments(text: &str) -> String {
    let comment = |line: &str| if line.starts_with("image = ") { format!("# {line}\n") } else { format!("{line}\n") };
    text.lines().map(comment).collect()
}
