//! Sorts the members of a database by their role labels, so that the primary is updated last.

use crate::plan::Step;
use crate::planner::{Draft, Inputs};
use crate::swarm::{Database, GroupKind, MemberRole, Service};
use crate::world::exposure::Exposure;

/// Sorts the members of each database by their role label, with the primary last. Then moves the services that the
/// operator listed in `--order` to the front.
pub(crate) fn sort_steps(input: &Inputs<'_>, draft: &mut Draft<'_>) {
    if draft.is_delegated() {
        return;
    }
    if input.group.kind == GroupKind::Database {
        draft.steps.sort_by_cached_key(|step| (step.member.clone(), step.hosts.clone(), step.name.clone()));
    }
    if input.is_refresh {
        // A job that shares its image with long-running services is likely their migration.
        draft.steps.sort_by_key(|step| !step.is_job());
    }
    // Only the members swap positions. All other services keep theirs.
    for places in databases(input, draft, |_| true) {
        let mut members: Vec<Step> = places.iter().map(|at| draft.steps[*at].clone()).collect();
        members.sort_by_key(|step| input.service(step).map_or(MemberRole::Unknown, MemberRole::of));
        places.into_iter().zip(members).for_each(|(at, step)| draft.steps[at] = step);
    }
    let order = &input.options.order;
    if !order.is_empty() {
        draft.steps.sort_by_key(|step| order.iter().position(|id| step.is_on(id)).unwrap_or(order.len()));
    }
}

/// Groups the indexes of the chosen steps by the database that their services belong to. Databases with fewer than two
/// such steps are omitted.
pub(crate) fn databases(input: &Inputs<'_>, draft: &Draft<'_>, is_chosen: impl Fn(&Step) -> bool) -> Vec<Vec<usize>> {
    let mut all: Vec<(Vec<&Service>, Vec<usize>)> = Vec::new();
    for (at, step) in draft.steps.iter().enumerate().filter(|(_, step)| step.image().is_some() && is_chosen(step)) {
        let Some(service) = input.service(step) else { continue };
        if Database::server(service).is_none_or(|database| database.is_sentinel()) {
            continue;
        }
        match all.iter_mut().find(|(peers, _)| peers.iter().any(|peer| peer.id == service.id)) {
            Some((_, places)) => places.push(at),
            None => all.push((Exposure::of(input.world, service).peers().collect(), vec![at])),
        }
    }
    all.into_iter().map(|(_, places)| places).filter(|places| places.len() > 1).collect()
}
