//! Running changes of others. They are read every few seconds, because an owner that stops sends no event.

use std::collections::BTreeMap;
use std::time::Duration;

use pinnace_core::journal::{ChangeSlot, SlotIdleTimer};
use pinnace_core::time::Time;
use pinnace_core::world::{Observation, World};
use tokio::time::Instant;

use crate::cluster::Cluster;
use crate::journal::{Journal, is_given_up};
use crate::process::Process;

/// The interval between two reads of the open slots.
const LOOK: Duration = Duration::from_secs(3);

/// A live owner writes within this time. It confirms the date of a heartbeat, which a wrong clock can make look old.
const MISSED_BEAT: Duration = Duration::from_secs(5);

/// The slots that have an owner, by their config's id.
pub(super) struct HeartbeatMonitor {
    slots: BTreeMap<String, SlotIdleTimer>,
    next: Instant,
}

/// One read of a slot, with the times of request and answer, by a clock that includes suspension.
pub(super) struct SlotRead {
    config: String,
    slot: Option<ChangeSlot>,
    asked: Duration,
    answered: Duration,
    at: Time,
}

impl HeartbeatMonitor {
    pub(super) fn new() -> Self {
        Self { slots: BTreeMap::new(), next: Instant::now() + LOOK }
    }

    /// Records a slot as read; one without an owner, or of an ended change, is not watched any more.
    pub(super) fn learn(&mut self, slot: &ChangeSlot) {
        if slot.labels.state.is_terminal() || slot.labels.owner.is_empty() {
            self.slots.remove(&slot.config);
        } else {
            self.slots.entry(slot.config.clone()).or_default();
        }
    }

    /// Returns the time of the next read, if there are slots to read.
    pub(super) fn due(&self) -> Option<Instant> {
        (!self.slots.is_empty()).then_some(self.next)
    }

    /// Returns the slots to read now, by their config's id, and schedules the next read.
    pub(super) fn take(&mut self) -> Vec<String> {
        self.next = Instant::now() + LOOK;
        self.slots.keys().cloned().collect()
    }

    /// Records what was read, and returns what it shows about each owner.
    pub(super) fn heard(&mut self, reads: Vec<SlotRead>, observer: &Process) -> Vec<Observation> {
        let mut seen = Vec::new();
        for SlotRead { config, slot, asked, answered, at } in reads {
            let Some(still) = self.slots.get_mut(&config) else { continue };
            let Some(slot) = slot else {
                still.failed();
                continue;
            };
            let silent = still.read(slot.index, asked, answered) || is_given_up(&slot, observer);
            let overdue = slot.is_overdue(at) && still.idle(asked) >= MISSED_BEAT;
            self.learn(&slot);
            let slot = Box::new(slot);
            seen.push(if silent {
                Observation::Silent(slot)
            } else if overdue {
                Observation::Overdue(slot)
            } else {
                Observation::ChangeSlot(slot)
            });
        }
        seen
    }
}

/// Reads slots one after another.
pub(super) async fn read_all(journal: &Journal, configs: Vec<String>) -> Vec<SlotRead> {
    let clock = journal.clock();
    let mut reads = Vec::new();
    for config in configs {
        let asked = clock.boottime();
        let slot = journal.slot(&config).await.ok().flatten().map(super::cleaned);
        reads.push(SlotRead { config, slot, asked, answered: clock.boottime(), at: clock.now() });
    }
    reads
}

impl Cluster {
    /// Waits for the next heartbeat of each owner that looks overdue by a clock other than the leader's. It takes seconds, so it
    /// is only for verbs that show whether a change is running.
    pub async fn check_owners(&self, world: &mut World) {
        let clock = self.journal.clock();
        let suspects: Vec<ChangeSlot> = world
            .histories()
            .filter_map(|history| history.unfinished())
            .filter(|entry| {
                entry.missing_owner().is_none() && !entry.slot.is_foreign() && entry.slot.is_overdue(clock.now())
            })
            .map(|entry| entry.slot.clone())
            .collect();
        if suspects.is_empty() {
            return;
        }
        tokio::time::sleep(MISSED_BEAT).await;
        for slot in suspects {
            if let Ok(Some(read)) = self.journal.slot(&slot.config).await
                && read.index == slot.index
            {
                world.apply(Observation::Overdue(Box::new(slot)), clock.now());
            }
        }
    }
}
