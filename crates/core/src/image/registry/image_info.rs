//! Image metadata as registries serve it: manifests, configurations (OCI image-spec), files and package lists.

use std::collections::BTreeMap;
use std::sync::Arc;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::LookupError;
use crate::reference::{Digest, ImageRef, Platform};
use crate::text::sanitize::clean;
use crate::time::Time;

/// The manifest and configuration of an image. This metadata belongs to one digest and never changes.
///
/// For a multi-platform index, the layers and configuration are those of the `linux/amd64` image, or else of the first
/// image. Control characters are removed from all strings.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ImageInfo {
    /// The digest that was looked up, which identifies either an index or a single manifest.
    pub digest: Digest,
    /// The media type of the index or manifest that `digest` identifies.
    pub media_type: String,
    /// The entries of the index; empty for a single manifest.
    #[serde(default)]
    pub entries: Vec<IndexEntry>,
    /// Annotations of the index and of the image's manifest; the manifest's take precedence.
    #[serde(default)]
    pub annotations: BTreeMap<String, String>,
    /// The platform that `layers` and `config` belong to, if known.
    pub platform: Option<Platform>,
    /// The digest of the manifest that `layers` and `config` come from.
    pub manifest: Digest,
    /// The image's layers, lowest first.
    #[serde(default)]
    pub layers: Vec<ImageLayer>,
    #[serde(default)]
    pub config: ImageConfig,
}

/// An image, or an attestation, that an index lists.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct IndexEntry {
    pub digest: Digest,
    /// The image's platform. `None` for an attestation, or if the index gives no platform.
    pub platform: Option<Platform>,
    /// The variant of the architecture, such as `v8`; may be empty.
    #[serde(default)]
    pub variant: String,
    /// The kind of an entry that is not an image, such as `attestation-manifest`; empty for an image.
    #[serde(default)]
    pub kind: String,
    /// For an attestation, the digest of the attested image, if the index gives that digest.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub subject: Option<Digest>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ImageLayer {
    /// The digest of the compressed layer, as the registry serves it.
    pub digest: Digest,
    /// The media type, which names the compression.
    pub media_type: String,
    /// The compressed size of the layer in bytes.
    pub size: u64,
    /// The digest of the unpacked layer, if the image configuration lists it. The same content has the same `diff_id`
    /// however the layer is compressed.
    pub diff_id: Option<Digest>,
}

/// The configuration of an image. Values of environment variables are left out: they may hold secrets.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ImageConfig {
    pub created: Option<Time>,
    pub labels: BTreeMap<String, String>,
    /// The `ENTRYPOINT` and its arguments. Empty if the image has no entry point.
    pub entrypoint: Vec<String>,
    /// The `CMD` and its arguments. Empty if the image has no default command.
    pub cmd: Vec<String>,
    /// The user that the image runs as. An empty string means root.
    pub user: String,
    /// The exposed ports, such as `5432/tcp`.
    pub ports: Vec<String>,
    pub volumes: Vec<String>,
    pub workdir: String,
    /// The signal that stops a container. An empty string means `SIGTERM`.
    pub stop_signal: String,
    /// The health check command, such as `CMD-SHELL …`. Empty if the image has no health check.
    pub health: Vec<String>,
    /// The names of the environment variables, without their values.
    pub env: Vec<String>,
    /// The environment variables that hold a known product's version, such as `PG_MAJOR`, each with the version number.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub versions: BTreeMap<String, String>,
    /// The environment variables that set a known database's data directory, such as `PGDATA`, each with the path.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub data_directories: BTreeMap<String, String>,
    /// The build steps, oldest first.
    pub history: Vec<BuildStep>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct BuildStep {
    pub created: Option<Time>,
    /// The step's command as the builder recorded it. The values of environment variables and build arguments are left
    /// out, because they may hold secrets.
    pub by: String,
    pub empty: bool,
}

/// The annotation that holds the reference of the base image.
pub(crate) const BASE_NAME: &str = "org.opencontainers.image.base.name";

/// Returns the reference of the base image, if the image records one in an annotation or label.
pub(crate) fn named_base(about: &ImageInfo) -> Option<&str> {
    about.note(BASE_NAME).map(str::trim)
}

impl ImageInfo {
    /// Returns the compressed size of all layers, in bytes.
    pub fn size(&self) -> u64 {
        self.layers.iter().map(|layer| layer.size).sum()
    }

    /// Returns the annotation with this key, or else the label with this key, because builders write either (OCI
    /// image-spec, annotations). A blank value counts as absent.
    pub fn note(&self, key: &str) -> Option<&str> {
        let found = self.annotations.get(key).or_else(|| self.config.labels.get(key));
        found.map(String::as_str).filter(|text| !text.trim().is_empty())
    }

    /// True for a Docker Official Image, even if it comes from a mirror. Only Docker can rebuild these images.
    pub(crate) fn is_official(&self, image: &ImageRef) -> bool {
        (image.host == "docker.io" && image.path.starts_with("library/"))
            || self.annotations.keys().any(|key| key.starts_with("com.docker.official-images."))
    }

    /// True if the image has an `ENTRYPOINT` or a `CMD`, so a service need not supply a command.
    pub fn has_command(&self) -> bool {
        !self.config.entrypoint.is_empty() || !self.config.cmd.is_empty()
    }

    /// Returns the build time from the configuration, or else from the annotation
    /// `org.opencontainers.image.created`.
    pub fn created(&self) -> Option<Time> {
        self.config.created.or_else(|| Time::parse(self.note("org.opencontainers.image.created")?))
    }
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
pub struct FileEntry {
    /// The absolute path, `/usr/lib/x.so`; control and invisible characters are escaped.
    pub path: String,
    pub kind: ImageFileKind,
    /// The size of a file in bytes; 0 for a second hard link to the same file, and for every other kind.
    pub size: u64,
    /// The CRC-32 of a file's content.
    #[serde(skip)]
    pub checksum: u32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum ImageFileKind {
    /// A file, or a hard link to one.
    File,
    Dir,
    Link,
    /// A device or a pipe.
    Special,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LayerReadProgress {
    /// The number of the layer being read, counted from 1.
    pub layer: usize,
    pub layers: usize,
    /// The compressed bytes read so far, over all layers.
    pub bytes: u64,
    /// The total number of bytes to read.
    pub of: u64,
}

/// The state of reading an image's file list: in progress, complete or failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ImageFilesState {
    Reading(LayerReadProgress),
    /// All entries of the file tree, sorted by path.
    Known(Arc<Vec<FileEntry>>),
    Failed(LookupError),
}

impl ImageFilesState {
    pub fn known(&self) -> Option<&[FileEntry]> {
        match self {
            Self::Known(files) => Some(files),
            Self::Reading(_) | Self::Failed(_) => None,
        }
    }
}

/// The packages of an image, for each platform. Empty if the image has no index, because builders attach package lists
/// to the index.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PackageList(pub Vec<PlatformPackages>);

/// The packages of one platform's image. Another platform can have different packages or versions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PlatformPackages {
    /// The platform, such as `linux/arm64`.
    pub platform: String,
    /// The packages, sorted; `None` if the builder attached no list.
    pub packages: Option<Vec<Package>>,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Package {
    pub name: String,
    /// The package's version. Empty if the package list does not give a version.
    pub version: String,
}

/// An in-toto statement with an SPDX document (in-toto attestation framework; SPDX 2.3, "Package information").
#[derive(Deserialize)]
struct SpdxStatement {
    predicate: SpdxDocument,
}

#[derive(Deserialize)]
struct SpdxDocument {
    packages: Vec<SpdxPackage>,
}

#[derive(Deserialize)]
struct SpdxPackage {
    name: String,
    #[serde(rename = "versionInfo", default)]
    version: String,
}

impl Package {
    /// Reads the packages from an in-toto statement with an SPDX document.
    pub fn read_all(statement: &[u8]) -> Result<Vec<Self>, serde_json::Error> {
        let read: SpdxStatement = serde_json::from_slice(statement)?;
        let package = |package: SpdxPackage| Self { name: clean(&package.name), version: clean(&package.version) };
        let mut packages: Vec<Self> = read.predicate.packages.into_iter().map(package).collect();
        packages.sort();
        packages.dedup();
        Ok(packages)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_packages_of_a_statement_by_buildkit() {
        let text = r#"{"_type":"https://in-toto.io/Statement/v0.1","predicateType":"https://spdx.dev/Document",
            "subject":[],"predicate":{"spdxVersion":"SPDX-2.3","packages":[
                {"name":"openssl","SPDXID":"a","versionInfo":"3.0.17-1~deb12u2","licenseDeclared":"x"},
                {"name":"openssl","SPDXID":"b","versionInfo":"3.0.17-1~deb12u2"},{"name":"adduser","SPDXID":"c"}]}}"#;
        let package = |name: &str, version: &str| Package { name: name.to_owned(), version: version.to_owned() };
        let all = vec![package("adduser", ""), package("openssl", "3.0.17-1~deb12u2")];
        assert_eq!(Package::read_all(text.as_bytes()).unwrap(), all);
        assert!(Package::read_all(br#"{"predicate":{"buildType":"x"}}"#).is_err(), "another kind of statement");
    }
}
