//! Finds the version numbers behind the builds of a moving tag such as `latest`, from the registry or else from the
//! journal.

use crate::image::registry::Facts;
use crate::image::version_tags::version_of;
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
    let own =
        running.digest.as_ref().filter(|own| *own != other && guess_mutability(running.tag_or_latest()).floats())?;
    let recorded = |digest: &Digest| {
        world.history(&GroupKey::of(service)).updates_of(&service.id).find_map(|change| {
            let versions = change.image.versions.as_ref()?;
            let ends = [(&change.image.from, &versions.from), (&change.image.to, &versions.to)];
            ends.into_iter().find(|(image, _)| image.digest.as_ref() == Some(digest))?.1.clone()
        })
    };
    let [from, to] = [own, other].map(|digest| version_of(running, digest, facts).or_else(|| recorded(digest)));
    (from.is_some() || to.is_some()).then_some(TagVersions { from, to })
}
