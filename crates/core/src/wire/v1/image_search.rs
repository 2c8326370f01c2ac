//! The output of `pinnace where --json`.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::reference::{Digest, digest_of};
use crate::report::image_search::{ImageUse, NewerBuild, UndecidedImage};
use crate::swarm::id::ChangeId;
use crate::time::Time;

/// The output of `pinnace where --json`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct WhereOutput {
    /// The search term that was given to `pinnace where`.
    pub subject: String,
    /// The clusters, in the order in which they were named.
    pub clusters: Vec<SearchedCluster>,
}

/// The search results for one cluster, in [`WhereOutput`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SearchedCluster {
    pub cluster: String,
    /// The services that have or had the image. Services that are running the image come first.
    pub found: Vec<FoundImage>,
    /// The images that may or may not match the search, because they could not be compared.
    pub undecided: Vec<UndecidedServiceImage>,
    /// The reason why the history of earlier images and their authors is incomplete. Absent if the history is complete.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub gap: Option<String>,
    /// The reason why the cluster did not respond. Absent if the cluster responded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
    /// Advice on how to resolve `error`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hint: Option<String>,
}

/// A service that has or had the searched image, in [`SearchedCluster`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FoundImage {
    /// The group: `database/ID`, `stack/NAME` or `service/NAME`.
    pub group: String,
    pub service: String,
    pub image: String,
    /// The digest in the image reference; `null` if it has only a tag.
    pub digest: Option<Digest>,
    /// The image's state in the service: `running`, `not-running` or `earlier`. An `earlier` image would only come back
    /// with a rollback.
    pub state: String,
    /// The host names of the nodes that run the image, or are known to have run the image.
    pub nodes: Vec<String>,
    /// When the service got the image. If `state` is `earlier`, when the service last had the image.
    pub since: Option<Time>,
    /// True if the service may have had the image since before the time in `since`.
    pub is_least: bool,
    /// The operator or client that deployed the image. `null` if unknown.
    pub by: Option<String>,
    /// The id of the change that deployed the image.
    pub change: Option<ChangeId>,
    /// Whether the image's tag points to a newer build in the registry: `yes`, `no` or `unknown`.
    pub newer_build: String,
    /// The reason why `newer_build` is `unknown`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub newer_build_unknown: Option<String>,
    /// Why the image matches the search if the image's name does not show it: the base image, or a package and its
    /// version.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub detail: Option<String>,
}

/// A service's image that could not be compared with the search term, in [`SearchedCluster`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct UndecidedServiceImage {
    /// The group: `database/ID`, `stack/NAME` or `service/NAME`.
    pub group: String,
    pub service: String,
    pub image: String,
    /// True if the service had this image earlier and has since changed to another image.
    pub is_earlier: bool,
    /// The reason why the image could not be compared with the search term.
    pub reason: String,
}

fn stated(text: &str) -> Option<String> {
    (!text.is_empty()).then(|| text.to_owned())
}

impl From<&ImageUse> for FoundImage {
    fn from(found: &ImageUse) -> Self {
        let newer_build_unknown = match &found.newer {
            NewerBuild::Unknown(reason) => Some(reason.clone()),
            NewerBuild::Exists | NewerBuild::None => None,
        };
        Self {
            group: found.group.to_string(),
            service: found.service.clone(),
            image: found.image.clone(),
            digest: digest_of(&found.image),
            state: found.state.label().to_owned(),
            nodes: found.nodes.clone(),
            since: found.since,
            is_least: found.or_earlier,
            by: stated(&found.by),
            change: found.change.clone(),
            newer_build: found.newer.label().to_owned(),
            newer_build_unknown,
            detail: stated(&found.detail),
        }
    }
}

impl From<&UndecidedImage> for UndecidedServiceImage {
    fn from(undecided: &UndecidedImage) -> Self {
        Self {
            group: undecided.group.to_string(),
            service: undecided.service.clone(),
            image: undecided.image.clone(),
            is_earlier: undecided.is_earlier,
            reason: undecided.reason.clone(),
        }
    }
}
