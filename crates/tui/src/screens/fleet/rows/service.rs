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

/// Builds the row of a service. The layout decides how many detail lines it gets.
pub(crate) fn row(view: &FleetRowsInput<'_>, group: &GroupKey, pins: Option<&PinDoc>, service: &Service) -> ServiceRow {
    let mut row = bare_row(view, group, &service.name, member_of(service));
    row.service = Some(service.id.clone());
    row.image = clean(service.image());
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
        let (loss, wrong) = (ServiceLoss::of(health), wrong(view, service, health));
        row = ServiceRow { state, loss, running, desired, since, since_is_least, wrong, ..row };
    }
    row.marks = badges((view.world, view.facts), service, view.due(group, pins, service).is_some());
    match &row.wrong {
        None => row.membership = view.world.membership(service).map(Box::new),
        // The detail line states the cause in full.
        Some(wrong) if wrong.cause.is_some() => row.marks.retain(|mark| *mark != Badge::Gone),
        Some(_) => {}
    }
    row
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
        nested: group.kind != GroupKind::Service && view.flat.is_none(),
        state: HealthState::Unknown,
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
    if let Some(problem) = left(view, health).or_else(|| crashes(health)) {
        return Some(problem);
    }
    if let Some(error) = &health.error {
        let text = short_error(&error.text, &error.image);
        let cause = cause(view.facts, &error.text, &error.image);
        let waits = health.waits.as_deref().is_some_and(|waits| waits == error.text);
        return Some(ServiceProblem { text, brief: String::new(), waits, cause, at: error.at });
    }
    if let Some(text) = &health.waits {
        return Some(ServiceProblem { text: clean(text), waits: true, at: health.since, ..ServiceProblem::default() });
    }
    let is_failing = matches!(health.state, HealthState::Failing | HealthState::CrashLoop | HealthState::Restarting);
    let text = match health.state {
        HealthState::Paused => clean(&service.update.as_ref()?.message),
        HealthState::Pending => format!("{}/{} tasks running", health.running, health.desired),
        _ if !is_failing => return None,
        _ if view.world.knows_history(&service.id) => "tasks keep ending, without an error of their own".to_owned(),
        _ => "tasks keep exiting; loading their errors …".to_owned(),
    };
    Some(ServiceProblem { text, waits: health.state == HealthState::Pending, ..ServiceProblem::default() })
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
    let mut parts = Vec::new();
    for (is_down, word) in [(true, "down"), (false, "drained")] {
        let affected = nodes.clone().filter(|node| (node.state == NodeState::Down) == is_down);
        let hosts: Vec<_> = affected.map(|node| clean(&node.hostname)).collect();
        if !hosts.is_empty() {
            parts.push(format!("{} {word}", are(&hosts)));
        }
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
