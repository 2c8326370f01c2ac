//! Collects the events that are listed below a chart: changes, errors that began or ended, crashes, restarts and node
//! outages.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::rows::short_name;
use crate::diagnosis::calls::{FailingCall, host_names, tasks_by_error};
use crate::diagnosis::cause::{crash_error, short_error};
use crate::history::recent::{self, Happened, RecentEvent};
use crate::history::{Deploy, describe_edits, node_conditions};
use crate::reference::apart;
use crate::swarm::postmortem::LastWords;
use crate::swarm::{GroupKey, HealthState, NodeState, Service, Task};
use crate::text::clean;
use crate::text::name_list::counted;
use crate::time::{Time, span};
use crate::timeline::Workload;
use crate::timeline::activity::{LoggedError, Weight};
use crate::timeline::limits::{CERTAIN_DEPLOY, UNATTENDED};
use crate::world::{ChartedLog, World};

/// The maximum number of errors that a chart lists for one service.
const ERRORS: usize = 2;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChartEvent {
    pub at: Time,
    /// True if the event may have begun before `at`, because the logs or tasks do not reach back far enough.
    pub or_earlier: bool,
    pub kind: ChartEventKind,
    /// The names of the affected services without the stack prefix, or the hostname of the node. One deploy can affect
    /// several services.
    pub subjects: Vec<String>,
    /// A description of the event. Never contains text from a log.
    pub text: String,
    /// The error message, quoted from the service's log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub quote: Option<String>,
    /// The hostnames of the nodes on which tasks failed or logged the error.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub nodes: Vec<String>,
    /// The service that the failing tasks tried to call, if the error names one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub call: Option<ChartCall>,
    /// True if the event is a failure that has ended.
    pub is_over: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ChartEventKind {
    /// A deploy, a scaling, or the creation or removal of a service.
    Change,
    Job,
    Node,
    Restart,
    Crash,
    Error,
    Recovery,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChartCall {
    pub service: String,
    pub nodes: Vec<String>,
}

impl ChartEvent {
    fn new(at: Time, kind: ChartEventKind, subject: String, text: &str) -> Self {
        let text = clean(text);
        Self {
            at,
            or_earlier: false,
            kind,
            subjects: vec![subject],
            text,
            quote: None,
            nodes: Vec::new(),
            call: None,
            is_over: false,
        }
    }

    /// Adds the error's message, the nodes that logged the error, and the service that the error names.
    fn with_error(mut self, world: &World, service: &Service, words: Option<&LastWords>, tasks: &[&Task]) -> Self {
        let names = |nodes: BTreeSet<&str>| nodes.into_iter().map(clean).collect();
        self.nodes = names(host_names(world, tasks.iter().filter_map(|task| task.node.as_ref())));
        self.quote = words.map(|words| clean(&words.message));
        self.call = words.and_then(|words| FailingCall::of(world, service, words, tasks)).map(|call| {
            let is_neighbour = GroupKey::of(call.server) == GroupKey::of(service);
            ChartCall {
                service: if is_neighbour { short_name(call.server) } else { clean(&call.server.name) },
                nodes: names(call.to),
            }
        });
        self
    }
}

/// Lists the changes, job runs, restarts and node events of a stack since `from`. The last earlier change is included
/// too, if it was less than an hour before `from`.
pub(super) fn of_stack<'a>(
    world: &'a World,
    group: &GroupKey,
    services: &[&'a Service],
    from: Time,
) -> Vec<ChartEvent> {
    let mut all = recent::removals(world, group);
    for service in services {
        all.extend(recent::creation(service));
        if let Some(run) = recent::last_run(world, service) {
            all.push(run);
        } else if world.timeline(service).runs.iter().all(|run| !run.has_failed() || run.task.since < Some(from)) {
            all.extend(recent::restart(world, service));
        }
        all.extend(recent::deploys(world, service).into_iter().chain(recent::scalings(world, service)));
    }
    let used: BTreeSet<_> =
        services.iter().flat_map(|service| world.tasks(&service.id)).filter_map(|task| task.node.as_ref()).collect();
    let nodes = || used.iter().filter_map(|id| world.nodes.get(*id));
    all.extend(nodes().flat_map(|node| recent::outages(world, node)));
    all.sort_by_key(|event| event.at);

    let is_change = |event: &&RecentEvent<'_>| {
        matches!(event.what, Happened::Deploy(_) | Happened::Scaling { .. } | Happened::Removal)
    };
    let last_change = all.iter().rfind(is_change).map(|event| event.at).filter(|at| from.since(*at) < UNATTENDED);
    let since = last_change.map_or(from, |at| at.before(CERTAIN_DEPLOY).min(from));
    let mut events: Vec<ChartEvent> = Vec::new();
    for event in all.iter().filter(|event| event.at >= from || (event.at >= since && is_change(event))) {
        add_once(&mut events, of_recent(event, group));
    }
    for node in nodes() {
        for condition in node_conditions(world, node) {
            let at =
                node.written.filter(|_| node.state != NodeState::Ready).or(condition.since()).filter(|at| *at >= from);
            events.extend(at.map(|at| {
                ChartEvent::new(at, ChartEventKind::Node, clean(&node.hostname), &format!("is {}", condition.label))
            }));
        }
    }
    events
}

/// Adds an event, or merges it into an equal event of another service. One deploy often makes the same change to
/// several services, and a failed request is logged by every service that it passes through.
pub(super) fn add_once(events: &mut Vec<ChartEvent>, event: ChartEvent) {
    let is_same = |known: &&mut ChartEvent| {
        (known.kind, &known.text, &known.quote, known.is_over) == (event.kind, &event.text, &event.quote, event.is_over)
            && (&known.call, &event.call) == (&None, &None)
            && event.at.since(known.at).max(known.at.since(event.at)) <= CERTAIN_DEPLOY
            && !known.subjects.contains(&event.subjects[0])
    };
    let Some(known) = events.iter_mut().rev().find(is_same) else { return events.push(event) };
    known.at = known.at.min(event.at);
    known.subjects.extend(event.subjects);
    known.nodes.extend(event.nodes);
    known.nodes.sort();
    known.nodes.dedup();
}

fn of_recent(event: &RecentEvent<'_>, group: &GroupKey) -> ChartEvent {
    let (kind, text) = match &event.what {
        Happened::Deploy(deploy) => (ChartEventKind::Change, describe_deploy(deploy)),
        Happened::Creation => (ChartEventKind::Change, "created".to_owned()),
        Happened::Removal => (ChartEventKind::Change, "removed".to_owned()),
        Happened::Scaling { from, to } => (ChartEventKind::Change, format!("scaled from {from} to {to}")),
        Happened::Restart => (ChartEventKind::Restart, event.predicate()),
        Happened::JobRun(..) => (ChartEventKind::Job, format!("the job {}", event.predicate())),
        Happened::NodeOutage(_) => (ChartEventKind::Node, event.predicate()),
    };
    let member = event.subject.strip_prefix(&format!("{}_", group.name)).filter(|_| kind != ChartEventKind::Node);
    ChartEvent::new(event.at, kind, clean(member.unwrap_or(event.subject)), &text)
}

fn describe_deploy(deploy: &Deploy<'_>) -> String {
    let verb = if deploy.rollback.is_some() { "rolled back" } else { "deployed" };
    let edits = describe_edits(&deploy.edits);
    match deploy.images().map(|(from, to)| apart(from, to)) {
        Some((from, to)) if edits.is_empty() => format!("{verb} {from} → {to}"),
        Some((from, to)) => format!("{verb} {from} → {to}, and changed {edits}"),
        None if deploy.rollback.is_some() => format!("rolled back {edits}"),
        None => format!("changed {edits}"),
    }
}

/// Lists when a service began to crash or to log errors, and when the service recovered.
pub(super) fn failures<'a>(
    world: &'a World,
    service: &'a Service,
    log: Option<&'a ChartedLog>,
    from: Time,
) -> Vec<ChartEvent> {
    let mut events = crashes(world, service, from);
    let is_down = world.running_tasks(&service.id).next().is_none();
    for error in telling_errors(world, service, log, from) {
        if events.iter().any(|known| known.quote.as_ref() == Some(&error.words.message)) {
            continue;
        }
        let has_it =
            |task: &&Task| log.and_then(|log| log.tasks.get(&task.id)).is_some_and(|activity| activity.has(error));
        let mut tasks: Vec<&Task> = world.tasks(&service.id).iter().filter(has_it).collect();
        if tasks.is_empty() {
            [tasks, _] = tasks_by_error(world, service, error);
        }
        let is_marking = world.recurring_error(&service.id).is_some_and(|marking| marking.is_like(error));
        let is_over = !error.goes_on() && !is_marking && !is_down;
        let text = if error.requests.is_some() { "requests began to fail" } else { "began to log an error" };
        let first = ChartEvent::new(error.oldest, ChartEventKind::Error, short_name(service), text);
        events.push(ChartEvent { or_earlier: !error.is_beginning, is_over, ..first }.with_error(
            world,
            service,
            Some(&error.words),
            &tasks,
        ));
        if is_over {
            let or_longer = if error.is_beginning { "" } else { "at least " };
            let text = format!("the error stopped after {or_longer}{}", span(error.last.since(error.oldest)));
            events.push(ChartEvent::new(error.last, ChartEventKind::Recovery, short_name(service), &text));
        }
    }
    events
}

/// Chooses which of a service's logged errors the chart lists. These are the service's current recurring error, and
/// errors that began or ended during the chart's period. Older errors are listed too if a client's error message names
/// this service.
fn telling_errors<'a>(
    world: &'a World,
    service: &'a Service,
    log: Option<&'a ChartedLog>,
    from: Time,
) -> Vec<&'a LoggedError> {
    let charted = || log.into_iter().flat_map(|log| &log.errors);
    // The chart also reads the logs of replaced tasks, so the chart may know an earlier start of the error.
    let marking = world.recurring_error(&service.id).map(|marking| {
        let earlier =
            charted().find(|error| error.sign == marking.sign && error.goes_on() && error.oldest < marking.oldest);
        earlier.unwrap_or(marking)
    });
    let is_pointed_to = || {
        let group = GroupKey::of(service);
        let mut named = world
            .members(&group)
            .filter_map(|client| Some(world.named_in(client, &world.recurring_error(&client.id)?.words)));
        named.any(|servers| servers.iter().any(|server| server.id == service.id))
    };
    let is_news =
        |error: &&LoggedError| (error.is_beginning && error.oldest >= from) || !error.goes_on() || is_pointed_to();
    let is_serious = |error: &&LoggedError| {
        error.recurs() && error.weight != Weight::Warning && (error.requests.is_none() || error.is_of_visits())
    };
    let mut others: Vec<&LoggedError> =
        charted().filter(is_serious).filter(|error| error.last >= from).filter(is_news).collect();
    others.sort_by_key(|error| (!error.goes_on(), error.requests.is_none(), Reverse(error.count)));

    let mut chosen = Vec::from_iter(marking);
    for error in others {
        // An error adds little if it began and ended together with a listed error that gives the reason.
        let comes_with = |known: &LoggedError| {
            let says_why = known.requests.is_none() || known.explained.is_some();
            says_why && known.is_beginning && known.began_with(error) && known.goes_on() == error.goes_on()
        };
        let repeats = |known: &&LoggedError| known.is_like(error) || error.explains(known) || comes_with(known);
        if chosen.len() < ERRORS && !chosen.iter().any(repeats) {
            chosen.push(error);
        }
    }
    chosen
}

/// Returns one event for all tasks of the service that failed since `from`, followed by an event for the recovery, if
/// any.
fn crashes<'a>(world: &'a World, service: &'a Service, from: Time) -> Vec<ChartEvent> {
    let timeline = world.timeline(service);
    let failed = timeline.runs.iter().filter(|run| run.has_failed() && run.task.since >= Some(from));
    let mut failed: Vec<&Task> = failed.map(|run| run.task).collect();
    failed.sort_by_key(|task| task.since);
    let (Some(first), Some(last), Some(health)) = (failed.first(), failed.last(), world.health(&service.id)) else {
        return Vec::new();
    };

    let end = if last.error.is_empty() { last.end_note() } else { short_error(&last.error, &last.image) };
    let text = format!("{} failed: {}", counted(failed.len(), "task"), end.trim_start_matches("task: "));
    let began = health.since.filter(|_| health.state.is_trouble()).into_iter().chain(first.since).min().unwrap_or(from);
    let is_up = health.state == HealthState::Ok && !health.is_up_again() && health.workload == Workload::Server;
    // Docker does not keep the start time of a task that has been replaced.
    let was_replaced =
        timeline.runs.iter().any(|run| run.has_lasted && run.task.state.is_over() && run.task.created > last.created);
    let started = world.running_tasks(&service.id).filter_map(|task| task.since).max();
    let back = started.filter(|at| is_up && !was_replaced && Some(*at) >= last.since);
    let crash = ChartEvent {
        or_earlier: health.state.is_trouble() && health.since_or_earlier,
        is_over: !health.state.is_trouble() && !health.is_up_again(),
        ..ChartEvent::new(began, ChartEventKind::Crash, short_name(service), &text)
    };
    let recovery = back.map(|at| ChartEvent::new(at, ChartEventKind::Recovery, short_name(service), "running again"));
    [crash.with_error(world, service, crash_error(world, service), &failed)].into_iter().chain(recovery).collect()
}
