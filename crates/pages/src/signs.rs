//! The signs, words and tones that name a state or an image in the same way on every page.

use pinnace_core::change::ChangeState;
use pinnace_core::diagnosis::cause::is_suspect_node;
use pinnace_core::history::HistoryEntry;
use pinnace_core::journal::{ExternalEvent, ExternalEventKind, ServiceAction};
use pinnace_core::reference::{digest_of, short_named};
use pinnace_core::report::summary::Condition;
use pinnace_core::swarm::{Availability, Naming, Node, NodeState};
use pinnace_core::world::{ConnectionState, World};

use crate::Tone;

/// Returns the symbol, word and tone for a node's status. The word is empty for a ready, active node without problems.
pub fn node(world: &World, node: &Node) -> (&'static str, &'static str, Tone) {
    match (&node.state, &node.availability) {
        (NodeState::Down, _) => ("✖", "down", Tone::Bad),
        (NodeState::Disconnected, _) => ("✖", "disconnected", Tone::Bad),
        (NodeState::Ready, Availability::Drain) => ("○", "drained", Tone::Stopped),
        (NodeState::Ready, Availability::Pause) => ("‖", "paused", Tone::Warning),
        (NodeState::Ready, _) if node.is_lost_manager() => ("▼", "no vote", Tone::Bad),
        (NodeState::Ready, _) if is_suspect_node(world, &node.id) => ("▼", "tasks fail", Tone::Bad),
        // While the cluster is unreachable, we cannot know that the node is healthy.
        _ if matches!(world.link, ConnectionState::Lost { .. }) => ("?", "", Tone::Unknown),
        (NodeState::Ready, _) => ("●", "", Tone::Good),
        _ => ("?", "unknown", Tone::Unknown),
    }
}

pub fn change(state: ChangeState) -> (&'static str, Tone) {
    match state {
        ChangeState::Running => ("◐", Tone::Changing),
        ChangeState::Detached => ("‖", Tone::Warning),
        ChangeState::Done => ("●", Tone::Good),
        ChangeState::Failed => ("✖", Tone::Bad),
        ChangeState::Partial => ("▼", Tone::Bad),
        ChangeState::RolledBackByUser => ("○", Tone::Plain),
        ChangeState::Abandoned => ("○", Tone::Stopped),
    }
}

pub fn timeline(entry: &HistoryEntry<'_>) -> (&'static str, Tone) {
    match entry {
        HistoryEntry::Change(entry) if entry.missing_owner().is_some() => change(ChangeState::Detached),
        HistoryEntry::Change(entry) => change(entry.ticket.labels.state),
        HistoryEntry::Event(happened) => event(happened),
        HistoryEntry::Gap(_) => ("┆", Tone::Unknown),
    }
}

fn event(event: &ExternalEvent) -> (&'static str, Tone) {
    match &event.what {
        ExternalEventKind::Service { action: ServiceAction::Removed, .. } => ("∅", Tone::Warning),
        ExternalEventKind::Deployed { .. } | ExternalEventKind::Service { .. } => ("▶", Tone::Plain),
        ExternalEventKind::EngineRolledBack { .. } => ("○", Tone::Warning),
        ExternalEventKind::Node { condition: state, .. }
        | ExternalEventKind::Registry { condition: state, .. }
        | ExternalEventKind::Health { state, .. } => match state.as_str() {
            "down" | "unreachable" | "failing" | "crash-loop" | "restarting" | "missing" | "node-down" => {
                ("✖", Tone::Bad)
            }
            "active" | "reachable" | "ok" | "finished" | "stopped" => ("●", Tone::Good),
            "promoted" | "demoted" | "labelled" => ("▶", Tone::Plain),
            _ => ("‖", Tone::Warning),
        },
    }
}

/// Returns the tone for a condition. Red is reserved for failures, and yellow for risks.
pub fn tone(condition: Condition) -> Tone {
    match condition {
        Condition::Failing => Tone::Bad,
        Condition::AtRisk => Tone::Warning,
        Condition::Changing => Tone::Changing,
        Condition::Unknown => Tone::Unknown,
        Condition::Ok => Tone::Good,
        Condition::Finished | Condition::Stopped => Tone::Stopped,
    }
}

/// Formats an image for a table: name and tag on a terminal, and otherwise the full reference with a shortened digest.
pub fn image(image: &str, naming: Naming) -> String {
    if naming == Naming::Short { short_named(image) } else { with_short_digest(image) }
}

/// Shortens the digest in an image reference to eight digits.
pub fn with_short_digest(image: &str) -> String {
    match (image.split_once('@'), digest_of(image)) {
        (Some((name, _)), Some(digest)) => format!("{name}@{}", digest.short()),
        _ => image.to_owned(),
    }
}
