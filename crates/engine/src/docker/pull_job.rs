//! The helper job that makes one node pull an image.

use pinnace_core::swarm::id::{NodeId, ServiceId};
use serde_json::json;

use super::{Docker, DockerError};
use pinnace_core::text::redacted::Redacted;

/// A command that exists in no image, so that the node pulls the image but runs none of its code.
const NO_PROGRAM: &str = "/pinnace-only-pulls";

impl Docker {
    /// Starts a helper job that pulls `image` on `node`. The job's task becomes `ready` or `failed` once the node has
    /// the image, and `rejected` if the pull fails.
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
