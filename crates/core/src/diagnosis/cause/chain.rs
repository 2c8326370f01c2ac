//! Follows the services that a failing one uses, to the root of its trouble.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

use super::own_causes;
use super::suspect::{Cause, Event, Link, Suspect, UsedService, Weight};
use super::trouble::{AT_ONCE, Trouble, VERY_RECENT};
use crate::history::Write;
use crate::swarm::host_names::HostName;
use crate::swarm::postmortem::Topic;
use crate::swarm::{
    GroupKey, HealthState, REPLICAS, STACK, Service, ServiceMode, SpecDifference, Task, TaskState, has_started,
};
use crate::time::Time;
use crate::timeline::limits::{CERTAIN_DEPLOY, SLACK, UNATTENDED};
use crate::world::{RootRemedy, ServiceEventKind, World};

/// The most services that are looked at for one diagnosis.
const VISITS: usize = 32;
/// How long a client may go on after what it uses has changed.
const JUST_BEFORE: Duration = Duration::from_secs(300);

#[derive(Default)]
pub(super) struct Chain<'a> {
    /// The services from the victim to the one that is looked at.
    path: Vec<&'a Service>,
    pub visited: Vec<&'a Service>,
}

impl<'a> Chain<'a> {
    /// Ranks all suspects except the nodes that failures have in common.
    pub fn suspects(&mut self, trouble: &Trouble<'a>) -> Vec<Suspect<'a>> {
        let mut found = Vec::new();
        // No other service is to blame for a program that never started.
        if trouble.witness().is_some_and(|task| has_started(&task.state, &task.error)) {
            let mut used = self.behind(trouble.world, trouble.service, links(trouble));
            used.extend(gone(trouble));
            let names_one = used.iter().any(|one| one.link == Link::LastWords);
            // Of equal suspects, what is down comes first; then a change, and the nearest in time.
            used.sort_by_key(|one| Reverse((one.event.is_outage(), one.remedy.is_some(), one.at)));
            for mut one in used {
                let came_later = !one.event.is_outage() && one.at.is_some_and(|at| !trouble.is_after(at));
                let is_meant = one.link == if names_one { Link::LastWords } else { Link::Spec };
                let weight = match weigh(trouble, &one, names_one) {
                    _ if is_meant && has_returned(trouble, &one) => {
                        (one.event, one.remedy) = (Event::Returned, None);
                        Weight::Plausible
                    }
                    // A later start is more likely the end of the outage.
                    Some(_) if came_later && matches!(one.event, Event::Restarted) => Weight::Remote,
                    Some(weight) => weight,
                    None => continue,
                };
                // So little does not make it a root, and a healthy service that is none has no rollback.
                if came_later || (weight <= Weight::Faint && !one.event.is_outage()) {
                    one.remedy = None;
                }
                found.push(Suspect { weight, cause: Cause::Service(one) });
            }
        }
        found.extend(own_causes::find(trouble));
        found.sort_by_key(|suspect| Reverse(suspect.weight));
        let mut named = std::collections::BTreeSet::new();
        found.retain(|suspect| !matches!(&suspect.cause, Cause::Service(one) if !named.insert(one.name)));
        found
    }

    /// Lists what happened to the services that a client uses, and to those that they use.
    fn behind(
        &mut self,
        world: &'a World,
        client: &'a Service,
        links: Vec<(&'a Service, Link)>,
    ) -> Vec<UsedService<'a>> {
        let mut found = Vec::new();
        self.path.push(client);
        for (service, link) in links {
            if self.visited.len() >= VISITS || self.is_on_path(service) {
                continue;
            }
            self.visited.push(service);
            let mut further = Vec::new();
            let own = UsedService { service: Some(service), ..UsedService::new(&service.name, Event::Nothing, link) };
            if service.mode == ServiceMode::Replicated(0) {
                found.push(stopped(world, service, own));
            } else if let Some(trouble) = Trouble::of(world, service).filter(is_down) {
                let suspects = self.suspects(&trouble);
                let is_mutual = world.used_by(service).any(|other| self.is_on_path(other));
                let has_own_cause = suspects.first().is_some_and(|first| first.weight >= Weight::Coincides);
                let remedy = blames_deploy(&suspects).then_some(RootRemedy::RollBack);
                match suspects.into_iter().next() {
                    Some(Suspect { cause: Cause::Service(root), weight }) if weight > Weight::Faint => {
                        further.push(root);
                    }
                    _ if is_mutual && !has_own_cause => {}
                    _ => {
                        let deployed = remedy.and(trouble.deploy.as_ref()).map(|deploy| deploy.at);
                        let at = deployed.or((!trouble.is_start_forgotten).then_some(trouble.began));
                        found.push(UsedService { event: Event::Fails, at, remedy, ..own });
                    }
                }
            } else if world.state(&service.id) == HealthState::Finished {
                let at = world.health(&service.id).and_then(|health| health.since);
                found.extend((link == Link::LastWords).then_some(UsedService { event: Event::Fails, at, ..own }));
            } else {
                found.push(running(world, service, own));
                if link != Link::Network {
                    // A proxy stays up without what is behind it.
                    further = self.behind(world, service, world.used_by(service).map(|other| (other, link)).collect());
                    further.extend(removed(world, service, None));
                    further.retain(|one| !matches!(one.event, Event::Nothing));
                }
            }
            for mut root in further {
                root.through.insert(0, &service.name);
                found.push(UsedService { link, ..root });
            }
        }
        self.path.pop();
        found
    }

    fn is_on_path(&self, service: &Service) -> bool {
        self.path.iter().any(|other| other.id == service.id)
    }
}

/// Returns whether a service's own deploy is its first suspect, or brought about what is.
pub(super) fn blames_deploy(suspects: &[Suspect<'_>]) -> bool {
    let mut ranked = suspects.iter().filter(|one| !matches!(one.cause, Cause::RestartsUsedUp(_))).enumerate();
    ranked.any(|(at, one)| {
        matches!(one.cause, Cause::Deploy(..))
            && one.weight >= if at == 0 { Weight::Faint } else { Weight::BeganWithIt }
    })
}

/// Returns whether a service failed until the one that it uses got new tasks, and has had no failed start since they run.
fn has_returned(trouble: &Trouble<'_>, used: &UsedService<'_>) -> bool {
    let (Some(service), Some(at), Some(failed)) = (used.service, used.at, trouble.failures.first()) else {
        return false;
    };
    let mut tasks = trouble.world.tasks(&service.id).iter().filter(|task| task.desired <= TaskState::Running);
    // Tasks that were made before the trouble may have waited for a node.
    let late_start =
        tasks.clone().filter_map(|task| task.since).min().filter(|up| up.since(trouble.began) > CERTAIN_DEPLOY);
    let Some(at) = (!trouble.is_after(at)).then_some(at).or(late_start) else { return false };
    let delay = trouble.service.restart_delay;
    let failed_until_then = failed.since.is_some_and(|end| at.since(end) <= AT_ONCE + delay);
    // A task is created before its restart delay.
    let started = failed.created.unwrap_or_default().after(delay);
    let was_not_up = |task: &Task| match task.since {
        Some(up) if task.state == TaskState::Running => started.since(up) <= SLACK,
        since => started.since(since.unwrap_or(at)) <= AT_ONCE,
    };
    failed_until_then && !used.event.is_outage() && trouble.health.gave_up.is_none() && tasks.any(was_not_up)
}

fn is_down(trouble: &Trouble<'_>) -> bool {
    let health = trouble.health;
    let serves = health.running > 0 && !health.state.is_loop() && health.state != HealthState::Degraded;
    health.state.is_trouble() && !serves && trouble.survivors().is_empty()
}

/// Returns the other service of its stack that was scaled last before a trouble, with that edit. The two may compete for something.
pub(super) fn scaled_neighbour<'a>(trouble: &Trouble<'a>) -> Option<(&'a Service, &'a SpecDifference, Time)> {
    let group = GroupKey::of(trouble.service);
    let others = trouble.world.members(&group).take(VISITS).filter(|other| other.id != trouble.service.id);
    let scaled = others.filter_map(|other| {
        Some((other, other.previous_differs.iter().find(|part| part.path == REPLICAS)?, other.updated?))
    });
    scaled
        .filter(|(.., at)| trouble.is_after(*at) && trouble.began.since(*at) <= JUST_BEFORE)
        .max_by_key(|(.., at)| *at)
}

/// Returns the services that a failing one uses, the surest first.
fn links<'a>(trouble: &Trouble<'a>) -> Vec<(&'a Service, Link)> {
    let Trouble { world, service, .. } = *trouble;
    let mut found: BTreeMap<_, _> = world.used_by(service).map(|other| (&other.name, (other, Link::Spec))).collect();
    for name in trouble.last_words().iter().flat_map(|words| words.hosts.iter()) {
        for other in world.answering(service, name).filter(|other| other.id != service.id) {
            // In another error, a word such as `worker` may be just a word.
            if trouble.topic() == Topic::Peer || found.contains_key(&other.name) {
                found.insert(&other.name, (other, Link::LastWords));
            }
        }
    }
    if found.is_empty() && trouble.topic() == Topic::Peer {
        // The name may be in a file.
        for other in world.members(&GroupKey::of(service)).take(VISITS) {
            let is_near = other.names.networks.iter().any(|its| service.names.networks.iter().any(|own| own == its));
            if is_near && Trouble::of(world, other).is_none_or(|its| its.topic() != Topic::Peer) {
                found.insert(&other.name, (other, Link::Network));
            }
        }
    }
    let mut found: Vec<_> = found.into_values().collect();
    found.sort_by_key(|(_, link)| Reverse(*link));
    found
}

fn stopped<'a>(world: &World, service: &Service, used: UsedService<'a>) -> UsedService<'a> {
    let event = world.service_events().iter().rev().find_map(|event| match event.kind {
        ServiceEventKind::Scaled { from, to: 0 } if event.service == service.id => Some((from, event.at)),
        _ => None,
    });
    let before = service.previous_differs.iter().find(|part| part.path == REPLICAS).and_then(|part| part.before);
    let remedy = Some(RootRemedy::Start(before.or(event.map(|(from, _)| from)).unwrap_or(1)));
    UsedService { event: Event::ScaledToZero, at: event.map(|(_, at)| at).or(service.updated), remedy, ..used }
}

fn running<'a>(world: &'a World, service: &'a Service, used: UsedService<'a>) -> UsedService<'a> {
    let tasks = world.tasks(&service.id).iter().filter(|task| task.desired == TaskState::Running);
    // While one task stayed, the service did not restart.
    let started = tasks.filter_map(|task| task.created).min();
    match (Write::last(world, service), started.zip(service.created)) {
        (Some(deploy), _) if started.is_none_or(|at| at.since(deploy.at) <= JUST_BEFORE) => {
            let remedy = service.rollback().is_none().then_some(RootRemedy::RollBack);
            UsedService { at: Some(deploy.at), event: Event::Changed(deploy), remedy, ..used }
        }
        (_, Some((at, created))) if at.since(created) > SLACK => {
            UsedService { event: Event::Restarted, at: Some(at), ..used }
        }
        _ => used,
    }
}

/// Lists the removed services that a client's spec or last words name. Their networks and aliases went with them.
fn removed<'a>(world: &'a World, client: &Service, trouble: Option<&Trouble<'_>>) -> Vec<UsedService<'a>> {
    let mut found = Vec::new();
    for event in world.service_events().iter().rev().filter(|event| matches!(event.kind, ServiceEventKind::Removed)) {
        let in_stack = client.label(STACK).and_then(|stack| event.name.strip_prefix(stack)?.strip_prefix('_'));
        let words = trouble.and_then(Trouble::last_words);
        for name in in_stack.into_iter().chain([event.name.as_str()]).map(HostName::of) {
            let is_said = words.is_some_and(|words| {
                words.hosts.contains(name) || words.unresolved.iter().any(|(host, _)| *host == name)
            });
            if (is_said || client.names.hosts.contains(name)) && world.answering(client, name).next().is_none() {
                let link = if is_said { Link::LastWords } else { Link::Spec };
                found.push(UsedService { at: Some(event.at), ..UsedService::new(&event.name, Event::Removed, link) });
            }
        }
    }
    found
}

/// Lists what a failing service uses and no longer finds. Its own crashes soon push a removal out of the engine's events.
fn gone<'a>(trouble: &Trouble<'a>) -> Vec<UsedService<'a>> {
    let Trouble { world, service, .. } = *trouble;
    let mut found = removed(world, service, Some(trouble));
    let mut unresolved = trouble.last_words().into_iter().flat_map(|words| &words.unresolved);
    if found.is_empty()
        && let Some((host, shown)) = unresolved.find(|(host, _)| world.answering(service, *host).next().is_none())
    {
        // In another stack, it had an alias.
        let removal = world.service_events().iter().rfind(|event| {
            matches!(event.kind, ServiceEventKind::Removed)
                && event.name.split_once('_').is_some_and(|(_, alias)| HostName::of(alias) == *host)
        });
        let (name, event) = removal.map_or((shown, Event::Absent), |removal| (&removal.name, Event::Removed));
        let at = removal.map(|removal| removal.at);
        found.push(UsedService { at, ..UsedService::new(name, event, Link::LastWords) });
    }
    found
}

/// `names_one` is set if the last words name any service.
fn weigh(trouble: &Trouble<'_>, used: &UsedService<'_>, names_one: bool) -> Option<Weight> {
    let is_named = used.link == Link::LastWords;
    let is_off_topic = !is_named && (names_one || !matches!(trouble.topic(), Topic::Peer | Topic::NoError));
    let deployed = trouble.deploy.as_ref().map(|deploy| deploy.at).or(trouble.service.created).unwrap_or_default();
    let is_latest = used.at.is_some_and(|at| deployed.since(at) <= CERTAIN_DEPLOY) || trouble.failed_before_deploy();
    let limit = if !trouble.is_start_forgotten {
        JUST_BEFORE
    } else if is_named {
        Duration::MAX
    } else {
        UNATTENDED
    };
    let fits = is_latest && used.at.is_some_and(|at| trouble.is_after(at) && trouble.began.since(at) <= limit);
    let last_failure = trouble.failures.first().and_then(|task| task.since);
    // A task that started afterwards works while others fail.
    let is_refuted = trouble.survivors().iter().any(|task| task.created > used.at && task.since < last_failure);
    Some(match used.event {
        // Its own deploy may have brought a wrong name.
        Event::Absent => Weight::Coincides,
        // Many programs do not say what they have lost.
        _ if is_off_topic && fits && used.link == Link::Spec && !names_one && !is_refuted => {
            match trouble.began.since(used.at?) {
                _ if used.event.is_outage() => Weight::Plausible,
                apart if apart <= AT_ONCE && !trouble.is_start_forgotten => Weight::Plausible,
                apart if apart <= VERY_RECENT && !trouble.may_never_have_worked() => Weight::Faint,
                _ => Weight::Remote,
            }
        }
        _ if is_off_topic || is_refuted => return (fits || used.event.is_outage()).then_some(Weight::Remote),
        _ if used.link == Link::Network => return fits.then_some(Weight::Plausible),
        _ if used.event.is_outage() && is_named && (fits || used.through.is_empty()) => Weight::Named,
        Event::Changed(_) if fits && is_named => Weight::Named,
        _ if fits => Weight::Coincides,
        Event::Fails if used.at.is_none() || trouble.topic() == Topic::Peer => Weight::Coincides,
        _ if used.event.is_outage() => Weight::Faint,
        _ if !is_named || !used.through.is_empty() => return None,
        _ if (is_latest && used.at > Some(trouble.began)) || is_named_by_another(trouble, used.service?) => {
            Weight::Plausible
        }
        _ => Weight::Faint,
    })
}

fn is_named_by_another(trouble: &Trouble<'_>, used: &Service) -> bool {
    let world = trouble.world;
    let others = world.postmortems().filter(|(id, _)| **id != trouble.service.id && world.state(id).is_trouble());
    others.filter_map(|(id, found)| Some((world.services.get(id)?, found.last_words.as_ref().ok()?.as_ref()?))).any(
        |(other, words)| {
            let named = used.names.aliases.iter().filter(|name| words.hosts.contains(*name));
            other.image() != trouble.service.image()
                && named.flat_map(|name| world.answering(other, name)).any(|one| one.id == used.id)
        },
    )
}
