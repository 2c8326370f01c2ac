//! Adds gates and findings for cluster members that have a `pinnace.ready` or `pinnace.step-down` label. Each label
//! holds a command: the first checks that a member is ready, and the second runs before a member stops.

use crate::finding::{Code, Finding, Severity};
use crate::plan::{PlannedGate, Step, StepAction};
use crate::planner::interruptions::{How, Interruption, interruptions};
use crate::planner::{Draft, Inputs, NAMED, ignored_labels};
use crate::swarm::databases::labelled::{LabelledMember, NamedMember};
use crate::swarm::members::cluster_members;
use crate::swarm::safety_labels::{READY_LABEL, STEP_DOWN_LABEL};
use crate::swarm::{GroupKey, Service, member_of};
use crate::text::name_list::join_names;
use crate::world::World;
use crate::world::exposure::Exposure;

/// Returns the services that form an application cluster, such as etcd, with `service`. The candidates are the group's
/// services with the same command in their `pinnace.ready` label. A service without that label is its cluster's only
/// member.
fn members<'a>(world: &'a World, service: &'a Service) -> Vec<&'a Service> {
    let Some(command) = service.member_command(READY_LABEL) else { return vec![service] };
    let group = GroupKey::of(service);
    cluster_members(service, world.members(&group).filter(|other| other.member_command(READY_LABEL) == Some(command)))
}

/// Returns an info finding that describes a cluster member's gates. The text is the same for every member of the
/// cluster, so the plan shows it only once.
fn rule_in_words(one: &Interruption<'_>, cluster: &[&Service], [asks, steps_down]: [bool; 2]) -> Finding {
    let names: Vec<String> = cluster.iter().map(|member| member_of(member)).collect();
    let rules = [
        (asks && cluster.len() > 1)
            .then(|| format!("the other members of {} must pass `{READY_LABEL}`", join_names(&names, NAMED))),
        steps_down.then(|| format!("its `{STEP_DOWN_LABEL}` command runs")),
    ];
    let before = Some(rules.into_iter().flatten().collect::<Vec<_>>().join(", and ")).filter(|rules| !rules.is_empty());
    let before = before.map(|rules| format!("before a member stops, {rules}"));
    let after =
        (asks && one.how == How::Restart).then(|| format!("a restarted member must keep passing `{READY_LABEL}`"));
    let rules: Vec<String> = before.into_iter().chain(after).collect();
    let message = rules.join("; ");
    Finding::new(Severity::Info, Code::MemberOrder, member_of(one.service), message)
}

/// Adds the `pinnace.ready` and `pinnace.step-down` gates to the steps that stop cluster members. Members that are
/// already down go first, unless the operator chose the order.
pub(crate) fn guard_labelled_members(input: &Inputs<'_>, draft: &mut Draft<'_>) {
    let world = input.world;
    if input.options.order.is_empty() && !draft.is_delegated() {
        draft.sort_among(|step: &Step| {
            let service = input.service(step)?;
            service.member_command(READY_LABEL).map(|_| Exposure::of(world, service).runs())
        });
    }
    let mut all = interruptions(input, draft);
    all.retain(|interruption| interruption.stops_member() && draft.steps[interruption.at].via().is_none());
    for stop in &all {
        // For an update, `add_precautions` has already reported these labels.
        if stop.how != How::Restart {
            let name = &draft.steps[stop.at].name;
            draft.findings.extend(ignored_labels(stop.service, Severity::Info).map(|found| found.on([name.clone()])));
        }
        let [asks, steps_down] =
            [READY_LABEL, STEP_DOWN_LABEL].map(|label| stop.service.member_command(label).is_some());
        if !asks && !steps_down {
            continue;
        }
        let cluster = members(world, stop.service);
        let stays = |member: &&Service| {
            Exposure::of(world, member).runs() && !all.iter().any(|other| other.service.id == member.id)
        };
        // An operator who stops all members does not expect the cluster to keep working.
        if stop.how != How::Restart && asks && !cluster.iter().any(stays) {
            continue;
        }
        draft.findings.extend(absent_members(input, &draft.steps[stop.at], stop, &cluster, &all));
        draft.findings.push(rule_in_words(stop, &cluster, [asks, steps_down]));
        let named = |member: &&Service| NamedMember { id: member.id.clone(), member: member_of(member) };
        let rule = LabelledMember {
            service: stop.service.id.clone(),
            cluster: cluster.iter().map(named).collect(),
            allows_not_whole: input.allows(Code::ClusterNotWhole),
        };

        super::add_member_gate(&mut draft.steps[stop.at], asks.then(|| PlannedGate::Ready(rule.clone())));
        super::add_member_gate(&mut draft.steps[stop.at], steps_down.then_some(PlannedGate::StepDown(rule)));
    }
}

/// Reports that a step stops a running cluster member while other members are known to be down. Whether the running
/// members are ready is only checked when the change runs.
fn absent_members(
    input: &Inputs<'_>,
    step: &Step,
    interruption: &Interruption<'_>,
    cluster: &[&Service],
    all: &[Interruption<'_>],
) -> Option<Finding> {
    let goes_back = input.is_rollback() || step.action == StepAction::Rollback;
    if goes_back || !Exposure::of(input.world, interruption.service).runs() {
        return None;
    }
    let is_absent = |member: &&&Service| {
        let runs = Exposure::of(input.world, member).runs();
        match all.iter().find(|other| other.service.id == member.id) {
            Some(other) if other.how == How::Restart => false,
            Some(other) if other.at < interruption.at => other.how != How::Drain { moves: true },
            Some(other) => other.at == interruption.at || !runs,
            None => !runs,
        }
    };
    let others = cluster.iter().filter(|member| member.id != interruption.service.id);
    let absent: Vec<String> = others.filter(is_absent).map(|member| member_of(member)).collect();
    absent.first()?;
    // This member may be failing too, which would make its restart a repair. Only its `pinnace.ready` command can show
    // that.
    if interruption.how == How::Restart && !input.allows(Code::ClusterNotWhole) {
        let message = format!(
            "with {} down, this member restarts only if it fails `{READY_LABEL}` too",
            join_names(&absent, NAMED)
        );
        return Some(Finding::new(Severity::Info, Code::ClusterNotWhole, member_of(interruption.service), message));
    }
    let message = format!("the cluster would be degraded: {} would be down too", join_names(&absent, NAMED));
    let finding = Finding::new(Severity::Error, Code::ClusterNotWhole, member_of(interruption.service), message);
    Some(finding.hint("start the other members first, or stop one member at a time").on([step.name.clone()]))
}
