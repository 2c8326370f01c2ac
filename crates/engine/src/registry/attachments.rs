//! Downloads the signatures that a registry stores beside an image, in cosign's legacy format and as Sigstore bundles.
//! The `signatures` module verifies them.

use std::collections::BTreeMap;

use bytes::Bytes;
use futures_util::future::join_all;
use pinnace_core::image::registry::LookupError;
use pinnace_core::reference::{Digest, ImageRef};
use serde::Deserialize;

use super::image_requests::MOST;
use super::{RegistryClientInner, manifest_parser};

const LEGACY: &str = "application/vnd.dev.cosign.simplesigning.v1+json";
const BUNDLE: &str = "application/vnd.dev.sigstore.bundle";
/// The artifact type of a referrer that holds legacy signatures, as cosign writes it with
/// `--registry-referrers-mode=oci-1-1`.
const LEGACY_REFERRER: &str = "application/vnd.dev.cosign.artifact.sig.v1+json";
/// The maximum number of referrers, and of signatures, that are read for one image. Reaching the limit counts as a
/// failure, because the valid signature could be among the rest: the order is arbitrary, and attestations look like
/// signatures.
const MANY: usize = 1024;
const MOST_PAGES: usize = 64;
const MOST_BYTES: usize = 64 << 20;
const AT_ONCE: usize = 8;

/// An unverified object that is attached to an image, and may be a signature or an attestation.
pub(crate) enum Attachment {
    /// A signed payload in cosign's legacy format, with its layer's annotations, which hold the signature.
    Legacy(Bytes, BTreeMap<String, String>),
    Bundle(Bytes),
}

/// The attachments that were downloaded, and the error if any others could not be read.
pub(crate) type Attachments = (Vec<Attachment>, Option<LookupError>);

/// The fields of a manifest or an index that are needed to find signatures.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Listing {
    layers: Option<Vec<Descriptor>>,
    manifests: Option<Vec<Descriptor>>,
    /// The query string of the next page, from the `Link` header.
    #[serde(skip)]
    next: Option<String>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Descriptor {
    media_type: String,
    artifact_type: String,
    digest: String,
    size: u64,
    annotations: Option<BTreeMap<String, String>>,
}

impl RegistryClientInner {
    async fn listing(&self, image: &ImageRef, path: String) -> Result<Listing, LookupError> {
        match self.take_turn(&image.host, self.get(image, &path, &manifest_parser::accepted(), MOST)).await {
            Ok((_, answer)) => {
                let link =
                    answer.headers.get("link").and_then(|links| super::tags::next_of(links.to_str().ok()?).ok()?);
                let next = link.and_then(|link| Some(link.split_once('?')?.1.to_owned()));
                Ok(Listing { next, ..serde_json::from_slice(&answer.body).unwrap_or_default() })
            }
            // A registry without the referrers API may answer with any of these.
            Err(LookupError::NotFound | LookupError::Status { code: 400 | 405 | 406 | 501, .. }) => {
                Ok(Listing::default())
            }
            Err(why) => Err(why),
        }
    }

    async fn attachment(&self, image: &ImageRef, layer: &Descriptor) -> Result<Option<Attachment>, LookupError> {
        let Some(blob) = Digest::parse(&layer.digest) else { return Ok(None) };
        let body =
            self.take_turn(&image.host, self.get_checked(image, &format!("blobs/{blob}"), "*/*", &blob, MOST)).await?;
        Ok(Some(if layer.media_type == LEGACY {
            Attachment::Legacy(body, layer.annotations.clone().unwrap_or_default())
        } else {
            Attachment::Bundle(body)
        }))
    }

    pub(super) async fn attachments(&self, image: &ImageRef, digest: &Digest) -> Attachments {
        let (tag, mut failure) = (digest.as_str().replace(':', "-"), None);
        let legacy = self.listing(image, format!("manifests/{tag}.sig")).await;
        let mut layers = or_note(legacy, &mut failure).layers.unwrap_or_default();
        let (mut referrers, mut next) = (Vec::new(), Some(format!("referrers/{digest}")));
        for _ in 0..MOST_PAGES {
            let Some(path) = next.take() else { break };
            let page = or_note(self.listing(image, path).await, &mut failure);
            referrers.extend(page.manifests.unwrap_or_default());
            next = page.next.map(|query| format!("referrers/{digest}?{query}"));
        }
        if referrers.is_empty() {
            let index = self.listing(image, format!("manifests/{tag}")).await;
            referrers = or_note(index, &mut failure).manifests.unwrap_or_default();
        }
        // In the index under the fallback tag, a referrer's artifact type is the type of its empty configuration.
        referrers.retain(|referrer| {
            ["", "application/vnd.oci.empty.v1+json", LEGACY_REFERRER].contains(&&*referrer.artifact_type)
                || referrer.artifact_type.starts_with(BUNDLE)
        });
        let mut is_cut = next.is_some() || referrers.len() > MANY;
        let referrers: Vec<Digest> =
            referrers.iter().rev().filter_map(|referrer| Digest::parse(&referrer.digest)).take(MANY).collect();
        for some in referrers.chunks(AT_ONCE) {
            for listing in join_all(some.iter().map(|digest| self.listing(image, format!("manifests/{digest}")))).await
            {
                layers.extend(or_note(listing, &mut failure).layers.unwrap_or_default());
            }
            layers.retain(Descriptor::may_be_signature);
            if layers.len() > MANY {
                break;
            }
        }
        layers.retain(Descriptor::may_be_signature);
        // Read the smallest first, because a signature is smaller than most attestations.
        layers.sort_by_key(|layer| layer.size);
        is_cut |= layers.len() > MANY;
        layers.truncate(MANY);
        let mut found: Vec<Attachment> = Vec::new();
        for some in layers.chunks(AT_ONCE) {
            let sizes = found.iter().map(Attachment::size);
            if sizes.sum::<usize>() > MOST_BYTES {
                is_cut = true;
                break;
            }
            for attachment in join_all(some.iter().map(|layer| self.attachment(image, layer))).await {
                found.extend(or_note(attachment, &mut failure));
            }
        }
        if is_cut {
            failure = Some(LookupError::Other(
                "the image has too many signatures and attestations: not all were read".to_owned(),
            ));
        }
        (found, failure)
    }
}

impl Attachment {
    fn size(&self) -> usize {
        let (Self::Legacy(body, _) | Self::Bundle(body)) = self;
        body.len()
    }
}

impl Descriptor {
    fn may_be_signature(&self) -> bool {
        self.media_type == LEGACY || self.media_type.starts_with(BUNDLE)
    }
}

/// Unwraps the result of reading an attachment. An error is stored in `failure` and replaced with the default value, so
/// that the search for a valid signature can continue.
fn or_note<T: Default>(read: Result<T, LookupError>, failure: &mut Option<LookupError>) -> T {
    read.unwrap_or_else(|why| {
        *failure = Some(why);
        T::default()
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::credentials::CredentialStore;
    use crate::registry::test_server::{Fake, image, sha, status};

    /// Reads the attachments of an image with `count` referrers, which are listed on two pages or under the fallback
    /// tag.
    async fn read(count: usize, artifact: &'static str, layer: &'static str, has_api: bool) -> Attachments {
        let fake = Fake::new(move |came| {
            let index = |range: std::ops::Range<usize>| {
                let all: Vec<_> =
                    range.map(|nth| json!({ "artifactType": artifact, "digest": sha(&nth.to_be_bytes()) })).collect();
                status(200).body(json!({ "manifests": all }).to_string())
            };
            match came.path.as_str() {
                path if path.contains("?page=2") => index(1..count),
                path if has_api && path.contains("/referrers/") => {
                    index(0..1).with("link", format!("<{path}?page=2>; rel=next"))
                }
                path if path.contains("/manifests/sha256-") && !path.contains(".sig") => index(0..count),
                path if path.contains("/manifests/sha256:") => status(200)
                    .body(json!({ "layers": [{ "mediaType": layer, "digest": sha(b"signed") }] }).to_string()),
                path if path.contains("/blobs/") => status(200).body("signed"),
                _ => status(404),
            }
        });
        let digest = Digest::parse(&sha(b"image")).unwrap();
        fake.registry(CredentialStore::default()).attachments(&image("reg.example/a:1"), &digest).await
    }

    #[tokio::test]
    async fn every_referrer_is_read_in_each_form() {
        for (artifact, layer, has_api) in
            [("", BUNDLE, false), (BUNDLE, BUNDLE, true), (LEGACY_REFERRER, LEGACY, true), ("", LEGACY, false)]
        {
            let (found, failure) = read(70, artifact, layer, has_api).await;
            assert_eq!((found.len(), failure), (70, None), "{artifact} {layer}");
        }
    }

    #[tokio::test]
    async fn a_limit_is_never_taken_for_the_absence_of_a_signature() {
        let (_, failure) = read(MANY + 1, "", "text/plain", false).await;
        assert!(matches!(failure, Some(LookupError::Other(why)) if why.contains("not all were read")));
    }
}
