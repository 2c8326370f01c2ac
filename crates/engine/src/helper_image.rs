//! The image of probes and of the sampler. Swarm pulls a tag at each start, so a tag is resolved once for each run of the program.

use std::time::Duration;

use pinnace_core::reference::ImageRef;
use pinnace_core::text::redacted::Redacted;

use crate::cluster::Cluster;

/// Nodes may have the image although no registry can be reached.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(3);

pub(crate) struct HelperImage {
    /// With its digest, if a registry said that.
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
