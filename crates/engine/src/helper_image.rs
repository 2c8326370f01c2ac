//! Resolves the image for helper services, which run probes and sample resource usage.
//!
//! Swarm pulls an image that is named by tag at every task start. To avoid that, the tag is resolved to a digest, once
//! per process.

use std::time::Duration;

use pinnace_core::reference::ImageRef;
use pinnace_core::text::redacted::Redacted;

use crate::cluster::Cluster;

/// The timeout for resolving the helper image's tag. It is short because the nodes may have the image even if no
/// registry is reachable.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(3);

pub(crate) struct HelperImage {
    /// The image reference. It includes the digest if the tag could be resolved.
    pub image: String,
    pub login: Option<Redacted>,
}

impl Cluster {
    pub(crate) async fn helper_image(&self, configured: &str) -> HelperImage {
        let Ok(image) = ImageRef::parse(configured) else {
            return HelperImage { image: configured.to_owned(), login: None };
        };
        let mut known = self.helper_images.lock().await;
        if image.digest.is_none() && !known.contains_key(configured) {
            let lookup = async { self.registry().await.digest(&image).await };
            let resolved = match tokio::time::timeout(LOOKUP_TIMEOUT, Box::pin(lookup)).await {
                Ok(Ok((digest, _))) => image.pinned(&digest),
                _ => configured.to_owned(),
            };
            known.insert(configured.to_owned(), resolved);
        }
        let resolved = known.get(configured).map_or(configured, String::as_str).to_owned();
        HelperImage { image: resolved, login: self.credentials().header(&image).await.ok().flatten() }
    }
}
