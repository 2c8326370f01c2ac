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
    if let Some(Ok(deployed)) = service.label(STACK_IMAGE).map(ImageRef::parse)
        && (deployed.tag_or_latest() == tag || is_older(tag, deployed.tag_or_latest()))
    {
        return false;
    }
    if ReleaseTag::parse(tag).is_some() && ReleaseTag::parse(pinned).is_some() {
        return is_older(pinned, tag);
    }
    built(&pin.text, facts).zip(built(&image.text, facts)).is_some_and(|(pin, image)| pin < image)
}
