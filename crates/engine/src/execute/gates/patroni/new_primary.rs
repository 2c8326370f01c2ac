//! Watches the new primary after a switchover, before the old primary is updated. If the new image fails as the
//! primary, it is rolled back while one member still has the working image.
//!
//! `pinnace_core::swarm::databases::patroni` (`promotion.rs`) judges the new primary, and sets how long the watch
//! lasts.

use std::time::Duration;

use pinnace_core::change::{ChangeEventKind, ChangeRisk};
use pinnace_core::plan::{GateWait, StepState};
use pinnace_core::swarm::databases::Situation;
use pinnace_core::swarm::databases::patroni::{Member, NEW_PRIMARY, PatroniCluster, Promotion, PromotionCheck};
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::text::hint::Hint;
use pinnace_core::text::problem::Problem;

use super::PatroniGate;
use crate::execute::gates::GateVerdict;
use crate::execute::gates::peers::fail_later;
use crate::execute::lease::LeaseLost;
use crate::execute::run::{ChangeRun, Turn};

/// How long to keep trying to switch back to the old primary. A switchover succeeds only at a moment when the failing
/// primary is running. After this time, the failing member is rolled back, which makes Patroni elect another primary.
const SWITCH_BACK: Duration = Duration::from_secs(20);

#[derive(Default)]
pub(super) struct NewPrimary {
    state: NewPrimaryState,
    /// The time spent watching the new primary, which does not count towards the gate's time limit.
    pub watched: Duration,
}

#[derive(Default)]
enum NewPrimaryState {
    #[default]
    None,
    Watched(Promotion),
    Passed,
    Failed {
        service: ServiceId,
        problem: Problem,
        since: Duration,
    },
}

impl NewPrimary {
    pub(super) fn expect(&mut self, service: &ServiceId, now: Duration) {
        self.state = NewPrimaryState::Watched(Promotion::new(service.clone(), now));
    }

    /// Records the leader as failing if it crashes while being observed. A single reading is not enough, because the
    /// leader seems to work between crashes.
    pub(super) fn look_for_crash(&mut self, run: &mut ChangeRun, cluster: &PatroniCluster) {
        let Some(leader) = cluster.leader().and_then(|leader| leader.service.as_ref()) else { return };
        if !matches!(&self.state, NewPrimaryState::Watched(promotion) if promotion.service == *leader) {
            self.expect(leader, run.now());
        }
        if let NewPrimaryState::Watched(promotion) = &mut self.state
            && let PromotionCheck::Failed(_) = promotion.check(cluster, run.now())
        {
            run.progress.answered.insert(ChangeRisk::FailingPrimary(promotion.service.clone()));
        }
    }
}

impl PatroniGate {
    /// Watches a newly promoted primary. Returns a ruling while the step must wait or if the new primary fails, and
    /// `None` if the step may continue.
    pub(super) async fn watch_new_primary(
        &mut self,
        run: &mut ChangeRun,
        turn: Turn<'_>,
        cluster: &PatroniCluster,
        now: &Situation,
    ) -> Result<Option<GateVerdict>, LeaseLost> {
        if now.goes_back || !turn.step.updates_image() {
            return Ok(None);
        }
        // Patroni may have changed the primary by itself, or at the request of a previous owner of the change.
        let leader = cluster.leader().and_then(|leader| leader.service.as_ref()).filter(|id| **id != self.rule.service);
        if let (NewPrimaryState::None, Some(leader)) = (&self.new_primary.state, leader)
            && (now.has_switched || now.passed.contains(leader))
        {
            self.new_primary.expect(leader, run.now());
        }
        if let NewPrimaryState::Watched(promotion) = &mut self.new_primary.state {
            let service = promotion.service.clone();
            let member = cluster.member(&service).map_or_default(|member| member.title.clone());
            match promotion.check(cluster, run.now()) {
                PromotionCheck::Watching => {
                    return Ok(Some(GateVerdict::Wait(GateWait::NewPrimary { member, time: NEW_PRIMARY })));
                }
                PromotionCheck::Passed => {
                    self.new_primary = NewPrimary { state: NewPrimaryState::Passed, watched: NEW_PRIMARY }
                }
                PromotionCheck::Failed(what) => {
                    let problem = self.take_build_out(run, (&service, &member), what).await?;
                    self.new_primary.state = NewPrimaryState::Failed { service, problem, since: run.now() };
                }
            }
        }
        let NewPrimaryState::Failed { service, problem, since } = &self.new_primary.state else { return Ok(None) };
        let own = cluster.member(&self.rule.service);
        let leads_again = own.is_some_and(Member::is_primary);
        if !leads_again && run.now() < *since + SWITCH_BACK {
            let leader = cluster.leader().filter(|leader| !leader.is(&self.rule.service));
            if let Some((leader, own)) = leader.and_then(Member::named).zip(own.and_then(Member::named)) {
                self.switch_over(run, turn.at, [&leader, &own], true).await?;
            }
            return Ok(Some(GateVerdict::Wait(GateWait::Cluster(format!("{}; switching back", problem.why)))));
        }
        let note = if leads_again {
            "this member is the primary again, and keeps its current image"
        } else {
            "the switchover back to this member failed"
        };
        run.note(turn.at, note.to_owned());
        Ok(Some(match self.peers(run).step_of(service).filter(|at| run.state_of(*at) == StepState::Failed) {
            Some(unit) => {
                run.emit(ChangeEventKind::Preferred { unit });
                GateVerdict::Yield
            }
            None => GateVerdict::Fail(Problem::new(&problem.why, "roll the updated members back").not_started()),
        }))
    }

    /// Fails the step of a member that does not work as the primary, and the steps that gave other members the same
    /// image. Returns the problem to report.
    pub(super) async fn take_build_out(
        &self,
        run: &mut ChangeRun,
        (service, member): (&ServiceId, &str),
        what: &str,
    ) -> Result<Problem, LeaseLost> {
        let name = self.rule.cluster.iter().find(|known| known.id == *service).map_or(member, |known| &known.name);
        let problem = Problem::new(format!("{member} failed as the primary: {what}"), Hint::server_logs(name));
        let (peers, record) = (self.peers(run), run.record.clone());
        let build = |at: usize| record.plan.steps[at].image().map(|image| &image.to);
        let Some(first) = peers.step_of(service).filter(|at| run.state_of(*at) == StepState::Done) else {
            return Ok(problem);
        };
        run.progress.answered.insert(ChangeRisk::FailingPrimary(service.clone()));
        fail_later(run, first, problem.clone()).await?;
        for (at, _) in peers.0 {
            if run.state_of(at) == StepState::Done && build(at) == build(first) {
                let why = format!("runs the same image that failed on {member} as the primary");
                fail_later(run, at, Problem::new(why, format!("look at the logs of {member}"))).await?;
            }
        }
        Ok(problem)
    }
}
