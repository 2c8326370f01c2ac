//! The search for an image in a swarm: the services that run it, those that can only be rolled back to it, and those of
//! which that is not known.

mod matching;
mod subject;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use crate::check::is_answered;
use crate::history::{deploy_origin, known};
use crate::image::ImageRef;
use crate::registry::{Fact, FactQuery, Facts};
use crate::shared_code::SharedSort as _;
use crate::swarm::{GroupKey, Service};
use crate::time::Time;
use crate::world::World;

use matching::{ImageMatch, match_image};
pub use subject::SearchSubject;

/// A service that has the image, or had it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ImageUse {
    /// The service's group.
    pub group: GroupKey,
    /// The service's name.
    pub service: String,
    /// The image reference.
    pub image: String,
    /// The state of the image in the service.
    pub state: ImageUseState,
    /// The host names of the nodes that run it, or that ran it.
    pub nodes: Vec<String>,
    /// The time since which the service has the image; for an earlier image, the time at which it last had it.
    pub since: Option<Time>,
    /// Set if the service may have the image for longer than that.
    pub is_least: bool,
    /// The operator or client that brought it; empty if that is not known.
    pub by: String,
    /// The id of the change that brought it.
    pub change: Option<String>,
    /// The state of its tag in the registry.
    pub newer: NewerBuild,
    /// The reason why the image matches, if it is not named as it was searched for.
    pub detail: String,
}

/// The state of a found image in a service.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ImageUseState {
    /// Tasks run it.
    Running,
    /// The service should run it, and no task does.
    NotRunning,
    /// The service had it: a rollback can bring it back.
    Earlier,
}

impl ImageUseState {
    /// Returns the word for JSON and people.
    pub fn label(self) -> &'static str {
        match self {
            Self::Running => "running",
            Self::NotRunning => "not-running",
            Self::Earlier => "earlier",
        }
    }
}

/// The state of an image's tag: whether the registry has a newer build for it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NewerBuild {
    /// The tag names another build now.
    Exists,
    /// The tag still names this build.
    None,
    /// The registry or the reference does not say; holds the reason.
    Unknown(String),
}

impl NewerBuild {
    /// Returns the word for JSON and people.
    pub fn label(&self) -> &'static str {
        match self {
            Self::Exists => "yes",
            Self::None => "no",
            Self::Unknown(_) => "unknown",
        }
    }
}

/// An image of a service that could not be compared with the searched one.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct UndecidedImage {
    /// The reason, as a message for people.
    pub reason: String,
    /// Set if the service had the image earlier, and has another one now.
    pub is_earlier: bool,
    /// The service's group.
    pub group: GroupKey,
    /// The service's name.
    pub service: String,
    /// The image reference.
    pub image: String,
}

/// The result of a search, complete once `wants` is empty.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SearchResult {
    /// The services with the image: those that run it first.
    pub found: Vec<ImageUse>,
    /// The images that could not be compared.
    pub undecided: Vec<UndecidedImage>,
    /// The other repositories in use whose name ends like the searched one: `ghcr.io/acme/api` for `api`.
    pub similar: BTreeSet<String>,
    /// The queries that must be answered first.
    pub wants: BTreeSet<FactQuery>,
}

/// Returns whether an image is one of the searched ones. `None` if nobody knows, or if answers are missing: their queries are
/// added to `wants`.
pub fn is_searched(
    subject: &SearchSubject,
    image: &str,
    facts: &Facts,
    wants: &mut BTreeSet<FactQuery>,
) -> Option<bool> {
    match match_image(subject, image, facts) {
        ImageMatch::Yes(_) => Some(true),
        ImageMatch::No => Some(false),
        ImageMatch::Unknown(_) => None,
        ImageMatch::Needs(missing) => {
            wants.extend(missing);
            None
        }
    }
}

/// Searches all services of a swarm.
pub fn search(subject: &SearchSubject, world: &World, facts: &Facts, now: Time) -> SearchResult {
    let mut result = SearchResult::default();
    for (group, ids) in world.groups() {
        for service in ids.iter().filter_map(|id| world.services.get(id)) {
            result.wants.extend(history_queries(world, group, service));
            result.add_present(subject, (group, service), world, facts);
            result.similar.extend(similar_repository(subject, service.image()));
            for earlier in known(world, group, service, now).iter().filter(|one| !one.is_now) {
                let image = &earlier.places.image;
                let Some(detail) = result.decide(subject, (group, service), image, true, facts) else { continue };
                result.found.push(ImageUse {
                    group: group.clone(),
                    service: service.name.clone(),
                    image: image.clone(),
                    state: ImageUseState::Earlier,
                    nodes: earlier.nodes.clone(),
                    since: earlier.last,
                    is_least: false,
                    by: String::new(),
                    change: earlier.source.change().map(str::to_owned),
                    newer: newer_build(image, facts, &mut result.wants),
                    detail,
                });
            }
        }
    }
    result.found.shared_sort_by(|one, other| {
        (one.state, &one.group, &one.service, other.since).cmp(&(other.state, &other.group, &other.service, one.since))
    });
    result.undecided.shared_sort();
    result.wants.retain(|want| !is_answered(want, facts));
    result
}

impl SearchResult {
    /// Adds the image that a service has now.
    fn add_present(
        &mut self,
        subject: &SearchSubject,
        (group, service): (&GroupKey, &Service),
        world: &World,
        facts: &Facts,
    ) {
        let image = service.image();
        let Some(detail) = self.decide(subject, (group, service), image, false, facts) else { return };
        let is_up = world.health(&service.id).is_some_and(|health| health.running > 0);
        let origin = deploy_origin(world, group, service);
        self.found.push(ImageUse {
            group: group.clone(),
            service: service.name.clone(),
            image: image.to_owned(),
            state: if is_up { ImageUseState::Running } else { ImageUseState::NotRunning },
            nodes: if is_up { world.hosts(service) } else { Vec::new() },
            since: origin.since,
            is_least: origin.is_least,
            by: origin.by,
            change: origin.change,
            newer: newer_build(image, facts, &mut self.wants),
            detail,
        });
    }

    /// Compares an image of a service; returns the detail of a match.
    fn decide(
        &mut self,
        subject: &SearchSubject,
        (group, service): (&GroupKey, &Service),
        image: &str,
        is_earlier: bool,
        facts: &Facts,
    ) -> Option<String> {
        match match_image(subject, image, facts) {
            ImageMatch::Yes(detail) => return Some(detail),
            ImageMatch::No => {}
            ImageMatch::Needs(wants) => self.wants.extend(wants),
            ImageMatch::Unknown(reason) => self.undecided.push(UndecidedImage {
                reason,
                is_earlier,
                group: group.clone(),
                service: service.name.clone(),
                image: image.to_owned(),
            }),
        }
        None
    }
}

/// Returns the repository of an image if its last part is that of the searched one, and it is another repository.
fn similar_repository(subject: &SearchSubject, image: &str) -> Option<String> {
    let SearchSubject::Image(wanted) = subject else { return None };
    let image = ImageRef::parse(image).ok()?;
    let last = |image: &ImageRef| image.path.rsplit('/').next().map(str::to_owned);
    (!wanted.same_repository(&image) && last(wanted) == last(&image)).then(|| image.repository().to_owned())
}

/// Returns the queries about what a service had earlier, and about who changed it.
fn history_queries(world: &World, group: &GroupKey, service: &Service) -> BTreeSet<FactQuery> {
    let mut wants = crate::history::queries(world, group, service, &Facts::default());
    wants.retain(|want| !matches!(want, FactQuery::Tags(_)));
    wants
}

/// Compares an image with what its tag names now.
fn newer_build(image: &str, facts: &Facts, wants: &mut BTreeSet<FactQuery>) -> NewerBuild {
    let Ok(image) = ImageRef::parse(image) else {
        return NewerBuild::Unknown("its reference is malformed".to_owned());
    };
    let (Some(_), Some(digest)) = (&image.tag, &image.digest) else {
        let lacks = if image.digest.is_none() { "digest" } else { "tag" };
        return NewerBuild::Unknown(format!("its reference has no {lacks}"));
    };
    let tag = image.without_digest();
    match facts.image(tag) {
        Fact::Known { value, .. } if value.digest == *digest || value.children.contains(digest) => NewerBuild::None,
        Fact::Known { .. } => NewerBuild::Exists,
        Fact::Failed { why, .. } => NewerBuild::Unknown(why.sentence(&image.host, "such tag")),
        Fact::Unknown | Fact::Pending => {
            wants.insert(FactQuery::Image(tag.to_owned()));
            NewerBuild::Unknown("the registry has not answered yet".to_owned())
        }
    }
}
