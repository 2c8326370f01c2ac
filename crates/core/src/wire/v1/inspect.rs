//! The output of `pinnace inspect --json`.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::image::contract_check::ContractViolation;
use crate::image::registry::{FileEntry, ImageConfig, ImageLayer};
use crate::reference::{Digest, Platform};
use crate::time::Time;

/// The output of `pinnace inspect --json` for one image.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ImageInspectOutput {
    /// The reference as given on the command line.
    pub image: String,
    /// The digest that the reference resolves to: of the index, or of the image manifest if there is no index.
    pub digest: Digest,
    /// The media type of the index or manifest that `digest` identifies.
    pub media_type: String,
    /// The image of each platform. An image without an index has a single entry.
    pub platforms: Vec<InspectPlatformImage>,
    /// The kinds of the index entries that are not images, such as `attestation-manifest`.
    pub others: Vec<String>,
    /// The platform that `created`, `layers`, `config` and `files` belong to.
    pub platform: Option<Platform>,
    /// The build time. `null` if the image does not record one.
    pub created: Option<Time>,
    /// The annotations of the index and of the image's manifest. The manifest's values take precedence.
    pub annotations: BTreeMap<String, String>,
    /// The layers, the lowest first.
    pub layers: Vec<ImageLayer>,
    /// The image configuration, without the values of environment variables.
    pub config: ImageConfig,
    /// Whether the image was built on the current build of its base image.
    pub base: InspectBase,
    /// The result of the contract check; `null` unless a contract was given.
    pub contract: Option<InspectContractResult>,
    /// The files in the image's layers. Absent unless `--files` was given.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub files: Option<Vec<FileEntry>>,
    /// The result of verifying the image's signature. Absent unless a trust rule covers the image.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub signature: Option<InspectSignature>,
}

/// Who signed an image, or why no signature was accepted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct InspectSignature {
    pub signer: Option<String>,
    pub why: Option<String>,
}

/// One platform's image in [`ImageInspectOutput`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct InspectPlatformImage {
    /// The platform; `null` if the index and the image name none.
    pub platform: Option<Platform>,
    /// The variant of the architecture (`v8`); may be empty.
    pub variant: String,
    /// The digest of the image manifest.
    pub digest: Digest,
    /// The compressed size of the layers in bytes; `null` if it could not be read.
    pub size: Option<u64>,
}

/// The result of comparing an image with its base image, in [`ImageInspectOutput`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct InspectBase {
    /// The state: `up-to-date`, `outdated` or `unknown`.
    pub state: String,
    /// The reference of the base image, if known.
    pub name: Option<String>,
    /// The digest that the base image's tag currently points to.
    pub digest: Option<Digest>,
    /// When the current base image was built. `null` unless `state` is `outdated` and the time is known.
    pub since: Option<Time>,
    /// The reason why the state is unknown.
    pub why: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct InspectContractResult {
    pub name: String,
    /// True if the image satisfies every rule in the contract file. `null` if some rules could not be checked and no
    /// rule is known to be broken.
    pub kept: Option<bool>,
    pub violations: Vec<ContractViolation>,
}
