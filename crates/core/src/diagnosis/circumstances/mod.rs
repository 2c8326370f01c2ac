//! The facts around a service, whatever its cause is: where it fails, what its error names, and what happened lately.

mod events;

use std::collections::BTreeSet;
use std::time::Duration;

pub use events::{Happening, absences};
use serde::{Deserialize, Serialize};

use super::cause::{BUDGET, Trouble, running_log};
use super::model::labelled;
use crate::image::registry::{FactQuery, Facts};
use crate::reference::{ImageRef, digest_of, image_at, without_digest};
use crate::swarm::postmortem::{LastWords, RecurringError, Topic};
use crate::swarm::{GroupKey, HealthCheck, HealthState, Service, Task};
use crate::text::{clean, join_names};
use crate::time::{Time, age, span};
use crate::timeline::Workload;
use crate::world::World;
use crate::world::exposure::{Exposure, Move};

/// The most other services that are looked at.
const NEIGHBOURS: usize = 32;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Circumstances {
    /// The error that a running task keeps writing, with its rate.
    pub recurring_error: Option<String>,
    /// What the hosts in its error are.
    pub hosts: Vec<String>,
    /// Where it fails, and where it works.
    pub places: Option<String>,
    /// What else bears on it.
    pub facts: Vec<String>,
    /// The oldest first.
    pub events: Vec<Happening>,
    /// The time of the oldest event that the engine remembers. What is older is known only from specs and tasks.
    pub known_since: Option<Time>,
}

impl Circumstances {
    pub fn of(world: &World, facts: &Facts, service: &Service) -> Self {
        let trouble = Trouble::of(world, service);
        let recurring = world.recurring_error(&service.id);
        let words = trouble.as_ref().and_then(Trouble::last_words).or(recurring.map(|error| &error.words));
        let named = words.map(|words| world.named_in(service, words)).unwrap_or_default();
        let mut own = Vec::new();
        if let Some(trouble) = &trouble {
            own.extend([constraints(trouble), health_check(trouble), moved_tag(facts, trouble)].into_iter().flatten());
        }
        let used: Vec<&Service> = named.iter().copied().chain(world.used_by(service)).take(NEIGHBOURS).collect();
        for one in std::iter::once(service).chain(used.iter().copied()) {
            own.extend(left_data(world, one).filter(|fact| !own.contains(fact)));
        }
        let began = trouble.as_ref().map(|trouble| trouble.began.at).or(recurring.map(|error| error.first));
        Self {
            recurring_error: recurring.map(describe_recurring),
            hosts: words.map(|words| hosts(world, service, words, &named)).unwrap_or_default(),
            places: trouble.as_ref().and_then(places).map(|places| clean(&places)),
            facts: own.iter().map(|fact| clean(fact)).collect(),
            events: events::around(world, service, &used, began),
            known_since: world.oldest_event,
        }
    }

    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Leaves out what comes from a log.
    #[must_use]
    pub(crate) fn without_log(self) -> Self {
        Self { recurring_error: None, hosts: Vec::new(), ..self }
    }

    /// Returns it as labelled lines. One without a label continues the line before.
    pub fn lines(&self, now: Time) -> Vec<(&'static str, String)> {
        let mut events: Vec<String> = self.events.iter().map(|event| event.describe(now)).collect();
        // How far back something is known matters only where something is to be explained.
        let is_asked = self.recurring_error.is_some() || self.places.is_some();
        events.extend(self.describe_reach(now).filter(|_| is_asked).map(|reach| format!("({reach})")));
        let facts = [&self.hosts[..], self.places.as_slice(), &self.facts].concat();
        labelled("logging", Vec::from_iter(self.recurring_error.clone()))
            .chain(labelled("facts", facts))
            .chain(labelled("recently", events))
            .collect()
    }

    pub fn describe_reach(&self, now: Time) -> Option<String> {
        Some(format!("changes more than {} ago are not known", age(now.since(self.known_since?))))
    }
}

/// Returns what has to be read for these services. `now` is given by a console, which keeps their logs fresh.
pub fn queries<'a>(
    world: &'a World,
    facts: &Facts,
    services: impl IntoIterator<Item = &'a Service>,
    now: Option<Time>,
) -> BTreeSet<FactQuery> {
    let mut wants = BTreeSet::new();
    for service in services.into_iter().take(BUDGET) {
        let is_wrong = world.state(&service.id).is_trouble();
        if !is_wrong && now.is_none_or(|now| facts.recent_postmortems(now) < BUDGET) {
            wants.extend(running_log(world, service, now));
        }
        if is_wrong || now.is_none() || world.recurring_error(&service.id).is_some() {
            wants.extend((!world.knows_service_events()).then_some(FactQuery::EngineEvents));
            let words = Trouble::of(world, service).and_then(|trouble| trouble.last_words());
            let words = words.or(world.recurring_error(&service.id).map(|error| &error.words));
            let named = words.into_iter().flat_map(|words| world.named_in(service, words)).take(2);
            wants.extend(
                named
                    .filter(|server| world.is_serving(&server.id))
                    .filter_map(|server| running_log(world, server, now)),
            );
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

fn describe_recurring(error: &RecurringError) -> String {
    let rate = match error.interval() {
        interval if interval < Duration::from_secs(1) => {
            format!("{} times in {}", error.count, span(error.last.since(error.first)))
        }
        interval => format!("about every {}", span(interval)),
    };
    format!("{} ({rate})", error.words.text)
}

fn places(trouble: &Trouble<'_>) -> Option<String> {
    let world = trouble.world;
    let failing = trouble.failing_nodes();
    let mut working = trouble.survivors();
    working.retain(|task| task.node.as_ref().is_some_and(|node| !failing.contains(node)));
    let fails = if trouble.is_over() { "failed" } else { "fails" };
    let always = if failing.len() == 1 && trouble.failures.len() > 1 { " always" } else { "" };
    let works =
        if working.is_empty() { String::new() } else { format!(", and works on {}", world.host_names(&working)) };
    (!failing.is_empty()).then(|| format!("it{always} {fails} on {}{works}", world.host_names(&trouble.failures)))
}

fn constraints(trouble: &Trouble<'_>) -> Option<String> {
    let is_unplaced =
        trouble.world.tasks(&trouble.service.id).iter().any(|task| task.is_unplaced() && !task.is_stopping());
    let rules = &trouble.service.constraints;
    (is_unplaced && !rules.is_empty()).then(|| format!("it needs a node with {}", rules.join(", ")))
}

fn health_check(trouble: &Trouble<'_>) -> Option<String> {
    let newest = trouble.run_of(trouble.failures.first()?)?;
    let has_passed = trouble.timeline.runs.iter().any(|run| run.is_current && (run.is_running() || run.has_lasted));
    if !newest.task.was_unhealthy() || !newest.never_came_up || has_passed {
        return None;
    }
    let allowed = match trouble.service.health_check {
        HealthCheck::Defined { fails_after } => fails_after + trouble.service.health_start.unwrap_or_default(),
        _ => newest.uptime.at_most,
    };
    Some(if trouble.began.is_forgotten {
        format!("its health check does not pass in the {} that it allows", span(allowed))
    } else {
        format!(
            "its health check never passed in the {} that it allows; a slow start needs a longer `start_period`",
            span(allowed)
        )
    })
}

fn moved_tag(facts: &Facts, trouble: &Trouble<'_>) -> Option<String> {
    let image = &trouble.failures.first()?.image;
    digest_of(image).filter(|_| facts.is_gone(image))?;
    let tag = without_digest(image);
    let now = match facts.image(tag).known() {
        Some(found) => format!("; its tag now names {}", image_at(&ImageRef::parse(tag).ok()?.pinned(&found.digest))),
        None if facts.is_gone(tag) => ", nor its tag".to_owned(),
        None => String::new(),
    };
    Some(format!("the registry no longer has {}{now}", image_at(image)))
}

fn left_data(world: &World, service: &Service) -> Option<String> {
    let exposure = Exposure::of(world, service);
    let Move { from, to } = exposure.move_from_data()?;
    Some(format!(
        "{} moved from {from} to {to}; its data in {} stayed on {from}",
        service.name,
        join_names(exposure.local_data(), 3)
    ))
}

fn hosts(world: &World, client: &Service, words: &LastWords, named: &[&Service]) -> Vec<String> {
    let mut facts = Vec::new();
    for server in named {
        facts.extend(describe_server(world, client, server));
        let crashed =
            Trouble::of(world, server).filter(|trouble| !trouble.is_over()).and_then(|trouble| trouble.last_words());
        let error = crashed.or(world.recurring_error(&server.id).map(|error| &error.words));
        facts.extend(
            error
                .filter(|words| words.topic != Topic::NoError)
                .map(|words| format!("{} logs: {}", server.name, words.text)),
        );
    }
    for (_, name) in words.addresses.iter().filter(|(host, _)| world.answering(client, *host).next().is_none()) {
        facts.push(if name.contains('.') {
            format!("{name} is outside the swarm")
        } else {
            format!("no service in its networks has the name {name}")
        });
    }
    facts.iter().take(3).map(|fact| clean(fact)).collect()
}

fn describe_server(world: &World, client: &Service, server: &Service) -> Option<String> {
    let up =
        |service: &Service| -> Vec<&Task> { world.tasks(&service.id).iter().filter(|task| task.is_up()).collect() };
    let health = world.health(&server.id)?;
    let state = match health.state {
        HealthState::Ok => format!("runs on {}", world.host_names(&up(server))),
        _ => format!("is {}, with {}/{} tasks", health.label(), health.running, health.desired),
    };
    let runs = |other: &&Service| other.id != client.id && world.state(&other.id) == HealthState::Ok;
    let other = world.clients_of(server).take(NEIGHBOURS).find(runs);
    let other = other.map(|other| match world.recurring_error(&other.id) {
        Some(_) => format!("; {} uses it too, and logs errors", other.name),
        None => format!("; {} uses it too, and runs on {}", other.name, world.host_names(&up(other))),
    });
    Some(format!("the error names {}, which {state}{}", server.name, other.unwrap_or_default()))
}
