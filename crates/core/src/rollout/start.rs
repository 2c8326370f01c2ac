//! Judges a service that another tool's deploy has just created.

use std::collections::BTreeSet;

use super::image::assess_image;
use crate::rollout::{Convergence, ServiceObservation};
use crate::swarm::{Task, TaskState};
use crate::timeline::RunState;

/// Judges the first start of a service.
///
/// Swarm starts services in no particular order, so many crash until a dependency is up. A task may therefore fail a
/// few times, or any number of times while other services are still starting (`others_start`).
pub(super) fn assess_start(look: &ServiceObservation<'_>, others_start: bool) -> Convergence {
    let Some(first) = look.failure() else { return assess_image(look) };
    let mut known = BTreeSet::new();
    for slot in look.timeline().slots() {
        let failed: Vec<&Task> = slot.iter().filter(|run| run.has_failed()).map(|run| run.task).collect();
        let is_up = slot.iter().any(|run| matches!(run.state, RunState::Running | RunState::Completed));
        let is_tried_again = slot.iter().any(|run| run.task.desired <= TaskState::Complete);
        if !failed.is_empty() && !is_up && (!is_tried_again || (failed.len() >= TRIES && !others_start)) {
            return Convergence::failed(look.describe(first));
        }
        known.extend(failed.iter().map(|task| task.id.clone()));
    }
    assess_image(&ServiceObservation { known: &known, ..*look })
}

/// The number of attempts that a task of a new service gets.
pub(super) const TRIES: usize = 3;
