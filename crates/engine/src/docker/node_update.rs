//! Updates and removes nodes. All changes to nodes go through this module.
//!
//! As with services, an update replaces the whole spec, so an omitted label would be lost. The request body is
//! therefore the engine's own JSON text with the edits spliced in.

use std::fmt;

use bytes::Bytes;
use http::Method;
use pinnace_core::plan::{Direction, SpecEdit, Target};
use pinnace_core::swarm::id::NodeId;
use pinnace_core::swarm::{Node, WHOLE_NODE};
use pinnace_core::text::sanitize::clean;
use pinnace_core::time::ClockOffset;
use serde::Deserialize;
use serde_json::Value;
use serde_json::value::RawValue;

use super::client::{Docker, encoded};
use super::error::DockerError;
use super::service_update::SpecEditState;
use super::{json_decoder, splice};

/// A node as read for an update, with its version index and raw spec. The raw spec does not leave this module.
#[derive(Clone)]
pub struct NodeRevision {
    pub node: Node,
    /// The version index to send with an update. The engine refuses the update if the node has changed since.
    pub(crate) index: u64,
    /// The API version of the engine that returned the node.
    api: String,
    raw: String,
    spec: Value,
}

impl fmt::Debug for NodeRevision {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "NodeRevision({} at {})", self.node.hostname, self.index)
    }
}

#[derive(Deserialize)]
struct NodeJson<'a> {
    #[serde(borrow, rename = "Spec")]
    spec: &'a RawValue,
    #[serde(rename = "Version")]
    version: NodeVersion,
}

#[derive(Deserialize)]
struct NodeVersion {
    #[serde(rename = "Index")]
    index: u64,
}

impl NodeRevision {
    fn read(body: &[u8], api: String, offset: ClockOffset) -> Option<Self> {
        let whole: &RawValue = serde_json::from_slice(body).ok()?;
        let NodeJson { spec, version } = serde_json::from_str(whole.get()).ok()?;
        let raw = spec.get().to_owned();
        Some(Self {
            node: json_decoder::node(whole, offset)?,
            index: version.index,
            api,
            spec: serde_json::from_str(&raw).ok()?,
            raw,
        })
    }

    /// Checks whether `edits` have been applied to the node. A removal never counts as applied, because the node still
    /// exists.
    pub fn edit_state(&self, edits: &[SpecEdit]) -> SpecEditState {
        let Some(removal) = edits.iter().find(|edit| edit.path == WHOLE_NODE) else {
            return SpecEditState::of(&self.spec, edits);
        };
        let is_same = removal.before.as_ref().is_some_and(|before| before == self.node.availability.as_str());
        if is_same { SpecEditState::Before } else { SpecEditState::Diverged }
    }
}

impl Docker {
    /// Reads a node with the version index and raw spec that an update needs.
    ///
    /// # Errors
    /// Fails if the node cannot be read or does not exist ([`DockerError::is_not_found`]).
    pub(crate) async fn node_for_update(&self, node_id: &NodeId) -> Result<NodeRevision, DockerError> {
        let what = format!("reading node {}", clean(node_id));
        let (body, api) = self.get_with_api(&what, &format!("/nodes/{}", encoded(node_id))).await?;
        NodeRevision::read(&body, api, self.clock_offset()).ok_or_else(|| DockerError::bad(&what, "it is not a node"))
    }

    /// Applies `edits` to the revision's spec, and posts the result at the revision's version. If an edit is a removal,
    /// removes the node instead.
    pub(crate) async fn post_node(
        &self,
        revision: &NodeRevision,
        edits: &[SpecEdit],
        direction: Direction,
    ) -> Result<(), DockerError> {
        if edits.iter().any(|edit| edit.path == WHOLE_NODE) {
            return self.remove_node(&revision.node).await;
        }
        let what = format!("updating node {}", revision.node.hostname);
        let body =
            splice::splice(&revision.raw, edits, direction).map_err(|refused| DockerError::bad(&what, refused))?;
        self.post_node_spec(&what, revision, body).await
    }

    /// Posts the node's spec unchanged. This only advances the version index, so that a pending update at the old
    /// version can no longer succeed.
    pub(crate) async fn post_node_as_read(&self, revision: &NodeRevision) -> Result<(), DockerError> {
        self.post_node_spec(
            &format!("blocking a pending update of node {}", revision.node.hostname),
            revision,
            revision.raw.clone(),
        )
        .await
    }

    async fn post_node_spec(&self, what: &str, revision: &NodeRevision, body: String) -> Result<(), DockerError> {
        let path = format!("/nodes/{}/update?version={}", encoded(&revision.node.id), revision.index);
        self.post_spec(what, &revision.api, &path, body, &[]).await.map(drop)
    }

    /// Removes a node without forcing, so the engine refuses unless the node is a worker that is down. A removal has no
    /// version check, but is safe to repeat.
    async fn remove_node(&self, node: &Node) -> Result<(), DockerError> {
        let what = format!("removing node {}", node.hostname);
        let path = format!("/nodes/{}", encoded(&node.id));
        match self.write(&what, Method::DELETE, &path, Bytes::new(), &[]).await {
            Err(fault) if !fault.is_not_found() => Err(fault),
            _ => Ok(()),
        }
    }

    /// Checks that no proxy or plugin blocks updates of `target`. The check sends an update without version and spec,
    /// which the engine itself always rejects.
    ///
    /// # Errors
    /// Fails if the update is blocked in front of the engine.
    pub(crate) async fn updates_pass(&self, target: Target<'_>) -> Result<(), DockerError> {
        let (what, path) = match target {
            Target::Service(id) => ("updating services", format!("/services/{}/update", encoded(id))),
            Target::Node(id) => ("updating nodes", format!("/nodes/{}/update", encoded(id))),
            Target::Nothing => return Ok(()),
        };
        match self.write(what, Method::POST, &path, Bytes::new(), &[]).await {
            Err(fault) if matches!(fault.status(), Some(401 | 403 | 405)) => Err(fault),
            _ => Ok(()),
        }
    }
}
