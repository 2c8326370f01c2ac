//! The state of a whole cluster in numbers.

use pinnace_core::diagnosis::cause::causes;
use pinnace_core::journal::ChangeEntry;
use pinnace_core::swarm::{GroupKey, HealthState, Node, NodeState};
use pinnace_core::text::name_list::plural;
use pinnace_core::world::ConnectionState;

use crate::config::StyleRole;
use crate::model::Model;
use crate::model::changes::runs_elsewhere;
use crate::model::clusters::ClusterId;
use crate::wrap::{end, width};

/// The state of the whole cluster in numbers, the most important first.
pub(crate) struct ClusterCounts {
    parts: Vec<String>,
    /// The first part in fewer words; empty if it has no shorter form.
    brief: String,
    pub role: StyleRole,
}

impl ClusterCounts {
    fn new(text: String, role: StyleRole) -> Self {
        Self { parts: vec![text], brief: String::new(), role }
    }

    /// Returns all parts on one line.
    pub(crate) fn text(&self) -> String {
        self.parts.join(" · ")
    }

    /// Returns whether a text that fits has all parts.
    pub(crate) fn is_whole(&self, fitting: &str) -> bool {
        fitting.trim() == self.text()
    }

    /// Returns as many whole parts as fit into this many cells; trouble stands between blanks of its own colour.
    pub(crate) fn fitting(&self, room: usize) -> String {
        let padded = |text: String| if self.role == StyleRole::HeaderTrouble { format!(" {text} ") } else { text };
        let fewer = (1..=self.parts.len()).rev().map(|count| padded(self.parts[..count].join(" · ")));
        let brief = (!self.brief.is_empty()).then(|| padded(self.brief.clone()));
        fewer.chain(brief).find(|text| width(text) <= room).unwrap_or_else(|| end(&padded(self.text()), room))
    }
}

/// Counts a cluster's services in trouble, nodes that are down, services that are updating or not known, and unfinished
/// changes. Only a cluster with none of them is healthy.
pub(crate) fn counts(model: &Model, cluster: ClusterId, short: bool) -> ClusterCounts {
    let world = &model.clusters[cluster].world;
    if !world.is_painted() {
        return ClusterCounts::new(String::new(), StyleRole::Text);
    }
    let of = |wanted: HealthState| world.count(wanted);
    let troubled = model.clusters[cluster].needing_attention();
    let all = world.services.len() + of(HealthState::Missing);
    let down = world.nodes.values().filter(|node| node.state == NodeState::Down).count();
    let (elsewhere, unfinished) = unfinished(model, cluster);
    let services = if short { "" } else { " services" };
    let mut parts = Vec::new();
    let mut note = |count: usize, text: String| {
        if count > 0 {
            parts.push(text);
        }
    };
    let is_old = matches!(world.link, ConnectionState::Lost { .. });
    let verb = match (is_old, troubled) {
        (true, _) => "needed",
        (false, 1) => "needs",
        (false, _) => "need",
    };
    note(troubled, format!("{troubled} of {all}{services} {verb} attention"));
    note(down, format!("{down} {} down", plural(down, "node")));
    let suspect = causes(world).nodes.keys().filter(|id| world.nodes.get(*id).is_some_and(Node::takes_tasks)).count();
    note(suspect, format!("tasks fail on {suspect} {}", plural(suspect, "node")));
    note(unfinished, format!("{unfinished} {} unfinished", plural(unfinished, "change")));
    let loud = !parts.is_empty();
    let mut note = |count: usize, word: &str| {
        if count > 0 {
            parts.push(format!("{count} {word}"));
        }
    };
    let ailing = model.clusters[cluster].ailing.len();
    note(ailing, "with problems");
    note(of(HealthState::Held), "held");
    note(of(HealthState::Updating), "updating");
    note(of(HealthState::Starting), "starting");
    note(world.up_again(), "up again");
    note(of(HealthState::Unknown), "not known");
    let mut counts = match (loud, parts.is_empty()) {
        (true, _) => {
            parts.extend(world.is_checking.then(|| "still checking".to_owned()));
            let brief = if troubled > 0 { format!("{troubled} {verb} attention") } else { String::new() };
            ClusterCounts { parts, brief, role: StyleRole::HeaderTrouble }
        }
        (false, true) if all == 0 => ClusterCounts::new("no services".to_owned(), StyleRole::Text),
        (false, _) if world.is_checking => {
            ClusterCounts::new(format!("checking {all} {}", plural(all, "service")), StyleRole::Text)
        }
        (false, true) => {
            let stopped = of(HealthState::Stopped);
            let healthy = format!("{} {} healthy", all - stopped, plural(all - stopped, "service"));
            let text = match (stopped, all - stopped) {
                (0, _) => healthy,
                (_, 0) => format!("{all} {} stopped", plural(all, "service")),
                _ => format!("{healthy} · {stopped} stopped"),
            };
            ClusterCounts::new(text, StyleRole::Text)
        }
        (false, false) if ailing > 0 => {
            let brief = std::mem::replace(&mut parts[0], format!("{ailing} of {all}{services} with problems"));
            ClusterCounts { parts, brief, role: StyleRole::Waiting }
        }
        (false, false) => {
            let text = format!("{} of {all} {}", parts.join(" · "), plural(all, "service"));
            ClusterCounts::new(text, StyleRole::Updating)
        }
    };
    if elsewhere > 0 {
        counts.parts.push(format!("{elsewhere} {} running elsewhere", plural(elsewhere, "change")));
    }
    counts
}

/// Counts the changes that other consoles carry out, and the unfinished ones that nobody does.
fn unfinished(model: &Model, cluster: ClusterId) -> (usize, usize) {
    let world = &model.clusters[cluster].world;
    // The journal's slot can be read before this console hears that it has claimed it, and after it has ended the change. Two
    // clusters can be one swarm.
    let own = |entry: &ChangeEntry| {
        let mut all =
            model.clusters.iter().flat_map(|(id, one)| one.local_changes.iter().map(move |local| (id, local)));
        all.any(|(id, local)| match local.change() {
            Some(change) => *change == entry.slot.change && (local.is_at_work() || local.progress.ended.is_some()),
            None => id == cluster && local.is_starting() && entry.slot.group().as_ref() == Some(&local.plan.group),
        })
    };
    let exists = |group: &GroupKey| *group == GroupKey::nodes() || world.members(group).next().is_some();
    let open = world.unfinished().filter(|entry| !own(entry));
    let open = open.filter(|entry| entry.slot.group().is_some_and(|group| exists(&group)));
    let (elsewhere, unfinished): (Vec<_>, Vec<_>) = open.partition(|entry| runs_elsewhere(entry));
    (elsewhere.len(), unfinished.len())
}
