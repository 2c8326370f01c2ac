//! Turns clauses into sentences.
//!
//! Messages and hints are written as clauses, so that they can follow `warning CODE:` or `hint:`. A clause that is
//! shown alone needs a capital letter and a full stop.

/// The words that are capitalized at the start of a statement. Any other first word may be a name, whose case must not
/// change.
const OPENERS: [&str; 27] = [
    "a",
    "after",
    "all",
    "an",
    "another",
    "by",
    "change",
    "each",
    "every",
    "if",
    "it",
    "its",
    "no",
    "not",
    "nothing",
    "one",
    "only",
    "something",
    "that",
    "the",
    "these",
    "they",
    "this",
    "up",
    "what",
    "you",
    "your",
];

/// The verbs that start a clause without a subject. Such a clause gets "It" as its subject.
const VERBS: [&str; 8] = ["accepts ", "goes ", "has ", "is ", "rolls ", "runs ", "starts ", "stops "];

pub fn statement(clause: &str) -> String {
    if VERBS.iter().any(|verb| clause.starts_with(verb)) {
        return statement(&format!("it {clause}"));
    }
    end(&begin(clause, |word| OPENERS.contains(&word)))
}

/// Turns a hint into a sentence. The first word is capitalized, unless the hint starts with a command or a key instead
/// of a verb.
pub fn instruction(clause: &str) -> String {
    end(&begin_instruction(clause))
}

pub fn begin_instruction(clause: &str) -> String {
    begin(clause, |word| {
        word.bytes().all(|byte| byte.is_ascii_lowercase()) && !["pinnace", "docker", "etcd"].contains(&word)
    })
}

fn begin(clause: &str, is_plain_word: fn(&str) -> bool) -> String {
    let first = clause.split([' ', ',']).next().unwrap_or_default();
    if is_plain_word(first) { capitalised(clause) } else { clause.to_owned() }
}

pub fn end(text: &str) -> String {
    if text.is_empty() || text.ends_with(['.', '?', '!', '…']) { text.to_owned() } else { format!("{text}.") }
}

pub(crate) fn capitalised(text: &str) -> String {
    let mut letters = text.chars();
    letters.next().into_iter().flat_map(char::to_uppercase).chain(letters).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_keys_and_commands_keep_their_case() {
        assert_eq!(statement("the tag moved"), "The tag moved.");
        assert_eq!(statement("worker falls to 1"), "worker falls to 1.");
        assert_eq!(statement("a: it is down."), "a: it is down.");
        assert_eq!(instruction("press x"), "Press x.");
        assert_eq!(instruction("`h` opens it"), "`h` opens it.");
        assert_eq!(instruction("pinnace tries again"), "pinnace tries again.");
        assert_eq!(instruction(""), "");
        assert_eq!(statement("goes back"), "It goes back.");
    }
}
