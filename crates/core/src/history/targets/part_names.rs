//! The names by which an operator takes a part of a rollback, or leaves it out.

use crate::history::field_word;
use crate::swarm::PartKey;

/// A part of one service.
pub struct NamedPart<'a> {
    /// The service's whole name, and that within its stack.
    pub service: [&'a str; 2],
    pub key: &'a PartKey,
    /// What a plan calls it: `environment`, `secret`, `memory`.
    pub word: &'a str,
    /// The secrets, configs or volumes that it refers to.
    pub referred: &'a [&'a str],
}

impl NamedPart<'_> {
    pub fn is_meant_by(&self, choice: &str) -> bool {
        let name =
            self.service.iter().find_map(|service| choice.strip_prefix(service)?.strip_prefix(':')).unwrap_or(choice);
        let field = field_word(&self.key.path);
        let words = [self.word, field, field.trim_end_matches('s')].map(|word| word.replace(' ', "-"));
        name == "all"
            || name == self.key.name
            || self.referred.contains(&name)
            || words.iter().any(|word| name == word || name == format!("{word}.{}", self.key.name))
    }
}
