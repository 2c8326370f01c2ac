//! The facts around a service, whatever its cause is: where it fails, what its error names, and what happened lately.

mod events;

use std::collections::BTreeSet;
use std::net::Ipv4Addr;

use serde::{Deserialize, Serialize};

use super::NEIGHBOURS;
use super::cause::Trouble;
use super::cause::erring::{Erring, describe_log, may_be_behind};
use super::concerns::{self, describe_move};
use super::model::labelled;
use super::running_logs::{BUDGET, running_log};
use crate::diagnosis::DiagnosisSuspect;
use crate::image::registry::{FactQuery, Facts};
use crate::reference::{ImageRef, digest_of, image_at, without_digest};
use crate::swarm::host_names::HostName;
use crate::swarm::postmortem::{LastWords, Topic};
use crate::swarm::{GroupKey, HealthState};
use crate::swarm::{HealthCheck, Service, Task};
use crate::text::clean;
use crate::time::{Time, age, span};
use crate::timeline::Workload;
use crate::timeline::activity::LoggedError;
use crate::world::exposure::Exposure;
use crate::world::{UnknownHost, World};

pub use events::{Happening, absences};

/// Fewer errors may be in one place by chance.
const TELLING_COUNT: usize = 8;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Circumstances {
    /// The error that a running task keeps writing, with its rate.
    pub recurring_error: Option<String>,
    /// The share of requests that fail, and what the previous revision logged.
    pub error_evidence: Option<String>,
    /// Who is blamed for that error, and why.
    pub error_cause: Option<String>,
    /// What else its log shows: its requests, errors that have stopped or do not count, and work that has stopped.
    pub quiet: Vec<String>,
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
        let erring = Erring::of(world, service);
        let recurring = erring.as_ref().map(|erring| erring.error);
        let words = trouble.as_ref().and_then(Trouble::last_words).or(recurring.map(|error| &error.words));
        let named = words.map(|words| world.named_in(service, words)).unwrap_or_default();
        let mut own = Vec::new();
        if let Some(trouble) = &trouble {
            own.extend([constraints(trouble), health_check(trouble), moved_tag(facts, trouble)].into_iter().flatten());
        }
        let used: Vec<&Service> = named.iter().copied().chain(world.used_by(service)).take(NEIGHBOURS).collect();
        for one in std::iter::once(service).chain(used.iter().copied()) {
            let lacks = concerns::of(world, one).into_iter().filter(|concern| !concern.kind.is_from_log());
            for text in left_data(world, one).into_iter().chain(lacks.map(|concern| concern.text)) {
                let fact = format!("{} {text}", one.name);
                if !own.contains(&fact) {
                    own.push(fact);
                }
            }
        }
        let began = trouble.as_ref().map(|trouble| trouble.began.at).or(recurring.map(|error| error.oldest));
        let called_node = recurring.and_then(|error| called_node(world, error));
        let places = trouble.as_ref().and_then(places).or_else(|| error_places(world, service, recurring?));
        Self {
            recurring_error: erring.as_ref().map(Erring::describe),
            error_evidence: erring.as_ref().and_then(Erring::evidence),
            error_cause: erring.as_ref().and_then(Erring::cause),
            quiet: describe_log(world, service),
            hosts: called_node
                .into_iter()
                .chain(words.into_iter().flat_map(|words| hosts(world, service, words, &named)))
                .collect(),
            places: places.map(|places| clean(&places)),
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

    /// Leaves out what its running tasks log, or have stopped logging.
    #[must_use]
    pub fn beside_running_log(self) -> Self {
        Self { recurring_error: None, error_evidence: None, error_cause: None, quiet: Vec::new(), ..self }
    }

    /// Leaves out what these suspects say themselves. Of an event that stands alone, the time remains.
    #[must_use]
    pub fn beside_suspects(mut self, suspects: &[DiagnosisSuspect]) -> Self {
        self.hosts.retain(|fact| suspects.iter().all(|suspect| suspect.text != *fact));
        if let ([only], Some(first)) = (&mut self.events[..], suspects.first())
            && only.is_told_by(first)
        {
            only.text = format!("{} changed", first.subject);
        }
        self
    }

    /// Returns it as labelled lines. One without a label continues the line before.
    pub fn lines(&self, now: Time) -> Vec<(&'static str, String)> {
        let mut events: Vec<String> = self.events.iter().map(|event| event.describe(now)).collect();
        // How far back something is known matters only where something is to be explained, and no event does that.
        let is_asked = events.is_empty() && (self.recurring_error.is_some() || self.places.is_some());
        events.extend(self.describe_reach(now).filter(|_| is_asked).map(|reach| format!("({reach})")));
        let facts = [&self.hosts[..], self.places.as_slice(), &self.facts].concat();
        labelled("logging", [self.recurring_error.as_slice(), self.error_evidence.as_slice()].concat())
            .chain(labelled("log", self.quiet.clone()))
            .chain(labelled("facts", facts))
            .chain(labelled("recently", events))
            .chain(labelled("cause", Vec::from_iter(self.error_cause.clone())))
            .collect()
    }

    /// Returns the lines for a list of services: what the error names, and the newest events.
    pub fn brief_lines(&self, now: Time) -> Vec<(&'static str, String)> {
        let newest = &self.events[self.events.len().saturating_sub(2)..];
        let events: Vec<String> = newest.iter().map(|event| event.describe(now)).collect();
        labelled("facts", self.hosts.clone()).chain(labelled("recently", events)).collect()
    }

    pub(crate) fn describe_reach(&self, now: Time) -> Option<String> {
        Some(format!("changes more than {} ago are not known", age(now.since(self.known_since?))))
    }
}

/// Returns these services, and then those that they use.
pub fn with_servers<'a>(world: &'a World, services: &[&'a Service]) -> Vec<&'a Service> {
    let mut seen = BTreeSet::new();
    let servers = services.iter().take(BUDGET).flat_map(|service| world.used_by(service).take(NEIGHBOURS));
    services.iter().copied().chain(servers).filter(|service| seen.insert(&service.id)).collect()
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
        if !is_wrong && now.is_none_or(|now| facts.recent_postmortems(now) < 2 * BUDGET) {
            wants.extend(running_log(world, service, now));
        }
        if is_wrong || now.is_none() || world.recurring_error(&service.id).is_some() {
            wants.extend((!world.knows_service_events()).then_some(FactQuery::EngineEvents));
            let words = Trouble::of(world, service).and_then(|trouble| trouble.last_words());
            let words = words.or(world.recurring_error(&service.id).map(|error| &error.words));
            for server in words.into_iter().flat_map(|words| world.named_in(service, words)).take(2) {
                // Its other clients say whether it fails for them too.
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

fn places(trouble: &Trouble<'_>) -> Option<String> {
    let world = trouble.world;
    let failing = trouble.failing_nodes();
    let mut working = trouble.survivors();
    working.retain(|task| task.node.as_ref().is_some_and(|node| !failing.contains(node)));

    let works =
        if working.is_empty() { String::new() } else { format!(", and works on {}", world.host_names(&working)) };
    (!failing.is_empty()).then(|| format!("it failed on {}{works}", world.host_names(&trouble.failures)))
}

/// Says that only its tasks on some nodes log an error.
fn error_places(world: &World, service: &Service, error: &LoggedError) -> Option<String> {
    let log = world.running_log(&service.id).filter(|_| error.count >= TELLING_COUNT)?;
    let read = world.running_tasks(&service.id).filter(|task| log.tasks.contains_key(&task.id));
    let (with, mut without): (Vec<&Task>, Vec<&Task>) = read.partition(|task| log.tasks[&task.id].has(error));
    without.retain(|task| with.iter().all(|other| other.node != task.node));
    let [on, not_on] = [&with, &without].map(|tasks| world.host_names(tasks));
    (!with.is_empty() && !without.is_empty()).then(|| format!("it logs this error on {on}, and not on {not_on}"))
}

/// Says that the calls which fail all go to the tasks on one node, although their server has others.
fn called_node(world: &World, error: &LoggedError) -> Option<String> {
    let mut called = error.words.calls.values();
    let first = called.next().filter(|_| error.count >= TELLING_COUNT)?;
    let (server, node) = first.as_ref().filter(|_| called.all(|other| other == first))?;
    let others: Vec<&Task> = world.running_tasks(server).filter(|task| task.node.as_ref() != Some(node)).collect();
    let (server, node) = (&world.services.get(server)?.name, &world.nodes.get(node)?.hostname);
    let text = format!("the failing calls all end on {node}; {server} also runs on {}", world.host_names(&others));
    (!others.is_empty()).then(|| clean(&text))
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
    Some(describe_move(exposure, &exposure.move_from_data()?))
}

fn hosts(world: &World, client: &Service, words: &LastWords, named: &[&Service]) -> Vec<String> {
    let mut facts: Vec<String> =
        words.ips().into_iter().filter_map(|ip| describe_address(world, client, words, ip)).collect();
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
    for host in world.unknown_hosts(client, words) {
        facts.push(match host {
            UnknownHost::Outside(name) => format!("{name} is outside the swarm"),
            UnknownHost::Missing(name) => format!("no service answers to {name} in its networks"),
        });
    }
    facts.iter().take(3).map(|fact| clean(fact)).collect()
}

/// Says whose address an error has; `None` for the client's own, and for one outside the swarm.
fn describe_address(world: &World, client: &Service, words: &LastWords, ip: Ipv4Addr) -> Option<String> {
    let text = ip.to_string();
    if let Some(server) = world.answering(client, HostName::of(&text)).next() {
        return Some(format!("{ip} is the address of {}", server.name));
    }
    if let Some(node) = world.nodes.values().find(|node| node.address == text) {
        return Some(format!("{ip} is the address of the node {}", node.hostname));
    }
    match words.owners.get(&ip)? {
        Some(owner) if *owner == client.id => None,
        Some(owner) => Some(format!("{ip} is a task of {}", world.services.get(owner)?.name)),
        None => {
            Some(format!("no service or running task in its network has the address {ip}; it may have kept an old one"))
        }
    }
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
