//! Summarizes the state of a whole cluster, for titles, the header and the cluster list.

use pinnace_core::diagnosis::cause::causes;
use pinnace_core::journal::ChangeEntry;
use pinnace_core::report::summary::Condition;
use pinnace_core::swarm::{GroupKey, HealthState, Node, NodeState};
use pinnace_core::text::name_list::{counted, plural};
use pinnace_core::world::ConnectionState;
use pinnace_pages::signs;

use crate::config::StyleRole;
use crate::model::Model;
use crate::model::changes::runs_unattended;
use crate::model::clusters::{ClusterId, ClusterState};

/// A summary of a cluster's state, as phrases such as `1 node down`, the most important first.
pub(crate) struct ClusterCounts {
    parts: Vec<String>,

    pub role: StyleRole,
}

impl ClusterCounts {
    fn new(text: String, role: StyleRole) -> Self {
        Self { parts: vec![text], role }
    }

    /// Joins the summary's phrases into one line.
    pub(crate) fn text(&self) -> String {
        self.parts.join(" · ")
    }
}

/// Summarizes a cluster by counting failing services, nodes that are down, updating or unknown services, and unfinished
/// changes. A cluster is called healthy only if all these counts are zero.
pub(crate) fn counts(model: &Model, cluster: ClusterId) -> ClusterCounts {
    let world = &model.clusters[cluster].world;
    if !world.has_nodes_and_services() {
        return ClusterCounts::new(String::new(), StyleRole::Text);
    }
    let of = |wanted: HealthState| world.count(wanted);
    let unhealthy = model.clusters[cluster].needing_attention();
    let all = world.services.len() + of(HealthState::Missing);
    let down = world.nodes.values().filter(|node| node.state == NodeState::Down).count();
    let (elsewhere, unfinished) = unfinished(model, cluster);

    let mut parts = Vec::new();
    let mut note = |count: usize, text: String| {
        if count > 0 {
            parts.push(text);
        }
    };
    let is_old = matches!(world.link, ConnectionState::Lost { .. });
    let verb = match (is_old, unhealthy) {
        (true, _) => "needed",
        (false, 1) => "needs",
        (false, _) => "need",
    };
    note(unhealthy, format!("{unhealthy} of {all} {verb} attention"));
    note(down, format!("{down} {} down", plural(down, "node")));
    let suspect = causes(world).nodes.keys().filter(|id| world.nodes.get(*id).is_some_and(Node::takes_tasks)).count();
    note(suspect, format!("tasks failing on {suspect} {}", plural(suspect, "node")));
    note(unfinished, format!("{unfinished} {} unfinished", plural(unfinished, "change")));
    let loud = !parts.is_empty();
    let mut note = |count: usize, word: &str| {
        if count > 0 {
            parts.push(format!("{count} {word}"));
        }
    };
    let ailing = model.clusters[cluster].ailing.len() - model.clusters[cluster].outages.len();
    note(ailing, "with problems");
    note(of(HealthState::Held), "held");
    note(of(HealthState::Updating), "updating");
    note(of(HealthState::Starting), "starting");
    note(world.up_again(), "up again");
    note(of(HealthState::Unknown), "unknown");
    let unchecked = model.clusters[cluster].unchecked.len();
    let mut counts = match (loud, parts.is_empty()) {
        (true, _) => {
            parts.extend(world.is_checking.then(|| "still checking".to_owned()));
            ClusterCounts { parts, role: StyleRole::Failing }
        }
        (false, true) if all == 0 => ClusterCounts::new("no services".to_owned(), StyleRole::Text),
        (false, _) if world.is_checking => {
            ClusterCounts::new(format!("checking {all} {}", plural(all, "service")), StyleRole::Text)
        }
        (false, true) => {
            let stopped = of(HealthState::Stopped);
            let word = if unchecked > 0 { "up" } else { "healthy" };
            let healthy = format!("{} {} {word}", all - stopped, plural(all - stopped, "service"));
            let text = match (stopped, all - stopped) {
                (0, _) => healthy,
                (_, 0) => format!("{all} {} stopped", plural(all, "service")),
                _ => format!("{healthy} · {stopped} stopped"),
            };
            ClusterCounts::new(text, StyleRole::Text)
        }
        (false, false) if ailing > 0 => {
            parts[0] = format!("{ailing} of {all} with problems");
            ClusterCounts { parts, role: StyleRole::Waiting }
        }
        (false, false) => {
            let text = format!("{} of {all} {}", parts.join(" · "), plural(all, "service"));
            ClusterCounts::new(text, StyleRole::Updating)
        }
    };
    if elsewhere > 0 {
        counts.parts.push(format!("{elsewhere} {} running elsewhere", plural(elsewhere, "change")));
    }
    if unchecked > 0 && !world.is_checking {
        counts.parts.push(format!("{} not checked yet", counted(unchecked, "log")));
    }
    counts
}

/// Returns two counts: the changes that are running elsewhere, and the unfinished changes that need attention.
fn unfinished(model: &Model, cluster: ClusterId) -> (usize, usize) {
    let world = &model.clusters[cluster].world;
    // The journal can show a change as open before this console learns of its own claim, and after the console has
    // ended the change. Check all clusters, because two of them can be the same swarm.
    let own = |entry: &ChangeEntry| {
        let mut all = model
            .clusters
            .iter()
            .flat_map(|(id, cluster_state)| cluster_state.local_changes.iter().map(move |local| (id, local)));
        all.any(|(id, local)| match local.change() {
            Some(change) => {
                *change == entry.ticket.change && (local.is_in_progress() || local.progress.ended.is_some())
            }
            None => id == cluster && local.is_starting() && entry.ticket.group().as_ref() == Some(&local.plan.group),
        })
    };
    let exists = |group: &GroupKey| *group == GroupKey::nodes() || world.members(group).next().is_some();
    let open = world.unfinished().filter(|entry| !own(entry));
    let open = open.filter(|entry| entry.ticket.group().is_some_and(|group| exists(&group)));
    let (elsewhere, unfinished): (Vec<_>, Vec<_>) = open.partition(|entry| runs_unattended(entry));
    (elsewhere.len(), unfinished.len())
}

/// The status shown beside a cluster's name.
pub(crate) struct ClusterSign {
    pub condition: Condition,
    /// The number of services in this condition, or 0 if the condition applies to the whole cluster.
    pub count: usize,
    /// A short description, such as `node down`. Empty if the cluster is healthy or still loading.
    pub words: String,
}

impl ClusterSign {
    pub(crate) fn of(cluster: &ClusterState) -> Self {
        let world = &cluster.world;
        let whole = |condition, words: &str| Self { condition, count: 0, words: words.to_owned() };
        let issues = |condition, count| Self { condition, count, words: counted(count, "issue") };
        let limit = world.degradation();
        match (&world.link, limit) {
            (ConnectionState::Lost { .. }, _) => whole(Condition::Failing, "no answer"),
            (ConnectionState::Closed, _) => whole(Condition::Stopped, "not open"),
            (ConnectionState::Connecting, _) => whole(Condition::Unknown, ""),
            (_, Some(limit)) if limit.blocks_changes() => whole(Condition::Failing, limit.label()),
            _ if cluster.needing_attention() > 0 => issues(Condition::Failing, cluster.needing_attention()),
            _ if world.nodes.values().any(|node| node.state != NodeState::Ready) => {
                whole(Condition::Failing, "node down")
            }
            _ if !cluster.ailing.is_empty() => issues(Condition::AtRisk, cluster.ailing.len()),
            (_, Some(limit)) => whole(Condition::AtRisk, limit.label()),
            _ if world.is_checking || !world.has_nodes_and_services() => whole(Condition::Unknown, ""),
            _ => whole(Condition::Ok, ""),
        }
    }

    /// Returns the status symbol and its description, such as `✖ 3 issues`.
    pub(crate) fn text(&self) -> (StyleRole, String) {
        (signs::tone(self.condition).into(), format!("{} {}", self.condition.sign(), self.words).trim_end().to_owned())
    }

    /// Returns the sign and the number of affected services, such as `✖3`. If the number is 0, returns the full text
    /// instead.
    pub(crate) fn brief(&self) -> (StyleRole, String) {
        let (role, text) = self.text();
        (role, if self.count > 0 { format!("{}{}", self.condition.sign(), self.count) } else { text })
    }
}
