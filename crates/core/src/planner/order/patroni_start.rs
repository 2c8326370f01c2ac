//! Orders the start of a stopped Patroni cluster. Start at `start_members`.
//!
//! Patroni promotes the first member that starts, so the last primary has to start first. Docker removes tasks and
//! their logs when a service is scaled to zero, so only the journal records which member that was.

use std::collections::{BTreeMap, BTreeSet};

use crate::finding::{Code, Finding, Severity};
use crate::image::registry::FactQuery;
use crate::journal::ChangeEntry;
use crate::plan::{Note, PlanKind, PlannedGate, Step, StepState};
use crate::planner::interruptions::{How, interruptions};
use crate::planner::{Draft, Inputs, NAMED};
use crate::swarm::ServiceId;
use crate::swarm::databases::patroni::{MemberService, PlannedRole, members_at_any_scale};
use crate::text::{clean, join_names, quoted};
use crate::world::exposure::{Ballot, Exposure};

pub(super) const STALE_START: &str =
    "the first member to start becomes the primary, and any rows that it is missing are lost";
pub(super) const FIND_LAST_LEADER: &str =
    "run `pg_controldata` on each member's data, and start only the member with the latest checkpoint first";

/// A step from the journal that an earlier change started, whether or not the step finished.
#[derive(Clone, Copy)]
struct Taken<'a> {
    entry: &'a ChangeEntry,
    step: &'a Step,
    is_done: bool,
}

struct LastLeader {
    service: ServiceId,
    /// A reason why this service may not have been the last primary. `None` if there is no doubt.
    doubt: Option<&'static str>,
}

/// Makes the last primary of a stopped Patroni cluster start first, and warns if another member may be promoted
/// instead.
pub(crate) fn start_members(input: &Inputs<'_>, draft: &mut Draft<'_>) {
    if input.kind != PlanKind::Scale {
        return;
    }
    let world = input.world;
    let candidates = members_at_any_scale(input.members());
    let starts = interruptions(input, draft).into_iter().filter(|interruption| interruption.how == How::Start);
    let mut started: BTreeSet<ServiceId> = starts.map(|interruption| interruption.service.id.clone()).collect();
    started.retain(|id| candidates.len() > 1 && candidates.iter().any(|member| member.id == *id));
    let taken = if started.is_empty() { Vec::new() } else { taken_steps(input, draft) };
    while let Some(id) = started.pop_first() {
        let cluster = cluster_of(&id, &candidates, &taken);
        started.retain(|id| cluster.iter().all(|member| member.id != *id));
        let runs = |member: &&MemberService| {
            world.services.get(&member.id).is_some_and(|service| Exposure::of(world, service).runs())
        };
        if cluster.len() > 1 && !cluster.iter().any(runs) {
            start_cluster(draft, &cluster, last_leader(input, &cluster, &taken));
        }
    }
    order_around_members(input, draft);
}

/// Returns the steps in the group's journal that were started, newest first. Requests the records that have not been
/// read yet.
fn taken_steps<'a>(input: &Inputs<'a>, draft: &mut Draft<'_>) -> Vec<Taken<'a>> {
    let history = input.history;
    let mut taken = Vec::new();
    for entry in history.newest_first().take_while(|entry| entry.record.is_some() || !history.is_gone(entry)) {
        let Some(record) = &entry.record else {
            draft.wants.insert(FactQuery::Record(entry.ticket.change.clone()));
            continue;
        };
        let begun = record.plan.active().filter(|(at, _)| entry.step_state(*at) != StepState::Untouched);
        let steps = begun.map(|(at, step)| Taken { entry, step, is_done: entry.step_state(at) == StepState::Done });
        taken.extend(steps.collect::<Vec<_>>().into_iter().rev());
    }
    taken
}

/// Searches the journal for the last primary of a stopped Patroni cluster, which is the member that was stopped last.
/// Returns `None` if a member has been started since, or if that member is known not to have been the primary.
fn last_leader(input: &Inputs<'_>, cluster: &[&MemberService], taken: &[Taken<'_>]) -> Option<LastLeader> {
    let is_member = |taken: &&Taken<'_>| cluster.iter().any(|member| taken.step.is_on(&member.id));
    let stop = taken.iter().filter(is_member).find(|taken| taken.is_done && taken.step.replicas().is_some())?;
    let rule = stop.step.members().next().filter(|rule| rule.cluster.len() == 1)?;
    // Services and the journal's configs share one sequence of version indexes, so their versions can be compared.
    let is_touched = |member: &&MemberService| {
        let last = taken.iter().find(|taken| taken.step.is_on(&member.id)).unwrap_or(stop);
        input.world.services.get(&member.id).is_some_and(|service| service.index > last.entry.ticket.index)
    };
    let doubt = match rule.role {
        PlannedRole::Broken | PlannedRole::Replica | PlannedRole::Synchronous => return None,
        PlannedRole::Unknown if rule.is_blind => return None,
        _ if cluster.iter().any(is_touched) => {
            Some("another tool has changed the members since, and may have started them")
        }
        PlannedRole::Unknown => Some("its role was unknown when it was stopped"),
        PlannedRole::Primary | PlannedRole::LastPrimary => None,
    };
    Some(LastLeader { service: rule.service.clone(), doubt })
}

fn start_cluster(draft: &mut Draft<'_>, cluster: &[&MemberService], last: Option<LastLeader>) {
    let is_started = |step: &Step, id: &ServiceId| step.action.is_active() && step.is_on(id);
    let has_step = |member: &&MemberService| draft.steps.iter().any(|step| is_started(step, &member.id));
    let started: Vec<&MemberService> = cluster.iter().copied().filter(has_step).collect();
    let last = last.and_then(|last| Some((*cluster.iter().find(|member| member.id == last.service)?, last.doubt)));
    let warning = match last {
        None => Some((format!("the last primary is unknown: {STALE_START}"), FIND_LAST_LEADER.to_owned())),
        Some((leader, _)) if !started.contains(&leader) => {
            let hint = format!("start that member too: add `{}`", quoted(&format!("{}=start", leader.name)));
            Some((
                format!(
                    "{} was the last primary, but this plan does not start it: {STALE_START}",
                    clean(&leader.member)
                ),
                hint,
            ))
        }
        Some((leader, doubt)) => {
            let leader = MemberService { is_certain: true, ..leader.clone() };
            for step in draft.steps.iter_mut().filter(|step| started.iter().any(|member| is_started(step, &member.id)))
            {
                if step.is_on(&leader.id) {
                    step.note(Note::LedLast);
                } else {
                    step.add_gates([PlannedGate::Leader { leader: leader.clone() }]);
                }
            }
            draft.sort_among(|step| {
                started.iter().any(|member| step.is_on(&member.id)).then(|| !step.is_on(&leader.id))
            });
            doubt.map(|doubt| {
                (
                    format!("{} was likely the last primary, but {doubt}; {STALE_START}", clean(&leader.member)),
                    FIND_LAST_LEADER.to_owned(),
                )
            })
        }
    };
    if let Some((message, hint)) = warning {
        let names: Vec<&str> = started.iter().map(|member| member.member.as_str()).collect();
        let finding = Finding::new(Severity::Warning, Code::StaleStart, join_names(&names, NAMED), message);
        draft.findings.push(finding.hint(hint).on(started.iter().map(|member| member.name.clone())));
    }
}

/// Makes etcd start before the Patroni members and stop after them, because Patroni cannot elect a leader without etcd.
fn order_around_members(input: &Inputs<'_>, draft: &mut Draft<'_>) {
    let is_gate = |gate: &PlannedGate| matches!(gate, PlannedGate::Patroni(_) | PlannedGate::Leader { .. });
    if !draft.steps.iter().any(|step| step.gates.iter().any(is_gate)) {
        return;
    }
    draft.steps.sort_by_key(|step| {
        let is_etcd = input.service(step).and_then(Ballot::of) == Some(Ballot::Etcd);
        step.replicas().filter(|_| is_etcd).map_or(std::cmp::Ordering::Equal, |count| count.from.cmp(&count.to))
    });
}

/// Returns the members of the Patroni cluster that the service `id` belongs to.
///
/// The steps of earlier changes (`taken`) show which services form a cluster. A service that none of those steps
/// mentions is included if it certainly runs Patroni. The result is empty if `id` itself does not qualify.
fn cluster_of<'m>(id: &ServiceId, candidates: &'m [MemberService], taken: &[Taken<'_>]) -> Vec<&'m MemberService> {
    // Maps each service that a change recorded to one member that represents its cluster.
    let mut named: BTreeMap<&ServiceId, &ServiceId> = BTreeMap::new();
    for rule in taken.iter().rev().flat_map(|taken| taken.step.members()) {
        let first = rule.cluster.iter().find_map(|member| named.get(&member.id).copied()).unwrap_or(&rule.service);
        named.extend(rule.cluster.iter().map(|member| (&member.id, first)));
    }
    let is_with_it = |member: &&MemberService| match (named.get(&member.id), named.get(id)) {
        (Some(of_one), Some(own)) => of_one == own,
        (of_one, _) => of_one.is_some() || member.is_certain,
    };
    let db_node = candidates.iter().find(|member| member.id == *id).and_then(|member| member.db_node.as_ref());
    let alike = candidates.iter().filter(|member| member.db_node.as_ref() == db_node);
    let cluster: Vec<&MemberService> = alike.filter(is_with_it).collect();
    if cluster.iter().any(|member| member.id == *id) { cluster } else { Vec::new() }
}
