//! The judgement of a service that a deploy has created.

use std::collections::BTreeSet;

use super::image::assess_image;
use crate::rollout::{ServiceObservation, Verdict};
use crate::swarm::{Task, TaskState, share_slot};

/// Judges the first start of a service. Swarm starts services in no order, so many crash until another one is there. A task may
/// therefore be tried a few times, and as often as it takes while `others_start`.
pub fn assess_start(look: &ServiceObservation<'_>, others_start: bool) -> Verdict {
    let Some(first) = look.failure() else { return assess_image(look) };
    let has_ended = |task: &&Task| task.state.is_over() && !look.has_completed(task);
    for task in look.tasks.iter().filter(has_ended) {
        let slot = || look.tasks.iter().filter(|other| share_slot(look.service, task, other));
        let is_up = slot().any(|other| other.state == TaskState::Running || look.has_completed(other));
        let is_tried_again = slot().any(|other| other.desired <= TaskState::Complete);
        if !is_up && (!is_tried_again || (slot().filter(has_ended).count() >= TRIES && !others_start)) {
            return Verdict::failed(look.describe(first));
        }
    }
    let known: BTreeSet<String> = look.tasks.iter().filter(has_ended).map(|task| task.id.clone()).collect();
    assess_image(&ServiceObservation { known: &known, ..*look })
}

/// How often a task of a new service may fail.
const TRIES: usize = 3;
