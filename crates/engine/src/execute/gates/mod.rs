//! The gates, which decide whether a step may begin and whether it is done. Drivers ask them through [`Gates`].
//!
//! A gate is made anew for the time before a step and for each watch. What has to outlast that, or its process, is in the ticket.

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
mod step_down;
mod two_servers;

use std::time::Duration;

use async_trait::async_trait;
use pinnace_core::change::{Concern, Wait};
use pinnace_core::journal::ChangeTicket;
use pinnace_core::plan::{Direction, GateWait, PlannedGate, Step, StepState};
use pinnace_core::rollout::{Convergence, ServiceObservation};
use pinnace_core::swarm::ProbeAnswer;
use pinnace_core::text::problem::Problem;

use super::lease::LeaseLost;
use super::run::{ChangeRun, Turn};
use crate::docker::ServiceRevision;
use crate::execute::watch::{Watch, WatchEnd};

/// The pause before a gate that waits is asked again.
const AGAIN: Duration = Duration::from_secs(1);

enum Ruling {
    Pass,
    Wait(GateWait),
    Fail(Problem),
    /// Halts the change with this text. An operator who continues has accepted the concern; without one, the gate is asked again.
    Ask(Option<Concern>, String),
    /// Keeps the step where it is, and never counts as stuck.
    Hold,
    /// Another tool has replaced what the gate set up.
    Superseded(Problem),
    /// Returns to the loop, for which an event of the gate has changed what comes next.
    Yield,
}

type Ruled<T = Ruling> = Result<T, LeaseLost>;

/// A gate implements the moments that concern it, and passes at the others.
#[async_trait]
trait Gate: Send + Sync {
    /// Asked once, before an owner begins any step; returns whether it may.
    async fn prepare(&self, _: &mut ChangeRun, _: Turn<'_>) -> Ruled<bool> {
        Ok(true)
    }

    /// Asked before the step's first write in either direction, and again while it waits. `waited` is the time since the first call.
    async fn before(&mut self, _: &mut ChangeRun, _: Turn<'_>, _waited: Duration) -> Ruled {
        Ok(Ruling::Pass)
    }

    /// Asked at each reading of the step's service, whatever the verdict is so far. A step on a node has no such moment.
    async fn after(&mut self, _: &mut ChangeRun, _: &mut Watch<'_>, _: &mut Sight<'_>) -> Ruled {
        Ok(Ruling::Pass)
    }

    /// Picks up what the previous owner left in `ticket`, before the order of a takeover is obeyed.
    async fn take_over(&self, _: &mut ChangeRun, _: Turn<'_>, _ticket: &ChangeTicket) -> Ruled<()> {
        Ok(())
    }
}

fn gate(planned: &PlannedGate) -> Box<dyn Gate> {
    match planned.clone() {
        PlannedGate::Pull(_) => Box::new(pull::PullGate),
        PlannedGate::Backup(backup) => Box::new(backup::BackupGate(backup)),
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

/// One reading of a step's service, on its way through the gates.
pub(super) struct Sight<'a> {
    pub revision: &'a ServiceRevision,
    pub look: ServiceObservation<'a>,
    /// That of the tasks, or the wait of an earlier gate.
    pub verdict: Convergence,
    pub proof: Proof,
}

/// What gates have found out about the new tasks, for later gates and for the line that says what was checked.
#[derive(Default)]
pub(super) struct Proof {
    /// The answers of the new tasks, and those of some old ones.
    answers: [Vec<ProbeAnswer>; 2],
    /// Set if a gate passed although it could not judge them: only an operator releases a canary then.
    is_undecided: bool,
    pub is_probed: bool,
    /// Set if the command in `pinnace.ready` passes.
    pub is_ready: bool,
}

/// The gates of one step.
pub(super) struct Gates(Vec<Box<dyn Gate>>);

impl Gates {
    pub(super) fn of(step: &Step) -> Self {
        // Every step has these, so no plan lists them.
        let mut gates: Vec<Box<dyn Gate>> = vec![
            Box::new(earlier_run::EarlierRunGate),
            Box::new(first_start::FirstStartGate),
            Box::new(kept_build::KeptBuildGate),
            Box::new(two_servers::TwoServersGate::default()),
        ];
        gates.extend(step.gates.iter().map(gate));
        Self(gates)
    }

    /// Waits until a step may begin; returns its end if it may not.
    pub(super) async fn before(run: &mut ChangeRun, turn: Turn<'_>) -> Result<Option<WatchEnd>, LeaseLost> {
        if let Some(end) = run.time_out(turn, None) {
            return Ok(Some(end));
        }
        for mut gate in Self::of(turn.step).0 {
            let began = run.now();
            let end = loop {
                let waited = run.now().saturating_sub(began);
                match gate.before(run, turn, waited).await? {
                    Ruling::Wait(wait) if let Some(end) = run.time_out(turn, Some(&Wait::Gate(wait.clone()))) => {
                        break Some(end);
                    }
                    Ruling::Wait(wait) => run.show_wait(turn.at, Some(wait), Vec::new()),
                    Ruling::Hold => {}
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

    /// Lets the gates judge a reading. `Err` holds the end of the watch, or nothing if it reads again whatever the verdict.
    pub(super) async fn after(
        &mut self,
        run: &mut ChangeRun,
        watch: &mut Watch<'_>,
        sight: &mut Sight<'_>,
    ) -> Result<(), Option<WatchEnd>> {
        for gate in &mut self.0 {
            match gate.after(run, watch, sight).await {
                Err(lost) => return Err(Some(WatchEnd::Lost(lost))),
                Ok(Ruling::Hold) => return Err(None),
                // No wait hides a failure.
                Ok(Ruling::Wait(wait)) if matches!(sight.verdict, Convergence::Converged | Convergence::Pending(_)) => {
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

    /// Prepares all steps that have not begun; returns whether they may.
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

/// Carries out a ruling; returns the end of the step if it does not go on.
fn end_of(run: &mut ChangeRun, turn: Turn<'_>, ruling: Ruling) -> Option<WatchEnd> {
    match ruling {
        Ruling::Pass | Ruling::Wait(_) | Ruling::Hold => None,
        Ruling::Ask(Some(concern), _) if run.progress.answered.contains(&concern) => None,
        // No question holds up the way back.
        Ruling::Ask(concern, text) if turn.direction == Direction::Back => {
            run.progress.answered.extend(concern);
            run.note(turn.at, text);
            None
        }
        Ruling::Ask(concern, text) => {
            run.stop_for(turn.at, concern, text);
            Some(WatchEnd::Interrupted)
        }
        Ruling::Fail(problem) => Some(WatchEnd::Failed(problem)),
        Ruling::Superseded(problem) => Some(WatchEnd::Superseded(problem)),
        Ruling::Yield => Some(WatchEnd::Interrupted),
    }
}
