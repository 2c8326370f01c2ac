//! The state of the service screen.

use std::sync::Arc;

use crate::clusters::ClusterId;
use pinnace_core::placement_diagnosis::PlacementDiagnosis;
use pinnace_core::plan::Scope;
use pinnace_core::swarm::{GroupKey, Task};
use pinnace_core::world::World;

use crate::availability::Unavailable;
use crate::screens::history::state::{HistoryScope, entries};
use crate::screens::service::tasks;
use crate::selection::Selection;
use crate::state::{ClusterState, ListState};

/// A tab of the service screen.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ServiceTab {
    /// The tasks, by slot.
    #[default]
    Tasks,
    /// The labels, constraints and update policy.
    Settings,
    /// The changes that edited the service.
    Changes,
    /// The nodes, with what keeps a task off each.
    Placement,
}

impl ServiceTab {
    /// All tabs in display order.
    pub const ALL: [Self; 4] = [Self::Tasks, Self::Settings, Self::Changes, Self::Placement];

    /// Returns the tab's title in capitals.
    pub fn title(self) -> &'static str {
        match self {
            Self::Tasks => "TASKS",
            Self::Settings => "SETTINGS",
            Self::Changes => "CHANGES",
            Self::Placement => "PLACEMENT",
        }
    }
}

/// The state of the service screen.
#[derive(Clone, Debug)]
pub struct ServiceState {
    pub cluster: ClusterId,
    /// The service's id.
    pub service: String,
    /// The service's name, kept so that it is known after the service is removed.
    pub name: String,
    pub group: GroupKey,
    /// The tab shown.
    pub tab: ServiceTab,
    /// The cursor and the first line shown in the tab.
    pub scroll: ListState,
    /// The places of its tasks in the world's list, in the order of the table; none after news, until they are sorted again.
    pub order: Option<Arc<[usize]>>,
    /// The diagnosis of its placement; none before that tab is shown.
    pub placement: Option<Arc<PlacementDiagnosis>>,
    /// Set once the operator asked for all nodes of the placement.
    pub all_nodes: bool,
}

impl ServiceState {
    /// Makes the screen of a service, which opens on this tab.
    pub(crate) fn new(cluster: ClusterId, service: String, name: String, group: GroupKey, tab: ServiceTab) -> Self {
        let scroll = ListState::default();
        Self { cluster, service, name, group, tab, scroll, order: None, placement: None, all_nodes: false }
    }

    /// Returns the places of the tasks in the world's list, in the order of the table.
    pub(crate) fn task_order(&self, world: &World) -> Arc<[usize]> {
        self.order.clone().unwrap_or_else(|| tasks::order(world, &self.service))
    }

    /// Returns the tasks in the order of the table.
    pub(crate) fn tasks<'a>(&self, world: &'a World) -> impl Iterator<Item = &'a Task> + use<'a> {
        let order = self.task_order(world);
        let tasks = world.tasks(&self.service);
        (0..order.len()).filter_map(move |at| tasks.get(order[at]))
    }

    /// Returns the service, its image, and the task or change under the cursor.
    pub(crate) fn selection(&self, one: Option<&ClusterState>) -> Selection<'static> {
        let world = one.map(|one| &one.world);
        let task = |world: &World| self.tasks(world).nth(self.scroll.at).map(|task| task.id.clone());
        let change = |world: &World| {
            let span = HistoryScope::Service(self.group.clone(), self.name.clone());
            entries(world, &span).get(self.scroll.at).and_then(|entry| Some(entry.change()?.slot.change.clone()))
        };
        Selection {
            task: world.filter(|_| self.tab == ServiceTab::Tasks).and_then(task),
            change: world.filter(|_| self.tab == ServiceTab::Changes).and_then(change),
            ..Selection::new(self.cluster, Unavailable::NotHere)
                .with_group(&self.group)
                .with_scope(Scope::Service(self.name.clone()))
                .with_service(one, &self.service, &self.name)
                .with_image_of(world.and_then(|world| world.services.get(&self.service)))
        }
    }
}
