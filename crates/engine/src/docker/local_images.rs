//! Inspects the images on the connected node. The swarm stores only an image's name, and only a node's engine knows
//! which build that name refers to.

use pinnace_core::history::rebuilt::is_bound_to;
use pinnace_core::image::registry::{Build, LocalImage, LocalOrigin, RunningBuild, Tags};
use pinnace_core::plan::Rebuilt;
use pinnace_core::reference::{Digest, ImageRef};
use pinnace_core::swarm::Service;
use pinnace_core::text::hash::hex;
use pinnace_core::time::Time;
use serde::Deserialize as _;
use serde_json::Value;
use sha2::{Digest as _, Sha256};

use super::DockerError;
use super::client::{Docker, filters};
use crate::image_config::run_settings;

const TASK: &str = "com.docker.swarm.task.id";
/// The maximum number of images that are inspected for one repository. The newest images are chosen.
const MOST: usize = 200;

impl Docker {
    pub(super) async fn image_json(&self, reference: &str) -> Result<Option<Value>, DockerError> {
        match self.get("reading an image", &format!("/images/{reference}/json?manifests=1")).await {
            Err(DockerError::Http { status: 404, message, .. }) if message.contains("No such image") => Ok(None),
            read => read.map(Some),
        }
    }

    /// Inspects an image on the connected node. Returns `None` if the node has no such image.
    pub(crate) async fn local_image(&self, reference: &str) -> Result<Option<LocalImage>, DockerError> {
        let Some(image) = self.image_json(reference).await? else { return Ok(None) };
        let id = image["Id"]
            .as_str()
            .and_then(Digest::parse)
            .ok_or_else(|| DockerError::bad("reading an image", "the image id is missing"))?;
        let created = image["Created"].as_str().and_then(Time::parse);
        let build = Build::new(id, created, |key| image["Config"]["Labels"][key].as_str());
        let config = image.get("Config").map(|config| Box::new(run_settings(config)));
        Ok(Some(LocalImage { origin: origin(&image), build, contents: contents(&image), config }))
    }

    /// Determines whether the connected node may have built or tagged an image itself. Unlike `local_image`, this
    /// counts a build as local even after it was pushed.
    pub async fn own_origin(&self, id: &str) -> Result<LocalOrigin, DockerError> {
        let Some(image) = self.image_json(id).await? else { return Ok(LocalOrigin::Unknown) };
        let tagged = image["Metadata"]["LastTagTime"].as_str().and_then(Time::parse);
        // In Docker's classic image store, a pull leaves `LastTagTime` at zero.
        let was_tagged = image["Descriptor"].is_null() && tagged.is_some_and(|time| time > Time(0));
        let was_built = image["Identity"]["Build"].as_array().is_some_and(|builds| !builds.is_empty());
        Ok(if was_tagged || was_built { LocalOrigin::Built } else { origin(&image) })
    }

    /// Returns the repository from which the image `id` was pulled. Only containerd's image store records that, from
    /// API 1.53 on.
    pub async fn pulled_from(&self, id: &str) -> Result<Option<String>, DockerError> {
        let image = self.image_json(id).await?.unwrap_or_default();
        Ok(image["Identity"]["Pull"][0]["Repository"].as_str().map(pinnace_core::text::sanitize::clean))
    }

    /// Lists the tags of `repository` whose images may have been built on the connected node, with the newest last.
    pub(crate) async fn built_tags(&self, repository: &str) -> Result<Tags, DockerError> {
        let Ok(wanted) = ImageRef::parse(repository) else { return Ok(Tags::default()) };
        let query = filters(&[("reference", &[repository])]);
        let mut images: Vec<Value> = self.get("reading the images", &format!("/images/json?{query}")).await?;
        images.sort_by_key(|image| image["Created"].as_i64());
        let mut tags = Vec::new();
        for image in &images[images.len().saturating_sub(MOST)..] {
            // The list does not show where an image came from, so inspect each image.
            if self
                .local_image(image["Id"].as_str().unwrap_or_default())
                .await?
                .is_some_and(|local| local.origin != LocalOrigin::Registry)
            {
                let names = Vec::<String>::deserialize(&image["RepoTags"]).unwrap_or_default();
                let names = names.iter().filter_map(|name| ImageRef::parse(name).ok());
                tags.extend(names.filter(|name| name.same_repository(&wanted)).filter_map(|name| name.tag));
            }
        }
        Ok(Tags { names: tags, cut: images.len() > MOST, ..Tags::default() })
    }

    /// Identifies the image that a task's container was created from. The result is empty if the container is not on
    /// the connected node.
    pub(crate) async fn build_of(&self, task: &str) -> Result<RunningBuild, DockerError> {
        let query = filters(&[("label", &[format!("{TASK}={task}").as_str()])]);
        let all: Vec<Value> = self.get("reading the containers", &format!("/containers/json?all=1&{query}")).await?;
        let Some(container) = all.iter().find(|container| container["Labels"][TASK] == task) else {
            return Ok(RunningBuild::default());
        };
        let Some(id) = digest(&container["ImageID"]) else { return Ok(RunningBuild::default()) };
        // The containerd image store deletes an image when its tag is rebuilt. After that, only the container records
        // the manifest's digest.
        let image = self.image_json(id.as_str()).await?.unwrap_or_default();
        let mut contents = contents(&image);
        contents.extend(digest(&container["ImageManifestDescriptor"]["digest"]));
        let names = Vec::<String>::deserialize(&image["RepoDigests"]).unwrap_or_default();
        Ok(RunningBuild { id: Some(id), names, contents })
    }

    /// Returns the image `name` if it may have been built on the connected node, and `service` can run only on that
    /// node.
    pub(super) async fn built_for(
        &self,
        service: &Service,
        name: &ImageRef,
    ) -> Result<Option<LocalImage>, DockerError> {
        // A proxy may refuse the call. The image is then treated as an ordinary registry image.
        let local = self.local_image(&name.text).await.ok().flatten();
        let Some(local) = local.filter(|local| local.origin != LocalOrigin::Registry) else { return Ok(None) };
        let (info, nodes) = tokio::try_join!(self.info(), self.nodes())?;
        Ok(is_bound_to(&info.engine.node, service, nodes.iter()).then_some(local))
    }

    /// Compares the local image `name` with the build that the service runs. Returns `None` unless the image has been
    /// rebuilt since.
    pub(super) async fn rebuilt(
        &self,
        service: &Service,
        name: &ImageRef,
        local: &LocalImage,
    ) -> Result<Option<Rebuilt>, DockerError> {
        let tasks = self.tasks_of(&service.id).await?;
        let witnessed = match Rebuilt::witness(service, name, &tasks) {
            Some(task) => self.build_of(&task.id).await?,
            None => RunningBuild::default(),
        };
        if let Some(rebuilt) = Rebuilt::between(service, name, local, &witnessed) {
            return Ok(Some(rebuilt));
        }

        // A restarted task picks up the new build through its tag. A rollback needs the build that was deployed, so
        // look at the first task.
        let started = tasks.iter().filter(|task| service.is_revision_of(task) && task.container.is_some());
        let Some(first) = started.min_by_key(|task| task.created).filter(|task| task.state.is_over()) else {
            return Ok(None);
        };
        let Some(rebuilt) = Rebuilt::between(service, name, local, &self.build_of(&first.id).await?) else {
            return Ok(None);
        };
        let Some(deployed) = &rebuilt.replaced_id else { return Ok(None) };
        Ok(self.local_image(deployed.as_str()).await?.map(|_| rebuilt))
    }
}

fn digest(text: &Value) -> Option<Digest> {
    Digest::parse(text.as_str()?)
}

/// Returns digests that identify an image's content: a hash of its layers and configuration, and the digests of its
/// manifests (listed since API 1.48).
fn contents(image: &Value) -> Vec<Digest> {
    let manifests = image["Manifests"].as_array().into_iter().flatten().filter(|manifest| manifest["Kind"] == "image");
    let mut all: Vec<Digest> = manifests.filter_map(|manifest| digest(&manifest["ID"])).collect();
    if image["RootFS"]["Layers"].is_array() {
        let whole = serde_json::json!([image["RootFS"], image["Config"], image["Architecture"]]).to_string();
        all.extend(Digest::parse(&format!("sha256:{}", hex(&Sha256::digest(whole)))));
    }
    all
}

/// Infers from an image's inspect JSON whether the image was built locally or came from a registry.
///
/// The classic image store gives a digest only to images that were pulled or pushed. The containerd store gives every
/// image a digest, but records builds and pulls since API 1.53. On older engines, a parent image or an exporter's
/// annotations reveal some of the local builds.
fn origin(image: &Value) -> LocalOrigin {
    let has = |list: &Value| list.as_array().is_some_and(|list| !list.is_empty());
    if image["Descriptor"].is_null() {
        let is_built = image.get("RepoTags").is_some() && !has(&image["RepoDigests"]);
        return if is_built { LocalOrigin::Built } else { LocalOrigin::Registry };
    }
    let has_parent = image["Parent"].as_str().is_some_and(|parent| !parent.is_empty());
    if has(&image["Identity"]["Pull"]) {
        LocalOrigin::Registry
    } else if has_parent || has(&image["Identity"]["Build"]) || image["Descriptor"]["annotations"].is_object() {
        LocalOrigin::Built
    } else {
        LocalOrigin::Unknown
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn an_image_was_built_here_only_if_its_store_says_so() {
        use LocalOrigin::{Built, Registry, Unknown};
        let of_containerd = |parent: &str, identity: Value| json!({ "RepoTags": ["a:1"], "RepoDigests": ["a@sha256:1"], "Descriptor": {}, "Parent": parent, "Identity": identity });
        for (image, expected) in [
            (json!({ "RepoTags": ["a:1"], "RepoDigests": [] }), Built),
            (json!({ "RepoTags": ["a:1"], "RepoDigests": ["b@sha256:1"] }), Registry),
            (json!({}), Registry),
            (of_containerd("", Value::Null), Unknown),
            (json!({ "Descriptor": { "annotations": { "config.digest": "sha256:3" } } }), Built),
            (of_containerd("sha256:2", Value::Null), Built),
            (of_containerd("", json!({ "Build": [{}] })), Built),
            (of_containerd("", json!({ "Build": [{}], "Pull": [{}] })), Registry),
        ] {
            assert_eq!(origin(&image), expected, "{image}");
        }
    }
}
