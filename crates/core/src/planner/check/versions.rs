//! Compares an image's version with the versions in the pin document, in pgEdge's version manifest, and in the
//! service's history.

use std::collections::BTreeSet;

use crate::finding::{Code, Finding, FindingWithoutSubject, Severity};
use crate::history::evidence;
use crate::history::images_had;
use crate::image::registry::{FactQuery, ImageInfo, Stability, VersionEntry, VersionManifest, named_base};
use crate::pinning::{image_of_manifest, requested_versions};
use crate::pins::PinDoc;
use crate::planner::check::data_step::{self, ImageComparison};
use crate::planner::check::image_check_input::{ImageCheckInput, ImageCheckReason};
use crate::reference::base_system::BaseSystem;
use crate::reference::release::{ReleaseTag, is_older};
use crate::reference::tag::{PgEdgeTag, TagScheme, Version};
use crate::reference::{ImageRef, apart, same, short};
use crate::swarm::{Service, is_postgres};
use crate::timeline::Workload;

/// Checks an image's version, for example for a downgrade or a mismatch with the pins. A rollback is only checked for a
/// downgrade. Whether a database can read its existing data is checked separately, by [`data_step`].
pub fn check(case: &ImageCheckInput<'_>) -> Vec<Finding> {
    let Some(doc) = case.pins() else { return case.each(|service| older(case, service)) };
    let mut found = case.each(|service| mismatch(case, doc, service));
    found.extend(case.each(|service| older(case, service)));
    found.extend(case.each(|service| family(case, service)));
    let Some(manifest) = case.facts.versions().known() else { return found };
    found.extend(unstable(case, manifest));
    if let ImageCheckReason::Pin(_) = case.by {
        found.extend(case.each(|service| compare_with_manifest(case, doc, service)));
        found.extend(case.each(|service| newer_version(case, service)));
    }
    found
}

/// Returns the queries for comparing a new image with the last image that ran healthy.
pub(crate) fn queries(case: &ImageCheckInput<'_>, service: &Service) -> BTreeSet<FactQuery> {
    let is_needed = |comparison: &ImageComparison<'_>| {
        comparison.may_hold_data() || releases_of_two_schemes(&comparison.before, case.image).is_some()
    };
    ImageComparison::with_last_healthy(case, service)
        .filter(is_needed)
        .iter()
        .flat_map(ImageComparison::descriptions)
        .collect()
}

fn pg_tag(image: &ImageRef) -> Option<PgEdgeTag> {
    PgEdgeTag::parse(image.tag.as_deref()?)
}

/// Reports a tag whose PostgreSQL or Spock version differs from the version in the pin document. As in pgEdge's control
/// plane, versions are compared by prefix, so `17` matches `17.9`.
fn mismatch(case: &ImageCheckInput<'_>, doc: &PinDoc, service: &Service) -> Option<FindingWithoutSubject> {
    if !is_postgres(service) || (doc.postgres_version.is_none() && doc.spock_version.is_none()) {
        return None;
    }
    let Some(tag) = pg_tag(case.image) else {
        let tag = case.image.tag.as_deref().unwrap_or("the digest");
        let message = format!("`{tag}` does not show its versions, so they cannot be compared with the requested ones");
        let hint = "use a tag like 17.9-spock5.0.6-standard-2";
        return Some(FindingWithoutSubject::new(Severity::Info, Code::VersionUnknown, message, hint));
    };
    let differs = |has: &Version, wanted: &Option<String>| {
        let wanted = wanted.as_deref()?;
        let fits = Version::parse(wanted).is_some_and(|wanted| has.has_prefix(&wanted));
        (!fits).then(|| wanted.to_owned())
    };
    let (what, has, wanted) = if let Some(wanted) = differs(&tag.postgres, &doc.postgres_version) {
        ("postgres", &tag.postgres, wanted)
    } else {
        let wanted = differs(&tag.spock, &doc.spock_version)?;
        ("spock", &tag.spock, wanted)
    };
    let message = format!("image tag {what} version {has} does not match spec version {wanted}");
    let manifest = case.facts.versions().known();
    let of_asked = manifest.zip(requested_versions(doc, service, case.world));
    let of_asked = of_asked.and_then(|(manifest, asked)| manifest.postgres(&asked.postgres, &asked.spock).ok());
    let hint = match of_asked {
        Some(entry) => format!("pin {}, the manifest image", short(&entry.image)),
        None => format!("change `{what}_version`, or pin an image of {wanted}"),
    };
    Some(FindingWithoutSubject::new(Severity::Error, Code::VersionMismatch, message, hint))
}

/// Returns both parsed tags if a repository has switched between version numbers and dates, so that the tags cannot be
/// compared directly.
fn releases_of_two_schemes(old: &ImageRef, new: &ImageRef) -> Option<(ReleaseTag, ReleaseTag)> {
    let releases = ReleaseTag::parse(old.tag.as_deref()?).zip(ReleaseTag::parse(new.tag.as_deref()?));
    releases.filter(|(of_old, of_new)| old.same_repository(new) && !of_old.scheme.is_comparable(of_new.scheme))
}

/// True if the image being checked dates from an earlier year than the service's earlier image. Applies only if one tag
/// is a date and the other is a version number.
fn is_of_earlier_year(case: &ImageCheckInput<'_>, comparison: &ImageComparison<'_>) -> bool {
    let year = |release: &ReleaseTag, about: Option<&ImageInfo>| {
        // A reproducible build has a fake timestamp, such as 1970, which `TagScheme::year` rejects.
        let built = || TagScheme::year(about?.created()?.date(0).get(..4)?);
        TagScheme::year(&release.version.major().to_string()).or_else(built)
    };
    let Some((old, new)) = releases_of_two_schemes(&comparison.before, case.image) else { return false };
    year(&old, comparison.about_before()).zip(year(&new, case.image_info())).is_some_and(|(old, new)| new < old)
}

/// Reports a downgrade from the last image that ran healthy. The finding is informational if the older image has run in
/// the service before, and a warning otherwise.
fn older(case: &ImageCheckInput<'_>, service: &Service) -> Option<FindingWithoutSubject> {
    let comparison = ImageComparison::with_last_healthy(case, service)?;
    let before = &comparison.before;
    let by_tags = is_older(case.image.tag_or_latest(), before.tag_or_latest());
    let versions = comparison.product().map(|product| comparison.versions(product));
    let by_product = matches!(versions, Some((Some(old), Some(new))) if new.compare(&old).is_lt());
    if !before.same_repository(case.image) || !(by_tags || by_product || is_of_earlier_year(case, &comparison)) {
        return None;
    }
    // A downgrade that affects the data gets a more specific finding.
    if by_product && data_step::check(case, service).is_some() {
        return None;
    }
    let ran =
        evidence(case.world, service, &before.text).ran_healthy() && !case.world.logs_errors_since_deploy(&service.id);
    let known = if ran { "which has run here" } else { "which this service had before" };
    let resolved = case.fact().map_or_else(|| case.image.text.clone(), |fact| case.image.pinned(&fact.digest));
    let (new, old) = apart(&resolved, &before.text);
    let message = format!("{new} is older than {old}, {known}");
    if case.ran_in(service) || was_scheduled_with(case, service, &resolved) {
        return Some(FindingWithoutSubject::new(Severity::Info, Code::Downgrade, message, ""));
    }
    let hint = "the older version may not read data that the newer one wrote; keep the newer one, or acknowledge";
    Some(FindingWithoutSubject::new(Severity::Warning, Code::Downgrade, message, hint))
}

/// True if a periodic service had `image` in an earlier spec. The image may have been set only between two runs, in
/// which case no task shows it.
fn was_scheduled_with(case: &ImageCheckInput<'_>, service: &Service, image: &str) -> bool {
    case.world.timeline(service).workload == Workload::Periodic
        && images_had(case.world, service)[1..].iter().any(|earlier| same(earlier, image))
}

/// Warns if a database's image changes its base system, such as from Alpine to Debian. A different C library sorts text
/// differently, which can corrupt indexes.
fn family(case: &ImageCheckInput<'_>, service: &Service) -> Option<FindingWithoutSubject> {
    let comparison = ImageComparison::with_last_healthy(case, service)?;
    if !comparison.product()?.sorts_by_c_library || case.ran_in(service) {
        return None;
    }
    let by_tag = |image: &ImageRef| BaseSystem::named_in(image.tag.as_deref()?);
    let by_note = |about: Option<&ImageInfo>| BaseSystem::named_in(named_base(about?)?.rsplit('/').next()?);
    let (old_tag, new_tag) = (by_tag(&comparison.before), by_tag(case.image));
    let is_in_a_tag = old_tag.is_some() || new_tag.is_some();
    let (old, new) =
        (old_tag.or_else(|| by_note(comparison.about_before())), new_tag.or_else(|| by_note(case.image_info())));
    let differ = match (&old, &new) {
        (Some(old), Some(new)) => old.differs_from(new),
        // A tag that names no base follows the newest base. An annotation on only one image is not enough evidence,
        // because few images have one.
        _ => is_in_a_tag,
    };
    if !differ {
        return None;
    }
    // Alpine-based images say so in their tag.
    let is_alpine = [&old, &new].into_iter().flatten().any(|base| base.to_string() == "alpine");
    let unnamed = if is_alpine { "another base" } else { "an unknown base" };
    let [old, new] = [old, new].map(|base| base.map_or_else(|| unnamed.to_owned(), |base| base.to_string()));
    let message =
        format!("the image changes from {old} to {new}: text may sort differently, which can corrupt indexes");
    let hint = "choose a tag on the same base, or plan to reindex";
    Some(FindingWithoutSubject::new(Severity::Warning, Code::FamilyChange, message, hint))
}

fn unstable(case: &ImageCheckInput<'_>, manifest: &VersionManifest) -> Option<Finding> {
    let (_, entry) = manifest.of_image(case.image).filter(|(_, entry)| entry.stability == Stability::Dev)?;
    let message = format!("the version manifest marks {} as under development", short(&entry.image));
    Some(case.all(Severity::Warning, Code::VersionUnstable, message).hint("pin a stable image of the same version"))
}

/// Returns the PostgreSQL and Spock versions under which to look up a pin in the version manifest. The versions come
/// from the pin document, or else from the pin's tag, or else from the running service.
fn compared(case: &ImageCheckInput<'_>, doc: &PinDoc, service: &Service) -> Option<(String, String)> {
    let tag = pg_tag(case.image);
    let running = requested_versions(doc, service, case.world);
    let postgres = doc.postgres_version.clone().or_else(|| tag.as_ref().map(|tag| tag.postgres.to_string()));
    let spock = doc.spock_version.clone().or_else(|| tag.as_ref().map(|tag| tag.spock.major().to_string()));
    Some((
        postgres.or(running.as_ref().map(|asked| asked.postgres.clone()))?,
        spock.or(running.map(|asked| asked.spock))?,
    ))
}

/// Reports whether a pinned image matches the image that the version manifest lists for the same version.
fn compare_with_manifest(case: &ImageCheckInput<'_>, doc: &PinDoc, service: &Service) -> Option<FindingWithoutSubject> {
    let manifest = case.facts.versions().known()?;
    if !is_postgres(service) {
        let (_, entry) = manifest.of_image(case.image)?;
        return Some(equals(entry, case, doc, service));
    }
    let (postgres, spock) = compared(case, doc, service)?;
    let entry = match manifest.postgres(&postgres, &spock) {
        Ok(entry) => entry,
        Err(why) if doc.postgres_version.is_some() => {
            let hint = manifest.hint_of_age(&postgres);
            let hint = hint.unwrap_or_else(|| "the version manifest has no image to compare this pin with".to_owned());
            return Some(FindingWithoutSubject::new(Severity::Info, Code::VersionUnknown, why, hint));
        }
        Err(_) => return None,
    };
    let of_entry = ImageRef::parse(&entry.image).ok()?;
    if of_entry.same_repository(case.image) && of_entry.tag == case.image.tag {
        return Some(equals(entry, case, doc, service));
    }
    if is_mirrored(&of_entry, case) {
        let message = format!("this is the manifest image for {}, served by {}", entry.label(), case.image.host);
        let hint = format!("nothing to do; `image = \"manifest\"` would pull it from {}", of_entry.host);
        return Some(FindingWithoutSubject::new(Severity::Info, Code::EqualsManifest, message, hint));
    }
    if let Some(finding) = newer_build(entry, case.image) {
        return Some(finding);
    }
    let theirs = if of_entry.same_repository(case.image) { of_entry.tag_or_latest() } else { &entry.image };
    let message = format!("the version manifest lists another image for {}: {theirs}", entry.label());
    let hint = "nothing to do if this is intended";
    Some(FindingWithoutSubject::new(Severity::Info, Code::DiffersFromManifest, message, hint))
}

/// True if the image being checked is a copy of the version manifest's image in another registry.
///
/// A mirror keeps the path and tag, possibly under a prefix. A copy under any other name keeps the digest.
fn is_mirrored(of_entry: &ImageRef, case: &ImageCheckInput<'_>) -> bool {
    let image = case.image;
    let has_name = image.path == of_entry.path || image.path.ends_with(&format!("/{}", of_entry.path));
    if has_name && image.tag.is_some() && image.tag == of_entry.tag {
        return true;
    }
    let published = of_entry.digest.as_ref().or_else(|| Some(&case.facts.image(&of_entry.text).known()?.digest));
    image.digest.is_some() && image.digest.as_ref() == published
}

fn equals(entry: &VersionEntry, case: &ImageCheckInput<'_>, doc: &PinDoc, service: &Service) -> FindingWithoutSubject {
    let message =
        format!("this is the manifest image for {}; the pin keeps it even if the manifest changes", entry.label());
    // Without a version in the document, `manifest` resolves to the running version, which would undo a pinned upgrade.
    let followed = image_of_manifest(doc, service, case.world, case.facts);
    let is_same = followed.is_some_and(|image| image == entry.image);
    let hint = if is_same { "set `image = \"manifest\"` to follow the manifest instead" } else { "" };
    FindingWithoutSubject::new(Severity::Info, Code::EqualsManifest, message, hint)
}

/// Reports a newer build of the same PostgreSQL version in the version manifest.
fn newer_build(entry: &VersionEntry, image: &ImageRef) -> Option<FindingWithoutSubject> {
    let of_entry = ImageRef::parse(&entry.image).ok()?;
    let (theirs, ours) = (pg_tag(&of_entry)?, pg_tag(image)?);
    let newer = theirs.postgres == ours.postgres && (&theirs.spock, theirs.build()) > (&ours.spock, ours.build());
    if !newer || !of_entry.same_repository(image) {
        return None;
    }
    let message = format!("the manifest has a newer build for {}: {}", entry.label(), of_entry.short(false));
    let hint = "pin it when convenient";
    Some(FindingWithoutSubject::new(Severity::Info, Code::NewerBuild, message, hint))
}

pub(super) fn newer_version(case: &ImageCheckInput<'_>, service: &Service) -> Option<FindingWithoutSubject> {
    let ImageCheckInput { image, facts, .. } = *case;
    let tag = pg_tag(image).filter(|_| is_postgres(service))?;
    let newer = facts.versions().known()?.newer(&tag.postgres, Some(tag.spock.major()));
    let newest = newer.first()?;
    let message = format!("published upstream: version {} as {}", newest.label(), short(&newest.image));
    let published = ImageRef::parse(&newest.image).ok()?;
    let tags = facts.tags(image.repository()).known();
    let is_listed = tags.map(|tags| tags.names.iter().any(|name| Some(name) == published.tag.as_ref()));
    let hint = match is_listed {
        Some(false) if !tags.is_some_and(|tags| tags.cut) => {
            format!("pin it once the tag is available: {} does not have it yet", image.repository())
        }
        // The version manifest cannot show whether a mirror has the tag.
        None | Some(false) if !published.same_repository(image) => {
            format!("check that {} has the tag, then pin it", image.repository())
        }
        _ => "pin it when convenient".to_owned(),
    };
    Some(FindingWithoutSubject::new(Severity::Info, Code::NewerVersion, message, hint))
}

pub(super) fn newer_build_than_runs(manifest: &VersionManifest, running: &ImageRef) -> Option<FindingWithoutSubject> {
    let tag = pg_tag(running)?;
    newer_build(manifest.postgres(&tag.postgres.to_string(), &tag.spock.major().to_string()).ok()?, running)
}
