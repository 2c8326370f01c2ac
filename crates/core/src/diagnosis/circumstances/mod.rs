//! Lists the facts around a service's problem, whatever the cause: where the service fails, what its error names, and
//! what happened recently.
//!
//! Start at [`Circumstances::of`]. `hosts` describes the hosts in an error, and `events` chooses the recent events.

mod events;
mod hosts;

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::calls::{callees, tasks_by_error, to_unused_addresses};
use super::cause::needs;
use super::cause::{Trouble, may_be_behind};
use super::concerns::{self, describe_move};
use super::error_names;
use super::log_facts::{describe_evidence, describe_log};
use super::running_logs::{BUDGET, running_log};
use super::{Attribution, NEIGHBOURS, health_check};
use crate::image::registry::{FactQuery, Facts};
use crate::reference::{ImageRef, digest_of, image_at, without_digest};
use crate::swarm::postmortem::Topic;
use crate::swarm::{CheckFault, GroupKey, HealthCheck, Service};
use crate::text::clean;
use crate::time::{Time, age, span};
use crate::timeline::Workload;
use crate::timeline::activity::LoggedError;
use crate::timeline::limits::TELLING_COUNT;
use crate::world::World;
use crate::world::exposure::Exposure;

pub use events::{Happening, absences};

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct Circumstances {
    /// The error that running tasks keep logging, with its rate.
    pub recurring_error: Option<String>,
    /// Evidence about `recurring_error`: the share of requests that fail, and what the previous revision logged.
    pub error_evidence: Option<String>,
    /// What is blamed for the recurring error, and why.
    pub error_cause: Option<String>,
    /// Observations from the log besides `recurring_error`: request counts, errors that are minor or have ended, and
    /// signs that the service has stopped doing its work.
    pub quiet: Vec<String>,
    /// One sentence for each fact about the hosts that the service's error names.
    pub hosts: Vec<String>,
    /// One sentence for each path, variable and local port that the service's error names.
    pub names: Vec<String>,
    /// How many entries at the start of `hosts` describe other services. These entries are left out next to the
    /// activity chart, which already shows the same information.
    #[serde(skip)]
    server_facts: usize,
    /// The nodes on which the service fails, and the nodes on which it works.
    pub places: Option<String>,
    /// True if `places` says more than where the tasks failed, which the activity chart already shows.
    #[serde(skip)]
    works_elsewhere: bool,
    /// Other relevant facts, such as placement constraints or a full disk.
    pub facts: Vec<String>,
    /// Recent events that may be related to the problem, the oldest first.
    pub events: Vec<Happening>,
    /// True if further events were left out.
    #[serde(skip)]
    has_more_events: bool,
    /// The time of the oldest event that Docker still has. Anything earlier is known only from specs and tasks.
    pub known_since: Option<Time>,
}

impl Circumstances {
    pub fn of(world: &World, facts: &Facts, service: &Service, blamed: &Attribution<'_>) -> Self {
        let trouble = Trouble::of(world, service);
        let recurring = world.recurring_error(&service.id);
        let crash = trouble.as_ref().and_then(|trouble| Some((trouble.last_words()?, trouble.failures.clone())));
        let logged = recurring.map(|error| {
            let [failing, _] = tasks_by_error(world, service, error);
            (&error.words, failing)
        });
        let (mut named, mut hosts, mut names, mut server_facts) = (Vec::new(), Vec::new(), Vec::new(), 0);
        if let Some((words, tasks)) = if blamed.error.is_some() { logged } else { crash.or(logged) } {
            named = callees(world, service, words);
            hosts = hosts::servers(world, service, words, &tasks);
            server_facts = hosts.len();
            names = error_names::describe(world, service, words, &blamed.explained_names());
            let words = to_unused_addresses(world, service).map_or(words, |stale| &stale.words);
            hosts.extend(hosts::describe_unknown_hosts(world, service, words, blamed));
        }
        let mut own = Vec::new();
        if let Some(trouble) = &trouble {
            own.extend(
                [constraints(trouble), slow_check(facts, trouble), moved_tag(facts, trouble)].into_iter().flatten(),
            );
        }
        let used: Vec<&Service> = named.iter().copied().chain(world.used_by(service)).take(NEIGHBOURS).collect();
        for candidate in std::iter::once(service).chain(used.iter().copied()) {
            let lacks = concerns::of(world, candidate).into_iter().filter(|concern| !concern.kind.is_from_log());
            for text in left_data(world, candidate).into_iter().chain(lacks.map(|concern| concern.text)) {
                let fact = format!("{} {text}", candidate.name);
                if !own.contains(&fact) {
                    own.push(fact);
                }
            }
        }
        let began = trouble.as_ref().map(|trouble| trouble.began.at).or(recurring.map(|error| error.oldest));
        let crashed_on = trouble.as_ref().filter(|_| blamed.error.is_none()).and_then(places);
        let (places, works_elsewhere) =
            crashed_on.or_else(|| Some((error_places(world, service, recurring?)?, true))).unzip();
        let (events, has_more_events) = events::around(world, service, &used, began, blamed);
        Self {
            recurring_error: recurring.map(LoggedError::describe),
            error_evidence: describe_evidence(world, service),
            error_cause: blamed.describe_error_cause(),
            quiet: describe_log(world, service),
            hosts,
            names,
            server_facts,
            places: places.map(|places| clean(&places)),
            works_elsewhere: works_elsewhere.unwrap_or_default(),
            facts: own.iter().map(|fact| clean(fact)).collect(),
            events,
            has_more_events,
            known_since: world.oldest_event,
        }
    }

    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Returns only the facts that the stack's activity chart does not already show.
    pub fn facts_beside_chart(&self) -> Vec<String> {
        let places = self.places.clone().filter(|_| self.works_elsewhere);
        [self.error_evidence.as_slice(), &self.hosts[self.server_facts..], &self.names, places.as_slice(), &self.facts]
            .concat()
    }

    pub fn all_facts(&self) -> Vec<String> {
        [&self.hosts[..], &self.names, self.places.as_slice(), &self.facts].concat()
    }

    /// Describes each recent event with its age, the newest first. An event may be a deploy that the diagnosis already
    /// names as the cause. Such an event is shortened.
    pub fn describe_events(&self, now: Time) -> Vec<String> {
        let shown = self.events.iter().rev();
        let mut lines: Vec<String> = shown
            .map(|event| {
                format!("{} ago: {}", age(now.since(event.at)), event.beside_cause.as_ref().unwrap_or(&event.text))
            })
            .collect();
        lines.extend(self.has_more_events.then(|| "(the history has more events)".to_owned()));
        // Mention how far back the events reach only if something needs an explanation and there is no event.
        if self.events.is_empty() && (self.recurring_error.is_some() || self.places.is_some()) {
            lines.extend(
                self.known_since.map(|at| format!("(changes from more than {} ago are unknown)", age(now.since(at)))),
            );
        }
        lines
    }
}

/// Returns `services`, followed by the services that they use.
pub fn with_servers<'a>(world: &'a World, services: &[&'a Service]) -> Vec<&'a Service> {
    let mut seen = BTreeSet::new();
    let servers = services.iter().take(BUDGET).flat_map(|service| world.used_by(service).take(NEIGHBOURS));
    services.iter().copied().chain(servers).filter(|service| seen.insert(&service.id)).collect()
}

/// Returns the queries that are needed to list the circumstances of these services. The console passes `now`, so that
/// old logs are read again.
pub fn queries<'a>(
    world: &'a World,
    facts: &Facts,
    services: impl IntoIterator<Item = &'a Service>,
    now: Option<Time>,
) -> BTreeSet<FactQuery> {
    let mut wants = BTreeSet::new();
    for service in services.into_iter().take(BUDGET) {
        let is_wrong = world.state(&service.id).is_trouble();
        if !is_wrong && now.is_none_or(|now| facts.recent_postmortems(now) < 2 * BUDGET) {
            wants.extend(running_log(world, service, now));
        }
        if is_wrong || now.is_none() || world.recurring_error(&service.id).is_some() {
            wants.extend((!world.knows_service_events()).then_some(FactQuery::EngineEvents));
            wants.extend(needs::queries(world, facts, service));
            let words = Trouble::of(world, service).and_then(|trouble| trouble.last_words());
            let words = words.or(world.recurring_error(&service.id).map(|error| &error.words));
            for server in words.into_iter().flat_map(|words| callees(world, service, words)).take(2) {
                // The logs of the server's other clients show whether the server fails for them too.
                let witnesses = [server]
                    .into_iter()
                    .chain(world.clients_of(server).filter(|client| client.id != service.id).take(2));
                let serving = witnesses.filter(|other| world.is_serving(&other.id));
                wants.extend(serving.filter_map(|other| running_log(world, other, now)));
            }
            if world.recurring_error(&service.id).is_some_and(|error| error.requests.is_some()) {
                let serving = may_be_behind(world, service).into_iter().filter(|other| world.is_serving(&other.id));
                wants.extend(serving.take(BUDGET).filter_map(|other| running_log(world, other, now)));
            }
            let group = GroupKey::of(service);
            let jobs = world
                .members(&group)
                .take(NEIGHBOURS)
                .filter(|other| Workload::of_spec(other) != Some(Workload::Server));
            let others = world.used_by(service).take(NEIGHBOURS).chain(jobs).chain([service]);
            wants.extend(
                others.filter(|other| !world.knows_history(&other.id)).map(|other| FactQuery::Tasks(other.id.clone())),
            );
        }
    }
    wants
}

/// Describes where tasks failed, and returns with the text whether other tasks work on other nodes.
fn places(trouble: &Trouble<'_>) -> Option<(String, bool)> {
    let world = trouble.world;
    let failing = trouble.failing_nodes();
    let mut working = trouble.survivors();
    working.retain(|task| task.node.as_ref().is_some_and(|node| !failing.contains(node)));

    let works =
        if working.is_empty() { String::new() } else { format!(", but work on {}", world.host_names(&working)) };
    let verb = if trouble.has_only_clean_exits() { "ended" } else { "failed" };
    let text = format!("the tasks {verb} on {}{works}", world.host_names(&trouble.failures));
    (!failing.is_empty()).then_some((text, !working.is_empty()))
}

/// Describes on which nodes a service logs an error. Returns `None` unless the error is frequent and the tasks on some
/// other node do not log it.
fn error_places(world: &World, service: &Service, error: &LoggedError) -> Option<String> {
    let [with, mut without] = tasks_by_error(world, service, error);
    without.retain(|task| with.iter().all(|other| other.node != task.node));
    let [on, not_on] = [&with, &without].map(|tasks| world.host_names(tasks));
    (error.count >= TELLING_COUNT && !with.is_empty() && !without.is_empty())
        .then(|| format!("this error is logged on {on}, but not on {not_on}"))
}

fn constraints(trouble: &Trouble<'_>) -> Option<String> {
    let is_unplaced =
        trouble.world.tasks(&trouble.service.id).iter().any(|task| task.is_unplaced() && !task.is_stopping());
    let rules = &trouble.service.constraints;
    (is_unplaced && !rules.is_empty()).then(|| format!("the service needs a node with {}", rules.join(", ")))
}

/// Describes a health check that has never passed. Only the check's output shows whether a longer start period would
/// help.
fn slow_check(facts: &Facts, trouble: &Trouble<'_>) -> Option<String> {
    let newest = trouble.run_of(trouble.failures.first()?)?;
    let has_passed = trouble.timeline.runs.iter().any(|run| run.is_current && (run.is_running() || run.has_lasted));
    if !newest.task.was_unhealthy() || !newest.never_came_up || has_passed {
        return None;
    }
    let allowed = match trouble.service.health_check {
        HealthCheck::Defined { fails_after } => fails_after + trouble.service.health_start.unwrap_or_default(),
        _ => newest.uptime.at_most,
    };
    let checked = health_check::suspect(trouble.world, trouble.service).and_then(|task| facts.checkup(&task.id));
    let may_be_slow = !trouble.began.is_forgotten && trouble.topic() == Topic::NoError;
    let advice = match checked.and_then(|checkup| checkup.fault) {
        Some(CheckFault::Failed) if may_be_slow => "; a slow start needs a longer `start_period`",
        _ => "",
    };
    let verb = if trouble.began.is_forgotten { "does not pass" } else { "did not pass" };
    Some(format!("the health check {verb} within the allowed {}{advice}", span(allowed)))
}

fn moved_tag(facts: &Facts, trouble: &Trouble<'_>) -> Option<String> {
    let image = &trouble.failures.first()?.image;
    digest_of(image).filter(|_| facts.is_gone(image))?;
    let tag = without_digest(image);
    let now = match facts.image(tag).known() {
        Some(found) => {
            format!("; the tag now points to {}", image_at(&ImageRef::parse(tag).ok()?.pinned(&found.digest)))
        }
        None if facts.is_gone(tag) => " or its tag".to_owned(),
        None => String::new(),
    };
    Some(format!("the registry no longer has {}{now}", image_at(image)))
}

fn left_data(world: &World, service: &Service) -> Option<String> {
    Some(describe_move(service, &Exposure::of(world, service).move_from_data()?))
}
