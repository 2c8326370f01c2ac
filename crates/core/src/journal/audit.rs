//! The audit of the journal: entries that cannot be read or that contradict others, what each of them harms, and what a
//! repair may do about it.
//!
//! A repair never removes a change that may be running, the record with the pins in force, or what a newer pinnace wrote.

use std::collections::{BTreeMap, BTreeSet};

use super::slot::number_mistake;
use super::{ChangeSlot, LABEL_GROUP, LABEL_V, LOG, RECORD, SLOT, VERSION};
use crate::plan::{ChangeRecord, PlanKind};
use crate::shared_code::SharedSort as _;
use crate::swarm::GroupKey;
use crate::time::Time;

/// The size from which a log is larger than any that pinnace writes, in bytes.
const LARGE_LOG: usize = 128 * 1024;

/// One config of the journal, as far as it can be read.
#[derive(Clone, Debug, PartialEq)]
pub struct AuditedConfig {
    /// The config's id.
    pub id: String,
    /// The config's name.
    pub name: String,
    /// The config's version index.
    pub index: u64,
    /// The size of its data, in bytes.
    bytes: usize,
    content: AuditedContent,
}

#[derive(Clone, Debug, PartialEq)]
enum AuditedContent {
    Slot(Box<ChangeSlot>),
    /// A slot that this version leaves out, with the reason, and the group and number of its name.
    BadSlot {
        why: String,
        group: String,
        seq: Option<u64>,
    },
    Record(Box<ChangeRecord>),
    BadRecord(String),
    /// Any object of a higher version; of a slot, the part that this version can read.
    Newer(Option<Box<ChangeSlot>>),
    Log,
}

/// The repair of a faulty entry.
#[derive(Clone, Debug, PartialEq)]
pub enum JournalRepair {
    /// The entry is removed: nothing needs it.
    Remove,
    /// The record is written again, as this machine's log has it.
    Restore(Box<ChangeRecord>),
    /// The entry stays; holds the advice for the operator.
    Keep(String),
}

/// A faulty entry of the journal.
#[derive(Clone, Debug, PartialEq)]
pub struct FaultyEntry {
    /// The name of the config.
    pub config: String,
    /// The config's id and version index; `None` if the config does not exist.
    pub stored: Option<(String, u64)>,
    /// The fault, as a clause about the config.
    pub why: String,
    /// The harm, as a sentence without its full stop.
    pub harm: String,
    /// The action that a repair takes.
    pub repair: JournalRepair,
}

/// The place of the journal's entries; it decides the commands for an operator.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum JournalPlace {
    /// The configs of the swarm.
    Swarm,
    /// The files of this folder.
    Folder(String),
}

impl JournalPlace {
    /// Names an entry, with the noun for it.
    pub fn name(&self, entry: &str) -> String {
        match self {
            Self::Swarm => format!("config {entry}"),
            Self::Folder(folder) => format!("file {folder}/{entry}.json"),
        }
    }

    fn look(&self, entry: &str) -> String {
        match self {
            Self::Swarm => format!("`docker config inspect {entry}`"),
            Self::Folder(folder) => format!("`cat {folder}/{entry}.json`"),
        }
    }

    fn remove(&self, entry: &str) -> String {
        match self {
            Self::Swarm => format!("`docker config rm {entry}`"),
            Self::Folder(folder) => format!("`rm {folder}/{entry}.json`"),
        }
    }

    /// Leaves an entry to the operator, with the commands.
    fn by_hand(&self, entry: &str, what: &str) -> JournalRepair {
        let (look, remove) = (self.look(entry), self.remove(entry));
        JournalRepair::Keep(format!(
            "{what}; look at it with {look}, and remove it with {remove} if nobody can mend it"
        ))
    }
}

impl AuditedConfig {
    /// Parses a config; `None` if it does not belong to the journal.
    pub fn read(
        id: &str,
        index: u64,
        created: Option<Time>,
        name: &str,
        labels: &BTreeMap<String, String>,
        data: &[u8],
    ) -> Option<Self> {
        let content = if name.starts_with(SLOT) {
            slot(id, index, created, name, labels, data)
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

fn slot(
    id: &str,
    index: u64,
    created: Option<Time>,
    name: &str,
    labels: &BTreeMap<String, String>,
    data: &[u8],
) -> AuditedContent {
    #[derive(serde::Deserialize)]
    struct SlotData {
        change: String,
    }
    let version = labels.get(LABEL_V).and_then(|v| v.parse::<u32>().ok());
    if version.is_some_and(|v| v > VERSION) {
        return AuditedContent::Newer(ChangeSlot::read(id, index, created, name, labels).map(Box::new));
    }
    let (group, number) = name.trim_start_matches(SLOT).rsplit_once('.').unwrap_or_default();
    let text = labels.get("pinnace.text").and_then(|text| GroupKey::parse(text));
    let change = serde_json::from_slice::<SlotData>(data).map(|data| data.change);
    let why = match number_mistake(number) {
        Some(why) => Some(why.to_owned()),
        None if version.is_none() => Some("it has no version".to_owned()),
        None if labels.get(LABEL_GROUP).is_none_or(|hash| hash != group)
            || text.is_none_or(|text| text.hash() != group) =>
        {
            Some("its labels and its name are of different groups".to_owned())
        }
        None => match &change {
            Err(error) => Some(format!("its data is not that of a change: {error}")),
            Ok(change) if labels.get("pinnace.change") != Some(change) => {
                Some("its labels and its data name different changes".to_owned())
            }
            Ok(_) => None,
        },
    };
    match (why, ChangeSlot::read(id, index, created, name, labels)) {
        (None, Some(slot)) => AuditedContent::Slot(Box::new(slot)),
        (why, _) => AuditedContent::BadSlot {
            why: why.unwrap_or_else(|| "it cannot be read".to_owned()),
            group: group.to_owned(),
            seq: number.parse().ok(),
        },
    }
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

/// Returns the faulty entries, by the names of their configs. `known` returns the record of a change as this machine's
/// log has it.
pub fn audit(
    stored: &[AuditedConfig],
    place: &JournalPlace,
    known: impl Fn(&str) -> Option<ChangeRecord>,
) -> Vec<FaultyEntry> {
    let audit = Audit::of(stored, place, known);
    let mut found: Vec<FaultyEntry> = stored.iter().filter_map(|one| audit.fault(one)).collect();
    found.extend(audit.slots.values().flat_map(BTreeMap::values).filter_map(|(_, slot)| audit.without_record(slot)));
    found.shared_sort_by(|one, other| one.config.cmp(&other.config));
    found
}

struct Audit<'a, F> {
    slots: BTreeMap<&'a str, BTreeMap<u64, (&'a AuditedConfig, &'a ChangeSlot)>>,
    records: BTreeMap<&'a str, &'a AuditedConfig>,
    /// The changes that a slot names, also one of a newer pinnace: its record may have the format of this version.
    changes: BTreeSet<&'a str>,
    /// The newest number of each group, by the hash of its text.
    numbers: BTreeMap<&'a str, u64>,
    place: &'a JournalPlace,
    known: F,
}

impl<'a, F: Fn(&str) -> Option<ChangeRecord>> Audit<'a, F> {
    fn of(stored: &'a [AuditedConfig], place: &'a JournalPlace, known: F) -> Self {
        let (changes, numbers) = (BTreeSet::new(), BTreeMap::new());
        let mut audit = Self { slots: BTreeMap::new(), records: BTreeMap::new(), changes, numbers, place, known };
        for one in stored {
            if let AuditedContent::Slot(slot) = &one.content {
                audit.slots.entry(&slot.group_hash).or_default().insert(slot.seq, (one, slot));
            }
            if let AuditedContent::Slot(slot) | AuditedContent::Newer(Some(slot)) = &one.content {
                audit.changes.insert(&slot.change);
                let newest = audit.numbers.entry(&slot.group_hash).or_default();
                *newest = slot.seq.max(*newest);
            } else if let Some(change) = one.name.strip_prefix(RECORD) {
                audit.records.insert(change, one);
            }
        }
        audit
    }

    /// Returns the slots of a change that its record describes, or all of them if the record cannot be read.
    fn slots_of(&self, change: &str) -> impl Iterator<Item = &'a ChangeSlot> {
        self.slots.values().flat_map(BTreeMap::values).map(|(_, slot)| *slot).filter(move |slot| slot.change == change)
    }

    fn newest(&self, group: &str) -> u64 {
        self.numbers.get(group).copied().unwrap_or(0)
    }

    /// Returns whether a change's pins are in force: it is the newest of its group that is done.
    fn is_in_force(&self, slot: &ChangeSlot) -> bool {
        use super::ChangeState::Done;
        let slots = self.slots.get(slot.group_hash.as_str()).into_iter().flat_map(|slots| slots.values().rev());
        slots.map(|(_, slot)| *slot).find(|slot| slot.labels.state == Done).is_some_and(|newest| newest.seq == slot.seq)
    }

    fn fault(&self, one: &AuditedConfig) -> Option<FaultyEntry> {
        let (why, harm, repair) = match &one.content {
            AuditedContent::Newer(_) => (
                "a newer pinnace wrote it".to_owned(),
                "this version does not know what it says".to_owned(),
                JournalRepair::Keep(UPDATE.to_owned()),
            ),
            AuditedContent::BadSlot { why, group, seq } => {
                let is_next = *seq == Some(self.newest(group) + 1);
                let harm = if is_next { "no change of its group can begin: it has the next number" } else { NO_HARM };
                (why.clone(), harm.to_owned(), JournalRepair::Remove)
            }
            AuditedContent::Slot(slot) => self.misplaced(slot)?,
            AuditedContent::BadRecord(why) => self.bad_record(one, why),
            AuditedContent::Record(record) => self.unclaimed(record)?,
            AuditedContent::Log if one.bytes > LARGE_LOG => {
                let why = format!("it has {} bytes, more than any log", one.bytes);
                (why, "it takes the room of other entries".to_owned(), JournalRepair::Remove)
            }
            AuditedContent::Log => return None,
        };
        let stored = Some((one.id.clone(), one.index));
        Some(FaultyEntry { config: one.name.clone(), stored, why, harm, repair })
    }

    /// Returns the fault of a slot whose record is that of another change.
    fn misplaced(&self, slot: &ChangeSlot) -> Option<(String, String, JournalRepair)> {
        let AuditedContent::Record(record) = &self.records.get(slot.change.as_str())?.content else { return None };
        (!slot.is_described_by(record)).then(|| {
            let of = &record.plan;
            let why = format!("it names the record of change {} of {}", of.parent.saturating_add(1), of.group);
            let is_in_force = self.is_in_force(slot);
            // If the record has a slot of its own, this one is a copy. Otherwise the record may be the false one.
            let is_copy = self.slots_of(&slot.change).any(|other| other.is_described_by(record));
            let repair = if is_copy || (slot.labels.state.is_terminal() && !is_in_force) {
                JournalRepair::Remove
            } else {
                let config = format!("{SLOT}{}.{}", slot.group_hash, slot.seq);
                self.place.by_hand(&config, "it may be a running change, or have the pins in force")
            };
            (why, harm_of(slot, is_in_force), repair)
        })
    }

    fn bad_record(&self, one: &AuditedConfig, why: &str) -> (String, String, JournalRepair) {
        let change = one.name.trim_start_matches(RECORD);
        let why = format!("it cannot be read: {why}");
        // Of several slots that name it, the one that matters most decides.
        let weight = |slot: &&ChangeSlot| (!slot.labels.state.is_terminal(), self.is_in_force(slot));
        let Some(slot) = self.slots_of(change).max_by_key(weight) else {
            let is_newer = self.changes.contains(change);
            let repair = if is_newer { JournalRepair::Keep(UPDATE.to_owned()) } else { JournalRepair::Remove };
            return (why, NO_HARM.to_owned(), repair);
        };
        let is_in_force = self.is_in_force(slot);
        let harm = harm_of(slot, is_in_force);
        let repair = match (self.known)(change).filter(|record| slot.is_described_by(record)) {
            Some(record) => JournalRepair::Restore(Box::new(record)),
            None if !slot.labels.state.is_terminal() => self.place.by_hand(&one.name, "its change may be running"),
            None if is_in_force => {
                self.place.by_hand(&one.name, "it has the pins in force: without it the group starts without pins")
            }
            None => JournalRepair::Remove,
        };
        (why, harm, repair)
    }

    /// Returns the fault of a record that no slot names, and that nothing removes: no change can claim it. One whose claim
    /// was refused goes with the next change.
    fn unclaimed(&self, record: &ChangeRecord) -> Option<(String, String, JournalRepair)> {
        let is_usual = record.plan.parent <= self.newest(&record.plan.group.hash());
        if self.changes.contains(record.change.as_str()) || record.plan.kind == PlanKind::ExternalDeploy || is_usual {
            return None;
        }
        Some(("it belongs to no change".to_owned(), NO_HARM.to_owned(), JournalRepair::Remove))
    }

    /// Returns the fault of a change without a record.
    fn without_record(&self, slot: &ChangeSlot) -> Option<FaultyEntry> {
        if self.records.contains_key(slot.change.as_str()) {
            return None;
        }
        let repair = match (self.known)(&slot.change).filter(|record| slot.is_described_by(record)) {
            Some(record) => JournalRepair::Restore(Box::new(record)),
            None if slot.labels.state.is_terminal() || slot.is_unbegun() => {
                JournalRepair::Keep("nothing needs to be done: it goes with the other old changes".to_owned())
            }
            None => JournalRepair::Keep(format!(
                "run `pinnace journal repair` where it was begun (by {}): the log there has the record. If that machine is lost, make sure that nobody applies the change, set its services right, and remove it with {}",
                slot.labels.by,
                self.place.remove(&format!("{SLOT}{}.{}", slot.group_hash, slot.seq))
            )),
        };
        Some(FaultyEntry {
            config: format!("{RECORD}{}", slot.change),
            stored: None,
            why: format!("it does not exist, and change {} of {} needs it", slot.seq, slot.labels.group),
            harm: harm_of(slot, self.is_in_force(slot)),
            repair,
        })
    }
}

const NO_HARM: &str = "nothing but the room that it takes: pinnace leaves it out";

const UPDATE: &str = "update this pinnace: it does not touch the entries of a newer one";

/// Describes what a change without a readable record harms.
fn harm_of(slot: &ChangeSlot, is_in_force: bool) -> String {
    let group = &slot.labels.group;
    if !slot.labels.state.is_terminal() {
        format!("{group} takes no other change before this one has ended, and it cannot be resumed")
    } else if is_in_force {
        format!("the pins in force of {group} are not known")
    } else {
        format!("the history shows change {} of {group} without its services", slot.seq)
    }
}

#[cfg(test)]
#[path = "audit_tests.rs"]
mod tests;
