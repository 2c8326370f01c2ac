//! Protects Patroni clusters when a plan stops their members. Start at `guard_members`.
//!
//! Each such step gets a gate with a `MemberRule`, and the steps are sorted so that a working primary stops last. The
//! module also predicts what each gate will decide, so that the plan can report problems before the change starts.

use std::collections::BTreeSet;

use super::patroni_start::{FIND_LAST_LEADER, STALE_START};
use crate::finding::{Code, Finding, Severity};
use crate::plan::{PlanKind, PlannedGate, Step};
use crate::planner::interruptions::interruptions;
use crate::planner::{Draft, Inputs, NAMED};
use crate::swarm::databases::patroni::{
    Doubt, Member, MemberRule, MemberService, MemberState, PatroniCluster, PlannedRole, StopDecision, Survey,
    SurveySource, doubts, members_at_any_scale,
};
use crate::swarm::databases::{DatabaseReport, Effort, Situation};
use crate::swarm::safety_labels::PATRONI_LABEL;
use crate::swarm::{GroupKey, Service, ServiceId, ServiceMode, member_of};
use crate::text::command::Flag;
use crate::text::join_names;

/// A Patroni member that one of the plan's steps stops or restarts.
struct Stopped<'a> {
    /// The index of the step that stops this member.
    at: usize,
    service: ServiceId,
    member: &'a Member,
}

/// Returns Patroni's report on the group, and the services that may be members. `None` if `is_chosen` matches none of
/// those services, or if the report is not available. Adds an error if the report could not be obtained.
pub(crate) fn survey<'a>(
    input: &Inputs<'a>,
    draft: &mut Draft<'_>,
    group: &GroupKey,
    is_chosen: impl Fn(&MemberService) -> bool,
) -> Option<(Survey, &'a [MemberService])> {
    let (query, services) = (input.world.patroni_query(group, Effort::Plan)?, input.world.patroni_members(group));
    services.iter().find(|service| is_chosen(service))?;
    match draft.report(input, query)? {
        DatabaseReport::Silent(why) => {
            let message = format!("the roles of the database members are unknown: {why}");
            draft.findings.push(input.finding(Severity::Error, Code::PatroniUnreachable, message).hint("plan again"));
            None
        }
        report => Some((input.world.with_instances(group, report.survey()?.clone()), services)),
    }
}

/// Makes each step that stops a Patroni member first check that the cluster can do without the member (the Patroni
/// gate). Also sorts those steps by the members' roles.
pub(crate) fn guard_members(input: &Inputs<'_>, draft: &mut Draft<'_>) {
    let all = interruptions(input, draft).into_iter();
    let stopped = all.filter(|interruption| {
        interruption.stops_member() && interruption.at_once > 0 && !draft.steps[interruption.at].only_corrects_spec()
    });
    let stopped: Vec<(usize, &Service)> = stopped.map(|interruption| (interruption.at, interruption.service)).collect();
    let groups: BTreeSet<GroupKey> = stopped.iter().map(|(_, service)| GroupKey::of(service)).collect();
    for (at, service) in &stopped {
        draft.findings.extend(doubt(service).map(|finding| finding.on([draft.steps[*at].name.clone()])));
    }
    for group in groups {
        let is_stopped = |member: &MemberService| stopped.iter().any(|(_, service)| service.id == member.id);
        let Some((survey, services)) = survey(input, draft, &group, is_stopped) else { continue };
        for cluster in &survey.clusters {
            let find = |(at, service): &(usize, &Service)| {
                Some(Stopped { at: *at, service: service.id.clone(), member: cluster.member(&service.id)? })
            };
            let members: Vec<Stopped<'_>> = stopped.iter().filter_map(find).collect();
            if cluster.is_citus {
                let names =
                    members.iter().map(|taken| (taken.member.title.clone(), draft.steps[taken.at].name.clone()));
                draft.findings.extend(names.map(|(member, step)| citus(member).on([step])).collect::<Vec<_>>());
                continue;
            }
            let services: Vec<_> =
                services.iter().filter(|member| cluster.member(&member.id).is_some()).cloned().collect();
            guard_cluster(input, draft, &survey, cluster, &services, members);
        }
    }
    sort_members(input, draft);
}

/// Sorts the steps of Patroni members among themselves, overriding any order that the operator chose.
///
/// Each db node is finished before the next db node begins, and a broken db node goes first. If db nodes are down,
/// however, all of their primaries start before any replica.
fn sort_members(input: &Inputs<'_>, draft: &mut Draft<'_>) {
    fn rule(step: &Step) -> Option<&MemberRule> {
        step.members().next().filter(|_| step.node().is_none())
    }
    let rules: Vec<MemberRule> = draft.steps.iter().filter_map(rule).cloned().collect();
    draft.sort_among(|step| {
        let own = rule(step)?;
        let is_peer = |other: &MemberRule| other.db_node() == own.db_node();
        let works = rules.iter().filter(|other| is_peer(other)).all(|peer| peer.role >= PlannedRole::Replica);
        // Requests to the control plane are already in order.
        let works = works || step.via().is_some();
        let ends_outage =
            !works && !stops_for_good(input) && (own.role == PlannedRole::LastPrimary || own.cluster.len() == 1);
        Some((!ends_outage, works, rules.iter().position(is_peer), place(input.kind, own.role)))
    });
}

/// True if the plan scales services or changes nodes. The members that such a plan stops are not expected to start
/// again.
fn stops_for_good(input: &Inputs<'_>) -> bool {
    matches!(input.kind, PlanKind::Nodes | PlanKind::Scale)
}

fn guard_cluster(
    input: &Inputs<'_>,
    draft: &mut Draft<'_>,
    survey: &Survey,
    cluster: &PatroniCluster,
    services: &[MemberService],
    mut members: Vec<Stopped<'_>>,
) {
    let is_down = services.iter().all(|member| {
        input.world.health(&member.id).is_some_and(|health| health.running == 0 || health.state.is_loop())
    });
    let silence = if cluster.has_answered || is_down { None } else { survey.silence.as_ref() };
    let is_drain = stops_for_good(input);
    let is_stopped = |member: &MemberService| {
        member.is_certain
            && member.db_node == cluster.db_node
            && input.world.services.get(&member.id).is_some_and(|service| service.mode == ServiceMode::Replicated(0))
    };
    let at_zero = members_at_any_scale(input.members()).into_iter().filter(is_stopped).count();
    members.sort_by_key(|taken| place(input.kind, PlannedRole::of(cluster, taken.member)));
    for (nth, one) in members.iter().enumerate() {
        let role = match PlannedRole::of(cluster, one.member) {
            PlannedRole::LastPrimary if services.len() == 1 => PlannedRole::Broken,
            role => role,
        };
        // A member that an earlier step scaled to zero no longer belongs to the cluster.
        let is_gone = |id: Option<&ServiceId>| {
            input.kind == PlanKind::Scale && members[..nth].iter().any(|earlier| Some(&earlier.service) == id)
        };
        let services: Vec<MemberService> =
            services.iter().filter(|member| !is_gone(Some(&member.id))).cloned().collect();
        let mut cluster = cluster.clone();
        cluster.members.retain(|member| !is_gone(member.service.as_ref()));
        let stopped = if input.kind == PlanKind::Scale { at_zero + nth } else { 0 };
        cluster.forget_stopped(stopped);
        let mut rule = MemberRule {
            service: one.service.clone(),
            role,
            cluster: services.iter().map(|member| MemberService { is_certain: true, ..member.clone() }).collect(),
            switches_over: role == PlannedRole::Primary && services.len() > 1 && silence.is_none(),
            was_reached: cluster.has_answered,
            is_blind: silence.is_some(),
            allows_not_whole: false,
            allows_no_replica: false,
            allows_no_dcs: false,
            stopped,
        };
        if cluster.has_answered || cluster.is_paused || cluster.is_failsafe || services.len() == 1 {
            let before: Vec<ServiceId> = members[..nth].iter().map(|earlier| earlier.service.clone()).collect();
            predict_gate(input, draft, &cluster, one, &mut rule, &before);
        }
        rule.allows_no_replica = input.allows(Code::NoReplicaStreams);
        rule.allows_not_whole = input.allows(Code::ClusterNotWhole);
        rule.allows_no_dcs = input.allows(Code::DcsDown);
        super::add_member_gate(&mut draft.steps[one.at], [PlannedGate::Patroni(rule)]);
    }
    draft.findings.extend(stale_start(input, draft, cluster, &members));
    let has_primary = members.iter().any(|taken| PlannedRole::of(cluster, taken.member) >= PlannedRole::Unknown);
    if !members.is_empty() && (!is_drain || has_primary) {
        let names: Vec<&str> = members.iter().map(|taken| taken.member.title.as_str()).collect();
        let is_all = members.len() == services.len();
        let subject = cluster.db_node.clone().unwrap_or_else(|| join_names(&names, NAMED));
        let is_lone = cluster.db_node.is_some() && services.len() == 1;
        if silence.is_some() || !is_lone {
            let mut finding = rule_in_words(input, draft, survey, silence, subject, is_all);
            finding.message = with_database(input, cluster, &members[0].service, &finding.message);
            draft.findings.push(finding);
        }
    }
}

/// Adds the database's name to a message about a db node, because a drain can affect the `n1` of several databases. The
/// finding's subject is left unchanged, because operators pass it to `--ack`.
fn with_database(input: &Inputs<'_>, cluster: &PatroniCluster, service: &ServiceId, message: &str) -> String {
    match input.world.services.get(service) {
        Some(service) if input.kind == PlanKind::Nodes && cluster.db_node.is_some() => {
            format!("in database {}, {message}", crate::text::clean(&GroupKey::of(service).name))
        }
        _ => message.to_owned(),
    }
}

/// Warns if restarting members of a leaderless cluster may promote a member that is missing rows.
fn stale_start(
    input: &Inputs<'_>,
    draft: &Draft<'_>,
    cluster: &PatroniCluster,
    members: &[Stopped<'_>],
) -> Option<Finding> {
    if stops_for_good(input) || members.is_empty() || cluster.members.len() < 2 || cluster.leader().is_some() {
        return None;
    }
    let is_down = cluster.is_leaderless || cluster.members.iter().all(|member| member.state == MemberState::Down);
    let (message, hint) = match cluster.last_primary() {
        Some(last) if members.iter().any(|taken| taken.member == last) => return None,
        Some(last) => {
            (format!("{} was the last primary, and is not in this plan", last.title), "fix that member first")
        }
        None if is_down => ("pinnace does not know which member was the last primary".to_owned(), FIND_LAST_LEADER),
        None => return None,
    };
    let names: Vec<&str> = members.iter().map(|taken| taken.member.title.as_str()).collect();
    let finding = Finding::new(
        Severity::Warning,
        Code::StaleStart,
        join_names(&names, NAMED),
        format!("{message}: {STALE_START}"),
    );
    Some(finding.hint(hint).on(members.iter().map(|taken| draft.steps[taken.at].name.clone())))
}

/// Predicts whether a member will be allowed to stop, once the steps for the members in `before` have run. Adds the
/// resulting findings to the plan, and sets in `rule` whether a switchover is needed.
fn predict_gate(
    input: &Inputs<'_>,
    draft: &mut Draft<'_>,
    cluster: &PatroniCluster,
    stopped: &Stopped<'_>,
    rule: &mut MemberRule,
    before: &[ServiceId],
) {
    let is_drain = stops_for_good(input);
    let goes_back = input.is_rollback();
    let is_tolerant = goes_back || input.allows(Code::ClusterNotWhole);
    let mut then = cluster.clone();
    for member in &mut then.members {
        if is_tolerant && !is_drain && before.iter().any(|service| member.is(service)) {
            member.streams = Some(true);
            // Patroni chooses another synchronous replica by itself.
            member.is_synchronous |= cluster.is_synchronous;
        }
    }
    let waiting = if is_drain { before.to_vec() } else { Vec::new() };
    let situation = Situation { waiting, goes_back, is_drain, ..Situation::default() };
    let name = draft.steps[stopped.at].name.clone();
    let about = |severity, code, message: &str| {
        let subject = cluster.db_node.as_ref().filter(|_| cluster.members.len() == 1).unwrap_or(&stopped.member.title);
        Finding::new(severity, code, subject.clone(), with_database(input, cluster, &stopped.service, message))
            .on([name.clone()])
    };
    let mut way = then.way(rule, &situation);
    if is_tolerant && !goes_back && !is_drain {
        // Add the error although the operator allowed it, so that the override is recorded.
        if let StopDecision::Blocked(code @ Code::ClusterNotWhole, problem) = cluster.way(rule, &situation) {
            draft.findings.push(about(Severity::Error, code, &problem.why));
        }
        way = then.way(&MemberRule { allows_not_whole: true, ..rule.clone() }, &situation);
    }
    rule.switches_over = matches!(way, StopDecision::SwitchOver { .. });
    let cost = match way {
        StopDecision::Blocked(code, problem) => {
            return draft.findings.push(about(Severity::Error, code, &problem.why).hint(problem.hint));
        }
        StopDecision::Clear(Some(cost)) => cost,
        _ if cluster.is_strict && cluster.members.len() == 2 => {
            "with strict synchronous mode and only one replica, writes stop while either member restarts"
        }
        _ => return,
    };
    draft.findings.push(if cluster.db_node.is_some() && cluster.members.len() == 1 && rule.stopped == 0 {
        // pgEdge is designed for this, because the other db nodes keep accepting writes.
        about(
            Severity::Info,
            Code::WritesStop,
            "this db node has no replica, so it is down while its instance is stopped",
        )
    } else {
        about(Severity::Warning, Code::WritesStop, cost).hint("choose a quiet time")
    });
}

fn rule_in_words(
    input: &Inputs<'_>,
    draft: &Draft<'_>,
    survey: &Survey,
    silence: Option<&String>,
    subject: String,
    is_all: bool,
) -> Finding {
    if let Some(why) = silence {
        let instead = if stops_for_good(input) {
            "no switchover is possible"
        } else if draft.is_delegated() {
            "the control plane sets the order, and pinnace cannot check Patroni's replicas"
        } else {
            "its replicas cannot be checked, so the change pauses after each member"
        };
        let message = format!("Patroni cannot be reached ({why}): {instead}");
        let hint =
            format!("set the label `{PATRONI_LABEL}` (`port=N,tls`), or check `patronictl list` before each member");
        let severity = if draft.is_delegated() { Severity::Info } else { Severity::Warning };
        return Finding::new(severity, Code::PatroniUnreachable, subject, message).hint(hint);
    }
    let rule = match input.kind {
        _ if draft.is_delegated() => {
            "each instance must catch up after its restart, or the update is cancelled and the db node is rolled back"
        }
        PlanKind::Nodes if draft.steps.iter().any(Step::labels_node) => {
            "a streaming replica becomes the primary first; if that switchover fails, the labels are not changed"
        }
        PlanKind::Nodes => {
            "a streaming replica becomes the primary first; if that switchover fails, the node is not drained"
        }
        PlanKind::Scale if is_all => "the primary stops last, and pinnace records which member it was",
        PlanKind::Scale => "replicas stop first; if the primary has to stop, a remaining replica takes over first",
        PlanKind::Rollback => {
            "the primary restarts first if it is failing, otherwise last; if a member does not catch up, pinnace asks \
             you"
        }
        _ => {
            "each member must catch up before the next restarts (the primary last), or it is rolled back and the \
             update stops"
        }
    };
    let message = match survey.source {
        SurveySource::Port | SurveySource::Exec => rule.to_owned(),
        SurveySource::Job | SurveySource::Log => {
            format!("{rule}. The roles were read from the logs, and are checked again first")
        }
    };
    Finding::new(Severity::Info, Code::MemberOrder, subject, message)
}

/// Returns the sort key for a member's step. When scaling down, the member that was most recently the primary stops
/// last, even if it no longer accepts writes, because it has the newest rows.
fn place(kind: PlanKind, role: PlannedRole) -> PlannedRole {
    if kind == PlanKind::Scale && role == PlannedRole::LastPrimary { PlannedRole::Primary } else { role }
}

fn citus(subject: String) -> Finding {
    let message = "this seems to be a Citus cluster, which is not supported: members stop regardless of their roles and \
         replication";
    let hint = "update replicas first, switch over with `patronictl switchover --group N`, and pause after each ("
        + Flag::Step
        + ")";
    Finding::new(Severity::Warning, Code::RolesUnknown, subject, message).hint(hint)
}

fn doubt(service: &Service) -> Option<Finding> {
    Some(match doubts(service)? {
        Doubt::Label(mistake) => {
            let message = format!("`{PATRONI_LABEL}`: {mistake}");
            let finding = Finding::new(Severity::Warning, Code::PatroniLabel, member_of(service), message);
            finding.hint(
                "use `off`, or any of `port=N,tls,user=NAME,secret=NAME`; until then the label is treated as empty",
            )
        }
        Doubt::Citus => citus(member_of(service)),
        Doubt::SeveralTasks => {
            let message = "this service's tasks form a Patroni cluster, and are replaced regardless of their roles and \
                 replication";
            let finding = Finding::new(Severity::Warning, Code::RolesUnknown, member_of(service), message);
            finding.hint("run each member as a separate service; until then, watch `patronictl list`")
        }
    })
}
