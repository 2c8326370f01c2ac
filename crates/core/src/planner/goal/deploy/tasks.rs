//! Predicts how many tasks a new spec restarts, starts and ends.

use std::collections::BTreeSet;

use crate::plan::{Replaced, TaskImpact};
use crate::planner::Inputs;
use crate::planner::goal::image::effect;
use crate::swarm::{Service, ServiceMode, TaskState, admits, candidates};

/// Returns the ids of the nodes on which a global service should run a task.
fn hosts_of_global<'a>(input: &Inputs<'a>, service: &Service) -> BTreeSet<&'a str> {
    let nodes = candidates(service, input.world.nodes.values()).into_iter();
    nodes
        .filter(|node| node.takes_tasks() && admits(&service.editable_fields, node))
        .map(|node| node.id.as_str())
        .collect()
}

pub(crate) fn wanted_tasks(input: &Inputs<'_>, service: &Service) -> u64 {
    match service.mode {
        ServiceMode::Replicated(count) | ServiceMode::ReplicatedJob(count) => count,
        _ => hosts_of_global(input, service).len() as u64,
    }
}

pub(crate) fn effect_of(input: &Inputs<'_>, service: &Service, after: &Service, replaces: Replaced) -> TaskImpact {
    let (from, to) = (wanted_tasks(input, service), wanted_tasks(input, after));
    // Any update runs a job again.
    if after.mode.is_job() {
        return TaskImpact { starts: to, ..TaskImpact::default() };
    }
    let is_global = after.mode == ServiceMode::Global;
    let kept = if is_global {
        (&hosts_of_global(input, service) & &hosts_of_global(input, after)).len() as u64
    } else {
        from.min(to)
    };
    let tasks = input.world.tasks(&service.id);
    let is_rolling = service.update.as_ref().is_some_and(|update| update.state.is_in_progress())
        || (service.is_rollout_paused() && !input.world.timeline(service).is_paused_by_its_end());
    let restarts = match replaces {
        Replaced::ForPorts => kept,
        Replaced::ForTemplate => kept.saturating_sub(effect(after, &after.editable_fields, tasks).stays),
        // Any update resumes an unfinished rollout.
        _ if is_rolling => kept.saturating_sub(effect(service, &service.editable_fields, tasks).stays),
        Replaced::Misplaced if !is_global => {
            let nodes = candidates(after, input.world.nodes.values());
            let wanted = tasks.iter().filter(|task| task.desired <= TaskState::Running);
            kept.min(wanted.filter(|task| nodes.iter().all(|node| task.node.as_ref() != Some(&node.id))).count() as u64)
        }
        Replaced::Misplaced | Replaced::None => 0,
    };
    TaskImpact { restarts, stays: kept - restarts, starts: to - kept, ends: from - kept, may_keep: false }
}
