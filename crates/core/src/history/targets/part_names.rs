//! Matches the names with which an operator includes a spec part in a rollback, or excludes it.

use crate::history::field_word;
use crate::swarm::PartKey;

/// A part of one service's spec, with the names by which an operator can select it.
pub struct NamedPart<'a> {
    /// The service's full name and its name within the stack, such as `shop_api` and `api`.
    pub service: [&'a str; 2],
    pub key: &'a PartKey,
    /// The word that a plan shows for the part, such as `environment`, `secret` or `memory`.
    pub word: &'a str,
    /// The names of the secrets, configs or volumes that the part refers to.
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
