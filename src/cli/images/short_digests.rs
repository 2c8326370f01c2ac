//! Images with a short digest, as verbs print them: `app:1.0@46796f24`.

use std::collections::BTreeSet;

use pinnace_core::history::{earlier, queries};
use pinnace_core::image::registry::{FactQuery, Facts};
use pinnace_core::pins::{PinScope, covers};
use pinnace_core::reference::{Digest, ImageRef, digest_of, is_shown_as, with_short_digest};
use pinnace_core::swarm::{GroupKey, Service};
use pinnace_core::world::World;

use crate::cli::connect::session::Session;
use crate::cli::{Failure, usage};

/// Completes the short digest of a pin from what its services had; any other text stays as it is.
///
/// # Errors
/// If no image or several fit.
pub async fn whole_reference(
    session: &Session,
    world: &mut World,
    (group, key): (&GroupKey, &PinScope),
    text: &str,
) -> Result<String, Failure> {
    if with_short_digest(text).is_none() {
        return Ok(text.to_owned());
    }
    let (mut facts, now) = (Facts::default(), session.cluster.docker.clock().now());
    let services: Vec<Service> = world.members(group).filter(|service| covers(key, group, service)).cloned().collect();
    let unread = services.iter().flat_map(|service| queries(world, group, service, &facts));
    session.cluster.learn(&unread.filter(FactQuery::is_for_cluster).collect(), world, &mut facts).await?;
    let had = services.iter().flat_map(|service| earlier(world, group, service, &facts, now));
    complete(session, Some(world), had.map(|one| one.places.image).collect(), text).await
}

/// Completes a short digest from these images, from those that services have or had last, or from what its tag names now; any other
/// text stays as it is.
///
/// # Errors
/// If no image or several fit.
pub async fn complete(
    session: &Session,
    world: Option<&World>,
    mut known: Vec<String>,
    text: &str,
) -> Result<String, Failure> {
    let Some((name, start)) = with_short_digest(text) else { return Ok(text.to_owned()) };
    let services = world.into_iter().flat_map(|world| world.services.values());
    known.extend(
        services.flat_map(|service| service.previous.iter().chain([&service.places])).map(|it| it.image.clone()),
    );
    let fits = |image: &&String| {
        digest_of(image).is_some_and(|digest| digest.begins_with(start))
            && (name.is_empty() || is_shown_as(image, name))
    };
    let found: Vec<&String> = known.iter().filter(fits).collect();
    let digests: BTreeSet<Digest> = found.iter().filter_map(|image| digest_of(image)).collect();
    match (found.first(), digests.len()) {
        (Some(image), 1) => return Ok((*image).clone()),
        (Some(_), _) => return Err(usage(format!("several images fit `{text}`"), "write more of the digest")),
        (None, _) => {}
    }
    let tagged = ImageRef::parse(name).ok().filter(|image| image.tag.is_some());
    if let Some(image) = tagged
        && let Some(now) = session.cluster.image(name).await.known().filter(|now| now.digest.begins_with(start))
    {
        return Ok(image.pinned(&now.digest));
    }
    let message =
        format!("`{text}` has a short digest that no service is known to have had, and that its tag does not name now");
    Err(usage(message, "write the whole digest, `@sha256:` and 64 digits, or leave it out"))
}
