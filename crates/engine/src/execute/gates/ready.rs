//! The gate for a cluster member with the `pinnace.ready` label. The label's command must succeed in all other members
//! before this member stops, and in this member after its restart.
//!
//! `LabelledMember::clearance` in `pinnace_core::swarm::databases::labelled` decides whether the member may stop.

use std::time::Duration;

use async_trait::async_trait;
use pinnace_core::change::{ChangeEventKind, ChangeRisk};
use pinnace_core::finding::Code;
use pinnace_core::plan::{Direction, GateWait, StepState};
use pinnace_core::rollout::Convergence;
use pinnace_core::swarm::databases::labelled::{Clearance, CommandAnswer, LabelledMember};
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::swarm::safety_labels::READY_LABEL;
use pinnace_core::text::hint::Hint;
use pinnace_core::text::problem::Problem;
use pinnace_core::time::span;

use super::peers::{FIRST_PATIENCE, Peers, asking_in_rollback, fail_later};
use super::{AGAIN, Gate, GateReading, GateVerdict, Ruled};
use crate::docker::HelperCommand;
use crate::execute::lease::LeaseLost;
use crate::execute::run::{ChangeRun, Turn};
use crate::execute::watch::Watch;

type ReadyAnswers = Vec<(ServiceId, CommandAnswer)>;

pub(super) struct ReadyGate {
    rule: LabelledMember,
    /// The members that were not ready at the last check before the step, and the time at which that list last changed.
    lacking: (Vec<ServiceId>, Duration),
    /// The boot-clock time at which the member's new task converged.
    converged: Option<Duration>,
    last: Option<(Duration, CommandAnswer)>,
    /// True once the readiness check is skipped, because the label is gone or the result would prove nothing.
    is_waived: bool,
}

/// Runs the command from a label in each of the `asked` members. Returns `None` if the label no longer exists.
pub(super) async fn ask(
    run: &mut ChangeRun,
    command: (&LabelledMember, &str),
    asked: &[ServiceId],
) -> Result<Option<ReadyAnswers>, LeaseLost> {
    ask_with(run, command, asked, None).await
}

/// Like [`ask`], with one more environment variable.
pub(super) async fn ask_with(
    run: &mut ChangeRun,
    command: (&LabelledMember, &str),
    asked: &[ServiceId],
    variable: Option<&str>,
) -> Result<Option<ReadyAnswers>, LeaseLost> {
    let job = HelperCommand {
        name: run.announce_job("member").await?,
        change: run.record.change.to_string(),
        ..HelperCommand::default()
    };
    let answers = run.cluster.docker.ask_members(command, asked, variable, &job).await;
    let answers = answers.unwrap_or_else(|fault| Some(vec![CommandAnswer::NotAsked(fault.why()); asked.len()]));
    Ok(answers.map(|answers| asked.iter().cloned().zip(answers).collect()))
}

#[async_trait]
impl Gate for ReadyGate {
    async fn before(&mut self, run: &mut ChangeRun, turn: Turn<'_>, waited: Duration) -> Ruled {
        // Reactivating a node or starting a service again stops no member.
        if turn.direction == Direction::Back && turn.step.image().is_none() {
            return Ok(GateVerdict::Pass);
        }
        let ruling = self.clear_way(run, turn, waited).await?;
        Ok(asking_in_rollback(run, turn, ruling))
    }

    /// Runs the readiness command repeatedly once the member's new task is up. While the command fails, the step waits,
    /// and the time for which the task must stay up (the settle time) starts again.
    async fn after(&mut self, run: &mut ChangeRun, watch: &mut Watch<'_>, sight: &mut GateReading<'_>) -> Ruled {
        let turn = watch.turn;
        if turn.step.image().is_none()
            || sight.verdict != Convergence::Converged
            || watch.up.value.is_empty()
            || self.is_waived
        {
            return Ok(GateVerdict::Pass);
        }
        let since = *self.converged.get_or_insert(run.now());
        let is_due = self.last.as_ref().is_none_or(|(at, _)| run.now() >= *at + AGAIN);
        if is_due {
            let answers = ask(run, (&self.rule, READY_LABEL), std::slice::from_ref(&self.rule.service)).await?;
            self.last = answers.and_then(|mut answers| answers.pop()).map(|(_, answer)| (run.now(), answer));
            self.is_waived = self.last.is_none();
        }
        let Some((_, answer)) = self.last.clone() else { return Ok(GateVerdict::Pass) };
        sight.proof.is_ready = answer.passes();
        if answer.passes() {
            return Ok(GateVerdict::Pass);
        }
        let (lack, waited) =
            (self.rule.describe(READY_LABEL, &self.rule.service, &answer), run.now().saturating_sub(since));
        if is_due && waited >= FIRST_PATIENCE.min(run.options.stuck) {
            let is_allowed = self.rule.allows_not_whole && !answer.fails();
            self.is_waived = is_allowed || self.is_cluster_down(run, turn).await?;
            if self.is_waived {
                let why = if is_allowed { "you allowed it" } else { "no member is ready yet" };
                watch.note(run, format!("{lack}; the change continues, because {why}"));
                return Ok(GateVerdict::Pass);
            }
        }
        if waited < run.options.stuck || !is_due {
            return Ok(GateVerdict::Wait(GateWait::Cluster(lack)));
        }
        Ok(GateVerdict::Fail(
            Problem::new(lack, Hint::server_logs(&run.name_of(watch.turn.at)))
                .causing(&format!("not ready after {}", span(run.options.stuck))),
        ))
    }
}

impl ReadyGate {
    pub(super) fn new(rule: LabelledMember) -> Self {
        Self { rule, lacking: (Vec::new(), Duration::ZERO), converged: None, last: None, is_waived: false }
    }

    async fn clear_way(
        &mut self,
        run: &mut ChangeRun,
        turn: Turn<'_>,
        waited: Duration,
    ) -> Result<GateVerdict, LeaseLost> {
        if self.rule.others().next().is_none() {
            return Ok(GateVerdict::Pass);
        }
        let all: Vec<ServiceId> = self.rule.cluster.iter().map(|member| member.id.clone()).collect();
        let Some(answers) = ask(run, (&self.rule, READY_LABEL), &all).await? else { return Ok(GateVerdict::Pass) };
        let lacking = answers.iter().filter(|(_, answer)| !answer.passes()).map(|(id, _)| id.clone()).collect();
        if self.lacking.0 != lacking {
            self.lacking = (lacking, waited);
        }
        let (peers, first_patience) = (Peers::of_labelled(run, &self.rule), FIRST_PATIENCE.min(run.options.stuck));
        let mut now = peers.situation(run, turn);
        // A member that was restarted in a degraded cluster may never have been ready.
        now.passed.retain(|id| {
            peers.step_of(id).is_some_and(|at| !run.progress.answered.contains(&ChangeRisk::BrokenCluster(at)))
        });
        now.has_lasted = waited >= self.lacking.1 + first_patience;
        let is_late =
            waited >= run.options.stuck.max(first_patience * 2) || (now.has_lasted && !peers.are_touched(run, turn));
        // A member that has just failed is rolled back regardless of the other members.
        let has_failed = run.state_of(turn.at) == StepState::Failed;
        let lack = match self.rule.clearance(&answers, &now) {
            Clearance::Whole => return Ok(GateVerdict::Pass),
            Clearance::Broken(lack) => return Ok(Self::on_broken_cluster(run, turn, &lack)),
            Clearance::Relapsed(lack) | Clearance::Lacks(lack) if has_failed => {
                return Ok(Self::on_broken_cluster(run, turn, &lack));
            }
            Clearance::First(service) => {
                run.emit(ChangeEventKind::Preferred { unit: peers.step_of(&service).unwrap_or(turn.at) });
                return Ok(GateVerdict::Yield);
            }
            Clearance::Relapsed(_) if is_late && !now.goes_back => {
                for (id, answer) in answers.iter().filter(|(id, answer)| now.passed.contains(id) && !answer.passes()) {
                    let at = peers.step_of(id).unwrap_or(turn.at);
                    let problem =
                        Problem::new(self.rule.describe(READY_LABEL, id, answer), Hint::server_logs(&run.name_of(at)));
                    fail_later(run, at, problem.causing("became unhealthy after it was ready")).await?;
                }
                return Ok(GateVerdict::Yield);
            }
            Clearance::Relapsed(lack) | Clearance::Lacks(lack) => lack,
        };
        if !is_late {
            return Ok(GateVerdict::Wait(GateWait::Cluster(lack)));
        }
        let hint = format!("fix that first; to override this, plan again with `--allow {}`", Code::ClusterNotWhole);
        Ok(GateVerdict::Fail(Problem::new(format!("the cluster is degraded: {lack}"), hint).not_started()))
    }

    fn on_broken_cluster(run: &mut ChangeRun, turn: Turn<'_>, lack: &str) -> GateVerdict {
        run.progress.answered.insert(ChangeRisk::BrokenCluster(turn.at));
        run.note(turn.at, format!("stopping this member although the cluster is degraded: {lack}"));
        GateVerdict::Pass
    }

    /// True if waiting for this member to become ready is pointless, because it needs the other members. That is the
    /// case if the cluster was already degraded before this step, no other member is ready, and some members have yet
    /// to be restarted.
    async fn is_cluster_down(&self, run: &mut ChangeRun, turn: Turn<'_>) -> Result<bool, LeaseLost> {
        let restarted = Peers::of_labelled(run, &self.rule).situation(run, turn).passed;
        let others: Vec<ServiceId> = self.rule.others().map(|member| member.id.clone()).collect();
        if !run.progress.answered.contains(&ChangeRisk::BrokenCluster(turn.at))
            || others.iter().all(|id| restarted.contains(id))
        {
            return Ok(false);
        }
        let answers = ask(run, (&self.rule, READY_LABEL), &others).await?;
        Ok(answers.into_iter().flatten().all(|(_, answer)| answer.fails()))
    }
}
