//! Stores a release when a command has seen a group's services work. If a release cannot be stored, the command warns
//! but does not fail.

use std::collections::BTreeSet;

use pinnace_core::history::releases::Capture;
use pinnace_core::journal::KeptRelease;
use pinnace_core::swarm::{GroupKey, HealthState, Probe};
use pinnace_core::world::World;

use crate::cli::connect::session::Session;

/// Stores the group's working specs as a release, and returns that release. `watched` names the services that the
/// command has seen working and passing their probes.
pub async fn keep(
    session: &Session,
    world: &World,
    group: &GroupKey,
    watched: &BTreeSet<String>,
) -> Option<KeptRelease> {
    let docker = &session.cluster.docker;
    let since = world.heard?.before(session.config.settings.settle());
    let mut world = world.clone();
    Box::pin(session.cluster.read_logs_of_deploys(group, &mut world)).await;
    let capture = Capture::of(&world, group, since, watched)?;
    Box::pin(docker.keep_release(&capture)).await.unwrap_or_else(|error| {
        session.out.warn(&format!("{group}: {error}"), "");
        None
    })
}

/// Stores a snapshot of the group's working specs as a release. Before that, runs the probe of each stable service that
/// no release has yet proven to work.
pub async fn probe_and_keep(session: &Session, world: &World, group: &GroupKey) -> Option<KeptRelease> {
    let settings = &session.config.settings;
    let since = world.heard?.before(settings.settle());
    let settled = world
        .members(group)
        .filter(|service| world.state(&service.id) == HealthState::Ok && world.works_since(service, since));
    let mut probes: Vec<_> = settled.filter_map(|service| Some((service, Probe::of_label(service)?))).collect();
    if !probes.is_empty()
        && let Ok(releases) = session.cluster.docker.releases(group).await
    {
        probes.retain(|(service, _)| !releases.proves(&service.name));
    }
    let mut passed = BTreeSet::new();
    for (service, probe) in probes {
        if matches!(session.cluster.probe_service(&probe, &service.id, &settings.probe_image).await, Ok(None)) {
            passed.insert(service.name.clone());
        }
    }
    keep(session, world, group, &passed).await
}

/// Marks the existing releases whose specs are in a crash loop. No new release is stored.
pub async fn mark_crashes(session: &Session, world: &World, group: &GroupKey) {
    if let Some(capture) = Capture::of_crashes(world, group)
        && let Err(error) = Box::pin(session.cluster.docker.keep_release(&capture)).await
    {
        session.out.warn(&format!("{group}: {error}"), "");
    }
}
