//! Lists the tasks that a plan stops or starts, in the same form for every command.
//!
//! The planner derives all warnings about data at risk, and all gates for cluster members, from this one list. What an
//! interruption costs, such as lost data, a majority or a primary, is decided in `world::exposure`.

use crate::finding::Finding;
use crate::plan::{Replicas, Rewrite, Step, TaskFate};
use crate::planner::{Draft, Inputs};
use crate::swarm::Service;
use crate::text::clean;

/// The effect of one step on the tasks of one service.
#[derive(Clone, Copy)]
pub(super) struct Interruption<'a> {
    /// The index of the interrupting step in the plan.
    pub at: usize,
    pub service: &'a Service,
    pub how: How,
    /// The maximum number of tasks that the step stops at the same time.
    pub at_once: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum How {
    /// The service's tasks are replaced.
    Restart,
    /// The tasks' node is drained, or no longer meets their constraints. `moves` is true if a task may start on another
    /// node.
    Drain { moves: bool },
    /// The service is scaled down, but keeps at least one replica.
    Shrink,
    /// The service is removed or scaled to zero.
    Stop,
    /// The service is scaled up from zero replicas.
    Start,
}

impl Interruption<'_> {
    /// Attaches a finding about the interrupted service to the interrupting step, which may be the step of a node.
    pub(super) fn attach(&self, mut finding: Finding, draft: &Draft<'_>) -> Finding {
        let step = &draft.steps[self.at];
        if step.node().is_some() {
            finding.subject = clean(&self.service.name);
        }
        finding.on([step.name.clone()])
    }

    /// True if this kind of interruption takes down a service with a single task, such as a cluster member.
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
    let order_of = |service: &'a Service| {
        // If a step both restarts tasks and changes the replica count, treat it as a restart.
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
    ids.into_iter().filter_map(|id| order_of(input.world.services.get(id)?)).collect()
}
