//! Reads the swarm for the watch at the end of a change, until each service shows what the change has done to it.
//!
//! The judgement is in core's `diagnosis::change_watch`.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures_util::FutureExt as _;
use pinnace_core::change::ServiceEffect;
use pinnace_core::diagnosis::change_watch::{ChangeWatch, Patience, WatchedChange};
use pinnace_core::diagnosis::running_logs::lately_deployed;
use pinnace_core::diagnosis::service_report::Attention;
use pinnace_core::image::registry::{FactQuery, Facts};
use pinnace_core::swarm::GroupKey;
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::world::World;

use crate::cluster::Cluster;
use crate::docker::DockerError;
use crate::observe::snapshot;

/// The time limit for one reading of all logs.
const READING: Duration = Duration::from_secs(30);
/// A change, which may be a rollback, waits no longer for logs before it begins.
const BRIEF_READING: Duration = Duration::from_secs(2);

pub struct ChangeWatcher {
    cluster: Cluster,
    world: World,
    watch: ChangeWatch,
    /// Set while the services and tasks in the world have only just been read.
    is_fresh: bool,
}

impl ChangeWatcher {
    /// The pause between two looks.
    pub const PAUSE: Duration = Duration::from_secs(2);

    /// Reads the logs while the tasks of a change settle, so that the first look needs only their newest lines.
    pub(crate) async fn read_ahead(cluster: Cluster, change: WatchedChange) -> Option<World> {
        let mut watcher = Self::begin(&cluster, change, None).await.ok()?;
        watcher.read_logs().boxed().await;
        Some(watcher.world)
    }

    /// `earlier` is the result of [`Self::read_ahead`].
    ///
    /// # Errors
    /// If the swarm cannot be read, even after the time that an election takes.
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

    /// Returns the results of a watch that could not begin.
    pub fn not_begun(change: &WatchedChange, fault: &DockerError) -> BTreeMap<String, ServiceEffect> {
        let warning = format!("the logs were not checked for errors: {}", fault.why());
        let effect = ServiceEffect { warnings: vec![warning], ..ServiceEffect::default() };
        change.replaced().map(|name| (name.clone(), effect.clone())).collect()
    }

    /// Reads what is new, and says what the watch waits for. `None` once all services are judged.
    pub async fn look(&mut self) -> Option<String> {
        // If the manager does not answer for a moment, the next look catches up.
        if !std::mem::take(&mut self.is_fresh) {
            let _ = renew(&self.cluster, &mut self.world).await;
        }
        let histories = self.watch.restarted(&self.world).into_iter().map(FactQuery::Tasks).collect();
        let _ = self.cluster.learn(&histories, &mut self.world, &mut Facts::default()).boxed().await;
        self.read_logs().boxed().await;
        let suspects = self.watch.suspects(&self.world);
        if !suspects.is_empty() {
            self.cluster
                .learn_causes(&suspects, Attention::Wrong, &mut self.world, &mut Facts::default())
                .boxed()
                .await;
        }
        self.watch.judge(&self.world, self.cluster.docker.clock().now())
    }

    /// Returns what has been seen so far, by the names of the services.
    pub fn end(self) -> BTreeMap<String, ServiceEffect> {
        self.watch.end(&self.world, self.cluster.docker.clock().now())
    }

    /// Looks until all services are judged, and tells each new wait.
    pub async fn run(mut self, mut tell: impl FnMut(&str)) -> BTreeMap<String, ServiceEffect> {
        let mut told = String::new();
        while let Some(wait) = self.look().await {
            if wait != told {
                tell(&wait);
            }
            told = wait;
            tokio::time::sleep(Self::PAUSE).await;
        }
        self.end()
    }

    async fn read_logs(&mut self) {
        let queries: BTreeSet<FactQuery> = self.watch.log_queries(&self.world).into_iter().map(Into::into).collect();
        self.cluster.learn_logs(queries, &mut self.world, READING).await;
        self.cluster.learn_running_logs(&self.watch.services(), &mut self.world, READING).await;
    }
}

async fn renew(cluster: &Cluster, world: &mut World) -> Result<(), DockerError> {
    for seen in snapshot(cluster, true, |_| false).boxed().await? {
        world.apply(seen, cluster.docker.clock().now());
    }
    Ok(())
}

impl Cluster {
    /// Reads the logs of the services of a group that were deployed lately, before they are taken to work.
    pub async fn learn_logs_of_deploys(&self, group: &GroupKey, world: &mut World) {
        let deployed = lately_deployed(world, world.members(group));
        let ids: Vec<ServiceId> = deployed.into_iter().map(|service| service.id.clone()).collect();
        self.learn_running_logs(&ids, world, BRIEF_READING).boxed().await;
    }
}
