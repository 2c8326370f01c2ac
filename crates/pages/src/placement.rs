//! The page about a service that waits for a node: what each node lacks, and what would help.

use pinnace_core::diagnosis::placement::{ConditionState, NodeSuitability, NodeVerdict, PlacementDiagnosis};
use pinnace_core::swarm::Service;
use pinnace_core::text::name_list::{counted, plural};
use pinnace_core::text::sanitize::clean;

use crate::{Column, Doc, Fit, Table, Text, Tone};

/// The maximum number of nodes that a command prints. Its JSON has all nodes.
const MOST: usize = 15;

/// Builds the page, which is empty if every task has a node.
pub(crate) fn build(service: &Service, found: &PlacementDiagnosis) -> Doc {
    let (mut doc, name) = (Doc::default(), Tone::Strong.of(&service.name) + ": ");
    if !found.waits() && found.nodes.iter().all(|node| node.verdict != NodeVerdict::NoTask) {
        return doc;
    }
    doc.gap();
    if found.has_no_node {
        doc.line(name.clone() + Tone::Bad.of("this global service is not running on any node"));
    }
    for reason in &found.pending {
        let tasks = counted(usize::try_from(reason.tasks).unwrap_or(usize::MAX), "task");
        doc.line(name.clone() + Tone::Bad.of(format!("{tasks} pending")) + ": " + reason.describe());
    }

    doc.gap();
    doc.table(Table::of(columns(found), found.nodes.iter().take(MOST).map(row)));
    if let more @ 1.. = found.nodes.len().saturating_sub(MOST) {
        doc.say(&format!("… {more} more {}; `--json` lists all", plural(more, "node")));
    }
    for note in &found.notes {
        doc.paragraph(Tone::Quiet.of("note: "), note);
    }

    if !found.remedies.is_empty() {
        doc.title("WHAT WOULD HELP");
    }
    for remedy in &found.remedies {
        doc.paragraph("  ", &remedy.text);
        if let Some(command) = &remedy.command {
            doc.paragraph("    ", Tone::Command.of(command.line()));
        }
    }
    doc
}

/// Returns a column for the nodes, and one for each condition. A condition that every node meets is optional.
pub fn columns(found: &PlacementDiagnosis) -> Vec<Column> {
    let conditions = found.conditions.iter().enumerate().map(|(at, condition)| {
        let is_met = found.nodes.iter().all(|node| node.checks[at].state == ConditionState::Met);
        Column::new(clean(&condition.to_string()), if is_met { Fit::Optional } else { Fit::Name })
    });
    std::iter::once(Column::new("NODE", Fit::Name)).chain(conditions).collect()
}

pub fn row(node: &NodeSuitability) -> Vec<Text> {
    let name = match node.verdict {
        NodeVerdict::HasTask => return vec![Tone::Good.of(&node.name) + Tone::Quiet.of(" has a task")],
        NodeVerdict::Fits => Tone::Good,
        NodeVerdict::Unknown | NodeVerdict::Refused => Tone::Plain,
        NodeVerdict::NoTask => Tone::Stopped,
    };
    let checks = node.checks.iter().enumerate().map(|(at, check)| match check.state {
        ConditionState::Met => Tone::Quiet.of(&check.detail),
        // Docker reports only the first condition that a node fails.
        ConditionState::Refused if node.counted_by == Some(at) => Tone::Bad.of(format!("✖ {}", check.detail)),
        ConditionState::Refused => Tone::Warning.of(format!("× {}", check.detail)),
        ConditionState::Unknown => Tone::Unknown.of(format!("? {}", check.detail)),
    });
    std::iter::once(name.of(&node.name)).chain(checks).collect()
}
