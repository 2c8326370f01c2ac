//! The rollback that `R` offers when the selected service fails because of another service.

use pinnace_core::diagnosis::cause::{causes, console_rollback_target, root_cause};
use pinnace_core::history::TargetSearch;
use pinnace_core::plan::{Goal, ReplicaTarget, Scope};
use pinnace_core::swarm::{GroupKey, Service, member_of};
use pinnace_core::text::sanitize::clean;
use pinnace_core::world::{Undo, World};

use crate::model::Model;
use crate::model::selection::Selection;

pub(crate) struct RootOffer {
    pub goal: Goal,
    /// A label for what the rollback undoes. This is the name of the service to blame, or a text such as `redis's stop`
    /// if that service was stopped.
    pub name: String,
}

/// Returns the goal that undoes the root cause of the selected service's failure. For a selected group, all failing
/// services must share the same root cause.
pub(crate) fn offer(model: &Model, selection: &Selection<'_>) -> Option<RootOffer> {
    let cluster_state = model.clusters.get(selection.cluster)?;
    let world = &cluster_state.world;
    let (root, undo) = shared_root(world, selection)?;
    let (group, scope) = selection.planned().ok()?;
    let its_group = GroupKey::of(root);
    let name = clean(&if its_group == group { member_of(root) } else { root.name.clone() });
    if let Undo::Stop(count) = undo {
        let replicas = [(root.name.clone(), ReplicaTarget::Count(count))].into();
        return Some(RootOffer { goal: Goal::Scale { group: its_group, replicas }, name: format!("{name}'s stop") });
    }
    if !matches!(
        console_rollback_target(world, &cluster_state.facts, root),
        TargetSearch::Found(_) | TargetSearch::Needs(_)
    ) {
        return None;
    }
    let scope =
        if its_group == group && scope == Scope::Group { scope } else { Scope::Services([root.name.clone()].into()) };
    Some(RootOffer { goal: Goal::Back { group: its_group, scope, to: None }, name })
}

fn shared_root<'a>(world: &'a World, selection: &Selection<'_>) -> Option<(&'a Service, Undo)> {
    let roots = &causes(world).roots;
    if roots.is_empty() {
        return None;
    }
    let (group, scope) = selection.planned().ok()?;
    let is_failing = |service: &Service| world.state(&service.id).is_trouble() && !roots.contains_key(&service.id);
    let is_selected = |service: &Service| selection.service_id().is_ok_and(|id| *id == service.id);
    let members = world.member_ids(&group).iter().filter_map(|id| world.services.get(id));
    let mut victims = members.filter(|service| scope.holds(service) && (is_failing(service) || is_selected(service)));
    let (root, undo) = root_cause(world, victims.next()?)?;
    let is_shared = victims.all(|other| roots.get(&root.id).is_some_and(|root| root.victims.contains(&other.id)));
    is_shared.then_some((root, undo?))
}
