//! Parses the manifests that a registry serves: image indexes and image manifests (OCI image-spec).

use std::collections::BTreeMap;

use oci_distribution::manifest::{
    IMAGE_MANIFEST_LIST_MEDIA_TYPE, IMAGE_MANIFEST_MEDIA_TYPE, ImageIndexEntry, OCI_IMAGE_INDEX_MEDIA_TYPE,
    OCI_IMAGE_MEDIA_TYPE, OciDescriptor, OciManifest,
};
use pinnace_core::image::registry::{ImageLayer, IndexEntry, LookupError};
use pinnace_core::reference::{Digest, Platform};
use pinnace_core::text::sanitize::clean;

use crate::image_config::short;

/// The annotation that marks an attestation's manifest in an index (docs.docker.com, "Image attestation storage").
const REFERENCE: &str = "vnd.docker.reference.type";
/// The annotation that holds the digest of the image that an attestation describes.
const SUBJECT: &str = "vnd.docker.reference.digest";
/// The maximum number of annotations or entries read from one manifest.
const MANY: usize = 1000;

/// Returns the `Accept` header with all supported manifest types. Indexes come first, so that a registry with a choice
/// serves the object that the tag points to.
pub(super) fn accepted() -> String {
    [OCI_IMAGE_INDEX_MEDIA_TYPE, IMAGE_MANIFEST_LIST_MEDIA_TYPE, OCI_IMAGE_MEDIA_TYPE, IMAGE_MANIFEST_MEDIA_TYPE]
        .join(", ")
}

/// A parsed manifest. All its strings are sanitized, and safe to display.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Manifest {
    /// A list of images, usually one per platform, and their attestations.
    Index(ParsedImageIndex),
    Image(ParsedImageManifest),
    /// An invalid or unsupported manifest, such as a signed schema 1 manifest.
    Other,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct ParsedImageIndex {
    pub media_type: String,
    /// The manifests that the index lists, except those with an unknown digest algorithm.
    pub entries: Vec<IndexEntry>,
    pub annotations: BTreeMap<String, String>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct ParsedImageManifest {
    pub media_type: String,
    /// The digest of the image configuration, which names the platform. `None` if the digest algorithm is unknown.
    pub config: Option<Digest>,
    /// The layers, with `diff_id` not yet set. `None` if any layer has an unknown digest algorithm.
    pub layers: Option<Vec<ImageLayer>>,
    /// The compressed size of all layers, in bytes. `None` if the manifest gives an invalid size.
    pub size: Option<u64>,
    pub annotations: BTreeMap<String, String>,
}

impl ParsedImageIndex {
    /// Returns the index entries that are images, skipping attestations and other artifacts.
    pub fn images(&self) -> impl Iterator<Item = &IndexEntry> {
        self.entries.iter().filter(|entry| entry.kind.is_empty())
    }

    /// Returns the distinct platforms of the index's images, ignoring variants. `None` if any image names no platform,
    /// because Docker uses such an image on every platform.
    pub fn platforms(&self) -> Option<Vec<Platform>> {
        let mut found: Vec<Platform> = Vec::new();
        for entry in self.images() {
            let platform = entry.platform.as_ref()?;
            if !found.contains(platform) {
                found.push(platform.clone());
            }
        }
        (!found.is_empty()).then_some(found)
    }

    /// Returns the image whose details are shown for this index: the linux/amd64 image if there is one, or else the
    /// first image.
    pub fn chosen(&self) -> Option<&IndexEntry> {
        let usual = Platform::new("linux", "amd64");
        self.images().find(|entry| entry.platform.as_ref() == Some(&usual)).or_else(|| self.images().next())
    }
}

/// Parses a manifest. Returns [`Manifest::Other`] if it is invalid or unsupported.
pub(super) fn read(body: &[u8]) -> Manifest {
    let media_type = |named: Option<String>, usual: &str| short(named.as_deref().unwrap_or(usual));
    match serde_json::from_slice(body) {
        Ok(OciManifest::ImageIndex(index)) => Manifest::Index(ParsedImageIndex {
            media_type: media_type(index.media_type, OCI_IMAGE_INDEX_MEDIA_TYPE),
            entries: index.manifests.into_iter().take(MANY).filter_map(entry).collect(),
            annotations: notes(index.annotations),
        }),
        Ok(OciManifest::Image(image)) => Manifest::Image(ParsedImageManifest {
            media_type: media_type(image.media_type, OCI_IMAGE_MEDIA_TYPE),
            config: Digest::parse(&image.config.digest),
            layers: image.layers.iter().map(layer).collect(),
            size: image.layers.iter().try_fold(0u64, |sum, layer| sum.checked_add(u64::try_from(layer.size).ok()?)),
            annotations: notes(image.annotations),
        }),
        Err(_) => Manifest::Other,
    }
}

/// Returns the error for a response that is not an image manifest. `kind` is the response's media type.
pub(super) fn no_manifest(kind: &str) -> LookupError {
    LookupError::Other(match kind {
        "" => "the response is not an image manifest".to_owned(),
        _ => format!("the response is not an image manifest ({kind})"),
    })
}

fn entry(listed: ImageIndexEntry) -> Option<IndexEntry> {
    let digest = Digest::parse(&listed.digest)?;
    let (platform, variant) = match listed.platform {
        Some(found) => {
            let platform = Platform::new(&clean(&found.os.to_string()), &clean(&found.architecture.to_string()));
            (Some(platform), short(&found.variant.unwrap_or_default()))
        }
        None => (None, String::new()),
    };
    let nothing = platform.as_ref().is_some_and(|found| found.is_unknown() || found.os.is_empty());
    let image = [OCI_IMAGE_MEDIA_TYPE, IMAGE_MANIFEST_MEDIA_TYPE].contains(&listed.media_type.as_str());
    let nested = [OCI_IMAGE_INDEX_MEDIA_TYPE, IMAGE_MANIFEST_LIST_MEDIA_TYPE].contains(&listed.media_type.as_str());
    let note = |key: &str| listed.annotations.as_ref().and_then(|notes| notes.get(key));
    let (reference, subject) = (note(REFERENCE), note(SUBJECT).and_then(|text| Digest::parse(text)));
    let kind = match (reference, listed.artifact_type) {
        (Some(reference), _) => short(reference),
        (None, Some(kind)) if platform.is_none() => short(&kind),
        _ if nothing => "unknown".to_owned(),
        _ if image || nested => String::new(),
        _ => short(&listed.media_type),
    };
    Some(IndexEntry { digest, platform: platform.filter(|_| !nothing), variant, kind, subject })
}

fn layer(listed: &OciDescriptor) -> Option<ImageLayer> {
    Some(ImageLayer {
        digest: Digest::parse(&listed.digest)?,
        media_type: short(&listed.media_type),
        size: u64::try_from(listed.size).unwrap_or(0),
        diff_id: None,
    })
}

fn notes(annotations: Option<BTreeMap<String, String>>) -> BTreeMap<String, String> {
    annotations.into_iter().flatten().take(MANY).map(|(key, value)| (short(&key), short(&value))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const HEX: &str = "sha256:aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa";

    #[test]
    fn an_index_without_its_attestations() {
        let entry = |os: &str, arch: &str| {
            serde_json::json!({"mediaType": OCI_IMAGE_MEDIA_TYPE, "digest": HEX, "size": 1,
                "platform": {"os": os, "architecture": arch, "variant": "v8"}})
        };
        let index = |entries: Vec<serde_json::Value>| {
            serde_json::json!({"schemaVersion": 2, "mediaType": OCI_IMAGE_INDEX_MEDIA_TYPE, "manifests": entries})
                .to_string()
        };
        let body = index(vec![
            entry("linux", "amd64"),
            entry("linux", "arm64"),
            entry("linux", "arm64"),
            entry("linux", "386"),
            entry("linux", "loong\u{1b}[31m64"),
            entry("unknown", "unknown"),
        ]);
        let found = ["amd64", "arm64", "386", "loong64"].map(|arch| Platform::new("linux", arch)).to_vec();
        let platforms = |body: String| match read(body.as_bytes()) {
            Manifest::Index(index) => index.platforms(),
            other => panic!("{other:?}"),
        };
        assert_eq!(platforms(body), Some(found));
        assert_eq!(platforms(index(vec![entry("unknown", "unknown")])), None);
        assert_eq!(platforms(index(vec![])), None);
        let bare = serde_json::json!({"mediaType": OCI_IMAGE_MEDIA_TYPE, "digest": HEX, "size": 1});
        assert_eq!(platforms(index(vec![entry("linux", "amd64"), bare])), None, "it may be for any other platform");
    }

    #[test]
    fn what_stands_in_an_index_without_being_an_image() {
        let listed = |platform: Option<(&str, &str)>, kind: &str, notes: &[(&str, &str)], artifact: Option<&str>| {
            let mut it = serde_json::json!({"mediaType": kind, "digest": HEX, "size": 1});
            if let Some((os, architecture)) = platform {
                it["platform"] = serde_json::json!({"os": os, "architecture": architecture});
            }
            if !notes.is_empty() {
                it["annotations"] = notes.iter().copied().collect();
            }
            if let Some(artifact) = artifact {
                it["artifactType"] = artifact.into();
            }
            let index = serde_json::json!({"schemaVersion": 2, "manifests": [it]}).to_string();
            match read(index.as_bytes()) {
                Manifest::Index(index) => index.entries[0].clone(),
                other => panic!("{other:?}"),
            }
        };
        let amd = Some(("linux", "amd64"));
        let unknown = Some(("unknown", "unknown"));
        for (platform, media, notes, artifact, kind) in [
            (amd, OCI_IMAGE_MEDIA_TYPE, &[][..], None, ""),
            (None, IMAGE_MANIFEST_MEDIA_TYPE, &[], None, ""),
            (None, OCI_IMAGE_INDEX_MEDIA_TYPE, &[], None, ""),
            (amd, OCI_IMAGE_MEDIA_TYPE, &[], Some("application/x"), ""),
            (unknown, OCI_IMAGE_MEDIA_TYPE, &[(REFERENCE, "attestation-manifest")], None, "attestation-manifest"),
            (amd, OCI_IMAGE_MEDIA_TYPE, &[(REFERENCE, "attestation-manifest")], None, "attestation-manifest"),
            (unknown, OCI_IMAGE_MEDIA_TYPE, &[], None, "unknown"),
            (None, OCI_IMAGE_MEDIA_TYPE, &[], Some("application/vnd.sbom\u{7}"), "application/vnd.sbom"),
            (None, "text/plain", &[], None, "text/plain"),
        ] {
            let entry = listed(platform, media, notes, artifact);
            assert_eq!(entry.kind, kind, "{platform:?} {media} {notes:?}");
            assert_eq!(entry.platform.is_some(), platform == amd);
        }
    }

    #[test]
    fn a_single_image() {
        let manifest = |size: i64| {
            serde_json::json!({"schemaVersion": 2, "mediaType": IMAGE_MANIFEST_MEDIA_TYPE,
                "config": {"mediaType": "x", "digest": HEX, "size": 7},
                "layers": [{"mediaType": "y", "digest": HEX, "size": size}, {"mediaType": "y", "digest": HEX, "size": 5}]})
            .to_string()
        };
        let image = |size: i64| match read(manifest(size).as_bytes()) {
            Manifest::Image(image) => (image.config, image.size, image.layers.map(|layers| layers.len())),
            other => panic!("{other:?}"),
        };
        assert_eq!(image(40), (Digest::parse(HEX), Some(45), Some(2)));
        assert_eq!(image(-1), (Digest::parse(HEX), None, Some(2)));
        for other in [&b"<html>"[..], b"{}", br#"{"schemaVersion":1,"architecture":"amd64"}"#] {
            assert_eq!(read(other), Manifest::Other);
        }
    }

    #[test]
    fn references_are_read_as_the_oci_crate_reads_them() {
        for text in [
            "nginx",
            "docker.io/nginx",
            "index.docker.io/library/nginx",
            "nginx:1.29",
            "ghcr.io/a/b:1",
            "10.77.0.1:5000/pg:v1",
            "localhost/a/b",
            &format!("r:1/a@{HEX}"),
        ] {
            let (ours, theirs) = (
                pinnace_core::reference::ImageRef::parse(text).unwrap(),
                oci_distribution::Reference::try_from(text).unwrap(),
            );
            assert_eq!((ours.host.as_str(), ours.path.as_str()), (theirs.registry(), theirs.repository()), "{text}");
        }
    }
}
