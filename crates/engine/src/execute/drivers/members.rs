//! What a step does around the members of Patroni clusters: it clears the way before it stops one, and holds one at its gate
//! afterwards. The rules are in the core; here they are asked again and again, until they allow the step or their time is up.

use std::time::Duration;

use pinnace_core::change::{ChangeEventKind, OperatorCommand, Verdict};
use pinnace_core::journal::{Direction, StepState};
use pinnace_core::plan::finding::Code;
use pinnace_core::swarm::databases::Effort;
use pinnace_core::swarm::databases::patroni::{Gate, LABEL, MemberRule, PatroniCluster, Situation, Survey, Way};
use pinnace_core::swarm::id::ServiceId;
use pinnace_core::text::problem::Problem;
use pinnace_core::time::span;

use super::Turn;
use super::spec_edit::watch::Watch;
use crate::databases::{JobName, Patroni, Switchover};
use crate::execute::lease::LeaseLost;
use crate::execute::run::ChangeRun;

/// The pause between two looks at a cluster.
const LOOK: Duration = Duration::from_secs(1);
/// The time for which a cluster may be out of order before the change has touched it: one round of Patroni's loop.
const FIRST_PATIENCE: Duration = Duration::from_secs(12);
/// The time for which a switchover of an earlier owner may still take effect.
const IN_FLIGHT: Duration = Duration::from_secs(15);

pub(super) enum Clearance {
    Clear,
    Refused(Problem),
    /// The loop has something else to do first.
    Later,
}

/// What the gate of a member remembers.
#[derive(Default)]
pub(super) struct GateMemory {
    /// Since when the member makes no progress: it has the limit once to start, and once more to catch up.
    since: Option<Duration>,
    /// The primary's position at the last look, and the member's.
    mark: Option<u64>,
    position: Option<u64>,
    /// The time of the last look, and what was missing then.
    last: Option<(Duration, Problem)>,
    has_passed: bool,
    /// Why the gate failed.
    pub failure: Option<Problem>,
}

impl ChangeRun {
    fn patroni<'a>(&'a self, at: usize, rule: &'a MemberRule) -> Patroni<'a> {
        let change = self.record.change.to_string();
        let job = JobName { name: format!("pinnace-{change}-{}", at + 1), change };
        Patroni { docker: &self.cluster.docker, services: &rule.cluster, job }
    }

    /// Looks at the cluster of a member; `Err` holds why Patroni says nothing although members run.
    async fn look(
        &mut self,
        at: usize,
        rule: &MemberRule,
    ) -> Result<Result<(Survey, PatroniCluster), String>, LeaseLost> {
        self.announce_job(self.patroni(at, rule).job.name).await?;
        self.keeper.fresh().await?;
        let survey = self.patroni(at, rule).survey(Effort::Ask).await.map_err(|fault| fault.why());
        Ok(survey.and_then(|survey| {
            let cluster = survey.find(&rule.service).map(|(cluster, _)| cluster.clone()).unwrap_or_default();
            match &survey.silence {
                Some(why) => Err(why.clone()),
                None => Ok((survey, cluster)),
            }
        }))
    }

    /// Returns the steps that stop the other members of a rule's cluster, with the services of those members.
    fn peers(&self, rule: &MemberRule) -> Vec<(usize, ServiceId)> {
        let rules =
            self.record.plan.active().flat_map(|(at, step)| step.members.iter().map(move |other| (at, &other.service)));
        let is_peer =
            |service: &ServiceId| *service != rule.service && rule.cluster.iter().any(|one| one.id == *service);
        rules.filter(|(_, service)| is_peer(service)).map(|(at, service)| (at, service.clone())).collect()
    }

    fn goes_back(&self, turn: Turn<'_>) -> bool {
        turn.direction == Direction::Back || self.record.plan.is_rollback()
    }

    fn situation(&self, turn: Turn<'_>, rule: &MemberRule) -> Situation {
        let is_forward = turn.direction == Direction::Forward;
        let goes_back = self.goes_back(turn);
        let mut now = Situation { goes_back, is_drain: turn.step.image().is_none(), ..Situation::default() };
        for (at, service) in self.peers(rule) {
            match (self.state_of(at), is_forward) {
                (StepState::Untouched | StepState::Updating | StepState::RollingBack, true) => {
                    now.waiting.push(service);
                }
                (StepState::Done, true) | (StepState::RolledBack, false) => now.passed.push(service),
                (_, true) => now.has_failed |= !goes_back,
                (_, false) => {
                    let is_left = self.progress.carries(at) && self.progress.not_back.is_empty();
                    now.waiting.extend((is_left && self.progress.ordered_back).then_some(service));
                }
            }
        }
        now
    }

    /// Does what has to happen before a step stops members.
    pub(super) async fn clear_way(&mut self, turn: Turn<'_>) -> Result<Clearance, LeaseLost> {
        // A node that is made active again stops nothing.
        let stops = turn.step.image().is_some() || turn.direction == Direction::Forward;
        for rule in turn.step.members.iter().filter(|_| stops) {
            let cleared = self.clear_member(turn, rule).await?;
            self.waits(turn.at, "");
            match cleared {
                Clearance::Clear => {}
                // A rollback is not over because of that: the step stays to be taken.
                Clearance::Refused(Problem { why, hint })
                    if self.record.plan.is_rollback() && turn.direction == Direction::Forward =>
                {
                    self.stop_for(
                        turn.at,
                        &format!("{why}; {hint}. To continue tries again, and to keep ends this change"),
                    );
                    return Ok(Clearance::Later);
                }
                other => return Ok(other),
            }
        }
        Ok(Clearance::Clear)
    }

    async fn clear_member(&mut self, turn: Turn<'_>, rule: &MemberRule) -> Result<Clearance, LeaseLost> {
        let (clock, mut now) = (self.cluster.docker.clock(), self.situation(turn, rule));
        let is_touched = turn.direction == Direction::Back
            || self.peers(rule).iter().any(|(at, _)| self.state_of(*at) != StepState::Untouched);
        let (began, mut attempts, mut refusal) = (clock.boottime(), 0, None);
        loop {
            let patience =
                if is_touched || attempts > 0 { self.options.stuck } else { FIRST_PATIENCE.min(self.options.stuck) };
            let is_late = clock.boottime().saturating_sub(began) >= patience;
            let problem = match self.look(turn.at, rule).await? {
                Err(why) if !rule.was_reached && attempts == 0 => {
                    return Ok(self.without_patroni(turn, rule, is_touched, &why));
                }
                Err(_) if self.is_beyond_harm(turn, rule) => return Ok(Clearance::Clear),
                Err(why) => Problem::new(format!("Patroni cannot be reached: {why}"), "plan again"),
                Ok((_, cluster)) => match cluster.way(rule, &now) {
                    Way::Clear(cost) => {
                        let primary = cluster.primary().filter(|_| now.has_switched);
                        let switched = primary.map(|one| format!("the primary is {} now", one.title));
                        if let Some(text) = cost.map(str::to_owned).or(switched) {
                            self.note(turn.at, text);
                        }
                        return Ok(Clearance::Clear);
                    }
                    Way::First(other) => {
                        self.instead =
                            self.peers(rule).into_iter().find(|(_, service)| *service == other).map(|(at, _)| at);
                        return Ok(Clearance::Later);
                    }
                    Way::SwitchOver { .. } if is_late && attempts > 0 => {
                        return Ok(Clearance::Refused(not_switched(refusal)));
                    }
                    Way::SwitchOver { leader, candidates } => {
                        let answer =
                            self.switch_over(turn.at, rule, &leader, &candidates[attempts % candidates.len()]).await?;
                        (attempts, now.has_switched) = (attempts + 1, true);
                        match answer.status {
                            200 => continue,
                            401 | 403 => return Ok(Clearance::Refused(not_switched(Some(answer)))),
                            _ => not_switched(Some(refusal.insert(answer).clone())),
                        }
                    }
                    Way::Blocked(code, problem) if is_late || code == Code::PatroniPaused => {
                        return self.blocked(turn, rule, &cluster, (code, problem)).await;
                    }
                    Way::Blocked(_, problem) => problem,
                },
            };
            if is_late && attempts == 0 || clock.boottime().saturating_sub(began) >= 2 * patience {
                return Ok(Clearance::Refused(problem.causing("not started")));
            }
            self.waits(turn.at, &problem.why);
            tokio::time::sleep(LOOK).await;
            self.take_orders();
            if self.is_called_off(turn) {
                return Ok(Clearance::Later);
            }
        }
    }

    /// Returns whether an order or a rollback ends the wait for a member.
    fn is_called_off(&self, turn: Turn<'_>) -> bool {
        matches!(self.progress.order, Some(OperatorCommand::Detach | OperatorCommand::KeepAsIs))
            || (turn.direction == Direction::Forward && (self.progress.order.is_some() || self.progress.going_back))
    }

    /// Returns whether a member has just failed with the new image, so that it goes back whatever the others do.
    fn is_beyond_harm(&self, turn: Turn<'_>, rule: &MemberRule) -> bool {
        self.state_of(turn.at) == StepState::Failed && (rule.cluster.len() == 1 || !self.progress.ordered_back)
    }

    /// Refuses a step. If a member that passed its gate has broken since, that one fails instead.
    async fn blocked(
        &mut self,
        turn: Turn<'_>,
        rule: &MemberRule,
        cluster: &PatroniCluster,
        (code, problem): (Code, Problem),
    ) -> Result<Clearance, LeaseLost> {
        let restarts =
            turn.direction == Direction::Forward && turn.step.image().is_some() && code != Code::PatroniPaused;
        for (at, service) in self.peers(rule).into_iter().filter(|_| restarts && cluster.primary().is_some()) {
            if let (StepState::Done, Gate::Waits(why)) = (self.state_of(at), cluster.gate(&service, Some(0))) {
                self.fail(at, why.causing("after it had passed its gate"));
                return self.mark(at, StepState::Failed, self.doubt).await.map(|()| Clearance::Later);
            }
        }
        let allow = if code == Code::PatroniPaused {
            String::new()
        } else {
            format!("; if you know better, plan again with `--allow {code}`")
        };
        Ok(Clearance::Refused(Problem::new(problem.why, problem.hint + &allow).causing("not started")))
    }

    /// Pauses before a member of a cluster whose Patroni never answered, unless the plan has just said so.
    fn without_patroni(&mut self, turn: Turn<'_>, rule: &MemberRule, is_touched: bool, why: &str) -> Clearance {
        let question = format!("check with `patronictl list` that {} may stop", turn.step.name);
        let is_answered = self.answered.iter().any(|text| text.contains(&question));
        if is_answered || (rule.is_blind && !is_touched) || self.is_beyond_harm(turn, rule) {
            return Clearance::Clear;
        }
        // The only member has no order to keep, and the plan has said that writes stop.
        if rule.cluster.len() == 1 {
            self.answered.push(question);
            return Clearance::Clear;
        }
        self.stop_for(turn.at, &format!("Patroni cannot be reached ({why}): {question}"));
        Clearance::Later
    }

    async fn switch_over(
        &mut self,
        at: usize,
        rule: &MemberRule,
        leader: &(ServiceId, String),
        candidate: &(ServiceId, String),
    ) -> Result<Switchover, LeaseLost> {
        let what = format!("switchover from {} to {}", leader.1, candidate.1);
        self.waits(at, &what);
        self.write(move |labels| labels.announce_switchover(Some(what))).await?;
        self.keeper.fresh().await?;
        let answer = self.patroni(at, rule).switch_over(leader, candidate).await;
        self.write(|labels| labels.announce_switchover(None)).await?;
        Ok(answer)
    }

    pub(super) fn waits(&mut self, unit: usize, waits: &str) {
        if self.progress.steps.get(unit).is_some_and(|step| step.waits != waits) {
            self.emit(ChangeEventKind::Tasks {
                unit,
                tasks: Vec::new(),
                update: String::new(),
                waits: waits.to_owned(),
            });
        }
    }

    /// Judges a member by its gate as well as by its task. `has_started` is set once its new container exists.
    pub(super) async fn hold_at_gate(
        &mut self,
        watch: &mut Watch<'_>,
        memory: &mut GateMemory,
        verdict: Verdict,
        has_started: bool,
    ) -> Verdict {
        let is_open =
            matches!(verdict, Verdict::Converged | Verdict::Pending { .. }) && has_started && !memory.has_passed;
        let Some(rule) = watch.turn.step.member_rule().filter(|_| is_open) else { return verdict };
        let (at, now) = (watch.turn.at, self.cluster.docker.clock().boottime());
        // The member is not asked while the engine watches its running task. On the way back there is nothing better to return to,
        // so a slow start is waited for like that of any service.
        let is_excused = !watch.up.value.is_empty() || self.goes_back(watch.turn);
        if is_excused && matches!(verdict, Verdict::Pending { stuck: false, .. }) {
            memory.since = None;
            return verdict;
        }
        if verdict == Verdict::Converged && memory.last.is_none() {
            memory.since = None;
        }
        let since = *memory.since.get_or_insert(now);
        let is_due = verdict == Verdict::Converged && memory.last.as_ref().is_none_or(|(last, _)| now >= *last + LOOK);
        // A lost lease is found by the watch.
        if is_due && let Ok(seen) = self.look(at, rule).await {
            let problem = match seen
                .map(|(survey, cluster)| (cluster.gate(&rule.service, memory.mark), survey, cluster))
            {
                Ok((Gate::Passed(proof), survey, _)) => {
                    (memory.has_passed, watch.settle) = (true, Duration::ZERO);
                    watch.note(self, format!("{proof} (asked by {})", survey.source.label()));
                    return verdict;
                }
                Ok((Gate::Waits(problem), survey, cluster)) => {
                    let member =
                        survey.find(&rule.service).map(|(_, member)| member).filter(|one| one.streams == Some(true));
                    let position = member.and_then(|member| member.position);
                    memory.since = Some(if position > memory.position { now } else { since });
                    (memory.mark, memory.position) =
                        (cluster.primary().and_then(|one| one.position), position.max(memory.position));
                    problem
                }
                Err(_) if rule.is_blind || self.answered.iter().any(|text| text.contains("`patronictl list`")) => {
                    memory.has_passed = true;
                    watch.note(self, "its replication was not checked: Patroni cannot be reached".to_owned());
                    return verdict;
                }
                Err(why) => {
                    Problem::new(format!("Patroni cannot be reached: {why}"), "`l` (`pinnace logs`) shows what it says")
                }
            };
            memory.last = Some((self.cluster.docker.clock().boottime(), problem));
        }
        let problem = match (&verdict, &memory.last) {
            (Verdict::Pending { waits, .. }, _) => {
                Problem::new(waits, "`l` (`pinnace logs`) shows what its server says")
            }
            (_, last) => last.as_ref().map(|(_, problem)| problem.clone()).unwrap_or_default(),
        };
        if now.saturating_sub(memory.since.unwrap_or(now)) < self.options.stuck {
            return if verdict == Verdict::Converged {
                Verdict::Pending { waits: problem.why, stuck: false }
            } else {
                verdict
            };
        }
        let problem = problem.causing(&format!("its gate failed after {}", span(self.options.stuck)));
        Verdict::Failed { why: memory.failure.insert(problem).why.clone() }
    }

    /// Names a job in the slot, unless that has it already.
    pub(super) async fn announce_job(&mut self, name: String) -> Result<(), LeaseLost> {
        if self.job.replace(name.clone()).is_some_and(|known| known == name) {
            return Ok(());
        }
        self.write(move |labels| labels.announce_job(&name)).await
    }

    /// Removes the jobs of the change. After a takeover, a switchover that was announced gets the time to take effect.
    pub(in crate::execute) async fn clear_helpers(&mut self, has_switchover: bool) -> Result<(), LeaseLost> {
        if self.job.is_none() {
            return Ok(());
        }
        let docker = self.cluster.docker.clone();
        let removed = async {
            for (name, _) in docker.jobs().await?.iter().filter(|(_, change)| *change == *self.record.change) {
                docker.remove_job(name).await?;
            }
            Ok::<(), crate::docker::DockerError>(())
        };
        if let Err(fault) = removed.await {
            self.trouble(&format!("a job may be left ({}): `pinnace journal repair` removes it", fault.why()));
        }
        if has_switchover {
            self.trouble("a switchover may be under way; waiting for it");
            tokio::time::sleep(IN_FLIGHT).await;
            self.trouble("");
            self.write(|labels| labels.announce_switchover(None)).await?;
        }
        Ok(())
    }
}

fn not_switched(answer: Option<Switchover>) -> Problem {
    let Switchover { status, text } =
        answer.unwrap_or(Switchover { status: 0, text: "the primary is the same".to_owned() });
    let hint = match status {
        401 => format!(
            "name the secret with the REST password in the label `{LABEL}` (`secret=NAME,user=NAME`), and plan again"
        ),
        412 | 503 => {
            "plan again later: Patroni keeps the old address of a replaced member for up to 10 minutes".to_owned()
        }
        _ => "switch over with `patronictl switchover`, and plan again".to_owned(),
    };
    Problem::new(format!("no switchover, so the primary was not touched: {text}"), hint)
}
