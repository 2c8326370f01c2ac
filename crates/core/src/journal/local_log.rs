//! Defines the lines of the local log, and combines them into changes.
//!
//! A change is recorded both in the swarm's journal and in the local log of the machine that runs it. If both know a
//! change, the swarm's ticket is authoritative for state and order, and the local log adds the details. The protocol is
//! described in `docs/development/journal-format.md`.
//!
//! Start at [`LocalEvent`] and [`fold`].

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use crate::change::{ChangeRecord, ChangeState};
use crate::journal::{ChangeTicket, ExternalDeploy, ExternalEvent};
use crate::plan::{Step, StepState};
use crate::swarm::{ChangeId, GroupKey, ServiceId};
use crate::time::Time;

/// The format version of the events that this program writes.
pub const VERSION: u32 = 1;

/// One line of the local log: an event of a change, or an observation of the cluster.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct LocalEvent {
    /// The format version of the line, which is 1.
    pub v: u32,
    /// When the line was written, by this machine's clock.
    pub at: Time,
    pub change: ChangeId,
    /// The group that the line is about. `None` for an event about a node or a registry.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub group: Option<GroupKey>,
    #[serde(flatten)]
    pub what: AnyLoggedEventKind,
}

/// The content of a log line, which may be of a kind that only a newer version knows.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(untagged)]
pub enum AnyLoggedEventKind {
    Known(LoggedEventKind),
    /// A kind of event that this version does not know. Its keys are preserved unchanged.
    Unknown(Map<String, Value>),
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "kebab-case")]
pub enum LoggedEventKind {
    /// pinnace is about to add the change to the swarm's journal. This is logged before anything is written to the
    /// swarm.
    Prepare {
        record: Box<ChangeRecord>,
    },
    /// The change has begun: its ticket, which holds its progress, was created in the swarm's journal.
    Claimed {
        /// The change's number within its group.
        seq: u64,
        /// The id of the Docker config that stores the ticket.
        config: String,
    },
    /// The change could not be added to the swarm's journal, so none of its steps ran.
    Refused {
        /// The error message, for display.
        why: String,
    },
    /// A step of the plan moved to a new state.
    Unit {
        /// The step's index in the plan.
        unit: usize,
        state: StepState,
    },
    /// A one-line message about the change's progress, for display only.
    Note {
        text: String,
    },
    End {
        state: ChangeState,
    },
    /// A console observed an external deploy. This event belongs to no change.
    Seen {
        /// The deploy, stored in the form of a change: a plan of kind `seen`, with one step per observed service.
        record: Box<ChangeRecord>,
    },
    /// Something happened in the cluster that pinnace did not cause.
    Happened {
        happened: Box<ExternalEvent>,
    },
}

impl LocalEvent {
    /// Creates a log line for an event of a change, in the current format version.
    pub fn new(at: Time, change: &ChangeId, group: &GroupKey, kind: LoggedEventKind) -> Self {
        let what = AnyLoggedEventKind::Known(kind);
        Self { v: VERSION, at, change: change.to_owned(), group: Some(group.clone()), what }
    }

    /// Creates a log line for an external event, which belongs to no change.
    pub fn of_cluster(at: Time, happened: ExternalEvent) -> Self {
        let group = happened.group().cloned();
        let what = AnyLoggedEventKind::Known(LoggedEventKind::Happened { happened: Box::new(happened) });
        Self { v: VERSION, at, change: ChangeId::default(), group, what }
    }

    /// Returns the event's kind, or `None` if this version of pinnace does not know the kind.
    pub fn kind(&self) -> Option<&LoggedEventKind> {
        match &self.what {
            AnyLoggedEventKind::Known(kind) => Some(kind),
            AnyLoggedEventKind::Unknown(_) => None,
        }
    }
}

/// Extracts the external deploys from log lines, by group.
pub fn sightings<'a>(events: impl IntoIterator<Item = &'a LocalEvent>) -> BTreeMap<GroupKey, Vec<ExternalDeploy>> {
    let mut by_group: BTreeMap<GroupKey, Vec<ExternalDeploy>> = BTreeMap::new();
    for event in events {
        if let Some(LoggedEventKind::Seen { record }) = event.kind() {
            by_group.entry(record.plan.group.clone()).or_default().extend(super::sightings(record));
        }
    }
    by_group
}

pub fn external_events(events: &[LocalEvent]) -> Vec<ExternalEvent> {
    let happened = events.iter().filter_map(|event| match event.kind() {
        Some(LoggedEventKind::Happened { happened }) => Some(happened.as_ref().clone()),
        _ => None,
    });
    happened.collect()
}

/// Returns the images that the log shows for each of a group's services. These are the images before and after each
/// change claimed from this machine, and the images that were observed running.
pub fn known_images(events: &[LocalEvent], group: &GroupKey) -> BTreeSet<(ServiceId, String)> {
    let is_claim = |event: &&LocalEvent| matches!(event.kind(), Some(LoggedEventKind::Claimed { .. }));
    let claimed: BTreeSet<&str> = events.iter().filter(is_claim).map(|event| event.change.as_str()).collect();
    let mut known = BTreeSet::new();
    for event in events.iter().filter(|event| event.group.as_ref() == Some(group)) {
        let record = match event.kind() {
            Some(LoggedEventKind::Prepare { record }) if claimed.contains(event.change.as_str()) => record,
            Some(LoggedEventKind::Seen { record }) => record,
            _ => continue,
        };
        for of in record.plan.steps.iter().filter_map(Step::service) {
            known.extend([of.from, of.to].map(|spec| (of.id.clone(), spec.image.clone())));
        }
    }
    known
}

/// Everything that the local log knows about one change.
#[derive(Clone, Debug, PartialEq)]
pub struct LoggedChange {
    pub group: GroupKey,
    /// The change's journal record, which holds its plan. `None` if that log line is lost, or if the change began on
    /// another machine.
    pub prepared: Option<Box<ChangeRecord>>,
    /// The change's number, and the id of the Docker config that stores its progress. `None` unless the change began on
    /// this machine.
    pub claimed: Option<(u64, String)>,
    pub refused: Option<String>,
    /// The last known state of each step, by its index in the plan.
    pub units: BTreeMap<usize, StepState>,
    /// The change's final state. `None` if the end was not logged on this machine.
    pub ended: Option<ChangeState>,
    /// All events of the change, in the order written.
    pub events: Vec<LocalEvent>,
}

/// Whether a change in the local log also has a ticket (its progress) in the swarm's journal, and if not, why.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TicketPresence {
    /// The swarm's journal has the change, and takes precedence over the local log.
    InSwarm,
    /// The attempt to add the change to the swarm's journal failed.
    Refused,
    /// The change was logged locally, but never reached the swarm's journal, so none of its steps ran.
    NeverStarted,
    /// The change began on this machine, but is missing from the swarm's journal. The change is displayed, but never
    /// resumed.
    HereOnly,
}

impl LoggedChange {
    /// Classifies the change by comparing the local log with `ticket`, the change's entry in the swarm's journal.
    ///
    /// An existing ticket counts even if the log says that creating it failed, because Docker may have applied the
    /// write after pinnace gave up.
    pub fn standing(&self, ticket: Option<&ChangeTicket>) -> TicketPresence {
        match (ticket, &self.claimed, &self.refused) {
            (Some(_), ..) => TicketPresence::InSwarm,
            (None, Some(_), _) => TicketPresence::HereOnly,
            (None, None, Some(_)) => TicketPresence::Refused,
            (None, None, None) => TicketPresence::NeverStarted,
        }
    }

    fn new(group: GroupKey) -> Self {
        let (prepared, claimed, refused, ended) = (None, None, None, None);
        Self { group, prepared, claimed, refused, units: BTreeMap::new(), ended, events: Vec::new() }
    }
}

/// Combines log lines, given in the order written, into one `LoggedChange` per change id.
pub fn fold(events: impl IntoIterator<Item = LocalEvent>) -> BTreeMap<ChangeId, LoggedChange> {
    let mut changes: BTreeMap<ChangeId, LoggedChange> = BTreeMap::new();
    for event in events {
        let Some(group) = event.group.clone() else { continue };
        if matches!(event.kind(), Some(LoggedEventKind::Seen { .. } | LoggedEventKind::Happened { .. })) {
            continue;
        }
        let change = changes.entry(event.change.clone()).or_insert_with(|| LoggedChange::new(group));
        match event.kind() {
            Some(LoggedEventKind::Prepare { record }) => change.prepared = Some(record.clone()),
            Some(LoggedEventKind::Claimed { seq, config }) => change.claimed = Some((*seq, config.clone())),
            Some(LoggedEventKind::Refused { why }) => change.refused = Some(why.clone()),
            Some(LoggedEventKind::Unit { unit, state }) => {
                change.units.insert(*unit, *state);
            }
            Some(LoggedEventKind::End { state }) => change.ended = Some(*state),
            Some(LoggedEventKind::Note { .. } | LoggedEventKind::Seen { .. } | LoggedEventKind::Happened { .. })
            | None => {}
        }
        change.events.push(event);
    }
    changes
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::swarm::GroupKind;
    use crate::wire::v1;

    fn group() -> GroupKey {
        GroupKey { kind: GroupKind::Database, name: "storefront".into() }
    }

    fn record(change: &str) -> ChangeRecord {
        let plan = v1::Plan {
            id: "plan".into(),
            swarm: "swarm".into(),
            parent: 3,
            api: "1.45".into(),
            pins_after: Some("image = \"pg:2\"\n".into()),
            ..v1::Plan::empty(group(), v1::PlanKind::Pin, Time(1_800_000_000_000))
        };
        ChangeRecord { v: 1, change: change.into(), plan, extra: v1::UnknownKeys::new() }
    }

    fn event(change: &str, kind: LoggedEventKind) -> LocalEvent {
        LocalEvent::new(Time(1_800_000_000_000), &change.into(), &group(), kind)
    }

    #[test]
    fn events_survive_their_text() {
        for kind in [
            LoggedEventKind::Prepare { record: Box::new(record("c1")) },
            LoggedEventKind::Claimed { seq: 4, config: "cfg".into() },
            LoggedEventKind::Refused { why: "busy".into() },
            LoggedEventKind::Unit { unit: 1, state: StepState::RolledBack },
            LoggedEventKind::Note { text: "beat lost".into() },
            LoggedEventKind::End { state: ChangeState::RolledBackByUser },
            LoggedEventKind::Seen { record: Box::new(record("c1")) },
        ] {
            let event = event("c1", kind);
            let text = serde_json::to_string(&event).unwrap();
            assert_eq!(serde_json::from_str::<LocalEvent>(&text).unwrap(), event, "{text}");
        }
    }

    #[test]
    fn kinds_of_a_newer_version_are_kept() {
        let text =
            r#"{"v":1,"at":"2027-01-15T08:00:00Z","change":"c1","group":"stack/shop","kind":"paused","by":"eve"}"#;
        let event: LocalEvent = serde_json::from_str(text).unwrap();
        assert_eq!(event.kind(), None);
        assert_eq!(serde_json::from_str::<Value>(text).unwrap(), serde_json::to_value(&event).unwrap());
        assert_eq!(fold([event])["c1"].events.len(), 1);
    }

    #[test]
    fn events_of_other_versions() {
        let line = |event: &str| {
            format!(
                r#"{{"v":1,"at":"2027-01-15T08:00:00Z","change":"","group":"stack/shop","kind":"happened","happened":{{
                "at":"2027-01-15T08:00:00Z","by":"","group":"stack/shop","service_id":"i","service":"shop_a","member":"a",{event}}}}}"#
            )
        };
        let read = |event: &str| -> LocalEvent { serde_json::from_str(&line(event)).unwrap() };
        let deployed = read(r#""event":"deployed","from":"r/a:1","to":"r/a:2""#);
        let scaled = read(
            r#""event":"service","action":"edited","image":"r/a:1","edits":[{"path":"/Mode/Replicated/Replicas","before":3,"after":0}]"#,
        );
        let newer = [
            read(r#""event":"service","action":"paused","image":"r/a:1""#),
            read(r#""event":"renamed","to":"shop_b""#),
        ];
        assert_eq!(external_events(&[deployed, scaled]).len(), 2, "without and with the names of edits");
        // A version that does not know a kind of event skips it, also among the changes.
        assert_eq!(external_events(&newer), []);
        let changes = fold(newer);
        assert!(changes.values().all(|change| change.standing(None) == TicketPresence::NeverStarted));
    }

    #[test]
    fn folding_and_standing() {
        let prepare = |id: &str| event(id, LoggedEventKind::Prepare { record: Box::new(record(id)) });
        let changes = fold([
            prepare("never"),
            prepare("refused"),
            prepare("here"),
            event("refused", LoggedEventKind::Refused { why: "group busy".into() }),
            event("here", LoggedEventKind::Claimed { seq: 4, config: "cfg".into() }),
            event("here", LoggedEventKind::Unit { unit: 0, state: StepState::Updating }),
            event("here", LoggedEventKind::Unit { unit: 0, state: StepState::Done }),
            event("here", LoggedEventKind::End { state: ChangeState::Done }),
        ]);
        assert_eq!(changes["never"].standing(None), TicketPresence::NeverStarted);
        assert_eq!(changes["refused"].standing(None), TicketPresence::Refused);
        let here = &changes["here"];
        assert_eq!(here.standing(None), TicketPresence::HereOnly);
        assert_eq!((here.units[&0], here.ended, here.events.len()), (StepState::Done, Some(ChangeState::Done), 5));
        assert_eq!(here.claimed, Some((4, "cfg".into())));
        let ticket = ChangeTicket::read("cfg", 9, None, "pinnace.s.0123.4", &BTreeMap::new()).unwrap();
        assert_eq!(changes["refused"].standing(Some(&ticket)), TicketPresence::InSwarm);
    }
}
