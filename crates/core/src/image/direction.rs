//! Which of two images is the older one, where their tags do not say.

use std::time::Duration;

use crate::image::registry::{Facts, built};
use crate::reference::ImageRef;
use crate::reference::commit::names_version;
use crate::reference::release::is_older;

/// Returns whether only the times of their builds order two images. A lower version is a downgrade, whenever it was built.
pub(crate) fn is_ordered_by_time(from: &ImageRef, to: &ImageRef) -> bool {
    let (old, new) = (from.tag_or_latest(), to.tag_or_latest());
    from.same_repository(to) && (old == new || !names_version(old) || !names_version(new)) && !is_older(new, old)
}

/// Returns how much earlier than `from` the image `to` was built, if that is what orders them.
pub fn older_by(from: &ImageRef, to: &ImageRef, facts: &Facts) -> Option<Duration> {
    let (old, new) = (built(&from.text, facts)?, built(&to.text, facts)?);
    (new < old && is_ordered_by_time(from, to)).then(|| old.since(new))
}
