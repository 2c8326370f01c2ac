//! What a process that watches a cluster records on its machine: events that no change explains, images that others deployed,
//! registries that do not answer, and the time in which it watched. The console and `record --follow` share this.

mod registries;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

pub use registries::{RegistryOutage, RegistryWatch};

use crate::change::ChangeRecord;
use crate::history::external_deploy_detection::{fresh, record};
use crate::history::releases::Capture;
use crate::history::{EventSearch, HealthWatch, search_events};
use crate::image::registry::{Fact, FactQuery, Facts};
use crate::journal::{ExternalEvent, unknown_events};
use crate::settings::WriteProtection;
use crate::swarm::{ChangeId, GroupKey, HealthState, Probe, ServiceId};
use crate::time::Time;
use crate::world::{ConnectionState, Observation, World};

/// The interval between two checks for deploys, and how long a service must run well before its image is recorded: a task
/// that has just started may still fail.
const MINUTE: Duration = Duration::from_secs(60);

/// The least interval between two checks for events: with thousands of services each takes a moment.
const SECOND: Duration = Duration::from_secs(1);

/// The longest time that a check for events waits for an operator, whose keys come first.
const DELAYED: Duration = Duration::from_secs(5);

/// The interval at which the watch itself is recorded: a little less than the time between two ticks of a console at rest.
const WATCHED: Duration = Duration::from_secs(50);

/// The interval at which the cause of a lasting failure is queried again.
pub const ASK_AGAIN: Duration = Duration::from_secs(300);

/// The time after the last key during which the operator counts as active.
pub const IN_USE: Duration = Duration::from_secs(15 * 60);

/// The time after the last key during which a cluster is read every few seconds although nothing happens in it.
const READ_CLOSELY: Duration = Duration::from_secs(2 * 60);

/// Something to write: releases in the swarm, and the rest on this machine.
#[derive(Clone, Debug, PartialEq)]
pub enum Recording {
    /// Events of the cluster that no change explains.
    Events(Vec<ExternalEvent>),
    /// That the swarm with this id is being watched; answered by [`Observation::Unwatched`].
    Watched(String),
    /// External deploys: a record for each group, still without an id and an operator.
    Deploys(Vec<ChangeRecord>),
    /// Groups that may have come to a new release.
    Releases(Vec<Capture>),
    /// Whether the key or releases are gone, which writes nothing; answered by [`Observation::ReleaseLoss`].
    LossCheck,
}

/// How far the recording of one cluster has got.
#[derive(Clone, Debug, Default)]
pub struct Recorder {
    /// The registries that the cluster's services run from.
    pub registries: RegistryWatch,
    /// The time of the last check for deploys.
    looked: Option<Time>,
    /// The time of the last check for events.
    events_looked: Option<Time>,
    /// The time at which it was last recorded that the cluster is watched.
    watched: Option<Time>,
    has_news: bool,
    queries: BTreeSet<FactQuery>,
    /// The image that was last passed on, by the id of its service.
    images: BTreeMap<ServiceId, String>,
    /// The services that were in trouble at the last check.
    health: HealthWatch,
    /// What was last passed on of each group, with its epoch.
    captures: BTreeMap<GroupKey, (u64, Capture)>,
    /// The epoch of the last check for lost releases.
    loss_epoch: Option<u64>,
}

impl Recorder {
    /// Adds what happened without pinnace to the world's history, and returns what is due to be written. Set `is_at_keys` while an
    /// operator types.
    pub fn look(
        &mut self,
        world: &mut World,
        protection: WriteProtection,
        now: Time,
        is_at_keys: bool,
    ) -> Vec<Recording> {
        let may_write = protection != WriteProtection::ReadOnly;
        let events = self.events(world, now, if is_at_keys { DELAYED } else { SECOND });
        let mut due = Vec::from_iter((may_write && !events.is_empty()).then_some(Recording::Events(events)));
        let is_live = world.link == ConnectionState::Live;
        let is_recent = self.watched.is_some_and(|at| now.since(at) < WATCHED);
        if !is_recent && is_live && world.knows_events() && !world.engine.swarm.is_empty() {
            self.watched = Some(now);
            due.push(Recording::Watched(world.engine.swarm.clone()));
        }
        let looked = *self.looked.get_or_insert(now);
        let is_due = is_live && now.since(looked) >= MINUTE;
        if is_due {
            self.looked = Some(now);
        }
        // With a key the check reads releases, which a console that has just opened does not.
        if is_due || (is_live && world.knows_journal() && !world.is_checking && !world.keeps_releases()) {
            let has_changed = self.loss_epoch.replace(world.loss_epoch()) != Some(world.loss_epoch());
            // No event shows that a verb has reported deleted releases.
            if has_changed || (is_due && world.release_loss().is_some()) {
                due.push(Recording::LossCheck);
            }
        }
        if may_write && is_due {
            let mut records = Vec::new();
            for (group, _) in world.groups() {
                let (mut found, _) = fresh(world, group, now, MINUTE, "");
                found.retain(|deploy| self.images.get(&deploy.service_id) != Some(&deploy.editable_fields.image));
                // Watching asks no probe, and without one it is not known that such a service works.
                found.retain(|deploy| world.services.get(&deploy.service_id).and_then(Probe::of_label).is_none());
                if !found.is_empty() {
                    self.images.extend(
                        found.iter().map(|deploy| (deploy.service_id.clone(), deploy.editable_fields.image.clone())),
                    );
                    records.push(record(&ChangeId::default(), group, world, &found));
                }
            }
            due.extend((!records.is_empty()).then_some(Recording::Deploys(records)));
            due.extend(self.releases(world, now));
        }
        due
    }

    fn releases(&mut self, world: &World, now: Time) -> Option<Recording> {
        let before = std::mem::take(&mut self.captures);
        let mut due = Vec::new();
        for (group, _) in world.groups().filter(|_| world.keeps_releases()) {
            let Some(capture) = Capture::of(world, group, now.before(MINUTE), &BTreeSet::new()) else { continue };
            let seen = (world.release_epoch(group), capture);
            if before.get(group) != Some(&seen) {
                due.push(seen.1.clone());
            }
            self.captures.insert(group.clone(), seen);
        }
        (!due.is_empty()).then_some(Recording::Releases(due))
    }

    /// Returns whether news waits for the next check for events.
    pub fn has_news(&self) -> bool {
        self.has_news
    }

    /// Returns the queries for the records that say who edited services last, as of the last check for events.
    pub fn queries(&self) -> &BTreeSet<FactQuery> {
        &self.queries
    }

    /// Adds the new events to the world and returns them; none if the last check was within `interval`.
    fn events(&mut self, world: &mut World, now: Time, interval: Duration) -> Vec<ExternalEvent> {
        if world.link != ConnectionState::Live {
            // Once the connection is back, the services may be read before the changes that explain them.
            self.events_looked = Some(now);
            return Vec::new();
        }
        self.has_news = self.events_looked.is_some_and(|looked| now.since(looked) < interval);
        if self.has_news || !world.knows_events() {
            return Vec::new();
        }
        self.events_looked = Some(now);
        let EventSearch { mut events, queries } = search_events(world, world.events(), now);
        self.queries = queries;
        events.extend(self.health.look(world, world.events(), now));
        events.extend(unknown_events(self.registries.events(now), world.events()));
        if !events.is_empty() {
            world.apply(Observation::Events(events.clone()), now);
        }
        events
    }
}

/// Returns queries for the images that tasks could not get. They are repeated after a while, because the image may exist by now.
pub fn failed_image_queries(world: &World, facts: &mut Facts, now: Time) -> BTreeSet<FactQuery> {
    let mut wants = BTreeSet::new();
    for image in world.failed_images() {
        let want = FactQuery::Image(image.clone());
        if matches!(facts.image(image), Fact::Known { at, .. } | Fact::Failed { at, .. } if now.since(*at) >= ASK_AGAIN)
        {
            facts.renew(&want);
        }
        wants.insert(want);
    }
    wants
}

/// Returns whether the counts of a cluster are read every few seconds, not every minute: shortly after the start or a key, and for
/// longer while something is wrong or changes in it.
pub fn reads_closely(world: &World, unused_for: Duration) -> bool {
    // What no longer exists does not change.
    let is_changing = |state: HealthState| {
        state != HealthState::Missing
            && (state.is_trouble() || matches!(state, HealthState::Updating | HealthState::Starting))
    };
    let is_busy = || world.unfinished().next().is_some() || world.states().any(|(state, _)| is_changing(state));
    unused_for < READ_CLOSELY || (unused_for < IN_USE && is_busy())
}
