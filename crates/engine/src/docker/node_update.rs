//! The only way to change a node.
//!
//! The engine replaces a node's whole spec too: what is left out of it, such as a label, is lost. So the body is again
//! the engine's own text, except for the edits.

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

/// A node at one version, read for an update, with its raw spec. The raw spec does not leave this module.
#[derive(Clone)]
pub struct NodeRevision {
    pub node: Node,
    /// The version index that a post uses.
    pub(crate) index: u64,
    /// The API version of the engine that it was read from.
    api: String,
    raw: String,
    spec: Value,
}

impl fmt::Debug for NodeRevision {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "NodeRevision({} at {})", self.node.hostname, self.index)
    }
}

/// The outer fields of a node that an update needs.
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

    /// Returns the state of the edited places. A node that exists is not removed, so a removal is at its start.
    pub fn edit_state(&self, edits: &[SpecEdit]) -> SpecEditState {
        let Some(removal) = edits.iter().find(|edit| edit.path == WHOLE_NODE) else {
            return SpecEditState::of(&self.spec, edits);
        };
        let is_same = removal.before.as_ref().is_some_and(|before| before == self.node.availability.as_str());
        if is_same { SpecEditState::Before } else { SpecEditState::Diverged }
    }
}

impl Docker {
    /// Reads a node for an update.
    ///
    /// # Errors
    /// A fault if it cannot be read or does not exist ([`DockerError::is_not_found`]).
    pub(crate) async fn node_for_update(&self, node_id: &NodeId) -> Result<NodeRevision, DockerError> {
        let what = format!("reading node {}", clean(node_id));
        let (body, api) = self.get_with_api(&what, &format!("/nodes/{}", encoded(node_id))).await?;
        NodeRevision::read(&body, api, self.clock_offset()).ok_or_else(|| DockerError::bad(&what, "it is not a node"))
    }

    /// Posts the spec that was read, with these edits applied, at the version that was read; or removes the node.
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

    /// Posts the unchanged spec at the version that was read: a fencing write, which only moves the version.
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

    /// Removes a node, never by force: the engine refuses unless it is a worker that is down. A removal has no version, but
    /// whoever repeats it finds no node any more.
    async fn remove_node(&self, node: &Node) -> Result<(), DockerError> {
        let what = format!("removing node {}", node.hostname);
        let path = format!("/nodes/{}", encoded(&node.id));
        match self.write(&what, Method::DELETE, &path, Bytes::new(), &[]).await {
            Err(fault) if !fault.is_not_found() => Err(fault),
            _ => Ok(()),
        }
    }

    /// Checks that updates of an object reach the engine, by one without version and spec, which it always refuses.
    ///
    /// # Errors
    /// A fault if a filter before the engine refuses updates.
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
