//! The tasks that a plan stops or starts, whatever its verb. Stakes and the gates of clusters are all found from this one list.

use crate::plan::{Replicas, Rewrite, Step, TaskFate};
use crate::planner::{Draft, Inputs};
use crate::swarm::Service;

/// What a step does to the tasks of one service.
#[derive(Clone, Copy)]
pub(super) struct Interruption<'a> {
    /// The step's index in the plan.
    pub at: usize,
    pub service: &'a Service,
    pub how: How,
    /// The most tasks that it takes away at one time.
    pub at_once: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum How {
    /// They are replaced.
    Restart,
    /// Their node is drained, or no longer fits them; `moves` is set if one may start on another node.
    Drain { moves: bool },
    /// Some of them end.
    Shrink,
    /// All of them end.
    Stop,
    /// The service had no replicas.
    Start,
}

impl Interruption<'_> {
    /// Returns whether it takes the service's only task away, if it has only one.
    pub(super) fn stops_member(&self) -> bool {
        !matches!(self.how, How::Start | How::Shrink)
    }
}

pub(crate) fn interruptions<'a>(input: &Inputs<'a>, draft: &Draft<'_>) -> Vec<Interruption<'a>> {
    let active = draft.steps.iter().enumerate().filter(|(_, step)| step.action.is_active());
    active.flat_map(|(at, step)| interrupted_by(input, draft, at, step)).collect()
}

fn interrupted_by<'a>(input: &Inputs<'a>, draft: &Draft<'_>, at: usize, step: &Step) -> Vec<Interruption<'a>> {
    let mut ids = step.touched();
    ids.sort();
    ids.dedup();
    let one = |service: &'a Service| {
        // Of a service that also gets a new spec, the restart weighs more than another number.
        let resized = step.rewrite().and_then(Rewrite::replicas).filter(|_| step.effect.restarts == 0);
        let (how, at_once) = match step.replicas().or(resized) {
            _ if step.removes_service() => (How::Stop, step.effect.ends),
            Some(Replicas { from: 0, .. }) => (How::Start, 0),
            Some(Replicas { from, to }) if to < from => {
                (if to == 0 { How::Stop } else { How::Shrink }, step.effect.ends)
            }
            None if step.node().is_some() => {
                let tasks = || step.forecast().iter().filter(|task| task.service_id == service.id && task.fate.stops());
                tasks().next()?;
                let moves = tasks().any(|task| matches!(task.fate, TaskFate::Moves | TaskFate::MayStrand));
                (How::Drain { moves }, tasks().count() as u64)
            }
            None if step.effect.restarts > 0 => {
                let batch =
                    step.image()?.pace.map_or(draft.subject(service).policy.parallelism, |pace| pace.parallelism);
                (How::Restart, if batch == 0 { step.effect.restarts } else { batch.min(step.effect.restarts) })
            }
            _ => return None,
        };
        Some(Interruption { at, service, how, at_once })
    };
    ids.into_iter().filter_map(|id| one(input.world.services.get(id)?)).collect()
}
