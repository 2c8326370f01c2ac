//! The members of Patroni clusters in a plan: their rules, their order, and what stands in their way.

use std::collections::BTreeSet;

use crate::finding::{Code, Finding, Severity};
use crate::image::registry::FactQuery;
use crate::plan::{PlanKind, Step};
use crate::planner::Planner;
use crate::swarm::databases::patroni::{
    Doubt, Member, MemberRule, MemberService, PatroniCluster, PlannedRole, Source, Survey, Way, doubts,
    members_at_any_scale,
};
use crate::swarm::databases::{DatabaseQuery, DatabaseReport, Effort, Respondent, Situation};
use crate::swarm::id::ServiceId;
use crate::swarm::safety_labels::PATRONI_LABEL;
use crate::swarm::{GroupKey, Service, ServiceMode, member_of};
use crate::text::name_list::join_names;

/// The most members that a finding names.
const NAMED: usize = 4;

/// A member that a step stops.
struct Stopped<'a> {
    /// The step's index in the plan.
    at: usize,
    service: ServiceId,
    member: &'a Member,
}

impl<'a> Planner<'a> {
    /// Returns the answer to a query about a database; until it is there, the plan waits for it.
    pub(crate) fn report(&mut self, query: DatabaseQuery) -> Option<&'a DatabaseReport> {
        let report = self.facts.database(&query);
        if report.is_none() {
            self.wants.insert(FactQuery::Database(query));
        }
        report
    }

    /// Returns what Patroni says in a group, if one of the chosen services may be a member.
    pub(crate) fn survey(
        &mut self,
        group: &GroupKey,
        is_chosen: impl Fn(&MemberService) -> bool,
    ) -> Option<(&'a Survey, Vec<MemberService>)> {
        let query = self.world.database_query(group, Effort::Plan, self.facts)?;
        let Respondent::Patroni(services) = query.to.clone() else { return None };
        services.iter().find(|service| is_chosen(service))?;
        match self.report(query)? {
            DatabaseReport::Silent(why) => {
                let message = format!("the roles of its database are not known: {why}");
                self.raise(Severity::Error, Code::PatroniUnreachable, message, "plan again");
                None
            }
            report => Some((report.survey()?, services)),
        }
    }

    /// Gives the steps that stop members their rules, and puts them in order.
    pub(crate) fn guard_members(&mut self) {
        let all = self.interruptions().into_iter();
        let stopped = all.filter(|one| one.stops_member() && one.at_once > 0 && self.steps[one.at].via().is_none());
        let stopped: Vec<(usize, &'a Service)> = stopped.map(|one| (one.at, one.service)).collect();
        let groups: BTreeSet<GroupKey> = stopped.iter().map(|(_, service)| GroupKey::of(service)).collect();
        for (at, service) in &stopped {
            self.findings.extend(doubt(service).map(|finding| finding.on([self.steps[*at].name.clone()])));
        }
        for group in groups {
            let is_stopped = |one: &MemberService| stopped.iter().any(|(_, service)| service.id == one.id);
            let Some((survey, services)) = self.survey(&group, is_stopped) else { continue };
            for cluster in &survey.clusters {
                let find = |(at, service): &(usize, &Service)| {
                    Some(Stopped { at: *at, service: service.id.clone(), member: cluster.member(&service.id)? })
                };
                let members: Vec<Stopped<'_>> = stopped.iter().filter_map(find).collect();
                if cluster.is_citus {
                    let names = members.iter().map(|one| (one.member.title.clone(), self.steps[one.at].name.clone()));
                    self.findings.extend(names.map(|(member, step)| citus(member).on([step])).collect::<Vec<_>>());
                    continue;
                }
                let services: Vec<_> =
                    services.iter().filter(|one| cluster.member(&one.id).is_some()).cloned().collect();
                self.guard_cluster(survey, cluster, &services, members);
            }
        }
        self.order_members();
    }

    /// Returns whether the members that the plan stops do not start again.
    fn stops_for_good(&self) -> bool {
        matches!(self.kind, PlanKind::Nodes | PlanKind::Scale)
    }

    fn guard_cluster(
        &mut self,
        survey: &Survey,
        cluster: &PatroniCluster,
        services: &[MemberService],
        mut members: Vec<Stopped<'_>>,
    ) {
        let is_down = services
            .iter()
            .all(|one| self.world.health(&one.id).is_some_and(|health| health.running == 0 || health.state.is_loop()));
        let silence = if cluster.has_answered || is_down { None } else { survey.silence.as_ref() };
        let is_drain = self.stops_for_good();
        let is_stopped = |one: &MemberService| {
            one.is_certain && self.world.services.get(&one.id).is_some_and(|one| one.mode == ServiceMode::Replicated(0))
        };
        let at_zero = members_at_any_scale(self.world.members(self.group)).into_iter().filter(is_stopped).count();
        members.sort_by_key(|one| place(self.kind, PlannedRole::of(cluster, one.member)));
        for (nth, one) in members.iter().enumerate() {
            let role = PlannedRole::of(cluster, one.member);
            // A member without replicas is none any more.
            let is_gone = |id: Option<&ServiceId>| {
                self.kind == PlanKind::Scale && members[..nth].iter().any(|earlier| Some(&earlier.service) == id)
            };
            let services: Vec<MemberService> = services.iter().filter(|one| !is_gone(Some(&one.id))).cloned().collect();
            let mut cluster = cluster.clone();
            cluster.members.retain(|member| !is_gone(member.service.as_ref()));
            let stopped = if self.kind == PlanKind::Scale { at_zero + nth } else { 0 };
            cluster.forget_stopped(stopped);
            let mut rule = MemberRule {
                service: one.service.clone(),
                role,
                cluster: services.iter().map(|one| MemberService { is_certain: true, ..one.clone() }).collect(),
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
                self.foresee(&cluster, one, &mut rule, &before);
            }
            rule.allows_no_replica = self.options.allow.contains(Code::NoReplicaStreams.name());
            rule.allows_not_whole = self.options.allow.contains(Code::ClusterNotWhole.name());
            rule.allows_no_dcs = self.options.allow.contains(Code::DcsDown.name());
            let step = &mut self.steps[one.at];
            if let Some(pace) = step.image_mut().and_then(|image| image.pace.as_mut()) {
                pace.together = false;
            }
            step.add_gates([crate::plan::PlannedGate::Patroni(rule)]);
        }
        let has_primary = members.iter().any(|one| PlannedRole::of(cluster, one.member) >= PlannedRole::Unknown);
        if !members.is_empty() && (!is_drain || has_primary) {
            let names: Vec<&str> = members.iter().map(|one| one.member.title.as_str()).collect();
            self.findings.push(self.rule_in_words(
                survey,
                silence,
                join_names(&names, NAMED),
                members.len() == services.len(),
            ));
        }
    }

    /// Adds the findings about a member as the executor would meet it, after the steps of the members `before` it.
    fn foresee(&mut self, cluster: &PatroniCluster, one: &Stopped<'_>, rule: &mut MemberRule, before: &[ServiceId]) {
        let is_drain = self.stops_for_good();
        let goes_back = self.kind == PlanKind::Rollback;
        let is_tolerant = goes_back || self.options.allow.contains(Code::ClusterNotWhole.name());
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
        let name = self.steps[one.at].name.clone();
        let about = |severity, code, message: &str| {
            Finding::new(severity, code, one.member.title.clone(), message).on([name.clone()])
        };
        let mut way = then.way(rule, &situation);
        if is_tolerant && !goes_back && !is_drain {
            // What was allowed is on the record as the finding that it overrides.
            if let Way::Blocked(code @ Code::ClusterNotWhole, problem) = cluster.way(rule, &situation) {
                self.findings.push(about(Severity::Error, code, &problem.why));
            }
            way = then.way(&MemberRule { allows_not_whole: true, ..rule.clone() }, &situation);
        }
        rule.switches_over = matches!(way, Way::SwitchOver { .. });
        self.findings.extend(match way {
            Way::Blocked(code, problem) => Some(about(Severity::Error, code, &problem.why).hint(problem.hint)),
            Way::Clear(Some(cost)) => {
                Some(about(Severity::Warning, Code::WritesStop, cost).hint("choose a quiet time"))
            }
            _ if cluster.is_strict && cluster.members.len() == 2 => {
                let cost = "synchronous mode is strict, and there is one replica: writes stop while either restarts";
                Some(about(Severity::Warning, Code::WritesStop, cost).hint("choose a quiet time"))
            }
            _ => None,
        });
    }

    fn rule_in_words(&self, survey: &Survey, silence: Option<&String>, subject: String, is_all: bool) -> Finding {
        if let Some(why) = silence {
            let instead = if self.stops_for_good() {
                "no switchover can be made"
            } else {
                "replication cannot be checked, so the change pauses after each member"
            };
            let message = format!("Patroni cannot be reached ({why}): {instead}");
            let hint = format!(
                "set the label `{PATRONI_LABEL}` (`port=N,tls`), or look at `patronictl list` before each member"
            );
            return Finding::new(Severity::Warning, Code::PatroniUnreachable, subject, message).hint(hint);
        }
        let rule = match self.kind {
            PlanKind::Nodes if self.steps.iter().any(Step::labels_node) => {
                "the primary is switched over to a replica that streams; if that fails, the labels stay"
            }
            PlanKind::Nodes => {
                "the primary is switched over to a replica that streams; if that fails, nothing is drained"
            }
            PlanKind::Scale if is_all => "the primary stops last, and the journal keeps which member that is",
            PlanKind::Scale => "replicas stop first, and the primary is switched over to one that stays and streams",
            PlanKind::Rollback => {
                "a primary that fails goes first, one that works last; each must stream before the next, or the change asks"
            }
            _ => {
                "each must stream before the next, the primary last; one that does not is rolled back, and the change ends"
            }
        };
        let reach = match survey.source {
            Source::Port => "at its port, and switched over by exec or a short job",
            Source::Exec => "by exec or a short job",
            Source::Job | Source::Log => "by short jobs once the change runs; these roles are from the logs",
        };
        Finding::new(Severity::Info, Code::MemberOrder, subject, format!("{rule}. Patroni is asked {reach}"))
    }

    /// Lets the members change places with each other, whatever order the operator chose; all other steps keep theirs.
    fn order_members(&mut self) {
        let kind = self.kind;
        self.sort_among(|step: &Step| Some(place(kind, step.members().next().filter(|_| step.node().is_none())?.role)));
    }
}

/// Returns the place of a member in the order of a plan. The one with the newest rows stops last, also if it takes no writes.
fn place(kind: PlanKind, role: PlannedRole) -> PlannedRole {
    if kind == PlanKind::Scale && role == PlannedRole::LastPrimary { PlannedRole::Primary } else { role }
}

fn citus(subject: String) -> Finding {
    let message =
        "it seems to be a Citus cluster, which is not supported: members stop without a look at roles or replication";
    let hint =
        "take replicas first, switch over with `patronictl switchover --group N`, and pause after each (`--step`)";
    Finding::new(Severity::Warning, Code::RolesUnknown, subject, message).hint(hint)
}

fn doubt(service: &Service) -> Option<Finding> {
    Some(match doubts(service)? {
        Doubt::Label(mistake) => {
            let message = format!("`{PATRONI_LABEL}`: {mistake}");
            let finding = Finding::new(Severity::Warning, Code::PatroniLabel, member_of(service), message);
            finding.hint("it takes `off`, or any of `port=N,tls,user=NAME,secret=NAME`; until then it counts as empty")
        }
        Doubt::Citus => citus(member_of(service)),
        Doubt::SeveralTasks => {
            let message =
                "its tasks are members of a Patroni cluster, and are replaced without a look at roles or replication";
            let finding = Finding::new(Severity::Warning, Code::RolesUnknown, member_of(service), message);
            finding.hint("give each member a service of its own; until then, watch `patronictl list`")
        }
    })
}
