//! A diagnosis as labelled lines.

use pinnace_core::diagnosis::cause::diagnose;
use pinnace_core::diagnosis::circumstances::{Circumstances, next_step};
use pinnace_core::diagnosis::{Diagnosis, NextStep, SuspectKind, concerns};
use pinnace_core::swarm::Service;
use pinnace_core::time::Time;

use crate::config::StyleRole;
use crate::model::clusters::ClusterState;
use crate::widgets::detail_lines::{StyledText, SummaryLine};

/// Diagnoses a service. One that runs may have a next step too.
pub(crate) fn of(cluster: &ClusterState, service: &Service) -> Diagnosis {
    let found = diagnose(&cluster.world, &cluster.facts, service).unwrap_or_default();
    Diagnosis { next: next_step(&cluster.world, service, Some(&found)), ..found }
}

/// Returns it with its excerpt and the facts around it. `describe` words the next step, whose key only the screen knows.
pub(crate) fn lines(
    cluster: &ClusterState,
    service: &Service,
    now: Time,
    describe: impl FnOnce(&NextStep) -> StyledText,
) -> Vec<SummaryLine> {
    let found = of(cluster, service);
    let mut lines = styled(found.log_lines());
    let has_trouble = found.is_wrong || !concerns::of(&cluster.world, service).is_empty();
    lines.extend(conclusion(found, describe));
    if has_trouble {
        lines.extend(styled(Circumstances::of(&cluster.world, &cluster.facts, service).lines(now)));
    }
    lines
}

/// Returns it with one line of the log.
pub(crate) fn brief(
    cluster: &ClusterState,
    service: &Service,
    describe: impl FnOnce(&NextStep) -> StyledText,
) -> Vec<SummaryLine> {
    let found = of(cluster, service);
    let found = Diagnosis { excerpt: Vec::from_iter(found.last_words.clone()), ..found };
    [styled(found.log_lines()), conclusion(found, describe)].concat()
}

fn conclusion(mut found: Diagnosis, describe: impl FnOnce(&NextStep) -> StyledText) -> Vec<SummaryLine> {
    // The engine's reason stands beside these lines, and a key leads to the table of nodes.
    if found.suspects.first().is_some_and(|first| {
        first.kind == SuspectKind::Placement || (first.kind == SuspectKind::Unknown && !found.is_wrong)
    }) {
        (found.suspects, found.next) = (Vec::new(), None);
    }
    let next = found.next.take().map(|next| SummaryLine { label: "next", parts: describe(&next) });
    styled(found.cause_lines()).into_iter().chain(next).collect()
}

fn styled(lines: Vec<(&'static str, String)>) -> Vec<SummaryLine> {
    let mut style = StyleRole::Text;
    let line = |(label, text): (&'static str, String)| {
        style = if label.is_empty() { style } else { role(label) };
        SummaryLine { label, parts: vec![(style, text)] }
    };
    lines.into_iter().map(line).collect()
}

pub(crate) fn role(label: &str) -> StyleRole {
    match label {
        "error" | "logging" => StyleRole::Failing,
        "next" => StyleRole::Hint,
        "possible" | "log" | "recently" => StyleRole::Dim,
        _ => StyleRole::Text,
    }
}
