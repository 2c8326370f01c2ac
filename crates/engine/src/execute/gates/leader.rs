//! The gate for starting a stopped Patroni cluster. A member starts only after the cluster's last primary has become
//! the primary again.

use std::time::Duration;

use async_trait::async_trait;
use pinnace_core::change::ChangeRisk;
use pinnace_core::plan::{Direction, GateWait};
use pinnace_core::swarm::databases::Effort;
use pinnace_core::swarm::databases::patroni::{Member, MemberService};
use pinnace_core::text::sanitize::clean;

use super::patroni::client;
use super::{Gate, GateVerdict, Ruled};
use crate::execute::run::{ChangeRun, Turn};

pub(super) struct LeaderGate(pub MemberService);

#[async_trait]
impl Gate for LeaderGate {
    async fn before(&mut self, run: &mut ChangeRun, turn: Turn<'_>, waited: Duration) -> Ruled {
        let concern = ChangeRisk::WithoutLeader(turn.at);
        if turn.direction == Direction::Back || run.progress.answered.contains(&concern) {
            return Ok(GateVerdict::Pass);
        }
        let (leader, name) = (&self.0, clean(&self.0.member));
        let state = match client(run, turn.at, std::slice::from_ref(leader)).await?.survey(Effort::Ask).await {
            Ok(survey) => match survey.find(&leader.id).map(|(_, member)| member) {
                Some(member) if member.is_primary() => return Ok(GateVerdict::Pass),
                member => survey.silence.clone().or(member.map(Member::describe)).unwrap_or_default(),
            },
            Err(fault) => fault.why(),
        };
        let lack = format!("{name} was the last primary, and is not the primary again yet ({state})");
        if waited < run.options.stuck {
            return Ok(GateVerdict::Wait(GateWait::Cluster(lack)));
        }
        let text =
            format!("{lack}: continuing starts {}, which may be promoted without the newest rows", turn.step.name);
        Ok(GateVerdict::Ask(Some(concern), text))
    }
}
