//! What happened lately around a service: changes, restarts, jobs, and nodes that were away.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::diagnosis::DiagnosisSuspect;
use crate::diagnosis::NEIGHBOURS;
use crate::history::Past;
use crate::reference::{ImageRef, apart};
use crate::swarm::{GroupKey, Node, Service};
use crate::text::clean;
use crate::time::{Time, age, span};
use crate::timeline::limits::{DEFAULT_WAIT, UNATTENDED, USUAL_START};
use crate::timeline::{RunState, Workload};
use crate::world::{ServiceEventKind, World};

/// The most events that are shown.
const EVENTS: usize = 6;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Happening {
    pub at: Time,
    pub text: String,
}

impl Happening {
    fn new(at: Time, text: &str) -> Self {
        Self { at, text: clean(text) }
    }

    /// Returns whether it is the change of an image that a suspect names.
    pub fn is_told_by(&self, suspect: &DiagnosisSuspect) -> bool {
        self.text
            .strip_prefix(&format!("{} changed", suspect.subject))
            .is_some_and(|change| !change.is_empty() && suspect.text.ends_with(change))
    }

    pub fn describe(&self, now: Time) -> String {
        format!("{} ago: {}", age(now.since(self.at)), self.text)
    }
}

/// Iterates over the times at which a node was down, as far as they are known.
pub fn absences(world: &World, node: &Node) -> impl Iterator<Item = Happening> {
    world.node_returns.iter().filter(|event| event.node == node.id).filter_map(|event| {
        let left = event.left?;
        Some(Happening::new(left, &format!("{} was down for {}", node.hostname, span(event.at.since(left)))))
    })
}

/// Chooses what happened in the hour before the trouble, and since. The nearer a service is, the likelier its events are kept.
pub(super) fn around(world: &World, service: &Service, used: &[&Service], began: Option<Time>) -> Vec<Happening> {
    let since = began.or(world.heard).unwrap_or_default().before(UNATTENDED);
    let group = GroupKey::of(service);
    let neighbours: Vec<&Service> =
        world.members(&group).take(NEIGHBOURS).filter(|other| other.id != service.id).collect();
    let near = || std::iter::once(service).chain(used.iter().copied());
    let nodes: BTreeSet<_> =
        near().flat_map(|service| world.tasks(&service.id)).filter_map(|task| task.node.as_ref()).collect();

    let mut all = changes(world, service);
    // Its own last change is always of interest.
    let kept = all.len().min(1);
    all.extend(used.iter().flat_map(|other| changes(world, other).into_iter().chain(restart(world, other))));
    all.extend(neighbours.iter().filter_map(|other| last_run(world, other)));
    all.extend(nodes.into_iter().filter_map(|id| world.nodes.get(id)).flat_map(|node| absences(world, node)));
    if began.is_some() {
        let removals = world.service_events().iter().filter(|event| event.kind == ServiceEventKind::Removed);
        let removals = removals.filter(|event| event.name.starts_with(&format!("{}_", group.name)));
        let removals = removals.filter(|event| Some(event.at) >= service.created);
        all.extend(removals.map(|event| Happening::new(event.at, &format!("{} was removed", event.name))));
        let servers = neighbours.iter().filter(|other| last_run(world, other).is_none());
        all.extend(servers.flat_map(|other| changes(world, other).into_iter().chain(arrival(other, service))));
    }
    let mut chosen: Vec<Happening> = all.drain(..kept).collect();
    for event in all.into_iter().filter(|event| event.at >= since) {
        if chosen.len() < EVENTS && !chosen.contains(&event) {
            chosen.push(event);
        }
    }
    chosen.sort_by_key(|event| event.at);
    chosen
}

/// Lists the last deploy of a service, and then the last two of its other images and scalings.
fn changes(world: &World, service: &Service) -> Vec<Happening> {
    let name = &service.name;
    let past = Past::of(world, service);
    let last = past.last_deploy();
    let verb = if service.rollback().is_some() { "was rolled back" } else { "changed" };
    let mut all = Vec::from_iter(
        last.map(|deploy| Happening::new(deploy.at, &format!("{name} {verb}{}", deploy.describe(" its")))),
    );

    let mut others = Vec::new();
    for deploy in past.deploys.iter().filter(|deploy| !deploy.or_earlier && last.is_none_or(|last| deploy.at < last.at))
    {
        if let Some((from, to)) = deploy.images().map(|(from, to)| apart(from, to)) {
            others.push(Happening::new(deploy.at, &format!("{name} changed from {from} to {to}")));
        }
    }
    for event in world.service_events().iter().filter(|event| event.service == service.id) {
        if let ServiceEventKind::Scaled { from, to } = event.kind {
            others.push(Happening::new(event.at, &format!("{name} was scaled from {from} to {to}")));
        }
    }
    others.sort_by_key(|happening| std::cmp::Reverse(happening.at));
    all.extend(others.into_iter().take(2));
    // Its previous spec outlasts the events.
    let scaled = service.previous_differs.iter().find_map(|edit| edit.before.zip(edit.after));
    let is_told =
        |at: &Time| world.service_events().iter().any(|event| event.service == service.id && event.is_near(*at));
    let untold = scaled.zip(service.updated.filter(|at| !is_told(at)));
    all.extend(untold.map(|((from, to), at)| Happening::new(at, &format!("{name} was scaled from {from} to {to}"))));
    all
}

/// Tells of a service that came when the other was running already.
fn arrival(new: &Service, other: &Service) -> Option<Happening> {
    let at = new.created?;
    (at.since(other.created?) > USUAL_START).then(|| Happening::new(at, &format!("{} was created", new.name)))
}

fn restart(world: &World, service: &Service) -> Option<Happening> {
    world.running_tasks(&service.id).next()?;
    let at = world.timeline(service).restart()?;
    let is_by_write = service
        .last_update()
        .is_some_and(|written| written <= at && at.since(written) <= DEFAULT_WAIT && service.has_new_revision());
    (!is_by_write).then(|| Happening::new(at, &format!("{} restarted", service.name)))
}

fn last_run(world: &World, job: &Service) -> Option<Happening> {
    world.health(&job.id).filter(|health| health.workload == Workload::Job)?;
    let timeline = world.timeline(job);
    let run = timeline.last_runs().max_by_key(|run| run.task.since)?;
    let what = match run.state {
        RunState::Completed => "completed",
        RunState::Running => "began",
        _ if run.has_failed() => "failed",
        _ => return None,
    };
    let image =
        ImageRef::parse(&run.task.image).map_or_else(|_| run.task.image.to_string(), |image| image.short(false));
    Some(Happening::new(run.task.since?, &format!("the job {} {what} with {image}", job.name)))
}
