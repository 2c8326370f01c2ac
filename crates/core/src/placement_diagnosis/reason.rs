//! The engine's sentences about tasks that no node fits.
//!
//! The words are those of swarmkit's `scheduler` package: each filter counts the nodes that it is the first to refuse.

use std::collections::BTreeSet;
use std::mem::discriminant;

use crate::swarm::Refusal;

/// Returns the engine's words for a number of nodes that are refused for the same reason.
pub(super) fn part(refusal: &Refusal, count: usize) -> String {
    let nodes = if count == 1 { "1 node".to_owned() } else { format!("{count} nodes") };
    match refusal {
        Refusal::Unavailable => format!("{nodes} not available for new tasks"),
        Refusal::Resources(_) => format!("insufficient resources on {nodes}"),
        Refusal::Plugin(_) => format!("missing plugin on {nodes}"),
        Refusal::Constraint(_) => format!("scheduling constraints not satisfied on {nodes}"),
        Refusal::Platform => format!("unsupported platform on {nodes}"),
        Refusal::HostModePort(_) => format!("host-mode port already in use on {nodes}"),
        Refusal::MaxPerNode(_) => "max replicas per node limit exceed".to_owned(),
    }
}

/// Returns the engine's sentence for a swarm whose nodes are first refused for these reasons; empty if one is not
/// refused.
pub(super) fn of_all<'a>(first: impl Iterator<Item = Option<&'a Refusal>>) -> String {
    let mut counts: Vec<(&Refusal, usize)> = Vec::new();
    for refusal in first {
        let Some(refusal) = refusal else { return String::new() };
        match counts.iter_mut().find(|(known, _)| discriminant(*known) == discriminant(refusal)) {
            Some((_, count)) => *count += 1,
            None => counts.push((refusal, 1)),
        }
    }
    counts.sort_by_key(|(_, count)| std::cmp::Reverse(*count));
    let parts: Vec<String> = counts.into_iter().map(|(refusal, count)| part(refusal, count)).collect();
    format!("no suitable node ({})", parts.join("; "))
}

/// Returns whether two sentences say the same. The engine leaves the order of parts with equal counts open.
pub(super) fn are_equal(one: &str, other: &str) -> bool {
    split(one) == split(other)
}

fn split(sentence: &str) -> (bool, BTreeSet<&str>) {
    let inner = sentence.strip_prefix("no suitable node (").and_then(|rest| rest.strip_suffix(')'));
    (inner.is_some(), inner.unwrap_or(sentence).split("; ").collect())
}
