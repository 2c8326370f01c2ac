//! The packages of an image, from the attestations that `BuildKit` puts into the index.

use oci_distribution::manifest::OciImageManifest;

use super::RegistryClientInner;
use super::image_requests::ManifestAnswer;
use super::manifest_parser::Manifest;
use pinnace_core::image::{Digest, ImageRef};
use pinnace_core::registry::{IndexEntry, LookupError, Package, PackageList, PlatformPackages};

/// The kind of an index entry that holds attestations.
const ATTESTATION: &str = "attestation-manifest";
/// The annotation of an attestation's layer that names its content, and the value for a list of packages.
const PREDICATE: (&str, &str) = ("in-toto.io/predicate-type", "https://spdx.dev/Document");
/// The size limit of a list of packages, in bytes: it also names each file, so that large images have 50 MB.
const LARGEST: usize = 128 << 20;

impl RegistryClientInner {
    /// Reads the packages of each platform of an image.
    pub(super) async fn list_packages(&self, image: &ImageRef) -> Result<PackageList, LookupError> {
        let digest = match &image.digest {
            Some(digest) => digest.clone(),
            None => self.learn(image).await?.digest,
        };
        let top = self.manifest(image, &digest, ManifestAnswer::NotAsked).await?;
        let Manifest::Index(index) = &*top else { return Ok(PackageList::default()) };
        // An attestation that names no image can only be attributed if there is just one.
        let is_alone = index.images().count() == 1;
        let mut platforms = Vec::new();
        for entry in index.images() {
            let is_about =
                |other: &&IndexEntry| other.subject.as_ref().map_or(is_alone, |about| *about == entry.digest);
            let packages = match index.entries.iter().filter(|other| other.kind == ATTESTATION).find(is_about) {
                Some(attestation) => self.attested_packages(image, attestation).await?,
                None => None,
            };
            let platform = entry.platform.as_ref().map_or_else(|| "any platform".to_owned(), ToString::to_string);
            platforms.push(PlatformPackages { platform, packages });
        }
        Ok(PackageList(platforms))
    }

    /// Reads the packages in an attestation; `None` if it lists none.
    async fn attested_packages(
        &self,
        image: &ImageRef,
        attestation: &IndexEntry,
    ) -> Result<Option<Vec<Package>>, LookupError> {
        let path = format!("manifests/{}", attestation.digest);
        let accept = super::manifest_parser::accepted();
        let body = self.get_checked(image, &path, &accept, &attestation.digest, super::image_requests::MOST).await?;
        let manifest: OciImageManifest = serde_json::from_slice(&body)
            .map_err(|error| LookupError::Other(format!("its attestation cannot be read: {error}")))?;
        let is_list = |notes: &std::collections::BTreeMap<String, String>| {
            notes.get(PREDICATE.0).is_some_and(|kind| kind == PREDICATE.1)
        };
        let list = manifest.layers.iter().find(|layer| layer.annotations.as_ref().is_some_and(is_list));
        let Some(blob) = list.and_then(|layer| Digest::parse(&layer.digest)) else { return Ok(None) };
        let body = self.get_checked(image, &format!("blobs/{blob}"), "*/*", &blob, LARGEST).await?;
        Package::read_all(&body)
            .map(Some)
            .map_err(|error| LookupError::Other(format!("its list of packages cannot be read: {error}")))
    }
}
