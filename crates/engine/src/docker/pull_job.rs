//! The job that makes one node pull an image. A global job would be tried again for ever where it fails.

use bytes::Bytes;
use http::Method;
use pinnace_core::swarm::id::{NodeId, ServiceId};
use serde_json::{Value, json};

use super::containers::JOB;
use super::{Docker, DockerError};
use pinnace_core::text::redacted::Redacted;

/// A program that no image has: the node pulls, and nothing of the image runs.
const NO_PROGRAM: &str = "/pinnace-only-pulls";

impl Docker {
    /// Creates a service, and returns its id.
    pub(super) async fn create_job(&self, spec: &Value, login: Option<&Redacted>) -> Result<ServiceId, DockerError> {
        let what = "running a job";
        let headers: Vec<_> = login.map(|header| ("x-registry-auth", header.reveal().to_owned())).into_iter().collect();
        let made = self.write(what, Method::POST, "/services/create", Bytes::from(spec.to_string()), &headers).await?;
        let made: Value = serde_json::from_slice(&made).map_err(|error| DockerError::bad(what, error))?;
        Ok(made["ID"].as_str().unwrap_or_default().into())
    }

    /// Starts the job of a change. Its task is `ready` or has `failed` once the node has the image; otherwise it is `rejected`.
    pub(crate) async fn start_pull(
        &self,
        (name, change): (&str, &str),
        image: &str,
        node: &NodeId,
        login: Option<&Redacted>,
    ) -> Result<ServiceId, DockerError> {
        let labels = json!({ JOB: change });
        let spec = json!({
            "Name": name, "Labels": labels, "Mode": { "ReplicatedJob": {} },
            "TaskTemplate": {
                "ContainerSpec": { "Image": image, "Command": [NO_PROGRAM], "Labels": labels, "StopSignal": "SIGKILL" },
                "Placement": { "Constraints": [format!("node.id=={node}")] },
                "RestartPolicy": { "Condition": "none" },
            },
        });
        self.create_job(&spec, login).await
    }
}
