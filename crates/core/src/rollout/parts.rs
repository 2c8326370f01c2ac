//! How far the other parts of a deploy had come when a task was made that then crashed.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::change::Progress;
use crate::plan::{ObjectStep, Plan, Step, StepState};
use crate::reference::ImageRef;
use crate::time::Time;
use crate::timeline::Workload;

/// The steps whose crashes were excused, each with the step that it waits for, if any.
pub type CrashedSteps = BTreeMap<usize, Option<usize>>;

/// The most certain comes last.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Readiness {
    /// Nothing more is to be expected of it.
    Ready,
    /// It has the same program and has not begun, so its start may bring a migration.
    MayMigrate,
    /// Nothing shows when it is ready.
    MayBeStarting,
    /// Its health check or its job is not done.
    Starting,
}

/// A running deploy.
#[derive(Clone, Copy)]
pub struct Parts<'a> {
    pub plan: &'a Plan,
    pub progress: &'a Progress,
    pub crashed: &'a CrashedSteps,
    pub stuck: Duration,
}

impl Parts<'_> {
    /// Returns what the step with this index was, to a task of `own` that was `created` then.
    pub(super) fn readiness(&self, at: usize, own: &Step, created: Time) -> Readiness {
        let other = &self.plan.steps[at];
        if other.name == own.name || !other.disturbs() || other.removes_service() {
            return Readiness::Ready;
        }
        // One that only crashed for want of a part which is ready by now has started anew.
        let is_waiting =
            |awaited: &Option<usize>| awaited.is_none_or(|part| self.of_begun(part, created) != Readiness::Ready);
        match self.progress.state(at) {
            StepState::Untouched => self.of_later(other, own),
            // Docker's retries of a job have a limit of their own.
            _ if !other.is_job() && self.crashed.get(&at).is_some_and(is_waiting) => Readiness::Ready,
            _ if other.watches_client() => self.of_later(other, own),
            StepState::Updating | StepState::Done => self.of_begun(at, created),
            _ => Readiness::Ready,
        }
    }

    fn of_begun(&self, at: usize, created: Time) -> Readiness {
        let (step, progress) = (&self.plan.steps[at], &self.progress.steps[at]);
        let since = if step.is_job() { progress.ended } else { progress.up_since.or(progress.ended) };
        let was_up = since.map_or(progress.state == StepState::Done, |since| since <= created);
        match step.expects.workload {
            Workload::Periodic => Readiness::Ready,
            Workload::Server if !step.expects.is_checked => {
                let has_had_time = since.is_some_and(|since| created.since(since) >= self.stuck);
                if has_had_time { Readiness::Ready } else { Readiness::MayBeStarting }
            }
            _ if was_up => Readiness::Ready,
            _ => Readiness::Starting,
        }
    }

    /// A service lets a later step begin if it may need that. Only a new one does so for a job, which may test the others.
    fn of_later(&self, other: &Step, own: &Step) -> Readiness {
        let is_job_left =
            self.plan.active().any(|(at, step)| step.is_job() && self.progress.state(at) == StepState::Untouched);
        let lets_all_begin = own.creates_service() && !own.expects.precedes_job;
        if other.watches_client() {
            // It is unchanged, and restarts with what it uses.
            if own.needs(other) { Readiness::MayBeStarting } else { Readiness::Ready }
        } else if lets_all_begin && other.provides() {
            if other.is_job() { Readiness::Starting } else { Readiness::MayBeStarting }
        } else if other.settles() && !is_job_left && own.goes_together() && is_same_program(own, other) {
            Readiness::MayMigrate
        } else {
            Readiness::Ready
        }
    }
}

fn is_same_program(own: &Step, other: &Step) -> bool {
    let image = |step: &Step| match step.object() {
        Some(ObjectStep::CreateService { image, .. }) => ImageRef::parse(image).ok(),
        _ => ImageRef::parse(&step.image()?.to.image).ok(),
    };
    image(own).zip(image(other)).is_some_and(|(own, other)| own.same_repository(&other))
}
