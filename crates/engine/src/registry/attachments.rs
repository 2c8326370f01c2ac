//! The signatures that a registry keeps beside an image, in both of cosign's forms. Nothing of them is verified here.

use std::collections::BTreeMap;

use bytes::Bytes;
use pinnace_core::image::registry::LookupError;
use pinnace_core::image::{Digest, ImageRef};
use serde::Deserialize;

use super::image_requests::MOST;
use super::{RegistryClientInner, manifest_parser};

const LEGACY: &str = "application/vnd.dev.cosign.simplesigning.v1+json";
const BUNDLE: &str = "application/vnd.dev.sigstore.bundle";
/// The most manifests and the most signatures that are read for one image, the newest of each.
const MANY: usize = 32;

/// What may be a signature.
pub(crate) enum Attachment {
    /// A signed payload, with the annotations of its layer.
    Legacy(Bytes, BTreeMap<String, String>),
    Bundle(Bytes),
}

/// The attachments that could be read, and why others could not.
pub(crate) type Attachments = (Vec<Attachment>, Option<LookupError>);

/// A manifest or an index, as far as it matters.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Listing {
    layers: Option<Vec<Descriptor>>,
    manifests: Option<Vec<Descriptor>>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Descriptor {
    media_type: String,
    artifact_type: String,
    digest: String,
    annotations: Option<BTreeMap<String, String>>,
}

impl RegistryClientInner {
    pub(super) async fn attachments(&self, image: &ImageRef, digest: &Digest) -> Attachments {
        let (tag, mut failure) = (digest.as_str().replace(':', "-"), None);
        let mut listing = async |path: String| {
            match self.take_turn(&image.host, self.get(image, &path, &manifest_parser::accepted(), MOST)).await {
                Ok((_, answer)) => return serde_json::from_slice(&answer.body).unwrap_or_default(),
                // A registry without the referrers API may answer with any of these.
                Err(LookupError::NotFound | LookupError::Status { code: 400 | 405 | 406 | 501, .. }) => {}
                Err(why) => failure = Some(why),
            }
            Listing::default()
        };
        let mut layers = listing(format!("manifests/{tag}.sig")).await.layers.unwrap_or_default();
        let mut referrers = listing(format!("referrers/{digest}")).await.manifests.unwrap_or_default();
        if referrers.is_empty() {
            referrers = listing(format!("manifests/{tag}")).await.manifests.unwrap_or_default();
        }
        // The index under the tag names the type of each one's empty configuration.
        referrers.retain(|one| {
            ["", "application/vnd.oci.empty.v1+json"].contains(&&*one.artifact_type)
                || one.artifact_type.starts_with(BUNDLE)
        });
        for referrer in referrers.iter().rev().filter_map(|one| Digest::parse(&one.digest)).take(MANY) {
            let own = listing(format!("manifests/{referrer}")).await.layers.unwrap_or_default();
            layers.extend(own.into_iter().find(|layer| layer.media_type.starts_with(BUNDLE)));
        }
        let mut found = Vec::new();
        layers.retain(|layer| layer.media_type == LEGACY || layer.media_type.starts_with(BUNDLE));
        for layer in layers.into_iter().rev().take(2 * MANY) {
            let Some(blob) = Digest::parse(&layer.digest) else { continue };
            match self
                .take_turn(&image.host, self.get_checked(image, &format!("blobs/{blob}"), "*/*", &blob, MOST))
                .await
            {
                Ok(body) if layer.media_type == LEGACY => {
                    found.push(Attachment::Legacy(body, layer.annotations.unwrap_or_default()));
                }
                Ok(body) => found.push(Attachment::Bundle(body)),
                Err(why) => failure = Some(why),
            }
        }
        (found, failure)
    }
}
