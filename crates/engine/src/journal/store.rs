//! The journal's objects, by the protocol in `docs/development/journal-format.md`: small configs in the swarm's Raft store.
//!
//! A config's name is claimed atomically (409 for a second claim), its data never changes, and its labels are
//! changed by compare-and-swap on its version index. Where no configs may be created, files do the same for one
//! machine.
//!
//! Configs are used because every manager has them, and nothing has to be installed.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use pinnace_core::change::{ChangeEvent, ChangeRecord};
use pinnace_core::journal::{
    AuditedConfig, ChangeTicket, ExternalDeploy, FaultyEntry, JournalPlace, JournalRepair, LABEL_GROUP, LABEL_SEEN,
    LABEL_V, LOG, PREFIX, RECORD, StoredConfig, TICKET, TicketContent, TicketIdleTimer, UnreadableRecord, doomed,
    sightings, ticket_name,
};
use pinnace_core::plan::{PlanKind, VERSION};
use pinnace_core::swarm::GroupKey;
use pinnace_core::swarm::id::ChangeId;
use pinnace_core::text::sanitize::clean;
use pinnace_core::world::Observation;

use super::file_store::FileStore;
use super::object_store::JournalObjectStore;
use crate::clock::Clock;
use crate::docker::{ConfigObject, Docker, DockerError};
use crate::process::Process;

/// The largest size of a change's log, in bytes.
const LOG_LIMIT: usize = 64 * 1024;

/// The most records that are read in one call: the names of more would make its address too long for some proxies.
const RECORDS_AT_ONCE: usize = 50;

/// The winner of a claim: this process, or the change that was faster.
#[derive(Clone, Debug)]
pub enum ClaimResult {
    /// A ticket that this process claimed.
    Ours(Box<ChangeTicket>),
    /// A ticket whose number another change has taken.
    Taken(Box<ChangeTicket>),
    /// An entry that has the number and is no ticket that this version can read; holds the name of its config.
    Blocked(String),
}

/// The part that every version of a record has.
#[derive(serde::Deserialize)]
struct RecordVersion {
    v: u32,
}

#[derive(Clone, Debug)]
pub struct Journal {
    docker: Docker,
    pub(super) store: JournalObjectStore,
}

impl Journal {
    /// Waits until a change has ended, asks for a decision, or its owner shows no sign of life.
    pub async fn await_rest(&self, ticket: &mut ChangeTicket) -> Result<(), DockerError> {
        while ticket.labels.question().is_none() && self.liveness(ticket).await? == Liveness::Alive {}
        Ok(())
    }

    /// Makes the handle of the journal in the swarm's Raft store.
    pub fn new(docker: Docker) -> Self {
        Self { store: JournalObjectStore::Swarm(docker.clone()), docker }
    }

    /// Makes the handle of the journal in `state` (`$XDG_STATE_HOME/pinnace`) of this machine, which no other
    /// machine sees.
    pub fn on_disk(docker: Docker, state: PathBuf) -> Self {
        Self { store: JournalObjectStore::Local(FileStore::new(docker.clone(), state)), docker }
    }

    /// Returns whether the journal is on this machine only.
    pub fn is_local(&self) -> bool {
        matches!(self.store, JournalObjectStore::Local(_))
    }

    /// Returns an open change of a group in the swarm's own store, also if this journal is on disk: another
    /// operator, who may create configs, can be carrying it out.
    pub(crate) async fn open_in_swarm(&self, group: &GroupKey) -> Result<Option<ChangeTicket>, DockerError> {
        let tickets = Self::new(self.docker.clone()).tickets_of(group).await?;
        Ok(tickets.into_iter().find(|ticket| !ticket.labels.state.is_terminal()))
    }

    pub fn clock(&self) -> Clock {
        self.docker.clock()
    }

    fn read(&self, config: &ConfigObject) -> Option<ChangeTicket> {
        let ticket = ChangeTicket::read(&config.id, config.index, config.created, &config.name, &config.labels)?;
        Some(ChangeTicket { written: config.updated, clock_offset: self.docker.clock_offset(), ..ticket })
    }

    /// Lists all tickets of all groups.
    pub async fn tickets(&self) -> Result<Vec<ChangeTicket>, DockerError> {
        self.store.labelled(&[LABEL_V], |config| self.read(&config)).await
    }

    /// Lists all tickets of all groups, also those in the swarm's own store if this journal is on disk, as far as they can be
    /// read there.
    pub(crate) async fn all_tickets(&self) -> Result<Vec<ChangeTicket>, DockerError> {
        let mut tickets = self.tickets().await?;
        if self.is_local() {
            tickets.extend(Self::new(self.docker.clone()).tickets().await.unwrap_or_default());
        }
        Ok(tickets)
    }

    /// Lists a group's tickets, by number.
    pub(crate) async fn tickets_of(&self, group: &GroupKey) -> Result<Vec<ChangeTicket>, DockerError> {
        let hash = group.hash();
        let filter = format!("{LABEL_GROUP}={hash}");
        let of_group = |config: ConfigObject| self.read(&config).filter(|ticket| ticket.group_hash == hash);
        let mut tickets = self.store.labelled(&[LABEL_V, &filter], of_group).await?;
        tickets.sort_by_key(|ticket| ticket.seq);
        Ok(tickets)
    }

    /// Reads a ticket; `None` if its config no longer exists.
    pub async fn ticket(&self, config: &str) -> Result<Option<ChangeTicket>, DockerError> {
        Ok(found(self.store.get(config).await)?.and_then(|config| self.read(&config)))
    }

    /// Reads a change's record; `None` if there is none that this version can read.
    ///
    /// # Errors
    /// Fails if the store cannot be read, or if the record is damaged.
    pub async fn record(&self, change: &ChangeId) -> Result<Option<ChangeRecord>, DockerError> {
        let config = found(self.store.get(&format!("{RECORD}{change}")).await)?;
        config.as_ref().map(read_record).transpose().map_err(|damaged| {
            let what = format!("the record of change {change} ({})", damaged.config);
            DockerError::JournalEntry { what, why: damaged.why }
        })
    }

    /// Observes a change's record: its content, that it does not exist, or that it cannot be read.
    pub(crate) async fn observe_record(&self, change: &ChangeId) -> Result<Observation, DockerError> {
        let config = found(self.store.get(&format!("{RECORD}{change}")).await)?;
        Ok(observed(change.clone(), config.as_ref().map(read_record)))
    }

    /// Observes the records of many changes, with one call for up to [`RECORDS_AT_ONCE`] of them.
    pub(crate) async fn observe_records(&self, changes: &[ChangeId]) -> Result<Vec<Observation>, DockerError> {
        let mut seen = Vec::new();
        for changes in changes.chunks(RECORDS_AT_ONCE) {
            if let [change] = changes {
                seen.push(self.observe_record(change).await?);
                continue;
            }
            let names: Vec<String> = changes.iter().map(|change| format!("{RECORD}{change}")).collect();
            let names: Vec<&str> = names.iter().map(String::as_str).collect();
            let read = |config: ConfigObject| Some((config.name.clone(), read_record(&config)));
            let mut found: BTreeMap<_, _> = self.store.named(&names, read).await?.into_iter().collect();
            seen.extend(changes.iter().zip(names).map(|(change, name)| observed(change.clone(), found.remove(name))));
        }
        Ok(seen)
    }

    /// Writes a record. An existing record of that name is the same one, because change ids are never used
    /// twice.
    pub async fn put_record(&self, record: &ChangeRecord) -> Result<(), DockerError> {
        let what = format!("the record of change {}", record.change);
        let data = serde_json::to_vec(record).map_err(|error| DockerError::bad(&what, error))?;
        let name = format!("{RECORD}{}", record.change);
        let mut labels: BTreeMap<String, String> = [("pinnace.record".to_owned(), "1".to_owned())].into();
        if record.plan.kind == PlanKind::ExternalDeploy {
            labels.insert(LABEL_SEEN.to_owned(), record.plan.group.hash());
        }
        match self.store.create(&name, &labels, &data).await {
            Ok(()) => Ok(()),
            Err(fault) if fault.is_name_conflict() => Ok(()),
            Err(fault) => self.record(&record.change).await.ok().flatten().map(|_| ()).ok_or(fault),
        }
    }

    /// Lists the external deploys recorded for a group; records that cannot be read are left out.
    pub async fn sightings(&self, group: &GroupKey) -> Result<Vec<ExternalDeploy>, DockerError> {
        let record = |config: ConfigObject| {
            let record = serde_json::from_slice::<ChangeRecord>(&config.data).ok();
            record.filter(|record| record.plan.group == *group).map(|record| sightings(&record))
        };
        let found = self.store.labelled(&[&format!("{LABEL_SEEN}={}", group.hash())], record).await?;
        Ok(found.into_iter().flatten().collect())
    }

    /// Creates a ticket: the one Raft write that is claim, intent and order at once.
    ///
    /// `version` is the format version that the change needs. After any reply the ticket is read back: it is ours only if change, owner, state and beat are exactly what
    /// was written. `Err` means that the result is unknown, and that the claim may still appear.
    pub async fn claim(
        &self,
        group: &GroupKey,
        seq: u64,
        change: &ChangeId,
        labels: &TicketContent,
        version: u32,
    ) -> Result<ClaimResult, DockerError> {
        let name = ticket_name(group, seq);
        let written = labels.write(version, &group.hash(), change);
        let data = serde_json::json!({ "v": version, "change": change }).to_string();
        let reply = self.store.create(&name, &written, data.as_bytes()).await;
        let stored = found(self.store.get(&name).await)?;
        match (stored.map(|config| self.read(&config)), reply) {
            // Without a version it is in no list of tickets, so that no plan will ever know it.
            (Some(None), _) => Ok(ClaimResult::Blocked(name)),
            (Some(Some(ticket)), _) if ticket.v == 0 => Ok(ClaimResult::Blocked(name)),
            (Some(Some(ticket)), _) => {
                let ours = ticket.change == *change && !ticket.is_foreign() && ticket.labels.is_stored_as(labels);
                Ok(if ours { ClaimResult::Ours(Box::new(ticket)) } else { ClaimResult::Taken(Box::new(ticket)) })
            }
            (None, Err(fault)) => Err(fault),
            (None, Ok(())) => {
                Err(DockerError::bad("registering the change", "the journal entry was written, but cannot be found"))
            }
        }
    }

    /// Swaps a ticket's labels at the index last read. Whatever the reply, only reading the ticket back shows
    /// whether the swap took effect.
    pub async fn swap(&self, ticket: &ChangeTicket, labels: &TicketContent) -> Result<(), DockerError> {
        let group = ticket.group_hash.clone();
        let name = format!("{TICKET}{group}.{}", ticket.seq);
        let written = labels.write(ticket.v, &group, &ticket.change);
        self.store.relabel(&ticket.config, ticket.index, &name, &written).await
    }

    /// Writes the events of a change, without the oldest ones if they are too many; best effort.
    pub(crate) async fn put_log(
        &self,
        change: &ChangeId,
        owner: &str,
        events: &[ChangeEvent],
    ) -> Result<(), DockerError> {
        let mut lines: Vec<String> = Vec::new();
        let mut size = 0;
        for event in events.iter().rev() {
            let Ok(line) = serde_json::to_string(event) else { continue };
            size += line.len() + 1;
            if size > LOG_LIMIT {
                break;
            }
            lines.push(line);
        }
        lines.reverse();
        let name = format!("{LOG}{change}.{owner}");
        let labels = [("pinnace.log".to_owned(), change.to_string())].into();
        self.store.create(&name, &labels, lines.join("\n").as_bytes()).await
    }

    /// Removes the objects that the journal need not keep; what cannot be removed now is left for the next
    /// time.
    pub async fn prune(&self) -> Result<(), DockerError> {
        let read = |config: ConfigObject| {
            StoredConfig::read(&config.id, config.index, config.created, &config.name, &config.labels, &config.data)
        };
        for chain in doomed(&self.store.named(&[RECORD, TICKET, LOG], read).await?) {
            for id in chain {
                if let Err(fault) = self.store.remove(&id).await {
                    tracing::info!(%fault, "left for the next time");
                    break;
                }
            }
        }
        Ok(())
    }
}

fn observed(change: ChangeId, read: Option<Result<ChangeRecord, UnreadableRecord>>) -> Observation {
    match read.transpose() {
        Ok(record) => Observation::Record { change, record: record.map(Box::new) },
        Err(record) => Observation::UnreadableRecord { change, record },
    }
}

fn read_record(config: &ConfigObject) -> Result<ChangeRecord, UnreadableRecord> {
    let unreadable = |why: String, is_newer| UnreadableRecord { config: config.name.clone(), why, is_newer };
    serde_json::from_slice(&config.data).map_err(|error| match serde_json::from_slice::<RecordVersion>(&config.data) {
        Ok(RecordVersion { v }) if v > VERSION => {
            unreadable("it was written by a newer version of pinnace".to_owned(), true)
        }
        _ => unreadable(clean(&error.to_string()), false),
    })
}

fn found(reply: Result<ConfigObject, DockerError>) -> Result<Option<ConfigObject>, DockerError> {
    match reply {
        Ok(config) => Ok(Some(config)),
        Err(fault) if fault.is_not_found() => Ok(None),
        Err(fault) => Err(fault),
    }
}

// The liveness of the owner of an unfinished change. The wait is only a courtesy: with writes stuck, a live owner looks the
// same as a dead one, and a takeover is safe in both cases.

/// The interval between two reads of a ticket.
const LOOK: Duration = Duration::from_secs(1);
/// The number of failed reads in a row after which the wait fails.
const TRIES: u32 = 30;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Liveness {
    /// An owner that keeps writing its ticket.
    Alive,
    /// An owner that ended the change or gave it up, whose process has ended, or whose ticket did not change for the whole
    /// wait.
    Unresponsive,
}

/// Returns whether it is certain, without a wait, that nobody holds the change.
pub fn is_given_up(ticket: &ChangeTicket, observer: &Process) -> bool {
    ticket.labels.owner.is_empty() || observer.sees_end_of(&ticket.labels.home)
}

impl Journal {
    /// Lists the jobs that no running change has, by their names.
    pub async fn left_jobs(&self) -> Result<Vec<String>, DockerError> {
        let (jobs, mut left) = (self.docker.jobs().await?, Vec::new());
        let tickets = if jobs.is_empty() { Vec::new() } else { self.all_tickets().await? };
        for (name, change) in jobs {
            let ticket = tickets.iter().find(|ticket| *ticket.change == change && !ticket.labels.state.is_terminal());
            match ticket {
                Some(ticket) if self.liveness(&mut ticket.clone()).await? == Liveness::Alive => {}
                _ => left.push(name),
            }
        }
        // An owner may have removed its job and stopped while it was watched.
        if !left.is_empty() {
            let jobs = self.docker.jobs().await?;
            left.retain(|name| jobs.iter().any(|(still, _)| still == name));
        }
        Ok(left)
    }

    /// Returns whether an owner still writes one of these tickets. Each silent owner takes the whole wait.
    pub async fn has_live_owner(&self, tickets: &[ChangeTicket]) -> Result<bool, DockerError> {
        for ticket in tickets {
            if self.liveness(&mut ticket.clone()).await? == Liveness::Alive {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Watches a ticket until its owner shows that it is alive, or has not written it for long enough; keeps `ticket` up to date.
    ///
    /// One write proves nothing: an owner that was stopped or killed can have one on its way. It cannot have two, because it
    /// reads each back before it sends the next.
    ///
    /// # Errors
    /// Fails if the ticket cannot be read for a long time.
    pub(crate) async fn liveness(&self, ticket: &mut ChangeTicket) -> Result<Liveness, DockerError> {
        let clock = self.clock();
        let (mut still, mut failed, mut has_moved) = (TicketIdleTimer::default(), 0, false);
        while !ticket.labels.state.is_terminal() && !is_given_up(ticket, self.docker.process()) {
            let asked = clock.boottime();
            match self.ticket(&ticket.config).await {
                Ok(Some(now)) if now.index != ticket.index => {
                    let is_taken = !now.labels.owner.is_empty() && now.labels.owner != ticket.labels.owner;
                    *ticket = now;
                    if has_moved || is_taken {
                        return Ok(Liveness::Alive);
                    }
                    has_moved = true;
                    continue;
                }
                Ok(Some(now)) => {
                    failed = 0;
                    if still.read(now.index, asked, clock.boottime()) {
                        return Ok(Liveness::Unresponsive);
                    }
                }
                // The next process that writes the ticket finds out that it was removed.
                Ok(None) => return Ok(Liveness::Unresponsive),
                Err(fault) if failed >= TRIES => return Err(fault),
                Err(_) => {
                    failed += 1;
                    still.failed();
                }
            }
            tokio::time::sleep(LOOK).await;
        }
        Ok(Liveness::Unresponsive)
    }

    /// Reads all entries of the journal, also those that cannot be read.
    pub async fn audited(&self) -> Result<Vec<AuditedConfig>, DockerError> {
        let read = |config: ConfigObject| {
            AuditedConfig::read(&config.id, config.index, config.created, &config.name, &config.labels, &config.data)
        };
        self.store.named(&[PREFIX], read).await
    }

    /// Returns the place of the entries.
    ///
    /// # Errors
    /// Fails if the engine does not say which swarm it is in, for a journal on this machine.
    pub async fn place(&self) -> Result<JournalPlace, DockerError> {
        Ok(match &self.store {
            JournalObjectStore::Swarm(_) => JournalPlace::Swarm,
            JournalObjectStore::Local(store) => JournalPlace::Folder(store.path().await?.display().to_string()),
        })
    }

    /// Removes a faulty entry, or writes its record again. An entry that has changed since the audit stays.
    ///
    /// # Errors
    /// Fails if the entry has changed, or the store refuses the write.
    pub async fn repair(&self, fault: &FaultyEntry) -> Result<(), DockerError> {
        if matches!(fault.repair, JournalRepair::Keep(_)) {
            return Ok(());
        }
        if let Some((id, index)) = &fault.stored {
            match self.store.get(id).await {
                Ok(now) if now.index != *index => {
                    let what = format!("config {}", clean(&fault.config));
                    return Err(DockerError::JournalEntry { what, why: "it has changed in the meantime".to_owned() });
                }
                Ok(_) => self.store.remove(id).await?,
                // A file that cannot be read has no version.
                Err(DockerError::BadAnswer { .. }) if *index == 0 => self.store.remove(id).await?,
                // Whoever ended a change meanwhile removed old entries as well.
                Err(gone) if gone.is_not_found() => {}
                Err(error) => return Err(error),
            }
        }
        match &fault.repair {
            JournalRepair::Restore(record) => self.put_record(record).await,
            JournalRepair::Remove | JournalRepair::Keep(_) => Ok(()),
        }
    }
}
