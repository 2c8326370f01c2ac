//! The prediction of how many tasks a new spec restarts, starts and ends.

use std::collections::BTreeSet;

use crate::plan::{Replaced, TaskImpact};
use crate::planner::Planner;
use crate::planner::goal::image::effect;
use crate::swarm::{Service, ServiceMode, TaskState, admits, candidates};

impl<'a> Planner<'a> {
    /// Returns the hosts on which a global service has a task.
    fn hosts_of_global(&self, service: &Service) -> BTreeSet<&'a str> {
        let nodes = candidates(service, self.world.nodes.values()).into_iter();
        nodes.filter(|node| node.takes_tasks() && admits(&service.places, node)).map(|node| node.id.as_str()).collect()
    }

    pub(super) fn wanted_tasks(&self, service: &Service) -> u64 {
        match service.mode {
            ServiceMode::Replicated(count) | ServiceMode::ReplicatedJob(count) => count,
            _ => self.hosts_of_global(service).len() as u64,
        }
    }

    pub(super) fn effect_of(&self, service: &Service, after: &Service, replaces: Replaced) -> TaskImpact {
        let (from, to) = (self.wanted_tasks(service), self.wanted_tasks(after));
        // Any update runs a job again.
        if after.mode.is_job() {
            return TaskImpact { starts: to, ..TaskImpact::default() };
        }
        let is_global = after.mode == ServiceMode::Global;
        let kept = if is_global {
            (&self.hosts_of_global(service) & &self.hosts_of_global(after)).len() as u64
        } else {
            from.min(to)
        };
        let tasks = self.world.tasks(&service.id);
        let restarts = match replaces {
            Replaced::ForPorts => kept,
            Replaced::ForTemplate => kept.saturating_sub(effect(after, &after.places, tasks).stays),
            // Any update continues a rollout.
            _ if service.is_rollout_paused() => kept.saturating_sub(effect(service, &service.places, tasks).stays),
            Replaced::Misplaced if !is_global => {
                let nodes = candidates(after, self.world.nodes.values());
                let wanted = tasks.iter().filter(|task| task.desired <= TaskState::Running);
                kept.min(
                    wanted.filter(|task| nodes.iter().all(|node| task.node.as_ref() != Some(&node.id))).count() as u64
                )
            }
            Replaced::Misplaced | Replaced::None => 0,
        };
        TaskImpact { restarts, stays: kept - restarts, starts: to - kept, ends: from - kept, may_keep: false }
    }
}
