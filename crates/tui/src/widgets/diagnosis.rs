//! A diagnosis as labelled lines.

use pinnace_core::diagnosis::cause::diagnose;
use pinnace_core::diagnosis::{NextStep, SuspectKind};
use pinnace_core::swarm::Service;

use crate::config::StyleRole;
use crate::model::clusters::ClusterState;
use crate::widgets::detail_lines::{StyledText, SummaryLine};

/// `describe` words the next step, whose key only the screen knows.
pub(crate) fn lines(
    cluster: &ClusterState,
    service: &Service,
    describe: impl FnOnce(&NextStep) -> StyledText,
) -> Vec<SummaryLine> {
    let Some(mut found) = diagnose(&cluster.world, &cluster.facts, service) else { return Vec::new() };
    // The engine's reason stands beside these lines, and a key leads to the table of nodes.
    if found.suspects.first().is_some_and(|first| {
        first.kind == SuspectKind::Placement || (first.kind == SuspectKind::Unknown && !found.is_wrong)
    }) {
        (found.suspects, found.next) = (Vec::new(), None);
    }
    let next = found.next.take().map(|next| SummaryLine { label: "next", parts: describe(&next) });
    found
        .lines()
        .into_iter()
        .map(|(label, text)| SummaryLine { label, parts: vec![(role(label), text)] })
        .chain(next)
        .collect()
}

pub(crate) fn role(label: &str) -> StyleRole {
    match label {
        "last words" => StyleRole::Failing,
        "next" => StyleRole::Hint,
        "or" | "log" => StyleRole::Dim,
        _ => StyleRole::Text,
    }
}
