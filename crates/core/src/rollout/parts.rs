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

/// The steps whose crashes are tolerated for now, because their tasks may only lack a dependency. Maps each step's
/// index to the index of the step that it waits for, if any.
pub type CrashedSteps = BTreeMap<usize, Option<usize>>;

/// How ready a possible dependency, the service of another step, was when a crashed task was created. The variants are
/// ordered by how likely it is that the task crashed only because it started too early.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Readiness {
    /// The other service cannot explain the crash: it was ready, or waiting for it would not help.
    Ready,
    /// The other service uses the same image repository and has not been updated yet. It may run a migration that the
    /// task needs when it starts.
    MayMigrate,
    /// The other service may have been starting, and has no health check that shows when it is ready.
    MayBeStarting,
    /// The other service had not passed its health check, or is a job that had not completed.
    Starting,
}

/// The state of a running deploy, used to determine whether a crashed task's dependencies were ready.
#[derive(Clone, Copy)]
pub struct DeployState<'a> {
    pub plan: &'a Plan,
    pub progress: &'a Progress,
    pub crashed: &'a CrashedSteps,
    pub stuck: Duration,
}

impl DeployState<'_> {
    /// Returns how ready the service of the step at index `at` was when a task of the step `own` was created, at the
    /// time `created`.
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
    /// A result other than `Ready` means that `own` may depend on `other`, which is then allowed to begin early. A job
    /// may begin early only if `own` creates a new service, because the job may be a test of the other services.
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
