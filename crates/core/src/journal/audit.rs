//! Finds journal entries that are unreadable or contradict other entries, and describes the harm and the repair for
//! each. Start at [`audit`].
//!
//! A repair never removes a change that may be running, the record with the current pins, or anything that a newer
//! pinnace wrote.

use std::collections::{BTreeMap, BTreeSet};

use super::ticket::number_mistake;
use super::{ChangeTicket, LABEL_GROUP, LABEL_V, LOG, RECORD, TICKET};
use crate::change::ChangeRecord;
use crate::plan::{PlanKind, VERSION};
use crate::swarm::{ChangeId, GroupKey};
use crate::text::command::Command;
use crate::time::Time;

/// The size in bytes above which a log config in the journal counts as faulty. pinnace never writes one that large.
const LARGE_LOG: usize = 128 * 1024;

/// A Docker config of the journal, parsed as far as possible for the audit.
#[derive(Clone, Debug, PartialEq)]
pub struct AuditedConfig {
    pub id: String,
    pub name: String,
    /// Docker's version index of the config.
    pub index: u64,
    /// The size of the config's data, without its name and labels.
    bytes: usize,
    pub(crate) content: AuditedContent,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) enum AuditedContent {
    Ticket(Box<ChangeTicket>),
    /// A ticket that this version ignores for the reason `why`. The group hash and the number come from the config's
    /// name.
    BadTicket {
        why: String,
        group: String,
        seq: Option<u64>,
    },
    Record(Box<ChangeRecord>),
    BadRecord(String),
    /// An entry in a newer format. For a ticket, the value holds the fields that this version of pinnace can read.
    Newer(Option<Box<ChangeTicket>>),
    Log,
}

/// What a repair does with a faulty journal entry.
#[derive(Clone, Debug, PartialEq)]
pub enum JournalRepair {
    /// Remove the entry, because nothing needs it.
    Remove,
    /// Write the record again, from this copy in the local log.
    Restore(Box<ChangeRecord>),
    /// Leave the entry alone, and show this advice to the operator.
    Keep(String),
}

#[derive(Clone, Debug, PartialEq)]
pub struct FaultyEntry {
    /// The name of the Docker config that is faulty or missing.
    pub config: String,
    /// The config's id and version index, or `None` if the config is missing.
    pub stored: Option<(String, u64)>,
    /// What is wrong with the entry, such as "the record belongs to no change".
    pub why: String,
    /// The consequence of the fault, as a sentence without a full stop.
    pub harm: String,
    pub repair: JournalRepair,
}

/// Where the journal is stored. This decides which shell commands are suggested to an operator.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum JournalPlace {
    Swarm,
    /// The journal is stored as JSON files in this folder.
    Folder(String),
}

impl JournalPlace {
    /// Returns `config NAME` or `file PATH` for a journal entry, for use in messages.
    pub fn name(&self, entry: &str) -> String {
        match self {
            Self::Swarm => format!("config {entry}"),
            Self::Folder(folder) => format!("file {folder}/{entry}.json"),
        }
    }

    fn remove(&self, entry: &str) -> String {
        match self {
            Self::Swarm => format!("`docker config rm {entry}`"),
            Self::Folder(folder) => format!("`rm {folder}/{entry}.json`"),
        }
    }

    /// Leaves a faulty entry for the operator to deal with. The advice starts with `what`, and names the commands that
    /// inspect and remove the entry.
    fn by_hand(&self, entry: &str, what: &str) -> JournalRepair {
        let look = match self {
            Self::Swarm => format!("`docker config inspect {entry}`"),
            Self::Folder(folder) => format!("`cat {folder}/{entry}.json`"),
        };
        let remove = self.remove(entry);
        JournalRepair::Keep(format!(
            "{what}; inspect it with {look}, and remove it with {remove} if it cannot be fixed"
        ))
    }
}

impl AuditedConfig {
    /// Parses a Docker config. Returns `None` if the config does not belong to the journal.
    pub fn read(
        id: &str,
        index: u64,
        created: Option<Time>,
        name: &str,
        labels: &BTreeMap<String, String>,
        data: &[u8],
    ) -> Option<Self> {
        let content = if name.starts_with(TICKET) {
            ticket(ChangeTicket::read(id, index, created, name, labels), name, labels, data)
        } else if name.starts_with(RECORD) {
            record(data)
        } else if name.starts_with(LOG) {
            AuditedContent::Log
        } else {
            return None;
        };
        Some(Self { id: id.to_owned(), name: name.to_owned(), index, bytes: data.len(), content })
    }
}

fn ticket(read: Option<ChangeTicket>, name: &str, labels: &BTreeMap<String, String>, data: &[u8]) -> AuditedContent {
    #[derive(serde::Deserialize)]
    struct TicketData {
        change: ChangeId,
    }
    let version = labels.get(LABEL_V).and_then(|v| v.parse::<u32>().ok());
    if version.is_some_and(|v| v > VERSION) {
        return AuditedContent::Newer(read.map(Box::new));
    }
    let (group, number) = name.trim_start_matches(TICKET).rsplit_once('.').unwrap_or_default();
    let text = labels.get("pinnace.text").and_then(|text| GroupKey::parse(text));
    let change = serde_json::from_slice::<TicketData>(data).map(|data| data.change);
    let is_of_group =
        labels.get(LABEL_GROUP).is_some_and(|hash| hash == group) && text.is_some_and(|text| text.hash() == group);
    let why = match (number_mistake(number), change, read) {
        (Some(why), ..) => why.to_owned(),
        _ if version.is_none() => "the entry has no format version".to_owned(),
        _ if !is_of_group => "the entry's labels and name refer to different stacks or services".to_owned(),
        (_, Err(error), _) => format!("the entry's data does not describe a change: {error}"),
        (_, Ok(change), _) if labels.get("pinnace.change") != Some(&change.to_string()) => {
            "the entry's labels and data refer to different changes".to_owned()
        }
        (.., None) => "the entry cannot be read".to_owned(),
        (.., Some(ticket)) => return AuditedContent::Ticket(Box::new(ticket)),
    };
    AuditedContent::BadTicket { why, group: group.to_owned(), seq: number.parse().ok() }
}

fn record(data: &[u8]) -> AuditedContent {
    #[derive(serde::Deserialize)]
    struct RecordVersion {
        v: u32,
    }
    if serde_json::from_slice::<RecordVersion>(data).is_ok_and(|record| record.v > VERSION) {
        return AuditedContent::Newer(None);
    }
    match serde_json::from_slice::<ChangeRecord>(data) {
        Ok(record) => AuditedContent::Record(Box::new(record)),
        Err(error) => AuditedContent::BadRecord(error.to_string()),
    }
}

/// Returns the faulty journal entries, sorted by config name. `known` looks up a change's record in the local log.
pub fn audit(
    stored: &[AuditedConfig],
    place: &JournalPlace,
    known: impl Fn(&str) -> Option<ChangeRecord>,
) -> Vec<FaultyEntry> {
    let (changes, numbers) = (BTreeSet::new(), BTreeMap::new());
    let mut audit = Audit { tickets: BTreeMap::new(), records: BTreeMap::new(), changes, numbers, place, known };
    for audited in stored {
        if let AuditedContent::Ticket(ticket) = &audited.content {
            audit.tickets.entry(&ticket.group_hash).or_default().insert(ticket.seq, (audited, ticket));
        }
        if let AuditedContent::Ticket(ticket) | AuditedContent::Newer(Some(ticket)) = &audited.content {
            audit.changes.insert(&ticket.change);
            let newest = audit.numbers.entry(&ticket.group_hash).or_default();
            *newest = ticket.seq.max(*newest);
        } else if let Some(change) = audited.name.strip_prefix(RECORD) {
            audit.records.insert(change, audited);
        }
    }

    let mut found: Vec<FaultyEntry> = stored.iter().filter_map(|config| audit.fault(config)).collect();
    found.extend(
        audit.tickets.values().flat_map(BTreeMap::values).filter_map(|(_, ticket)| audit.without_record(ticket)),
    );
    found.sort_by(|audited, other| audited.config.cmp(&other.config));
    found
}

struct Audit<'a, F> {
    tickets: BTreeMap<&'a str, BTreeMap<u64, (&'a AuditedConfig, &'a ChangeTicket)>>,
    records: BTreeMap<&'a str, &'a AuditedConfig>,
    /// The ids of all changes that have a ticket, the config that holds a change's progress. Tickets in a newer format
    /// are included, because the record (the plan) of such a change may still be in this version's format.
    changes: BTreeSet<&'a str>,
    /// The highest change number of each group, by group hash.
    numbers: BTreeMap<&'a str, u64>,
    place: &'a JournalPlace,
    known: F,
}

impl<'a, F: Fn(&str) -> Option<ChangeRecord>> Audit<'a, F> {
    /// Iterates over all valid tickets that refer to this change id.
    fn tickets_of(&self, change: &str) -> impl Iterator<Item = &'a ChangeTicket> {
        self.tickets
            .values()
            .flat_map(BTreeMap::values)
            .map(|(_, ticket)| *ticket)
            .filter(move |ticket| ticket.change == change)
    }

    fn newest(&self, group: &str) -> u64 {
        self.numbers.get(group).copied().unwrap_or(0)
    }

    /// True if the ticket's change set the current pins, which means that it is the group's newest successful change.
    fn is_in_force(&self, ticket: &ChangeTicket) -> bool {
        use crate::change::ChangeState::Done;
        let tickets =
            self.tickets.get(ticket.group_hash.as_str()).into_iter().flat_map(|tickets| tickets.values().rev());
        tickets
            .map(|(_, ticket)| *ticket)
            .find(|ticket| ticket.labels.state == Done)
            .is_some_and(|newest| newest.seq == ticket.seq)
    }

    fn fault(&self, audited: &AuditedConfig) -> Option<FaultyEntry> {
        let (why, harm, repair) = match &audited.content {
            AuditedContent::Newer(_) => (
                "a newer version of pinnace wrote this entry".to_owned(),
                "this version cannot read the entry".to_owned(),
                JournalRepair::Keep(UPDATE.to_owned()),
            ),
            AuditedContent::BadTicket { why, group, seq } => {
                let is_next = *seq == Some(self.newest(group) + 1);
                let harm = if is_next {
                    "blocks new changes to its stack or service, because it uses the next change number"
                } else {
                    NO_HARM
                };
                (why.clone(), harm.to_owned(), JournalRepair::Remove)
            }
            AuditedContent::Ticket(ticket) => self.misplaced(ticket)?,
            AuditedContent::BadRecord(why) => self.bad_record(audited, why),
            AuditedContent::Record(record) => {
                // A record whose claim was refused is pruned after the next change. Nothing prunes a record that no
                // change could claim.
                let is_usual = record.plan.parent <= self.newest(&record.plan.group.hash());
                let is_claimed = self.changes.contains(record.change.as_str());
                if is_claimed || is_usual || record.plan.kind == PlanKind::ExternalDeploy {
                    return None;
                }
                ("the record belongs to no change".to_owned(), NO_HARM.to_owned(), JournalRepair::Remove)
            }
            AuditedContent::Log if audited.bytes > LARGE_LOG => {
                let why = format!("the entry has {} bytes, which is too large for a log", audited.bytes);
                (why, "the entry takes up space that other entries need".to_owned(), JournalRepair::Remove)
            }
            AuditedContent::Log => return None,
        };
        let stored = Some((audited.id.clone(), audited.index));
        Some(FaultyEntry { config: audited.name.clone(), stored, why, harm, repair })
    }

    /// Returns the reason, harm and repair for a ticket that points to the record of another change.
    fn misplaced(&self, ticket: &ChangeTicket) -> Option<(String, String, JournalRepair)> {
        let AuditedContent::Record(record) = &self.records.get(ticket.change.as_str())?.content else { return None };
        (!ticket.is_described_by(record)).then(|| {
            let of = &record.plan;
            let why =
                format!("the entry points to the record of change {} of {}", of.parent.saturating_add(1), of.group);
            let is_in_force = self.is_in_force(ticket);
            // If the record has a ticket of its own, this ticket is a copy. Otherwise the record may be the wrong one.
            let is_copy = self.tickets_of(&ticket.change).any(|other| other.is_described_by(record));
            let repair = if is_copy || (ticket.labels.state.is_terminal() && !is_in_force) {
                JournalRepair::Remove
            } else {
                let config = format!("{TICKET}{}.{}", ticket.group_hash, ticket.seq);
                self.place.by_hand(&config, "the entry may be a running change, or contain the current pins")
            };
            (why, harm_of(ticket, is_in_force), repair)
        })
    }

    fn bad_record(&self, audited: &AuditedConfig, why: &str) -> (String, String, JournalRepair) {
        let change = audited.name.trim_start_matches(RECORD);
        let why = format!("the record cannot be read: {why}");
        // If several tickets refer to the record, the most important ticket decides.
        let weight = |ticket: &&ChangeTicket| (!ticket.labels.state.is_terminal(), self.is_in_force(ticket));
        let Some(ticket) = self.tickets_of(change).max_by_key(weight) else {
            let is_newer = self.changes.contains(change);
            let repair = if is_newer { JournalRepair::Keep(UPDATE.to_owned()) } else { JournalRepair::Remove };
            return (why, NO_HARM.to_owned(), repair);
        };
        let is_in_force = self.is_in_force(ticket);
        let harm = harm_of(ticket, is_in_force);
        let repair = match (self.known)(change).filter(|record| ticket.is_described_by(record)) {
            Some(record) => JournalRepair::Restore(Box::new(record)),
            None if !ticket.labels.state.is_terminal() => {
                self.place.by_hand(&audited.name, "the record's change may still be running")
            }
            None if is_in_force => self
                .place
                .by_hand(&audited.name, "the record contains the current pins, which are lost if you remove it"),
            None => JournalRepair::Remove,
        };
        (why, harm, repair)
    }

    /// Returns a faulty entry if the ticket's record is missing.
    fn without_record(&self, ticket: &ChangeTicket) -> Option<FaultyEntry> {
        if self.records.contains_key(ticket.change.as_str()) {
            return None;
        }
        let repair = match (self.known)(&ticket.change).filter(|record| ticket.is_described_by(record)) {
            Some(record) => JournalRepair::Restore(Box::new(record)),
            None if ticket.labels.state.is_terminal() || ticket.is_unbegun() => {
                JournalRepair::Keep("nothing to do: the entry will be removed along with other old changes".to_owned())
            }
            None => JournalRepair::Keep(format!(
                "run {} on the machine where the change was started (by {}), which has a copy of the record. If that \
                 machine is lost, make sure that nobody is applying the change, fix its services, and remove the \
                 change with {}",
                Command::ShowJournalRepair,
                ticket.labels.by,
                self.place.remove(&format!("{TICKET}{}.{}", ticket.group_hash, ticket.seq))
            )),
        };
        Some(FaultyEntry {
            config: format!("{RECORD}{}", ticket.change),
            stored: None,
            why: format!("the record is missing, and change {} of {} needs it", ticket.seq, ticket.labels.group),
            harm: harm_of(ticket, self.is_in_force(ticket)),
            repair,
        })
    }
}

const NO_HARM: &str = "none, except for the space used: pinnace ignores the entry";

const UPDATE: &str = "upgrade pinnace: this version does not modify entries of a newer one";

/// Describes the consequences if a change's record, the config that holds its plan, is missing or unreadable.
/// `is_in_force` is true if the change set the group's current pins.
fn harm_of(ticket: &ChangeTicket, is_in_force: bool) -> String {
    let group = &ticket.labels.group;
    if !ticket.labels.state.is_terminal() {
        format!("this change cannot be resumed, and blocks other changes to {group} until it ends")
    } else if is_in_force {
        format!("the current pins of {group} are unknown")
    } else {
        format!("the history shows change {} of {group} without its services", ticket.seq)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::change::ChangeState;
    use crate::journal::{TicketContent, ticket_name};
    use crate::plan::{Plan, StepState};

    fn group() -> GroupKey {
        GroupKey::parse("stack/shop").unwrap()
    }

    fn change(seq: u64) -> String {
        format!("change-{seq}")
    }

    /// Returns a valid ticket whose labels were modified by `edit`.
    fn ticket_with(seq: u64, state: ChangeState, edit: impl FnOnce(&mut BTreeMap<String, String>)) -> AuditedConfig {
        let labels = TicketContent {
            group: group().to_string(),
            beat: 1,
            state,
            units: vec![StepState::Updating],
            by: "ann on host-1".into(),
            ..TicketContent::default()
        };
        let mut labels = labels.write(VERSION, &group().hash(), &change(seq));
        edit(&mut labels);
        let data = format!(r#"{{"v":1,"change":"{}"}}"#, change(seq));
        let name = ticket_name(&group(), seq);
        AuditedConfig::read(&name, 1, None, &name, &labels, data.as_bytes()).unwrap()
    }

    fn ticket(seq: u64, state: ChangeState) -> AuditedConfig {
        ticket_with(seq, state, |_| ())
    }

    fn record_of(seq: u64) -> ChangeRecord {
        let plan = Plan {
            id: "plan".into(),
            swarm: "swarm".into(),
            parent: seq - 1,
            api: "1.45".into(),
            ..Plan::empty(group(), PlanKind::Pin, Time(1_800_000_000_000))
        };
        ChangeRecord { v: 1, change: change(seq).into(), plan, extra: serde_json::Map::new() }
    }

    fn stored(change: &ChangeId, data: &[u8]) -> AuditedConfig {
        let name = format!("{RECORD}{change}");
        AuditedConfig::read(&name, 1, None, &name, &BTreeMap::new(), data).unwrap()
    }

    fn record(seq: u64) -> AuditedConfig {
        stored(&change(seq).as_str().into(), &serde_json::to_vec(&record_of(seq)).unwrap())
    }

    /// Returns each fault as the end of its config's name and one word.
    fn faults(stored: &[AuditedConfig], known: &[u64]) -> Vec<(String, &'static str)> {
        let known = |id: &str| known.iter().map(|seq| record_of(*seq)).find(|record| record.change == id);
        let word = |fault: FaultyEntry| {
            assert!(!fault.why.is_empty() && !fault.harm.is_empty(), "{fault:?}");
            let word = match fault.repair {
                JournalRepair::Remove => "remove",
                JournalRepair::Restore(_) => "restore",
                JournalRepair::Keep(hint) => {
                    assert_ne!(hint, "");
                    "keep"
                }
            };
            (fault.config.rsplit('.').next().unwrap().to_owned(), word)
        };
        audit(stored, &JournalPlace::Swarm, known).into_iter().map(word).collect()
    }

    #[test]
    fn a_sound_journal_has_no_faults() {
        use ChangeState::{Done, Running};
        let sound = [ticket(1, Done), record(1), ticket(2, Running), record(2), record(3)];
        assert_eq!(faults(&sound, &[]), [], "record 3 is about to be claimed");
    }

    #[test]
    fn what_may_run_or_has_the_pins_in_force_is_never_removed() {
        use ChangeState::{Done, Failed, Running};
        let bad = |seq: u64| stored(&change(seq).as_str().into(), b"not json");
        let all =
            [ticket(1, Done), bad(1), ticket(2, Done), bad(2), ticket(3, Failed), bad(3), ticket(4, Running), bad(4)];
        let row = |config: &str, word| (config.to_owned(), word);
        assert_eq!(
            faults(&all, &[]),
            [row("change-1", "remove"), row("change-2", "keep"), row("change-3", "remove"), row("change-4", "keep")]
        );
        assert!(faults(&all, &[1, 2, 3, 4]).iter().all(|(_, word)| *word == "restore"), "this machine has the records");
        let alone = [ticket(1, Done), ticket(2, Running)];
        assert_eq!(faults(&alone, &[2]), [row("change-1", "keep"), row("change-2", "restore")]);
    }

    #[test]
    fn what_contradicts_other_entries_is_removed() {
        use ChangeState::Done;
        let good = [ticket(1, Done), record(1), ticket(2, Done), record(2)];
        let newer = ticket_with(3, Done, |labels| drop(labels.insert(LABEL_V.into(), "99".into())));
        for (entry, word) in [
            (ticket_with(3, Done, BTreeMap::clear), "remove"),
            (ticket_with(3, Done, |labels| drop(labels.insert(LABEL_GROUP.into(), "0".into()))), "remove"),
            (ticket_with(3, Done, |labels| drop(labels.insert("pinnace.text".into(), "stack/other".into()))), "remove"),
            (ticket_with(3, Done, |labels| drop(labels.insert("pinnace.change".into(), change(2)))), "remove"),
            (newer, "keep"),
            (stored(&"x".into(), br#"{"v":99}"#), "keep"),
            (stored(&"x".into(), "[".repeat(500).as_bytes()), "remove"),
            (stored(&"x".into(), &vec![b'x'; 900_000]), "remove"),
            (record(9), "remove"),
        ] {
            let found = faults(&[&good[..], std::slice::from_ref(&entry)].concat(), &[]);
            assert_eq!(found.iter().map(|(_, word)| *word).collect::<Vec<_>>(), [word], "{entry:?}");
        }
        for number in ["18446744073709551615", "9007199254740991", "03", "0", "x"] {
            let name = format!("{TICKET}{}.{number}", group().hash());
            let labels = BTreeMap::from([(LABEL_V.to_owned(), "1".to_owned())]);
            let odd = AuditedConfig::read(&name, 1, None, &name, &labels, b"{}").unwrap();
            assert_eq!(faults(&[&good[..], &[odd]].concat(), &[]), [(number.to_owned(), "remove")]);
        }
    }

    #[test]
    fn records_of_a_newer_pinnace_stay_also_in_the_format_of_this_one() {
        use ChangeState::{Done, Running};
        let newer = |seq, state| ticket_with(seq, state, |labels| drop(labels.insert(LABEL_V.into(), "99".into())));
        let bad = stored(&change(4).as_str().into(), b"not json");
        let all =
            [ticket(1, Done), record(1), newer(2, Done), record(2), newer(3, Done), record(3), newer(4, Running), bad];
        let row = |config: &str| (config.to_owned(), "keep");
        assert_eq!(faults(&all, &[]), [row("change-4"), row("2"), row("3"), row("4")]);
    }

    #[test]
    fn a_running_change_stays_although_its_record_is_that_of_another() {
        use ChangeState::{Done, Failed, Running};
        let other = ChangeRecord { change: change(2).into(), ..record_of(9) };
        let other = stored(&change(2).as_str().into(), &serde_json::to_vec(&other).unwrap());
        for (state, word) in [(Running, "keep"), (Done, "keep"), (Failed, "remove")] {
            let all = [ticket(1, Done), record(1), ticket(2, state), other.clone()];
            assert_eq!(faults(&all, &[]), [("2".to_owned(), word)], "{state:?}");
        }
    }

    #[test]
    fn a_record_whose_claim_was_refused_goes_with_the_next_change() {
        let record = |seq| {
            let record = record_of(seq);
            let name = format!("{RECORD}refused-{seq}");
            let record = ChangeRecord { change: format!("refused-{seq}").into(), ..record };
            AuditedConfig::read(&name, 1, None, &name, &BTreeMap::new(), &serde_json::to_vec(&record).unwrap()).unwrap()
        };
        let own = |seq| {
            let name = format!("{RECORD}{}", change(seq));
            let data = serde_json::to_vec(&record_of(seq)).unwrap();
            AuditedConfig::read(&name, 1, None, &name, &BTreeMap::new(), &data).unwrap()
        };
        let done = [ticket(1, ChangeState::Done), ticket(2, ChangeState::Done), own(1), own(2)];
        let faults = |seq| audit(&[&done[..], &[record(seq)]].concat(), &JournalPlace::Swarm, |_| None);
        assert_eq!((faults(2), faults(3)), (Vec::new(), Vec::new()));
        assert_eq!(faults(9).len(), 1, "no change can claim it");
    }
}
