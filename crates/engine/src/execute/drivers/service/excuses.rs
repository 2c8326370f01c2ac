//! Sets aside the crashes that a deploy tolerates, for example while a dependency is still starting. This runs before
//! each reading is judged, and [`Crash::excuse`] in `pinnace_core::rollout` (`excuse.rs`) decides which crashes are
//! excused.

use std::time::Duration;

use pinnace_core::plan::{Step, StepState};
use pinnace_core::rollout::{Crash, DeployState, Excuse};
use pinnace_core::text::problem::Problem;
use pinnace_core::timeline::limits::{SETTLED, SLACK};

use super::{Aim, ServiceMemory, ServiceReading};
use crate::execute::run::ChangeRun;
use crate::execute::watch::Watch;

#[derive(Default)]
pub(crate) struct Excused {
    /// The most recent crash that the deploy tolerated.
    pub crash: Option<Problem>,
    /// The index of the step whose service the crashed task may have been waiting for, as of the last tolerated crash.
    pub awaited: Option<usize>,
    /// When the time limit for tolerating crashes started, as time since boot. `None` means that it started when
    /// pinnace began to watch the step.
    since: Option<Duration>,
    /// True once the deploy has met a crash that it cannot tolerate. No later crash is tolerated either.
    is_over: bool,
}

impl ServiceMemory {
    pub(crate) async fn excuse_crashes(
        &mut self,
        run: &mut ChangeRun,
        watch: &mut Watch<'_>,
        seen: &ServiceReading,
        aim: Aim<'_>,
    ) {
        let record = run.record.clone();
        let (at, step) = (watch.turn.at, watch.turn.step);
        let has_running_job =
            record.plan.active().any(|(at, step)| step.is_job() && run.state_of(at) == StepState::Updating);
        // For a job, the time counts from its first failure. For a long-running service, it counts from the end of any
        // concurrent job.
        let is_before_its_time = if step.is_job() { self.excused.crash.is_none() } else { has_running_job };
        if is_before_its_time {
            self.excused.since = Some(seen.now);
        }
        let waited = seen.now.saturating_sub(self.excused.since.unwrap_or(watch.began));
        let stuck = run.options.stuck;
        while record.plan.deploy.is_some() && !self.excused.is_over {
            let look = seen.observation(watch, aim, &self.known);
            let Some(task) = look.failure() else { break };
            let is_part = |other: &Step| other.rolls_out() || (other.only_watches() && !other.watches_client());
            let may_be_dependent =
                !step.is_job() && record.plan.active().any(|(nth, other)| nth != at && is_part(other));
            let output = if may_be_dependent { run.read_output(&task.id).await } else { None };
            let last_words = output.as_ref().and_then(|output| output.last_words.as_ref().ok()?.as_ref());
            let parts = DeployState { plan: &record.plan, progress: &run.progress, crashed: &run.crashed, stuck };
            let crash = Crash { parts, step, look: &look, task, last_words, waited };
            let Some(excuse) = crash.excuse() else {
                self.excused.is_over = true;
                break;
            };
            if excuse == Excuse::Restart && !start_again(run, seen).await {
                break;
            }
            let problem = look.describe(task);
            let note = format!("a task has failed; {}", excuse.describe(&record.plan, stuck));
            if run.progress.steps[at].notes.iter().all(|known| **known != note) {
                run.note(at, note);
            }
            match excuse {
                Excuse::Part { at: part, .. } => self.excused.awaited = Some(part),
                Excuse::FirstTries => self.excused.awaited = None,
                Excuse::Retry | Excuse::Node | Excuse::Restart => {}
            }
            if excuse != Excuse::Node {
                run.crashed.insert(at, self.excused.awaited);
            }
            self.excused.crash = Some(problem);
            self.known.insert(task.id.clone());
        }
        if self.excused.crash.is_some() && step.settles() {
            // Whatever the settle time, the next task must outlive the crashed ones.
            let repair = seen.observation(watch, aim, &self.known).timeline().repair_watch();
            watch.settle = watch.settle.max(repair.length(SETTLED));
        }
    }
}

/// Reruns a job by posting its unchanged spec, and returns true if Docker accepted the write. The version index ensures
/// at most one run, however late the write arrives.
async fn start_again(run: &ChangeRun, seen: &ServiceReading) -> bool {
    tokio::time::sleep(SLACK).await;
    run.keeper.fresh().await.is_ok() && run.cluster.docker.post_as_read(&seen.revision).await.is_ok()
}
