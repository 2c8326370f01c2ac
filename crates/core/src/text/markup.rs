//! The only markup in pinnace's messages: as in Markdown, backquotes enclose text that the operator can type.
//!
//! Messages are stored as plain strings, in the journal and in saved plans, so the markup is the only record of where a
//! suggested command starts and ends. This module is the only reader of the markup.

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fragment<'a> {
    Words(&'a str),
    /// A command, an option or a name, without the backquotes.
    Code(&'a str),
}

/// Splits a message into words and code. A backquote without a partner counts as part of the words.
pub(crate) fn fragments(message: &str) -> Vec<Fragment<'_>> {
    let mut fragments = Vec::new();
    let mut rest = message;
    while let Some((words, after)) = rest.split_once('`')
        && let Some((code, after)) = after.split_once('`')
    {
        fragments.extend([Fragment::Words(words), Fragment::Code(code)]);
        rest = after;
    }
    fragments.push(Fragment::Words(rest));
    fragments
}

#[cfg(test)]
mod tests {
    use super::Fragment::{Code, Words};
    use super::*;

    #[test]
    fn only_a_pair_of_backquotes_encloses_code() {
        for (message, expected) in [
            ("wait", &[Words("wait")][..]),
            ("run `ls -l` now", &[Words("run "), Code("ls -l"), Words(" now")]),
            ("`ls` or ` this", &[Words(""), Code("ls"), Words(" or ` this")]),
        ] {
            assert_eq!(fragments(message), expected);
        }
    }
}
