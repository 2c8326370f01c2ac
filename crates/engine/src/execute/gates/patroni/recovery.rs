//! Waits for a restarted Patroni member to replicate again.
//!
//! `PatroniCluster::gate` in `pinnace_core::swarm::databases::patroni` (`rules.rs`) decides whether the member has
//! recovered.

use std::time::Duration;

use pinnace_core::change::ChangeRisk;
use pinnace_core::plan::{Direction, GateWait};
use pinnace_core::rollout::Convergence;
use pinnace_core::swarm::TaskState;
use pinnace_core::swarm::databases::patroni::{MemberCheck, PatroniCluster, SurveySource};
use pinnace_core::text::command::Command;
use pinnace_core::text::hint::Hint;
use pinnace_core::text::problem::Problem;
use pinnace_core::time::span;

use super::PatroniGate;
use super::failed_starts::FailedStarts;
use crate::execute::gates::peers::goes_back;
use crate::execute::gates::{AGAIN, GateReading, GateVerdict};
use crate::execute::lease::LeaseLost;
use crate::execute::run::ChangeRun;
use crate::execute::watch::Watch;

/// How long a replica may receive all WAL without reducing its lag, before it is treated as a delayed replica.
const NO_GAIN: Duration = Duration::from_secs(15);
/// The number of readings in which the leader must accept no writes before it counts as failing. A brief gap is normal
/// after a switchover.
const FAILING: u32 = 3;

/// The progress of a restarted member towards replicating again.
#[derive(Default)]
pub(super) struct MemberRecovery {
    /// When the member last made progress. This is reset once its task is up and whenever its lag reaches a new low, so
    /// starting and catching up each get the full `--stuck` time.
    since: Option<Duration>,
    /// The primary's WAL position at the last check.
    mark: Option<u64>,
    /// The member's lowest replication lag so far. Only a lower lag counts as progress, because a replica can advance
    /// while still falling behind the primary.
    least_lag: Option<u64>,
    /// The boot-clock time of the last check. `lack` holds what that check found wrong.
    looked: Option<Duration>,
    lack: Problem,
    /// The number of readings in which the cluster's leader was failing.
    failing_leader: u32,
    failed_starts: FailedStarts,
    is_over: bool,
    /// True if Patroni has confirmed that the member works. The wait can also end without confirmation, if Patroni
    /// cannot be reached.
    has_passed: bool,
}

impl PatroniGate {
    pub(super) async fn await_recovery(
        &mut self,
        run: &mut ChangeRun,
        watch: &mut Watch<'_>,
        sight: &GateReading<'_>,
    ) -> Result<GateVerdict, LeaseLost> {
        let started = sight.look.tasks.iter().find(|task| {
            task.desired == TaskState::Running
                && matches!(task.state, TaskState::Starting | TaskState::Running)
                && sight.look.is_fresh(task)
        });
        let Some(task) = started.filter(|_| watch.turn.step.image().is_some() && !self.recovery.has_passed) else {
            return Ok(GateVerdict::Pass);
        };
        if let Some(problem) = self.recovery.failed_starts.check(run, watch.turn.at, task).await {
            return Ok(GateVerdict::Fail(problem));
        }
        if self.recovery.is_over {
            return Ok(GateVerdict::Pass);
        }
        let now = run.now();
        let (lack, ruling) = match &sight.verdict {
            // Do not query the member while Docker monitors its running task. In a rollback there is no better version
            // to return to, so a slow start is waited for as with any service.
            Convergence::Pending(wait)
                if !wait.is_stuck() && (!watch.up.value.is_empty() || goes_back(run, watch.turn)) =>
            {
                self.recovery.since = None;
                return Ok(GateVerdict::Pass);
            }
            Convergence::Pending(wait) => {
                (Problem::new(wait.to_string(), Hint::server_logs(&run.name_of(watch.turn.at))), GateVerdict::Pass)
            }
            Convergence::Converged => {
                if self.recovery.looked.is_none() {
                    self.recovery.since = None;
                }
                if self.recovery.looked.is_none_or(|last| now >= last + AGAIN)
                    && let Some(end) = self.look(run, watch).await?
                {
                    self.recovery.is_over = true;
                    return Ok(end);
                }
                (self.recovery.lack.clone(), GateVerdict::Wait(GateWait::Cluster(self.recovery.lack.why.clone())))
            }
            _ => return Ok(GateVerdict::Pass),
        };
        if now.saturating_sub(*self.recovery.since.get_or_insert(now)) < run.options.stuck {
            return Ok(ruling);
        }
        Ok(GateVerdict::Fail(lack.causing(&format!("not ready after {}", span(run.options.stuck)))))
    }

    /// Asks Patroni once whether a restarted member works again. Returns the gate's verdict if the wait is over.
    /// Otherwise stores what is still wrong, and returns `None`.
    async fn look(&mut self, run: &mut ChangeRun, watch: &mut Watch<'_>) -> Result<Option<GateVerdict>, LeaseLost> {
        let is_waived =
            self.rule.is_blind || run.progress.answered.contains(&ChangeRisk::WithoutPatroni(watch.turn.at));
        match self.survey(run, watch.turn.at).await? {
            Err(_) if is_waived => {
                watch.note(run, "streaming replication was not checked: Patroni cannot be reached".to_owned());
                return Ok(Some(GateVerdict::Pass));
            }
            Err(why) => {
                let hint = Command::Logs(run.name_of(watch.turn.at)).shows("Patroni's output");
                self.recovery.lack = Problem::new(format!("Patroni cannot be reached: {why}"), hint);
            }
            Ok((cluster, source)) => {
                match cluster.gate(&self.rule.service, self.recovery.mark) {
                    MemberCheck::Waits(lack) => self.recovery.lack = lack,
                    MemberCheck::Passed(proof) => {
                        self.recovery.has_passed = true;
                        watch.settle = Duration::ZERO;
                        // A terminal shows the original failure only after this note, so mention the rollback.
                        let is_back = watch.turn.direction == Direction::Back;
                        let proof = if is_back { "was rolled back, and works again" } else { proof };
                        let route = match source {
                            SurveySource::Port => "Patroni's port",
                            SurveySource::Exec => "docker exec",
                            SurveySource::Job => "a helper service",
                            SurveySource::Log => "the logs",
                        };
                        watch.note(run, format!("{proof} (checked through {route})"));
                        return Ok(Some(GateVerdict::Pass));
                    }
                }
                if let Some(end) = self.behind_failing_leader(run, watch, &cluster).await? {
                    return Ok(Some(end));
                }
                self.note_progress(run, &cluster);
            }
        }
        self.recovery.looked = Some(run.now());
        Ok(None)
    }

    fn note_progress(&mut self, run: &mut ChangeRun, cluster: &PatroniCluster) {
        let recovery = &mut self.recovery;
        let mark = std::mem::replace(&mut recovery.mark, cluster.primary().and_then(|primary| primary.position));
        let Some(member) = cluster.member(&self.rule.service).filter(|member| member.streams == Some(true)) else {
            return;
        };
        let no_gain = NO_GAIN.min(run.options.stuck / 2);
        if member.lag.is_some_and(|lag| recovery.least_lag.is_none_or(|least| lag < least)) {
            (recovery.least_lag, recovery.since) = (member.lag, None);
        } else if mark.is_some()
            && member.received >= mark
            && recovery.since.is_some_and(|since| run.now() >= since + no_gain)
        {
            run.progress.answered.insert(ChangeRisk::DelayedReplica(self.rule.service.clone()));
        }
    }

    /// Ends the wait for a member that cannot replicate because the Patroni leader is failing. The step fails if this
    /// change updated the leader, and passes if the leader is still to be rolled back. Otherwise returns `None`, and
    /// the wait continues.
    async fn behind_failing_leader(
        &mut self,
        run: &mut ChangeRun,
        watch: &mut Watch<'_>,
        cluster: &PatroniCluster,
    ) -> Result<Option<GateVerdict>, LeaseLost> {
        if cluster.leader().is_some_and(|leader| !leader.is(&self.rule.service)) {
            self.new_primary.look_for_crash(run, cluster);
        }
        let leader = cluster.failing_leader().and_then(|leader| Some((leader.service.as_ref()?, &leader.title)));
        self.recovery.failing_leader += u32::from(leader.is_some());
        let Some((service, name)) = leader.filter(|_| self.recovery.failing_leader >= FAILING) else { return Ok(None) };
        let now = self.peers(run).situation(run, watch.turn);
        if now.goes_back && now.waiting.contains(service) {
            watch.settle = Duration::ZERO;
            watch.note(
                run,
                format!(
                    "streaming replication was not checked: the primary {name} is failing, and is rolled back next"
                ),
            );
            return Ok(Some(GateVerdict::Pass));
        }
        if !now.goes_back && now.passed.contains(service) {
            let problem = self.take_build_out(run, (service, name), "it accepts no writes").await?;
            return Ok(Some(GateVerdict::Fail(problem.causing("cannot replicate"))));
        }
        Ok(None)
    }
}
