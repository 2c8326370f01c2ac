//! Badges are short labels, such as `drift` or `tag moved`, that flag something about a service besides its state.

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
    /// The service's update is paused, but the state column shows something else, such as a failure.
    Paused,
    /// Another tool has redeployed an image or revision that was rolled back.
    Returned,
    /// The service's image differs from its pinned image.
    Drifted,
    /// The registry no longer has the service's image.
    Gone,
    /// The image's tag points to a different digest than the one the service runs.
    TagMoved,
    /// The registry still has the image, but no longer has its tag.
    TagRemoved,
    /// Docker automatically rolled back the last update.
    RolledBack,
    /// A task failed recently and was replaced.
    Restarted,
    /// The service is healthy again after several recent failures.
    Recovered,
    /// The image was built on an outdated build of its base image.
    BaseOld,
    /// The image has a tag but no digest, so a restart may pull a different image.
    ByTag,
}

impl Badge {
    /// All badges, the most notable first.
    pub const ALL: [Self; 11] = [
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

    /// Returns the badge's text for the detail line below a service's row. Returns `None` for a badge that needs no
    /// immediate action. Such a badge is shown in a column instead.
    pub fn news(self) -> Option<&'static str> {
        match self {
            Self::Paused => Some("update paused"),
            Self::Returned => Some("a rolled-back version was deployed again"),
            Self::Drifted => Some("drift: differs from its pinned image"),
            Self::Gone => Some("the image is not in the registry"),
            Self::RolledBack => Some("update rolled back"),
            Self::Restarted => Some("a task restarted"),
            Self::Recovered => Some("recovered from failures"),
            Self::ByTag | Self::TagMoved | Self::TagRemoved | Self::BaseOld => None,
        }
    }

    /// Explains a badge that is about the service's image. Returns `None` for other badges, which are explained
    /// elsewhere.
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

/// Returns a service's badges, the most notable first.
pub fn badges((world, facts): (&World, &Facts), service: &Service, has_drifted: bool) -> Vec<Badge> {
    let mut marks = image_badges(service.image(), facts);
    if has_drifted {
        marks.push(Badge::Drifted);
    }
    if returned::of(world, &GroupKey::of(service), service).is_some() {
        marks.push(Badge::Returned);
    }
    let health = world.health(&service.id);
    // Docker pauses the update of a one-off service when its task exits, which is not a problem.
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

/// Adds badges that are not shown but that a filter should match: a recovered service has also restarted.
pub fn with_implied(mut badges: Vec<Badge>) -> Vec<Badge> {
    if badges.contains(&Badge::Recovered) {
        badges.push(Badge::Restarted);
    }
    badges
}

/// Returns the badges that apply to an image, based on its reference and the registry's answers.
pub(crate) fn image_badges(image: &str, facts: &Facts) -> Vec<Badge> {
    let mut marks = Vec::new();
    let bare = image.split('@').next().unwrap_or_default();
    match (digest_of(image), facts.image(bare)) {
        (Some(digest), Fact::Known { value: ResolvedImage { digest: now, .. }, .. }) if *now != digest => {
            marks.push(Badge::TagMoved);
        }
        (None, Fact::Failed { why, .. }) if why.is_missing() => marks.push(Badge::Gone),
        (Some(_), Fact::Failed { why, .. }) if why.is_missing() => {
            // The image may still exist after its tag was removed, so check the digest.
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
