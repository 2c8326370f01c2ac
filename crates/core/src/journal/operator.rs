//! The text that names an operator in the journal, such as `root (sudo by ann) from 10.0.0.7 on manager-1`.
//!
//! Every version of pinnace reads what other versions stored, so the phrases here are part of the stored format.

use crate::text::clean;

const SUDO_BY: &str = "(sudo by ";
const BEGUN_BY: &str = ", begun by ";

/// Names a `user` whose rights `caller` obtained with `sudo`.
pub fn operator_with_sudo(user: &str, caller: &str) -> String {
    format!("{user} {SUDO_BY}{caller})")
}

/// Names the operator `by` after a takeover, as in "bob, begun by alice". `before` is the ticket's previous text.
pub fn operator_after_takeover(by: &str, before: &str) -> String {
    let by = clean(by);
    let first = before.rsplit_once(BEGUN_BY).map_or(before, |(_, first)| first);
    if first == by || first.is_empty() { by } else { format!("{by}{BEGUN_BY}{first}") }
}

/// Shortens the text to a user name. The caller of `sudo` is preferred if there is one.
pub fn operator_name(by: &str) -> String {
    let caller = by.split_once(SUDO_BY).map(|(_, rest)| rest);
    clean(caller.unwrap_or(by).split([' ', ',', ')']).next().unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_person_has_a_short_name() {
        for (by, name) in [
            ("ann on mgr-1", "ann"),
            ("root (sudo by ann) from 10.1.2.3 on mgr-1, begun by bob on mgr-2", "ann"),
            ("root (sudo by ann, ssh from 10.1.2.3) on mgr-1", "ann"),
            ("", ""),
        ] {
            assert_eq!(operator_name(by), name, "{by}");
        }
    }
}
