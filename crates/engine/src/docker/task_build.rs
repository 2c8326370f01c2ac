//! The build that a task runs. The swarm has only the text of its spec; the engine of its node knows the image.

use pinnace_core::reference::Digest;
use serde::Deserialize as _;
use serde_json::Value;

use super::DockerError;
use super::client::{Docker, filters};

const TASK: &str = "com.docker.swarm.task.id";

impl Docker {
    /// Returns each `repository@digest` of the image of a task's container; none if this engine does not have the container.
    pub(crate) async fn build_of(&self, task: &str) -> Result<Vec<String>, DockerError> {
        let query = filters(&[("label", &[format!("{TASK}={task}").as_str()])]);
        let all: Vec<Value> = self.get("reading the containers", &format!("/containers/json?all=1&{query}")).await?;
        let container = all.iter().find(|one| one["Labels"][TASK] == task);
        let Some(id) = container.and_then(|one| Digest::parse(one["ImageID"].as_str()?)) else { return Ok(Vec::new()) };
        let image: Value = self.get("reading an image", &format!("/images/{id}/json")).await?;
        Ok(Vec::deserialize(&image["RepoDigests"]).unwrap_or_default())
    }
}
