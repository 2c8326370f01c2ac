//! The gate that runs the command in the `pinnace.step-down` label before a cluster member stops.

use std::time::Duration;

use async_trait::async_trait;
use pinnace_core::change::ChangeRisk;
use pinnace_core::finding::Code;
use pinnace_core::plan::{Direction, GateWait};
use pinnace_core::swarm::databases::labelled::{CommandAnswer, LabelledMember};
use pinnace_core::swarm::safety_labels::{READY_LABEL, STEP_DOWN_LABEL};
use pinnace_core::text::problem::Problem;

use super::peers::goes_back;
use super::ready::ask;
use super::{Gate, GateVerdict, Ruled};
use crate::execute::run::{ChangeRun, Turn};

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
        let answer = ask(run, (rule, STEP_DOWN_LABEL), own).await?.and_then(|mut answers| answers.pop());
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
