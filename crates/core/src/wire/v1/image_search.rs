//! The output of `pinnace where --json`.

use serde::{Deserialize, Serialize};

use crate::reference::{Digest, digest_of};
use crate::report::image_search::{ImageUse, NewerBuild, UndecidedImage};
use crate::swarm::id::ChangeId;
use crate::time::Time;

/// The output of `pinnace where --json`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WhereOutput {
    /// What was searched for.
    pub subject: String,
    /// The clusters, in the order in which they were named.
    pub clusters: Vec<SearchedCluster>,
}

/// A cluster in [`WhereOutput`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SearchedCluster {
    /// The name of the cluster.
    pub cluster: String,
    /// The services that have the image or had it, those that run it first.
    pub found: Vec<FoundImage>,
    /// The images of which it is not known whether they are the searched one.
    pub undecided: Vec<UndecidedServiceImage>,
    /// The reason why earlier images and their authors are not completely known; absent if they are.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub gap: Option<String>,
    /// The reason why the cluster did not answer; absent if it did.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
    /// What to do about it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hint: Option<String>,
}

/// A service with the image in [`SearchedCluster`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FoundImage {
    /// The group: `database/ID`, `stack/NAME` or `service/NAME`.
    pub group: String,
    /// The service's name.
    pub service: String,
    /// The image reference.
    pub image: String,
    /// The digest in the image reference; `null` if it has only a tag.
    pub digest: Option<Digest>,
    /// `running`, `not-running`, or `earlier`: only a rollback brings it back.
    pub state: String,
    /// The host names of the nodes that run it, or are known to have run it.
    pub nodes: Vec<String>,
    /// The time since which the service has the image; if `earlier`, the time at which it last had it.
    pub since: Option<Time>,
    /// Set if the service may have the image for longer than that.
    pub is_least: bool,
    /// The operator or client that brought it; `null` if that is not known.
    pub by: Option<String>,
    /// The id of the change that brought it.
    pub change: Option<ChangeId>,
    /// Whether its tag names a newer build now: `yes`, `no` or `unknown`.
    pub newer_build: String,
    /// The reason why that is unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub newer_build_unknown: Option<String>,
    /// The reason why the image matches, if its name does not say it: its base image, or the package with its version.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub detail: Option<String>,
}

/// An image in [`SearchedCluster`] that could not be compared.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct UndecidedServiceImage {
    /// The group: `database/ID`, `stack/NAME` or `service/NAME`.
    pub group: String,
    /// The service's name.
    pub service: String,
    /// The image reference.
    pub image: String,
    /// Set if the service had the image earlier, and has another one now.
    pub is_earlier: bool,
    /// The reason why it could not be compared.
    pub reason: String,
}

fn stated(text: &str) -> Option<String> {
    (!text.is_empty()).then(|| text.to_owned())
}

impl From<&ImageUse> for FoundImage {
    fn from(one: &ImageUse) -> Self {
        let newer_build_unknown = match &one.newer {
            NewerBuild::Unknown(reason) => Some(reason.clone()),
            NewerBuild::Exists | NewerBuild::None => None,
        };
        Self {
            group: one.group.to_string(),
            service: one.service.clone(),
            image: one.image.clone(),
            digest: digest_of(&one.image),
            state: one.state.label().to_owned(),
            nodes: one.nodes.clone(),
            since: one.since,
            is_least: one.or_earlier,
            by: stated(&one.by),
            change: one.change.clone(),
            newer_build: one.newer.label().to_owned(),
            newer_build_unknown,
            detail: stated(&one.detail),
        }
    }
}

impl From<&UndecidedImage> for UndecidedServiceImage {
    fn from(one: &UndecidedImage) -> Self {
        Self {
            group: one.group.to_string(),
            service: one.service.clone(),
            image: one.image.clone(),
            is_earlier: one.is_earlier,
            reason: one.reason.clone(),
        }
    }
}
