//! The tags under which pinnace keeps the images that a node has built. containerd's image store deletes an image when its last tag is
//! built again, even if a service has its id.

use crate::plan::{ObjectStep, Step};
use crate::reference::Digest;

pub const KEPT_REPOSITORY: &str = "pinnace-kept";
/// The number of a service's builds that keep their tag, beside those that a spec or a release has.
pub const KEPT_BUILDS: usize = 5;
/// The digits of an id in a tag, as in `docker images`.
const DIGITS: usize = 12;

pub fn kept_tag(service: &str, id: &Digest) -> String {
    let digits = id.as_str().rsplit(':').next().unwrap_or_default();
    format!("{service}-{}", &digits[..DIGITS.min(digits.len())])
}

/// Returns the name of the service for which a tag keeps a build.
pub fn service_of_kept_tag(tag: &str) -> Option<&str> {
    tag.rsplit_once('-').filter(|(_, digits)| digits.len() == DIGITS).map(|(service, _)| service)
}

impl Step {
    /// Returns the image that it gives to a service, which may be a new one.
    pub fn new_image(&self) -> Option<&str> {
        match self.object() {
            Some(ObjectStep::CreateService { image, .. }) => Some(image),
            _ => self.image().map(|image| image.to.image.as_str()),
        }
    }
}
