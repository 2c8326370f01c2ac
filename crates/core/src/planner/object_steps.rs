//! Helpers for building the steps that create, remove or only watch a service.

use crate::plan::{ObjectStep, Step, StepAction, StepKind, TaskImpact, WatchReason};
use crate::swarm::{Service, member_of};
use crate::timeline::Timeline;

/// Creates a step that changes nothing, and only waits until the service works.
pub(crate) fn watch_step(service: &Service, reason: WatchReason) -> Step {
    let watch = ObjectStep::Watch { reason, image: service.image().to_owned(), template: service.template.clone() };
    object_step(service, watch, TaskImpact::default())
}

pub(crate) fn object_step(service: &Service, object: ObjectStep, effect: TaskImpact) -> Step {
    Step {
        member: member_of(service),
        effect,
        ..Step::new(&service.name, StepAction::Update, StepKind::Object(object))
    }
}

/// Counts the running tasks that restart and that stay when Docker resumes an unfinished update.
pub(crate) fn continued_update(timeline: &Timeline<'_>) -> TaskImpact {
    let mut effect = TaskImpact::default();
    for run in timeline.runs.iter().filter(|run| run.is_running()) {
        if run.is_current {
            effect.stays += 1;
        } else {
            effect.restarts += 1;
        }
    }
    effect
}
