//! The gate of a member of a Patroni cluster: it clears the way before a step stops the member, and afterwards waits until it
//! replicates. The rules are in the core; here they are asked again and again, until they allow the step or their time is up.

use std::time::Duration;

use futures_util::future::BoxFuture;
use pinnace_core::change::{ChangeEventKind, Concern, Verdict};
use pinnace_core::journal::{ChangeSlot, Direction, StepState};
use pinnace_core::plan::GateWait;
use pinnace_core::plan::finding::Code;
use pinnace_core::swarm::TaskState;
use pinnace_core::swarm::databases::Effort;
use pinnace_core::swarm::databases::patroni::{MemberCheck, MemberRule, PatroniCluster, Situation, Survey, Way};
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::swarm::safety_labels::PATRONI_LABEL;
use pinnace_core::text::problem::Problem;
use pinnace_core::time::span;

use super::{AGAIN, Gate, Ruled, Ruling, Sight};
use crate::databases::{JobName, Patroni, Switchover};
use crate::execute::drivers::spec_edit::watch::Watch;
use crate::execute::lease::LeaseLost;
use crate::execute::run::{ChangeRun, Turn};

/// The time for which a cluster may be out of order before the change has touched it: one round of Patroni's loop.
const FIRST_PATIENCE: Duration = Duration::from_secs(12);
/// The time for which a switchover of an earlier owner may still take effect.
const IN_FLIGHT: Duration = Duration::from_secs(15);

pub(super) struct PatroniGate {
    rule: MemberRule,
    /// How many switchovers were asked for, and the last refusal.
    attempts: usize,
    refusal: Option<Switchover>,
    recovery: Recovery,
}

/// How far a restarted member has come.
#[derive(Default)]
struct Recovery {
    /// Since when it makes no progress: it has the limit once to start, and once more to catch up.
    since: Option<Duration>,
    /// The primary's position at the last look, and the member's.
    mark: Option<u64>,
    position: Option<u64>,
    /// The time of the last look, and what was missing then.
    looked: Option<Duration>,
    lack: Problem,
    has_passed: bool,
}

/// A step that stops another member of the cluster.
struct Peer {
    at: usize,
    service: ServiceId,
}

impl Gate for PatroniGate {
    fn before<'a>(&'a mut self, run: &'a mut ChangeRun, turn: Turn<'a>, waited: Duration) -> Ruled<'a> {
        Box::pin(async move {
            let is_forward = turn.direction == Direction::Forward;
            // A node that is made active again stops nothing.
            if turn.step.image().is_none() && !is_forward {
                return Ok(Ruling::Pass);
            }
            Ok(match self.clear_way(run, turn, waited).await? {
                // A rollback is not over because of that: the step stays to be taken.
                Ruling::Fail(Problem { why, hint }) if run.record.plan.is_rollback() && is_forward => {
                    Ruling::Ask(None, format!("{why}; {hint}. To continue tries again, and to keep ends this change"))
                }
                ruling => ruling,
            })
        })
    }

    fn after<'a>(
        &'a mut self,
        run: &'a mut ChangeRun,
        watch: &'a mut Watch<'_>,
        sight: &'a mut Sight<'_>,
    ) -> Ruled<'a> {
        Box::pin(async move {
            let has_started = sight.look.tasks.iter().any(|task| {
                task.desired == TaskState::Running
                    && matches!(task.state, TaskState::Starting | TaskState::Running)
                    && sight.look.is_fresh(task)
            });
            if watch.turn.step.image().is_none() || !has_started || self.recovery.has_passed {
                return Ok(Ruling::Pass);
            }
            let now = run.now();
            let (lack, ruling) = match &sight.verdict {
                // The member is not asked while the engine watches its running task. On the way back there is nothing better to
                // return to, so a slow start is waited for like that of any service.
                Verdict::Pending(wait)
                    if !wait.is_stuck() && (!watch.up.value.is_empty() || goes_back(run, watch.turn)) =>
                {
                    self.recovery.since = None;
                    return Ok(Ruling::Pass);
                }
                Verdict::Pending(wait) => {
                    (Problem::new(wait.to_string(), "`l` (`pinnace logs`) shows what its server says"), Ruling::Pass)
                }
                Verdict::Converged => {
                    if self.recovery.looked.is_none() {
                        self.recovery.since = None;
                    }
                    if self.recovery.looked.is_none_or(|last| now >= last + AGAIN)
                        && self.has_recovered(run, watch).await?
                    {
                        self.recovery.has_passed = true;
                        return Ok(Ruling::Pass);
                    }
                    (self.recovery.lack.clone(), Ruling::Wait(GateWait::Cluster(self.recovery.lack.why.clone())))
                }
                _ => return Ok(Ruling::Pass),
            };
            if now.saturating_sub(*self.recovery.since.get_or_insert(now)) < run.options.stuck {
                return Ok(ruling);
            }
            Ok(Ruling::Fail(lack.causing(&format!("its gate failed after {}", span(run.options.stuck)))))
        })
    }

    /// Gives a switchover that was announced the time to take effect.
    fn take_over<'a>(
        &'a self,
        run: &'a mut ChangeRun,
        _: Turn<'a>,
        _: &'a ChangeSlot,
    ) -> BoxFuture<'a, Result<(), LeaseLost>> {
        Box::pin(async move {
            if !run.keeper.stored().has_switchover() {
                return Ok(());
            }
            run.trouble("a switchover may be under way; waiting for it");
            tokio::time::sleep(IN_FLIGHT).await;
            run.trouble("");
            run.write(|labels| labels.announce_switchover(None)).await
        })
    }
}

impl PatroniGate {
    pub(super) fn new(rule: MemberRule) -> Self {
        Self { rule, attempts: 0, refusal: None, recovery: Recovery::default() }
    }

    async fn patroni<'a>(&'a self, run: &'a mut ChangeRun, at: usize) -> Result<Patroni<'a>, LeaseLost> {
        let job =
            JobName { name: run.announce_job(&(at + 1).to_string()).await?, change: run.record.change.to_string() };
        Ok(Patroni { docker: &run.cluster.docker, services: &self.rule.cluster, job })
    }

    /// Looks at the member's cluster; `Err` holds why Patroni says nothing although members run.
    async fn survey(&self, run: &mut ChangeRun, at: usize) -> Result<Result<Survey, String>, LeaseLost> {
        Ok(match self.patroni(run, at).await?.survey(Effort::Ask).await {
            Ok(Survey { silence: Some(why), .. }) => Err(why),
            survey => survey.map_err(|fault| fault.why()),
        })
    }

    fn cluster(&self, survey: &Survey) -> PatroniCluster {
        survey.find(&self.rule.service).map(|(cluster, _)| cluster.clone()).unwrap_or_default()
    }

    fn peers(&self, run: &ChangeRun) -> Vec<Peer> {
        let mut peers = Vec::new();
        for (at, step) in run.record.plan.active() {
            for MemberRule { service, .. } in step.members() {
                if *service != self.rule.service && self.rule.cluster.iter().any(|one| one.id == *service) {
                    peers.push(Peer { at, service: service.clone() });
                }
            }
        }
        peers
    }

    fn situation(&self, run: &ChangeRun, turn: Turn<'_>) -> Situation {
        let mut now = Situation {
            goes_back: goes_back(run, turn),
            is_drain: turn.step.image().is_none(),
            has_switched: self.attempts > 0,
            ..Situation::default()
        };
        let all_go_back = run.progress.ordered_back && run.progress.not_back.is_empty();
        for Peer { at, service } in self.peers(run) {
            match (run.state_of(at), turn.direction) {
                (StepState::Done, Direction::Forward) | (StepState::RolledBack, Direction::Back) => {
                    now.passed.push(service);
                }
                (state, Direction::Forward) if state.is_open() => now.waiting.push(service),
                (_, Direction::Forward) => now.has_failed |= !now.goes_back,
                (_, Direction::Back) if all_go_back && run.progress.carries(at) => now.waiting.push(service),
                (_, Direction::Back) => {}
            }
        }
        now
    }

    async fn clear_way(&mut self, run: &mut ChangeRun, turn: Turn<'_>, waited: Duration) -> Result<Ruling, LeaseLost> {
        let peers = self.peers(run);
        let now = self.situation(run, turn);
        let is_touched =
            turn.direction == Direction::Back || peers.iter().any(|peer| run.state_of(peer.at) != StepState::Untouched);
        let patience =
            if is_touched || now.has_switched { run.options.stuck } else { FIRST_PATIENCE.min(run.options.stuck) };
        let is_late = waited >= patience;
        let is_alone = self.rule.cluster.len() == 1;
        // A member that has just failed with the new image goes back whatever the others do.
        let is_beyond_harm = run.state_of(turn.at) == StepState::Failed && (is_alone || !run.progress.ordered_back);
        let problem = match self.survey(run, turn.at).await?.map(|survey| self.cluster(&survey)) {
            Err(_) if is_beyond_harm => return Ok(Ruling::Pass),
            Err(why) if self.rule.was_reached || now.has_switched => {
                Problem::new(format!("Patroni cannot be reached: {why}"), "plan again")
            }
            // The plan has just said so.
            Err(_) if self.rule.is_blind && !is_touched => return Ok(Ruling::Pass),
            // The only member has no order to keep, and the plan has said that writes stop.
            Err(_) if is_alone => {
                run.progress.answered.insert(Concern::WithoutPatroni(turn.at));
                return Ok(Ruling::Pass);
            }
            Err(why) => {
                let name = &turn.step.name;
                let text =
                    format!("Patroni cannot be reached ({why}): check with `patronictl list` that {name} may stop");
                return Ok(Ruling::Ask(Some(Concern::WithoutPatroni(turn.at)), text));
            }
            Ok(cluster) => match cluster.way(&self.rule, &now) {
                Way::Clear(cost) => {
                    if let Some(cost) = cost {
                        run.note(turn.at, cost.to_owned());
                    } else if now.has_switched
                        && let Some(primary) = cluster.primary()
                    {
                        run.note(turn.at, format!("the primary is {} now", primary.title));
                    }
                    return Ok(Ruling::Pass);
                }
                Way::First(service) => {
                    if let Some(peer) = peers.iter().find(|peer| peer.service == service) {
                        run.emit(ChangeEventKind::Preferred { unit: peer.at });
                    }
                    return Ok(Ruling::Yield);
                }
                Way::SwitchOver { .. } if is_late && now.has_switched => {
                    return Ok(Ruling::Fail(not_switched(self.refusal.take())));
                }
                Way::SwitchOver { leader, candidates } => {
                    let candidate = &candidates[self.attempts % candidates.len()];
                    self.attempts += 1;
                    let wait = GateWait::Switchover { from: leader.1.clone(), to: candidate.1.clone() };
                    run.show_wait(turn.at, Some(wait.clone()), Vec::new());
                    run.write(move |labels| labels.announce_switchover(Some(wait.to_string()))).await?;
                    let answer = self.patroni(run, turn.at).await?.switch_over(&leader, candidate).await;
                    run.write(|labels| labels.announce_switchover(None)).await?;
                    match answer.status {
                        200 => return Ok(Ruling::Hold),
                        401 | 403 => return Ok(Ruling::Fail(not_switched(Some(answer)))),
                        _ => self.refusal = Some(answer),
                    }
                    not_switched(self.refusal.clone())
                }
                Way::Blocked(Code::PatroniPaused, problem) => return Ok(Ruling::Fail(problem.causing("not started"))),
                Way::Blocked(code, Problem { why, hint }) if is_late => {
                    // If a member that passed its gate has broken since, that one fails instead.
                    if turn.direction == Direction::Forward && !now.is_drain && cluster.primary().is_some() {
                        for Peer { at, service } in peers {
                            if let (StepState::Done, MemberCheck::Waits(lack)) =
                                (run.state_of(at), cluster.gate(&service, Some(0)))
                            {
                                run.fail(at, lack.causing("after it had passed its gate"));
                                run.mark(at, StepState::Failed, run.doubt).await?;
                                return Ok(Ruling::Yield);
                            }
                        }
                    }
                    let hint = format!("{hint}; if you know better, plan again with `--allow {code}`");
                    return Ok(Ruling::Fail(Problem::new(why, hint).causing("not started")));
                }
                Way::Blocked(_, problem) => problem,
            },
        };
        if (is_late && self.attempts == 0) || waited >= patience.saturating_mul(2) {
            return Ok(Ruling::Fail(problem.causing("not started")));
        }
        Ok(Ruling::Wait(GateWait::Cluster(problem.why)))
    }

    /// Looks at a restarted member once, and remembers what it lacks.
    async fn has_recovered(&mut self, run: &mut ChangeRun, watch: &mut Watch<'_>) -> Result<bool, LeaseLost> {
        let is_waived = self.rule.is_blind || run.progress.answered.contains(&Concern::WithoutPatroni(watch.turn.at));
        match self.survey(run, watch.turn.at).await? {
            Err(_) if is_waived => {
                watch.note(run, "its replication was not checked: Patroni cannot be reached".to_owned());
                return Ok(true);
            }
            Err(why) => {
                self.recovery.lack = Problem::new(
                    format!("Patroni cannot be reached: {why}"),
                    "`l` (`pinnace logs`) shows what it says",
                );
            }
            Ok(survey) => {
                let cluster = self.cluster(&survey);
                match cluster.gate(&self.rule.service, self.recovery.mark) {
                    MemberCheck::Waits(lack) => self.recovery.lack = lack,
                    MemberCheck::Passed(proof) => {
                        watch.settle = Duration::ZERO;
                        watch.note(run, format!("{proof} (asked by {})", survey.source.label()));
                        return Ok(true);
                    }
                }
                self.recovery.mark = cluster.primary().and_then(|primary| primary.position);
                if let Some((_, member)) = survey.find(&self.rule.service)
                    && member.streams == Some(true)
                    && member.position > self.recovery.position
                {
                    self.recovery.position = member.position;
                    self.recovery.since = None;
                }
            }
        }
        self.recovery.looked = Some(run.now());
        Ok(false)
    }
}

fn goes_back(run: &ChangeRun, turn: Turn<'_>) -> bool {
    turn.direction == Direction::Back || run.record.plan.is_rollback()
}

fn not_switched(answer: Option<Switchover>) -> Problem {
    let Switchover { status, text } =
        answer.unwrap_or(Switchover { status: 0, text: "the primary is the same".to_owned() });
    let hint = match status {
        401 => format!(
            "name the secret with the REST password in the label `{PATRONI_LABEL}` (`secret=NAME,user=NAME`), and plan again"
        ),
        412 | 503 => {
            "plan again later: Patroni keeps the old address of a replaced member for up to 10 minutes".to_owned()
        }
        _ => "switch over with `patronictl switchover`, and plan again".to_owned(),
    };
    Problem::new(format!("no switchover, so the primary was not touched: {text}"), hint)
}
