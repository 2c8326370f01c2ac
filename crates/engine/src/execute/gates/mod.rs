//! The gates, which decide whether a step may start and whether it is done. Start at [`Gate`]; drivers call the gates
//! through [`Gates`].
//!
//! A gate is consulted before a step, and at each reading after a service has been updated. It passes, waits, fails the
//! step, or asks the operator. Gates are created anew for the time before a step and for each watch, so any state that
//! must last longer, or survive the process, belongs in the ticket.
//!
//! The plan lists these gates for the steps that need them:
//!
//! - `pull.rs` pulls images in advance, and `backup.rs` runs a backup command.
//! - `stay.rs` keeps a single replica on the node with its data.
//! - `probe.rs` probes the new tasks, and `canary.rs` holds a rollout after its first tasks.
//! - `patroni/` protects a Patroni cluster, and `leader.rs` waits for the last leader of a stopped one.
//! - `replication.rs` checks Spock replication, and `cancel.rs` ends a task of pgEdge's control plane.
//! - `ready.rs` and `step_down.rs` run the commands in a cluster member's labels.
//!
//! Every step also has these gates:
//!
//! - `earlier_run.rs` waits for a running job, and `first_start.rs` for a service that is still starting.
//! - `kept_build.rs` tags a local build so that it is kept.
//! - `two_servers.rs` guards against two database servers on one data directory.
//!
//! `peers.rs` has shared code for the gates of clusters. `GateWait` in `pinnace_core::plan` (`steps/gate.rs`) has the
//! messages that say what a gate is waiting for, except those that the gate writes itself.

mod backup;
mod canary;
mod cancel;
mod earlier_run;
mod first_start;
mod kept_build;
mod leader;
mod patroni;
mod peers;
mod probe;
mod pull;
mod ready;
mod replication;
mod stay;
mod step_down;
mod two_servers;

use std::time::Duration;

use async_trait::async_trait;
use pinnace_core::change::{ChangeRisk, Wait};
use pinnace_core::journal::ChangeTicket;
use pinnace_core::plan::{Direction, GateWait, PlannedGate, Step, StepState};
use pinnace_core::rollout::{Convergence, ServiceObservation};
use pinnace_core::swarm::ProbeAnswer;
use pinnace_core::text::problem::Problem;

use super::lease::LeaseLost;
use super::run::{ChangeRun, Turn};
use crate::docker::ServiceRevision;
use crate::execute::watch::{Watch, WatchEnd};

/// The pause before a waiting gate is consulted again.
const AGAIN: Duration = Duration::from_secs(1);

enum GateVerdict {
    Pass,
    Wait(GateWait),
    Fail(Problem),
    /// Stops the change and asks the operator, showing this text. Continuing accepts the given risk, so the question is
    /// not repeated. If no risk is given, the gate is consulted again when the change continues.
    Ask(Option<ChangeRisk>, String),
    /// Keeps the step waiting, without ever counting as stuck.
    Hold,
    /// Another tool has replaced what the gate set up, such as a canary hold.
    Superseded(Problem),
    /// Returns control to the main loop, because the gate has changed which step comes next.
    Yield,
}

type Ruled<T = GateVerdict> = Result<T, LeaseLost>;

/// A check on a step. Each hook passes by default, so a gate implements only the hooks that it needs.
#[async_trait]
trait Gate: Send + Sync {
    /// Called before the executor starts any new step of the change, for work such as pulling images. Returns true if
    /// the change may proceed.
    async fn prepare(&self, _: &mut ChangeRun, _: Turn<'_>) -> Ruled<bool> {
        Ok(true)
    }

    /// Called before the step's first write, whether applying or rolling back, and repeatedly while the gate waits.
    /// `waited` is the time since the first call.
    async fn before(&mut self, _: &mut ChangeRun, _: Turn<'_>, _waited: Duration) -> Ruled {
        Ok(GateVerdict::Pass)
    }

    /// Called each time the step's service and tasks are polled during the rollout, however the rollout is going. Never
    /// called for a step on a node.
    async fn after(&mut self, _: &mut ChangeRun, _: &mut Watch<'_>, _: &mut GateReading<'_>) -> Ruled {
        Ok(GateVerdict::Pass)
    }

    /// Called when this process takes over an unfinished change, to handle what the previous process left in the
    /// change's ticket (its progress in the journal). Runs before the operator's choice, such as a rollback, takes
    /// effect.
    async fn take_over(&self, _: &mut ChangeRun, _: Turn<'_>, _ticket: &ChangeTicket) -> Ruled<()> {
        Ok(())
    }
}

fn gate(planned: &PlannedGate) -> Box<dyn Gate> {
    match planned.clone() {
        PlannedGate::Pull(_) => Box::new(pull::PullGate),
        PlannedGate::Backup(backup) => Box::new(backup::BackupGate(backup)),
        PlannedGate::Stay(stay) => Box::new(stay::StayGate(stay)),
        PlannedGate::Patroni(rule) => Box::new(patroni::PatroniGate::new(rule)),
        PlannedGate::Leader { leader } => Box::new(leader::LeaderGate(leader)),
        PlannedGate::Ready(rule) => Box::new(ready::ReadyGate::new(rule)),
        PlannedGate::StepDown(rule) => Box::new(step_down::StepDownGate(rule)),
        PlannedGate::Replication(rule) => Box::new(replication::ReplicationGate::new(rule)),
        PlannedGate::Cancel(task) => Box::new(cancel::CancelGate(task)),
        PlannedGate::Probe(probe) => Box::new(probe::ProbeGate::new(probe)),
        PlannedGate::Canary(canary) => Box::new(canary::CanaryGate::new(canary)),
    }
}

/// One reading of a step's service, which each gate can inspect and add to in turn.
pub(super) struct GateReading<'a> {
    pub revision: &'a ServiceRevision,
    pub look: ServiceObservation<'a>,
    /// Whether the rollout has succeeded, has failed or is pending. It starts as the verdict on the service's tasks,
    /// but an earlier gate may have changed it to pending.
    pub verdict: Convergence,
    pub proof: Proof,
}

/// What the gates have verified about the new tasks. Later gates and the step's summary of checks use this.
#[derive(Default)]
pub(super) struct Proof {
    /// The probe results of the new tasks, followed by those of a few old tasks for comparison.
    answers: [Vec<ProbeAnswer>; 2],
    /// True if a gate passed without being able to judge the new tasks. A canary then does not continue automatically,
    /// but waits for the operator.
    is_undecided: bool,
    pub is_probed: bool,
    /// True if the command in the `pinnace.ready` label succeeded.
    pub is_ready: bool,
}

/// All gates of one step, in the order in which they are consulted.
pub(super) struct Gates(Vec<Box<dyn Gate>>);

impl Gates {
    pub(super) fn of(step: &Step) -> Self {
        // Every step has these gates, so plans do not list them.
        let mut gates: Vec<Box<dyn Gate>> = vec![
            Box::new(earlier_run::EarlierRunGate),
            Box::new(first_start::FirstStartGate),
            Box::new(kept_build::KeptBuildGate),
            Box::new(two_servers::TwoServersGate::default()),
        ];
        gates.extend(step.gates.iter().map(gate));
        Self(gates)
    }

    /// Waits until all gates allow the step to start. Returns `None` if the step may start, or else the reason why the
    /// step ends.
    pub(super) async fn before(run: &mut ChangeRun, turn: Turn<'_>) -> Result<Option<WatchEnd>, LeaseLost> {
        if let Some(end) = run.time_out(turn, None) {
            return Ok(Some(end));
        }
        for mut gate in Self::of(turn.step).0 {
            let began = run.now();
            let end = loop {
                let waited = run.now().saturating_sub(began);
                match gate.before(run, turn, waited).await? {
                    GateVerdict::Wait(wait) if let Some(end) = run.time_out(turn, Some(&Wait::Gate(wait.clone()))) => {
                        break Some(end);
                    }
                    GateVerdict::Wait(wait) => run.show_wait(turn.at, Some(wait), Vec::new()),
                    GateVerdict::Hold => {}
                    ruling => break end_of(run, turn, ruling),
                }
                if run.is_called_off_after(AGAIN, turn.direction).await? {
                    break Some(WatchEnd::Interrupted);
                }
            };
            run.show_wait(turn.at, None, Vec::new());
            if end.is_some() {
                return Ok(end);
            }
        }
        Ok(None)
    }

    /// Shows the latest poll of the step's service to each gate in turn. A gate that is still waiting changes
    /// `sight.verdict` to pending. `Err(Some(_))` ends the wait for the rollout, and `Err(None)` tells the caller to
    /// ignore the verdict and poll again.
    pub(super) async fn after(
        &mut self,
        run: &mut ChangeRun,
        watch: &mut Watch<'_>,
        sight: &mut GateReading<'_>,
    ) -> Result<(), Option<WatchEnd>> {
        for gate in &mut self.0 {
            match gate.after(run, watch, sight).await {
                Err(lost) => return Err(Some(WatchEnd::Lost(lost))),
                Ok(GateVerdict::Hold) => return Err(None),
                // A gate's wait must not hide a failure.
                Ok(GateVerdict::Wait(wait))
                    if matches!(sight.verdict, Convergence::Converged | Convergence::Pending(_)) =>
                {
                    sight.verdict = Convergence::Pending(Wait::Gate(wait));
                }
                Ok(ruling) => {
                    if let Some(end) = end_of(run, watch.turn, ruling) {
                        return Err(Some(end));
                    }
                }
            }
        }
        Ok(())
    }

    /// Runs the `prepare` hooks for all steps that have not started. Returns true if the change may proceed.
    pub(super) async fn prepare(run: &mut ChangeRun) -> Result<bool, LeaseLost> {
        for (at, step) in run.steps_in(|state| state == StepState::Untouched) {
            for gate in Self::of(&step).0 {
                if !gate.prepare(run, Turn::forward(at, &step)).await? {
                    return Ok(false);
                }
            }
        }
        Ok(true)
    }

    pub(super) async fn take_over(run: &mut ChangeRun, ticket: &ChangeTicket) -> Result<(), LeaseLost> {
        for (at, step) in run.steps_in(|_| true) {
            for gate in Self::of(&step).0 {
                gate.take_over(run, Turn::forward(at, &step), ticket).await?;
            }
        }
        Ok(())
    }
}

/// Carries out a gate's ruling. Returns the step's result, or `None` if the step continues.
fn end_of(run: &mut ChangeRun, turn: Turn<'_>, ruling: GateVerdict) -> Option<WatchEnd> {
    match ruling {
        GateVerdict::Pass | GateVerdict::Wait(_) | GateVerdict::Hold => None,
        GateVerdict::Ask(Some(concern), _) if run.progress.answered.contains(&concern) => None,
        // A question must never delay a rollback.
        GateVerdict::Ask(concern, text) if turn.direction == Direction::Back => {
            run.progress.answered.extend(concern);
            run.note(turn.at, text);
            None
        }
        GateVerdict::Ask(concern, text) => {
            run.stop_for(turn.at, concern, text);
            Some(WatchEnd::Interrupted)
        }
        GateVerdict::Fail(problem) => Some(WatchEnd::Failed(problem)),
        GateVerdict::Superseded(problem) => Some(WatchEnd::Superseded(problem)),
        GateVerdict::Yield => Some(WatchEnd::Interrupted),
    }
}
