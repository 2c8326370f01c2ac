//! Tags locally built images under `pinnace-kept`, so that they stay available for a rollback, and removes the old
//! tags.
//!
//! Until its first rebuild is deployed, a service refers to a local image by tag, so a task that restarts already gets
//! the new build, and Docker's `failure_action: rollback` cannot undo that deploy. `docker stack deploy` replaces the
//! ID of a local build with the tag again, which restarts the service.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use bollard::query_parameters::ListImagesOptions;
use pinnace_core::history::rebuilt::is_bound_to;
use pinnace_core::plan::Plan;
use pinnace_core::plan::kept_build::{KEPT_BUILDS, KEPT_REPOSITORY, kept_tag, service_of_kept_tag};
use pinnace_core::time::Time;

use super::DockerError;
use super::client::Docker;

#[derive(Clone, Debug)]
pub struct KeptBuild {
    pub service: String,
    /// The full image name, such as `pinnace-kept:web-0123456789ab`.
    pub tag: String,
    pub id: String,
}

impl Docker {
    /// Tags a local image under `pinnace-kept`, so that it stays available for a rollback. Returns false if the
    /// connected node does not have the image.
    pub(crate) async fn keep_build(&self, service: &str, image: &str) -> Result<bool, DockerError> {
        let Some(local) = self.local_image(image).await? else { return Ok(false) };
        let id = &local.build.digest;
        self.tag_image(id.as_str(), KEPT_REPOSITORY, &kept_tag(service, id)).await.map(|()| true)
    }

    /// True if the service can run only on the node that pinnace is connected to. False if the service or the nodes
    /// cannot be read.
    pub(crate) async fn is_only_node_of(&self, service: &str) -> bool {
        let read = tokio::try_join!(self.info(), self.nodes(), self.service(service));
        read.is_ok_and(|(info, nodes, service)| is_bound_to(&info.engine.node, &service, nodes.iter()))
    }

    /// Lists the `pinnace-kept` tags on the connected node.
    pub async fn kept_builds(&self) -> Result<Vec<KeptBuild>, DockerError> {
        let filters = [("reference".to_owned(), vec![KEPT_REPOSITORY.to_owned()])];
        let images = self.images(ListImagesOptions { filters: Some(filters.into()), ..Default::default() }).await?;
        let mut kept = Vec::new();
        for image in images {
            for tag in image.repo_tags {
                let own = tag.strip_prefix(KEPT_REPOSITORY).and_then(|rest| rest.strip_prefix(':'));
                if let Some(service) = own.and_then(service_of_kept_tag) {
                    kept.push(KeptBuild { service: service.to_owned(), id: image.id.clone(), tag });
                }
            }
        }
        Ok(kept)
    }

    /// After a successful change, removes the old `pinnace-kept` tags of its services, unless a spec or release still
    /// uses the image. Docker deletes an image with its last tag, unless a container uses the image.
    pub(crate) async fn prune_kept_builds(&self, plan: &Plan) -> Result<(), DockerError> {
        let steps: Vec<_> =
            plan.active().map(|(_, step)| step).filter(|step| step.keeps_build || step.removes_service()).collect();
        if steps.is_empty() {
            return Ok(());
        }
        let kept = self.kept_builds().await?;
        let mut old = Vec::new();
        for step in steps {
            let mut own = Vec::new();
            for build in kept.iter().filter(|build| build.service == step.name) {
                let image = self.image_json(&build.tag).await?.unwrap_or_default();
                own.push((Reverse(image["Metadata"]["LastTagTime"].as_str().and_then(Time::parse)), build));
            }
            own.sort_by_key(|(tagged, _)| *tagged);
            old.extend(own.into_iter().skip(if step.keeps_build { KEPT_BUILDS } else { 0 }).map(|(_, build)| build));
        }
        if old.is_empty() {
            return Ok(());
        }

        let Ok(specs) = self.specs_in_use().await? else { return Ok(()) };
        let used: BTreeSet<&str> =
            specs.iter().filter_map(|spec| spec["TaskTemplate"]["ContainerSpec"]["Image"].as_str()).collect();
        for build in old.into_iter().filter(|build| !used.contains(build.id.as_str())) {
            if let Err(fault) = self.remove_named(&build.tag).await {
                tracing::info!(%fault, "left for the next time");
            }
        }
        Ok(())
    }
}
