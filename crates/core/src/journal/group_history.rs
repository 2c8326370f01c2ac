//! The change log of one group.

use std::collections::{BTreeMap, BTreeSet};

use crate::change::{ChangeRecord, ChangeState, StepMark};
use crate::journal::{ChangeTicket, ExternalDeploy, RECORD, STILL};
use crate::plan::StepState;
use crate::swarm::{ChangeId, ServiceId};
use crate::text::{clean, join_names};
use crate::time::Time;

impl ChangeTicket {
    pub(crate) fn ended(&self) -> Option<Time> {
        if self.labels.state.is_terminal() { self.written } else { None }
    }

    pub(crate) fn was_open_at(&self, at: Time) -> bool {
        self.created.is_some_and(|began| began <= at) && self.ended().is_none_or(|ended| at < ended)
    }

    /// Returns whether the owner's last heartbeat is dated [`STILL`] ago or earlier. The leader dates it, so by any other clock
    /// this is only a suspicion.
    pub fn is_overdue(&self, now: Time) -> bool {
        !self.labels.state.is_terminal() && self.written.is_some_and(|written| now.since(written) >= STILL)
    }
}

/// One change of a group: its ticket, its record once it was read, and what is known of its owner.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChangeEntry {
    /// The change's ticket, as last read.
    pub ticket: ChangeTicket,
    /// The change's record; `None` if it was not read yet, or no longer exists.
    pub record: Option<ChangeRecord>,
    /// The ownership; it only means something until the change has ended.
    pub owner: OwnerState,
}

impl ChangeEntry {
    /// Keeps what `old` knew if it is the same change. `now` is `None` if the leader's clock is not known.
    fn new(ticket: ChangeTicket, old: Option<Self>, now: Option<Time>) -> Self {
        let old = old.filter(|old| old.ticket.change == ticket.change);
        let owner = match &old {
            _ if ticket.labels.owner.is_empty() => OwnerState::Released,
            Some(old) if (&old.ticket.config, old.ticket.index) == (&ticket.config, ticket.index) => old.owner,
            None if now.is_some_and(|now| ticket.is_overdue(now)) => OwnerState::Overdue,
            // A write since the last look is a sign of life, whatever the clocks say.
            _ => OwnerState::Owned,
        };
        Self { record: old.and_then(|old| old.record), ticket, owner }
    }

    /// Returns the number of services that the change updates; before the record is read, the number of
    /// steps in the ticket.
    pub fn units(&self) -> usize {
        self.record.as_ref().map_or(self.ticket.labels.units.len(), |record| record.plan.active().count())
    }

    /// Returns the outcome in one word, for people: as the journal has it, but `unfinished` for a change that nobody is
    /// known to carry out. The journal calls it running until another process takes it over or closes it.
    pub fn outcome(&self) -> &'static str {
        if self.missing_owner().is_some() { "unfinished" } else { self.journaled_outcome() }
    }

    /// Returns the outcome as the journal has it, for programs: the state, or `newer` if a newer pinnace made the change.
    pub fn journaled_outcome(&self) -> &'static str {
        if self.ticket.is_foreign() { "newer" } else { self.ticket.labels.state.label() }
    }

    /// Returns why nobody is known to carry out a change that has not ended: `none` without an owner, `unresponsive` for one
    /// without a sign of life. `None` for all other changes.
    pub fn missing_owner(&self) -> Option<&'static str> {
        match self.owner {
            _ if self.ticket.is_foreign() || self.ticket.labels.state.is_terminal() => None,
            OwnerState::Owned => None,
            OwnerState::Overdue | OwnerState::Unresponsive => Some("unresponsive"),
            OwnerState::Released => Some("none"),
        }
    }

    /// Returns whether the change ended and left nothing of its edits: it failed, or was rolled back or abandoned.
    pub fn left_nothing(&self) -> bool {
        matches!(self.ticket.labels.state, ChangeState::Failed | ChangeState::RolledBackByUser | ChangeState::Abandoned)
    }

    /// Returns whether a step failed by itself; `None` if the ticket does not say, because the order of the steps shows it.
    pub(crate) fn is_culprit(&self, step: usize) -> Option<bool> {
        self.record.as_ref()?.plan.names_culprits().then(|| self.ticket.labels.has_mark(step, StepMark::Culprit))
    }

    /// True if the change has ended, and its ticket does not rule out that it rolled something back.
    pub(crate) fn may_have_gone_back(&self) -> bool {
        match self.ticket.labels.state {
            ChangeState::Failed | ChangeState::RolledBackByUser | ChangeState::Partial => true,
            ChangeState::Done => self.ticket.may_be_rollback(),
            ChangeState::Running | ChangeState::Detached | ChangeState::Abandoned => false,
        }
    }

    /// Returns whether a step changed its object, and took that back.
    pub(crate) fn went_back(&self, step: usize) -> bool {
        self.step_state(step) == StepState::RolledBack && !self.ticket.labels.is_refused(step)
    }

    /// Returns a step's state as far as it concerns the spec: a rollback whose tasks failed has restored the old spec all the same.
    pub(crate) fn spec_state(&self, step: usize) -> StepState {
        let has = |mark| self.ticket.labels.has_mark(step, mark);
        match self.step_state(step) {
            StepState::Failed if has(StepMark::RollbackFailed) && !has(StepMark::Returned) => StepState::RolledBack,
            state => state,
        }
    }

    /// Returns a step's state; `Untouched` if the ticket does not list the step.
    pub fn step_state(&self, step: usize) -> StepState {
        self.ticket.labels.units.get(step).copied().unwrap_or(StepState::Untouched)
    }
}

/// The ownership of an unfinished change, as far as it can be observed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OwnerState {
    /// An owner that writes, or of which nothing else is known yet.
    Owned,
    /// An owner whose last heartbeat is dated long ago. Clocks may be wrong, so this is no reason to
    /// skip the wait before a takeover.
    Overdue,
    /// An owner without a sign of life: it may be gone, or the swarm takes no writes.
    Unresponsive,
    /// No owner: the change was released unfinished.
    Released,
}

/// A record that exists and cannot be read: another program wrote or damaged it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnreadableRecord {
    /// The name of its config.
    pub config: String,
    /// The reason, such as the JSON error.
    pub why: String,
    /// Set if a newer pinnace wrote it.
    pub is_newer: bool,
}

/// The changes of one group by number, and the external deploys observed in it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct GroupHistory {
    entries: BTreeMap<u64, ChangeEntry>,
    /// The ids of changes whose record does not exist: reading it again is useless.
    gone: BTreeSet<ChangeId>,
    /// The records that exist and cannot be read, by the ids of their changes.
    unreadable: BTreeMap<ChangeId, UnreadableRecord>,
    /// The records that belong to another change than the ticket that names them, by the number of the ticket; each with its
    /// change.
    misplaced: BTreeMap<u64, (ChangeId, UnreadableRecord)>,
    /// The external deploys, newest first; `None` until they were read.
    seen: Option<Vec<ExternalDeploy>>,
    /// The images that this machine's own log knows, each with the id of its service.
    known_here: BTreeSet<(ServiceId, String)>,
}

impl GroupHistory {
    /// Returns whether the newest change or record of a service took it for a job.
    pub(crate) fn knows_as_job(&self, service: &ServiceId) -> bool {
        let step = self.newest_first().find_map(|entry| entry.record.as_ref()?.plan.image_step(service));
        let seen = self.sightings().find(|seen| seen.service_id == *service);
        step.is_some_and(|step| step.image.fared.is_job) || seen.is_some_and(|seen| seen.is_job)
    }

    /// Adds or replaces a ticket that was read at `now`; a record already known for the same change is kept.
    pub(crate) fn learn_ticket(&mut self, ticket: ChangeTicket, now: Option<Time>) {
        let old = self.entries.remove(&ticket.seq);
        self.entries.insert(ticket.seq, ChangeEntry::new(ticket, old, now));
    }

    /// Adds or replaces a ticket whose owner shows no sign of life.
    pub(crate) fn learn_silence(&mut self, ticket: ChangeTicket, now: Option<Time>) {
        let seq = ticket.seq;
        self.learn_ticket(ticket, now);
        if let Some(entry) = self.entries.get_mut(&seq).filter(|entry| entry.owner != OwnerState::Released) {
            entry.owner = OwnerState::Unresponsive;
        }
    }

    pub(crate) fn learn_overdue(&mut self, ticket: ChangeTicket) {
        let seq = ticket.seq;
        self.learn_ticket(ticket, None);
        if let Some(entry) = self.entries.get_mut(&seq)
            && entry.owner == OwnerState::Owned
        {
            entry.owner = OwnerState::Overdue;
        }
    }

    /// Replaces all tickets of the group by those read at `now`; changes without a ticket are dropped.
    pub(crate) fn learn_all(&mut self, tickets: Vec<ChangeTicket>, now: Option<Time>) {
        let mut old = std::mem::take(&mut self.entries);
        for ticket in tickets {
            let known = old.remove(&ticket.seq);
            self.entries.insert(ticket.seq, ChangeEntry::new(ticket, known, now));
        }
    }

    /// Adds a change's record; `None` means that it does not exist.
    pub(crate) fn learn_record(&mut self, change: &ChangeId, record: Option<ChangeRecord>) {
        let Some(record) = record else {
            self.gone.insert(change.to_owned());
            return;
        };
        for entry in self.entries.values_mut().filter(|entry| entry.ticket.change == *change) {
            if entry.ticket.is_described_by(&record) {
                entry.record = Some(record.clone());
                continue;
            }
            let why = format!(
                "the record belongs to change {} of {}",
                record.plan.parent.saturating_add(1),
                record.plan.group
            );
            let record = UnreadableRecord { config: format!("{RECORD}{change}"), why, is_newer: false };
            self.misplaced.insert(entry.ticket.seq, (change.to_owned(), record));
        }
    }

    /// Adds a change whose record cannot be read.
    pub(crate) fn learn_unreadable(&mut self, change: &ChangeId, record: UnreadableRecord) {
        self.unreadable.insert(change.to_owned(), record);
    }

    /// Forgets which records do not exist or cannot be read, so that they are read again: a repair may have brought them back.
    pub(crate) fn forget_missing(&mut self) {
        self.gone.clear();
        self.unreadable.clear();
        self.misplaced.clear();
    }

    /// Returns the record of a change that exists and cannot be read, or is that of another change.
    pub fn unreadable(&self, entry: &ChangeEntry) -> Option<&UnreadableRecord> {
        let ChangeTicket { seq, change, .. } = &entry.ticket;
        let misplaced = || self.misplaced.get(seq).filter(|(of, _)| of == change).map(|(_, record)| record);
        self.unreadable.get(change).or_else(misplaced)
    }

    /// Replaces the group's external deploys by those of all sources, and the images that this machine's log knows.
    pub(crate) fn learn_sightings(&mut self, mut seen: Vec<ExternalDeploy>, known_here: BTreeSet<(ServiceId, String)>) {
        self.known_here = known_here;
        seen.sort_by(|one, other| (other.at, &other.record).cmp(&(one.at, &one.record)));
        self.seen = Some(seen);
    }

    /// Returns the external deploys that were observed running well, newest first; empty until they were
    /// read.
    pub fn sightings(&self) -> impl Iterator<Item = &ExternalDeploy> {
        self.seen.iter().flatten()
    }

    /// Returns the images that this machine's own log knows, each with the id of its service; empty until they were read.
    pub(crate) fn known_here(&self) -> impl Iterator<Item = &(ServiceId, String)> {
        self.known_here.iter()
    }

    /// Returns whether the external deploys were read.
    pub(crate) fn knows_sightings(&self) -> bool {
        self.seen.is_some()
    }

    /// Returns whether a change's record is known not to exist, or not to be readable.
    pub fn is_gone(&self, entry: &ChangeEntry) -> bool {
        self.gone.contains(&entry.ticket.change) || self.unreadable(entry).is_some()
    }

    pub fn newest_first(&self) -> impl Iterator<Item = &ChangeEntry> {
        self.entries.values().rev()
    }

    pub fn newest(&self) -> Option<&ChangeEntry> {
        self.entries.values().next_back()
    }

    /// Returns the newest change that began and has ended: the one that is taken back if no other is named.
    pub fn newest_ended(&self) -> Option<&ChangeEntry> {
        self.newest_first().find(|entry| entry.ticket.labels.state.is_terminal() && !entry.ticket.is_unbegun())
    }

    /// Returns the number of the newest change, which is the parent of the next one; 0 before the first
    /// change.
    pub fn parent(&self) -> u64 {
        self.entries.keys().next_back().copied().unwrap_or(0)
    }

    /// Returns the name of a change, or its id if it was pruned.
    pub fn name_of(&self, change: &ChangeId) -> String {
        self.find(change).map_or_else(|| clean(change), |entry| entry.ticket.name())
    }

    /// Returns the change with this name or id, or the only change whose id starts with it.
    pub fn find(&self, change: &str) -> Option<&ChangeEntry> {
        find_change([self], change).ok().flatten()
    }

    /// Returns the unfinished change; a group has at most one.
    pub fn unfinished(&self) -> Option<&ChangeEntry> {
        self.newest_first().find(|entry| !entry.ticket.labels.state.is_terminal())
    }

    pub(crate) fn has(&self, change: &ChangeId) -> bool {
        self.newest_first().any(|entry| entry.ticket.change == *change)
    }

    /// Returns the change whose record is needed next and not read yet: the newest one, else that which set the pins in force.
    pub(crate) fn unread_record(&self) -> Option<&ChangeEntry> {
        let needed = [self.newest(), self.in_force()];
        needed.into_iter().flatten().find(|entry| entry.record.is_none() && !self.is_gone(entry))
    }

    /// Returns the newest change that is done: its pin document is in force.
    pub fn in_force(&self) -> Option<&ChangeEntry> {
        self.newest_first().find(|entry| entry.ticket.labels.state == ChangeState::Done)
    }

    /// Returns the pin document in force, from the newest change that is done; `None` if no change is done,
    /// or if its record does not exist.
    ///
    /// `Err` holds the id of a change whose record must be read first.
    pub(crate) fn pins(&self) -> Result<Option<&str>, &ChangeId> {
        let Some(entry) = self.in_force() else { return Ok(None) };
        match &entry.record {
            Some(record) => Ok(record.plan.pins_after.as_deref()),
            None if self.is_gone(entry) => Ok(None),
            None => Err(&entry.ticket.change),
        }
    }
}

/// The most changes that a refusal names.
const NAMED: usize = 8;

/// The changes that the beginning of an id may mean, newest first. An id begins with the time, so all changes of about a minute
/// share their first eight characters, also across groups.
#[derive(Clone, Debug)]
pub struct AmbiguousId<'a>(Vec<&'a ChangeEntry>);

impl std::fmt::Display for AmbiguousId<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let name = |entry: &&ChangeEntry| {
            let ticket = &entry.ticket;
            clean(&format!("{} (change {} of {}, {})", ticket.change, ticket.seq, ticket.labels.group, entry.outcome()))
        };
        let names: Vec<String> = self.0.iter().map(name).collect();
        write!(f, "this id matches {} changes: {}", names.len(), join_names(&names, NAMED))
    }
}

/// Returns the change with this name or id, or the only one whose id begins with the text.
///
/// # Errors
/// The changes whose ids begin with it, if there are several.
pub fn find_change<'a>(
    histories: impl IntoIterator<Item = &'a GroupHistory>,
    text: &str,
) -> Result<Option<&'a ChangeEntry>, AmbiguousId<'a>> {
    let all = histories.into_iter().flat_map(GroupHistory::newest_first);
    let mut found: Vec<&ChangeEntry> =
        all.filter(|entry| entry.ticket.change.starts_with(text) || entry.ticket.is_named(text)).collect();
    // Of tickets that name the same change, the first claim is the true one.
    let exact = found.iter().rfind(|entry| entry.ticket.change == text);
    if exact.is_some() || found.len() < 2 {
        return Ok(exact.or(found.first()).copied());
    }
    found.sort_by(|one, other| other.ticket.change.cmp(&one.ticket.change));
    Err(AmbiguousId(found))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample::NOW;

    /// Returns a ticket as it was read: its state, owner and index, and the age of its last write in seconds.
    fn ticket(state: &str, owner: &str, index: u64, age: i64) -> ChangeTicket {
        let labels = [("pinnace.v", "1"), ("pinnace.change", "c"), ("pinnace.state", state), ("pinnace.owner", owner)];
        let labels: BTreeMap<String, String> = labels.map(|(key, value)| (key.to_owned(), value.to_owned())).into();
        let ticket = ChangeTicket::read("cfg", index, None, "pinnace.s.0123.1", &labels).unwrap();
        ChangeTicket { written: Some(Time(NOW.0 - age * 1000)), ..ticket }
    }

    #[test]
    fn a_change_that_nobody_carries_out_is_unfinished_and_not_running() {
        let words = |reads: &[(ChangeTicket, bool)]| {
            let mut log = GroupHistory::default();
            for (ticket, is_silent) in reads {
                let learn = if *is_silent { GroupHistory::learn_silence } else { GroupHistory::learn_ticket };
                learn(&mut log, ticket.clone(), Some(NOW));
            }
            let entry = log.newest().unwrap();
            (entry.outcome(), entry.journaled_outcome(), entry.missing_owner())
        };
        let running = |index, age| ticket("running", "ann", index, age);
        let (lives, left) = (("running", "running", None), ("unfinished", "running", Some("unresponsive")));
        for (reads, wanted) in [
            (vec![(running(1, 2), false)], lives),
            (vec![(running(1, 2), false), (running(1, 2), true)], left),
            (vec![(running(1, 2), true), (running(1, 2), false)], left),
            (vec![(running(1, 2), true), (running(2, 0), false)], lives),
            // A console that was just opened, or a verb, has not watched yet.
            (vec![(running(1, 3600), false)], left),
            // The clocks disagree, but it writes.
            (vec![(running(1, 3600), false), (running(2, 3600), false)], lives),
            (vec![(ticket("detached", "", 1, 2), true)], ("unfinished", "detached", Some("none"))),
            (vec![(ticket("done", "", 1, 3600), false)], ("done", "done", None)),
        ] {
            assert_eq!(words(&reads), wanted, "{reads:?}");
        }
    }

    #[test]
    fn a_record_that_was_missing_is_read_again_after_a_refresh() {
        let labels = [("pinnace.change", "c"), ("pinnace.state", "done")];
        let labels: BTreeMap<String, String> = labels.map(|(key, value)| (key.to_owned(), value.to_owned())).into();
        let mut log = GroupHistory::default();
        log.learn_ticket(ChangeTicket::read("cfg", 1, None, "pinnace.s.0123.1", &labels).unwrap(), None);
        log.learn_record(&"c".into(), None);
        assert_eq!(log.pins(), Ok(None));
        log.forget_missing();
        assert_eq!(log.pins(), Err(&"c".into()));
    }
}
