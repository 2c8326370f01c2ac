//! The driver for the step that checks a site given with `--verify`. It only sends HTTP requests, and updates no
//! service.
//!
//! The `sites` module sends the requests, and `pinnace_core::rollout` (`verification.rs`) decides whether the site
//! works.

use async_trait::async_trait;
use pinnace_core::change::{ChangeEventKind, StepPhase, Wait};
use pinnace_core::diagnosis::change_watch::Patience;
use pinnace_core::plan::{GateWait, Step, StepState};
use pinnace_core::rollout::{Convergence, may_route};
use pinnace_core::text::problem::Problem;
use pinnace_core::time::Time;

use super::{Begun, Driver};
use crate::execute::run::{ChangeRun, Turn};
use crate::execute::watch::{Observer, Posted, Watch, WatchEnd};
use crate::sites::{SiteCheck, SiteCheckState};

pub(super) struct SiteDriver;

#[async_trait]
impl Driver for SiteDriver {
    async fn begin<'a>(&'a self, run: &mut ChangeRun, turn: Turn<'a>) -> Begun<'a> {
        let Some(sites) = run.cluster.docker.proposed_sites(&turn.step.name) else {
            leave_unverified(
                run,
                turn,
                "not verified, because the URL was not passed to this command with `--verify`".to_owned(),
            );
            return run.mark(turn.at, StepState::Done, None).await.map(|()| None);
        };
        run.mark(turn.at, StepState::Updating, None).await?;
        let plan = &run.record.plan;
        let servers = plan.active().filter(|(_, step)| step.rolls_out() && !step.is_job());
        let servers: Vec<&Step> = servers.map(|(_, step)| step).collect();
        let services = servers.iter().filter_map(|step| Some(step.service()?.id.clone())).collect();
        let relabelled = relabelled(run, turn.step);
        let mut check = SiteCheck::new(sites, plan.group.name.clone(), services, relabelled);
        let are_ready = servers.iter().all(|step| step.expects.is_checked || !step.settles());
        if are_ready && relabelled.is_none() && !turn.step.expects.was_failing {
            check.expect_answers();
        }
        Ok(Some(Posted { watch: Watch::begin(run, turn), observer: Box::new(check) }))
    }
}

/// Returns when the change last wrote labels that may affect how a proxy routes requests to the service of the step
/// `site`. Creating a service also counts, because a new service may take over a working route.
fn relabelled(run: &ChangeRun, site: &Step) -> Option<Time> {
    let changes_route = |step: &Step| {
        let mut changes = step.rewrite().into_iter().flat_map(|rewrite| &rewrite.changes);
        changes.any(|change| may_route(&change.key.path, &change.key.name))
            || (step.creates_service() && !site.expects.was_failing)
    };
    let steps =
        run.record.plan.active().filter(|(at, step)| changes_route(step) && run.state_of(*at) == StepState::Done);
    // The first phase after the update starts when the write is made. After a takeover, no phase times are known.
    let written = |at: usize| {
        run.progress.steps[at].phases.iter().find(|(phase, _)| *phase > StepPhase::Update).map(|(_, at)| *at)
    };
    steps.filter_map(|(at, _)| written(at).or(run.progress.steps[at].ended).or(run.progress.begun)).max()
}

fn leave_unverified(run: &mut ChangeRun, turn: Turn<'_>, why: String) {
    run.note(turn.at, why);
    run.emit(ChangeEventKind::Checked { unit: turn.at, text: "not verified".to_owned() });
}

#[async_trait]
impl Observer for SiteCheck {
    async fn observe(&mut self, run: &mut ChangeRun, watch: &mut Watch<'_>) -> Option<WatchEnd> {
        watch.rest = Some(Self::PAUSE);
        let show = |run: &mut ChangeRun, text: String| {
            let wait = Wait::Gate(GateWait::Site(text));
            watch.show(run, [], String::new(), &Convergence::Pending(wait.clone()));
            wait
        };
        let end = match self.look(&run.cluster.docker, run.options.stuck, run.options.deadline).await {
            SiteCheckState::Confirms(text) => {
                show(run, text);
                return None;
            }
            SiteCheckState::Passed(text) => {
                run.emit(ChangeEventKind::Checked { unit: watch.turn.at, text });
                return Some(WatchEnd::Converged);
            }
            SiteCheckState::Unverified(text) => {
                leave_unverified(run, watch.turn, text);
                return Some(WatchEnd::Converged);
            }
            SiteCheckState::Waits(text) => {
                let wait = show(run, text);
                run.time_out(watch.turn, Some(&wait))?
            }
            SiteCheckState::Failed(problem) => WatchEnd::Failed(problem),
        };
        // Read the logs first, because the rollback is about to stop the tasks that may explain the failure.
        Box::pin(run.watch_services(Patience::None)).await;
        Some(end)
    }

    async fn explain(&self, _: &ChangeRun, _: Turn<'_>, problem: Problem) -> Problem {
        problem
    }
}
