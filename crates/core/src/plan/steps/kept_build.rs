//! The tags with which pinnace keeps images that were built on a node.
//!
//! containerd's image store deletes an image when its last tag is rebuilt, even if a service refers to the image by id.

use crate::plan::{ObjectStep, Step};
use crate::reference::Digest;

pub const KEPT_REPOSITORY: &str = "pinnace-kept";
/// How many locally built images of each service keep the extra tag that protects them for a rollback. Images that a
/// spec or a stored release refers to keep their tag in addition to these.
pub const KEPT_BUILDS: usize = 5;
/// How many hex digits of the image id go into a tag. `docker images` shows the same number.
const DIGITS: usize = 12;

pub fn kept_tag(service: &str, id: &Digest) -> String {
    let digits = id.as_str().rsplit(':').next().unwrap_or_default();
    format!("{service}-{}", &digits[..DIGITS.min(digits.len())])
}

/// Extracts the service's name from a tag that [`kept_tag`] made; `None` for a tag of another form.
pub fn service_of_kept_tag(tag: &str) -> Option<&str> {
    tag.rsplit_once('-').filter(|(_, digits)| digits.len() == DIGITS).map(|(service, _)| service)
}

impl Step {
    /// Returns the image that the step gives to an existing or newly created service.
    pub fn new_image(&self) -> Option<&str> {
        match self.object() {
            Some(ObjectStep::CreateService { image, .. }) => Some(image),
            _ => self.image().map(|image| image.to.image.as_str()),
        }
    }
}
