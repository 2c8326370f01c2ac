//! Filters tag candidates by what the operator has typed, and finds the tag that the typed text selects.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use super::TagCandidate;
use crate::image::registry::typed_tag::only_match;
use crate::reference::commit::{ids_in, names_tag};
use crate::text::fuzzy::Fuzzy;

/// Returns the indices of the candidates that match `typed`, best match first. Empty text matches all candidates in
/// their original order.
///
/// The typed characters must occur in order. In a tag with a commit id they must also be adjacent, because a long id
/// contains almost any digits in order. If `whole` is true, the full image reference is matched instead of the tags.
pub fn matching(candidates: &[TagCandidate], typed: &str, whole: bool) -> Vec<usize> {
    let mut fuzzy = Fuzzy::new(typed);
    if fuzzy.is_empty() {
        return (0..candidates.len()).collect();
    }
    let typed = typed.trim();
    let mut score = |tag: &str, text: &str| match ids_in(tag).next() {
        _ if names_tag(typed, tag) => Some(u32::MAX),
        // These matches share one score, so they stay ordered by age.
        Some(id) if tag.starts_with(typed) || id.starts_with(typed) => Some(u32::MAX - 1),
        Some(_) => text.contains(typed).then_some(0),
        None => fuzzy.score(text),
    };
    let mut found: Vec<(Reverse<u32>, usize)> = Vec::new();
    for (at, candidate) in candidates.iter().enumerate() {
        let best = if whole {
            score(&candidate.tag, &candidate.text)
        } else {
            candidate.tags().filter_map(|tag| score(tag, tag)).max()
        };
        found.extend(best.map(|best| (Reverse(best), at)));
    }
    found.sort();
    found.into_iter().map(|(_, at)| at).collect()
}

/// Returns the tag that `typed` selects, with the index of the tag's candidate.
///
/// An exact match wins. If the list `is_complete`, the only possible completion is accepted too. Completing a commit
/// requires at least seven digits.
pub fn taken<'a>(candidates: &'a [TagCandidate], typed: &str, is_complete: bool) -> Option<(usize, &'a str)> {
    let tags = || candidates.iter().enumerate().flat_map(|(at, candidate)| candidate.tags().map(move |tag| (at, tag)));
    let exact = tags().find(|(_, tag)| *tag == typed);
    if exact.is_some() || !is_complete {
        return exact;
    }
    let found: Vec<(usize, &str)> = tags().filter(|(_, tag)| tag.starts_with(typed) || names_tag(typed, tag)).collect();
    let only = only_match(typed, &found.iter().map(|(_, tag)| *tag).collect::<BTreeSet<_>>())?;
    found.into_iter().find(|(_, tag)| *tag == only && (ids_in(tag).next().is_none() || names_tag(typed, tag)))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// A pattern for test tags. The alphabet is small so that many tags resemble each other.
    const TAG: &str = "(sha-|main-)?[a1]{7,12}|1\\.[12]\\.[12](-a1)?|latest|a1";

    /// True if `tag` starts with `typed`, or both have the same commit.
    fn completes(typed: &str, tag: &str) -> bool {
        let (own_prefix, digits) = typed.rsplit_once('-').unwrap_or(("", typed));
        let (prefix, commit) = tag.rsplit_once('-').unwrap_or(("", tag));
        let agrees = digits.len().min(commit.len()) >= 7 && (commit.starts_with(digits) || digits.starts_with(commit));
        if commit.len() >= 7 { agrees && ["", prefix].contains(&own_prefix) } else { tag.starts_with(typed) }
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(2000))]

        #[test]
        fn the_typed_tag_is_taken_or_its_only_completion(
            tags in prop::collection::btree_set(TAG, 1..30),
            typed in prop_oneof![TAG, "[a1.lt]{1,8}"],
            is_complete: bool,
        ) {
            let candidates: Vec<TagCandidate> = tags.iter().map(|tag| TagCandidate::listed(format!("app:{tag}"), tag)).collect();
            let choice = taken(&candidates, &typed, is_complete).map(|(_, tag)| tag);
            if tags.contains(&typed) {
                prop_assert_eq!(choice, Some(typed.as_str()));
            } else if let Some(tag) = choice {
                let commit = tag.rsplit('-').next().unwrap_or_default();
                let is_same_commit = |other: &str| commit.len() >= 7 && completes(commit, other);
                let is_only = tags.iter().all(|other| other == tag || !completes(&typed, other) || is_same_commit(other));
                prop_assert!(is_complete && completes(&typed, tag) && is_only, "{tag}");
            }
        }
    }
}
