//! Running changes of others. They are read every few seconds, because an owner that stops sends no event.

use std::collections::BTreeMap;
use std::time::Duration;

use pinnace_core::journal::{ChangeTicket, TicketIdleTimer};
use pinnace_core::time::Time;
use pinnace_core::world::{Observation, World};
use tokio::time::Instant;

use crate::cluster::Cluster;
use crate::journal::{Journal, is_given_up};
use crate::process::Process;

/// The interval between two reads of the open tickets.
const LOOK: Duration = Duration::from_secs(3);

/// A live owner writes within this time. It confirms the date of a heartbeat, which a wrong clock can make look old.
const MISSED_BEAT: Duration = Duration::from_secs(5);

/// The tickets that have an owner, by their config's id.
pub(super) struct HeartbeatMonitor {
    tickets: BTreeMap<String, TicketIdleTimer>,
    next: Instant,
}

/// One read of a ticket, with the times of request and answer, by a clock that includes suspension.
pub(super) struct TicketRead {
    config: String,
    ticket: Option<ChangeTicket>,
    asked: Duration,
    answered: Duration,
    at: Time,
}

impl HeartbeatMonitor {
    pub(super) fn new() -> Self {
        Self { tickets: BTreeMap::new(), next: Instant::now() + LOOK }
    }

    /// Records a ticket as read; one without an owner, or of an ended change, is not watched any more.
    pub(super) fn learn(&mut self, ticket: &ChangeTicket) {
        if ticket.labels.state.is_terminal() || ticket.labels.owner.is_empty() {
            self.tickets.remove(&ticket.config);
        } else {
            self.tickets.entry(ticket.config.clone()).or_default();
        }
    }

    /// Returns the time of the next read, if there are tickets to read.
    pub(super) fn due(&self) -> Option<Instant> {
        (!self.tickets.is_empty()).then_some(self.next)
    }

    /// Returns the tickets to read now, by their config's id, and schedules the next read.
    pub(super) fn take(&mut self) -> Vec<String> {
        self.next = Instant::now() + LOOK;
        self.tickets.keys().cloned().collect()
    }

    /// Records what was read, and returns what it shows about each owner.
    pub(super) fn heard(&mut self, reads: Vec<TicketRead>, observer: &Process) -> Vec<Observation> {
        let mut seen = Vec::new();
        for TicketRead { config, ticket, asked, answered, at } in reads {
            let Some(still) = self.tickets.get_mut(&config) else { continue };
            let Some(ticket) = ticket else {
                still.failed();
                continue;
            };
            let silent = still.read(ticket.index, asked, answered) || is_given_up(&ticket, observer);
            let overdue = ticket.is_overdue(at) && still.idle(asked) >= MISSED_BEAT;
            self.learn(&ticket);
            let ticket = Box::new(ticket);
            seen.push(if silent {
                Observation::Silent(ticket)
            } else if overdue {
                Observation::Overdue(ticket)
            } else {
                Observation::ChangeTicket(ticket)
            });
        }
        seen
    }
}

/// Reads tickets one after another.
pub(super) async fn read_all(journal: &Journal, configs: Vec<String>) -> Vec<TicketRead> {
    let clock = journal.clock();
    let mut reads = Vec::new();
    for config in configs {
        let asked = clock.boottime();
        let ticket = journal.ticket(&config).await.ok().flatten().map(super::cleaned);
        reads.push(TicketRead { config, ticket, asked, answered: clock.boottime(), at: clock.now() });
    }
    reads
}

impl Cluster {
    /// Waits for the next heartbeat of each owner that looks overdue by a clock other than the leader's. It takes seconds, so it
    /// is only for verbs that show whether a change is running.
    pub async fn check_owners(&self, world: &mut World) {
        let clock = self.journal.clock();
        let suspects: Vec<ChangeTicket> = world
            .histories()
            .filter_map(|history| history.unfinished())
            .filter(|entry| {
                entry.missing_owner().is_none() && !entry.ticket.is_foreign() && entry.ticket.is_overdue(clock.now())
            })
            .map(|entry| entry.ticket.clone())
            .collect();
        if suspects.is_empty() {
            return;
        }
        tokio::time::sleep(MISSED_BEAT).await;
        for ticket in suspects {
            if let Ok(Some(read)) = self.journal.ticket(&ticket.config).await
                && read.index == ticket.index
            {
                world.apply(Observation::Overdue(Box::new(ticket)), clock.now());
            }
        }
    }
}
