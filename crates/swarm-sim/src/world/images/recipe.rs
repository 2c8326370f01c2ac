//! Defines [`Recipe`], the description from which the simulator builds an image.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde_json::Value;

use super::layer::{Compression, Layer, LayerFiles};
use crate::world::time::{Nanos, SECOND};

/// The description from which an image is built. Equal recipes produce the same digest.
#[derive(Clone, Debug)]
pub struct Recipe {
    /// How the image's containers behave, in the syntax of [`Behaviour::of`](super::Behaviour::of).
    pub behaviour: String,
    /// The platforms to build the image for, such as `linux/amd64`.
    pub platforms: Vec<String>,
    /// The kind of index to create, `oci` or `docker`. With `None`, the image gets an OCI index if it has several
    /// platforms or an attestation, and otherwise no index.
    pub index: Option<String>,
    /// True to build OCI manifests, and false to build Docker manifests.
    pub oci: bool,
    pub attestation: bool,
    /// The version of each package that the attestation lists. If the map is empty, the attestation has no package
    /// list.
    pub packages: BTreeMap<String, String>,
    /// The runtime part of the image configuration.
    pub config: RecipeConfig,
    pub annotations: BTreeMap<String, String>,
    /// Whether the index or the manifests get the annotations. A Docker manifest never gets any, because the format
    /// does not allow annotations.
    pub annotate: AnnotationTarget,
    pub created: Nanos,
    /// Arbitrary text that gives otherwise equal images different digests. The text does not affect the files in
    /// `layers`.
    pub salt: String,
    /// The base image, whose layers come before the image's own layers.
    pub base: Option<Arc<BaseImage>>,
    /// If true, the image gets the `org.opencontainers.image.base.*` annotations, which identify the base image.
    pub annotate_base: bool,
    /// The layers to add to the base image. If the list is empty, one layer with a generated program is added.
    pub layers: Vec<LayerFiles>,
    /// The compression of the image's own layers. Base layers are reused unchanged.
    pub compression: Compression,
    /// The minimum total size of one platform's layers as served, in bytes. The last file is padded to reach this size.
    pub size: u64,
    /// The size in bytes of an extra layer that is listed but has no blob, or 0 for no such layer. Real layers of a
    /// realistic size would not fit into memory.
    pub claimed: u64,
}

/// The runtime settings in an image configuration. Empty fields are left out of the JSON.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecipeConfig {
    pub labels: BTreeMap<String, String>,
    pub entrypoint: Vec<String>,
    pub cmd: Vec<String>,
    pub user: String,
    /// The exposed ports, such as `5432/tcp`.
    pub ports: Vec<String>,
    /// The health check's command, as in the `Healthcheck.Test` field.
    pub health: Vec<String>,
    pub workdir: String,
    /// The container paths that the image declares as volumes.
    pub volumes: Vec<String>,
    /// The environment variables, as `NAME=value`.
    pub env: Vec<String>,
    pub stop_signal: String,
    /// The build steps in the image's history. Each of the image's own layers takes one step, in order, and any
    /// remaining steps are marked as empty layers.
    pub history: Vec<String>,
}

/// Selects whether an image's annotations go on the index, on the manifests or on both.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum AnnotationTarget {
    /// The index, or the manifest if the image has no index.
    #[default]
    Outermost,
    Index,
    Manifest,
    Both,
}

impl AnnotationTarget {
    pub(super) fn at_manifest(self, within_index: bool) -> bool {
        match self {
            Self::Outermost => !within_index,
            Self::Index => false,
            Self::Manifest | Self::Both => true,
        }
    }

    pub(super) fn at_index(self) -> bool {
        self != Self::Manifest
    }
}

/// A snapshot of a base image, taken when another image is built from that base.
#[derive(Clone, Debug, Default)]
pub struct BaseImage {
    /// The base image's reference, as builders record it in annotations.
    pub name: String,
    pub digest: String,
    /// The base image's layers and build history for each platform.
    pub under: BTreeMap<String, BaseLayers>,
}

/// The layers of a base image for one platform.
#[derive(Clone, Debug, Default)]
pub struct BaseLayers {
    /// The layers, lowest first.
    pub layers: Vec<Layer>,
    /// The `history` entries of the base image's configuration.
    pub history: Vec<Value>,
}

impl Default for RecipeConfig {
    fn default() -> Self {
        Self {
            labels: BTreeMap::new(),
            entrypoint: Vec::new(),
            cmd: vec!["/behave".to_owned()],
            user: String::new(),
            ports: Vec::new(),
            health: Vec::new(),
            workdir: String::new(),
            volumes: Vec::new(),
            env: Vec::new(),
            stop_signal: String::new(),
            history: Vec::new(),
        }
    }
}

impl Default for Recipe {
    fn default() -> Self {
        Self {
            behaviour: "sleep".to_owned(),
            platforms: vec!["linux/amd64".to_owned()],
            index: None,
            oci: false,
            attestation: false,
            packages: BTreeMap::new(),
            config: RecipeConfig::default(),
            annotations: BTreeMap::new(),
            annotate: AnnotationTarget::default(),
            created: 1_704_067_200 * SECOND,
            salt: String::new(),
            base: None,
            annotate_base: false,
            layers: Vec::new(),
            compression: Compression::default(),
            size: 0,
            claimed: 0,
        }
    }
}
