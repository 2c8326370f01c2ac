//! The rule about the services that a failing one uses, which it follows to the root of its trouble.

use std::cmp::Reverse;
use std::time::Duration;

use super::own_causes;
use super::suspect::{Cause, Event, Link, Objection, Suspect, UsedService, decide};
use super::trouble::{AT_ONCE, Trouble};
use crate::history::Write;
use crate::swarm::host_names::HostName;
use crate::swarm::postmortem::Topic;
use crate::swarm::{HealthState, REPLICAS, STACK, Service, ServiceMode, Task, TaskState, has_started};
use crate::timeline::Workload;
use crate::timeline::limits::{CERTAIN_DEPLOY, PATIENCE, SLACK, UNATTENDED};
use crate::world::{RootRemedy, ServiceEventKind, World};

/// The most services that are looked at for one diagnosis.
const VISITS: usize = 32;
/// How long before the oldest known failure a change may be, once Docker has forgotten the first.
const SHORTLY_BEFORE: Duration = Duration::from_secs(900);

#[derive(Default)]
pub(super) struct Chain<'a> {
    /// The services from the victim to the one that is looked at.
    path: Vec<&'a Service>,
    pub visited: Vec<&'a Service>,
    /// The running clients that speak against a suspect, unless their logs have errors too.
    pub bystanders: Vec<&'a Service>,
}

impl<'a> Chain<'a> {
    /// Returns the suspects of a trouble as far as no other trouble bears on them, undecided.
    pub fn suspects(&mut self, trouble: &Trouble<'a>) -> Vec<Suspect<'a>> {
        let mut found = own_causes::find(trouble);
        // No other service is to blame for a program that never started.
        if trouble.topic().is_own() || !trouble.witness().is_some_and(|task| has_started(&task.state, &task.error)) {
            return found;
        }
        let named = trouble.named_services();
        let names_host = !named.is_empty() || trouble.last_words().is_some_and(|words| !words.addresses.is_empty());
        let (services, link) = if names_host {
            (named, Link::Named)
        } else {
            (trouble.world.used_by(trouble.service).collect(), Link::Used)
        };
        let mut used = self.behind(trouble.world, trouble.service, services);
        used.extend(gone(trouble).into_iter().filter(|gone| !names_host || trouble.misses(gone.name)));
        // Of equal suspects, what is down comes first; then what can be undone, and the nearest in time.
        used.sort_by_key(|used| Reverse((!used.event.is_change(), used.remedy.is_some(), used.at)));
        for used in used {
            if !found.iter().any(|known| matches!(&known.cause, Cause::Service(known) if known.name == used.name)) {
                found.push(self.judge(trouble, used, link));
            }
        }
        found
    }

    fn judge(&mut self, trouble: &Trouble<'a>, mut used: UsedService<'a>, link: Link) -> Suspect<'a> {
        if has_returned(trouble, &used) {
            return Suspect::new(Cause::Service(UsedService { event: Event::Returned, remedy: None, ..used }), link);
        }
        let limit = match (used.event.is_change(), trouble.is_start_forgotten) {
            // A timeout is as likely about the way to it.
            (true, true) if trouble.topic() != Topic::Timeout => SHORTLY_BEFORE,
            (false, true) => UNATTENDED,
            _ => PATIENCE,
        };
        let is_before = used.at.is_none_or(|at| trouble.is_after(at));
        let is_near = used.at.is_none_or(|at| trouble.began.since(at) <= limit);
        // A service that the error names and that is down explains it, however long ago its own cause began.
        let fails = |name: &&str| {
            trouble
                .world
                .service_named(name)
                .and_then(|service| Trouble::of(trouble.world, service))
                .is_some_and(|other| is_down(&other))
        };
        let is_direct = link == Link::Named && used.through.iter().all(fails);
        let (link, objection) = match used.event {
            Event::Absent => (Some(Link::NoSuchName), None),
            Event::Changed(_) | Event::Restarted => {
                used.fails_others = is_near && broke_other_client(trouble, &used);
                let is_linked =
                    is_near && (link == Link::Named || trouble.topic().is_about_peer() || used.fails_others);
                let works = is_linked && self.works_for_others(trouble, &mut used);
                let objection = if is_before {
                    works.then_some(Objection::WorksForOthers)
                } else {
                    Some(Objection::TroubleIsOlder)
                };
                (is_linked.then_some(link), objection)
            }
            _ if is_direct => (Some(link), None),
            _ => (is_near.then_some(link), (!is_before).then_some(Objection::TroubleIsOlder)),
        };
        Suspect { cause: Cause::Service(used), link, objection }
    }

    /// Looks at the other tasks and clients of a service that changed.
    fn works_for_others(&mut self, trouble: &Trouble<'a>, used: &mut UsedService<'a>) -> bool {
        let world = trouble.world;
        let mut has_working_client = false;
        for client in other_clients(trouble, used).into_iter().filter(|client| world.is_serving(&client.id)) {
            self.bystanders.push(client);
            let complains = world.recurring_error(&client.id).is_some_and(|error| error.words.topic.is_about_peer());
            used.fails_others |= complains;
            has_working_client |= !complains;
        }
        // That it works now says nothing about a failure while it restarted.
        let fails_on = trouble.failures.first().and_then(|task| task.since) > used.at.map(|at| at.after(AT_ONCE));
        trouble.survivors().iter().any(|task| task.created > used.at)
            || (has_working_client && !used.fails_others && fails_on)
    }

    /// Lists what happened to the services that a client uses, and to those that they use.
    fn behind(&mut self, world: &'a World, client: &'a Service, services: Vec<&'a Service>) -> Vec<UsedService<'a>> {
        let mut found = Vec::new();
        self.path.push(client);
        for service in services {
            if self.visited.len() >= VISITS || self.is_on_path(service) {
                continue;
            }
            self.visited.push(service);
            let mut further = Vec::new();
            if service.mode == ServiceMode::Replicated(0) {
                found.push(stopped(world, service));
            } else if let Some(trouble) = Trouble::of(world, service).filter(is_down) {
                let mut suspects = self.suspects(&trouble);
                decide(&mut suspects);
                suspects.retain(Suspect::holds);
                let deployed = trouble.deploy.as_ref().filter(|_| blames_deploy(&suspects)).map(|deploy| deploy.at);
                match suspects.into_iter().next().map(|first| first.cause) {
                    Some(Cause::Service(root)) if !matches!(root.event, Event::Returned) => further.push(root),
                    // Of two that use each other, neither is the root without a cause of its own.
                    None if world.used_by(service).any(|other| self.is_on_path(other)) => {}
                    _ => {
                        let at = deployed.or((!trouble.is_start_forgotten).then_some(trouble.began));
                        let remedy = deployed.map(|_| RootRemedy::RollBack);
                        found.push(UsedService { remedy, ..UsedService::of(service, Event::Fails, at) });
                    }
                }
            } else if let Some(health) = world.health(&service.id).filter(|it| it.state == HealthState::Finished) {
                found.extend(
                    (health.workload == Workload::Server).then(|| UsedService::of(service, Event::Fails, health.since)),
                );
            } else {
                found.extend(last_start(world, service));
                // A proxy stays up without what is behind it.
                further = self.behind(world, service, world.used_by(service).collect());
                further.extend(removed(world, service, None));
            }
            for mut root in further {
                root.through.insert(0, &service.name);
                found.push(root);
            }
        }
        self.path.pop();
        found
    }

    fn is_on_path(&self, service: &Service) -> bool {
        self.path.iter().any(|other| other.id == service.id)
    }
}

fn other_clients<'a>(trouble: &Trouble<'a>, used: &UsedService<'a>) -> Vec<&'a Service> {
    let clients = used.service.into_iter().flat_map(|server| trouble.world.clients_of(server));
    let others = clients.filter(|client| client.id != trouble.service.id).take(VISITS);
    others.filter(|client| !used.through.contains(&&*client.name)).collect()
}

/// Returns whether another client has failed to connect since a service changed.
fn broke_other_client<'a>(trouble: &Trouble<'a>, used: &UsedService<'a>) -> bool {
    let down = other_clients(trouble, used).into_iter().filter(|client| !trouble.world.is_serving(&client.id));
    let mut troubles = down.filter_map(|client| Trouble::of(trouble.world, client));
    troubles.any(|other| other.topic().is_about_peer() && used.at.is_some_and(|at| other.is_after(at)))
}

/// Returns whether a service's own deploy is among its causes.
pub(super) fn blames_deploy(suspects: &[Suspect<'_>]) -> bool {
    suspects.iter().any(|suspect| suspect.holds() && matches!(suspect.cause, Cause::Deploy(_)))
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
    failed_until_then && used.event.is_change() && trouble.health.gave_up.is_none() && tasks.any(was_not_up)
}

fn is_down(trouble: &Trouble<'_>) -> bool {
    let health = trouble.health;
    let serves = health.running > 0 && !health.state.is_loop() && health.state != HealthState::Degraded;
    health.state.is_trouble() && !serves && trouble.survivors().is_empty()
}

fn stopped<'a>(world: &World, service: &'a Service) -> UsedService<'a> {
    let event = world.service_events().iter().rev().find_map(|event| match event.kind {
        ServiceEventKind::Scaled { from, to: 0 } if event.service == service.id => Some((from, event.at)),
        _ => None,
    });
    let before = service.previous_differs.iter().find(|part| part.path == REPLICAS).and_then(|part| part.before);
    let remedy = Some(RootRemedy::Start(before.or(event.map(|(from, _)| from)).unwrap_or(1)));
    UsedService { remedy, ..UsedService::of(service, Event::ScaledToZero, event.map(|(_, at)| at).or(service.updated)) }
}

/// Returns the deploy or the restart with which the tasks of a running service began.
fn last_start<'a>(world: &'a World, service: &'a Service) -> Option<UsedService<'a>> {
    let restarted = world.timeline(service).restart();
    match Write::last(world, service) {
        Some(write) if restarted.is_none_or(|at| at.since(write.at) <= PATIENCE) => {
            let (at, remedy) = (Some(write.at), service.rollback().is_none().then_some(RootRemedy::RollBack));
            Some(UsedService { remedy, ..UsedService::of(service, Event::Changed(write), at) })
        }
        _ => Some(UsedService::of(service, Event::Restarted, Some(restarted?))),
    }
}

/// Lists the removed services that a client's spec or error names. Their networks and aliases went with them.
fn removed<'a>(world: &'a World, client: &Service, trouble: Option<&Trouble<'_>>) -> Vec<UsedService<'a>> {
    let removals = world.service_events().iter().rev().filter(|event| event.kind == ServiceEventKind::Removed);
    let is_meant = |name: &str| {
        let in_stack = client.label(STACK).and_then(|stack| name.strip_prefix(stack)?.strip_prefix('_'));
        let mut names = in_stack.into_iter().chain([name]).map(HostName::of);
        let is_said = trouble.is_some_and(|trouble| trouble.misses(name));
        names.clone().all(|name| world.answering(client, name).next().is_none())
            && (is_said || names.any(|name| client.names.hosts.contains(name)))
    };
    removals
        .filter(|event| is_meant(&event.name))
        .map(|event| UsedService::new(&event.name, Event::Removed, Some(event.at)))
        .collect()
}

/// Lists what a failing service uses and no longer finds. Its own crashes soon push a removal out of the engine's events.
fn gone<'a>(trouble: &Trouble<'a>) -> Vec<UsedService<'a>> {
    let mut found = removed(trouble.world, trouble.service, Some(trouble));
    let unresolved = trouble.last_words().filter(|words| words.topic == Topic::Unresolved && found.is_empty());
    let mut hosts = unresolved.into_iter().flat_map(|words| &words.addresses).filter(|(_, name)| !name.contains('.'));
    let absent = hosts.find(|(host, _)| trouble.world.answering(trouble.service, *host).next().is_none());
    found.extend(absent.map(|(_, name)| UsedService::new(name, Event::Absent, None)));
    found
}
