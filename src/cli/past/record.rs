//! `pinnace record`: records what other tools deployed, so that the history is not limited to pinnace's own changes.

use std::time::Duration;

use pinnace_core::history::external_deploy_detection::{fresh, queries, record};
use pinnace_core::image::registry::Facts;
use pinnace_core::journal::ExternalDeploy;
use pinnace_core::plan::Scope;
use pinnace_core::swarm::{GroupKey, Probe};
use pinnace_core::wire::v1::KeptReleaseEntry;
use pinnace_core::wire::v1::{ExternalDeployEntry, ExternalDeployReport};
use pinnace_core::world::{World, selector};
use pinnace_engine::execute::StartRefusal;

use crate::cli::connect::cluster_guard::{admit_journal_write, stores_releases};
use crate::cli::connect::session::{CliContext, Session};
use crate::cli::{Exit, Failure, releases};

/// Runs `pinnace record`, for one group or for all groups. Adds each stable service's image to the history, unless it
/// is already there.
pub async fn run(cli: &CliContext, group: Option<&str>, named: Option<&str>) -> Result<Exit, Failure> {
    let session = Session::open(cli)?;
    session.warn_of_the_journal();
    let mut world = session.world().await?;
    let groups: Vec<(GroupKey, Scope)> = match group {
        Some(name) => vec![selector::target(&world, name)?],
        None => world.groups().map(|(group, _)| (group.clone(), Scope::Group)).collect(),
    };
    releases::report_loss(&session, &world, group.and(groups.first()).map(|(group, _)| group)).await;
    let settled = session.config.settings.settle();

    let mut report = ExternalDeployReport { recorded: Vec::new(), unstable: Vec::new(), releases: None };
    let mut unprobed = Vec::new();
    let stores_releases = stores_releases(&session).await;
    let mut released = Vec::new();
    for (group, scope) in groups {
        if stores_releases
            && let Some(kept) = Box::pin(releases::probe_and_keep(&session, &world, &group)).await
            && kept.is_new
        {
            released.push((group.clone(), kept));
        }
        let (mut found, mut unstable) = unrecorded(&session, &mut world, &group, settled).await?;
        found.retain(|seen| scope.names(&seen.member, &seen.service));
        unstable.retain(|name| world.members(&group).any(|service| service.name == *name && scope.holds(service)));
        report.unstable.extend(unstable);
        if found.is_empty() {
            continue;
        }
        if report.recorded.is_empty() {
            admit_journal_write(&session, named).await?;
        }
        for seen in std::mem::take(&mut found) {
            if let Some(probe) = world.services.get(&seen.service_id).and_then(Probe::of_label)
                && let Some(why) = session
                    .cluster
                    .probe_service(&probe, &seen.service_id, &session.config.settings.probe_image)
                    .await
                    .map_or_else(Some, |wrong| wrong.map(|answer| answer.to_string()))
            {
                session.out.remark(&format!("{} was not recorded: probe {probe}: {why}", seen.service));
                unprobed.push(seen.service);
            } else {
                found.push(seen);
            }
        }
        if found.is_empty() {
            continue;
        }
        write(&session, &world, &group, &found).await?;
        report.recorded.extend(found.iter().map(|sighting| to_wire(&group, sighting)));
    }
    if !report.recorded.is_empty() {
        // The deploys are already recorded, so a failure to prune the journal is not an error.
        let _ = session.cluster.journal.prune().await;
    }
    if session.out.is_json {
        report.unstable.append(&mut unprobed);
        let kept = released.iter().map(|(group, kept)| KeptReleaseEntry::new(group, kept));
        report.releases = stores_releases.then(|| kept.collect());
        session.out.json(&report);
        return Ok(Exit::Done);
    }
    for seen in &report.recorded {
        session.out.success(&format!("recorded {} as working with {}", seen.service, session.out.image(&seen.image)));
    }
    for (group, kept) in &released {
        session.out.success(&format!("{group}: {kept}"));
    }
    if report.recorded.is_empty() && unprobed.is_empty() && released.is_empty() {
        session.out.success("nothing to record: all stable images are already in the history");
    }
    if !report.unstable.is_empty() {
        let names = report.unstable.join(", ");
        session.out.remark(&format!("not recorded (not healthy for long enough): {names}"));
    }
    Ok(Exit::Done)
}

/// Finds the group's deploys that are missing from the history. Returns those that have been stable for `settled`, and
/// the names of the services that are not stable yet.
pub async fn unrecorded(
    session: &Session,
    world: &mut World,
    group: &GroupKey,
    settled: Duration,
) -> Result<(Vec<ExternalDeploy>, Vec<String>), Failure> {
    session.cluster.learn(world, &mut Facts::default(), |world, _| queries(world, group)).await?;
    let docker = &session.cluster.docker;
    Ok(fresh(world, group, docker.clock().now(), settled, &docker.process().operator()))
}

pub async fn write(
    session: &Session,
    world: &World,
    group: &GroupKey,
    found: &[ExternalDeploy],
) -> Result<(), Failure> {
    let record = record(&session.cluster.docker.process().new_change(), group, world, found);
    session.cluster.journal.put_record(&record).await.map_err(StartRefusal::JournalRefused)?;
    Ok(())
}

pub fn to_wire(group: &GroupKey, sighting: &ExternalDeploy) -> ExternalDeployEntry {
    ExternalDeployEntry {
        group: group.to_string(),
        service: sighting.service.clone(),
        member: sighting.member.clone(),
        node: sighting.node.clone(),
        image: sighting.editable_fields.image.clone(),
        digest: sighting.digest.clone(),
        at: sighting.at,
        by: sighting.by.clone(),
    }
}
