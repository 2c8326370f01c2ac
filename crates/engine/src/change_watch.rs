//! Runs the change watch, which checks at the end of a change whether the change has harmed any service.
//!
//! Before its ticket ends, every change compares the touched services, their clients and the rest of the group with how
//! they were before. [`ChangeWatcher`] polls the swarm and the logs until each service has a `ServiceEffect`. This
//! module only reads. Core's `diagnosis::change_watch` judges the services, and `execute/effects.rs` fails the steps
//! that did harm.

use std::collections::BTreeMap;
use std::time::Duration;

use futures_util::FutureExt as _;
use pinnace_core::change::ServiceEffect;
use pinnace_core::diagnosis::change_watch::{ChangeWatch, Patience, WatchedChange};
use pinnace_core::diagnosis::running_logs::{self, was_lately_changed};
use pinnace_core::diagnosis::service_report;
use pinnace_core::diagnosis::service_report::Attention;
use pinnace_core::image::registry::{FactQuery, Facts};
use pinnace_core::swarm::GroupKey;
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::timeline::activity::LogQuery;
use pinnace_core::world::World;

use crate::cluster::Cluster;
use crate::docker::DockerError;
use crate::observe::snapshot;

/// The timeout for one pass over all logs. The first read of the swarm is also retried for this long.
const READING: Duration = Duration::from_secs(30);
/// The timeout for reading logs before a change begins. It is short because the change may be an urgent rollback.
const BRIEF_READING: Duration = Duration::from_secs(2);

pub struct ChangeWatcher {
    cluster: Cluster,
    world: World,
    watch: ChangeWatch,
    /// True if the services and tasks in `world` were just read, so that the next poll need not read them again.
    is_fresh: bool,
}

impl ChangeWatcher {
    /// The pause between two polls of the swarm.
    pub const PAUSE: Duration = Duration::from_secs(2);

    /// Reads the logs while the tasks of a change are still settling, so that the first poll needs only the newest
    /// lines. Returns `None` if the swarm cannot be read.
    pub(crate) async fn read_ahead(cluster: Cluster, change: WatchedChange) -> Option<World> {
        let mut watcher = Self::begin(&cluster, change, None).await.ok()?;
        watcher.read_logs().boxed().await;
        Some(watcher.world)
    }

    /// Reads the swarm and starts watching a change. `earlier` is the result of [`Self::read_ahead`], if that was
    /// called.
    ///
    /// # Errors
    ///
    /// Fails if the swarm cannot be read, even after retrying for as long as a leader election takes.
    pub async fn begin(cluster: &Cluster, change: WatchedChange, earlier: Option<World>) -> Result<Self, DockerError> {
        let clock = cluster.docker.clock();
        let give_up = clock.boottime() + if change.patience == Patience::None { Duration::ZERO } else { READING };
        let mut world = earlier.unwrap_or_default();
        loop {
            let read = if world.services.is_empty() {
                cluster.world().boxed().await.map(|read| world = read)
            } else {
                renew(cluster, &mut world).await
            };
            match read {
                Err(_) if clock.boottime() < give_up => tokio::time::sleep(Self::PAUSE).await,
                read => break read?,
            }
        }
        let watch = ChangeWatch::new(&world, change, clock.now());
        Ok(Self { cluster: cluster.clone(), world, watch, is_fresh: true })
    }

    /// Returns the results for a watch that failed to start: each replaced service gets a warning that its logs were
    /// not checked.
    pub fn not_begun(change: &WatchedChange, fault: &DockerError) -> BTreeMap<String, ServiceEffect> {
        let warning = format!("the logs were not checked for errors: {}", fault.why());
        let effect = ServiceEffect { warnings: vec![warning], ..ServiceEffect::default() };
        change.replaced().map(|name| (name.clone(), effect.clone())).collect()
    }

    /// Polls the swarm and the logs once, to see whether the change has harmed any service. Returns a description of
    /// what is still being waited for, or `None` once every service has been judged.
    pub async fn look(&mut self) -> Option<String> {
        // An error is ignored: if the manager is briefly unavailable, the next poll catches up.
        if !std::mem::take(&mut self.is_fresh) {
            let _ = renew(&self.cluster, &mut self.world).await;
        }
        let histories: Vec<_> = self.watch.restarted(&self.world).into_iter().map(FactQuery::Tasks).collect();
        let _ = self.cluster.read(&mut self.world, histories).await;
        self.read_logs().await;
        let suspects = self.watch.suspects(&self.world);
        if !suspects.is_empty() {
            // The cause of a failure may lie anywhere in the swarm.
            if self.cluster.focus.take().is_some() {
                let _ = renew(&self.cluster, &mut self.world).await;
            }
            self.cluster.diagnose(&mut self.world, &suspects, Attention::Wrong).await;
        }
        self.watch.judge(&self.world, self.cluster.docker.clock().now())
    }

    /// Ends the watch, and returns the effects observed so far, by service name.
    pub fn end(self) -> BTreeMap<String, ServiceEffect> {
        self.watch.end(&self.world, self.cluster.docker.clock().now())
    }

    /// Polls until all services have a verdict. Calls `tell` whenever the reason for waiting changes.
    pub async fn run(mut self, mut tell: impl FnMut(&str)) -> BTreeMap<String, ServiceEffect> {
        let mut text = String::new();
        while let Some(wait) = self.look().await {
            if wait != text {
                tell(&wait);
            }
            text = wait;
            tokio::time::sleep(Self::PAUSE).await;
        }
        self.end()
    }

    async fn read_logs(&mut self) {
        let due = self.watch.log_queries(&self.world).into_iter();
        let due: Vec<FactQuery> = due.map(|query| LogQuery { timeout: READING, ..query }.into()).collect();
        let _ = self.cluster.read(&mut self.world, due).await;
        self.cluster.read_logs(&mut self.world, &self.watch.services(), READING).await;
    }
}

async fn renew(cluster: &Cluster, world: &mut World) -> Result<(), DockerError> {
    for seen in snapshot(cluster).boxed().await? {
        world.apply(seen, cluster.docker.clock().now());
    }
    Ok(())
}

impl Cluster {
    /// Reads the logs of a group's recently changed services, so that a revision that logs errors is not assumed to
    /// work.
    pub async fn read_logs_of_deploys(&self, group: &GroupKey, world: &mut World) {
        let changed = world.members(group).filter(|service| was_lately_changed(world, service));
        let ids: Vec<ServiceId> = changed.map(|service| service.id.clone()).collect();
        self.read_logs(world, &ids, BRIEF_READING).await;
    }

    async fn read_logs(&self, world: &mut World, ids: &[ServiceId], timeout: Duration) {
        let wants = |world: &World, _: &Facts| running_logs::queries(world, &world.services_by_id(ids), timeout);
        let _ = self.learn(world, &mut Facts::default(), wants).await;
    }

    /// Reads what is needed to diagnose services that are known to fail. Anything that cannot be read stays unknown.
    pub async fn diagnose(&self, world: &mut World, ids: &[ServiceId], attention: Attention) -> Facts {
        let mut facts = Facts::default();
        let wants =
            |world: &World, facts: &Facts| service_report::queries(world, facts, &world.services_by_id(ids), attention);
        let _ = self.learn(world, &mut facts, wants).await;
        facts
    }
}
