//! Facts about images from their registries, each with its time and source.

mod base_image;
mod build;
mod fact_query;
mod fact_update;
mod facts;
mod image_info;
mod inherited_date;
mod known_builds;
pub(crate) mod lookup_diagnosis;
mod lookup_error;
pub mod signature;
pub mod tags;
pub mod typed_tag;
mod version_manifest;

pub use base_image::BaseStatus;
pub(crate) use base_image::base_verdict;
pub(crate) use base_image::{BASE_DIGEST, Undecided, is_layered_on, names_base};
pub use build::{Build, FIRST_TIME, LocalImage, LocalOrigin, RunningBuild};
pub use fact_query::FactQuery;
pub use fact_update::FactUpdate;
pub use facts::Facts;
pub(crate) use facts::{built, is_answered};
pub(crate) use image_info::{BASE_NAME, named_base};
pub use image_info::{
    BuildStep, FileEntry, FileKind, ImageConfig, ImageFilesState, ImageInfo, ImageLayer, IndexEntry, LayerReadProgress,
    Package, PackageList, PlatformPackages,
};
pub(crate) use inherited_date::has_inherited_date;
pub use known_builds::builds_apart;
pub use lookup_error::LookupError;
use serde::{Deserialize, Serialize};
pub use version_manifest::{
    POSTGRES, REPOSITORY_HOST, Stability, VersionEntry, VersionManifest, VersionManifestError, VersionManifestOrigin,
};

use crate::reference::{Digest, Platform};
use crate::time::Time;

/// The number of images that a list looks up unasked at a registry that counts pulls: Docker Hub allows 100 in six hours.
pub const FEW_PULLS: usize = 2;

/// The party that a fact was learned from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum FactSource {
    Registry,
    /// The engine's `/distribution` endpoint.
    Engine,
    /// A list that a person or a vendor maintains: a file, a URL, or the built-in list.
    #[serde(rename = "written")]
    Curated,
}

/// The state of a query: its answer or failure, with time and source.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Fact<T> {
    /// A query that was never sent.
    #[default]
    Unknown,
    Pending,
    /// An answer.
    Known {
        value: T,
        at: Time,
        via: FactSource,
    },
    Failed {
        why: LookupError,
        at: Time,
    },
}

impl<T> Fact<T> {
    pub fn known(&self) -> Option<&T> {
        match self {
            Self::Known { value, .. } => Some(value),
            _ => None,
        }
    }

    pub fn failed(&self) -> Option<&LookupError> {
        match self {
            Self::Failed { why, .. } => Some(why),
            _ => None,
        }
    }

    /// Returns whether the query has succeeded or failed.
    pub fn answered(&self) -> bool {
        matches!(self, Self::Known { .. } | Self::Failed { .. })
    }
}

/// The digest that a reference names, with its platforms.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ResolvedImage {
    /// The digest of the index, or of the image's manifest if there is no index.
    pub digest: Digest,
    /// The supported platforms, without attestations. `None` means that they are unknown, not that there are none.
    pub platforms: Option<Vec<Platform>>,
    /// The compressed size of all layers of one platform, in bytes; `None` if it needs further requests.
    #[serde(default)]
    pub size: Option<u64>,
    /// The digests of the images that an index lists. Empty for a single manifest, and in an answer from
    /// the engine.
    #[serde(default)]
    pub children: Vec<Digest>,
    /// The platforms of the swarm's nodes that an index lists, and whose images the registry lacks.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub lost: Vec<Platform>,
    /// The registry's request limit, if it reports one.
    #[serde(default)]
    pub allowance: Option<RateLimit>,
}

impl ResolvedImage {
    /// Creates a fact from a digest and platforms only, as the engine reports them.
    pub fn new(digest: Digest, platforms: Option<Vec<Platform>>) -> Self {
        Self { digest, platforms, size: None, children: Vec::new(), lost: Vec::new(), allowance: None }
    }
}

/// A registry's request limit for this client (headers `RateLimit-Limit` and `RateLimit-Remaining`; Docker
/// Hub's limits are described at `docs.docker.com/docker-hub/usage/pulls`).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RateLimit {
    /// The number of requests allowed in a window.
    pub limit: u64,
    /// The number of requests left in the current window.
    pub remaining: u64,
    /// The length of the window in seconds, if reported.
    pub window: Option<u64>,
}

impl RateLimit {
    /// Returns whether a quarter is left after so many requests. That is kept for the pulls of the nodes.
    pub(crate) fn can_spare(self, requests: u64) -> bool {
        self.remaining.saturating_sub(requests).saturating_mul(4) >= self.limit
    }
}

/// The tags of a repository, as the registry lists them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tags {
    pub names: Vec<String>,
    /// True if the registry has more tags than were read.
    pub cut: bool,
    /// The builds of the commits' tags that this machine has read before.
    #[serde(skip)]
    pub dated: Vec<(String, Build)>,
    /// The commits' tags without a date that have appeared since this machine first listed the repository.
    #[serde(skip)]
    pub added: Vec<String>,
}
