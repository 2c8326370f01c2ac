//! Observation of a cluster: the input of a [`World`].
//!
//! The first screen takes five calls: a ping, then concurrently the engine's own facts, the nodes, the services
//! and the journal's slots. Then come the task histories of services in trouble or in view, and the event
//! stream. Tasks send no events and counts change without one, so both are listed again: every few seconds
//! while the operator is active, else once a minute.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::{Instant, sleep};

use self::manager_contact::ManagerContact;
pub(crate) use self::manager_contact::confirmed_nodes;
use self::session::Session;
use self::task_poll_selector::TaskPollSelector;
use crate::cluster::Cluster;
use crate::docker::{ApiListing, Docker, DockerError, TaskFilter};
use crate::journal::{Journal, is_given_up};
use pinnace_core::journal::local_log;
use pinnace_core::journal::{ChangeSlot, SlotContent};
use pinnace_core::sanitize::clean;
use pinnace_core::shared_code::CollectMap as _;
use pinnace_core::swarm::GroupKey;
use pinnace_core::swarm::{Service, Task, TaskState};
use pinnace_core::world::{ApiList, ConnectionState, JournalReadError, Observation, World};

mod calls;
mod heartbeat_monitor;
mod manager_contact;
mod session;
mod task_poll_selector;
#[cfg(test)]
mod tests;

/// The number of services whose task histories are read in one call.
const SLICE: usize = 100;
/// The most services in a part of a later list.
const PART: usize = 250;

/// The operator's attention, which decides what is polled closely.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OperatorAttention {
    /// True while the operator is active.
    pub at_keys: bool,
    /// The services whose task histories are needed, by id.
    pub in_view: BTreeSet<String>,
    /// The node of which all tasks are needed, by id.
    pub node: Option<String>,
    /// The number of orders so far to read everything again; a new one also ends the wait before the next
    /// attempt to connect.
    pub ask: u64,
}

/// The reason why a session ended.
enum SessionEnd {
    /// The loss of the attention's sender: observations are not needed any more.
    Cancelled,
    /// The orderly end of the event stream, as when the engine stops or a proxy closes it.
    StreamEnded,
    /// A failed call.
    Fault(DockerError),
}

impl From<DockerError> for SessionEnd {
    fn from(fault: DockerError) -> Self {
        Self::Fault(fault)
    }
}

/// Observes a cluster and passes the observations to `out`, until the sender of `attention` is dropped.
///
/// Never fails: a lost connection is reported as [`ConnectionState::Lost`], and tried again after 1 to 10 seconds.
pub async fn observe(cluster: Cluster, mut attention: watch::Receiver<OperatorAttention>, out: impl Fn(Observation)) {
    let mut failures = 0_u32;
    let mut contact = ManagerContact::new(&cluster.docker);
    loop {
        let began = Instant::now();
        let mut live = false;
        let ended = Session::new(&cluster, &mut attention, &mut contact, &out).run(&mut live).await;
        if live {
            failures = 0;
        }
        match ended {
            SessionEnd::Cancelled => return,
            SessionEnd::StreamEnded if live && began.elapsed() > Duration::from_secs(1) => continue,
            SessionEnd::StreamEnded => {}
            SessionEnd::Fault(fault) => {
                let (why, hint) = match contact.cut_off.as_ref().filter(|_| fault.is_no_leader()) {
                    Some(cut_off) => (cut_off.describe_without_leader(), cut_off.hint()),
                    None => (fault.why(), hint(&cluster.docker, &fault).await),
                };
                tracing::warn!("no connection to {}: {why}; hint: {hint}", cluster.docker.address());
                cluster.docker.take_refused_swarms().into_iter().map(Observation::RefusedSwarm).for_each(&out);
                out(Observation::Link(ConnectionState::Lost { why, hint }));
                cluster.docker.forget_failed_write();
            }
        }
        let wait = Duration::from_secs(1 << failures.min(4)).min(Duration::from_secs(10));
        failures = failures.saturating_add(1);
        if pause(&mut attention, wait).await.is_err() {
            return;
        }
    }
}

/// Returns the hint for a fault. A worker and a manager without a leader know the other managers, so the hint lists them as what
/// to connect to.
pub async fn hint(docker: &Docker, fault: &DockerError) -> String {
    let hint = fault.hint();
    if !fault.is_not_manager() && !fault.is_no_leader() {
        return hint;
    }
    match docker.info().await {
        Ok(info) if !info.managers.is_empty() => format!("{hint} (managers: {})", info.managers.join(", ")),
        _ => hint,
    }
}

/// Waits before the next attempt to connect, or until an attempt is ordered now; an error if the sender of
/// `attention` is dropped.
async fn pause(
    attention: &mut watch::Receiver<OperatorAttention>,
    wait: Duration,
) -> Result<(), watch::error::RecvError> {
    let ask = attention.borrow().ask;
    tokio::select! {
        () = sleep(wait) => Ok(()),
        asked = attention.wait_for(|now| now.ask != ask) => asked.map(drop),
    }
}

/// Reads everything about a cluster once, for a command.
///
/// `wanted` selects the services whose task histories are read, besides those in trouble; `all_running` adds
/// all tasks that should run.
///
/// # Errors
/// Fails if nodes, services or tasks cannot be read. A journal or engine facts that cannot be read are left
/// out.
pub async fn snapshot(
    cluster: &Cluster,
    all_running: bool,
    wanted: impl Fn(&Service) -> bool,
) -> Result<Vec<Observation>, DockerError> {
    let docker = &cluster.docker;
    docker.ping().await?;
    let (info, nodes, services, slots) =
        tokio::join!(docker.info(), confirmed_nodes(docker), docker.list_services(None), slots(&cluster.journal));
    let (ApiListing { items: nodes, unreadable: odd_nodes }, ApiListing { items: services, unreadable: odd_services }) =
        (nodes?, services?);
    let mut memory = TaskPollSelector::default();
    let bad_nodes = memory.nodes(&nodes);
    let mut histories: BTreeSet<String> =
        services.iter().filter(|service| wanted(service)).map(|service| service.id.clone()).collect();
    histories.extend(memory.services(&services));
    let mut seen = vec![Observation::Link(ConnectionState::Live)];
    seen.extend(info.ok().map(|info| Observation::Engine(info.engine)));
    seen.push(Observation::Nodes(nodes));
    seen.push(Observation::Services(services));
    seen.push(Observation::Unreadable(ApiList::Nodes, odd_nodes));
    seen.push(Observation::Unreadable(ApiList::Services, odd_services));
    match slots {
        Ok(slots) => {
            let is_left = |slot: &&ChangeSlot| !slot.labels.state.is_terminal() && is_given_up(slot);
            let left: Vec<ChangeSlot> = slots.iter().filter(is_left).cloned().collect();
            seen.push(Observation::Slots(slots));
            seen.extend(left.into_iter().map(|slot| Observation::Silent(Box::new(slot))));
        }
        Err(fault) => seen.push(unreadable(&fault)),
    }
    for node in &bad_nodes {
        histories.extend(left_running(&docker.tasks(TaskFilter::On(node)).await?));
    }
    if all_running {
        let ApiListing { items: tasks, unreadable } = docker.list_tasks(TaskFilter::Running).await?;
        seen.push(Observation::Unreadable(ApiList::Tasks, unreadable));
        histories.extend(memory.running(None, &tasks));
        seen.push(Observation::Running { of: None, tasks });
    }
    let histories: Vec<String> = histories.into_iter().collect();
    let histories = histories_of(docker, &histories).await?;
    seen.extend(histories.into_iter().map(|(service, tasks)| Observation::Tasks { service, tasks }));
    seen.push(Observation::Calls(docker.call_health().borrow().clone()));
    Ok(seen)
}

/// Returns the services whose tasks a node in trouble last reported as running.
fn left_running(tasks: &[Task]) -> Vec<String> {
    let running = tasks.iter().filter(|task| task.state == TaskState::Running);
    running.map(|task| task.service.to_string()).collect()
}

/// Returns the observation that the journal's slots cannot be read.
pub fn unreadable(fault: &DockerError) -> Observation {
    tracing::warn!(%fault, "the journal's slots cannot be read");
    Observation::UnreadableJournal(JournalReadError { why: fault.why(), hint: fault.hint() })
}

/// Reads the journal's slots, with their texts cleaned for the screen; a process that writes a slot reads it
/// again.
async fn slots(journal: &Journal) -> Result<Vec<ChangeSlot>, DockerError> {
    Ok(journal.slots().await?.into_iter().map(cleaned).collect())
}

fn cleaned(slot: ChangeSlot) -> ChangeSlot {
    let labels = slot.labels;
    let clean_all = |(key, value): (String, String)| (clean(&key), clean(&value));
    let labels = SlotContent {
        group: clean(&labels.group),
        owner: clean(&labels.owner),
        by: clean(&labels.by),
        why: clean(&labels.why),
        sum: clean(&labels.sum),
        home: clean(&labels.home),
        extra: labels.extra.into_iter().map(clean_all).collect_map(),
        ..labels
    };
    ChangeSlot { change: clean(&slot.change), labels, ..slot }
}

/// Reads task histories by service. A missing service has none, and does not affect those of the others.
///
/// # Errors
/// Fails if they cannot be read.
pub async fn histories_of(docker: &Docker, ids: &[String]) -> Result<BTreeMap<String, Vec<Task>>, DockerError> {
    let mut by_service = BTreeMap::new();
    for slice in ids.chunks(SLICE) {
        by_service.extend(slice_of_histories(docker, slice).await?);
    }
    Ok(by_service)
}

async fn slice_of_histories(docker: &Docker, ids: &[String]) -> Result<BTreeMap<String, Vec<Task>>, DockerError> {
    let mut by_service: BTreeMap<String, Vec<Task>> = BTreeMap::new();
    match docker.tasks(TaskFilter::History(ids)).await {
        Ok(tasks) => {
            by_service.extend(ids.iter().map(|id| (id.clone(), Vec::new())));
            for task in tasks {
                by_service.entry(task.service.to_string()).or_default().push(task);
            }
        }
        // The engine looks up every service of the filter, and fails for all if one is missing.
        Err(fault) if fault.is_not_found() => {
            for id in ids {
                match docker.tasks(TaskFilter::History(std::slice::from_ref(id))).await {
                    Ok(tasks) => drop(by_service.insert(id.clone(), tasks)),
                    Err(fault) if fault.is_not_found() => {}
                    Err(fault) => return Err(fault),
                }
            }
        }
        Err(fault) => return Err(fault),
    }
    Ok(by_service)
}

/// Returns what a list of all services shows, by their ids and those that changed. A later one comes in parts if it is long: while
/// thousands of services change, a key can be answered between two of them.
fn listed(ids: BTreeSet<String>, mut changed: Vec<Service>, is_later: bool) -> Vec<Observation> {
    if !is_later {
        return vec![Observation::Services(changed)];
    }
    let mut seen = Vec::new();
    while !changed.is_empty() {
        let rest = changed.split_off(changed.len().min(PART));
        seen.push(Observation::SomeServices(std::mem::replace(&mut changed, rest)));
    }
    seen.push(Observation::ServiceIds(ids));
    seen
}

impl Cluster {
    /// Reads the whole swarm once, with the task histories of services in trouble.
    ///
    /// # Errors
    /// Fails if the cluster cannot be reached or used.
    pub async fn world(&self) -> Result<World, DockerError> {
        let mut world = World::default();
        for seen in snapshot(self, true, |_| false).await? {
            world.apply(seen, self.docker.clock().now());
        }
        Ok(world)
    }

    /// Returns the external deploys seen of a group: those in the journal, and those in the local log.
    ///
    /// # Errors
    /// Fails if those of the journal cannot be read.
    pub async fn sightings(&self, group: &GroupKey, swarm: &str) -> Result<Observation, DockerError> {
        let mut sightings = self.journal.sightings(group).await?;
        let mut known_here = BTreeSet::new();
        if let Some(log) = self.local_log(swarm) {
            match log.load().await {
                Ok(loaded) => {
                    known_here = local_log::known_images(&loaded.events, group);
                    sightings.extend(local_log::sightings(&loaded.events).remove(group).unwrap_or_default());
                }
                Err(error) => tracing::warn!(%error, "what was seen from here is left out"),
            }
        }
        Ok(Observation::Sightings { group: group.clone(), sightings, known_here })
    }
}
