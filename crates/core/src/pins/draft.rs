//! Drafts of pin documents, which follow the pins that other operators put in force meanwhile.

use super::{PinDoc, clear, read, set};

/// The beginning of the first line of a stored draft. The document that was in force follows as a JSON string.
const BASE: &str = "# draft of ";

/// Returns a draft as it is stored: with the document in force, if there is one.
pub fn store_draft(text: &str, in_force: Option<&str>) -> String {
    in_force.map_or_else(|| text.to_owned(), |base| format!("{BASE}{}\n{text}", serde_json::Value::from(base)))
}

/// Returns the text of a stored draft, rebased on the pins that are in force now.
pub fn restore_draft(stored: &str, in_force: &PinDoc) -> String {
    let parts = stored.strip_prefix(BASE).and_then(|rest| rest.split_once('\n'));
    let parts = parts.and_then(|(base, text)| Some((serde_json::from_str::<String>(base).ok()?, text)));
    let (base, text) = parts.unwrap_or((String::new(), stored));
    rebase_draft(text, &read(&base), in_force)
}

/// Returns a draft of `base` with the pins that changed since, except those that the draft edits itself. Otherwise its plan
/// would take them back.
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

    /// Makes a document of pins such as `a:1 b:2`.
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
