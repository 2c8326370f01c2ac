//! Expands abbreviated image references, such as a bare tag or a shortened digest, and queries registries where
//! necessary.

use std::collections::BTreeSet;

use pinnace_core::history::queries;
use pinnace_core::image::registry::{FactQuery, Facts};
use pinnace_core::pinning::short_forms::{self, Completed, UnlistedWord, images_of, may_be_short};
use pinnace_core::pins::{PinScope, covers};
use pinnace_core::swarm::GroupKey;
use pinnace_core::world::World;

use crate::cli::connect::session::Session;
use crate::cli::{Failure, usage};

/// Expands an abbreviated image in a pin, using the images that the pinned services have had. Any other text is
/// returned unchanged.
///
/// # Errors
/// If no image matches, or several do.
pub async fn whole_reference(
    session: &Session,
    world: &mut World,
    (group, key): (&GroupKey, &PinScope),
    text: &str,
) -> Result<String, Failure> {
    if !may_be_short(text) {
        return Ok(text.to_owned());
    }
    let (facts, now) = (Facts::default(), session.cluster.docker.clock().now());
    let services = world.members(group).filter(|service| covers(key, group, service));
    let unread = services.flat_map(|service| queries(world, group, service, &facts));
    let unread: Vec<_> = unread.filter(FactQuery::is_for_cluster).collect();
    session.cluster.read(world, unread).await?;
    complete(session, Some(world), images_of(world, &facts, group, key, now), text).await
}

/// Expands an abbreviated image reference, using the `known` images, the current and previous images of services, or
/// the registry. Any other text is returned unchanged.
///
/// # Errors
/// If no image matches, or several do.
pub async fn complete(
    session: &Session,
    world: Option<&World>,
    known: Vec<String>,
    text: &str,
) -> Result<String, Failure> {
    let word = UnlistedWord::in_pin(text, &known);
    let complete = |facts: &Facts| short_forms::complete(world, facts, known.clone(), text, word);
    let wants = |facts: &Facts| if let Completed::Needs(wants) = complete(facts) { wants } else { BTreeSet::new() };
    let mut facts = Facts::default();
    session.cluster.look_up(&mut facts, wants).await;
    match complete(&facts) {
        Completed::Is(image) => Ok(image),
        Completed::Needs(_) => Ok(text.to_owned()),
        Completed::Refused(problem) => Err(usage(problem.why, problem.hint)),
    }
}
