//! The clusters of a console, and the id by which all other code refers to one of them.

use std::ops::{Index, IndexMut};

use crate::state::{ClusterState, State};
use pinnace_core::admission::Guard;
use pinnace_core::sanitize::clean;
use pinnace_core::settings::Settings;
use pinnace_core::swarm::GroupKey;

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

    /// Counts the clusters.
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
            let guard_for = |one: &ClusterState| match &one.world {
                world if world.engine.swarm == swarm => Some(one.guard),
                // What it shares with the entries of its own swarm says nothing about another one.
                world => world.refused_swarms.contains(&swarm).then_some(one.own_guard.unwrap_or(one.guard)),
            };
            let guard = self.0.iter().filter_map(guard_for).fold(configured, Ord::max);
            for one in self.0.iter_mut().filter(|one| one.world.engine.swarm == swarm) {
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

impl State {
    /// Returns what the configuration says about writes to a cluster.
    pub(crate) fn guard(&self, cluster: ClusterId) -> Guard<'_> {
        let cluster = &self.clusters[cluster];
        Guard { settings: &self.config.settings, cluster: &cluster.name, protection: cluster.guard }
    }

    /// Returns the name of a group for a message; with its cluster if another one could be meant.
    pub(crate) fn name_of(&self, cluster: ClusterId, group: &GroupKey) -> String {
        let name = clean(&group.name);
        let is_clear = cluster == self.active && !self.fleet.all_clusters;
        if is_clear { name } else { format!("{name} in {}", clean(self.clusters[cluster].title())) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use pinnace_core::settings::{ClusterSettings, EndpointSetting, WriteProtection};
    use pinnace_core::time::Time;
    use pinnace_core::world::Observation;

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
