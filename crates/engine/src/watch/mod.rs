//! Follows one cluster in the background for a front end. Start at [`ClusterWatch`].
//!
//! A `ClusterWatch` observes the swarm, answers fact queries, pings registries, and records events and the deploys of
//! other tools. Its results arrive as [`ClusterNews`], which the console turns into messages. The console has one watch for
//! each cluster.
//!
//! [`Follower`] runs a watch without a console, as `record --follow` does. `log_turns.rs` limits how many logs are read
//! at once.

mod follower;
mod log_turns;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::Duration;

pub use follower::Follower;
use futures_util::FutureExt as _;
use log_turns::LogTurns;
use pinnace_core::change::ChangeRecord;
use pinnace_core::history::recording::Recording;
use pinnace_core::image::registry::{FactQuery, FactUpdate};
use pinnace_core::journal::local_log::{LocalEvent, LoggedEventKind, sightings};
use pinnace_core::journal::{ChangeTicket, ExternalDeploy};
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::time::Time;
use pinnace_core::world::Observation;
use tokio::runtime::Handle;
use tokio::sync::watch;
use tokio::task::JoinHandle;

use crate::cluster::Cluster;
use crate::docker::{DockerError, NotKept};
use crate::fact_lookup::QueryAnswer;
use crate::journal::LocalLogError;
use crate::lock;
use crate::observe::{OperatorAttention, observe};
use crate::process::Process;

/// How often to check that a registry is reachable.
const PING: Duration = Duration::from_secs(60);

/// How often to ping the registries while one of them is unreachable.
const PING_AFTER_FAILURE: Duration = Duration::from_secs(12);

#[derive(Debug)]
pub enum ClusterNews {
    /// Observations to apply to the `World`, in order.
    Observed(Vec<Observation>),
    /// The answer to a query about an image, or the reason why the lookup failed.
    Learned(FactUpdate),
    /// Queries that failed with a Docker error.
    Unanswered { wants: Vec<FactQuery>, fault: DockerError },
    /// The result of pinging a registry. `down` holds the error, or `None` if the registry answered.
    Pinged { host: String, down: Option<String> },
}

/// Observes one cluster in the background. Requests return immediately, and their results arrive as [`ClusterNews`]. Dropping
/// the watch stops the observation.
pub struct ClusterWatch {
    pub cluster: Cluster,
    handle: Handle,
    tell: Arc<dyn Fn(ClusterNews) + Send + Sync>,
    attention: watch::Sender<OperatorAttention>,
    /// The swarm's id, or `None` until Docker has reported it.
    swarm: watch::Receiver<Option<String>>,
    /// The changes whose owning process seems unresponsive. The key is the config id of the change's ticket, and the
    /// value is the ticket's version index at that time.
    silent: Arc<Mutex<BTreeMap<String, u64>>>,
    pings: Mutex<Option<JoinHandle<()>>>,
    log_turns: Arc<LogTurns>,
}

impl ClusterWatch {
    /// Starts observing a cluster in the background, and calls `tell` with every observation and result. The caller can
    /// delay the connection, which is opened only after the future `turn` completes.
    pub fn start(
        handle: Handle,
        cluster: Cluster,
        turn: impl Future<Output = ()> + Send + 'static,
        tell: impl Fn(ClusterNews) + Send + Sync + 'static,
    ) -> Self {
        let tell: Arc<dyn Fn(ClusterNews) + Send + Sync> = Arc::new(tell);
        let (attention, attended) = watch::channel(OperatorAttention { at_keys: true, ..OperatorAttention::default() });
        let (sender, swarm) = watch::channel(None);
        let silent = Arc::new(Mutex::new(BTreeMap::new()));
        let (out, still) = (Arc::clone(&tell), Arc::clone(&silent));
        let observer = observe(cluster.clone(), attended, move |seen| {
            match &seen {
                Observation::Engine(engine) => drop(sender.send_replace(Some(engine.swarm.clone()))),
                Observation::Silent(ticket) => {
                    lock(&still).insert(ticket.config.clone(), ticket.index);
                }
                _ => {}
            }
            out(ClusterNews::Observed(vec![seen]));
        });
        let earlier = tell_earlier_events(cluster.clone(), swarm.clone(), Arc::clone(&tell));
        handle.spawn(async move {
            turn.await;
            tokio::join!(observer, earlier)
        });
        Self { cluster, handle, tell, attention, swarm, silent, pings: Mutex::default(), log_turns: Arc::default() }
    }

    /// Updates what the operator is looking at, which determines what is polled and how often.
    pub fn attend(&self, change: impl FnOnce(&mut OperatorAttention)) {
        self.attention.send_modify(change);
    }

    /// Reloads the swarm's state immediately, and discards the cached copy of pgEdge's version manifest.
    pub fn refresh(&self) {
        self.cluster.versions.forget();
        self.attend(|attention| attention.ask += 1);
    }

    /// Answers fact queries in the background. Each query runs separately, except that queries for journal records are
    /// batched because there are many.
    pub fn ask(&self, wants: BTreeSet<FactQuery>) {
        let (records, others): (Vec<_>, Vec<_>) =
            wants.into_iter().partition(|want| matches!(want, FactQuery::Record(_)));
        let calls = [records].into_iter().chain(others.into_iter().map(|want| vec![want]));
        for wants in calls.filter(|wants| !wants.is_empty()) {
            let (cluster, tell, swarm) = (self.cluster.clone(), Arc::clone(&self.tell), self.swarm());
            let log_turns = Arc::clone(&self.log_turns);
            self.handle.spawn(async move {
                let answer = cluster.answer(&wants, &swarm).boxed();
                let answer = match &wants[..] {
                    [FactQuery::Logs(query)] => log_turns.read(query.tasks.len(), answer).await,
                    _ => answer.await,
                };
                tell(match answer {
                    Ok(QueryAnswer::Observed(seen)) => ClusterNews::Observed(seen),
                    Ok(QueryAnswer::Learned(learned)) => {
                        if let Some(seen) = Observation::of_fact(&learned) {
                            tell(ClusterNews::Observed(vec![seen]));
                        }
                        ClusterNews::Learned(learned)
                    }
                    Err(fault) => ClusterNews::Unanswered { wants, fault },
                });
            });
        }
    }

    /// Pings the given registries once a minute, replacing the set from any previous call.
    pub fn ping(&self, hosts: BTreeSet<String>) {
        let (cluster, tell) = (self.cluster.clone(), Arc::clone(&self.tell));
        let task = self.handle.spawn(async move {
            let mut wait = PING;
            loop {
                tokio::time::sleep(wait).await;
                wait = PING;
                // Ping one at a time: nobody waits for the results, and they should not arrive in a burst.
                for host in &hosts {
                    let down = cluster.ping(host).await.err().map(|why| why.text().into_owned());
                    // Ping sooner after a failure, so that both an outage and its end are noticed quickly.
                    wait = if down.is_some() { PING_AFTER_FAILURE } else { wait };
                    tell(ClusterNews::Pinged { host: host.clone(), down });
                }
            }
        });
        if let Some(before) = lock(&self.pings).replace(task) {
            before.abort();
        }
    }

    /// Stores a `Recording` in the background, such as swarm events, snapshots of specs, or deploys by other tools.
    /// Anything that another process has already stored is skipped.
    pub fn record(&self, recording: Recording) {
        let (cluster, tell, swarm) = (self.cluster.clone(), Arc::clone(&self.tell), self.swarm());
        self.handle.spawn(async move {
            match recording {
                Recording::Events(events) => {
                    if let Err(error) = cluster.log_events(&swarm, events).await {
                        tracing::warn!(%error, "cannot record what happened");
                    }
                }
                Recording::Watched(swarm) => match cluster.record_watching(&swarm).await {
                    Ok(times) => tell(ClusterNews::Observed(vec![Observation::Unwatched(times)])),
                    Err(error) => tracing::warn!(%error, "cannot record that the swarm is watched"),
                },
                Recording::Releases(_) if !cluster.stores_releases() => {}
                Recording::Releases(captures) => {
                    for capture in captures {
                        let Err(error) = Box::pin(cluster.docker.keep_release(&capture)).await else { continue };
                        tracing::warn!(%error, group = %capture.group);
                        // This makes the recorder try again on its next pass.
                        if matches!(&error, NotKept::Fault(fault) if !fault.is_final()) {
                            tell(ClusterNews::Observed(vec![Observation::ReleasesChanged(capture.group.hash())]));
                        }
                    }
                }
                Recording::LossCheck => {
                    match tokio::join!(Box::pin(cluster.docker.release_loss(None)), cluster.observe_release_use()) {
                        (Ok(loss), usage) => tell(ClusterNews::Observed(vec![Observation::ReleaseLoss(loss), usage])),
                        (Err(error), _) => tracing::warn!(%error, "cannot check the releases"),
                    }
                }
                Recording::Deploys(records) => {
                    if let Err(error) = log_deploys(&cluster, records).await {
                        tracing::warn!(%error, "cannot record external deploys");
                    }
                }
            }
        });
    }

    /// True if the process that owns this change was found to be unresponsive, and has not written the ticket since.
    pub fn is_silent(&self, ticket: &ChangeTicket) -> bool {
        lock(&self.silent).get(&ticket.config) == Some(&ticket.index)
    }

    /// Cleans up before the observation ends. Removes the temporary service that measures resource usage, and logs the
    /// time at which this process stopped watching the cluster.
    pub async fn end(&self) {
        if let Err(error) = self.cluster.stop_sampler().await {
            tracing::warn!(%error, "cannot remove the sampler");
        }
        if let Err(error) = self.cluster.end_watch(&self.swarm()).await {
            tracing::warn!(%error, "cannot record the end of the watched time");
        }
    }

    /// Returns the swarm's id, or an empty string until Docker has reported it.
    fn swarm(&self) -> String {
        self.swarm.borrow().clone().unwrap_or_default()
    }
}

/// Waits until the swarm's id is known, then reports the events that this machine logged for the swarm earlier.
async fn tell_earlier_events(
    cluster: Cluster,
    mut swarm: watch::Receiver<Option<String>>,
    tell: Arc<dyn Fn(ClusterNews) + Send + Sync>,
) {
    // If the sender is gone, the observation has ended.
    let Ok(swarm) = swarm.wait_for(Option::is_some).await.map(|known| known.clone()) else { return };
    let events = cluster.logged_events(&swarm.unwrap_or_default()).await.unwrap_or_else(|error| {
        tracing::warn!(%error, "what was seen earlier is left out");
        Vec::new()
    });
    tell(ClusterNews::Observed(vec![Observation::Events(events)]));
}

/// Appends other tools' deploys to the local log, skipping those that the log already has.
async fn log_deploys(cluster: &Cluster, records: Vec<ChangeRecord>) -> Result<(), LocalLogError> {
    let Some(log) = records.first().and_then(|record| cluster.local_log(&record.plan.swarm)) else { return Ok(()) };
    let (now, process) = (cluster.docker.clock().now(), cluster.docker.process().clone());
    log.extend(move |events| unknown(events, records, &process, now)).await
}

fn unknown(events: &[LocalEvent], records: Vec<ChangeRecord>, process: &Process, now: Time) -> Vec<LocalEvent> {
    let mut known: BTreeMap<ServiceId, ExternalDeploy> = BTreeMap::new();
    for seen in sightings(events).into_values().flatten() {
        if known.get(&seen.service_id).is_none_or(|older| older.at <= seen.at) {
            known.insert(seen.service_id.clone(), seen);
        }
    }
    let fresh = records.into_iter().filter_map(|mut record| {
        let image = |service: &ServiceId| known.get(service).map(|seen| seen.editable_fields.image.as_str());
        record.plan.steps.retain(|step| step.image().is_none_or(|step| image(&step.service) != Some(&step.to.image)));
        if record.plan.steps.is_empty() {
            return None;
        }
        record.change = process.new_change();
        record.extra.insert("by".to_owned(), process.operator().into());
        let (change, group) = (record.change.clone(), record.plan.group.clone());
        Some(LocalEvent::new(now, &change, &group, LoggedEventKind::Seen { record: Box::new(record) }))
    });
    fresh.collect()
}
