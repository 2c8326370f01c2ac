//! The gate that runs the command in the `pinnace.step-down` label before a cluster member stops.
//!
//! Each change of the leader interrupts the clients. A leader that stepped down first would hand over to a member that
//! has yet to restart, so the command may ask for the other members to go first.

use std::time::Duration;

use async_trait::async_trait;
use pinnace_core::change::{ChangeEventKind, ChangeRisk};
use pinnace_core::finding::Code;
use pinnace_core::plan::{Direction, GateWait};
use pinnace_core::swarm::databases::labelled::{CommandAnswer, LabelledMember};
use pinnace_core::swarm::safety_labels::{READY_LABEL, STEP_DOWN_LABEL};
use pinnace_core::text::problem::Problem;

use super::peers::{Peers, goes_back};
use super::ready::{ask, ask_with};
use super::{Gate, GateVerdict, Ruled};
use crate::execute::run::{ChangeRun, Told, Turn};

/// Tells the command that other members have yet to restart.
const MAY_WAIT: &str = "PINNACE_MAY_WAIT=1";
/// The exit code with which the command lets those members go first. It is `EX_TEMPFAIL` of `sysexits.h`.
const LATER: CommandAnswer = CommandAnswer::Exit(75);

pub(super) struct StepDownGate(pub LabelledMember);

#[async_trait]
impl Gate for StepDownGate {
    async fn before(&mut self, run: &mut ChangeRun, turn: Turn<'_>, _: Duration) -> Ruled {
        let rule = &self.0;
        // Reactivating a node or starting a service again stops no member.
        if turn.direction == Direction::Back && turn.step.image().is_none() {
            return Ok(GateVerdict::Pass);
        }
        let own = std::slice::from_ref(&rule.service);
        let running = format!("running `{STEP_DOWN_LABEL}` of {}", rule.name(&rule.service));
        run.show_wait(turn.at, Some(GateWait::Cluster(running)), Vec::new());
        let first = member_to_wait_for(run, rule, turn);
        let answers = ask_with(run, (rule, STEP_DOWN_LABEL), own, first.map(|_| MAY_WAIT)).await?;
        let answer = answers.and_then(|mut answers| answers.pop());
        if let Some(unit) = first
            && answer.as_ref().is_some_and(|(_, answer)| *answer == LATER)
        {
            run.emit(ChangeEventKind::Preferred { unit });
            return Ok(GateVerdict::Yield);
        }
        let Some((_, answer)) = answer.filter(|(_, result)| !result.passes() && *result != CommandAnswer::NoTask)
        else {
            return Ok(GateVerdict::Pass);
        };
        let why = rule.describe(STEP_DOWN_LABEL, &rule.service, &answer);
        let is_repair = run.progress.answered.contains(&ChangeRisk::BrokenCluster(turn.at))
            || ask(run, (rule, READY_LABEL), own).await?.is_some_and(|all| all[0].1.fails());
        if is_repair || goes_back(run, turn) || rule.allows_not_whole {
            run.note(turn.at, format!("{why}; stopping the member anyway"));
            return Ok(GateVerdict::Pass);
        }
        let hint = format!(
            "run the command by hand to see why; to stop the member anyway, plan again with `--allow {}`",
            Code::ClusterNotWhole
        );
        Ok(GateVerdict::Fail(Problem::new(why, hint).not_started()))
    }
}

/// Returns the step of another member that could go first. A member may wait only once for the same members, so that
/// two cannot wait for each other for ever.
fn member_to_wait_for(run: &mut ChangeRun, rule: &LabelledMember, turn: Turn<'_>) -> Option<usize> {
    let peers = Peers::of_labelled(run, rule);
    let now = peers.situation(run, turn);
    let first = peers.step_of(now.waiting.first()?).filter(|_| !now.is_drain && !now.goes_back)?;
    run.told.insert(Told::MayWait { step: turn.at, members: now.waiting.len() }).then_some(first)
}
