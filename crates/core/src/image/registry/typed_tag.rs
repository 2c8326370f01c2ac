//! Resolves a tag that the user typed, which may be an abbreviated commit, to a real tag.
//!
//! A tag that merely looks similar may be suggested, but is never used in place of the typed tag.

use std::collections::BTreeSet;

use crate::image::registry::Tags;
use crate::reference::commit::{agree, commit_in, ids_in, is_short_form, names_tag};
use crate::text::fuzzy::nearest;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TypedTag {
    /// The typed tag itself, or the only tag that matches the typed commit digits.
    Is(String),
    Ambiguous(Vec<String>),
    /// The only match so far. The registry's tag list is incomplete or missing, so other tags may match too.
    Unsure(String),
    Unknown,
}

impl TypedTag {
    /// Resolves `typed` against the tags that the services had before (`had`) and the registry's tags (`listed`), if
    /// the registry has answered.
    pub fn read<'a>(typed: &str, had: impl IntoIterator<Item = &'a str>, listed: Option<&'a Tags>) -> Self {
        let had: BTreeSet<&str> = had.into_iter().filter(|tag| names_tag(typed, tag)).collect();
        let mut found = had.clone();
        found
            .extend(listed.iter().flat_map(|tags| &tags.names).map(String::as_str).filter(|tag| names_tag(typed, tag)));
        match only_match(typed, &found) {
            Some(tag) if tag == typed || had.contains(tag) || listed.is_some_and(|tags| !tags.cut) => {
                Self::Is(tag.to_owned())
            }
            Some(tag) => Self::Unsure(tag.to_owned()),
            None if found.is_empty() => Self::Unknown,
            None => Self::Ambiguous(found.into_iter().map(str::to_owned).collect()),
        }
    }

    pub fn tag(self) -> Option<String> {
        if let Self::Is(tag) = self { Some(tag) } else { None }
    }
}

/// Picks the one tag in `found` that `typed` stands for. If several tags have the same commit, the tag whose short form
/// was typed wins. `None` if the choice is ambiguous.
pub(crate) fn only_match<'a>(typed: &str, found: &BTreeSet<&'a str>) -> Option<&'a str> {
    if found.len() == 1 || found.contains(typed) {
        return found.get(typed).or(found.first()).copied();
    }
    let commits: Vec<&str> = found.iter().filter_map(|tag| commit_in(tag)).collect();
    let longest = commits.iter().max_by_key(|commit| commit.len())?;
    let is_one_commit = commits.iter().all(|commit| agree(commit, longest));
    let shown: Vec<&str> = found.iter().copied().filter(|tag| is_short_form(typed, tag)).collect();
    shown.first().copied().filter(|_| is_one_commit && shown.len() == 1)
}

/// Returns the tag that a mistyped tag probably stands for. A different commit, date or build number does not count as
/// a typo. Among equally similar tags, the one that starts most like the typed tag wins, and then the highest.
pub fn similar_tag<'a>(typed: &str, tags: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let has_same_ids = |tag: &&str| ids_in(tag).all(|id| ids_in(typed).any(|own| agree(own, id)));
    let mut tags: Vec<&str> = tags.into_iter().filter(has_same_ids).collect();
    let shared_start = |tag: &str| tag.bytes().zip(typed.bytes()).take_while(|(own, other)| own == other).count();
    tags.sort_by_cached_key(|tag| std::cmp::Reverse((shared_start(tag), *tag)));
    nearest(typed, tags).filter(|meant| *meant != typed)
}

#[cfg(test)]
mod tests {
    use super::*;

    const LONG: &str = "b200851439af03ccdcda9df1b5ee28a0f9b367b8";

    fn list(names: &str, cut: bool) -> Tags {
        Tags { names: names.split(' ').map(|name| name.replace("LONG", LONG)).collect(), cut, ..Tags::default() }
    }

    #[test]
    fn digits_stand_for_a_commit_only_if_that_is_certain() {
        for (typed, had, listed, is_cut, expected) in [
            ("b200851", "x", "LONG f3eb639", false, "Is(LONG)"),
            ("b20085", "x", "LONG", false, "Unknown"),
            ("fb68f19", "x", "f3eb639a0033548a1075e49851a1f2e6048af193", false, "Unknown"),
            ("b200851", "x", "b200851 LONG", false, "Is(b200851)"),
            ("b200851", "x", "main-20261225-b2008514", false, "Is(main-20261225-b2008514)"),
            (LONG, "x", "sha-b200851", false, "Is(sha-b200851)"),
            ("1234567", "x", "main-1234567", false, "Is(main-1234567)"),
            ("20261225", "x", "main-20261225-b2008514", false, "Unknown"),
            ("b200851", "x", "LONG sha-b200851", false, "Is(LONG)"),
            ("b200851", "x", "arm-b200851 sha-b200851", false, "Ambiguous([arm-b200851, sha-b200851])"),
            ("b200851", "LONG", "b200851fffff", false, "Ambiguous([LONG, b200851fffff])"),
            ("b200851", "x", "LONG", true, "Unsure(LONG)"),
            ("b200851", "LONG", "f3eb639", true, "Is(LONG)"),
        ] {
            let (had, listed) = (list(had, false), list(listed, is_cut));
            let read = TypedTag::read(typed, had.names.iter().map(String::as_str), Some(&listed));
            assert_eq!(format!("{read:?}").replace('"', "").replace(LONG, "LONG"), expected, "{typed} {listed:?}");
        }
    }

    proptest::proptest! {
        #[test]
        fn a_plan_completes_only_the_digits_of_one_commit(
            tags in proptest::collection::btree_set("(sha-)?a[a1]{6,12}", 1..30),
            typed in "a[a1]{4,9}",
            cut: bool,
        ) {
            let listed = Tags { names: tags.iter().cloned().collect(), cut, ..Tags::default() };
            let taken = TypedTag::read(&typed, [], Some(&listed)).tag();
            let commit = |tag: &str| tag.trim_start_matches("sha-").to_owned();
            let is_alike = |one: &str, other: &str| commit(one).starts_with(&commit(other)) || commit(other).starts_with(&commit(one));
            if tags.contains(&typed) {
                assert_eq!(taken, Some(typed));
            } else if let Some(tag) = taken {
                assert!(!cut && typed.len() >= 7 && is_alike(&tag, &typed), "{tag}");
                assert!(tags.iter().all(|other| !is_alike(other, &typed) || is_alike(other, &tag)), "{tag}");
            }
        }
    }

    #[test]
    fn no_correction_leads_to_another_build() {
        for (typed, listed, meant) in [
            ("latets", "latest", true),
            ("shaa-b200851", "sha-b200851", true),
            ("sha-b200852", "sha-b200851", false),
            ("b20085l", "b200851", false),
            ("1234568", "1234567", false),
            ("main-20261226", "main-20261225", false),
        ] {
            assert_eq!(similar_tag(typed, [listed]).is_some(), meant, "{typed}");
        }
        assert_eq!(similar_tag("2.8.2", ["2.8.0", "2.8.1", "2.9.2"]), Some("2.8.1"));
    }
}
