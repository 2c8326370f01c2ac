//! Checks an image's tag and digest: whether they match, and whether the tag may point to a different build later.

use crate::finding::{Code, Finding, FindingWithoutSubject, Severity};
use crate::image::registry::{Facts, LookupError};
use crate::planner::check::data_step;
use crate::planner::check::image_check_input::{ImageCheckInput, ImageCheckReason};
use crate::reference::commit::DIGITS;
use crate::reference::tag::{TagMutability, guess_mutability};
use crate::reference::{Digest, ImageRef, is_hex};
use crate::swarm::Service;

/// Reports a reference with neither tag nor digest.
pub(crate) fn no_tag(case: &ImageCheckInput<'_>) -> Option<Finding> {
    let image = case.image;
    if image.tag.is_some() || image.digest.is_some() || image.is_id() {
        return None;
    }
    let message = format!("image \"{}\" has neither a tag nor a digest", image.text);
    let running = case.services.iter().filter_map(|service| ImageRef::parse(service.image()).ok());
    let running = running.filter(|running| running.same_repository(image)).find_map(|running| running.tag);
    let hint = match running {
        _ if is_hex(&image.text) && image.text.len() < DIGITS => format!("write at least {DIGITS} digits of a commit"),
        Some(tag) => format!("add a tag (the service now runs `{tag}`); without one, each node would pull `latest`"),
        None => "add a tag; without one, each node would pull `latest`".to_owned(),
    };
    Some(case.all(Severity::Error, Code::NoTag, message).hint(hint))
}

/// Checks the tag of a pinned image. Reports a tag that disagrees with the pin's digest, a floating tag such as
/// `latest` that is not locked to a digest, and a tag that has a new digest in the registry.
pub fn check(case: &ImageCheckInput<'_>) -> Vec<Finding> {
    let ImageCheckReason::Pin(doc) = case.by else { return Vec::new() };
    let mut found = Vec::from_iter(disagree(case));
    found.extend(case.each(|service| {
        let tag = case.image.tag.as_deref()?;
        let TagMutability::Floating(why) = guess_mutability(tag) else { return None };
        if case.image.digest.is_some() || doc.rules_for(case.group, service).floating != Some(true) {
            return None;
        }
        let message = format!("`{tag}` {why}, and the pin does not lock it to a digest");
        let hint = "remove `floating = true` to pin the digest";
        Some(FindingWithoutSubject::new(Severity::Warning, Code::FloatingTag, message, hint))
    }));
    found.extend(case.each(|service| tag_moved(case, service)));
    found
}

pub(super) fn disagree(case: &ImageCheckInput<'_>) -> Option<Finding> {
    let (tag, digest) = (case.image.tag.as_deref()?, case.image.digest.as_ref()?);
    let named = case.facts.image(case.image.without_digest());
    let now = named.known()?;
    if now.digest == *digest {
        return None;
    }
    let (index, part) = (now.digest.short(), digest.short());
    if now.children.contains(digest) {
        let platform = case.fact().and_then(|fact| fact.platforms.as_ref()?.first().map(ToString::to_string));
        let platform = platform.unwrap_or_else(|| "single-platform".to_owned());
        let message = format!("@{part} is only the {platform} image of `{tag}`, not the multi-platform index");
        let hint = format!("pin the index, which has all platforms of the image: {}", case.image.pinned(&now.digest));
        return Some(case.all(Severity::Warning, Code::ChildManifest, message).hint(hint));
    }
    // A floating tag is expected to get ahead of the pinned digest. A fixed tag that disagrees is probably a mistake.
    let is_expected = guess_mutability(tag).floats() || (case.ran_here() && !changes_only_tag(case));
    let severity = if is_expected { Severity::Info } else { Severity::Warning };
    let message = format!("`{tag}` now points to @{index}, but the pinned digest @{part} will run");
    let hint = format!(
        "Docker ignores the tag; to run the tag's current build, write {} without a digest",
        case.image.without_digest()
    );
    Some(case.all(severity, Code::TagDigest, message).hint(hint))
}

/// True if the new image has the digest that a service already runs, but a different tag. This happens when someone
/// edits the version in `app:1.0@sha256:…` and forgets the digest.
pub(super) fn changes_only_tag(case: &ImageCheckInput<'_>) -> bool {
    let services = case.services.iter().filter_map(|service| case.world.services.get(&service.id));
    let mut images = services.filter_map(|service| ImageRef::parse(service.image()).ok());
    images.any(|running| running.digest == case.image.digest && running.tag != case.image.tag)
}

/// Returns the new digest of a running image's tag, or `None` if the tag is not known to point to a different image.
pub(super) fn moved_to<'a>(running: &ImageRef, facts: &'a Facts) -> Option<&'a Digest> {
    let (_, digest) = running.tag.as_ref().zip(running.digest.as_ref())?;
    let now = facts.image(running.without_digest()).known()?;
    (now.digest != *digest && !now.children.contains(digest)).then_some(&now.digest)
}

/// Reports that the tag that the service runs has a new digest in the registry. Returns `None` unless the checked image
/// is that same tag, written without a digest.
pub(super) fn tag_moved(case: &ImageCheckInput<'_>, service: &Service) -> Option<FindingWithoutSubject> {
    let running =
        ImageRef::parse(service.image()).ok().filter(|running| running.without_digest() == case.image.text)?;
    let now = moved_to(&running, case.facts)?.short();
    let message = format!(
        "`{}` now points to @{now}; the service runs @{}",
        running.tag.as_ref()?,
        running.digest.as_ref()?.short()
    );
    let changes_data = data_step::behind_moved_tag(case, service).is_some();
    let hint = if changes_data { "" } else { "pin the tag to run the new build; nothing changes automatically" };
    Some(FindingWithoutSubject::new(Severity::Info, Code::TagMoved, message, hint))
}

/// Reports a service whose current image can no longer be pulled.
pub fn gone(case: &ImageCheckInput<'_>, service: &Service) -> Option<FindingWithoutSubject> {
    let (running, nodes) = (case.image, case.world.candidates(service));
    // While the tag points to the running digest, only the tag is looked up.
    let is_named = running.digest == case.facts.digest(running.without_digest());
    let why = case.facts.why_unpullable(if is_named { running.without_digest() } else { &running.text }, nodes)?;
    let up = case.world.health(&service.id).is_some_and(|health| health.running > 0);
    let what = running.digest.as_ref().map_or_else(|| running.short(true), |digest| format!("@{}", digest.short()));
    let lack = match why {
        // An image without a digest may never have been pushed.
        LookupError::NotFound if up && running.digest.is_some() => format!("{} no longer has it", running.host),
        LookupError::NotFound => format!("{} does not have it", running.host),
        _ => format!("it cannot be pulled: {}", why.sentence(&running.host, "such image")),
    };
    let message = format!("the service {} {what}, but {lack}", if up { "runs" } else { "should run" });
    let hint = "only nodes with a cached copy can start tasks: push the image again, or use another one";
    Some(FindingWithoutSubject::new(Severity::Warning, Code::DigestGone, message, hint))
}
