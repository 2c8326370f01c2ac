//! Holds what has been read from the journal about one group: its changes and its external deploys.
//!
//! Tickets are read first, and each record only when it is needed. Start at [`GroupHistory`].

use std::collections::{BTreeMap, BTreeSet};

use crate::change::{ChangeRecord, ChangeState, StepMark};
use crate::journal::{ChangeTicket, ExternalDeploy, OWNER_SILENCE_LIMIT, RECORD};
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

    /// True if the change is unfinished and its owner's last heartbeat is at least [`OWNER_SILENCE_LIMIT`] old. The
    /// heartbeat's timestamp comes from the swarm leader's clock, so the result is only a hint if `now` comes from
    /// another clock.
    pub fn is_overdue(&self, now: Time) -> bool {
        !self.labels.state.is_terminal()
            && self.written.is_some_and(|written| now.since(written) >= OWNER_SILENCE_LIMIT)
    }
}

/// One change of a group: its ticket, its record once that has been read, and the state of the process that owns it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChangeEntry {
    pub ticket: ChangeTicket,
    /// The change's record; `None` if the record has not been read yet, or no longer exists.
    pub record: Option<ChangeRecord>,
    /// Whether a process is still carrying out the change. This is meaningless once the change has ended.
    pub owner: OwnerState,
}

impl ChangeEntry {
    /// Creates the entry for a newly read ticket (a change's progress in the journal). If `old` is an entry for the
    /// same change, its already loaded record is reused. `now` is `None` if the swarm leader's clock is unknown.
    fn new(ticket: ChangeTicket, old: Option<Self>, now: Option<Time>) -> Self {
        let old = old.filter(|old| old.ticket.change == ticket.change);
        let owner = match &old {
            _ if ticket.labels.owner.is_empty() => OwnerState::Released,
            Some(old) if (&old.ticket.config, old.ticket.index) == (&ticket.config, ticket.index) => old.owner,
            None if now.is_some_and(|now| ticket.is_overdue(now)) => OwnerState::Overdue,
            // A write since the last read is a sign of life, regardless of the clocks.
            _ => OwnerState::Owned,
        };
        Self { record: old.and_then(|old| old.record), ticket, owner }
    }

    /// Returns the number of steps in the change that do something. Until the record is read, all steps in the ticket
    /// are counted.
    pub fn units(&self) -> usize {
        self.record.as_ref().map_or(self.ticket.labels.units.len(), |record| record.plan.active().count())
    }

    /// Returns the outcome in one word for display. A change that nobody is known to be carrying out is shown as
    /// `unfinished`, although the journal lists it as running until another process takes it over or closes it.
    pub fn outcome(&self) -> &'static str {
        if self.missing_owner().is_some() { "unfinished" } else { self.journaled_outcome() }
    }

    /// Returns the outcome for scripts: the state in the journal, or `newer` if a newer pinnace made the change.
    pub fn journaled_outcome(&self) -> &'static str {
        if self.ticket.is_foreign() { "newer" } else { self.ticket.labels.state.label() }
    }

    /// Returns a word for why no process is carrying out an unfinished change: `"none"` if the change has no owner, or
    /// `"unresponsive"` if the owner shows no sign of life. Returns `None` for all other changes.
    pub fn missing_owner(&self) -> Option<&'static str> {
        match self.owner {
            _ if self.ticket.is_foreign() || self.ticket.labels.state.is_terminal() => None,
            OwnerState::Owned => None,
            OwnerState::Overdue | OwnerState::Unresponsive => Some("unresponsive"),
            OwnerState::Released => Some("none"),
        }
    }

    /// True if none of the change's edits remain, because it failed, was rolled back or was abandoned.
    pub fn left_nothing(&self) -> bool {
        matches!(self.ticket.labels.state, ChangeState::Failed | ChangeState::RolledBackByUser | ChangeState::Abandoned)
    }

    /// Returns whether the step at this index caused the change to fail. Returns `None` if the change's plan has not
    /// been read, or if the plan runs one step at a time, in which case the journal does not mark failed steps.
    pub(crate) fn is_culprit(&self, step: usize) -> Option<bool> {
        self.record.as_ref()?.plan.names_culprits().then(|| self.ticket.labels.has_mark(step, StepMark::Culprit))
    }

    /// True if the change has ended and may have rolled something back. Uses only the change's ticket (its progress),
    /// so the plan need not be read.
    pub(crate) fn may_have_gone_back(&self) -> bool {
        match self.ticket.labels.state {
            ChangeState::Failed | ChangeState::RolledBackByUser | ChangeState::Partial => true,
            ChangeState::Done => self.ticket.may_be_rollback(),
            ChangeState::Running | ChangeState::Detached | ChangeState::Abandoned => false,
        }
    }

    /// True if the step at this index made its edit and was then rolled back.
    pub(crate) fn went_back(&self, step: usize) -> bool {
        self.step_state(step) == StepState::RolledBack && !self.ticket.labels.is_refused(step)
    }

    /// Returns a step's state for callers that only need to know which spec the service has. A rollback whose tasks
    /// failed counts as rolled back, because the old spec was still restored.
    pub(crate) fn spec_state(&self, step: usize) -> StepState {
        let has = |mark| self.ticket.labels.has_mark(step, mark);
        match self.step_state(step) {
            StepState::Failed if has(StepMark::RollbackFailed) && !has(StepMark::Returned) => StepState::RolledBack,
            state => state,
        }
    }

    /// Returns the state of the step at this index, or `Untouched` if the ticket does not list the step.
    pub fn step_state(&self, step: usize) -> StepState {
        self.ticket.labels.units.get(step).copied().unwrap_or(StepState::Untouched)
    }
}

/// The observed state of the process that owns an unfinished change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OwnerState {
    /// The owner is writing heartbeats, or nothing suggests otherwise yet.
    Owned,
    /// The owner's last heartbeat looks old. Clocks may be wrong, so a takeover must still wait and watch.
    Overdue,
    /// The owner shows no sign of life. It may be gone, or the swarm may be accepting no writes.
    Unresponsive,
    /// The last owner gave up the change without finishing it.
    Released,
}

/// A change record that exists but cannot be read, because another program wrote or damaged it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnreadableRecord {
    /// The name of the Docker config that holds the record.
    pub config: String,
    /// Why the record cannot be read, such as a JSON syntax error.
    pub why: String,
    /// True if a newer version of pinnace wrote the record.
    pub is_newer: bool,
}

/// The changes of one group by number, and the external deploys observed in it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct GroupHistory {
    entries: BTreeMap<u64, ChangeEntry>,
    /// The changes whose record (the stored plan) is missing from the journal. These records are not requested again.
    gone: BTreeSet<ChangeId>,
    /// The records that exist but cannot be read, by change id.
    unreadable: BTreeMap<ChangeId, UnreadableRecord>,
    /// The changes whose ticket points to the record (the stored plan) of a different change, by change number. Each
    /// value includes the change id from the ticket.
    misplaced: BTreeMap<u64, (ChangeId, UnreadableRecord)>,
    /// The group's external deploys, newest first. `None` until they have been read.
    seen: Option<Vec<ExternalDeploy>>,
    /// The images that each service has had, according to the log that pinnace keeps on this machine.
    known_here: BTreeSet<(ServiceId, String)>,
}

impl GroupHistory {
    /// True if the service's newest change or newest external deploy recorded it as a one-off service.
    pub(crate) fn knows_as_job(&self, service: &ServiceId) -> bool {
        let step = self.newest_first().find_map(|entry| entry.record.as_ref()?.plan.image_step(service));
        let seen = self.sightings().find(|seen| seen.service_id == *service);
        step.is_some_and(|step| step.image.track_record.is_job) || seen.is_some_and(|seen| seen.is_job)
    }

    /// Adds or updates a change from its ticket (its progress in the journal), which was read at `now`. The change's
    /// record is kept if it is already loaded.
    pub(crate) fn learn_ticket(&mut self, ticket: ChangeTicket, now: Option<Time>) {
        let old = self.entries.remove(&ticket.seq);
        self.entries.insert(ticket.seq, ChangeEntry::new(ticket, old, now));
    }

    /// Adds or updates a change from its ticket, and marks the process that owns the change, if any, as unresponsive.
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

    /// Replaces the list of changes with `tickets`, a complete listing from the journal that was read at `now`. Changes
    /// that are not listed are dropped.
    pub(crate) fn learn_all(&mut self, tickets: Vec<ChangeTicket>, now: Option<Time>) {
        let mut old = std::mem::take(&mut self.entries);
        for ticket in tickets {
            let known = old.remove(&ticket.seq);
            self.entries.insert(ticket.seq, ChangeEntry::new(ticket, known, now));
        }
    }

    /// Stores the result of reading a change's record. `None` means that the record does not exist.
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

    pub(crate) fn learn_unreadable(&mut self, change: &ChangeId, record: UnreadableRecord) {
        self.unreadable.insert(change.to_owned(), record);
    }

    /// Forgets which records were missing or unreadable, so that they are read again. A repair may have restored them.
    pub(crate) fn forget_missing(&mut self) {
        self.gone.clear();
        self.unreadable.clear();
        self.misplaced.clear();
    }

    /// Returns the details if a change's record exists but cannot be read, or belongs to another change.
    pub fn unreadable(&self, entry: &ChangeEntry) -> Option<&UnreadableRecord> {
        let ChangeTicket { seq, change, .. } = &entry.ticket;
        let misplaced = || self.misplaced.get(seq).filter(|(of, _)| of == change).map(|(_, record)| record);
        self.unreadable.get(change).or_else(misplaced)
    }

    /// Replaces the list of the group's deploys by other tools with `seen`, which must be the complete list.
    /// `known_here` lists the images that each service has had, according to the log that pinnace keeps on this
    /// machine.
    pub(crate) fn learn_sightings(&mut self, mut seen: Vec<ExternalDeploy>, known_here: BTreeSet<(ServiceId, String)>) {
        self.known_here = known_here;
        seen.sort_by(|one, other| (other.at, &other.record).cmp(&(one.at, &one.record)));
        self.seen = Some(seen);
    }

    /// Iterates over the external deploys that were observed working, newest first. Empty until they have been read.
    pub fn sightings(&self) -> impl Iterator<Item = &ExternalDeploy> {
        self.seen.iter().flatten()
    }

    /// Iterates over the images that each service has had, according to the log that pinnace keeps on this machine.
    /// Empty until that log has been read.
    pub(crate) fn known_here(&self) -> impl Iterator<Item = &(ServiceId, String)> {
        self.known_here.iter()
    }

    /// True once the list of the group's deploys by other tools has been loaded.
    pub(crate) fn knows_sightings(&self) -> bool {
        self.seen.is_some()
    }

    /// True if a change's record is known to be missing or unreadable.
    pub fn is_gone(&self, entry: &ChangeEntry) -> bool {
        self.gone.contains(&entry.ticket.change) || self.unreadable(entry).is_some()
    }

    pub fn newest_first(&self) -> impl Iterator<Item = &ChangeEntry> {
        self.entries.values().rev()
    }

    pub fn newest(&self) -> Option<&ChangeEntry> {
        self.entries.values().next_back()
    }

    /// Returns the newest change that has ended, skipping changes that never began. This is the change that a rollback
    /// undoes by default.
    pub fn newest_ended(&self) -> Option<&ChangeEntry> {
        self.newest_first().find(|entry| entry.ticket.labels.state.is_terminal() && !entry.ticket.is_unbegun())
    }

    /// Returns the number of the newest change, which becomes the parent of the next change. Returns 0 if there are no
    /// changes.
    pub fn parent(&self) -> u64 {
        self.entries.keys().next_back().copied().unwrap_or(0)
    }

    /// Returns a change's name, such as `shop#3`, or its id if the change was pruned.
    pub fn name_of(&self, change: &ChangeId) -> String {
        self.find(change).map_or_else(|| clean(change), |entry| entry.ticket.name())
    }

    /// Finds a change by its name, its id, or an unambiguous prefix of its id.
    pub fn find(&self, change: &str) -> Option<&ChangeEntry> {
        find_change([self], change).ok().flatten()
    }

    /// Returns the group's unfinished change. A group has at most one unfinished change.
    pub fn unfinished(&self) -> Option<&ChangeEntry> {
        self.newest_first().find(|entry| !entry.ticket.labels.state.is_terminal())
    }

    pub(crate) fn has(&self, change: &ChangeId) -> bool {
        self.newest_first().any(|entry| entry.ticket.change == *change)
    }

    /// Returns the change whose record should be read next: first the newest change, then the change that set the
    /// current pins.
    pub(crate) fn unread_record(&self) -> Option<&ChangeEntry> {
        let needed = [self.newest(), self.in_force()];
        needed.into_iter().flatten().find(|entry| entry.record.is_none() && !self.is_gone(entry))
    }

    /// Returns the change that set the current pins, which is the group's newest successful change.
    pub fn in_force(&self) -> Option<&ChangeEntry> {
        self.newest_first().find(|entry| entry.ticket.labels.state == ChangeState::Done)
    }

    /// Returns the text of the current pins, from the newest change that is done. Returns `None` if no change is done,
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

/// The maximum number of changes listed in the error for an ambiguous id.
const NAMED: usize = 8;

/// The error for an id prefix that matches several changes, which are listed newest first. An id begins with a
/// timestamp, so all changes from about the same minute share their first eight characters, even across groups.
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

/// Finds a change by its name, its id, or an unambiguous prefix of its id.
///
/// # Errors
///
/// Returns the matching changes if the text matches several.
pub fn find_change<'a>(
    histories: impl IntoIterator<Item = &'a GroupHistory>,
    text: &str,
) -> Result<Option<&'a ChangeEntry>, AmbiguousId<'a>> {
    let all = histories.into_iter().flat_map(GroupHistory::newest_first);
    let mut found: Vec<&ChangeEntry> =
        all.filter(|entry| entry.ticket.change.starts_with(text) || entry.ticket.is_named(text)).collect();
    // If several tickets have the same change id, the first claim is the real one.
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

    /// Returns a ticket whose last write was `age` seconds ago.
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
            // A command or a newly opened console has not watched the ticket yet.
            (vec![(running(1, 3600), false)], left),
            // The clocks disagree, but the owner keeps writing.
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
