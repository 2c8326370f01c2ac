//! Manifests and configurations by their digests: from memory, else from the disk, else from the registry.

use std::sync::Arc;

use ::http::{Method, StatusCode};

use super::RegistryClientInner;
use super::image_config::{self, ParsedImageConfig};
use super::image_requests::{MOST, ManifestAnswer, digest_header};
use super::manifest_parser::{self, Manifest};
use pinnace_core::image::{Digest, ImageRef};
use pinnace_core::registry::LookupError;

impl RegistryClientInner {
    /// Returns the manifest with this digest, read once per process.
    pub(super) async fn manifest(
        &self,
        image: &ImageRef,
        digest: &Digest,
        answer: ManifestAnswer,
    ) -> Result<Arc<Manifest>, LookupError> {
        let cell = self.manifests.cell(digest);
        let read = cell.get_or_try_init(|| async {
            let body = if let ManifestAnswer::Body(body) = answer {
                body
            } else if let Some(text) = self.disk.get(image, digest).await
                // Cleanups of untagged manifests delete those of an index that still has its tag.
                && (matches!(answer, ManifestAnswer::Exists) || self.has_manifest(image, digest).await?)
            {
                return Ok(Arc::new(manifest_parser::read(text.as_bytes())));
            } else {
                let path = format!("manifests/{digest}");
                self.get_checked(image, &path, &manifest_parser::accepted(), digest, MOST).await?
            };
            if let Ok(text) = str::from_utf8(&body) {
                self.disk.put(image, digest, text).await;
            }
            Ok(Arc::new(manifest_parser::read(&body)))
        });
        read.await.cloned()
    }

    /// Returns whether a HEAD confirms a manifest; if it does not, a GET says why.
    async fn has_manifest(&self, image: &ImageRef, digest: &Digest) -> Result<bool, LookupError> {
        let uri = self.uri(image, &format!("manifests/{digest}")).await?;
        let head = self.ask(image, Method::HEAD, uri, &manifest_parser::accepted(), MOST).await?;
        Ok(head.status == StatusCode::OK && digest_header(&head).as_ref() == Some(digest))
    }

    /// Returns the image configuration with this digest, read once per process. The disk gets only what was read of it: its
    /// own text has the values of variables.
    pub(super) async fn configuration(
        &self,
        image: &ImageRef,
        digest: &Digest,
    ) -> Result<Arc<ParsedImageConfig>, LookupError> {
        let cell = self.configs.cell(digest);
        let read = cell.get_or_try_init(|| async {
            let stored = self.disk.get(image, digest).await.and_then(|text| serde_json::from_str(&text).ok());
            if let Some(stored) = stored.filter(ParsedImageConfig::is_complete) {
                return Ok(Arc::new(stored));
            }
            let body = self.get_checked(image, &format!("blobs/{digest}"), "*/*", digest, MOST).await?;
            let config = image_config::read(&body);
            if let Ok(text) = serde_json::to_string(&config) {
                self.disk.put(image, digest, &text).await;
            }
            Ok(Arc::new(config))
        });
        read.await.cloned()
    }
}
