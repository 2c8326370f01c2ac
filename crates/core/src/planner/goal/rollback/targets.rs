//! Chooses which services to roll back, and to which revisions, when the operator names no target. Start at
//! `default_targets`.

use std::collections::BTreeMap;

use super::dead_ends::{DeadEnd, DeadEndCause};
use super::{RollbackTargets, edits, in_scope, periodic};
use crate::diagnosis::cause::{
    breaks_others, default_rollback_target, fails_although_running, fails_for_outside_cause, root_cause,
};
use crate::finding::{Code, Severity};
use crate::history::{
    RollbackTarget, StackDeploy, TargetSearch, Together, before_last_change, before_last_deploy, earlier_image,
    has_own_trouble, is_fixed_by_docker_rollback, last_resort, revisions,
};
use crate::plan::Scope;
use crate::planner::check::other_causes::{copy_is_gone, enable_releases_hint};
use crate::planner::check::planned_update::one_shot;
use crate::planner::goal::rollback::named_targets::before_change;
use crate::planner::{Draft, Inputs, about};
use crate::swarm::{ChangeId, Database, GroupKey, GroupKind, HealthState, Service, is_postgres, member_of};
use crate::text::command::Command;
use crate::text::command::Flag;
use crate::text::join_names;
use crate::timeline::RunVerdict;
use crate::timeline::limits::RECENT;
use crate::world::Undo;
use crate::world::exposure::Exposure;

/// The maximum number of services that one finding lists by name.
const NAMED: usize = 6;

/// Chooses the rollback targets when the operator names no target. Failing services take priority over the most
/// recently changed services. Services without a target are added to `dead_ends`.
pub(crate) fn default_targets(
    input: &Inputs<'_>,
    draft: &mut Draft<'_>,
    scope: &Scope,
    dead_ends: &mut Vec<DeadEnd>,
) -> RollbackTargets {
    if let Scope::Services(names) = scope {
        // The operator selected each of these services, so each is rolled back regardless of what changed last in the
        // others.
        let scopes = names.iter().cloned().map(Scope::Service);
        return scopes.flat_map(|scope| default_targets(input, draft, &scope, dead_ends)).collect();
    }
    let first = dead_ends.len();
    let mut ways = of_failing_or_newest(input, draft, scope, dead_ends);
    let is_last_deploy = input.options.rollback.last_deploy;
    if is_last_deploy {
        edits::widen(input, draft, &mut ways);
    }
    let has_no_image = ways.is_empty() && draft.wants.is_empty();
    if has_no_image && let [dead_end] = &dead_ends[first..] {
        ways = edits::instead_of_images(input, draft, dead_end);
        if !ways.is_empty() {
            dead_ends.pop();
        }
    }
    for (service, way) in std::mem::take(&mut ways) {
        if is_spared(input, draft, scope, &service) {
            dead_ends.push(DeadEnd::new(scope, DeadEndCause::OneShot, &[&service]));
            continue;
        }
        if has_no_image && !is_last_deploy {
            draft.findings.push(edits::non_image_rollback_warning(&service));
        }
        ways.push((service, way));
    }
    // Only try a last resort if no service has a good target, because its warning would hold up the good rollback.
    if ways.is_empty() && draft.wants.is_empty() && !input.options.rollback.image_only {
        for mut dead_end in dead_ends.split_off(first) {
            if dead_end.cause != DeadEndCause::NoneKnown || dead_end.services.is_empty() {
                dead_ends.push(dead_end);
                continue;
            }
            dead_end.services.retain(|name| {
                let Some((service, way)) = with_last_resort(input, name) else { return true };
                if is_spared(input, draft, scope, service) {
                    dead_ends.push(DeadEnd::new(scope, DeadEndCause::OneShot, &[service]));
                    return false;
                }
                let Some(way) = try_previous_spec(input, draft, scope, service, way) else { return true };
                ways.push(way);
                false
            });
            if !dead_end.services.is_empty() {
                dead_ends.push(dead_end);
            }
        }
    }
    ways
}

pub(super) fn is_whole_stack(input: &Inputs<'_>, scope: &Scope) -> bool {
    *scope == Scope::Group && input.group.kind == GroupKind::Stack
}

/// True if a rollback of the whole stack has to skip this service, because the service may be a job and would run
/// again.
pub(crate) fn is_spared(input: &Inputs<'_>, draft: &mut Draft<'_>, scope: &Scope, service: &Service) -> bool {
    if !is_whole_stack(input, scope) {
        return false;
    }
    if one_shot::may_end(service) {
        draft.want_history(input, service);
    }
    input.world.timeline(service).may_be_job() && !periodic::is_idle(input, service)
}

fn with_last_resort<'a>(input: &Inputs<'a>, name: &str) -> Option<(&'a Service, RollbackTarget)> {
    let service = input.world.service_named(name)?;
    let past = input.past(service);
    Some((service, last_resort(&past).filter(|_| !is_fixed_by_docker_rollback(&past))?))
}

fn try_previous_spec(
    input: &Inputs<'_>,
    draft: &mut Draft<'_>,
    scope: &Scope,
    service: &Service,
    way: RollbackTarget,
) -> Option<(Service, RollbackTarget)> {
    let previous = way.revision.as_deref();
    if previous.is_none() && service.has_new_revision() {
        // The image check already warns that this target is not known to have run.
        let message = "the previous spec is skipped, because it failed too";
        draft.findings.push(about(service, Severity::Info, Code::SkipsDeploy, message));
        return Some((service.clone(), way));
    }
    let is_rolled_back = previous.is_some_and(|previous| previous.is_rolled_back);
    // Only undo an earlier rollback if the operator named the service.
    if is_rolled_back && *scope == Scope::Group && input.group.kind != GroupKind::Service {
        return None;
    }
    let has_lost_parts = previous.is_some_and(|previous| previous.verdict == RunVerdict::FailedHere)
        && !is_rolled_back
        && service.previous_template.is_some();
    let hint = |name: &str| {
        if has_lost_parts {
            copy_is_gone(input.world, name)
        } else {
            "find the cause first: "
                + Command::Logs(name.to_owned()).shows("the logs, and ")
                + Command::Revisions(name.to_owned()).lists("the earlier revisions")
                + enable_releases_hint(input.world)
        }
    };
    let target = if previous.is_some() {
        "the previous spec, like `docker service rollback`".to_owned()
    } else {
        way.name_beside(service)
    };
    let message = format!("no earlier revision is known to work; this plan tries {target}");
    draft.findings.push(about(service, Severity::Warning, Code::NoWayBack, message).service_hint(hint));
    Some((service.clone(), way))
}

fn of_failing_or_newest(
    input: &Inputs<'_>,
    draft: &mut Draft<'_>,
    scope: &Scope,
    dead_ends: &mut Vec<DeadEnd>,
) -> RollbackTargets {
    let world = input.world;
    let services = in_scope(input, scope);
    let is_alone = services.len() == 1;
    let blamed = services.iter().filter(|service| fails_although_running(world, service));
    let roots: Vec<_> = blamed.filter(|service| is_meant(input, scope, service)).map(|root| root.id.clone()).collect();
    let fails = |service: &&Service| {
        if roots.contains(&service.id) {
            return true;
        }
        if is_alone {
            return world.is_unsettled(service);
        }
        // A database member that does not come up stays in the `updating` state for a while.
        let is_broken = world.state(&service.id) == HealthState::Updating
            && world.membership(service).is_some_and(|member| member.trouble.is_some());
        // A rollout whose first task has crashed is still only `updating`.
        let has_crashed = world
            .health(&service.id)
            .is_some_and(|health| health.state == HealthState::Updating && health.crashes.is_some());
        is_broken || has_own_trouble(world, service) || (has_crashed && service.rollback().is_none())
    };
    let (mut ways, mut without, mut rolled_back) = (RollbackTargets::new(), Vec::new(), Vec::new());
    for service in services.iter().filter(fails) {
        if is_whole_stack(input, scope) && leaves_victim(input, service, dead_ends) {
            if is_alone {
                return ways;
            }
            continue;
        }
        match search(input, service) {
            TargetSearch::Found(way) => ways.push((service.clone(), *way)),
            TargetSearch::Needs(wants) => draft.wants.extend(wants),
            TargetSearch::AlreadyRolledBack(change) => {
                rolled_back.push(DeadEnd::new(scope, DeadEndCause::RolledBackBy(change), &[service]));
            }
            TargetSearch::NoneKnown => without.push(service),
        }
    }
    let restores = ways.iter().any(|(_, way)| way.revision.is_some());
    // The instances of a database keep one image: they go back together, as they were changed.
    let is_decided = if is_alone || input.group.kind == GroupKind::Database {
        restores
    } else {
        services.iter().any(|service| fails(&service))
    };
    if !is_decided {
        if is_whole_stack(input, scope) && !services.iter().any(|service| has_own_trouble(world, service)) {
            return before_newest_deploy(input, draft, dead_ends);
        }
        let mut ways = immediately_before(input, draft, scope, services.clone(), dead_ends);
        add_db_nodes(input, draft, &services, &mut ways);
        return ways;
    }
    if draft.wants.is_empty() {
        dead_ends.append(&mut rolled_back);
        dead_ends.extend((!without.is_empty()).then(|| DeadEnd::new(scope, DeadEndCause::NoneKnown, &without)));
    }
    let mut healthy = Vec::new();
    for service in services.iter().filter(|service| !fails(service)) {
        match with_its_database(input, draft, service, &ways) {
            Some(way) => ways.push((service.clone(), way)),
            None => healthy.push(service),
        }
    }
    add_same_deploy(input, draft, &healthy, &mut ways);
    ways
}

/// True if the rollback should include `blamed`, a service whose tasks run but cause errors. When only the last deploy
/// is rolled back, a service from an earlier deploy is included only if it breaks other services.
fn is_meant(input: &Inputs<'_>, scope: &Scope, blamed: &Service) -> bool {
    let (world, options) = (input.world, &input.options.rollback);
    if (!options.last_deploy && options.failed.is_empty()) || breaks_others(world, blamed) {
        return true;
    }
    let newest = input.members_in(scope).max_by_key(|service| service.last_update());
    options.failed.contains(&blamed.name)
        || newest.is_some_and(|newest| {
            newest.id == blamed.id || Together::of_services(world, blamed, newest) == Together::Certainly
        })
}

/// Adds targets for the other instances of each db node that is rolled back, if they have the same faulty image or
/// setting.
fn add_db_nodes(input: &Inputs<'_>, draft: &mut Draft<'_>, services: &[Service], ways: &mut RollbackTargets) {
    for service in services.iter().filter(|service| is_postgres(service)) {
        let mut peers = ways.clone();
        peers.retain(|(other, _)| member_of(other) == member_of(service));
        if peers.iter().all(|(other, _)| other.id != service.id) {
            ways.extend(with_its_database(input, draft, service, &peers).map(|way| (service.clone(), way)));
        }
    }
}

/// Reports the healthy services that changed in the same deploy as the services being rolled back. Adds the healthy
/// services to `ways` if the operator asked for the whole deploy. Idle periodic services are always added.
fn add_same_deploy(input: &Inputs<'_>, draft: &mut Draft<'_>, healthy: &[&Service], ways: &mut RollbackTargets) {
    let (history, options) = (input.history, &input.options.rollback);
    let all_run = !input.members().any(|service| has_own_trouble(input.world, service));
    let is_whole = options.whole_deploy || (options.last_deploy && all_run);
    let mut undone = ways.iter().filter_map(|(_, way)| history.find(way.undoes.as_ref()?));
    let deploy = undone.find(|entry| entry.record.as_ref().is_some_and(|record| record.plan.deploy.is_some()));
    let mut others: RollbackTargets = match deploy {
        Some(entry) if is_whole => {
            let mut all = before_change(input, draft, &Scope::Group, &entry.ticket.change);
            all.retain(|(service, _)| healthy.iter().any(|other| other.id == service.id));
            all
        }
        _ => healthy
            .iter()
            .filter_map(|service| Some(((*service).clone(), same_deploy(input, draft, service, ways)?)))
            .collect(),
    };
    if !is_whole {
        for (service, way) in others.extract_if(.., |(service, _)| periodic::is_idle(input, service)) {
            let message = "this periodic service is rolled back with the rest of the deploy; no run starts now";
            draft.findings.push(about(&service, Severity::Info, Code::SameDeploy, message));
            ways.push((service, way));
        }
    }
    if others.is_empty() {
        let is_asked = input.options.rollback.whole_deploy && input.options.rollback.failed.is_empty();
        if is_asked && !healthy.is_empty() && deploy.is_none() && !ways.is_empty() {
            let message = "no other service is known to have changed in the same deploy";
            draft.findings.push(input.finding(Severity::Info, Code::SameDeploy, message));
        }
        return;
    }
    let names: Vec<String> = others.iter().map(|(service, _)| member_of(service)).collect();
    let names = join_names(&names, NAMED);
    let changed = if deploy.is_some() {
        format!("the same deploy also changed {names}")
    } else {
        format!("the same deploy likely also changed {names}")
    };
    if is_whole {
        let message = format!("{changed}; services that are only rolled back along with it are not recorded as failed");
        let finding = input.finding(Severity::Info, Code::SameDeploy, message);
        draft.findings.push(finding.on(others.iter().map(|(service, _)| service.name.clone())));
        ways.extend(others);
    } else {
        let message = format!("{changed}, which this plan does not roll back");
        let hint = Flag::WholeDeploy + " rolls back the whole deploy";
        draft.findings.push(input.finding(Severity::Info, Code::SameDeploy, message).hint(hint));
    }
}

/// Returns the targets that undo a stack's newest deploy, and nothing older.
fn before_newest_deploy(input: &Inputs<'_>, draft: &mut Draft<'_>, dead_ends: &mut Vec<DeadEnd>) -> RollbackTargets {
    let (world, scope) = (input.world, &Scope::Group);
    let deploy = match StackDeploy::of(world, input.group) {
        Ok(deploy) => deploy,
        Err(wants) => {
            draft.wants.extend(wants);
            return RollbackTargets::new();
        }
    };
    if let Some(change) = deploy.change.filter(|_| deploy.is_proposed) {
        return before_change(input, draft, scope, change);
    }
    if let Some(change) = deploy.change
        && deploy.is_restore
    {
        dead_ends.push(DeadEnd::new(scope, DeadEndCause::RolledBackBy(change.clone()), &deploy.updated));
        return RollbackTargets::new();
    }
    if deploy.updated.is_empty() {
        dead_ends.push(if !deploy.taken_back.is_empty() {
            DeadEnd::new(scope, DeadEndCause::TakenBack(deploy.change.cloned()), &deploy.taken_back)
        } else if input.members().all(|service| service.previous.is_none()) {
            DeadEnd::new(scope, DeadEndCause::NoneKnown, &deploy.edited)
        } else {
            DeadEnd::new(scope, DeadEndCause::ImageStayed, &deploy.edited)
        });
        return RollbackTargets::new();
    }
    let mut ways =
        immediately_before(input, draft, scope, deploy.updated.iter().copied().cloned().collect(), dead_ends);
    if input.options.rollback.last_deploy {
        ways.extend(deploy.edited.iter().filter_map(|service| edits::undo(input, draft, service)));
    }
    if deploy.change.is_none() {
        let others: Vec<&Service> =
            input.members().filter(|service| ways.iter().all(|(going, _)| going.id != service.id)).collect();
        add_same_deploy(input, draft, &others, &mut ways);
    }
    ways
}

/// Returns a rollback target for a healthy database member if another member of its database is being rolled back from
/// the same image or setting. The fault may just be hidden, because a primary looks healthy even if it cannot
/// replicate.
fn with_its_database(
    input: &Inputs<'_>,
    draft: &mut Draft<'_>,
    service: &Service,
    failing: &RollbackTargets,
) -> Option<RollbackTarget> {
    let Inputs { world, group, .. } = *input;
    let cluster = world.survey(group).and_then(|survey| survey.find(&service.id)).map(|(cluster, _)| cluster);
    for (other, way) in failing {
        let is_peer = match (cluster, Database::of(service).zip(Database::of(other))) {
            _ if is_postgres(service) && is_postgres(other) => true,
            (Some(cluster), _) => cluster.member(&other.id).is_some(),
            (None, Some((own, its))) => {
                own.is_labelled()
                    && its.is_labelled()
                    && Exposure::of(world, service).peers().any(|peer| peer.id == other.id)
            }
            (None, None) => false,
        };
        if !is_peer {
            continue;
        }
        draft.want_history(input, service);
        let (own, its) = (revisions(world, service), revisions(world, other));
        if let ([present, before, ..], Some(bad), Some(good)) = (&own[..], its.first(), &way.revision) {
            let undone = bad.differences(good);
            if present
                .differences(before)
                .iter()
                .any(|edit| undone.iter().any(|difference| difference.key == edit.key && difference.from == edit.from))
            {
                return Some(before.into());
            }
        }
        if other.image() == service.image() && way.editable_fields.image != other.image() {
            return match search(input, service) {
                TargetSearch::Found(way) => Some(*way),
                _ => same_deploy(input, draft, service, failing),
            };
        }
    }
    None
}

pub(super) fn has_way_back(input: &Inputs<'_>, service: &Service) -> bool {
    matches!(search(input, service), TargetSearch::Found(_) | TargetSearch::Needs(_))
}

fn search(input: &Inputs<'_>, service: &Service) -> TargetSearch {
    let whole = || match default_rollback_target(input.world, input.facts, service) {
        TargetSearch::NoneKnown if let Some(way) = periodic::earlier_target(input, service) => {
            TargetSearch::Found(Box::new(way))
        }
        search => search,
    };
    if !input.options.rollback.image_only {
        return whole();
    }
    match earlier_image(&input.past(service), input.facts) {
        TargetSearch::NoneKnown => match whole() {
            TargetSearch::Found(way) if way.editable_fields.image == service.image() => TargetSearch::NoneKnown,
            other => other,
        },
        other => other,
    }
}

/// Returns the rollback target for a healthy service that changed in the same deploy as the `failing` services. Returns
/// `None` if that deploy did not change the service.
fn same_deploy(
    input: &Inputs<'_>,
    draft: &mut Draft<'_>,
    service: &Service,
    failing: &RollbackTargets,
) -> Option<RollbackTarget> {
    match before_last_change(&input.past(service), input.facts) {
        Some(TargetSearch::Found(way)) if failing.iter().any(|(_, other)| other.undoes == way.undoes) => {
            return Some(*way);
        }
        // This service's current revision comes from a change that is not the cause of the other services' failures.
        Some(TargetSearch::AlreadyRolledBack(_) | TargetSearch::Found(_)) if !service.is_relabelled() => {
            return None;
        }
        Some(TargetSearch::Needs(wants)) => draft.wants.extend(wants),
        _ => {}
    }
    if service.previous.is_none() || service.rollback().is_some() {
        return None;
    }
    // An automatic rollback is not reviewed by anyone, so it must be certain not to undo an earlier deploy.
    let needed = if input.options.rollback.failed.is_empty() { Together::Possibly } else { Together::Certainly };
    let mut others = failing.iter().filter(|(_, way)| way.undoes.is_none()).map(|(other, _)| other);
    others.clone().find(|other| service.last_update() >= other.last_update().map(|at| at.before(RECENT)))?;
    draft.want_history(input, service);
    others.find(|other| Together::of_services(input.world, service, other) >= needed)?;
    let before = before_last_deploy(&input.past(service));
    before.as_ref().map(RollbackTarget::from).or_else(|| periodic::earlier_target(input, service))
}

/// Returns rollback targets that take each service back by exactly one revision.
///
/// Only services that were changed together are rolled back. These are the services of the newest change that is still
/// in effect, or else the failing services, or else the services of the newest update.
fn immediately_before(
    input: &Inputs<'_>,
    draft: &mut Draft<'_>,
    scope: &Scope,
    services: Vec<Service>,
    dead_ends: &mut Vec<DeadEnd>,
) -> RollbackTargets {
    let names = services.iter().map(|service| service.name.clone()).collect();
    let mut ways: Vec<(u64, Service, RollbackTarget)> = Vec::new();
    let mut stands: BTreeMap<u64, ChangeId> = BTreeMap::new();
    let mut others: Vec<Service> = Vec::new();
    for service in services {
        match before_last_change(&input.past(&service), input.facts) {
            Some(TargetSearch::Found(way)) => {
                let seq = way.undoes.as_ref().map_or(0, |change| seq(input, change));
                ways.push((seq, service, *way));
            }
            Some(TargetSearch::AlreadyRolledBack(change)) => {
                stands.insert(seq(input, &change), change);
            }
            Some(TargetSearch::Needs(wants)) => draft.wants.extend(wants),
            _ => others.push(service),
        }
    }
    let newest = ways.iter().map(|(seq, ..)| *seq).max().unwrap_or(0);
    let newest_back = stands.keys().next_back().copied().unwrap_or(0);
    if newest > newest_back {
        ways.retain(|(seq, ..)| *seq == newest);
        return ways.into_iter().map(|(_, service, way)| (service, way)).collect();
    }
    if newest_back > 0 && !others.iter().any(|service| in_trouble(input, service)) {
        others.clear();
    }
    // The remaining services return to Docker's previous spec, or to the spec of an old task.
    let mut found = RollbackTargets::new();
    let mut no_way = Vec::new();
    for service in others {
        match search(input, &service) {
            TargetSearch::Found(way) => found.push((service, *way)),
            TargetSearch::Needs(wants) => draft.wants.extend(wants),
            TargetSearch::AlreadyRolledBack(_) | TargetSearch::NoneKnown => no_way.push(service.name),
        }
    }
    if found.iter().any(|(service, _)| in_trouble(input, service)) {
        found.retain(|(service, _)| in_trouble(input, service));
    } else if let Some(last) = found.iter().filter_map(|(_, way)| way.at).max() {
        found.retain(|(_, way)| way.at.is_none_or(|at| last.since(at) < RECENT));
    }
    if found.is_empty() && draft.wants.is_empty() {
        let (cause, services) = match stands.into_values().next_back() {
            Some(change) => (DeadEndCause::RolledBackBy(change), names),
            None => (DeadEndCause::NoneKnown, no_way),
        };
        dead_ends.push(DeadEnd { scope: scope.clone(), cause, services });
    }
    found
}

fn seq(input: &Inputs<'_>, change: &ChangeId) -> u64 {
    input.history.find(change).map_or(0, |entry| entry.ticket.seq)
}

/// True if the service is failing for a reason other than replication between pgEdge db nodes. Replication is excluded
/// because a broken subscription does not show which of the two db nodes is at fault.
fn in_trouble(input: &Inputs<'_>, service: &Service) -> bool {
    input.world.health(&service.id).is_some_and(|health| health.state.is_trouble())
        && !input.world.membership(service).is_some_and(|member| member.is_about_replication)
}

/// True if a stack's rollback skips this service because another service caused its failure. If the plan cannot roll
/// back that other service either, adds this service to `dead_ends`, the services that the rollback cannot repair.
pub(super) fn leaves_victim(input: &Inputs<'_>, service: &Service, dead_ends: &mut Vec<DeadEnd>) -> bool {
    let Some((root, Some(undo))) = root_cause(input.world, service) else { return false };
    if !fails_for_outside_cause(input.world, service) {
        return false;
    }
    if undo != Undo::Deploy || GroupKey::of(root) != *input.group || !has_way_back(input, root) {
        dead_ends.push(DeadEnd::new(&Scope::Group, DeadEndCause::Victim, &[service]));
    }
    true
}
