//! The clusters of a console, what is known of each, and the id by which all other code refers to one of them.

use std::collections::BTreeMap;
use std::ops::{Index, IndexMut};
use std::time::Duration;

use pinnace_core::history::recording::Recorder;
use pinnace_core::image::registry::{Fact, FactQuery, Facts};
use pinnace_core::plan::Plan;
use pinnace_core::reference::digest_of;
use pinnace_core::settings::{Settings, WriteProtection};
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::swarm::{GroupKey, Service};
use pinnace_core::time::Time;
use pinnace_core::world::{ConnectionState, World};

use crate::model::Model;
use crate::model::changes::{ChangeKey, ChangeStage, FailedTaskLogs, LocalChange};
use crate::model::failures::Failures;
use crate::model::returned::ReturnedServices;
use crate::model::widest::WidestTexts;

/// The id of a cluster. It is assigned at the start and does not change while the console runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct ClusterId(usize);

impl ClusterId {
    /// The cluster the console was opened on.
    pub const FIRST: Self = Self(0);

    /// Pairs items with the ids of their clusters. The items must be in the order in which the clusters were
    /// given to the console.
    pub fn numbered<T>(of_clusters: impl IntoIterator<Item = T>) -> impl Iterator<Item = (Self, T)> {
        of_clusters.into_iter().enumerate().map(|(at, one)| (Self(at), one))
    }
}

/// The clusters of a console; at least one.
#[derive(Clone, Debug)]
pub struct Clusters(Vec<ClusterState>);

impl Clusters {
    /// Takes the clusters; for an empty list, makes one cluster without observations.
    pub(crate) fn new(clusters: Vec<ClusterState>) -> Self {
        Self(if clusters.is_empty() { vec![ClusterState::new("docker", "")] } else { clusters })
    }

    /// Returns the cluster with this id, if it exists.
    pub fn get(&self, id: ClusterId) -> Option<&ClusterState> {
        self.0.get(id.0)
    }

    pub(crate) fn get_mut(&mut self, id: ClusterId) -> Option<&mut ClusterState> {
        self.0.get_mut(id.0)
    }

    pub(crate) fn count(&self) -> usize {
        self.0.len()
    }

    /// Returns the ids of the clusters, in list order.
    pub(crate) fn ids(&self) -> impl Iterator<Item = ClusterId> + use<> {
        (0..self.0.len()).map(ClusterId)
    }

    /// Iterates over the clusters with their ids, in list order.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (ClusterId, &ClusterState)> {
        ClusterId::numbered(&self.0)
    }

    pub(crate) fn iter_mut(&mut self) -> impl Iterator<Item = (ClusterId, &mut ClusterState)> {
        ClusterId::numbered(&mut self.0)
    }

    /// Gives all entries of one swarm its strictest protection: a swarm can be reached by several addresses.
    /// The configuration can name the swarm of a cluster that does not answer. If that id is outdated, the cluster is refused,
    /// and its guard holds for the swarm that its address leads to.
    pub(crate) fn share_guards(&mut self, id: ClusterId, settings: &Settings) {
        let world = &self[id].world;
        let swarms: Vec<String> = world.refused_swarms.iter().chain([&world.engine.swarm]).cloned().collect();
        for swarm in swarms.into_iter().filter(|swarm| !swarm.is_empty()) {
            let configured = settings.protection_of_swarm(&swarm);
            let guard_for = |cluster: &ClusterState| match &cluster.world {
                world if world.engine.swarm == swarm => Some(cluster.guard),
                // What it shares with the entries of its own swarm says nothing about another one.
                world => world.refused_swarms.contains(&swarm).then_some(cluster.own_guard.unwrap_or(cluster.guard)),
            };
            let guard = self.0.iter().filter_map(guard_for).fold(configured, Ord::max);
            for one in self.0.iter_mut().filter(|cluster| cluster.world.engine.swarm == swarm) {
                one.own_guard.get_or_insert(one.guard);
                one.guard = guard;
            }
        }
    }

    /// Returns the id of the cluster at this position of the list.
    pub(crate) fn at(&self, place: usize) -> Option<ClusterId> {
        (place < self.0.len()).then_some(ClusterId(place))
    }

    /// Returns the position of a cluster in the list; for an unknown id, the last position.
    pub(crate) fn place(&self, id: ClusterId) -> usize {
        id.0.min(self.0.len() - 1)
    }
}

impl Index<ClusterId> for Clusters {
    type Output = ClusterState;

    fn index(&self, id: ClusterId) -> &ClusterState {
        &self.0[self.place(id)]
    }
}

impl IndexMut<ClusterId> for Clusters {
    fn index_mut(&mut self, id: ClusterId) -> &mut ClusterState {
        let place = self.place(id);
        &mut self.0[place]
    }
}

/// A Docker endpoint and the swarm behind it.
#[derive(Clone, Debug)]
pub struct ClusterState {
    /// The configured name, or the address if it has none.
    pub name: String,
    /// The address, for display.
    pub endpoint: String,
    /// The swarm as last observed.
    pub world: World,
    /// The facts about images, as learned from this cluster.
    pub facts: Facts,
    /// The protection against changes.
    pub guard: WriteProtection,
    /// The protection before that of other entries of its swarm was added; `None` until then.
    pub own_guard: Option<WriteProtection>,
    /// True if the changes are journaled on this machine, and not in the swarm.
    pub has_local_journal: bool,
    /// The `sudo` with which the console was started.
    pub sudo: Option<String>,
    /// The changes that this console carries out or carried out, newest last.
    pub local_changes: Vec<LocalChange>,
    /// The logs that were read of tasks that failed in changes.
    pub failed_logs: FailedTaskLogs,
    /// The services that run with problems.
    pub ailing: std::collections::BTreeSet<pinnace_core::swarm::id::ServiceId>,
    /// The services whose tasks run, and whose logs were not read.
    pub unchecked: std::collections::BTreeSet<ServiceId>,
    /// The causes that the rows show.
    pub causes: std::sync::Arc<pinnace_core::world::Causes>,
    /// What is recorded of the cluster, and whether its registries answer.
    pub recorder: Recorder,
    /// True once the operator opened the cluster from the list of all clusters.
    pub is_wanted: bool,
    /// By their ids, the services that do not run the image of their pin, with the image that it demands. The footer needs it for
    /// each frame, so it is worked out with the rows of the cluster.
    pub drifted: BTreeMap<ServiceId, String>,
    /// The services that have again what was rolled back.
    pub returned: ReturnedServices,
    pub widest: WidestTexts,
}

impl ClusterState {
    /// Returns the display name: the configured one, or the engine's host name if only an address was given.
    pub fn title(&self) -> &str {
        let host = &self.world.engine.host;
        if self.name.contains("://") && !host.is_empty() { host } else { &self.name }
    }

    /// Returns the names by which a filter can name the cluster.
    pub(crate) fn names(&self) -> [&str; 2] {
        [self.title(), &self.name]
    }

    /// Adds a change that this console begins, and removes the ended changes of its group. The updates of a refresh are shown
    /// together, so they stay.
    pub(crate) fn begin(&mut self, mut change: LocalChange) {
        if change.stage == ChangeStage::Claiming {
            let troubled = self.world.services.keys().filter(|id| self.world.state(id).is_trouble());
            change.troubled_before = Some(troubled.cloned().collect());
            change.failures = Failures::of(&self.world, &self.facts, &change.plan);
        }
        let stays = |known: &LocalChange| known.is_at_work() || (known.plan.refresh && change.plan.refresh);
        self.local_changes.retain(|known| stays(known) || known.plan.group != change.plan.group);
        self.local_changes.push(change);
    }

    /// Makes a cluster without observations.
    pub fn new(name: &str, endpoint: &str) -> Self {
        Self {
            name: name.to_owned(),
            endpoint: endpoint.to_owned(),
            world: World::default(),
            facts: Facts::default(),
            guard: WriteProtection::None,
            own_guard: None,
            has_local_journal: false,
            sudo: None,
            local_changes: Vec::new(),
            failed_logs: FailedTaskLogs::default(),
            ailing: std::collections::BTreeSet::new(),
            unchecked: std::collections::BTreeSet::new(),
            widest: WidestTexts::default(),
            causes: std::sync::Arc::default(),
            recorder: Recorder::default(),
            is_wanted: false,
            drifted: BTreeMap::new(),
            returned: ReturnedServices::default(),
        }
    }

    /// Counts the services that need attention: those in trouble, and those that have again what was rolled back.
    pub(crate) fn needing_attention(&self) -> usize {
        self.world.troubled() + self.returned.ids().filter(|id| !self.world.state(id).is_trouble()).count()
    }

    /// Marks the cluster as not connected: it is listed, and connects when the operator opens it.
    #[must_use]
    pub fn closed(mut self) -> Self {
        self.world.link = ConnectionState::Closed;
        self
    }

    /// Drops the tag lists and tag digests that are old or failed to load, so that the screen being opened reads them again.
    pub(crate) fn renew_old_tags(&mut self, is_wanted: impl Fn(&FactQuery) -> bool, now: Time) {
        self.facts.renew_tags_from_before(now.before(OLD_TAGS), is_wanted);
    }

    fn at_work_in(&self, group: &GroupKey) -> Option<&LocalChange> {
        self.local_changes.iter().rfind(|local| local.plan.group == *group && local.is_at_work())
    }

    /// Returns the plan of a group's open change, if that is known.
    pub(crate) fn open_plan(&self, group: &GroupKey) -> Option<&Plan> {
        let in_journal = || Some(&self.world.history(group).unfinished()?.record.as_ref()?.plan);
        self.at_work_in(group).map(|local| &*local.plan).or_else(in_journal)
    }

    /// Returns the newest change of this console with this id.
    pub(crate) fn local_change(&mut self, id: &ChangeKey) -> Option<&mut LocalChange> {
        self.local_changes.iter_mut().rev().find(|local| local.is(id))
    }
}

/// The age from which a list of tags is loaded again when it is opened.
const OLD_TAGS: Duration = Duration::from_secs(15);

/// Drops the facts about an image if they may be out of date.
pub(crate) fn forget_image(one: &mut ClusterState, image: &str, now: Time) {
    if is_old(&one.facts, image, now) {
        one.facts.forget(image);
    }
}

/// Returns whether the facts about an image may be out of date: after a minute for a tag, which may move; after five
/// seconds for a failed look-up, which may succeed the next time. A known digest never ages.
fn is_old(facts: &Facts, image: &str, now: Time) -> bool {
    match facts.image(image) {
        Fact::Known { at, .. } => digest_of(image).is_none() && now.since(*at).as_secs() >= 60,
        Fact::Failed { at, .. } => now.since(*at).as_secs() >= 5,
        Fact::Unknown | Fact::Pending => false,
    }
}

/// Returns the open change of a group: the one that this console runs, else an unfinished one in the journal.
pub(crate) fn open_in(cluster: &ClusterState, group: &GroupKey) -> Option<ChangeKey> {
    if let Some(local) = cluster.at_work_in(group) {
        let id = local.change().map(|change| ChangeKey::Change(change.to_owned()));
        return Some(id.unwrap_or_else(|| ChangeKey::Plan(local.plan.id.clone())));
    }
    let entry = cluster.world.history(group).unfinished()?;
    Some(ChangeKey::Change(entry.ticket.change.clone()))
}

/// Returns the changes that this console is starting or running, each with its cluster.
pub fn at_work(model: &Model) -> impl Iterator<Item = (ClusterId, &LocalChange)> {
    let all = model.clusters.iter().flat_map(|(id, one)| one.local_changes.iter().map(move |change| (id, change)));
    all.filter(|(_, change)| change.is_at_work())
}

/// Returns the number of services in the cluster about whose images no registry has answered yet.
pub(crate) fn unchecked(model: &Model) -> usize {
    let one = model.cluster();
    let is_open = |service: &&Service| {
        let tag = service.image().split('@').next().unwrap_or_default();
        !one.facts.image(tag).answered()
    };
    one.world.services.values().filter(is_open).count()
}

#[cfg(test)]
mod tests {
    use pinnace_core::settings::{ClusterSettings, EndpointSetting, WriteProtection};
    use pinnace_core::world::Observation;

    use super::*;

    #[test]
    fn the_guard_of_a_cluster_that_does_not_answer_holds_for_its_swarm() {
        let answering = |swarm: &str| {
            let mut one = ClusterState::new(swarm, "");
            one.world.engine.swarm = swarm.to_owned();
            one
        };
        let reach = EndpointSetting::Context("gone".to_owned());
        let swarm = Some("a".to_owned());
        let silent = ClusterSettings { name: "prod".to_owned(), reach, swarm, read_only: true, protected: false };
        let settings = Settings { clusters: vec![silent], ..Settings::default() };
        let mut all = Clusters(vec![answering("a"), answering("b")]);
        all.share_guards(ClusterId(0), &settings);
        all.share_guards(ClusterId(1), &settings);
        assert_eq!([all.0[0].guard, all.0[1].guard], [WriteProtection::ReadOnly, WriteProtection::None]);
    }

    #[test]
    fn only_its_own_guard_holds_for_the_swarms_that_a_cluster_was_refused_in() {
        let cluster = |swarm: &str, refused: &[&str], guard| {
            let mut one = ClusterState { guard, ..ClusterState::new(swarm, "") };
            one.world.engine.swarm = swarm.to_owned();
            for id in refused {
                one.world.apply(Observation::RefusedSwarm((*id).to_owned()), Time(0));
            }
            one
        };
        let (open, closed) = (WriteProtection::None, WriteProtection::ReadOnly);
        let mut all = Clusters(vec![
            cluster("a", &["b", "c"], closed),
            cluster("a", &["d"], open),
            cluster("b", &[], open),
            cluster("c", &[], open),
            cluster("d", &[], open),
        ]);
        all.ids().for_each(|id| all.share_guards(id, &Settings::default()));
        assert_eq!(all.0.iter().map(|one| one.guard).collect::<Vec<_>>(), [closed, closed, closed, closed, open]);
    }
}
