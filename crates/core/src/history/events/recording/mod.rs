//! Decides what a process records while it watches a cluster. The console and `record --follow` share this code.
//!
//! The local log receives the events that pinnace did not cause, the images that other tools deployed, registry outages
//! and the watched periods. Releases are stored in the swarm.
//!
//! Start at [`Recorder::look`]. `registries.rs` tracks which registries are reachable.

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

/// The interval between checks for deploys by other tools. A service must also be healthy for this long before its
/// image is recorded, because a new task may still fail.
const MINUTE: Duration = Duration::from_secs(60);

/// The minimum interval between checks for events. With thousands of services, each check takes noticeable time.
const SECOND: Duration = Duration::from_secs(1);

/// The interval between checks for events while an operator is typing, because key presses take priority.
const DELAYED: Duration = Duration::from_secs(5);

/// How often pinnace notes on this machine that it is still watching the cluster, so that gaps in the recorded events
/// can be identified. This is slightly shorter than the interval at which an idle console wakes up.
const WATCHED: Duration = Duration::from_secs(50);

/// How long to wait before repeating the query for the cause of a lasting failure.
pub const ASK_AGAIN: Duration = Duration::from_secs(300);

/// How long an operator counts as active after the last key press.
pub const IN_USE: Duration = Duration::from_secs(15 * 60);

/// How long after the last key press even a quiet cluster is polled every few seconds.
const READ_CLOSELY: Duration = Duration::from_secs(2 * 60);

/// Work that the `Recorder` asks its caller to do, because core does no I/O. Releases (snapshots of working specs) are
/// stored in the swarm, and everything else on this machine.
#[derive(Clone, Debug, PartialEq)]
pub enum Recording {
    /// Log these events, which pinnace did not cause.
    Events(Vec<ExternalEvent>),
    /// Note that pinnace is currently watching the swarm with this id. The caller answers with
    /// [`Observation::Unwatched`], which lists the gaps in the watching.
    Watched(String),
    /// Log these deploys by other tools, as one journal record per group. The records still lack an id and an operator.
    Deploys(Vec<ChangeRecord>),
    /// For each captured group, store a snapshot of its working specs (a release) if it needs a new one.
    Releases(Vec<Capture>),
    /// Check whether releases or their encryption key were deleted. This writes nothing, and the answer is
    /// [`Observation::ReleaseLoss`] and [`Observation::ReleasesUnused`].
    LossCheck,
}

/// Tracks what has been recorded about one cluster, and when the next checks are due.
#[derive(Clone, Debug, Default)]
pub struct Recorder {
    /// Tracks whether the registries of the cluster's images are reachable.
    pub registries: RegistryWatch,
    /// The time of the last check for external deploys.
    looked: Option<Time>,
    /// The time of the last check for events.
    events_looked: Option<Time>,
    /// When pinnace last recorded that it is watching the cluster.
    watched: Option<Time>,
    has_news: bool,
    queries: BTreeSet<FactQuery>,
    /// The image that was last recorded for each service, so that no deploy is recorded twice.
    images: BTreeMap<ServiceId, String>,
    health: HealthWatch,
    /// Each group's state as last submitted for a release, with the value of `World::release_epoch` at that time. This
    /// avoids submitting an unchanged group again.
    captures: BTreeMap<GroupKey, (u64, Capture)>,
    /// The value of `World::loss_epoch` at the last check for deleted releases.
    loss_epoch: Option<u64>,
}

impl Recorder {
    /// Adds the events that pinnace did not cause to the world, and returns the writes and checks that the caller
    /// should now carry out. Set `is_at_keys` while an operator is typing, to look for events less often.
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
        // If the encryption key exists, the check has to read releases, which a console avoids right after it starts.
        if is_due || (is_live && world.knows_journal() && !world.is_checking && !world.keeps_releases()) {
            let has_changed = self.loss_epoch.replace(world.loss_epoch()) != Some(world.loss_epoch());
            // No event shows that a command has already reported the deleted releases, so a known loss is checked
            // again.
            if has_changed || (is_due && world.release_loss().is_some()) {
                due.push(Recording::LossCheck);
            }
        }
        if may_write && is_due {
            let mut records = Vec::new();
            for (group, _) in world.groups() {
                let (mut found, _) = fresh(world, group, now, MINUTE, "");
                found.retain(|deploy| self.images.get(&deploy.service_id) != Some(&deploy.editable_fields.image));
                // Watching runs no probes, so a service that has a probe is not known to work.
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

    /// True if the last check for events was postponed, so new events may be waiting.
    pub fn has_news(&self) -> bool {
        self.has_news
    }

    /// Returns the queries that the last check for events still needs answered, such as for the journal records that
    /// show who edited a service.
    pub fn queries(&self) -> &BTreeSet<FactQuery> {
        &self.queries
    }

    /// Adds new events to the world and returns them. Does nothing if the last check was less than `interval` ago.
    fn events(&mut self, world: &mut World, now: Time, interval: Duration) -> Vec<ExternalEvent> {
        if world.link != ConnectionState::Live {
            // After a reconnect, services may be read before the changes that explain them, so the next check has to
            // wait.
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

/// Returns queries for the images that tasks failed to pull. Old answers are renewed, because the image may have been
/// pushed since.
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

/// True if a cluster's task counts should be polled every few seconds instead of every minute. That applies shortly
/// after startup or a key press, and for longer while something is unhealthy or changing.
pub fn reads_closely(world: &World, unused_for: Duration) -> bool {
    // A service that no longer exists does not change.
    let is_changing = |state: HealthState| {
        state != HealthState::Missing
            && (state.is_trouble() || matches!(state, HealthState::Updating | HealthState::Starting))
    };
    let is_busy = || world.unfinished().next().is_some() || world.states().any(|(state, _)| is_changing(state));
    unused_for < READ_CLOSELY || (unused_for < IN_USE && is_busy())
}
