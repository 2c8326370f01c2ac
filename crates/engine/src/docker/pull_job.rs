//! The job that makes one node pull an image.

use pinnace_core::swarm::id::{NodeId, ServiceId};
use serde_json::json;

use super::{Docker, DockerError};
use pinnace_core::text::redacted::Redacted;

/// A program that no image has: the node pulls, and nothing of the image runs.
const NO_PROGRAM: &str = "/pinnace-only-pulls";

impl Docker {
    /// Starts the job of a change. Its task is `ready` or has `failed` once the node has the image; otherwise it is `rejected`.
    pub(crate) async fn start_pull(
        &self,
        (name, change): (&str, &str),
        image: &str,
        node: &NodeId,
        login: Option<&Redacted>,
    ) -> Result<ServiceId, DockerError> {
        let template = json!({
            "ContainerSpec": { "Image": image, "Command": [NO_PROGRAM] },
            "Placement": { "Constraints": [format!("node.id=={node}")] },
        });
        self.create_job(name, change, template, login).await
    }
}
