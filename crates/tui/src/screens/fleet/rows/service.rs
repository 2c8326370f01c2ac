//! The construction of a service's row.

use std::time::Duration;

use pinnace_core::diagnosis::cause::{Symptom, blame, causes, diagnose};
use pinnace_core::diagnosis::{SuspectKind, concerns};
use pinnace_core::history::{changed_since_good, returned};
use pinnace_core::image::registry::Fact;
use pinnace_core::journal::ChangeEntry;
use pinnace_core::pins::{PinDoc, PinScope};
use pinnace_core::plan::{Step, StepAction, StepState, Values};
use pinnace_core::reference::apart;
use pinnace_core::swarm::{GroupKey, GroupKind, HealthState, Service, member_of};
use pinnace_core::text::sanitize::clean;
use pinnace_core::time::Time;
use pinnace_core::timeline::Health;
use pinnace_core::world::{ConnectionState, World};

use crate::config::StyleRole;
use crate::model::badges::{Badge, badges};
use crate::model::changes;
use crate::screens::fleet::order::ServiceLoss;
use crate::screens::fleet::rows::{FleetRowsInput, RecentServiceChange, ServiceRow};
use crate::widgets::symbols;

/// The time for which an automatic rollback by the engine is shown in full.
const NEWS: Duration = Duration::from_secs(24 * 3600);

/// Builds the row of a service. The layout decides how many detail lines it gets.
pub(crate) fn row(view: &FleetRowsInput<'_>, group: &GroupKey, pins: Option<&PinDoc>, service: &Service) -> ServiceRow {
    let mut row = bare_row(view, group, &service.name, member_of(service));
    row.service = Some(service.id.clone());
    row.image = clean(service.image());
    row.ports = service.describe_ports(view.world.tasks(&service.id));
    if group.kind == GroupKind::Database
        && let [host] = view.world.hosts(service).as_slice()
    {
        row.host = Some(clean(host));
    }
    row.pin = match pins.and_then(|doc| doc.effective(group, service)) {
        Some((scope, _)) => Some(reach(group, scope)),
        None => view.world.managed(group).and_then(|managed| managed.layout.pin(service)).map(|_| "spec".to_owned()),
    };
    row.changed = changed(view, group, service);
    if let Some(health) = view.world.health(&service.id) {
        let Health { state, running, desired, since, since_is_least, .. } = *health;
        let (loss, wrong) = (ServiceLoss::of(view.world, &service.id), Symptom::of(view.world, service, health));
        row = ServiceRow {
            state,
            state_label: health.label(),
            state_role: symbols::health_role(health),
            loss,
            running,
            desired,
            since,
            since_is_least,
            wrong,
            ..row
        };
    }
    add_diagnosis(view, service, &mut row);
    row.marks = badges((view.world, view.facts), service, view.due(group, pins, service).is_some());
    match &row.wrong {
        None => row.membership = view.world.membership(service).map(Box::new),
        // The detail line states the cause in full.
        Some(_) if row.pull_cause.is_some() => row.marks.retain(|mark| *mark != Badge::Gone),
        Some(_) => {}
    }
    if let Some(concern) = concerns::despite_running(view.world, service) {
        row.state_label = concern.kind.label();
        row.state_role = StyleRole::Waiting;
        // The state says already that these are errors.
        let error =
            view.world.recurring_error(&service.id).filter(|_| concern.kind == concerns::ConcernKind::LogsErrors);
        let brief = error.map(|error| clean(&error.words.text)).unwrap_or_default();
        row.wrong = Some(Symptom { text: concern.text, brief, ..Symptom::default() });
    }
    if let Some(running) = view.world.image_before_stall(service)
        && !row.waits_for_operator()
    {
        let (_, wanted) = apart(running, service.image());
        row.changed = Some(RecentServiceChange::Cause(clean(&format!("its update to {wanted} finds no node"))));
        row.image = clean(running);
    }
    row
}

/// Puts the last words before the figures, and the first suspect in the place of a change that is not to blame.
fn add_diagnosis(view: &FleetRowsInput<'_>, service: &Service, row: &mut ServiceRow) {
    let has_failures = row.state.is_trouble() && view.world.knows_history(&service.id);
    if !has_failures && !causes(view.world).roots.contains_key(&service.id) {
        return;
    }
    let Some(found) = diagnose(view.world, view.facts, service) else { return };
    if let Some((wrong, words)) = row.wrong.as_mut().zip(found.last_words)
        && !wrong.waits
    {
        wrong.text = format!("{words} · {}", if wrong.brief.is_empty() { &wrong.text } else { &wrong.brief });
        wrong.brief = words;
    }
    let mut line = None;
    if let Some(first) = found.suspects.first() {
        match first.kind {
            SuspectKind::Image | SuspectKind::Login => {
                row.pull_cause = (*view.facts.image(service.image()) != Fact::Unknown).then(|| first.text.clone());
            }
            // The row says that already; and without a cause, what changed says more.
            SuspectKind::Placement | SuspectKind::Unknown => {}
            SuspectKind::Node if first.is_certain => {}
            SuspectKind::Deploy
                if row.changed.is_some() && found.suspects.iter().all(|one| one.kind != SuspectKind::Memory) => {}
            _ => {
                let also =
                    found.suspects.iter().skip(1).find(|one| one.is_certain).map(|one| format!("; {}", one.text));
                line = Some(RecentServiceChange::Cause(first.headline() + &also.unwrap_or_default()));
            }
        }
    }
    if !found.victims.is_empty() {
        let prefix = format!("{}_", row.group.name);
        let names: Vec<&str> = found.victims.iter().map(|name| name.strip_prefix(&prefix).unwrap_or(name)).collect();
        let own = found.suspects.first().map(|first| format!(" · {}", first.headline())).unwrap_or_default();
        line = Some(RecentServiceChange::Root(blame(&names) + &own));
        row.loss = row.loss.min(ServiceLoss::caused_by(view.world, &service.id));
    }
    if line.is_some() && !row.waits_for_operator() {
        row.changed = line;
    }
}

/// Returns the row of a service of which only the name is known.
fn bare_row(view: &FleetRowsInput<'_>, group: &GroupKey, name: &str, member: String) -> ServiceRow {
    ServiceRow {
        group: group.clone(),
        service: None,
        name: name.to_owned(),
        label: label(view, group, name, &member),
        member,
        host: None,
        ports: String::new(),
        nested: group.kind != GroupKind::Service && view.flat.is_none(),
        state: HealthState::Unknown,
        state_label: HealthState::Unknown.label(),
        state_role: symbols::state_role(HealthState::Unknown),
        loss: ServiceLoss::None,
        running: 0,
        desired: 0,
        image: String::new(),
        pin: None,
        marks: Vec::new(),
        is_old: is_old(view.world),
        since: None,
        since_is_least: false,
        changed: None,
        wrong: None,
        pull_cause: None,
        membership: None,
        lines: 0,
        cluster: view.flat.map(clean),
    }
}

/// Says in one word how far a pin reaches.
fn reach(group: &GroupKey, key: &PinScope) -> String {
    match key {
        PinScope::Group => group.kind.as_str().to_owned(),
        PinScope::Member(name) => clean(name),
        PinScope::Service(_) => "service".to_owned(),
    }
}

/// Returns the name of a service in its row. Without a heading above it, a database's node has the name of the database too.
fn label(view: &FleetRowsInput<'_>, group: &GroupKey, service: &str, member: &str) -> String {
    match (group.kind, view.flat) {
        (GroupKind::Database, Some(_)) if member != service => clean(&format!("{} {member}", group.name)),
        (GroupKind::Service, _) | (_, Some(_)) => clean(service),
        (_, None) => clean(member),
    }
}

/// Returns whether a cluster does not answer, so that its rows are as old as its last answer.
pub(super) fn is_old(world: &World) -> bool {
    matches!(world.link, ConnectionState::Lost { .. })
}

/// Builds the row of a service that a change names and that no longer exists.
pub(crate) fn missing(view: &FleetRowsInput<'_>, group: &GroupKey, entry: &ChangeEntry, step: &Step) -> ServiceRow {
    let at = entry.slot.labels.at.or(entry.slot.created);
    ServiceRow {
        host: (group.kind == GroupKind::Database && !step.hosts.is_empty()).then(|| clean(&step.hosts)),
        state: HealthState::Missing,
        state_label: HealthState::Missing.label(),
        state_role: symbols::state_role(HealthState::Missing),
        loss: ServiceLoss::Whole,
        image: left_by(entry, step),
        changed: Some(RecentServiceChange::Gone { summary: clean(&entry.slot.labels.summary), at }),
        ..bare_row(view, group, &step.name, step.member.clone())
    }
}

/// Returns the image on which a change left a step.
fn left_by(entry: &ChangeEntry, step: &Step) -> String {
    let steps = entry.record.iter().flat_map(|record| &record.plan.steps);
    let at = steps.into_iter().position(|one| one.name == step.name).unwrap_or(0);
    let moved = matches!(entry.step_state(at), StepState::Done | StepState::Failed | StepState::Updating);
    let Values { from, to } = step.values(clean);
    if moved || step.action == StepAction::None { to } else { from }
}

fn changed(view: &FleetRowsInput<'_>, group: &GroupKey, service: &Service) -> Option<RecentServiceChange> {
    if group.kind == GroupKind::Service
        && let Some(entry) = view.world.history(group).unfinished()
    {
        return Some(RecentServiceChange::Unfinished(changes::describe(entry)));
    }
    if let Some(returned) = returned::of(view.world, group, service) {
        return Some(RecentServiceChange::Returned(Box::new(returned)));
    }
    let health = view.world.health(&service.id)?;
    if health.engine_rolled_back {
        let update = service.update.as_ref();
        let at = update.and_then(|update| update.completed.or(update.started));
        let news = at.is_none_or(|at| view.now.since(at) < NEWS);
        let message = clean(update.map_or("", |update| &update.message));
        return (news || health.state.is_trouble()).then_some(RecentServiceChange::EngineRolledBack { message, at });
    }
    let loud = health.state.is_trouble() || matches!(health.state, HealthState::Held | HealthState::Updating);
    // What a node lost has its cause there, not in the last change of the image.
    let by_node = health.state == HealthState::NodeDown || (!health.left.is_empty() && health.error.is_none());
    if !loud || by_node {
        return None;
    }
    if let Some(changed) = changed_since_good(view.world, group, service).filter(|changed| changed.has_parts) {
        return Some(RecentServiceChange::Revision { words: clean(&changed.words), at: changed.at });
    }
    let changed = health.changed.as_ref()?;
    Some(RecentServiceChange::Image { from: clean(&changed.from), at: changed.at })
}

/// Returns whether the row shows a recent automatic rollback by the engine; such rows come before other healthy ones.
pub(crate) fn is_news(row: &ServiceRow, now: Time) -> bool {
    matches!(&row.changed, Some(RecentServiceChange::EngineRolledBack { at, .. }) if at.is_none_or(|at| now.since(at) < NEWS))
}
