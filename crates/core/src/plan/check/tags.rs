//! Checks of tags and digests: whether they match, and whether the tag can move.

use crate::image::ImageRef;
use crate::image::registry::Facts;
use crate::image::tag::constancy;
use crate::plan::check::data_step;
use crate::plan::check::image_check_input::{FindingWithoutSubject, ImageCheckInput, ImageCheckReason};
use crate::plan::finding::{Code, Finding, Severity};
use crate::swarm::Service;

/// Reports a reference with neither tag nor digest.
pub(crate) fn no_tag(case: &ImageCheckInput<'_>) -> Option<Finding> {
    let image = case.image;
    if image.tag.is_some() || image.digest.is_some() || image.is_id() {
        return None;
    }
    let message = format!("image \"{}\" names neither a tag nor a digest", image.text);
    let running = case.services.iter().filter_map(|service| ImageRef::parse(service.image()).ok());
    let running = running.filter(|running| running.same_repository(image)).find_map(|running| running.tag);
    let hint = match running {
        Some(tag) => format!("add a tag; `{tag}` runs now. Without one, each node would pull `latest`"),
        None => "add a tag; without one, each node would pull whatever `latest` names then".to_owned(),
    };
    Some(case.all(Severity::Error, Code::NoTag, message).hint(hint))
}

/// Returns the findings about the tag and digest of a pin.
pub fn check(case: &ImageCheckInput<'_>) -> Vec<Finding> {
    let ImageCheckReason::Pin(doc) = case.by else { return Vec::new() };
    let mut found = Vec::new();
    found.extend(disagree(case));
    found.extend(case.each(|service| {
        let tag = case.image.tag.as_deref().filter(|_| case.image.digest.is_none())?;
        let floating = doc.rules_for(case.group, service).floating.unwrap_or(false) && constancy(tag).floats();
        floating.then(|| {
            let message = format!("`{tag}` {}, and the pin keeps it floating", tail(constancy(tag).why()));
            let hint = "remove `floating = true`: the plan then fixes the digest";
            FindingWithoutSubject::new(Severity::Warning, Code::FloatingTag, message, hint)
        })
    }));
    found.extend(case.each(|service| moved(case, service)));
    found
}

/// Strips the leading `it ` of a reason, for use after a tag: `it names no version` becomes `names no version`.
fn tail(why: &str) -> &str {
    why.strip_prefix("it ").unwrap_or(why)
}

fn disagree(case: &ImageCheckInput<'_>) -> Option<Finding> {
    let (tag, digest) = (case.image.tag.as_deref()?, case.image.digest.as_ref()?);
    let named = case.facts.image(case.image.without_digest());
    let now = named.known()?;
    if now.digest == *digest {
        return None;
    }
    let (index, part) = (now.digest.short(), digest.short());
    if now.children.contains(digest) {
        let platform = case.fact().and_then(|fact| fact.platforms.as_ref()?.first().map(ToString::to_string));
        let platform = platform.unwrap_or_else(|| "one platform's".to_owned());
        let message = format!("@{part} is the {platform} part of `{tag}`, not the whole image");
        let hint = format!("pin the index, which has all platforms of the image: {}", case.image.pinned(&now.digest));
        return Some(case.all(Severity::Warning, Code::ChildManifest, message).hint(hint));
    }
    // A floating tag is expected to be ahead of the pinned digest; a fixed tag that disagrees is probably a
    // mistake.
    let severity = if constancy(tag).floats() || case.ran_here() { Severity::Info } else { Severity::Warning };
    let message = format!("`{tag}` names @{index} now; the pinned @{part} will run");
    let hint = format!("the engine ignores the tag; to run what it names now, pin {}", case.image.without_digest());
    Some(case.all(severity, Code::TagDigest, message).hint(hint))
}

/// Reports that the tag of the running image names another image now, if the pin `image` is that tag
/// without a digest.
fn moved(case: &ImageCheckInput<'_>, service: &Service) -> Option<FindingWithoutSubject> {
    let running = ImageRef::parse(service.image()).ok()?;
    let is_pinned = case.image.digest.is_none() && running.without_digest() == case.image.text;
    let said = is_pinned.then(|| tag_moved(&running, case.facts)).flatten()?;
    Some(unless_data_changes(said, case, service))
}

/// Removes the advice to follow a moved tag if the image that it names now changes the data. `case` has the tag without a digest.
pub(super) fn unless_data_changes(
    moved: FindingWithoutSubject,
    case: &ImageCheckInput<'_>,
    service: &Service,
) -> FindingWithoutSubject {
    let changes_data = data_step::behind_moved_tag(case, service).is_some();
    if changes_data { FindingWithoutSubject { hint: String::new(), ..moved } } else { moved }
}

/// Reports that the tag of a running image names another digest now.
pub(crate) fn tag_moved(running: &ImageRef, facts: &Facts) -> Option<FindingWithoutSubject> {
    let (tag, digest) = (running.tag.as_deref()?, running.digest.as_ref()?);
    let now = facts.image(running.without_digest()).known()?;
    if now.digest == *digest || now.children.contains(digest) {
        return None;
    }
    let message = format!("`{tag}` names @{} now; @{} runs", now.digest.short(), digest.short());
    let hint = "pin the tag to run what it names now; nothing changes automatically";
    Some(FindingWithoutSubject::new(Severity::Info, Code::TagMoved, message, hint))
}

/// Reports that a service's image is no longer in its registry. `up`: tasks of the service run.
pub fn gone(running: &ImageRef, facts: &Facts, up: bool) -> Option<FindingWithoutSubject> {
    if !facts.is_gone(&running.text) {
        return None;
    }
    let what = running.digest.as_ref().map_or_else(|| running.short(true), |digest| format!("@{}", digest.short()));
    // An image without a digest may never have been pushed.
    let has = if up && running.digest.is_some() { "no longer has it" } else { "does not have it" };
    let verb = if up { "runs" } else { "should run" };
    let message = format!("{what} {verb}, but {} {has}", running.host);
    let hint = "it restarts only on nodes that have it cached: push it again, or change to an image that exists";
    Some(FindingWithoutSubject::new(Severity::Warning, Code::DigestGone, message, hint))
}
