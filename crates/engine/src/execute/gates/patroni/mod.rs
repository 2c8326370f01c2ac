//! The gate for a member of a Patroni cluster. Start at `PatroniGate::clear_way`.
//!
//! Before a step stops a member, the gate checks that the cluster can spare it, and switches over if the member is the
//! primary. Afterwards the gate waits until the member replicates again. The rules are in
//! `pinnace_core::swarm::databases::patroni` (`rules.rs`); this module applies them repeatedly, until they allow the
//! step or time runs out.
//!
//! - `new_primary.rs` watches the new primary after a switchover.
//! - `recovery.rs` waits for a restarted member to replicate.
//! - `failed_starts.rs` detects a member whose PostgreSQL cannot start.

mod failed_starts;
mod new_primary;
mod recovery;

use std::time::Duration;

use async_trait::async_trait;
use pinnace_core::change::{ChangeEventKind, ChangeRisk};
use pinnace_core::finding::Code;
use pinnace_core::journal::ChangeTicket;
use pinnace_core::plan::{Direction, GateWait, Step, StepState};
use pinnace_core::swarm::ServiceMode;
use pinnace_core::swarm::databases::patroni::{
    MemberCheck, MemberRule, MemberService, PatroniCluster, StopDecision, SurveySource,
};
use pinnace_core::swarm::databases::{Effort, Situation};
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::swarm::safety_labels::PATRONI_LABEL;
use pinnace_core::text::command::{Command, Flag};
use pinnace_core::text::hint::Hint;
use pinnace_core::text::problem::Problem;

use self::new_primary::NewPrimary;
use self::recovery::MemberRecovery;
use super::peers::{FIRST_PATIENCE, Peers, asking_in_rollback, fail_later, goes_back};
use super::{Gate, GateReading, GateVerdict, Ruled};
use crate::databases::{JobName, Patroni, Switchover};
use crate::execute::lease::LeaseLost;
use crate::execute::run::{ChangeRun, Turn};
use crate::execute::watch::Watch;

/// How long to wait after taking over a change, in case a switchover that the previous process requested still takes
/// effect.
const IN_FLIGHT: Duration = Duration::from_secs(15);
/// How long a replica may take to replay the WAL that it has received. A slower replica is treated as a delayed
/// replica.
const REPLAY: Duration = Duration::from_secs(5);

pub(super) struct PatroniGate {
    rule: MemberRule,
    /// The number of switchovers requested so far.
    attempts: usize,
    refusal: Option<Switchover>,
    new_primary: NewPrimary,
    /// The WAL position that the member had received when it was about to stop, and the time of that reading.
    unreplayed: Option<(u64, Duration)>,
    recovery: MemberRecovery,
}

/// Returns a Patroni client for the given members. The client may start helper jobs, so their name is first written to
/// the change's progress in the journal.
pub(super) async fn client<'a>(
    run: &'a mut ChangeRun,
    at: usize,
    services: &'a [MemberService],
) -> Result<Patroni<'a>, LeaseLost> {
    let job = JobName { name: run.announce_job(&(at + 1).to_string()).await?, change: run.record.change.to_string() };
    Ok(Patroni { docker: &run.cluster.docker, services, job })
}

#[async_trait]
impl Gate for PatroniGate {
    async fn before(&mut self, run: &mut ChangeRun, turn: Turn<'_>, waited: Duration) -> Ruled {
        if turn.step.image().is_none() && turn.direction == Direction::Back {
            return self.start_again(run, turn, waited).await;
        }
        let ruling = self.clear_way(run, turn, waited).await?;
        Ok(asking_in_rollback(run, turn, ruling))
    }

    async fn after(&mut self, run: &mut ChangeRun, watch: &mut Watch<'_>, sight: &mut GateReading<'_>) -> Ruled {
        // A stack file may edit a member and scale it to zero at the same time.
        if watch.turn.step.rewrite().is_some() && sight.look.service.mode == ServiceMode::Replicated(0) {
            return Ok(GateVerdict::Pass);
        }
        self.await_recovery(run, watch, sight).await
    }

    /// After a takeover, waits for any switchover that the change's previous process may have requested to take effect.
    async fn take_over(&self, run: &mut ChangeRun, _: Turn<'_>, _: &ChangeTicket) -> Ruled<()> {
        if !run.keeper.stored().has_switchover() {
            return Ok(());
        }
        run.trouble("a switchover may be under way; waiting for it");
        tokio::time::sleep(IN_FLIGHT).await;
        run.trouble("");
        run.write(|labels| labels.announce_switchover(None)).await
    }
}

impl PatroniGate {
    pub(super) fn new(rule: MemberRule) -> Self {
        let (new_primary, recovery) = (NewPrimary::default(), MemberRecovery::default());
        Self { rule, attempts: 0, refusal: None, new_primary, unreplayed: None, recovery }
    }

    /// Queries the state of the member's cluster. The inner error explains why the cluster cannot be judged, for
    /// example because Patroni is unreachable.
    async fn survey(
        &self,
        run: &mut ChangeRun,
        at: usize,
    ) -> Result<Result<(PatroniCluster, SurveySource), String>, LeaseLost> {
        let survey = match client(run, at, &self.rule.cluster).await?.survey(Effort::Ask).await {
            Ok(survey) => survey,
            Err(fault) => return Ok(Err(fault.why())),
        };
        let mut cluster = survey.find(&self.rule.service).map_or_default(|(cluster, _)| cluster.clone());
        for member in &mut cluster.members {
            let is_noted = |concern: fn(ServiceId) -> ChangeRisk| {
                member.service.clone().is_some_and(|id| run.progress.answered.contains(&concern(id)))
            };
            (member.is_delayed, member.has_failed) =
                (is_noted(ChangeRisk::DelayedReplica), is_noted(ChangeRisk::FailingPrimary));
        }
        let citus = cluster.is_citus.then(|| "this seems to be a Citus cluster, which is not supported".to_owned());
        Ok(survey.silence.or(citus).map_or(Ok((cluster, survey.source)), Err))
    }

    fn peers(&self, run: &ChangeRun) -> Peers {
        let is_other =
            |id: &ServiceId| *id != self.rule.service && self.rule.cluster.iter().any(|member| member.id == *id);
        Peers::find(run, |step: &Step| step.members().map(|rule| rule.service.clone()).filter(is_other).collect())
    }

    /// Delays a member's start when a Patroni cluster's scale-down is rolled back. Members start in the reverse order
    /// of stopping, and all but the first wait until the cluster has a primary again. A step that reactivates a node
    /// never waits.
    async fn start_again(
        &self,
        run: &mut ChangeRun,
        turn: Turn<'_>,
        waited: Duration,
    ) -> Result<GateVerdict, LeaseLost> {
        if turn.step.replicas().is_none() || self.peers(run).situation(run, turn).passed.is_empty() {
            return Ok(GateVerdict::Pass);
        }
        let lack = "the last primary has not become the primary again yet";
        Ok(match self.survey(run, turn.at).await? {
            Ok((cluster, _)) if cluster.primary().is_some() => GateVerdict::Pass,
            _ if waited < run.options.stuck => GateVerdict::Wait(GateWait::Cluster(lack.to_owned())),
            _ => {
                GateVerdict::Fail(Problem::new(lack, "start this member once the cluster has a primary").not_started())
            }
        })
    }

    /// Requests a switchover. The change's progress in the journal mentions the switchover while the request runs, so
    /// that a process that takes over can wait for it.
    async fn switch_over(
        &self,
        run: &mut ChangeRun,
        at: usize,
        [leader, candidate]: [&(ServiceId, String); 2],
        is_failing: bool,
    ) -> Result<Switchover, LeaseLost> {
        let wait = GateWait::Switchover { from: leader.1.clone(), to: candidate.1.clone() };
        run.show_wait(at, Some(wait.clone()), Vec::new());
        run.write(move |labels| labels.announce_switchover(Some(wait.to_string()))).await?;
        let answer = client(run, at, &self.rule.cluster).await?.switch_over(leader, candidate, is_failing).await;
        run.write(|labels| labels.announce_switchover(None)).await?;
        Ok(answer)
    }

    /// Checks whether a replica is a delayed replica before it stops, because such a replica does not stream again
    /// until it has replayed its WAL. Returns true while the answer is still unknown.
    fn may_be_delayed(&mut self, run: &mut ChangeRun, cluster: &PatroniCluster) -> bool {
        let member =
            cluster.member(&self.rule.service).filter(|member| member.streams == Some(true) && !member.is_delayed);
        let Some((received, replayed)) = member.and_then(|member| member.received.zip(member.position)) else {
            return false;
        };
        let (mark, since) = *self.unreplayed.get_or_insert((received, run.now()));
        if replayed < mark && run.now() >= since + REPLAY {
            run.progress.answered.insert(ChangeRisk::DelayedReplica(self.rule.service.clone()));
            return false;
        }
        replayed < mark
    }

    async fn clear_way(
        &mut self,
        run: &mut ChangeRun,
        turn: Turn<'_>,
        waited: Duration,
    ) -> Result<GateVerdict, LeaseLost> {
        let (peers, waited) = (self.peers(run), waited.saturating_sub(self.new_primary.watched));
        let now = Situation {
            has_switched: self.attempts > 0,
            has_lasted: waited >= FIRST_PATIENCE,
            ..peers.situation(run, turn)
        };
        let is_touched = peers.are_touched(run, turn);
        let patience =
            if is_touched || now.has_switched { run.options.stuck } else { FIRST_PATIENCE.min(run.options.stuck) };
        let is_late = waited >= patience;
        let is_alone = self.rule.cluster.len() == 1;
        // A member that has just failed with the new image is rolled back regardless of the other members.
        let is_beyond_harm = run.state_of(turn.at) == StepState::Failed && (is_alone || !run.progress.ordered_back);
        let mut seen = self.survey(run, turn.at).await?.map(|(cluster, _)| cluster);
        if let Ok(cluster) = &mut seen {
            cluster.forget_stopped(self.rule.stopped);
            if let Some(ruling) = self.watch_new_primary(run, turn, cluster, &now).await? {
                return Ok(ruling);
            }
        }
        // An earlier owner of the change may have made the planned switchover.
        let has_led = now.has_switched || (self.rule.switches_over && turn.direction == Direction::Forward);
        let is_rejoining = has_led && seen.as_ref().is_ok_and(|cluster| cluster.is_rejoining(&self.rule.service, &now));
        // pgEdge's control plane orders the restarts and switches over, but does not check that the cluster is healthy.
        let is_delegated = turn.step.via().is_some() && turn.direction == Direction::Forward;
        let problem = match seen {
            Err(_) if is_beyond_harm => return Ok(GateVerdict::Pass),
            Err(_) if is_delegated => {
                run.progress.answered.insert(ChangeRisk::WithoutPatroni(turn.at));
                return Ok(GateVerdict::Pass);
            }
            Err(why) if self.rule.was_reached || now.has_switched => {
                Problem::new(format!("Patroni cannot be reached: {why}"), "plan again")
            }
            // The plan has just warned that Patroni cannot be reached.
            Err(_) if self.rule.is_blind && !is_touched => return Ok(GateVerdict::Pass),
            // With a single member there is no order to keep, and the plan has warned that writes will stop.
            Err(_) if is_alone => {
                run.progress.answered.insert(ChangeRisk::WithoutPatroni(turn.at));
                return Ok(GateVerdict::Pass);
            }
            Err(why) => {
                let name = &turn.step.name;
                let text = format!(
                    "Patroni cannot be reached ({why}), so pinnace cannot switch over: check with `patronictl list` \
                     that {name} may stop"
                );
                return Ok(GateVerdict::Ask(Some(ChangeRisk::WithoutPatroni(turn.at)), text));
            }
            Ok(cluster) => match cluster.way(&self.rule, &now) {
                StopDecision::Clear(_) | StopDecision::First(_) | StopDecision::SwitchOver { .. } if is_delegated => {
                    return Ok(GateVerdict::Pass);
                }
                StopDecision::Clear(_) if is_rejoining && waited < run.options.stuck => {
                    return Ok(GateVerdict::Wait(GateWait::Cluster(
                        "the member has not rejoined as a replica yet".to_owned(),
                    )));
                }
                StopDecision::Clear(_) if !now.is_drain && self.may_be_delayed(run, &cluster) => {
                    return Ok(GateVerdict::Wait(GateWait::Cluster(
                        "the member has not replayed all received WAL yet".to_owned(),
                    )));
                }
                StopDecision::Clear(cost) => {
                    run.progress.answered.remove(&ChangeRisk::FailingPrimary(self.rule.service.clone()));
                    if is_rejoining {
                        run.note(
                            turn.at,
                            "the member did not rejoin as a replica in time; stopping it anyway".to_owned(),
                        );
                    }
                    if let Some(cost) = cost {
                        run.note(turn.at, cost.to_owned());
                    } else if now.has_switched
                        && let Some(primary) = cluster.primary()
                    {
                        run.note(turn.at, format!("{} is now the primary", primary.title));
                    }
                    return Ok(GateVerdict::Pass);
                }
                StopDecision::First(service) => {
                    run.emit(ChangeEventKind::Preferred { unit: peers.step_of(&service).unwrap_or(turn.at) });
                    return Ok(GateVerdict::Yield);
                }
                StopDecision::Unsettled(why) => {
                    self.new_primary.look_for_crash(run, &cluster);
                    return Ok(GateVerdict::Wait(GateWait::Cluster(why.to_owned())));
                }
                StopDecision::SwitchOver { .. } if is_late && now.has_switched => {
                    return Ok(GateVerdict::Fail(self.not_switched(run, turn, self.refusal.clone())));
                }
                StopDecision::SwitchOver { leader, candidates } => {
                    let candidate = &candidates[self.attempts % candidates.len()];
                    self.attempts += 1;
                    let answer = self.switch_over(run, turn.at, [&leader, candidate], false).await?;
                    match answer.status {
                        200 => {
                            self.new_primary.expect(&candidate.0, run.now());
                            return Ok(GateVerdict::Hold);
                        }
                        401 | 403 => return Ok(GateVerdict::Fail(self.not_switched(run, turn, Some(answer)))),
                        _ => self.refusal = Some(answer),
                    }
                    self.not_switched(run, turn, self.refusal.clone())
                }
                StopDecision::Blocked(Code::PatroniPaused, problem) => {
                    return Ok(GateVerdict::Fail(problem.not_started()));
                }
                StopDecision::Blocked(code, Problem { why, hint, .. }) if is_late => {
                    // If a member that passed its gate has broken since, fail that member's step instead.
                    let can_tell = code != Code::DcsDown && cluster.primary().is_some();
                    if turn.direction == Direction::Forward && !now.is_drain && can_tell {
                        for (at, service) in peers.0 {
                            if let (StepState::Done, MemberCheck::Waits(lack)) =
                                (run.state_of(at), cluster.gate(&service, Some(0)))
                            {
                                fail_later(run, at, lack.causing("became unhealthy after it was ready")).await?;
                                return Ok(GateVerdict::Yield);
                            }
                        }
                    }
                    let hint = hint + format!("; to override this, plan again with `--allow {code}`");
                    return Ok(GateVerdict::Fail(Problem::new(why, hint).not_started()));
                }
                StopDecision::Blocked(_, problem) => problem,
            },
        };
        if (is_late && self.attempts == 0) || waited >= patience.saturating_mul(2) {
            return Ok(GateVerdict::Fail(problem.not_started()));
        }
        Ok(GateVerdict::Wait(GateWait::Cluster(problem.why)))
    }

    fn not_switched(&self, run: &ChangeRun, turn: Turn<'_>, answer: Option<Switchover>) -> Problem {
        let Switchover { status, text } =
            answer.unwrap_or(Switchover { status: 0, text: "the primary did not change".to_owned() });
        let hint: Hint = match status {
            412 | 503 => {
                "plan again later: Patroni keeps the old address of a replaced member for up to 10 minutes".into()
            }
            // In a pgEdge database, Patroni refuses `patronictl`.
            _ if self.rule.db_node().is_some() && goes_back(run, turn) => {
                Command::rollback(&run.record.plan.group.to_string()) + " tries again"
            }
            _ if self.rule.db_node().is_some() => {
                "plan again with " + Flag::ViaControlPlane + ", which does the switchover"
            }
            401 => format!(
                "set the label `{PATRONI_LABEL}` to `secret=NAME,user=NAME`, with the secret that \
                 contains Patroni's REST password, and plan again"
            )
            .into(),
            _ => "switch over with `patronictl switchover`, and plan again".into(),
        };
        Problem::new(format!("the switchover failed, so the primary was not touched: {text}"), hint)
    }
}
