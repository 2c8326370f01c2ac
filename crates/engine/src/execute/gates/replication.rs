//! The gate for a pgEdge instance. Before and after the instance restarts, Spock replication between the db nodes must
//! work as well as it did before the change.
//!
//! `pinnace_core::swarm::databases::control_plane` (`instances.rs`) judges the replication.

use std::time::Duration;

use async_trait::async_trait;
use pinnace_core::change::{ChangeRisk, Wait};
use pinnace_core::plan::{Direction, GateWait, STEADY_REPLICATION, StepState};
use pinnace_core::rollout::Convergence;
use pinnace_core::swarm::databases::Effort;
use pinnace_core::swarm::databases::control_plane::{ManagedDatabase, ReplicationRule};
use pinnace_core::text::command::Command;
use pinnace_core::text::problem::Problem;
use pinnace_core::time::span;

use super::peers::{fail_later, goes_back};
use super::{AGAIN, Gate, GateReading, GateVerdict, Ruled};
use crate::databases::ControlPlane;
use crate::execute::run::{ChangeRun, Turn};
use crate::execute::watch::Watch;

pub(super) struct ReplicationGate {
    rule: ReplicationRule,
    /// The time and result of the last replication check.
    seen: Option<(Duration, ReplicationProgress)>,
    /// When the wait for replication began. `whole_since` is when replication last became healthy.
    since: Option<Duration>,
    whole_since: Option<Duration>,
    is_over: bool,
}

#[derive(Clone)]
enum ReplicationProgress {
    /// The control plane is still restarting instances for this step's request.
    Busy,
    /// All replication that worked before still works. The string describes what was verified.
    Whole(String),
    Lacks(String),
    /// The control plane could not be queried, for the given reason.
    Unknown(String),
}

impl ReplicationGate {
    pub(super) fn new(rule: ReplicationRule) -> Self {
        Self { rule, seen: None, since: None, whole_since: None, is_over: false }
    }

    async fn read(&self, run: &ChangeRun) -> Result<ManagedDatabase, String> {
        let api = ControlPlane::find(&run.cluster, self.rule.service.as_ref()).await?;
        api.managed(&self.rule.database, Effort::Watch, None).await
    }

    async fn look(&mut self, run: &ChangeRun, turn: Turn<'_>) -> ReplicationProgress {
        if let Some((_, seen)) = self.seen.as_ref().filter(|(at, _)| run.now() < *at + AGAIN) {
            return seen.clone();
        }
        let seen = match self.read(run).await {
            Ok(managed) if turn.step.via().is_some() && managed.activity().is_some() => ReplicationProgress::Busy,
            Ok(managed) => managed
                .lack(&self.rule)
                .map_or_else(|| ReplicationProgress::Whole(managed.describe_replication()), ReplicationProgress::Lacks),
            Err(why) => ReplicationProgress::Unknown(why),
        };
        self.seen.insert((run.now(), seen)).1.clone()
    }

    /// Fails the finished steps that gave other instances of the same pgEdge db node a new image. Returns true if there
    /// were any.
    ///
    /// Those steps passed only because a broken build does not show its replication problem until it runs as the
    /// primary.
    async fn fail_db_node(run: &mut ChangeRun, turn: Turn<'_>, problem: &Problem) -> Ruled<bool> {
        let mut done = run.steps_in(|state| state == StepState::Done);
        done.retain(|(_, step)| step.member == turn.step.member && step.updates_image());
        for (at, _) in &done {
            fail_later(run, *at, problem.clone()).await?;
        }
        Ok(!done.is_empty())
    }

    fn problem(&self, run: &ChangeRun, lack: &str) -> Problem {
        let status = Command::Status(Some(format!("database/{}", self.rule.database)));
        let hint = "check that Spock works in the image; " + status.shows("whether the db nodes replicate again");
        Problem::new(format!("after {}, {lack}", span(run.options.stuck)), hint)
    }
}

#[async_trait]
impl Gate for ReplicationGate {
    async fn before(&mut self, run: &mut ChangeRun, turn: Turn<'_>, waited: Duration) -> Ruled {
        let concern = ChangeRisk::BrokenCluster(turn.at);
        let touched = run.steps_in(|state| state != StepState::Untouched);
        // Before the first restart no check is needed, because the planner has just checked replication.
        let is_due = touched.iter().any(|(at, step)| *at != turn.at && step.awaits_replication());
        if turn.direction == Direction::Back || !is_due || run.progress.answered.contains(&concern) {
            return Ok(GateVerdict::Pass);
        }
        let (lack, is_known) = match self.read(run).await.map(|managed| managed.lacking_subscriptions(&self.rule)) {
            Ok(None) => return Ok(GateVerdict::Pass),
            Ok(Some(lack)) => (lack, true),
            Err(why) => (format!("Spock replication between the db nodes cannot be checked: {why}"), false),
        };
        if waited < run.options.stuck {
            return Ok(GateVerdict::Wait(GateWait::Cluster(lack)));
        }
        if !is_known || goes_back(run, turn) {
            return Ok(GateVerdict::Ask(Some(concern), format!("{lack}. Continuing restarts {}", turn.step.name)));
        }
        let problem = self.problem(run, &lack);
        let is_to_blame = Self::fail_db_node(run, turn, &problem).await?;
        Ok(if is_to_blame { GateVerdict::Yield } else { GateVerdict::Fail(problem.not_started()) })
    }

    async fn after(&mut self, run: &mut ChangeRun, watch: &mut Watch<'_>, sight: &mut GateReading<'_>) -> Ruled {
        if watch.turn.direction == Direction::Back || self.is_over || !matches!(sight.verdict, Convergence::Converged) {
            self.whole_since = None;
            return Ok(GateVerdict::Pass);
        }
        let (seen, now) = (self.look(run, watch.turn).await, run.now());
        let (lack, is_known) = match seen {
            ReplicationProgress::Busy => {
                sight.verdict = Convergence::Pending(Wait::Gate(GateWait::RestOfTask));
                return Ok(GateVerdict::Hold);
            }
            ReplicationProgress::Whole(_) if self.rule.subscriptions.is_empty() => {
                self.is_over = true;
                return Ok(GateVerdict::Pass);
            }
            ReplicationProgress::Whole(_) if now < *self.whole_since.get_or_insert(now) + STEADY_REPLICATION => {
                return Ok(GateVerdict::Wait(GateWait::Cluster(format!(
                    "watching Spock replication for {}",
                    span(STEADY_REPLICATION)
                ))));
            }
            ReplicationProgress::Whole(text) => {
                self.is_over = true;
                watch.note(run, text);
                return Ok(GateVerdict::Pass);
            }
            ReplicationProgress::Lacks(lack) => (lack, true),
            ReplicationProgress::Unknown(why) => (why, false),
        };
        self.whole_since = None;
        if now < *self.since.get_or_insert(now) + run.options.stuck {
            return Ok(GateVerdict::Wait(GateWait::Cluster(lack)));
        }
        self.is_over = true;
        if !is_known || goes_back(run, watch.turn) {
            watch.note(run, format!("Spock replication was not confirmed: {lack}"));
            return Ok(GateVerdict::Pass);
        }
        let problem = self.problem(run, &lack);
        Self::fail_db_node(run, watch.turn, &problem).await?;
        Ok(GateVerdict::Fail(problem))
    }
}
