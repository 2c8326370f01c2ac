//! Which services are updated together. One that uses another waits for it, so that the other's restart is not taken for its failure.

use std::collections::BTreeSet;

use crate::plan::{Stage, Step, StepAction};
use crate::planner::check::ports::published;
use crate::planner::{Draft, Inputs};
use crate::swarm::{Database, Service};
use crate::world::exposure::{Exposure, Voters};

/// Sorts the steps into waves. Those that go alone keep their order.
pub(crate) fn form_waves(input: &Inputs<'_>, draft: &mut Draft<'_>) {
    let is_parallel = input.options.parallel || input.proposal.is_some() || draft.undoes_deploy;
    if !is_parallel || !input.options.order.is_empty() || draft.is_delegated() {
        return;
    }
    let services: Vec<Option<&Service>> = draft.steps.iter().map(|step| result_of(input, draft, step)).collect();
    let all = 0..draft.steps.len();
    let is_alone = |at: usize| services[at].is_some_and(|service| goes_alone(input, &draft.steps[at], service));
    let alone: Vec<bool> = all.clone().map(is_alone).collect();
    let follows = |at: usize, other: usize| {
        let Some((client, used)) = services[at].zip(services[other]) else { return false };
        let effect = draft.steps[other].effect;
        let is_interrupted = effect.restarts > 0 || (effect.starts > 0 && effect.stays == 0);
        // New services may need each other in ways that no spec shows.
        (draft.steps[at].creates_service() && draft.steps[other].creates_service())
            || (alone[at] && alone[other])
            || takes_port(input, draft, &draft.steps[at], &draft.steps[other])
            || (is_interrupted && used.names.aliases.iter().any(|name| client.names.hosts.contains(name)))
    };
    let depths =
        depths(&all.clone().map(|at| all.clone().filter(|other| follows(at, *other)).collect()).collect::<Vec<_>>());
    // Within a circle too, a port is given up before it is taken.
    let takers: Vec<bool> =
        draft.steps.iter().map(|step| draft.steps.iter().any(|other| takes_port(input, draft, step, other))).collect();
    let mut steps: Vec<_> = std::mem::take(&mut draft.steps).into_iter().enumerate().collect();
    steps.sort_by_key(|(at, step)| (step.stage(), depths[*at], alone[*at], takers[*at] && !alone[*at]));
    for (at, mut step) in steps {
        step.wave =
            (step.stage() == Stage::Services && step.action.is_active() && !alone[at]).then_some(depths[at] + 1);
        draft.steps.push(step);
    }
}

/// Returns the service of a step as it is afterwards.
fn result_of<'s>(input: &Inputs<'s>, draft: &'s Draft<'_>, step: &Step) -> Option<&'s Service> {
    if step.creates_service() {
        let mut results = input.proposal?.services.iter().map(|proposed| &proposed.after);
        return results.find(|after| after.name == step.name);
    }
    Some(draft.subject(input.service(step).filter(|_| step.action != StepAction::None)?))
}

fn goes_alone(input: &Inputs<'_>, step: &Step, service: &Service) -> bool {
    let has_peers = Database::of(service).is_some() && Exposure::of(input.world, service).peers().next().is_some();
    !step.creates_service()
        && (has_peers
            || step.guards(&service.id)
            || Voters::of(input.world, service).is_some()
            || step.image().is_some_and(|image| image.no_way_back.is_some())
            || step.canary().is_some_and(|canary| canary.release_after != Some(0)))
}

/// Returns for each entry the length of the longest chain that it follows. Those that follow each other have the same.
fn depths(follows: &[Vec<usize>]) -> Vec<u32> {
    let mut reached = Vec::new();
    for start in 0..follows.len() {
        let (mut seen, mut open) = (BTreeSet::from([start]), vec![start]);
        while let Some(at) = open.pop() {
            open.extend(follows[at].iter().filter(|next| seen.insert(**next)));
        }
        reached.push(seen);
    }
    let mut order: Vec<usize> = (0..follows.len()).collect();
    order.sort_by_key(|at| reached[*at].len());
    let mut depths = vec![0; follows.len()];
    for at in order {
        let before = reached[at].iter().filter(|other| !reached[**other].contains(&at));
        depths[at] = before.map(|other| depths[*other] + 1).max().unwrap_or(0);
    }
    depths
}

/// Returns whether a step gives its service a port that the service of another one has now.
pub(crate) fn takes_port(input: &Inputs<'_>, draft: &Draft<'_>, step: &Step, other: &Step) -> bool {
    let claimed = draft.claimed_ports.get(&step.name).filter(|claimed| !claimed.is_empty() && step.name != other.name);

    claimed.is_some_and(|claimed| input.service(other).is_some_and(|holder| !published(holder).is_disjoint(claimed)))
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_circle_goes_together_after_what_it_uses() {
        assert_eq!(super::depths(&[vec![1], vec![2], vec![1, 3], vec![], vec![4]]), [2, 1, 1, 0, 0]);
    }
}
