//! The badges of services, and what they mean.

use pinnace_core::history::returned;
use pinnace_core::image::registry::{Fact, Facts, ResolvedImage};
use pinnace_core::planner::check::running_image_checks;
use pinnace_core::reference::{Digest, digest_of};
use pinnace_core::swarm::{GroupKey, HealthState, Service};
use pinnace_core::timeline::Health;
use pinnace_core::world::World;

/// Something notable about a service besides its state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Badge {
    /// A rollout that is paused, beside a state that says something worse or nothing of it.
    Paused,
    /// An image or a revision that was rolled back, and that another tool deployed again.
    Returned,
    /// Drift: the service runs another image than the pin in force names.
    Drifted,
    /// An image that the registry no longer has.
    Gone,
    /// A tag that names another image now.
    TagMoved,
    /// A tag that the registry no longer has, while it still has the image.
    TagRemoved,
    /// An automatic rollback by the engine after the last update.
    RolledBack,
    /// A task that failed recently and was replaced.
    Restarted,
    /// A service that runs well again after several recent failures.
    Recovered,
    /// An image that is built on an older build of its base image.
    BaseOld,
    /// A tag without a digest: the next restart may bring another image.
    ByTag,
}

impl Badge {
    /// All badges, the most notable first.
    pub(crate) const ALL: [Self; 11] = [
        Self::Paused,
        Self::Returned,
        Self::Drifted,
        Self::Gone,
        Self::TagMoved,
        Self::TagRemoved,
        Self::RolledBack,
        Self::Restarted,
        Self::Recovered,
        Self::BaseOld,
        Self::ByTag,
    ];

    /// Returns the label of the badge, one or two words.
    pub fn label(self) -> &'static str {
        match self {
            Self::Paused => "paused",
            Self::Returned => "returned",
            Self::Drifted => "drift",
            Self::Gone => "not found",
            Self::TagMoved => "tag moved",
            Self::TagRemoved => "tag removed",
            Self::BaseOld => "base outdated",
            Self::RolledBack => "rolled back",
            Self::Restarted => "restarted",
            Self::Recovered => "recovered",
            Self::ByTag => "no digest",
        }
    }

    /// Returns its words in the line below a row; `None` if it needs no action now, and stands in a column.
    pub(crate) fn news(self) -> Option<&'static str> {
        match self {
            Self::Paused => Some("update paused"),
            Self::Returned => Some("a rolled-back version was deployed again"),
            Self::Drifted => Some("drift: differs from its pinned image"),
            Self::Gone => Some("image not found"),
            Self::RolledBack => Some("update rolled back"),
            Self::Restarted => Some("a task restarted"),
            Self::Recovered => Some("recovered from failures"),
            Self::ByTag | Self::TagMoved | Self::TagRemoved | Self::BaseOld => None,
        }
    }

    /// Explains a badge about the service's image in one sentence; `None` for the others, which other facts explain.
    pub fn describe(self) -> Option<&'static str> {
        match self {
            Self::Gone => Some("no longer in the registry"),
            Self::TagMoved => Some("the tag now points to a new digest"),
            Self::TagRemoved => Some("the image itself is still in the registry"),
            Self::BaseOld => Some("a newer build of the base image exists"),
            Self::ByTag => Some("a restart may pull a different build of this tag"),
            Self::Paused | Self::Returned | Self::Drifted | Self::RolledBack | Self::Restarted | Self::Recovered => {
                None
            }
        }
    }
}

/// Returns the badges of a service, in their order.
pub(crate) fn badges((world, facts): (&World, &Facts), service: &Service, has_drifted: bool) -> Vec<Badge> {
    let mut marks = image_badges(service.image(), facts);
    if has_drifted {
        marks.push(Badge::Drifted);
    }
    if returned::of(world, &GroupKey::of(service), service).is_some() {
        marks.push(Badge::Returned);
    }
    let health = world.health(&service.id);
    // The engine pauses the update of a one-shot because its task ended.
    if service.is_rollout_paused() && !matches!(world.state(&service.id), HealthState::Paused | HealthState::Finished) {
        marks.push(Badge::Paused);
    }
    if health.is_some_and(|health| health.engine_rolled_back) {
        marks.push(Badge::RolledBack);
    }
    if health.is_some_and(Health::has_recovered) {
        marks.push(Badge::Recovered);
    } else if health.is_some_and(|health| health.restarted.is_some()) {
        marks.push(Badge::Restarted);
    }
    marks.sort();
    marks
}

/// Adds the badges that a filter finds, although they are not shown: a service that recovered has restarted too.
pub(crate) fn with_implied(mut badges: Vec<Badge>) -> Vec<Badge> {
    if badges.contains(&Badge::Recovered) {
        badges.push(Badge::Restarted);
    }
    badges
}

/// Returns the badges about an image, from what the registry answered.
pub(crate) fn image_badges(image: &str, facts: &Facts) -> Vec<Badge> {
    let mut marks = Vec::new();
    let bare = image.split('@').next().unwrap_or_default();
    match (digest_of(image), facts.image(bare)) {
        (Some(digest), Fact::Known { value: ResolvedImage { digest: now, .. }, .. }) if *now != digest => {
            marks.push(Badge::TagMoved);
        }
        (None, Fact::Failed { why, .. }) if why.is_missing() => marks.push(Badge::Gone),
        (Some(_), Fact::Failed { why, .. }) if why.is_missing() => {
            // A removed tag does not mean that its image is gone: the digest decides.
            match facts.image(image) {
                Fact::Failed { why, .. } if why.is_missing() => marks.push(Badge::Gone),
                Fact::Known { .. } => marks.push(Badge::TagRemoved),
                _ => {}
            }
        }
        _ => {}
    }
    if running_image_checks::old_base(image, facts).is_some() {
        marks.push(Badge::BaseOld);
    }
    if digest_of(image).is_none() && Digest::parse(image).is_none() {
        marks.push(Badge::ByTag);
    }
    marks
}
