//! Chooses the recent events that may be related to a service's problem, such as deploys, restarts and node outages.

use std::collections::BTreeSet;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::diagnosis::{Attribution, NEIGHBOURS};
use crate::history::recent::{self, Happened, RecentEvent};
use crate::swarm::{GroupKey, Node, Service};
use crate::text::clean;
use crate::time::{Time, age};
use crate::timeline::limits::{UNATTENDED, USUAL_START};
use crate::world::World;

/// The maximum number of events that are shown for one service.
const EVENTS: usize = 6;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Happening {
    pub at: Time,
    pub text: String,
    /// Set if this event is the deploy that the diagnosis blames. This shorter text is then shown instead of `text`.
    #[serde(skip)]
    pub(super) beside_cause: Option<String>,
}

impl Happening {
    fn of(event: &RecentEvent<'_>, blamed: &Attribution<'_>) -> Self {
        let is_cause = matches!(&event.what, Happened::Deploy(deploy) if blamed.named_deploy().is_some_and(|named| (named.at, named.image) == (deploy.at, deploy.image)));
        Self {
            at: event.at,
            text: event.sentence(),
            beside_cause: is_cause.then(|| clean(&format!("{} was updated (the likely cause)", event.subject))),
        }
    }

    pub fn describe(&self, now: Time) -> String {
        format!("{} ago: {}", age(now.since(self.at)), self.text)
    }
}

/// Lists the known outages of a node.
pub fn absences(world: &World, node: &Node) -> Vec<Happening> {
    recent::outages(world, node).iter().map(|event| Happening::of(event, &Attribution::default())).collect()
}

/// Chooses the events from the hour before a service's problem began until now. If there are too many, the events of
/// more closely related services are kept, and the flag is true.
pub(super) fn around<'a>(
    world: &'a World,
    service: &'a Service,
    used: &[&'a Service],
    began: Option<Time>,
    blamed: &Attribution<'_>,
) -> (Vec<Happening>, bool) {
    let changes = |service: &'a Service| {
        recent::deploys(world, service).into_iter().take(3).chain(recent::scalings(world, service).into_iter().take(2))
    };
    let group = GroupKey::of(service);
    let neighbours: Vec<&Service> =
        world.members(&group).take(NEIGHBOURS).filter(|other| other.id != service.id).collect();
    let near = std::iter::once(service).chain(used.iter().copied());
    let nodes: BTreeSet<_> =
        near.flat_map(|service| world.tasks(&service.id)).filter_map(|task| task.node.as_ref()).collect();

    let mut all: Vec<RecentEvent<'a>> = changes(service).collect();
    // The service's own last change is always of interest.
    let kept = all.len().min(1);
    all.extend(used.iter().flat_map(|other| changes(other).chain(recent::restart(world, other))));
    all.extend(neighbours.iter().filter_map(|other| recent::last_run(world, other)));
    all.extend(nodes.into_iter().filter_map(|id| world.nodes.get(id)).flat_map(|node| recent::outages(world, node)));
    if began.is_some() {
        all.extend(recent::removals(world, &group).into_iter().filter(|event| Some(event.at) >= service.created));
        let came_later =
            |event: &RecentEvent<'_>| service.created.is_some_and(|created| event.at.since(created) > USUAL_START);
        let servers = neighbours.iter().filter(|other| recent::last_run(world, other).is_none());
        all.extend(servers.flat_map(|other| changes(other).chain(recent::creation(other).filter(came_later))));
    }

    let since = began.or(world.heard).unwrap_or_default().before(UNATTENDED);
    let mut chosen: Vec<Happening> = Vec::new();
    for (_, event) in all.iter().enumerate().filter(|(place, event)| *place < kept || event.at >= since) {
        let event = Happening::of(event, blamed);
        if chosen.len() <= EVENTS && !chosen.contains(&event) {
            chosen.push(event);
        }
    }
    let has_more = chosen.len() > EVENTS;
    chosen.truncate(EVENTS);
    chosen.sort_by_key(|event| event.at);
    (chosen, has_more)
}
