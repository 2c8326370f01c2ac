//! Reads the logs of some services at the end of a change, until each shows what the change has done.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures_util::FutureExt as _;
use pinnace_core::diagnosis::log_watch::{LogStanding, LogWatch, Purpose};
use pinnace_core::diagnosis::running_logs::lately_deployed;
use pinnace_core::diagnosis::service_report::Attention;
use pinnace_core::image::registry::Facts;
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::swarm::{GroupKey, Service};
use pinnace_core::text::name_list::join_names;
use pinnace_core::time::Time;
use pinnace_core::timeline::activity::LogCheck;
use pinnace_core::world::World;

use crate::cluster::Cluster;
use crate::docker::DockerError;
use crate::observe::snapshot;

/// The longest watch. Most end at their first look.
const LONGEST_WATCH: Duration = Duration::from_secs(90);
/// The time limit for one reading of all logs.
const READING: Duration = Duration::from_secs(30);
/// A change, which may be a rollback, waits no longer for logs before it begins.
const BRIEF_READING: Duration = Duration::from_secs(2);

/// The change whose services are watched.
#[derive(Clone, Copy, Default)]
pub struct WatchedChange {
    /// `None` for the change of another tool.
    pub began: Option<Time>,
    /// Since when all of its tasks are up.
    pub all_up: Option<Time>,
    /// Set if an error has to be judged at first sight. No change is blamed then.
    pub is_brief: bool,
}

pub struct LogsWatch<'a> {
    cluster: &'a Cluster,
    world: World,
    open: Vec<LogWatch>,
    /// By the boot clock.
    until: Duration,
    checks: BTreeMap<String, LogCheck>,
}

impl<'a> LogsWatch<'a> {
    /// The pause between two looks.
    pub const PAUSE: Duration = Duration::from_secs(2);

    /// Watches those services for which there is a purpose.
    ///
    /// # Errors
    /// If the swarm cannot be read, even after the time that an election takes.
    pub async fn begin(
        cluster: &'a Cluster,
        change: WatchedChange,
        purpose: impl Fn(&World, &Service) -> Option<Purpose>,
    ) -> Result<Self, DockerError> {
        let give_up = cluster.docker.clock().boottime() + if change.is_brief { Duration::ZERO } else { READING };
        let world = loop {
            match cluster.world().boxed().await {
                Err(_) if cluster.docker.clock().boottime() < give_up => tokio::time::sleep(Self::PAUSE).await,
                read => break read?,
            }
        };
        let clock = cluster.docker.clock();
        let watch = |service: &Service| {
            let purpose = purpose(&world, service)?;
            Some(LogWatch::new(service.id.clone(), purpose, change.began, change.all_up, clock.now()))
        };
        let open = world.services.values().filter_map(watch).collect();
        let until = clock.boottime() + if change.is_brief { Duration::ZERO } else { LONGEST_WATCH };
        Ok(Self { cluster, world, open, until, checks: BTreeMap::new() })
    }

    /// Returns the results for services whose watch could not begin.
    pub fn not_begun<S: AsRef<str>>(services: &[S], fault: &DockerError) -> BTreeMap<String, LogCheck> {
        let warning = format!("its log was not checked for errors: {}", fault.why());
        let check = LogCheck { warnings: vec![warning], ..LogCheck::default() };
        services.iter().map(|name| (name.as_ref().to_owned(), check.clone())).collect()
    }

    /// Reads what is new, and says what it waits for; `None` once all services are judged.
    pub async fn look(&mut self) -> Option<String> {
        self.read().boxed().await;
        self.judge(self.cluster.docker.clock().boottime() < self.until)
    }

    /// Returns what the logs have shown so far, by the names of the services.
    pub fn end(mut self) -> BTreeMap<String, LogCheck> {
        self.judge(false);
        self.checks
    }

    /// Looks until all services are judged, and tells each new wait.
    pub async fn run(mut self, mut tell: impl FnMut(&str)) -> BTreeMap<String, LogCheck> {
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

    async fn read(&mut self) {
        let (cluster, world) = (self.cluster, &mut self.world);
        let queries = self.open.iter().filter_map(|watch| watch.query(world));
        cluster.learn_logs(queries.map(Into::into).collect::<BTreeSet<_>>(), world, READING).await;
        let mut ids: Vec<ServiceId> = self.open.iter().map(|watch| watch.service.clone()).collect();
        cluster.learn_running_logs(&ids, world, READING).await;

        // What an error is about may have changed during the watch.
        ids.retain(|id| world.recurring_error(id).is_some());
        if !ids.is_empty() {
            for seen in snapshot(cluster, true, |_| false).boxed().await.unwrap_or_default() {
                world.apply(seen, cluster.docker.clock().now());
            }
            cluster.learn_causes(&ids, Attention::Wrong, world, &mut Facts::default()).boxed().await;
        }
    }

    fn judge(&mut self, may_wait: bool) -> Option<String> {
        let now = self.cluster.docker.clock().now();
        let mut waits = Vec::new();
        self.open.retain_mut(|watch| {
            let Some(service) = self.world.services.get(&watch.service) else { return false };
            match watch.look(&self.world, now, may_wait) {
                LogStanding::Waits(wait) => {
                    waits.push((wait, service.name.as_str()));
                    true
                }
                LogStanding::Checked(check) => {
                    self.checks.insert(service.name.clone(), check);
                    false
                }
            }
        });
        let (first, _) = *waits.first()?;
        let names: Vec<&str> = waits.iter().filter(|(wait, _)| *wait == first).map(|(_, name)| *name).collect();
        Some(format!("{}: {first}", join_names(&names, 3)))
    }
}

impl Cluster {
    /// Reads the logs of the services of a group that were deployed lately, before they are taken to work.
    pub async fn learn_logs_of_deploys(&self, group: &GroupKey, world: &mut World) {
        let deployed = lately_deployed(world, world.members(group));
        let ids: Vec<ServiceId> = deployed.into_iter().map(|service| service.id.clone()).collect();
        self.learn_running_logs(&ids, world, BRIEF_READING).boxed().await;
    }
}
