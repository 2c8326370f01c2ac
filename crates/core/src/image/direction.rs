//! Detects an update to an image that was built earlier than the current image.

use std::time::Duration;

use crate::image::registry::{Facts, built};
use crate::reference::ImageRef;
use crate::reference::release::is_older;

/// Returns how much earlier the image `to` was built than the image `from`.
///
/// Returns `None` if `to` is not older, a build time is unknown, or the repositories differ. Also returns `None` if
/// `to` has a lower version, because that case counts as a downgrade.
pub fn older_by(from: &ImageRef, to: &ImageRef, facts: &Facts) -> Option<Duration> {
    let (old, new) = (built(&from.text, facts)?, built(&to.text, facts)?);
    (new < old && from.same_repository(to) && !is_older(to.tag_or_latest(), from.tag_or_latest()))
        .then(|| old.since(new))
}
