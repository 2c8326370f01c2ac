//! Detects a build time that an image inherited from its base image, as images built with ko or Jib do.

use std::time::Duration;

use super::base_image::BASE_DIGEST;
use super::build::{CREATED, FIRST_TIME};
use super::image_info::BASE_NAME;
use super::{Build, FactQuery, Facts, ImageInfo, is_answered};
use crate::reference::{Digest, ImageRef};

/// If an image's build time is at most this long after a build step of its base image, the time counts as inherited
/// from the base image.
const SAME_BUILD: Duration = Duration::from_secs(3600);

/// True if the image's build time is really the build time of its base image.
///
/// # Errors
///
/// The query that must be answered first.
pub(crate) fn has_inherited_date(about: &ImageInfo, facts: &Facts) -> Result<bool, FactQuery> {
    // A time in an annotation is the image's own: builders never copy annotations from the base image.
    let Some(time) = Build::stated_by(about).time.filter(|_| !about.annotations.contains_key(CREATED)) else {
        return Ok(false);
    };

    let step_times = || about.config.history.iter().map(|step| step.created.filter(|time| *time >= FIRST_TIME));
    let is_last_step_undated = step_times().next_back() == Some(None);
    if is_last_step_undated && step_times().flatten().any(|step| time <= step.after(SAME_BUILD)) {
        return Ok(true);
    }

    let Some(base) = annotated_base(about) else { return Ok(false) };
    let query = FactQuery::ImageInfo(base.clone());
    if !is_answered(&query, facts) {
        return Err(query);
    }
    Ok(facts.image_info(&base).known().is_some_and(|base| base.config.created == Some(time)))
}

fn annotated_base(about: &ImageInfo) -> Option<String> {
    let base = ImageRef::parse(about.annotations.get(BASE_NAME)?.trim()).ok()?;
    let digest = about.annotations.get(BASE_DIGEST).and_then(|text| Digest::parse(text.trim()));
    Some(base.by_digest(digest.as_ref().or(base.digest.as_ref())?))
}
