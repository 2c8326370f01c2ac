//! Applies an action to all marked services, by opening one plan for each of their groups in each cluster.

use std::collections::{BTreeMap, BTreeSet};

use pinnace_core::diagnosis::cause::console_rollback_target;
use pinnace_core::finding::Severity;
use pinnace_core::history::TargetSearch;
use pinnace_core::image::registry::FactQuery;
use pinnace_core::plan::{DriftResolution, Goal, RedeployImage, ReplicaTarget, Scope};
use pinnace_core::planner::forbids_scaling;
use pinnace_core::swarm::{GroupKey, Service, ServiceMode};
use pinnace_core::text::name_list::join_names;
use pinnace_core::text::sanitize::clean;

use crate::action::{Action, KeyContext};
use crate::model::Model;
use crate::model::clusters::{ClusterId, ClusterState};
use crate::model::unavailable::Unavailable;
use crate::prompts::FooterInputPurpose;
use crate::screens::fleet::marks::{self, describe};
use crate::screens::fleet::{FleetState, FocusedPane};
use crate::screens::{Intent, Resolution, commands};

/// The maximum number of names that a notice lists for one reason.
const NAMED: usize = 3;

/// The maximum number of groups that one action can change. Each group has a plan, and the console rechecks every plan
/// against the swarm after each input or update, so more plans would slow the console down.
const MOST_GROUPS: usize = 50;

/// True if the action leads to a plan that changes services, and so applies to all marked services.
pub(crate) fn changes_services(action: Action) -> bool {
    matches!(
        action,
        Action::Redeploy
            | Action::Rollback
            | Action::PickImage
            | Action::ToPin
            | Action::AcceptDrift
            | Action::ScaleUp
            | Action::ScaleDown
            | Action::SetReplicas
    )
}

/// True if actions apply to the marked services rather than to the row under the cursor. This holds even if the marked
/// services have been deleted.
pub(crate) fn has_marks(model: &Model, fleet: &FleetState) -> bool {
    let is_on_rows = model.is_on_main_screen() && fleet.pane == FocusedPane::Services;
    is_on_rows && marks::marked_services(model, fleet) > 0
}

/// Formats the number of marked services, such as `(3)`, for the keys in the footer.
pub(crate) fn object(model: &Model, fleet: &FleetState) -> String {
    let existing = marks::services(model, fleet).count();
    format!("({})", if existing == 0 { marks::marked_services(model, fleet) } else { existing })
}

/// Checks that an action on the marked services is possible. The footer calls this in every frame, so no goals are
/// built here.
pub(crate) fn is_possible(model: &Model, fleet: &FleetState, action: Action) -> Result<(), Unavailable> {
    let groups = marks::by_group(model, fleet);
    let services = || groups.values().flat_map(BTreeMap::values);
    if groups.is_empty() {
        return Err(Unavailable::MarksGone);
    }
    if groups.len() > MOST_GROUPS {
        let why =
            format!("the marked services span {} groups, but a plan can cover at most {MOST_GROUPS}", groups.len());
        return Err(Unavailable::Obstacle(why));
    }
    match action {
        Action::PickImage => {
            let is_known = |(cluster, group): &(ClusterId, GroupKey)| {
                let world = &model.clusters[*cluster].world;
                world.knows_journal() && world.pins(group).is_ok()
            };
            if groups.keys().all(is_known) { Ok(()) } else { Err(Unavailable::Reading) }
        }
        Action::ToPin | Action::AcceptDrift => {
            let mut ids =
                groups.iter().flat_map(|((cluster, _), services)| services.keys().map(move |id| (*cluster, id)));
            let has_any = ids.any(|(cluster, id)| has_drift_for(action, &model.clusters[cluster], id));
            if has_any { Ok(()) } else { Err(Unavailable::NoDrift) }
        }
        Action::ScaleUp | Action::ScaleDown | Action::SetReplicas => {
            let fixed = services().find(|service| !matches!(service.mode, ServiceMode::Replicated(_)));
            fixed.map_or(Ok(()), |service| Err(cannot_scale(service)))
        }
        _ => Ok(()),
    }
}

fn cannot_scale(service: &Service) -> Unavailable {
    let why = forbids_scaling(service).unwrap_or("the service cannot be scaled");
    Unavailable::Obstacle(format!("{}: {why}", clean(&service.name)))
}

/// Rollback targets are looked up in advance only if at most this many services are marked.
const MOST_LOOKED_UP: usize = 20;

/// Returns the queries that show which marked services of a cluster have a rollback target.
pub(crate) fn target_queries(model: &Model, fleet: &FleetState, cluster: ClusterId) -> BTreeSet<FactQuery> {
    if !has_marks(model, fleet) || marks::marked_services(model, fleet) > MOST_LOOKED_UP {
        return BTreeSet::new();
    }
    let cluster_state = &model.clusters[cluster];
    let groups = marks::by_group(model, fleet).into_iter().filter(|((of, _), _)| *of == cluster);
    let searches = groups.flat_map(|(_, services)| {
        services
            .into_values()
            .map(move |service| console_rollback_target(&cluster_state.world, &cluster_state.facts, service))
    });
    searches
        .filter_map(|search| if let TargetSearch::Needs(wants) = search { Some(wants) } else { None })
        .flatten()
        .collect()
}

/// Returns the rollback goals for the marked services that have, or may have, a rollback target. Shows a warning about
/// the other services.
fn roll_back(model: &mut Model, fleet: &FleetState) -> Vec<(ClusterId, Goal)> {
    let (mut unknown, mut rolled_back, mut left_out) = (Vec::new(), Vec::new(), BTreeSet::new());
    for ((cluster, _), services) in marks::by_group(model, fleet) {
        let cluster_state = &model.clusters[cluster];
        for service in services.into_values() {
            match console_rollback_target(&cluster_state.world, &cluster_state.facts, service) {
                TargetSearch::Found(_) | TargetSearch::Needs(_) => continue,
                TargetSearch::NoneKnown => unknown.push(clean(&service.name)),
                TargetSearch::AlreadyRolledBack(_) => rolled_back.push(clean(&service.name)),
            }
            left_out.insert((cluster, service.id.clone()));
        }
    }
    let is_wanted = |cluster, service: &Service| !left_out.contains(&(cluster, service.id.clone()));
    let goals = of_groups(model, fleet, is_wanted, |group, scope| Goal::Back { group, scope, to: None });
    if !left_out.is_empty() {
        let reasons = [(unknown, "no earlier working image is known for"), (rolled_back, "already rolled back:")];
        let reasons = reasons.iter().filter(|(names, _)| !names.is_empty());
        let reasons: Vec<String> = reasons.map(|(names, why)| format!("{why} {}", join_names(names, NAMED))).collect();
        let outcome = match goals.len() {
            0 => "nothing to roll back".to_owned(),
            _ => format!("{} left out", describe(left_out.len(), "service")),
        };
        let hint = format!(
            "clear the marks, and press {} on a service to choose an image",
            model.key(KeyContext::Fleet, Action::PickImage)
        );
        model.say(Severity::Warning, format!("{outcome}: {}", reasons.join("; ")), hint);
    }
    goals
}

/// Returns one goal per group for scaling, redeploying or resolving the drift of the marked services.
fn goals(model: &Model, fleet: &FleetState, action: Action) -> Result<Vec<(ClusterId, Goal)>, Unavailable> {
    match action {
        Action::ScaleUp => scaled(model, fleet, |now| match now {
            0 => Ok(ReplicaTarget::Start),
            _ => Ok(ReplicaTarget::Count(now.saturating_add(1))),
        }),
        Action::ScaleDown => scaled(model, fleet, |now| Ok(ReplicaTarget::Count(now.saturating_sub(1)))),
        Action::ToPin | Action::AcceptDrift => {
            let how = if action == Action::ToPin { DriftResolution::Back } else { DriftResolution::Accept };
            let is_wanted = |cluster, service: &Service| has_drift_for(action, &model.clusters[cluster], &service.id);
            let goals = of_groups(model, fleet, is_wanted, |group, scope| Goal::Drift { group, scope, how });
            if goals.is_empty() { Err(Unavailable::NoDrift) } else { Ok(goals) }
        }
        _ => {
            let by = RedeployImage::Same;
            Ok(of_groups(model, fleet, |_, _| true, |group, scope| Goal::Redeploy { group, scope, by, spreads: false }))
        }
    }
}

/// Builds one goal per group, scoped to the group's marked services that pass `is_wanted`.
fn of_groups(
    model: &Model,
    fleet: &FleetState,
    is_wanted: impl Fn(ClusterId, &Service) -> bool,
    goal: impl Fn(GroupKey, Scope) -> Goal,
) -> Vec<(ClusterId, Goal)> {
    let scoped = marks::by_group(model, fleet).into_iter().filter_map(|((cluster, group), services)| {
        let wanted = services.values().filter(|service| is_wanted(cluster, service));
        let mut names = wanted.map(|service| service.name.clone());
        let (first, rest) = (names.next()?, names.collect::<Vec<_>>());
        let scope = if rest.is_empty() {
            Scope::Service(first)
        } else {
            Scope::Services(rest.into_iter().chain([first]).collect())
        };
        Some((cluster, goal(group, scope)))
    });
    scoped.collect()
}

/// Returns the goals that scale the marked services. `target` maps a service's current replica count to the new count.
fn scaled(
    model: &Model,
    fleet: &FleetState,
    target: impl Fn(u64) -> Result<ReplicaTarget, String>,
) -> Result<Vec<(ClusterId, Goal)>, Unavailable> {
    let mut goals = Vec::new();
    for ((cluster, group), services) in marks::by_group(model, fleet) {
        let mut replicas = BTreeMap::new();
        for service in services.into_values() {
            let ServiceMode::Replicated(now) = service.mode else {
                return Err(cannot_scale(service));
            };
            let refused = |why| Unavailable::Obstacle(format!("{}: {why}", clean(&service.name)));
            replicas.insert(service.name.clone(), target(now).map_err(refused)?);
        }
        goals.push((cluster, Goal::Scale { group, replicas }));
    }
    Ok(goals)
}

/// Resolves an action on the marked services into plans, or into a request for an image or a replica count.
pub(super) fn run(model: &mut Model, fleet: &FleetState, action: Action) -> Resolution {
    let goals = match action {
        Action::PickImage => return pick_image(model, fleet),
        Action::SetReplicas => return Ok(Intent::Prompt { what: FooterInputPurpose::Replicas, before: None }),
        Action::Rollback => roll_back(model, fleet),
        _ => goals(model, fleet, action)?,
    };
    warn_of_copies(model, fleet);
    Ok(Intent::Plan(goals))
}

fn pick_image(model: &Model, fleet: &FleetState) -> Resolution {
    let mut targets = Vec::new();
    for ((cluster, group), services) in marks::by_group(model, fleet) {
        for service in services.into_values() {
            targets.push(commands::pin_of(model, cluster, group.clone(), service)?);
        }
    }
    let name = describe(targets.len(), "service");
    Intent::update(targets, name)
}

/// Warns if services are marked in two clusters that appear to be the same swarm, because they have the same swarm id
/// and marked services. Only one of those clusters gets a plan.
pub(crate) fn warn_of_copies(model: &mut Model, fleet: &FleetState) {
    let repeated = if fleet.pane == FocusedPane::Services { marks::repeated(model, fleet) } else { BTreeMap::new() };
    if repeated.is_empty() {
        return;
    }
    let name = |cluster: ClusterId| clean(model.clusters[cluster].title());
    let names: BTreeSet<ClusterId> = repeated.values().copied().collect();
    let names: Vec<String> = names.into_iter().map(name).collect();
    let left_out: Vec<String> = repeated.keys().copied().map(name).collect();
    let (names, left_out) = (join_names(&names, NAMED), join_names(&left_out, NAMED));
    let text = format!("planned in {names} only: {left_out} has the same swarm id and services");
    let hint = format!("if {left_out} is a copy, apply this plan, then press the key again: its services stay marked");
    model.say(Severity::Warning, text, hint);
}

/// Plans the typed replica count or difference for each marked service. Fails if the text is invalid for any of the
/// services.
pub(crate) fn set_replicas(model: &mut Model, fleet: &FleetState, text: &str) -> Resolution {
    let goals = scaled(model, fleet, |now| ReplicaTarget::read(text, now))?;
    warn_of_copies(model, fleet);
    Ok(Intent::Plan(goals))
}

/// True if a drift action has something to do for the service. If another tool has redeployed a rolled-back version,
/// `AcceptDrift` applies even though the service may have no pin.
fn has_drift_for(action: Action, cluster_state: &ClusterState, service: &str) -> bool {
    cluster_state.drifted.contains_key(service)
        || (action == Action::AcceptDrift && cluster_state.returned.contains(service))
}
