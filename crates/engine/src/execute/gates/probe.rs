//! The gate that probes a service's new tasks. A converged step counts as done only once every new task passes the
//! probe.
//!
//! `pinnace_core::swarm` (`probe.rs`) decides which responses pass, and when a failure is final.

use std::time::Duration;

use async_trait::async_trait;
use pinnace_core::change::{HoldState, Wait};
use pinnace_core::plan::{Direction, GateWait};
use pinnace_core::rollout::{Convergence, ServiceObservation};
use pinnace_core::swarm::{Probe, ProbeAnswer};
use pinnace_core::text::command::Command;
use pinnace_core::text::problem::Problem;
use pinnace_core::timeline::limits::SLACK;

use super::{Gate, GateReading, GateVerdict, Ruled};
use crate::docker::HelperCommand;
use crate::execute::lease::LeaseLost;
use crate::execute::run::ChangeRun;
use crate::execute::watch::Watch;

/// The interval between probes while they fail. `HELD` is the interval during a canary hold, while they pass or are
/// inconclusive.
const FAILING: Duration = Duration::from_secs(1);
const HELD: Duration = Duration::from_secs(10);

const EXPOSED: &str = "a new task fails its probe but already receives requests; a health check would prevent that";

/// The maximum number of old tasks to probe for comparison.
const CONTROLS: usize = 2;

pub(super) struct ProbeGate {
    probe: Probe,
    last: Round,
    /// The last probe problem that was reported to the operator.
    told: Option<GateWait>,
}

/// The result of probing all new tasks once.
#[derive(Default)]
struct Round {
    tasks: Vec<String>,
    at: Duration,
    answers: [Vec<ProbeAnswer>; 2],
    wait: Option<GateWait>,
    /// The boot-clock time at which the current tasks started to fail the probe.
    failing_since: Duration,
    /// True if the current tasks have passed the probe in this round or an earlier one.
    has_passed: bool,
    /// True if this round ran during Docker's monitor period.
    is_early: bool,
    /// The number of consecutive rounds in which the current tasks gave the same result.
    repeats: u32,
}

#[async_trait]
impl Gate for ProbeGate {
    async fn after(&mut self, run: &mut ChangeRun, watch: &mut Watch<'_>, sight: &mut GateReading<'_>) -> Ruled {
        let hold = run.progress.hold(watch.turn.at);
        let is_monitored = sight.verdict == Convergence::Pending(Wait::MonitorPeriod);
        let is_up = (is_monitored || sight.verdict == Convergence::Converged) && !watch.up.value.is_empty();
        let applies = is_up && watch.turn.direction == Direction::Forward && hold != HoldState::Overruled;
        let now = run.now();
        let fails = self.last.wait.is_some();
        let interval = if fails && run.progress.asking.is_none() { FAILING } else { HELD };
        // Probe during the monitor period so that a failure is found early. After a long monitor period, probe again.
        let is_due =
            now >= self.last.at + interval && (hold.stands() || fails || (self.last.is_early && !is_monitored));
        if applies && (is_due || self.last.tasks != watch.up.value) {
            self.last = Round { is_early: is_monitored, ..self.ask(run, &sight.look, watch.up.value.clone()).await? };
        }
        sight.proof.answers.clone_from(&self.last.answers);
        sight.proof.is_probed = self.last.has_passed && self.last.wait.is_none();
        let (true, Some(wait)) = (applies, self.last.wait.clone()) else { return Ok(GateVerdict::Pass) };

        let (failing_for, start_time) =
            (now.saturating_sub(self.last.failing_since), (!self.last.has_passed).then_some(run.options.stuck));
        let is_late = match &wait {
            GateWait::Probe { answer, .. } => answer.is_final(self.last.repeats, failing_for, start_time),
            _ => failing_for >= Probe::GRACE,
        };
        let doubt = match &wait {
            GateWait::Probe { is_undecided: false, .. } if is_late => {
                let hint = Command::Logs(run.name_of(watch.turn.at)).shows("the task's output");
                return Ok(GateVerdict::Fail(Problem::new(wait.to_string(), hint)));
            }
            GateWait::Probe { is_undecided: false, .. } => {
                let is_exposed = watch.turn.step.image().is_some_and(|image| image.health_check == Some(false));
                if is_exposed && failing_for >= SLACK && self.told.replace(wait.clone()).is_none() {
                    watch.note(run, EXPOSED.to_owned());
                }
                return Ok(GateVerdict::Wait(wait));
            }
            GateWait::Probe { probe, answer, .. } => {
                format!("probe {probe} is inconclusive: the old tasks fail it too ({answer})")
            }
            not_asked => not_asked.to_string(),
        };
        // During a canary hold, an inconclusive probe is left to the operator.
        if !(hold == HoldState::Ordered || (hold.stands() && is_late)) {
            return Ok(GateVerdict::Wait(wait));
        }
        if self.told.replace(wait) != self.told {
            watch.note(run, doubt);
        }
        sight.proof.is_undecided = true;
        Ok(GateVerdict::Pass)
    }
}

impl ProbeGate {
    pub(super) fn new(probe: Probe) -> Self {
        Self { probe, last: Round::default(), told: None }
    }

    async fn ask(
        &self,
        run: &mut ChangeRun,
        look: &ServiceObservation<'_>,
        tasks: Vec<String>,
    ) -> Result<Round, LeaseLost> {
        let running = look.tasks.iter().filter(|task| task.is_up());
        let mut asked = tasks.clone();
        asked.extend(running.filter(|task| !look.is_fresh(task)).take(CONTROLS).map(|task| task.id.clone()));
        let job = HelperCommand {
            name: run.announce_job("probe").await?,
            change: run.record.change.to_string(),
            image: Some(run.options.probe_image.clone()),
            ..HelperCommand::default()
        };
        let mut round = Round { tasks, ..Round::default() };
        match run.cluster.probe(&self.probe.unmasked(look.service), (&look.service.id, &asked), job).await {
            Err(error) => round.wait = Some(GateWait::ProbeNotAsked { error }),
            Ok(mut new) => {
                let old = new.split_off(round.tasks.len());
                if let Some(answer) = new.iter().copied().filter(|answer| !answer.passes()).min() {
                    let is_undecided = !old.is_empty() && old.iter().all(|other| *other == answer);
                    round.wait = Some(GateWait::Probe { probe: self.probe.clone(), answer, is_undecided });
                }
                round.answers = [new, old];
            }
        }
        let is_same = self.last.tasks == round.tasks;
        round.at = run.now();
        round.repeats = 1 + if is_same && round.wait == self.last.wait { self.last.repeats } else { 0 };
        round.has_passed = round.wait.is_none() || (is_same && self.last.has_passed);
        round.failing_since = if is_same && self.last.wait.is_some() { self.last.failing_since } else { round.at };
        Ok(round)
    }
}
