//! The text that names an operator in the journal, such as `root (sudo by ann) from 10.0.0.7 on manager-1`.
//!
//! Every version of pinnace reads what other versions stored, so the phrases here are part of the stored format.

use crate::text::clean;

const SUDO_BY: &str = "(sudo by ";
const BEGUN_BY: &str = ", begun by ";

/// Formats the operator's name for the journal when `caller` ran pinnace as `user` through `sudo`, such as
/// `root (sudo by ann)`.
pub fn operator_with_sudo(user: &str, caller: &str) -> String {
    format!("{user} {SUDO_BY}{caller})")
}

/// Formats the operator's name for the journal after `by` has taken over a change, such as `bob, begun by alice`.
/// `before` is the name that was stored until then.
pub fn operator_after_takeover(by: &str, before: &str) -> String {
    let by = clean(by);
    let first = before.rsplit_once(BEGUN_BY).map_or(before, |(_, first)| first);
    if first == by || first.is_empty() { by } else { format!("{by}{BEGUN_BY}{first}") }
}

/// Extracts the user name from the operator text `by` in the journal. With `sudo`, this is the invoking user:
/// `root (sudo by ann)` gives `ann`.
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
