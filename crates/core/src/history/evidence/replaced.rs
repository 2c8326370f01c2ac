//! Detects that somebody rejected a build by deploying another image instead of rolling back.

use crate::history::past::Past;
use crate::journal::ServiceChange;
use crate::reference::without_digest;
use crate::swarm::{STACK_IMAGE, Service};
use crate::world::World;

/// True if the service had a build that matches `is_build`, and somebody deliberately replaced it with another image.
///
/// Redeploying an unchanged stack file does not count, because the file never named the build that pinnace had pinned.
pub(crate) fn was_replaced_by_choice(world: &World, service: &Service, is_build: impl Fn(&str) -> bool) -> bool {
    let past = Past::of(world, service);
    // Skip rolled-back steps, because the journal already shows which of them count against their builds.
    let mut pairs = past.deploys.iter().zip(past.deploys.iter().skip(1));
    let Some((next, own)) = pairs.find(|(_, own)| is_build(own.image) && !own.is_of_undone_change()) else {
        return false;
    };

    let is_pin = |change: &ServiceChange<'_>| !change.plan.deploys_file();
    let was_pinned =
        past.deploys.iter().any(|deploy| is_build(deploy.image) && deploy.change.as_ref().is_some_and(is_pin));
    // If the file had the same tag, a stack deploy would have kept the newer build.
    let is_file_image = service
        .label(STACK_IMAGE)
        .map(without_digest)
        .is_some_and(|named| named == without_digest(next.image) && named != without_digest(own.image));
    !(was_pinned && is_file_image && !next.change.as_ref().is_some_and(is_pin))
}
