//! Decides whether the image in a stack file is newer than a pin, so that deploying the file does not undo the pin.

use crate::image::registry::{Facts, built};
use crate::reference::ImageRef;
use crate::reference::release::{ReleaseTag, is_older};
use crate::swarm::{STACK_IMAGE, Service};

/// True if `image` is a newer release than the pinned image that the service runs.
pub(super) fn supersedes(image: &ImageRef, service: &Service, facts: &Facts) -> bool {
    let Ok(pin) = ImageRef::parse(service.image()) else { return false };
    if pin.canonical_repository() != image.canonical_repository() {
        return false;
    }
    let (tag, pinned) = (image.tag_or_latest(), pin.tag_or_latest());
    // The pin may be a deliberate downgrade. The stack's previous image is then newer than the pin, but is exactly what
    // the pin excludes.
    let deployed = service.label(STACK_IMAGE).and_then(|text| ImageRef::parse(text).ok());
    if let Some(deployed) = &deployed
        && (deployed.tag_or_latest() == tag || is_older(tag, deployed.tag_or_latest()))
    {
        return false;
    }
    if ReleaseTag::parse(tag).is_some() && ReleaseTag::parse(pinned).is_some() {
        return is_older(pinned, tag);
    }
    // A pin that only chose a build of the file's earlier tag says nothing against another tag.
    let is_of_file = deployed.is_some_and(|deployed| deployed.tag_or_latest() == pinned);
    built(&pin.text, facts).zip(built(&image.text, facts)).map_or(is_of_file, |(pin, image)| pin < image)
}
