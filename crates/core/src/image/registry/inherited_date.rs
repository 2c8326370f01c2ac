//! Recognizes a build date that an image has only taken over from its base image, as those of ko and Jib do.

use std::time::Duration;

use super::base_image::BASE_DIGEST;
use super::build::{CREATED, FIRST_TIME};
use super::image_info::BASE_NAME;
use super::{Build, FactQuery, Facts, ImageInfo, is_answered};
use crate::reference::{Digest, ImageRef};

/// A base image's label may be a little younger than its last build step.
const SAME_BUILD: Duration = Duration::from_secs(3600);

/// # Errors
/// The query that has to be answered first.
pub(crate) fn has_inherited_date(about: &ImageInfo, facts: &Facts) -> Result<bool, FactQuery> {
    // A builder writes annotations itself, and never copies them from the base.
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
