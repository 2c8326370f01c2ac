//! Detects *relapses* in a deploy: a long-running service crashes after its step has finished, while later steps are
//! still running. The step is then reopened and watched again.

use pinnace_core::change::{ChangeState, Decision};
use pinnace_core::plan::StepState;
use pinnace_core::swarm::nodes_by_id;
use pinnace_core::timeline::limits::SLACK;
use pinnace_core::timeline::{Timeline, TimelineContext};

use super::lease::LeaseLost;
use super::run::ChangeRun;

impl ChangeRun {
    /// True if `decision` is only safe while all long-running services of a deploy work. This applies to ending the
    /// deploy as successful, and to starting its first irreversible step.
    pub(super) fn relies_on_servers(&self, decision: &Decision) -> bool {
        let plan = &self.record.plan;
        let is_due = match decision {
            Decision::Forward(at) => plan.steps[*at].runs_after_services_work(),
            Decision::End(state) => *state == ChangeState::Done,
            _ => false,
        };
        plan.deploys_file() && is_due && !self.progress.has_started_irreversible_step(plan) && self.doubt.is_none()
    }

    /// Puts each finished step back in progress if one of its tasks has failed since the step ended. Returns true if
    /// there was such a step.
    pub(super) async fn reopen_relapses(&mut self) -> Result<bool, LeaseLost> {
        let (docker, record) = (self.cluster.docker.clone(), self.record.clone());
        let now = docker.clock().now();
        let mut relapses = Vec::new();
        for (at, step) in record.plan.active().filter(|(_, step)| step.may_relapse()) {
            let ended = self.progress.steps[at].ended;
            if self.state_of(at) != StepState::Done || ended.is_some_and(|ended| now.since(ended) < SLACK) {
                continue;
            }
            let Some(found) = self.retry_read(|| docker.service_named(&step.name)).await? else { continue };
            let tasks = self.retry_read(|| docker.tasks_of(&found.service.id)).await?;
            if !tasks.iter().any(|task| task.state.is_over() && task.since > ended) {
                continue;
            }
            let nodes = nodes_by_id(self.retry_read(|| docker.nodes()).await?);
            let setting =
                TimelineContext { planned: step.expects.known_workload(), ..TimelineContext::at(now, &nodes) };
            relapses.extend(Timeline::new(&found.service, &tasks, setting).has_failed_since(ended).then_some(at));
        }
        for at in &relapses {
            self.note(*at, "a task failed after this step had finished; watching the service again");
        }
        if !relapses.is_empty() {
            self.mark_all(&relapses, StepState::Updating).await?;
        }
        Ok(!relapses.is_empty())
    }
}
