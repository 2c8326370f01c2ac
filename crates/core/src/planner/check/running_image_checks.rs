//! Checks the images that services currently run, whether pinned or not. The checks cover images that are missing from
//! the registry, newer builds and versions, and drift from the pins.

use std::collections::BTreeSet;

use super::{data_step, image_content, removed_secrets, tags, versions};
use crate::finding::{Code, Finding, FindingWithoutSubject, Severity};
use crate::history::drift;
use crate::image::registry::{BaseStatus, Fact, FactQuery, FactSource, Facts, ImageInfo, LookupError, base_verdict};
use crate::pins::PinDoc;
use crate::planner::check::image_check_input::{ImageCheckInput, ImageCheckReason};
use crate::reference::{ImageRef, apart};
use crate::swarm::{GroupKey, GroupKind, Service, ServiceMode, is_postgres};
use crate::text::command::Command;
use crate::text::command::Flag;
use crate::text::grouped;
use crate::world::World;

/// True if the service's image should be checked. Jobs and services that are scaled to 0 are skipped.
fn runs(service: &Service) -> bool {
    !matches!(service.mode, ServiceMode::Replicated(0)) && !service.mode.is_job()
}

/// Returns the findings about the images that a group currently runs. To check a pin document instead, use
/// `check::document`.
pub fn check(group: &GroupKey, in_force: &PinDoc, world: &World, facts: &Facts) -> Vec<Finding> {
    let mut found = Vec::new();
    let images =
        grouped(world.members(group).filter(|service| runs(service)).map(|service| (service.image(), service)));
    for (text, services) in images {
        let Ok(image) = ImageRef::parse(text) else { continue };
        let case = ImageCheckInput { group, services, world, facts, image: &image, by: ImageCheckReason::Back };
        if let Some(tag) = moved_tag(&image, facts) {
            let mut case = ImageCheckInput { services: case.services.clone(), image: &tag, ..case };
            found.extend(case.each(|service| tags::tag_moved(&case, service)));
            // If the service is pinned to this tag, the pin's check already reports the finding.
            case.services.retain(|service| in_force.effective(group, service).is_none_or(|(_, pin)| pin != tag.text));
            found.extend(case.each(|service| data_step::behind_moved_tag(&case, service)));
        }
        found.extend(case.each(|service| tags::gone(&case, service)));
        // If the registry does not have the image, there is no digest to pin and no other build to pull.
        if !facts.is_gone(&image.text) {
            // pgEdge's control plane deploys images without digests, and would remove a pinned digest.
            found.extend(
                case.each(|service| by_tag(&image).filter(|_| GroupKey::of(service).kind != GroupKind::Database)),
            );
        }
        let mut unpinned = ImageCheckInput { services: case.services.clone(), ..case };
        unpinned.services.retain(|service| in_force.effective(group, service).is_none());
        if let Some(about) = running_image_info(&image, facts) {
            found.extend(unpinned.each(|service| {
                image_content::outdated(&image, about, in_force.rules_for(group, service).base.as_deref(), facts)
            }));
        }
        found.extend(case.each(|service| drifted(group, in_force, service, world)));
        if let Some(manifest) = facts.versions().known() {
            unpinned.services.retain(|service| is_postgres(service));
            found.extend(unpinned.each(|_| versions::newer_build_than_runs(manifest, &image)));
            found.extend(unpinned.each(|service| versions::newer_version(&unpinned, service)));
        }
    }
    found.extend(world.members(group).filter_map(|service| removed_secrets::check(service, world, facts)));
    found.extend(manifest_old(facts));
    found
}

/// Returns a warning for each image that a group runs and that could not be looked up.
pub fn unchecked(group: &GroupKey, world: &World, facts: &Facts) -> Vec<Finding> {
    let mut found = Vec::new();
    for service in world.members(group).filter(|service| runs(service)) {
        if let Ok(image) = ImageRef::parse(service.image())
            && let Some(why) = facts.image(image.without_digest()).failed()
            && !(why.prevents_pull() || *why == LookupError::ImageId)
        {
            let message =
                format!("{} was not checked: {}", image.without_digest(), why.sentence(&image.host, "such image"));
            let finding = Finding::new(Severity::Warning, Code::NotChecked, crate::swarm::member_of(service), message);
            found.push(finding.hint(why.hint(&image.host)).on([service.name.clone()]));
        }
    }
    found
}

/// Returns the running image without its digest, if the registry has a new digest for the same tag.
fn moved_tag(running: &ImageRef, facts: &Facts) -> Option<ImageRef> {
    tags::moved_to(running, facts).and_then(|_| ImageRef::parse(running.without_digest()).ok())
}

/// Returns the metadata of a running image, if it has been loaded.
fn running_image_info<'a>(image: &ImageRef, facts: &'a Facts) -> Option<&'a ImageInfo> {
    let named = || facts.image(&image.text).known().map(|fact| fact.digest.clone());
    facts.image_info(&image.by_digest(&image.digest.clone().or_else(named)?)).known().map(AsRef::as_ref)
}

/// True if a registry's answer about `answered` can affect the findings about `image`. This is the case if both are in
/// the same repository, or if `answered` could be the base image.
pub fn is_concerned(image: &str, answered: &ImageRef, facts: &Facts) -> bool {
    // A malformed reference is looked up by its raw text, so any answer may apply.
    let Ok(image) = ImageRef::parse(image) else { return true };
    (&image.host, &image.path) == (&answered.host, &answered.path) || running_image_info(&image, facts).is_some()
}

/// True if the metadata of `image`, which names the base image, has been loaded.
pub(crate) fn is_described(image: &str, facts: &Facts) -> bool {
    ImageRef::parse(image).is_ok_and(|image| running_image_info(&image, facts).is_some())
}

/// Returns the name of the base image, if `image` is known to be built on an outdated build of that base.
pub fn old_base(image: &str, facts: &Facts) -> Option<String> {
    let image = ImageRef::parse(image).ok()?;
    let about = running_image_info(&image, facts).filter(|about| !about.is_official(&image))?;
    let (status, _) = base_verdict(about, facts.base_of(&image), facts);
    if let BaseStatus::Outdated { name, .. } = status { Some(name) } else { None }
}

/// Returns the queries that show whether a running image still exists, whether its tag has a new digest, and whether
/// its base image has changed. An answer can lead to more queries.
pub fn wants_of(image: &str, facts: &Facts) -> BTreeSet<FactQuery> {
    let mut wants = BTreeSet::new();
    let Ok(image) = ImageRef::parse(image) else { return wants };
    let Fact::Known { value: named, via, .. } = facts.image(image.without_digest()) else {
        wants.insert(FactQuery::Image(image.without_digest().to_owned()));
        // A digest can outlive its tag.
        if image.digest.is_some()
            && facts.image(image.without_digest()).failed().is_some_and(LookupError::prevents_pull)
        {
            wants.insert(FactQuery::Image(image.text.clone()));
        }
        return wants;
    };
    let digest = image.digest.as_ref().unwrap_or(&named.digest);
    let there = *digest == named.digest || named.children.contains(digest) || {
        wants.insert(FactQuery::Image(image.text.clone()));
        facts.image(&image.text).known().is_some()
    };
    if there && *via == FactSource::Registry {
        wants.insert(FactQuery::ImageInfo(image.by_digest(digest)));
        if let Some(about) = running_image_info(&image, facts) {
            wants.extend(base_verdict(about, facts.base_of(&image), facts).1);
        }
    }
    wants
}

/// Returns the unanswered queries that are needed to check a group's running images. An answer can lead to more
/// queries.
pub fn queries(group: &GroupKey, world: &World, facts: &Facts) -> BTreeSet<FactQuery> {
    let mut wants = BTreeSet::new();
    for service in world.members(group).filter(|service| runs(service)) {
        wants.extend(wants_of(service.image(), facts));
        if is_postgres(service) {
            wants.insert(FactQuery::Versions);
        }
        if let Some(tag) = ImageRef::parse(service.image()).ok().and_then(|image| moved_tag(&image, facts)) {
            let by = ImageCheckReason::Back;
            let case = ImageCheckInput { group, services: vec![service], world, facts, image: &tag, by };
            wants.extend(data_step::queries_beyond_tags(&case, service));
        }
    }
    wants.extend(world.members(group).flat_map(removed_secrets::queries));
    wants.retain(|want| !crate::image::registry::is_answered(want, facts));
    wants
}

/// Reports a running image that has no digest, because a restart could pull a different build.
pub(crate) fn by_tag(image: &ImageRef) -> Option<FindingWithoutSubject> {
    if image.digest.is_some() || image.is_id() {
        return None;
    }
    let message = format!("{} has no digest; the next restart may pull another image", image.text);
    let hint = "pin the image by digest, so that restarts use the same image";
    Some(FindingWithoutSubject::new(Severity::Info, Code::RunsByTag, message, hint))
}

/// Reports drift, which means that the service does not run its pinned image.
fn drifted(group: &GroupKey, in_force: &PinDoc, service: &Service, world: &World) -> Option<FindingWithoutSubject> {
    let drift = drift::of(world, group, in_force, service)?;
    let (due, has) = apart(&drift.due, &drift.has);
    let message = format!("pinned to {due}, but runs {has}: {}", drift.describe());
    let hint = "restore the pinned image with "
        + Command::Apply(GroupKey::of(service).to_string(), vec![Flag::Drift])
        + ", or pin the running image with "
        + Flag::AcceptDrift;
    Some(FindingWithoutSubject::new(Severity::Info, Code::Drifted, message, hint))
}

/// Reports that the version manifest could not be reloaded, so that an older copy is in use.
fn manifest_old(facts: &Facts) -> Option<Finding> {
    let Fact::Known { value: manifest, .. } = facts.versions() else { return None };
    let problem = manifest.problem.as_ref()?;
    let of = manifest.at.map_or_default(|at| format!(" ({at})"));
    let message = format!("{problem}; using an older copy{of}");
    let hint = "check the address under [manifest] in the configuration";
    Some(Finding::new(Severity::Info, Code::ManifestOld, "the version manifest", message).hint(hint))
}
