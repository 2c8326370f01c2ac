//! `pinnace keep`: lists the images that a clean-up of nodes or of a registry must not delete.

use std::collections::{BTreeMap, BTreeSet};

use pinnace_core::image::registry::{FactQuery, Facts};
use pinnace_core::journal::SpecOutline;
use pinnace_core::plan::Scope;
use pinnace_core::reference::ImageRef;
use pinnace_core::report::needed_images::{NeededImage, needed_image_queries, needed_images};
use pinnace_core::swarm::GroupKey;
use pinnace_core::text::sanitize::clean;
use pinnace_core::wire::v1::{KeepOutput, KeptImage};
use pinnace_core::world::{World, selector};

use super::outdated::services;
use crate::cli::args::SurveyArgs;
use crate::cli::connect::session::{CliContext, Session};
use crate::cli::{Exit, Failure};

/// Prints the images to keep, one per line. Exits with 1 if the list may be incomplete.
pub async fn run(cli: &CliContext, asked: &SurveyArgs) -> Result<Exit, Failure> {
    let session = Session::open(cli)?;
    let mut world = session.world().await?;
    session.need_journal(&mut world).await?;
    let only = asked.group.as_deref().map(|name| selector::target(&world, name)).transpose()?;
    let only = only.as_ref().map(|(group, scope)| (group, scope));
    let KeepList { images: all, gaps } = Box::pin(list(&session, &mut world, only, asked.details)).await?;
    if session.out.is_json {
        let images = all.iter().map(|(image, need)| KeptImage { image, need }).collect();
        session.out.json(&KeepOutput { images, is_complete: gaps.is_empty() });
    } else {
        for image in all.keys() {
            session.out.line(&clean(image));
        }
    }
    for gap in &gaps {
        session.out.warn(&format!("the list may be incomplete: {gap}"), "");
    }
    if !session.config.settings.trust.is_empty() {
        session.out.remark(
            "signatures are not listed: keep the signatures of these images too, or the images will count as unsigned",
        );
    }
    Ok(if gaps.is_empty() { Exit::Done } else { Exit::Trouble })
}

pub(super) struct KeepList {
    pub images: BTreeMap<String, NeededImage>,
    /// The reasons why the list of images may be incomplete.
    pub gaps: Vec<String>,
}

/// Collects the images that a cleanup must keep, for the services in `only` or for the whole swarm. With `at_any_cost`,
/// image indexes are read even if that uses up a registry's limited pulls.
pub(super) async fn list(
    session: &Session,
    world: &mut World,
    only: Option<(&GroupKey, &Scope)>,
    at_any_cost: bool,
) -> Result<KeepList, Failure> {
    session
        .cluster
        .learn(world, &mut Facts::default(), |world, _| needed_image_queries(world, &services(world, only)))
        .await?;
    let mut gaps: Vec<String> = world.unreadable().collect();
    let released = Box::pin(released(session, world, only, &mut gaps)).await?;
    let mut images = needed_images(world, &services(world, only), &released);
    let of_indexes = add_parts(session, &mut images, at_any_cost).await;
    gaps.extend(of_indexes.iter().map(|gap| format!("the per-platform images of an index are unknown: {gap}")));
    // Ignore an error. A proxy that refuses this call also refuses the tags that keep local builds.
    for build in session.cluster.docker.kept_builds().await.unwrap_or_default() {
        if only.is_none() || services(world, only).iter().any(|service| service.name == build.service) {
            let runs = images.get(&build.id).is_some_and(|image| image.runs);
            images.insert(build.tag, NeededImage { runs, services: [build.service].into(), ..NeededImage::default() });
        }
    }
    Ok(KeepList { images, gaps })
}

/// Returns the service specs in the stored releases, including those of removed services. Unreadable releases are
/// reported in `gaps`.
async fn released(
    session: &Session,
    world: &World,
    only: Option<(&GroupKey, &Scope)>,
    gaps: &mut Vec<String>,
) -> Result<Vec<SpecOutline>, Failure> {
    let docker = &session.cluster.docker;
    let groups = match only {
        Some((group, _)) => docker.releases(group).await.map(|releases| [(group.clone(), releases)].into()),
        None => docker.all_releases().await,
    };
    // Releases can remain after their key is gone, so always look for them. Ignore an error if releases are disabled,
    // because such a swarm need not allow the call.
    let groups = if world.keeps_releases() { groups? } else { groups.unwrap_or_default() };
    for (group, releases) in &groups {
        let faults: BTreeSet<String> = releases.skipped.iter().map(|skipped| skipped.fault.to_string()).collect();
        gaps.extend(faults.iter().map(|fault| format!("a release of {group} cannot be read: {fault}")));
    }
    let services = groups.into_values().flat_map(|releases| releases.kept).flat_map(|release| release.services);
    let is_meant = |spec: &SpecOutline| {
        let Some((_, scope)) = only else { return true };
        scope.names(&spec.short_name, &spec.name)
            || world.service_named(&spec.name).is_some_and(|service| scope.holds(service))
    };
    Ok(services.map(|service| service.spec).filter(is_meant).collect())
}

/// Adds the per-platform images of each image index, because an index is useless without them. Returns the reasons why
/// some indexes could not be read.
async fn add_parts(session: &Session, all: &mut BTreeMap<String, NeededImage>, at_any_cost: bool) -> BTreeSet<String> {
    let images: Vec<ImageRef> =
        all.keys().filter_map(|text| ImageRef::parse(text).ok()).filter(|image| !image.is_id()).collect();
    let mut facts = Facts::default();
    // Look up one image per registry first, to learn whether the registry limits pulls.
    let first: BTreeMap<&str, &ImageRef> = images.iter().map(|image| (image.host.as_str(), image)).collect();
    for asked in [first.into_values().collect(), images.iter().collect::<Vec<_>>()] {
        let open = |facts: &Facts| {
            let open = asked.iter().filter(|image| {
                !facts.image(&image.text).answered() && (at_any_cost || !facts.counts_pulls(&image.text))
            });
            open.map(|image| FactQuery::Image(image.text.clone())).collect()
        };
        session.cluster.look_up(&mut facts, open).await;
    }
    let mut gaps = BTreeSet::new();
    for image in &images {
        let (fact, owner) = (facts.image(&image.text), all.get(&image.text).cloned().unwrap_or_default());
        // Add the index's own digest too: a service that specifies only a tag needs whatever the tag points to.
        for part in fact.known().iter().flat_map(|index| index.children.iter().chain([&index.digest])) {
            let needed = all.entry(image.by_digest(part)).or_default();
            needed.runs |= owner.runs;
            needed.services.extend(owner.services.iter().cloned());
        }
        if let Some(why) = fact.failed().filter(|why| !why.is_missing()) {
            gaps.insert(why.sentence(&image.host, "such image"));
        }
        gaps.extend(
            (!fact.answered()).then(|| format!("{} limits pulls; use `--details` to query it anyway", image.host)),
        );
    }
    gaps
}
