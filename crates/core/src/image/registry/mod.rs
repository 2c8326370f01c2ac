//! Facts: the answers of registries, credential stores, the Docker Engine and the version manifest.
//!
//! A [`Fact`] is unknown, pending, known or failed. An unknown fact is never treated as "does not exist". This crate
//! does no I/O, so code that lacks a fact returns a [`FactQuery`]. The caller looks up the answer (`fact_lookup.rs` in
//! the engine crate), stores the resulting [`FactUpdate`], and calls the code again.
//!
//! Start at [`Facts`], a single map from query to answer. The kind of a query determines when the answer expires
//! (`Expiry` in `fact_query.rs`).
//!
//! The other files hold the values in the answers, and the conclusions drawn from them:
//!
//! - `image_info.rs`: an image's manifest, configuration, files and packages.
//! - `build.rs`, `known_builds.rs` and `inherited_date.rs`: when an image was built, and from which commit.
//! - `base_image.rs`: whether an image's base image is outdated.
//! - `tags/` and `typed_tag.rs`: the order of a repository's tags, and the tag that a user means.
//! - `signature.rs`: who must have signed an image.
//! - `version_manifest.rs`: pgEdge's list of tested images.
//! - `lookup_error.rs` and `lookup_diagnosis.rs`: why a lookup failed, and what to do next.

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
pub use fact_query::{ChangedFilesQuery, FactQuery};
pub use fact_update::FactUpdate;
pub use facts::Facts;
pub(crate) use facts::{built, is_answered};
pub(crate) use image_info::{BASE_NAME, named_base};
pub use image_info::{
    BuildStep, FileEntry, ImageConfig, ImageFileKind, ImageFilesState, ImageInfo, ImageLayer, IndexEntry,
    LayerReadProgress, Package, PackageList, PlatformPackages,
};
pub(crate) use inherited_date::has_inherited_date;
pub use known_builds::builds_without_shared_commits;
pub use lookup_error::LookupError;
use serde::{Deserialize, Serialize};
pub use version_manifest::{
    POSTGRES, REPOSITORY_HOST, Stability, VersionEntry, VersionManifest, VersionManifestError, VersionManifestOrigin,
};

use crate::reference::{Digest, Platform};
use crate::time::Time;

/// How many images a listing looks up by default at a registry that limits pulls. The number is small because Docker
/// Hub allows 100 pulls in six hours.
pub const FEW_PULLS: usize = 2;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum FactSource {
    Registry,
    /// The engine's `/distribution` endpoint.
    Engine,
    /// Data that a person or a vendor maintains, such as pgEdge's version manifest or the operator's stored
    /// credentials.
    #[serde(rename = "written")]
    Curated,
}

/// The state of a query: not sent, pending, answered or failed. An answer carries its time and source.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Fact<T> {
    /// The query was never sent. This does not mean that the queried object is absent.
    #[default]
    Unknown,
    Pending,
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

    pub fn answered(&self) -> bool {
        matches!(self, Self::Known { .. } | Self::Failed { .. })
    }
}

/// The result of resolving an image reference: the digest that the reference points to, and the supported platforms.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ResolvedImage {
    /// The digest of the index, or of the image's manifest if there is no index.
    pub digest: Digest,
    /// The platforms that the image supports, excluding attestations. `None` means unknown, not unsupported.
    pub platforms: Option<Vec<Platform>>,
    /// The compressed size of one platform's layers, in bytes. `None` if finding the size would take more requests.
    #[serde(default)]
    pub size: Option<u64>,
    /// The digests of the images that an index lists. Empty for a single manifest, and in an answer from
    /// the engine.
    #[serde(default)]
    pub children: Vec<Digest>,
    /// Platforms of the swarm's nodes that the image's index lists, but whose manifests are missing from the registry.
    /// A missing layer is not detected here. Only an actual pull reveals it, for example with `--pull-first`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub lost: Vec<Platform>,
    /// The registry's request limit, if it reports one.
    #[serde(default)]
    pub allowance: Option<RateLimit>,
}

impl ResolvedImage {
    /// Creates a result with only a digest and platforms, which is all that the Docker Engine reports.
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
    /// True if at least a quarter of the limit remains after `requests` more requests. That quarter is reserved for the
    /// nodes' pulls.
    pub(crate) fn can_spare(self, requests: u64) -> bool {
        self.remaining.saturating_sub(requests).saturating_mul(4) >= self.limit
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tags {
    pub names: Vec<String>,
    /// True if the registry has more tags than were read.
    pub cut: bool,
    /// True if the registry may keep only the images that were pulled last, and counts reading an image as a pull.
    #[serde(skip)]
    pub retains_by_pulls: bool,
    /// The commit tags whose build metadata this machine has read before, each with that metadata.
    #[serde(skip)]
    pub dated: Vec<(String, Build)>,
    /// Commit tags with no known build time that have appeared since this machine first listed the repository.
    #[serde(skip)]
    pub added: Vec<String>,
}
