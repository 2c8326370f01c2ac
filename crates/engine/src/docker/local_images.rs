//! The images of the connected engine. The swarm has only the text of a spec; the engine of a node knows the build.

use pinnace_core::history::rebuilt::is_bound_to;
use pinnace_core::image::registry::{Build, LocalImage};
use pinnace_core::plan::Rebuilt;
use pinnace_core::reference::{Digest, ImageRef};
use pinnace_core::swarm::Service;
use pinnace_core::time::Time;
use serde::Deserialize as _;
use serde_json::Value;

use super::DockerError;
use super::client::{Docker, filters};

const TASK: &str = "com.docker.swarm.task.id";
/// The most images of a repository that are looked at, the newest first.
const MOST: usize = 200;

impl Docker {
    async fn image_json(&self, reference: &str) -> Result<Option<Value>, DockerError> {
        match self.get("reading an image", &format!("/images/{reference}/json")).await {
            Err(DockerError::Http { status: 404, message, .. }) if message.contains("No such image") => Ok(None),
            read => read.map(Some),
        }
    }

    /// Returns the image that this engine has under a name.
    pub(crate) async fn local_image(&self, reference: &str) -> Result<Option<LocalImage>, DockerError> {
        let Some(image) = self.image_json(reference).await? else { return Ok(None) };
        let id = image["Id"]
            .as_str()
            .and_then(Digest::parse)
            .ok_or_else(|| DockerError::bad("reading an image", "it has no id"))?;
        let created = image["Created"].as_str().and_then(Time::parse);
        let build = Build::new(id, created, |key| image["Config"]["Labels"][key].as_str());
        Ok(Some(LocalImage { is_built_here: is_built_here(&image), build }))
    }

    /// Lists the tags under which this engine has built images for a repository, the newest last.
    pub(crate) async fn built_tags(&self, repository: &str) -> Result<Vec<String>, DockerError> {
        let Ok(wanted) = ImageRef::parse(repository) else { return Ok(Vec::new()) };
        let query = filters(&[("reference", &[repository])]);
        let mut images: Vec<Value> = self.get("reading the images", &format!("/images/json?{query}")).await?;
        images.sort_by_key(|image| image["Created"].as_i64());
        let mut tags = Vec::new();
        for image in &images[images.len().saturating_sub(MOST)..] {
            // The list does not say where an image came from.
            if self
                .local_image(image["Id"].as_str().unwrap_or_default())
                .await?
                .is_some_and(|local| local.is_built_here)
            {
                let names = Vec::<String>::deserialize(&image["RepoTags"]).unwrap_or_default();
                let names = names.iter().filter_map(|name| ImageRef::parse(name).ok());
                tags.extend(names.filter(|name| name.same_repository(&wanted)).filter_map(|name| name.tag));
            }
        }
        Ok(tags)
    }

    /// Returns the id and each `repository@digest` of the image of a task's container; none if this engine does not have the container.
    pub(crate) async fn build_of(&self, task: &str) -> Result<Vec<String>, DockerError> {
        let query = filters(&[("label", &[format!("{TASK}={task}").as_str()])]);
        let all: Vec<Value> = self.get("reading the containers", &format!("/containers/json?all=1&{query}")).await?;
        let container = all.iter().find(|one| one["Labels"][TASK] == task);
        let Some(id) = container.and_then(|one| Digest::parse(one["ImageID"].as_str()?)) else { return Ok(Vec::new()) };
        let image = self.image_json(id.as_str()).await?.unwrap_or_default();
        let digests = Vec::<String>::deserialize(&image["RepoDigests"]).unwrap_or_default();
        Ok([id.to_string()].into_iter().chain(digests).collect())
    }

    /// Returns what this engine has built under a name, if it is the only node for a service.
    pub(super) async fn built_for(
        &self,
        service: &Service,
        name: &ImageRef,
    ) -> Result<Option<LocalImage>, DockerError> {
        // A proxy may refuse the call, and the image then counts as any other.
        let Some(local) = self.local_image(&name.text).await.ok().flatten().filter(|local| local.is_built_here) else {
            return Ok(None);
        };
        let (info, nodes) = tokio::try_join!(self.info(), self.nodes())?;
        Ok(is_bound_to(&info.engine.node, service, nodes.iter()).then_some(local))
    }

    /// Compares that with what a service runs by this name.
    pub(super) async fn rebuilt(
        &self,
        service: &Service,
        name: &ImageRef,
        local: &LocalImage,
    ) -> Result<Option<Rebuilt>, DockerError> {
        let tasks = self.tasks_of(&service.id).await?;
        let witnessed = match Rebuilt::witness(service, name, &tasks) {
            Some(task) => self.build_of(&task.id).await?,
            None => Vec::new(),
        };
        Ok(Rebuilt::between(service, name, local, &witnessed))
    }
}

/// The classic store gives a digest only to what was pulled or pushed. containerd's gives one to every image: there, only what
/// `docker commit` or the classic builder made has a parent, and since API 1.53 builds and pulls are on record.
fn is_built_here(image: &Value) -> bool {
    let has = |list: &Value| list.as_array().is_some_and(|list| !list.is_empty());
    if image["Descriptor"].is_null() {
        return image.get("RepoTags").is_some() && !has(&image["RepoDigests"]);
    }
    let has_parent = image["Parent"].as_str().is_some_and(|parent| !parent.is_empty());
    (has_parent || has(&image["Identity"]["Build"])) && !has(&image["Identity"]["Pull"])
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn an_image_was_built_here_only_if_its_store_says_so() {
        let of_containerd = |parent: &str, identity: Value| json!({ "RepoTags": ["a:1"], "RepoDigests": ["a@sha256:1"], "Descriptor": {}, "Parent": parent, "Identity": identity });
        for (image, expected) in [
            (json!({ "RepoTags": ["a:1"], "RepoDigests": [] }), true),
            (json!({ "RepoTags": ["a:1"], "RepoDigests": ["b@sha256:1"] }), false),
            (json!({}), false),
            (of_containerd("", Value::Null), false),
            (of_containerd("sha256:2", Value::Null), true),
            (of_containerd("", json!({ "Build": [{}] })), true),
            (of_containerd("", json!({ "Build": [{}], "Pull": [{}] })), false),
        ] {
            assert_eq!(is_built_here(&image), expected, "{image}");
        }
    }
}
