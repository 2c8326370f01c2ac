//! Stores unapplied drafts of pin documents, and rebases a draft when another operator changes the pins.

use super::{PinDoc, clear, read, set};

/// The prefix of a stored draft's first line. The rest of the line is the pin document that the draft is based on, as a
/// JSON string.
const BASE: &str = "# draft of ";

/// Serializes a draft together with the current pin document, if any, so that the draft can be rebased later.
pub fn store_draft(text: &str, in_force: Option<&str>) -> String {
    in_force.map_or_else(|| text.to_owned(), |base| format!("{BASE}{}\n{text}", serde_json::Value::from(base)))
}

/// Deserializes a stored draft, and rebases it onto the current pins.
pub fn restore_draft(stored: &str, in_force: &PinDoc) -> String {
    let parts = stored.strip_prefix(BASE).and_then(|rest| rest.split_once('\n'));
    let parts = parts.and_then(|(base, text)| Some((serde_json::from_str::<String>(base).ok()?, text)));
    let (base, text) = parts.unwrap_or((String::new(), stored));
    rebase_draft(text, &read(&base), in_force)
}

/// Updates a draft with the pins that changed between `base` and `in_force`, so that applying the draft does not revert
/// those changes. Pins that the draft itself edits are left alone.
pub fn rebase_draft(text: &str, base: &PinDoc, in_force: &PinDoc) -> String {
    let draft = read(text);
    let added = in_force.pins.keys().filter(|key| !base.pins.contains_key(key));
    let unedited = base.pins.keys().chain(added).filter(|key| draft.pins.get(key) == base.pins.get(key));
    let changed = unedited.filter(|key| in_force.pins.get(key) != base.pins.get(key));
    changed.fold(text.to_owned(), |text, key| match in_force.pins.get(key) {
        Some(image) => set(&text, key, image),
        None => clear(&text, key),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::pins::PinScope;

    /// Builds a pin document from a list such as `a:1 b:2`.
    fn document(images: &str) -> String {
        images
            .split_whitespace()
            .fold(String::new(), |text, image| set(&text, &PinScope::Service(image[..1].into()), image))
    }

    #[test]
    fn a_draft_takes_back_only_what_it_edits() {
        for (base, draft, in_force, expected) in [
            ("a:1 b:1", "a:2 b:1", "a:1 b:3", "a:2 b:3"),
            ("a:1 b:1", "a:2 b:1", "a:1", "a:2"),
            ("", "a:2", "b:3", "a:2 b:3"),
            ("a:1", "a:2", "a:3", "a:2"),
            ("a:1 b:1", "a:1", "a:1 b:1", "a:1"),
        ] {
            let stored = store_draft(&document(draft), Some(&*document(base)).filter(|text| !text.is_empty()));
            let restored = restore_draft(&stored, &read(&document(in_force)));
            assert_eq!(read(&restored).pins, read(&document(expected)).pins, "{restored}");
            assert!(!restored.contains(BASE));
        }
        assert_eq!(restore_draft("# draft of mine\n", &PinDoc::default()), "# draft of mine\n");
    }
}
