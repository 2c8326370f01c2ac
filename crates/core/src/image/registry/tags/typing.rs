//! The candidates that a typed text lists, and the one that it stands for.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use super::TagCandidate;
use crate::image::typed_tag::only_match;
use crate::reference::commit::{ids_in, names_tag};
use crate::text::fuzzy::Fuzzy;

/// Returns the indices of the candidates that match the typed text, best first; an empty text matches all, in their order. Its
/// letters must occur in order, and in a tag with a commit side by side: a long id has almost any digits in order. `whole`: match
/// the image text, not its tags.
pub fn matching(candidates: &[TagCandidate], typed: &str, whole: bool) -> Vec<usize> {
    let mut fuzzy = Fuzzy::new(typed);
    if fuzzy.is_empty() {
        return (0..candidates.len()).collect();
    }
    let typed = typed.trim();
    let mut score = |tag: &str, text: &str| match ids_in(tag).next() {
        _ if names_tag(typed, tag) => Some(u32::MAX),
        // These keep their order, which is by age.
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

/// Returns the tag that a typed text stands for, with the index of its candidate: the exact one, or in a complete list its only
/// completion. A commit needs seven digits for that.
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
