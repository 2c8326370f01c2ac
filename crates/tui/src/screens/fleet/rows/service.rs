//! Builds the fleet screen's row for an existing or missing service.

use pinnace_core::diagnosis::cause::causes;
use pinnace_core::diagnosis::cause::has_own_errors;
use pinnace_core::history::returned;
use pinnace_core::journal::ChangeEntry;
use pinnace_core::pins::PinDoc;
use pinnace_core::plan::{Step, StepAction, StepState, Values};
use pinnace_core::report::summary::{ExplanationKind, LastChange, Summary};
use pinnace_core::swarm::{GroupKey, GroupKind, HealthState, Service, member_of};
use pinnace_core::text::sanitize::clean;
use pinnace_core::world::{ConnectionState, World};

use super::RowNote;
use crate::model::changes;
use crate::screens::fleet::order::ServiceLoss;
use crate::screens::fleet::rows::{FleetRowsInput, ServiceRow};
use pinnace_pages::badges::{Badge, badges};

pub(super) fn row(
    view: &FleetRowsInput<'_>,
    group: &GroupKey,
    pins: Option<&PinDoc>,
    service: &Service,
    summary: Summary,
) -> ServiceRow {
    let world = view.world;
    let caused = ServiceLoss::caused_by(world, &service.id);
    let hosts = if group.kind == GroupKind::Database { world.hosts(service) } else { Vec::new() };
    let marks = badges((world, view.facts), service, view.due(group, pins, service).is_some());
    let note = note(world, group, service);
    let kind = summary.explanation.as_ref().map(|explanation| explanation.kind);
    let is_told = |badge: &&Badge| match badge {
        Badge::Paused => summary.old_version.is_some(),
        Badge::Returned => matches!(note, Some(RowNote::Returned(_))),
        Badge::Gone => world.health(&service.id).is_some_and(|health| health.failed_image().is_some()),
        Badge::RolledBack => kind == Some(ExplanationKind::EngineRollback),
        Badge::Recovered => kind == Some(ExplanationKind::Recovery),
        _ => false,
    };
    ServiceRow {
        news: marks.iter().filter(|badge| !is_told(badge)).find_map(|badge| badge.news()),
        service: Some(service.id.clone()),
        host: if let [host] = &hosts[..] { Some(clean(host)) } else { None },
        state: world.state(&service.id),
        loss: ServiceLoss::of(world, &service.id).min(caused),
        is_root: causes(world).roots.contains_key(&service.id),
        has_own_errors: has_own_errors(world, service),
        image: clean(service.image()),
        ports: service.describe_ports(world.tasks(&service.id)),
        marks,
        last_change: LastChange::of(view.world, service),
        note,
        ..bare_row(view, group, &service.name, member_of(service), summary)
    }
}

fn note(world: &World, group: &GroupKey, service: &Service) -> Option<RowNote> {
    if let Some(entry) = world.history(group).unfinished().filter(|_| group.kind == GroupKind::Service) {
        let text = changes::describe(entry);
        return Some(if changes::runs_unattended(entry) { RowNote::Running(text) } else { RowNote::Unfinished(text) });
    }
    if let Some(returned) = returned::of(world, group, service) {
        return Some(RowNote::Returned(Box::new(returned)));
    }
    world.membership(service).map(|member| RowNote::Role(Box::new(member)))
}

/// Returns a row with the defaults of a missing service, for the caller to fill in.
fn bare_row(view: &FleetRowsInput<'_>, group: &GroupKey, name: &str, member: String, summary: Summary) -> ServiceRow {
    ServiceRow {
        group: group.clone(),
        service: None,
        name: name.to_owned(),
        label: label(view, group, name, &member),
        member,
        host: None,
        nested: group.kind != GroupKind::Service && view.flat.is_none(),
        state: HealthState::Missing,
        loss: ServiceLoss::Whole,
        is_root: false,
        has_own_errors: false,
        image: summary.image.clone(),
        summary,
        ports: String::new(),
        marks: Vec::new(),
        news: None,
        is_old: is_old(view.world),
        last_change: LastChange::default(),
        note: None,
        cluster: view.flat.map(clean),
    }
}

/// Returns the name to show in a service's row. A flat list has no headings, so there a database node's label includes
/// the database's name.
fn label(view: &FleetRowsInput<'_>, group: &GroupKey, service: &str, member: &str) -> String {
    match (group.kind, view.flat) {
        (GroupKind::Database, Some(_)) if member != service => clean(&format!("{} {member}", group.name)),
        (GroupKind::Service, _) | (_, Some(_)) => clean(service),
        (_, None) => clean(member),
    }
}

/// True if the connection to the cluster is lost, so its rows show the last known state.
pub(super) fn is_old(world: &World) -> bool {
    matches!(world.link, ConnectionState::Lost { .. })
}

/// Builds the row of a service that was part of a change but no longer exists.
pub(crate) fn missing(view: &FleetRowsInput<'_>, group: &GroupKey, entry: &ChangeEntry, step: &Step) -> ServiceRow {
    let summary = Summary {
        status: HealthState::Missing.into(),
        running: 0,
        desired: 0,
        image: left_by(entry, step),
        old_version: None,
        explanation: None,
    };
    ServiceRow {
        host: (group.kind == GroupKind::Database && !step.hosts.is_empty()).then(|| clean(&step.hosts)),
        last_change: LastChange { at: entry.ticket.labels.at.or(entry.ticket.created), parts: String::new() },
        note: Some(RowNote::Gone(clean(&entry.ticket.labels.summary))),
        ..bare_row(view, group, &step.name, step.member.clone(), summary)
    }
}

/// Returns the image that a step's service had when the change ended.
fn left_by(entry: &ChangeEntry, step: &Step) -> String {
    let steps = entry.record.iter().flat_map(|record| &record.plan.steps);
    let at = steps.into_iter().position(|other| other.name == step.name).unwrap_or(0);
    let moved = matches!(entry.step_state(at), StepState::Done | StepState::Failed | StepState::Updating);
    let Values { from, to } = step.values(clean);
    if moved || step.action == StepAction::None { to } else { from }
}
