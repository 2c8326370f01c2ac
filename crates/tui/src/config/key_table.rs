//! The key table: what each key does, and where.

use super::{Action, KeyContext, Keymap};

/// One row of the key table: an action with the keys that do it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyTableRow {
    /// What the keys do.
    pub action: Action,
    /// The key sequences, in the keymap's notation.
    pub keys: Vec<String>,
    /// The screens, dialogs and texts in which exactly these keys do it.
    pub contexts: Vec<KeyContext>,
}

impl Keymap {
    /// Returns each action once for each set of keys that does it, in the order of [`Action::ALL`].
    pub fn table(&self) -> Vec<KeyTableRow> {
        let mut rows: Vec<KeyTableRow> = Vec::new();
        for context in KeyContext::ALL {
            for (action, _) in self.actions_for(*context) {
                let own = self.bindings_for(*context).into_iter();
                let own = own.filter(|binding| binding.action == action && binding.context == *context);
                let keys: Vec<String> = own.map(|binding| binding.keys.to_string()).collect();
                if keys.is_empty() {
                    continue;
                }
                match rows.iter_mut().find(|row| row.action == action && row.keys == keys) {
                    Some(row) => row.contexts.push(*context),
                    None => rows.push(KeyTableRow { action, keys, contexts: vec![*context] }),
                }
            }
        }
        rows.sort_by_key(|row| Action::ALL.iter().position(|one| *one == row.action));
        rows
    }
}
