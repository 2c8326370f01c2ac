//! The lasting watch of a cluster: its observer, the answers to queries, the pings of its registries, and what is recorded on this
//! machine. A console has one for each cluster, and [`Follower`] runs one without a console.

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
use crate::fact_lookup::Answer;
use crate::journal::LocalLogError;
use crate::lock;
use crate::observe::{OperatorAttention, observe};
use crate::process::Process;

/// How often a registry is asked whether it answers.
const PING: Duration = Duration::from_secs(60);

/// The interval while one of them does not answer.
const PING_AFTER_FAILURE: Duration = Duration::from_secs(12);

#[derive(Debug)]
pub enum News {
    /// Observations of the cluster, in order.
    Observed(Vec<Observation>),
    /// The answer to a query about an image, or the reason why there is none.
    Learned(FactUpdate),
    /// Queries that the swarm did not answer.
    Unanswered { wants: Vec<FactQuery>, fault: DockerError },
    /// The result of a ping; `down` is the reason why the registry counts as down.
    Pinged { host: String, down: Option<String> },
}

/// The watch of one cluster. Its calls return at once, and their answers come as [`News`]. The observer ends when this is dropped.
pub struct ClusterWatch {
    pub cluster: Cluster,
    handle: Handle,
    tell: Arc<dyn Fn(News) + Send + Sync>,
    attention: watch::Sender<OperatorAttention>,
    /// The id of the swarm, once the engine told it.
    swarm: watch::Receiver<Option<String>>,
    /// The tickets whose owners showed no sign of life, each with the version index at which that was observed.
    silent: Arc<Mutex<BTreeMap<String, u64>>>,
    pings: Mutex<Option<JoinHandle<()>>>,
    log_turns: Arc<LogTurns>,
}

impl ClusterWatch {
    /// Starts the watch; it connects once `turn` is ready.
    pub fn start(
        handle: Handle,
        cluster: Cluster,
        turn: impl Future<Output = ()> + Send + 'static,
        tell: impl Fn(News) + Send + Sync + 'static,
    ) -> Self {
        let tell: Arc<dyn Fn(News) + Send + Sync> = Arc::new(tell);
        let (attention, attended) = watch::channel(OperatorAttention { at_keys: true, ..OperatorAttention::default() });
        let (told, swarm) = watch::channel(None);
        let silent = Arc::new(Mutex::new(BTreeMap::new()));
        let (out, still) = (Arc::clone(&tell), Arc::clone(&silent));
        let observer = observe(cluster.clone(), attended, move |seen| {
            match &seen {
                Observation::Engine(engine) => drop(told.send_replace(Some(engine.swarm.clone()))),
                Observation::Silent(ticket) => {
                    lock(&still).insert(ticket.config.clone(), ticket.index);
                }
                _ => {}
            }
            out(News::Observed(vec![seen]));
        });
        let earlier = tell_earlier_events(cluster.clone(), swarm.clone(), Arc::clone(&tell));
        handle.spawn(async move {
            turn.await;
            tokio::join!(observer, earlier)
        });
        Self { cluster, handle, tell, attention, swarm, silent, pings: Mutex::default(), log_turns: Arc::default() }
    }

    /// Changes what is polled closely.
    pub fn attend(&self, change: impl FnOnce(&mut OperatorAttention)) {
        self.attention.send_modify(change);
    }

    /// Reads the swarm again at once, and the version manifest when it is needed next.
    pub fn refresh(&self) {
        self.cluster.versions.forget();
        self.attend(|attention| attention.ask += 1);
    }

    /// Sends queries. Each is answered by itself, except those for records: there are many, and one call reads them all.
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
                    Ok(Answer::Observed(seen)) => News::Observed(seen),
                    Ok(Answer::Learned(learned)) => {
                        if let Some(seen) = Observation::of_fact(&learned) {
                            tell(News::Observed(vec![seen]));
                        }
                        News::Learned(learned)
                    }
                    Err(fault) => News::Unanswered { wants, fault },
                });
            });
        }
    }

    /// Asks these registries once a minute whether they answer, instead of those of the call before.
    pub fn ping(&self, hosts: BTreeSet<String>) {
        let (cluster, tell) = (self.cluster.clone(), Arc::clone(&self.tell));
        let task = self.handle.spawn(async move {
            let mut wait = PING;
            loop {
                tokio::time::sleep(wait).await;
                wait = PING;
                // One after another: nobody waits for the answers, and they must not all come at once.
                for host in &hosts {
                    let down = cluster.ping(host).await.err().map(|why| why.text().into_owned());
                    // An outage must not wait a minute for its confirmation, nor stay a minute after its end.
                    wait = if down.is_some() { PING_AFTER_FAILURE } else { wait };
                    tell(News::Pinged { host: host.clone(), down });
                }
            }
        });
        if let Some(before) = lock(&self.pings).replace(task) {
            before.abort();
        }
    }

    /// Writes a recording, unless another process did.
    pub fn record(&self, recording: Recording) {
        let (cluster, tell, swarm) = (self.cluster.clone(), Arc::clone(&self.tell), self.swarm());
        self.handle.spawn(async move {
            match recording {
                Recording::Events(events) => {
                    if let Err(error) = cluster.log_events(&swarm, events).await {
                        tracing::warn!(%error, "cannot record what happened");
                    }
                }
                Recording::Watched(swarm) => match cluster.watch_on(&swarm).await {
                    Ok(times) => tell(News::Observed(vec![Observation::Unwatched(times)])),
                    Err(error) => tracing::warn!(%error, "cannot record that the swarm is watched"),
                },
                Recording::Releases(captures) => {
                    for capture in captures {
                        let Err(error) = Box::pin(cluster.docker.keep_release(&capture)).await else { continue };
                        tracing::warn!(%error, group = %capture.group);
                        // This makes the next look try again.
                        if matches!(&error, NotKept::Fault(fault) if !fault.is_final()) {
                            tell(News::Observed(vec![Observation::ReleasesChanged(capture.group.hash())]));
                        }
                    }
                }
                Recording::LossCheck => match Box::pin(cluster.docker.release_loss(None)).await {
                    Ok(loss) => tell(News::Observed(vec![Observation::ReleaseLoss(loss)])),
                    Err(error) => tracing::warn!(%error, "cannot check the releases"),
                },
                Recording::Deploys(records) => {
                    if let Err(error) = log_deploys(&cluster, records).await {
                        tracing::warn!(%error, "cannot record external deploys");
                    }
                }
            }
        });
    }

    /// Returns whether the owner of a ticket showed no sign of life, and has not written it since.
    pub fn is_silent(&self, ticket: &ChangeTicket) -> bool {
        lock(&self.silent).get(&ticket.config) == Some(&ticket.index)
    }

    /// Records that the cluster is not watched any more, and removes the sampler.
    pub async fn end(&self) {
        if let Err(error) = self.cluster.stop_sampler().await {
            tracing::warn!(%error, "cannot remove the sampler");
        }
        if let Err(error) = self.cluster.end_watch(&self.swarm()).await {
            tracing::warn!(%error, "cannot record the end of the watched time");
        }
    }

    /// Returns the id of the swarm; empty until the engine told it.
    fn swarm(&self) -> String {
        self.swarm.borrow().clone().unwrap_or_default()
    }
}

/// Reports the events of the cluster that this machine logged earlier, once the engine says which swarm it is in.
async fn tell_earlier_events(
    cluster: Cluster,
    mut swarm: watch::Receiver<Option<String>>,
    tell: Arc<dyn Fn(News) + Send + Sync>,
) {
    // Without a sender, nothing is observed any more.
    let Ok(swarm) = swarm.wait_for(Option::is_some).await.map(|known| known.clone()) else { return };
    let events = cluster.logged_events(&swarm.unwrap_or_default()).await.unwrap_or_else(|error| {
        tracing::warn!(%error, "what was seen earlier is left out");
        Vec::new()
    });
    tell(News::Observed(vec![Observation::Events(events)]));
}

/// Appends the external deploys that the local log does not hold yet.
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
