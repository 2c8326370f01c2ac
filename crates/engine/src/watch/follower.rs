//! Watches a cluster without a console, for `record --follow` and `events --follow`. The follower keeps a `World` up to
//! date, and records the same things that a console would.

use std::collections::BTreeSet;

use pinnace_core::history::recording::{Recorder, Recording, failed_image_queries, reads_closely};
use pinnace_core::history::{HistoryEntry, incident_entries};
use pinnace_core::image::registry::{FactQuery, Facts};
use pinnace_core::settings::{Settings, WriteProtection};
use pinnace_core::time::Time;
use pinnace_core::world::{ConnectionState, World};
use tokio::runtime::Handle;
use tokio::sync::mpsc;

use super::{ClusterNews, ClusterWatch};
use crate::cluster::Cluster;

/// How many of the newest history entries have their journal records loaded.
const NEWEST: usize = 60;

pub struct Follower<'a> {
    watch: ClusterWatch,
    news: mpsc::UnboundedReceiver<ClusterNews>,
    settings: &'a Settings,
    protection: WriteProtection,
    world: World,
    facts: Facts,
    recorder: Recorder,
    began: Time,
    is_close: bool,
}

impl<'a> Follower<'a> {
    /// Starts observing a cluster in the background. Must be called from within a tokio runtime.
    pub fn start(cluster: Cluster, settings: &'a Settings, protection: WriteProtection) -> Self {
        let (tell, news) = mpsc::unbounded_channel();
        Self {
            began: cluster.docker.clock().now(),
            watch: ClusterWatch::start(Handle::current(), cluster, async {}, move |news| drop(tell.send(news))),
            news,
            settings,
            protection,
            world: World::default().with_stuck_time(settings.stuck()),
            facts: Facts::default(),
            recorder: Recorder::default(),
            is_close: true,
        }
    }

    /// Applies the observations and answers that have arrived since the last call, and stores whatever is due, such as
    /// Docker events and other tools' deploys. Returns the world if anything new has arrived.
    pub fn catch_up(&mut self) -> Option<&World> {
        let now = self.watch.cluster.docker.clock().now();
        let mut has_news = false;
        while let Ok(news) = self.news.try_recv() {
            has_news = true;
            self.take(news, now);
        }
        if let Some(hosts) = self.recorder.registries.new_hosts(&self.world) {
            self.watch.ping(hosts);
        }
        // The swarm may have been unreachable when its write protection was first looked up.
        let swarm = self.settings.protection_of_swarm(&self.world.engine.swarm);
        self.protection = self.protection.max(swarm);
        for recording in self.recorder.look(&mut self.world, self.protection, now, false) {
            has_news |= matches!(recording, Recording::Events(_));
            self.watch.record(recording);
        }
        if self.is_close != reads_closely(&self.world, now.since(self.began)) {
            self.is_close = !self.is_close;
            self.watch.attend(|attention| attention.at_keys = self.is_close);
        }
        let wants = self.queries(now);
        self.watch.ask(self.facts.ask(&wants, now));
        has_news.then_some(&self.world)
    }

    /// Reloads the swarm. Call this after the process was suspended, because the known state is then out of date.
    pub fn refresh(&mut self) {
        if self.world.link == ConnectionState::Live {
            self.world.link = ConnectionState::Connecting;
        }
        self.watch.refresh();
    }

    /// Stops observing the cluster, and stores the end of the observed period, so that the history can show when nobody
    /// was watching.
    pub async fn end(self) {
        self.watch.end().await;
    }

    fn take(&mut self, news: ClusterNews, now: Time) {
        let registries = &mut self.recorder.registries;
        match news {
            ClusterNews::Observed(all) => {
                for seen in all {
                    registries.see(&seen);
                    self.world.apply(seen, now);
                }
            }
            ClusterNews::Learned(learned) => registries.learn(&mut self.facts, learned),
            ClusterNews::Unanswered { wants, fault } => {
                tracing::info!("{fault}; hint: {}", fault.hint());
                for want in wants {
                    self.facts.fail(&want, now);
                }
            }
            ClusterNews::Pinged { host, down } => drop(registries.note(&mut self.facts, &host, now, down.as_deref())),
        }
    }

    fn queries(&mut self, now: Time) -> BTreeSet<FactQuery> {
        let mut wants = failed_image_queries(&self.world, &mut self.facts, now);
        let timeline = incident_entries(&self.world, None);
        let unread =
            timeline.iter().take(NEWEST).filter_map(HistoryEntry::change).filter(|change| change.record.is_none());
        wants.extend(unread.map(|change| FactQuery::Record(change.ticket.change.clone())));
        wants.extend(self.world.watch_databases(&mut self.facts, false, now));
        wants.extend(self.recorder.queries().iter().cloned());
        wants
    }
}
