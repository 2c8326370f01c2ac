//! Images as verbs print them: `app:1.0`, `1360f43` for a commit, `1.0@46796f24`.

use std::collections::BTreeSet;

use pinnace_core::history::{earlier, queries};
use pinnace_core::image::registry::{FactQuery, Facts};
use pinnace_core::image::typed_tag::TypedTag;
use pinnace_core::pins::{PinScope, covers};
use pinnace_core::reference::commit::{is_short_form, may_be_shortened};
use pinnace_core::reference::{Digest, ImageRef, digest_of, is_shown_as, with_short_digest};
use pinnace_core::swarm::{GroupKey, Service};
use pinnace_core::text::name_list::first_names;
use pinnace_core::world::World;

use crate::cli::connect::session::Session;
use crate::cli::{Failure, usage};

/// Completes the short form of a pin from what its services had; any other text stays as it is.
///
/// # Errors
/// If no image or several fit.
pub async fn whole_reference(
    session: &Session,
    world: &mut World,
    (group, key): (&GroupKey, &PinScope),
    text: &str,
) -> Result<String, Failure> {
    if !may_be_short(text) {
        return Ok(text.to_owned());
    }
    let (mut facts, now) = (Facts::default(), session.cluster.docker.clock().now());
    let services: Vec<Service> = world.members(group).filter(|service| covers(key, group, service)).cloned().collect();
    let unread = services.iter().flat_map(|service| queries(world, group, service, &facts));
    session.cluster.learn(&unread.filter(FactQuery::is_for_cluster).collect(), world, &mut facts).await?;
    let had = services.iter().flat_map(|service| earlier(world, group, service, &facts, now));
    let own =
        services.iter().map(|service| service.image().to_owned()).chain(had.map(|one| one.places.image)).collect();
    complete(session, Some(world), own, text).await
}

/// Returns whether a text may lack the repository of its image, or digits of its commit or its digest.
pub fn may_be_short(text: &str) -> bool {
    let tag = text.rsplit_once(':').map_or(text, |(_, tag)| tag);
    with_short_digest(text).is_some() || (!text.contains('@') && (!text.contains('/') || may_be_shortened(tag)))
}

/// Completes a tag in the repositories of these images. A text that is a reference of its own keeps that meaning if there is
/// such an image: `redis:7` is Docker Hub's, also for a service that runs from a mirror.
async fn complete_tag(session: &Session, known: &[String], text: &str) -> Result<String, Failure> {
    let (name, typed) = text.rsplit_once(':').map_or((None, text), |(name, tag)| (Some(name), tag));
    let mut images: Vec<ImageRef> = known.iter().filter_map(|image| ImageRef::parse(image).ok()).collect();
    images.retain(|image| !image.is_id() && name.is_none_or(|name| [image.name(), image.repository()].contains(&name)));
    let repositories: BTreeSet<&str> = images.iter().map(ImageRef::repository).collect();

    let mut found = Vec::new();
    for repository in &repositories {
        let had =
            images.iter().filter(|image| image.repository() == *repository).filter_map(|image| image.tag.as_deref());
        let listed = session.cluster.tags(repository).await;
        let tags = match TypedTag::read(typed, had, listed.known().map(AsRef::as_ref)) {
            TypedTag::Is(tag) => vec![tag],
            TypedTag::Ambiguous(tags) => tags,
            // The plan says why it is no image, unless the registry has exactly this tag.
            _ if repositories.len() == 1 && may_be_shortened(typed) => vec![typed.to_owned()],
            TypedTag::Unsure(_) | TypedTag::Unknown => Vec::new(),
        };
        found.extend(tags.iter().map(|tag| format!("{repository}:{tag}")));
    }
    // Several repositories have builds of one commit; that is meant whose tag is shown as it was typed.
    let is_shown_so = |image: &String| image.rsplit(':').next().is_some_and(|tag| is_short_form(typed, tag));
    if repositories.len() > 1 && found.iter().any(is_shown_so) {
        found.retain(is_shown_so);
    }
    let may_be_own = name.is_some() && found.iter().all(|image| image != text && image.ends_with(&format!(":{typed}")));
    match &found[..] {
        [] => Ok(text.to_owned()),
        _ if may_be_own && session.cluster.image(text).await.known().is_some() => Ok(text.to_owned()),
        [image] => Ok(image.clone()),
        several => {
            Err(usage(format!("several images fit `{text}`"), format!("choose one of: {}", first_names(several))))
        }
    }
}

/// Completes a short form from these images, from those that services have or had last, or from its registry; any other text stays
/// as it is.
///
/// # Errors
/// If no image or several fit.
pub async fn complete(
    session: &Session,
    world: Option<&World>,
    mut known: Vec<String>,
    text: &str,
) -> Result<String, Failure> {
    if !may_be_short(text) {
        return Ok(text.to_owned());
    }
    let digest = with_short_digest(text);
    // Only a digest means the same in every service.
    if digest.is_some() || known.is_empty() {
        let services = world.into_iter().flat_map(|world| world.services.values());
        known.extend(
            services.flat_map(|service| service.previous.iter().chain([&service.places])).map(|it| it.image.clone()),
        );
    }
    let Some((name, start)) = digest else { return complete_tag(session, &known, text).await };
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
