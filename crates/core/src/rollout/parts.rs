//! Determines how ready the other steps of a deploy were when a task was created that later crashed.
//!
//! `excuse.rs` uses the answer to decide whether the task may only have been waiting for a dependency.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::change::Progress;
use crate::plan::{ObjectStep, Plan, Step, StepState};
use crate::reference::ImageRef;
use crate::time::Time;
use crate::timeline::Workload;

/// Maps the index of each step whose crashes are being waited out to the index of the step that it is waiting for, if
/// any.
pub type CrashedSteps = BTreeMap<usize, Option<usize>>;

/// How ready another step's service was when a task was created. The later the variant, the more certain it is that the
/// task had to wait.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Readiness {
    /// The other service was ready, or waiting for it would not help.
    Ready,
    /// The other service uses the same image repository and its step has not begun, so its start may still run a
    /// migration.
    MayMigrate,
    /// The other service may have been starting, and has no health check that shows when it is ready.
    MayBeStarting,
    /// The other service had not passed its health check, or is a job that had not completed.
    Starting,
}

/// The state of a running deploy, from which the readiness of each step is determined.
#[derive(Clone, Copy)]
pub struct DeployState<'a> {
    pub plan: &'a Plan,
    pub progress: &'a Progress,
    pub crashed: &'a CrashedSteps,
    pub stuck: Duration,
}

impl DeployState<'_> {
    /// Returns how ready the step at `at` was at the time `created`, from the viewpoint of a task of the step `own`.
    pub(super) fn readiness(&self, at: usize, own: &Step, created: Time) -> Readiness {
        let other = &self.plan.steps[at];
        if other.name == own.name || !other.disturbs() || other.removes_service() {
            return Readiness::Ready;
        }
        // A service that crashed only for lack of a dependency counts as starting again once that dependency is ready.
        let is_waiting =
            |awaited: &Option<usize>| awaited.is_none_or(|part| self.of_begun(part, created) != Readiness::Ready);
        match self.progress.state(at) {
            StepState::Untouched => self.of_later(other, own),
            // Docker's retries of a job have their own limit.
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

    /// Returns the readiness of the step `other`, which comes after `own` in the plan.
    ///
    /// If the service of `own` may depend on a later step, the later step is allowed to begin early. A job may begin
    /// early only for a new service, because the job may test the other services.
    fn of_later(&self, other: &Step, own: &Step) -> Readiness {
        let is_job_left =
            self.plan.active().any(|(at, step)| step.is_job() && self.progress.state(at) == StepState::Untouched);
        let lets_all_begin = own.creates_service() && !own.expects.precedes_job;
        if other.watches_client() {
            // The client is unchanged, but restarts when its own dependencies do.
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
