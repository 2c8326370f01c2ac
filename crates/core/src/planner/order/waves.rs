//! Which services are updated together. One that uses another waits for it, so that the other's restart is not taken for its failure.

use std::collections::BTreeSet;

use crate::plan::{Stage, Step, StepAction};
use crate::planner::Planner;
use crate::swarm::{Database, Service};
use crate::world::exposure::Voters;

impl Planner<'_> {
    /// Sorts the steps into waves. Those that go alone keep their order.
    pub(crate) fn form_waves(&mut self) {
        if !self.is_parallel || !self.options.order.is_empty() || self.steps.iter().any(|step| step.via().is_some()) {
            return;
        }
        let services: Vec<Option<&Service>> = self.steps.iter().map(|step| self.result_of(step)).collect();
        let alone: Vec<bool> = self
            .steps
            .iter()
            .zip(&services)
            .map(|(step, service)| service.is_some_and(|one| self.goes_alone(step, one)))
            .collect();
        let follows = |at: usize, other: usize| {
            let Some((client, used)) = services[at].zip(services[other]) else { return false };
            let effect = self.steps[other].effect;
            let is_interrupted = effect.restarts > 0 || (effect.starts > 0 && effect.stays == 0);
            // New services may need each other in ways that no spec shows.
            (self.steps[at].creates_service() && self.steps[other].creates_service())
                || (alone[at] && alone[other])
                || self.takes_port(&self.steps[at], &self.steps[other])
                || (is_interrupted && used.names.aliases.iter().any(|name| client.names.hosts.contains(name)))
        };
        let all = 0..self.steps.len();
        let depths = depths(
            &all.clone().map(|at| all.clone().filter(|other| follows(at, *other)).collect()).collect::<Vec<_>>(),
        );
        // Within a circle too, a port is given up before it is taken.
        let takers: Vec<bool> =
            self.steps.iter().map(|step| self.steps.iter().any(|other| self.takes_port(step, other))).collect();
        let mut steps: Vec<_> = std::mem::take(&mut self.steps).into_iter().enumerate().collect();
        steps.sort_by_key(|(at, step)| (step.stage(), depths[*at], alone[*at], takers[*at] && !alone[*at]));
        for (at, mut step) in steps {
            step.wave =
                (step.stage() == Stage::Services && step.action.is_active() && !alone[at]).then_some(depths[at] + 1);
            self.steps.push(step);
        }
    }

    /// Returns the service of a step as it is afterwards.
    fn result_of(&self, step: &Step) -> Option<&Service> {
        if step.creates_service() {
            return self
                .proposal?
                .services
                .iter()
                .map(|proposed| &proposed.after)
                .find(|after| after.name == step.name);
        }
        self.subject(step.service().filter(|_| step.action != StepAction::None)?.id)
    }

    fn goes_alone(&self, step: &Step, service: &Service) -> bool {
        let has_peers = Database::of(service).is_some_and(|database| {
            let others = self.world.members(self.group).filter(|other| other.id != service.id);
            others.filter_map(Database::of).any(|other| database.is_peer_of(&other))
        });
        !step.creates_service()
            && (has_peers
                || step.guards(&service.id)
                || Voters::of(self.world, service).is_some()
                || step.image().is_some_and(|image| image.no_way_back.is_some())
                || step.canary().is_some_and(|canary| canary.release_after != Some(0)))
    }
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

#[cfg(test)]
mod tests {
    #[test]
    fn a_circle_goes_together_after_what_it_uses() {
        assert_eq!(super::depths(&[vec![1], vec![2], vec![1, 3], vec![], vec![4]]), [2, 1, 1, 0, 0]);
    }
}
