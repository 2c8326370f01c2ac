//! Finds the version numbers behind the builds of a moving tag such as `latest`, from the registry or else from the
//! journal.

use crate::image::registry::Facts;
use crate::image::version_tags::{ComparedVersions, VersionClues};
use crate::plan::TagVersions;
use crate::reference::tag::guess_mutability;
use crate::reference::{Digest, ImageRef};
use crate::swarm::{GroupKey, Service};
use crate::world::World;

/// Returns the versions of the `running` build and of another build of the same tag. Returns `None` if the tag is not a
/// moving tag, or if neither version is known.
pub(crate) fn tag_versions(
    world: &World,
    facts: &Facts,
    service: &Service,
    running: &ImageRef,
    other: &Digest,
) -> Option<TagVersions> {
    let [from, to] = compared_versions(world, facts, service, running, other)?.versions;
    (from.is_some() || to.is_some()).then_some(TagVersions { from, to })
}

/// Like [`tag_versions`], but also tells how far the versions can be trusted.
pub(crate) fn compared_versions(
    world: &World,
    facts: &Facts,
    service: &Service,
    running: &ImageRef,
    other: &Digest,
) -> Option<ComparedVersions> {
    let own =
        running.digest.as_ref().filter(|own| *own != other && guess_mutability(running.tag_or_latest()).floats())?;
    let recorded = |digest: &Digest| {
        world.history(&GroupKey::of(service)).updates_of(&service.id).find_map(|change| {
            let versions = change.image.versions.as_ref()?;
            let ends = [(&change.image.from, &versions.from), (&change.image.to, &versions.to)];
            ends.into_iter().find(|(image, _)| image.digest.as_ref() == Some(digest))?.1.clone()
        })
    };
    let mut builds = [own, other].map(|digest| VersionClues::of(running, digest, facts));
    let found = VersionClues::compare(&builds);
    if found.versions.iter().all(Option::is_some) {
        return Some(found);
    }
    for (build, digest) in builds.iter_mut().zip([own, other]) {
        build.certain = build.certain.take().or_else(|| recorded(digest));
    }
    Some(VersionClues::compare(&builds))
}
