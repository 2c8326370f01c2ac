//! The construction of a service's row.

use std::time::Duration;

use pinnace_core::history::{changed_since_good, returned};
use pinnace_core::journal::{ChangeEntry, StepState};
use pinnace_core::pins::{PinDoc, PinScope};
use pinnace_core::plan::{Step, StepAction, Values};
use pinnace_core::swarm::world::{ConnectionState, World};
use pinnace_core::swarm::{GroupKey, GroupKind, Health, HealthState, NodeState, Service, TaskState, member_of};
use pinnace_core::text::sanitize::clean;
use pinnace_core::time::Time;

use crate::model::badges::{Badge, badges};
use crate::model::changes;
use crate::model::tasks::{cause, short_error};
use crate::screens::fleet::order::ServiceLoss;
use crate::screens::fleet::rows::{FleetRowsInput, RecentServiceChange, ServiceProblem, ServiceRow};

/// The time for which an automatic rollback by the engine is shown in full.
const NEWS: Duration = Duration::from_secs(24 * 3600);

/// Builds the row of a service, with a detail line for its change and one for its problem, if any.
pub(crate) fn row(view: &FleetRowsInput<'_>, group: &GroupKey, pins: Option<&PinDoc>, service: &Service) -> ServiceRow {
    let unknown = Health {
        state: HealthState::Unknown,
        running: 0,
        desired: 0,
        fresh: 0,
        error: None,
        left: Vec::new(),
        waits: None,
        changed: None,
        since: None,
        since_is_least: false,
        restarted: None,
        crashes: None,
        engine_rolled_back: false,
    };
    let health = view.world.health(&service.id).unwrap_or(&unknown);
    let member = member_of(service);
    let label = label(view, group, &service.name, &member);
    let hosts = if group.kind == GroupKind::Database { view.world.hosts(service) } else { Vec::new() };
    let host = if let [host] = hosts.as_slice() { Some(clean(host)) } else { None };
    let pin = pins.and_then(|doc| doc.effective(group, service));
    let changed = changed(view, group, service, health);
    let wrong = wrong(view, service, health);
    let membership = view.world.membership(service).filter(|_| wrong.is_none()).map(Box::new);
    let lines = usize::from(changed.is_some()) + usize::from(wrong.is_some() || membership.is_some());
    let in_spec = || view.world.managed(group)?.layout.pin(service).map(|_| "spec".to_owned());
    let mut marks = badges((view.world, view.facts), service, view.due(group, pins, service).is_some());
    if wrong.as_ref().is_some_and(|wrong| wrong.cause.is_some()) {
        // The detail line states the cause in full.
        marks.retain(|mark| *mark != Badge::Gone);
    }
    ServiceRow {
        group: group.clone(),
        service: Some(service.id.clone()),
        name: service.name.clone(),
        label,
        member,
        host,
        nested: group.kind != GroupKind::Service && view.flat.is_none(),
        state: health.state,
        loss: ServiceLoss::of(health),
        running: health.running,
        desired: health.desired,
        fresh: health.fresh,
        image: clean(service.image()),
        pin: pin.map(|(key, _)| reach(group, key)).or_else(in_spec),
        marks,
        is_old: is_old(view.world),
        since: health.since,
        since_is_least: health.since_is_least,
        changed,
        wrong,
        membership,
        lines,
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
pub(crate) fn missing(view: &FleetRowsInput<'_>, group: &GroupKey, entry: &ChangeEntry, unit: &Step) -> ServiceRow {
    let at = entry.slot.labels.at.or(entry.slot.created);
    ServiceRow {
        group: group.clone(),
        service: None,
        name: unit.name.clone(),
        member: unit.member.clone(),
        label: label(view, group, &unit.name, &unit.member),
        host: (group.kind == GroupKind::Database && !unit.hosts.is_empty()).then(|| clean(&unit.hosts)),
        nested: group.kind != GroupKind::Service && view.flat.is_none(),
        state: HealthState::Missing,
        loss: ServiceLoss::Whole,
        running: 0,
        desired: 0,
        fresh: 0,
        image: left_by(entry, unit),
        pin: None,
        marks: Vec::new(),
        is_old: is_old(view.world),
        since: None,
        since_is_least: false,
        changed: Some(RecentServiceChange::Gone { sum: clean(&entry.slot.labels.sum), at }),
        wrong: None,
        membership: None,
        lines: 1,
        cluster: view.flat.map(clean),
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

fn changed(
    view: &FleetRowsInput<'_>,
    group: &GroupKey,
    service: &Service,
    health: &Health,
) -> Option<RecentServiceChange> {
    let history = view.world.history(group);
    if let Some(entry) = history.unfinished().filter(|_| group.kind == GroupKind::Service) {
        return Some(RecentServiceChange::Unfinished(changes::describe(entry)));
    }
    if let Some(returned) = returned::of(view.world, group, service) {
        return Some(RecentServiceChange::Returned(Box::new(returned)));
    }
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

fn wrong(view: &FleetRowsInput<'_>, service: &Service, health: &Health) -> Option<ServiceProblem> {
    let mut problem = problem(view, service, health)?;
    if health.state.is_loop() || health.state == HealthState::Failing {
        let down = hosts_down(view, service);
        if !down.is_empty() {
            let also = format!(" · {} down", are(&down));
            problem.text += &also;
            if !problem.brief.is_empty() {
                problem.brief += &also;
            }
        }
    }
    Some(problem)
}

fn problem(view: &FleetRowsInput<'_>, service: &Service, health: &Health) -> Option<ServiceProblem> {
    if health.state == HealthState::NodeDown {
        return Some(node_down(view, service));
    }
    if let Some(left) = left(view, health) {
        return Some(left);
    }
    if let Some(crashes) = crashes(health) {
        return Some(crashes);
    }
    if let Some(error) = &health.error {
        let text = short_error(&error.text, &error.image);
        let cause = cause(view.facts, &error.text, &error.image);
        let waits = health.waits.as_deref().is_some_and(|waits| waits == error.text);
        return Some(ServiceProblem { text, brief: String::new(), waits, cause, at: error.at });
    }
    let waits = health.waits.as_deref().map(|text| ServiceProblem {
        text: clean(text),
        brief: String::new(),
        waits: true,
        cause: None,
        at: health.since,
    });
    waits.or_else(|| {
        let text = match health.state {
            HealthState::Paused => service.update.as_ref().map(|update| clean(&update.message))?,
            HealthState::Failing | HealthState::CrashLoop | HealthState::Restarting
                if view.world.knows_history(&service.id) =>
            {
                "tasks keep ending, without an error of their own".to_owned()
            }
            HealthState::Failing | HealthState::CrashLoop | HealthState::Restarting => {
                "tasks keep exiting; loading their errors …".to_owned()
            }
            HealthState::Pending => format!("{}/{} tasks running", health.running, health.desired),
            _ => return None,
        };
        let waits = health.state == HealthState::Pending;
        Some(ServiceProblem { text, brief: String::new(), waits, cause: None, at: None })
    })
}

/// Describes crashes in figures, if they are the present problem and the engine's error says less.
fn crashes(health: &Health) -> Option<ServiceProblem> {
    let crashes = health.crashes.as_ref()?;
    let error = health.error.as_ref();
    // A task that has run for a while hides the error before it, but does not end a crash loop.
    let is_newest = match error {
        Some(error) => error.text == crashes.error,
        None => crashes.error.is_empty() || health.state.is_loop(),
    };
    let explained = crashes.explain();
    let is_loud = health.state.is_trouble() || health.state == HealthState::Updating;
    if !is_loud || !is_newest || (crashes.count == 1 && explained.is_none()) {
        return None;
    }
    let is_exit = crashes.error.is_empty() || crashes.error.starts_with("task: non-zero exit");
    let (text, brief) = if is_exit {
        let explained = explained.map(|text| format!(": {text}")).unwrap_or_default();
        (format!("{}{explained}", crashes.describe()), crashes.brief())
    } else {
        let image = error.map_or("", |error| &error.image);
        (format!("{} · {}", crashes.describe(), short_error(&crashes.error, image)), String::new())
    };
    let at = error.and_then(|error| error.at);
    Some(ServiceProblem { text, brief, waits: false, cause: None, at })
}

/// Describes the problem of a service whose tasks left nodes that are drained or down, and do not run elsewhere yet;
/// `None` if they have a reason of their own not to run.
fn left(view: &FleetRowsInput<'_>, health: &Health) -> Option<ServiceProblem> {
    let waits = health.waits.as_deref();
    // An update replaces tasks whatever became of a node.
    if health.state.is_loop()
        || matches!(health.state, HealthState::Updating | HealthState::Failing)
        || health.left.is_empty()
        || health.error.as_ref().is_some_and(|error| Some(&*error.text) != waits)
    {
        return None;
    }
    let nodes = health.left.iter().filter_map(|id| view.world.nodes.get(id));
    let names = |down: bool| {
        let of = nodes.clone().filter(|node| (node.state == NodeState::Down) == down);
        of.map(|node| clean(&node.hostname)).collect::<Vec<_>>()
    };
    let (down, drained) = (names(true), names(false));
    let mut parts = Vec::new();
    if !down.is_empty() {
        parts.push(format!("{} down", are(&down)));
    }
    if !drained.is_empty() {
        parts.push(format!("{} drained", are(&drained)));
    }
    let then = waits.map_or_else(|| format!("{}/{} tasks running", health.running, health.desired), clean);
    let at = health.error.as_ref().map_or(health.since, |error| error.at);
    let text = format!("{}; {then}", parts.join(", "));
    Some(ServiceProblem { text, brief: String::new(), waits: true, cause: None, at })
}

/// Describes the problem of a service with a node that is down: the state of its tasks there is unknown, and
/// their replacements may be pending.
fn node_down(view: &FleetRowsInput<'_>, service: &Service) -> ServiceProblem {
    let tasks = view.world.tasks(&service.id);
    let waiting = tasks.iter().filter(|task| task.desired == TaskState::Running && !task.error.is_empty());
    let newest = waiting.max_by_key(|task| task.created);
    let then = newest.map_or("the state of its tasks there is not known".to_owned(), |task| {
        format!("the replacement is pending: {}", clean(&task.error))
    });
    let text = format!("{} down; {then}", are(&hosts_down(view, service)));
    ServiceProblem { text, brief: String::new(), waits: false, cause: None, at: None }
}

/// Returns the names of the nodes that are down and had tasks of a service which did not end before.
fn hosts_down(view: &FleetRowsInput<'_>, service: &Service) -> Vec<String> {
    let tasks = view.world.tasks(&service.id).iter().filter(|task| !task.state.is_over());
    let nodes = tasks.filter_map(|task| view.world.nodes.get(task.node.as_ref()?));
    let mut hosts: Vec<_> =
        nodes.filter(|node| node.state == NodeState::Down).map(|node| clean(&node.hostname)).collect();
    hosts.sort();
    hosts.dedup();
    hosts
}

fn are(hosts: &[String]) -> String {
    match hosts {
        [] => "its node is".to_owned(),
        [one] => format!("{one} is"),
        many => format!("{} are", many.join(", ")),
    }
}

/// Returns whether the row shows a recent automatic rollback by the engine; such rows come before other healthy ones.
pub(crate) fn is_news(row: &ServiceRow, now: Time) -> bool {
    matches!(&row.changed, Some(RecentServiceChange::EngineRolledBack { at, .. }) if at.is_none_or(|at| now.since(at) < NEWS))
}
