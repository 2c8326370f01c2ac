//! The way back that `R` offers where another service is to blame.

use pinnace_core::diagnosis::cause::{causes, root_to_mend, way_back};
use pinnace_core::history::TargetSearch;
use pinnace_core::plan::{Goal, ReplicaTarget, Scope};
use pinnace_core::swarm::{GroupKey, member_of};
use pinnace_core::text::sanitize::clean;
use pinnace_core::world::RootRemedy;

use crate::model::Model;
use crate::model::selection::Selection;

pub(crate) struct RootOffer {
    pub goal: Goal,
    /// The name of the service to blame.
    pub name: String,
}

/// Returns the way back of the root of the selected service, or of all that fails in the selected group.
pub(crate) fn offer(model: &Model, selection: &Selection<'_>) -> Option<RootOffer> {
    let one = model.clusters.get(selection.cluster)?;
    let (world, roots) = (&one.world, &causes(&one.world).roots);
    if roots.is_empty() {
        return None;
    }
    let (group, scope) = selection.planned().ok()?;
    let members = world.members(&group).filter(|service| scope.holds(service));
    let mut victims =
        members.filter(|service| world.state(&service.id).is_trouble() && !roots.contains_key(&service.id));
    let (root, remedy) = root_to_mend(world, victims.next()?)?;
    if !victims.all(|other| roots.get(&root.id).is_some_and(|root| root.victims.contains(&other.id))) {
        return None;
    }
    let its_group = GroupKey::of(root);
    let name = clean(&if its_group == group { member_of(root) } else { root.name.clone() });
    if let RootRemedy::Start(count) = remedy {
        let replicas = [(root.name.clone(), ReplicaTarget::Count(count))].into();
        return Some(RootOffer { goal: Goal::Scale { group: its_group, replicas }, name });
    }
    if !matches!(way_back(world, &one.facts, &its_group, root), TargetSearch::Found(_) | TargetSearch::Needs(_)) {
        return None;
    }
    let scope =
        if its_group == group && scope == Scope::Group { scope } else { Scope::Services([root.name.clone()].into()) };
    Some(RootOffer { goal: Goal::Back { group: its_group, scope, to: None }, name })
}
