//! Monitors the changes that other processes are running. Their tickets are polled every few seconds, because an owner
//! that stops sends no event.

use std::collections::BTreeMap;
use std::time::Duration;

use pinnace_core::journal::{ChangeTicket, TicketIdleTimer};
use pinnace_core::time::Time;
use pinnace_core::world::{Observation, World};
use tokio::time::Instant;

use crate::cluster::Cluster;
use crate::journal::{Journal, is_given_up};
use crate::process::Process;

/// The interval for polling the tickets of running changes.
const LOOK: Duration = Duration::from_secs(3);

/// A live owner writes its ticket at least this often. Clocks may differ, so an old heartbeat counts as overdue only
/// after the ticket has been seen unchanged for this long.
const MISSED_BEAT: Duration = Duration::from_secs(5);

/// Tracks how long the ticket of each running change has gone without a write. Tickets are keyed by config id.
pub(super) struct HeartbeatMonitor {
    tickets: BTreeMap<String, TicketIdleTimer>,
    next: Instant,
}

/// The result of reading a ticket, with the boot-clock times of the request and the response.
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

    /// Starts monitoring a ticket, or stops if its change has ended or has no owner.
    pub(super) fn learn(&mut self, ticket: &ChangeTicket) {
        if ticket.labels.state.is_terminal() || ticket.labels.owner.is_empty() {
            self.tickets.remove(&ticket.config);
        } else {
            self.tickets.entry(ticket.config.clone()).or_default();
        }
    }

    /// Returns when to poll next, or `None` if no tickets are monitored.
    pub(super) fn due(&self) -> Option<Instant> {
        (!self.tickets.is_empty()).then_some(self.next)
    }

    /// Returns the config ids of the tickets to poll, and schedules the next poll.
    pub(super) fn take(&mut self) -> Vec<String> {
        self.next = Instant::now() + LOOK;
        self.tickets.keys().cloned().collect()
    }

    /// Records the results of a poll. Returns an observation for each ticket that was read, showing whether its owner
    /// is active, overdue or silent.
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

/// Reads the tickets one after another, timing each request. A failed read gives a result without a ticket.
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
    /// Confirms overdue heartbeats. If a running change's heartbeat looks too old by this machine's clock, waits for
    /// the next heartbeat, and marks the change as overdue if none arrives.
    ///
    /// This takes several seconds, so use it only in commands that show whether a change is running.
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
