//! Which of two images is the older one.

use std::time::Duration;

use crate::image::registry::{Facts, built};
use crate::reference::ImageRef;
use crate::reference::release::is_older;

/// Returns how much earlier than `from` the image `to` was built, unless its version is lower: that is a downgrade.
pub fn older_by(from: &ImageRef, to: &ImageRef, facts: &Facts) -> Option<Duration> {
    let (old, new) = (built(&from.text, facts)?, built(&to.text, facts)?);
    (new < old && from.same_repository(to) && !is_older(to.tag_or_latest(), from.tag_or_latest()))
        .then(|| old.since(new))
}
