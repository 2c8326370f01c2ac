//! Explains why a node takes no new tasks: since when, who caused it, and for what reason.
//!
//! Everything comes from the swarm, its journal and the local log, so nothing is lost when a console is closed. Start
//! at [`node_conditions`].

use std::collections::BTreeSet;

use super::external_event_detection::{node_edits, value_left};
use crate::image::registry::FactQuery;
use crate::journal::{ChangeEntry, ExternalEvent, ExternalEventKind, operator_name};
use crate::swarm::{AVAILABILITY, Availability, GroupKey, Node, NodeId, NodeState};
use crate::text::clean;
use crate::time::{Time, age};
use crate::timeline::limits::WRITE_TOLERANCE;
use crate::world::World;

/// A state or availability that keeps a node from taking new tasks, with its origin.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeCondition {
    /// `down`, `drained`, `paused`, or another node state that Docker reports.
    pub label: String,
    pub origin: ConditionOrigin,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ConditionOrigin {
    /// A pinnace change drained or paused the node.
    Change {
        /// When the change began.
        at: Option<Time>,
        /// The operator's short name, such as `ann`.
        by: String,
        /// The reason that the operator gave, or empty if none was given.
        why: String,
    },
    /// No known change explains the condition. The node had the condition at this time, and possibly earlier.
    Found(Time),
    /// The origin is not known yet, because a change that may explain the condition still has to be read from the
    /// journal.
    Reading,
    /// Neither the journal nor the local log explains the condition.
    Unknown,
}

impl NodeCondition {
    /// Returns the earliest time at which the node is known to have had the condition.
    pub fn since(&self) -> Option<Time> {
        match self.origin {
            ConditionOrigin::Change { at, .. } => at,
            ConditionOrigin::Found(at) => Some(at),
            ConditionOrigin::Reading | ConditionOrigin::Unknown => None,
        }
    }

    /// Returns the short name of the operator who caused the condition, or an empty string if unknown.
    pub fn by(&self) -> &str {
        if let ConditionOrigin::Change { by, .. } = &self.origin { by } else { "" }
    }

    /// Returns the operator's reason for draining or pausing the node, or an empty string.
    pub fn reason(&self) -> &str {
        if let ConditionOrigin::Change { why, .. } = &self.origin { why } else { "" }
    }

    /// Describes the condition in one line: `drained 2h ago by ann: replace disk`.
    pub fn describe(&self, now: Time) -> String {
        let label = &self.label;
        let is_ordered = matches!(label.as_str(), "drained" | "paused");
        let ago = |at: Time| {
            if now.since(at).as_secs() < 60 { "just now".into() } else { format!("{} ago", age(now.since(at))) }
        };
        match &self.origin {
            ConditionOrigin::Change { at, by, why } => {
                let at = at.map_or_default(|at| format!(" {}", ago(at)));
                let by = if by.is_empty() { String::new() } else { format!(" by {by}") };
                let why = if why.is_empty() { String::new() } else { format!(": {}", clean(why)) };
                format!("{label}{at}{by}{why}")
            }
            ConditionOrigin::Found(at) if is_ordered && now.since(*at).as_secs() >= 60 => {
                format!("{label} for {} or longer", age(now.since(*at)))
            }
            ConditionOrigin::Found(at) => format!("found {label} {}", ago(*at)),
            ConditionOrigin::Reading => format!("{label}, reading the journal …"),
            ConditionOrigin::Unknown => format!("{label} since an unknown time"),
        }
    }
}

/// Returns the conditions that keep a node from taking new tasks: first its state, then its availability. Empty for a
/// node that is ready and active.
pub fn node_conditions(world: &World, node: &Node) -> Vec<NodeCondition> {
    let connection = (node.state != NodeState::Ready).then(|| {
        let newest = events_of(world, node).next_back();
        let origin = match newest {
            Some((at, condition)) if condition == node.state.as_str() => ConditionOrigin::Found(at),
            _ => ConditionOrigin::Unknown,
        };
        let label = if node.state == NodeState::Unknown { "state unknown" } else { node.state.as_str() };
        NodeCondition { label: label.to_owned(), origin }
    });
    let label = node.availability.label();
    let setting = (label != "active")
        .then(|| NodeCondition { label: label.to_owned(), origin: availability_origin(world, node, label) });
    connection.into_iter().chain(setting).collect()
}

/// Returns the queries for the unread journal records that may show who drained or paused each node.
pub fn condition_queries(world: &World) -> BTreeSet<FactQuery> {
    let set = world.nodes.values().filter(|node| node.availability != Availability::Active);
    set.filter_map(|node| newest_edit(world, node).err()).collect()
}

/// Iterates over the conditions in which this machine observed a node, oldest first, each with its time.
fn events_of<'a>(world: &'a World, node: &'a Node) -> impl DoubleEndedIterator<Item = (Time, &'a str)> {
    let condition = |event: &'a ExternalEvent| match &event.what {
        ExternalEventKind::Node { id, condition, .. } if *id == node.id => {
            let is_edit = matches!(condition.as_str(), "promoted" | "demoted" | "labelled");
            (!is_edit).then_some((event.at, condition.as_str()))
        }
        _ => None,
    };
    world.events().iter().filter_map(condition)
}

/// Returns when the newest known task on a node was created.
fn newest_task(world: &World, node: &NodeId) -> Option<Time> {
    let stored = world.tasks_on_node(node, Time(i64::MIN)).unwrap_or_default();
    stored.iter().filter_map(|task| task.created).chain(world.node_uses.newest_task(node)).max()
}

fn availability_origin(world: &World, node: &Node, label: &str) -> ConditionOrigin {
    // Skip `down` events, because they do not show the node's availability.
    let found: Vec<(Time, &str)> =
        events_of(world, node).filter(|(_, condition)| matches!(*condition, "active" | "drained" | "paused")).collect();
    let other = found.iter().rposition(|(_, condition)| *condition != label);
    let entry = match newest_edit(world, node) {
        Ok(None) if !world.knows_journal() && world.journal_fault().is_none() => return ConditionOrigin::Reading,
        Err(_) => return ConditionOrigin::Reading,
        Ok(entry) => entry,
    };
    // If the node was seen in another condition after the change, another tool set the current one. A task created
    // after the change also proves that another tool activated the node in between.
    let found_other = other.map(|at| found[at].0);
    let took_task = newest_task(world, &node.id);
    let is_superseded = |entry: &ChangeEntry| {
        let ended = entry.ticket.written.or(entry.ticket.created).filter(|_| entry.ticket.labels.state.is_terminal());
        ended.zip(found_other.max(took_task)).is_some_and(|(ended, at)| at.since(ended) > WRITE_TOLERANCE)
    };
    if let Some(entry) = entry.filter(|entry| !is_superseded(entry)) {
        let labels = &entry.ticket.labels;
        let at = entry.ticket.created.or(labels.at);
        return ConditionOrigin::Change { at, by: operator_name(&labels.by), why: labels.why.clone() };
    }
    let first = other.map_or(0, |at| at + 1);
    let mut since = found.iter().skip(first).map(|(at, _)| *at);
    since.find(|at| took_task.is_none_or(|task| *at >= task)).map_or(ConditionOrigin::Unknown, ConditionOrigin::Found)
}

/// Returns the newest change that edited a node's availability, provided that the change set the current value. If a
/// change's journal record must be read first, returns the query for that record as `Err`.
fn newest_edit<'a>(world: &'a World, node: &Node) -> Result<Option<&'a ChangeEntry>, FactQuery> {
    let history = world.history(&GroupKey::nodes());
    for entry in history.newest_first().filter(|entry| !entry.ticket.is_unbegun()) {
        let Some(record) = &entry.record else {
            // The missing record may be the one that edited the node, so older changes prove nothing.
            return if history.is_gone(entry) { Ok(None) } else { Err(FactQuery::Record(entry.ticket.change.clone())) };
        };
        if let Some(left) = value_left(&node_edits(entry, record, &node.id, AVAILABILITY)) {
            let is_present = left.as_ref().is_some_and(|value| value == node.availability.as_str());
            return Ok(is_present.then_some(entry));
        }
    }
    Ok(None)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::journal::{ChangeTicket, ticket_name};
    use crate::sample;
    use crate::swarm::Task;
    use crate::world::Observation;

    fn ago(minutes: i64) -> Time {
        Time(sample::NOW.0 - minutes * 60_000)
    }

    fn found(minutes: i64, condition: &str) -> ExternalEvent {
        ExternalEvent {
            at: ago(minutes),
            engine_at: None,
            is_seen_time: true,
            by: String::new(),
            what: ExternalEventKind::Node {
                id: "a-id".into(),
                name: "a".into(),
                condition: condition.into(),
                revision: None,
            },
        }
    }

    /// Returns the observations for a change that edited the node's availability `minutes` ago.
    fn change(seq: u64, minutes: i64, (from, to): (&str, &str), units: &str) -> [Observation; 2] {
        let id = format!("c{seq}");
        let state = if units == "u" { "running" } else { "done" };
        let labels = [
            ("pinnace.v", "2"),
            ("pinnace.change", &id),
            ("pinnace.state", state),
            ("pinnace.units", units),
            ("pinnace.by", "root (sudo by ann) from 10.1.2.3 on mgr-1"),
            ("pinnace.why", "replace disk"),
        ];
        let labels: BTreeMap<String, String> = labels.map(|(key, value)| (key.to_owned(), value.to_owned())).into();
        let name = ticket_name(&GroupKey::nodes(), seq);
        let ticket = ChangeTicket::read(&id, 1, Some(ago(minutes)), &name, &labels).unwrap();
        let unit = serde_json::json!({"object": "node", "service": "a", "service_id": "a-id", "member": "a", "node": "",
        "action": "new", "from": {"image": "", "digest": null}, "to": {"image": "", "digest": null}, "reasons": [],
        "rest": "", "edits": [{"path": "/Availability", "before": from, "after": to}]});
        let plan = serde_json::json!({"v": 2, "id": "", "created": "", "group": "swarm/nodes", "parent": seq - 1,
        "kind": "node", "units": [unit], "findings": []});
        let plan = serde_json::from_value(plan).unwrap();
        let record =
            crate::change::ChangeRecord { v: 2, change: id.clone().into(), plan, extra: serde_json::Map::new() };
        let ticket = ChangeTicket { written: Some(ago(minutes)), ..ticket };
        [
            Observation::ChangeTicket(Box::new(ticket)),
            Observation::Record { change: id.into(), record: Some(Box::new(record)) },
        ]
    }

    #[test]
    fn since_when_by_whom_and_why() {
        let drain = || change(1, 120, ("active", "drain"), "d");
        let back = || change(2, 60, ("drain", "active"), "d");
        let none = || Vec::new();
        let ann = "drained 2h ago by ann: replace disk";
        for (seen, events, told) in [
            (none(), vec![], "drained since an unknown time"),
            (none(), vec![found(30, "drained")], "drained for 30m or longer"),
            (drain().to_vec(), vec![], ann),
            (drain().to_vec(), vec![found(119, "drained"), found(50, "down"), found(40, "drained")], ann),
            (drain().to_vec(), vec![found(50, "active")], "drained since an unknown time"),
            (
                drain().to_vec(),
                vec![found(50, "active"), found(40, "drained"), found(20, "down"), found(10, "drained")],
                "drained for 40m or longer",
            ),
            ([drain(), back()].concat(), vec![found(30, "drained")], "drained for 30m or longer"),
            (change(1, 120, ("active", "drain"), "-").to_vec(), vec![], "drained since an unknown time"),
            (drain()[..1].to_vec(), vec![], "drained, reading the journal …"),
        ] {
            let mut world = World::default();
            let node = Node { availability: Availability::Drain, ..sample::node("a") };
            world.apply(Observation::Nodes(vec![node.clone()]), sample::NOW);
            world.apply(Observation::Tickets(Vec::new()), sample::NOW);
            let is_unread = seen.len() == 1;
            for one in seen {
                world.apply(one, sample::NOW);
            }
            world.apply(Observation::Events(events.clone()), sample::NOW);
            let conditions = node_conditions(&world, &node);
            assert_eq!(
                conditions.iter().map(|one| one.describe(sample::NOW)).collect::<Vec<_>>(),
                [told],
                "{events:?}"
            );
            assert_eq!(condition_queries(&world).len(), usize::from(is_unread), "{told}");
        }
    }

    #[test]
    fn an_older_change_is_not_named_if_the_node_took_tasks_since() {
        let agent = sample::service("agent", "r/a:1");
        for (created, told) in [(130, "drained 2h ago by ann: replace disk"), (30, "drained since an unknown time")] {
            let mut world = World::default();
            let node = Node { availability: Availability::Drain, ..sample::node("a") };
            world.apply(Observation::Nodes(vec![node.clone()]), sample::NOW);
            world.apply(Observation::Tickets(Vec::new()), sample::NOW);
            for one in change(1, 120, ("active", "drain"), "d") {
                world.apply(one, sample::NOW);
            }
            // This machine had also seen the node drained before that.
            world.apply(Observation::Events(vec![found(100, "drained")]), sample::NOW);
            let task = sample::task("t", &agent, "a", crate::swarm::TaskState::Shutdown, 60);
            let tasks = vec![Task { created: Some(ago(created)), ..task }];
            world.apply(Observation::OnNode { node: "a-id".into(), tasks }, sample::NOW);
            assert_eq!(node_conditions(&world, &node)[0].describe(sample::NOW), told, "a task from {created} min ago");
        }
    }

    #[test]
    fn a_drained_node_that_is_down_has_two_conditions() {
        let mut world = World::default();
        let node = Node { availability: Availability::Pause, state: NodeState::Down, ..sample::node("a") };
        world.apply(Observation::Nodes(vec![node.clone()]), sample::NOW);
        let told = |world: &World| {
            node_conditions(world, &node).iter().map(|one| one.describe(sample::NOW)).collect::<Vec<_>>()
        };
        assert_eq!(told(&world), ["down since an unknown time", "paused, reading the journal …"]);
        world.apply(Observation::Tickets(Vec::new()), sample::NOW);
        world.apply(Observation::Events(vec![found(30, "paused"), found(5, "down")]), sample::NOW);
        assert_eq!(told(&world), ["found down 5m ago", "paused for 30m or longer"]);
        assert_eq!(node_conditions(&world, &sample::node("a")), []);
    }
}
