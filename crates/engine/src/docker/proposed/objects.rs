//! The requests of a deploy that do not edit a service's spec, such as creating a network or removing a service.
//!
//! Every write is safe to repeat, because names are unique and ids are never reused.

use bytes::Bytes;
use http::Method;
use pinnace_core::plan::{ObjectStep, Resource};
use pinnace_core::swarm::id::NodeId;
use pinnace_core::swarm::{REPLICAS, ServiceMode};
use pinnace_core::text::sanitize::clean;
use serde_json::Value;

use super::stack_client::PLACEHOLDER_ID_PREFIX;
use crate::docker::DockerError;
use crate::docker::client::{Docker, encoded};
use crate::docker::service_update::{ServiceRevision, UpdateCredentials};
use crate::docker::spec_parts::set;
use crate::docker::stay::TemporaryConstraint;
use crate::docker::stored_form::{CREDENTIALS, REFERENCES, objects};

pub(super) fn if_found<T>(read: Result<T, DockerError>) -> Result<Option<T>, DockerError> {
    match read {
        Err(fault) if fault.is_not_found() => Ok(None),
        read => read.map(Some),
    }
}

impl Docker {
    pub(super) async fn resource(&self, kind: Resource, name: &str) -> Result<Option<Value>, DockerError> {
        // Ask for the swarm's network, because `host` and `bridge` have a different id on each node.
        let (word, scope) = (kind.word(), if kind == Resource::Network { "?scope=swarm" } else { "" });
        let found: Option<Value> =
            if_found(self.get(&format!("reading a {word}"), &format!("/{word}s/{}{scope}", encoded(name))).await)?;
        // The engine also matches the name as an id prefix, so check the name.
        Ok(found.filter(|found| found.get("Spec").unwrap_or(found)["Name"] == name))
    }

    pub(crate) async fn service_named(&self, name: &str) -> Result<Option<ServiceRevision>, DockerError> {
        Ok(if_found(self.get_for_update(&name.into()).await)?.filter(|found| found.service.name == name))
    }

    /// Replaces the names and placeholder ids in a spec with the real ids of the networks, secrets and configs that
    /// exist by now.
    pub(super) async fn resolve_ids(&self, spec: &mut Value) -> Result<(), DockerError> {
        for ((path, member), kind) in
            REFERENCES.into_iter().zip([Resource::Network, Resource::Secret, Resource::Config])
        {
            for entry in objects(spec, path) {
                let id = entry[member].as_str().unwrap_or_default();
                let name = if kind == Resource::Network { Some(id) } else { id.strip_prefix(PLACEHOLDER_ID_PREFIX) };
                if let Some(name) = name
                    && let Some(found) = self.resource(kind, name).await?
                {
                    entry[member] = found.get("Id").unwrap_or(&found["ID"]).clone();
                }
            }
        }
        for credentials in objects(spec, CREDENTIALS) {
            let name = credentials["Config"].as_str().and_then(|id| id.strip_prefix(PLACEHOLDER_ID_PREFIX));
            if let Some(name) = name
                && let Some(found) = self.resource(Resource::Config, name).await?
            {
                credentials["Config"] = found["ID"].clone();
            }
        }
        Ok(())
    }

    /// True if the existing secret `name` has the proposed content.
    ///
    /// A secret cannot be read, so this attempts an update. The engine refuses different content, and identical content
    /// changes nothing.
    pub async fn is_same_secret(&self, name: &str) -> Result<bool, DockerError> {
        match self.update_resource(Resource::Secret, name, false).await {
            Err(fault) if fault.status() == Some(400) => Ok(false),
            written => written.map(|()| true),
        }
    }

    async fn update_resource(&self, kind: Resource, name: &str, sets_labels: bool) -> Result<(), DockerError> {
        let what = format!("updating {} {}", kind.word(), clean(name));
        let spec = self.held().resources.get(&(kind, name.to_owned())).cloned();
        let (mut spec, found) = spec
            .zip(self.resource(kind, name).await?)
            .ok_or_else(|| DockerError::http(&what, 404, b"it was removed"))?;
        if !sets_labels {
            spec["Labels"] = found["Spec"]["Labels"].clone();
        }
        let id = encoded(found["ID"].as_str().unwrap_or_default());
        let path = format!("/{}s/{id}/update?version={}", kind.word(), found["Version"]["Index"].as_u64().unwrap_or(0));
        self.write(&what, Method::POST, &path, spec.to_string().into(), &[]).await.map(drop)
    }

    /// True if the step's write has already taken effect in the swarm. Always false for a step that sets registry
    /// credentials, which cannot be read back, and for a step that sets labels, which are simply written again.
    pub(crate) async fn shows(&self, name: &str, step: &ObjectStep) -> Result<bool, DockerError> {
        Ok(match step {
            ObjectStep::Create { resource } => self.resource(*resource, name).await?.is_some(),
            ObjectStep::CreateService { .. } => self.service_named(name).await?.is_some(),
            ObjectStep::RemoveService { service, .. } => if_found(self.get_for_update(service).await)?.is_none(),
            ObjectStep::Finish { service } => !self.get_for_update(service).await?.service.is_rollout_paused(),
            ObjectStep::Relabel { .. } | ObjectStep::Login { .. } | ObjectStep::Watch { .. } | ObjectStep::Verify => {
                false
            }
        })
    }

    /// Returns the service's spec as JSON for posting again. If a scheduled service's last run has ended, its replicas
    /// are set to 0, because the write would otherwise start another run.
    async fn without_next_run(&self, now: &ServiceRevision) -> Result<String, DockerError> {
        let has_replicas = now.service.has_scheduler() && matches!(now.service.mode, ServiceMode::Replicated(1..));
        if !has_replicas || self.tasks_of(&now.service.id).await?.iter().any(|task| !task.state.is_over()) {
            return Ok(now.raw.clone());
        }
        let mut spec = now.spec.clone();
        set(&mut spec, REPLICAS, Some(0.into()));
        Ok(spec.to_string())
    }

    /// Scales a service to 0. A global service cannot be scaled, and is removed instead.
    pub(crate) async fn stop_service(&self, now: &ServiceRevision) -> Result<(), DockerError> {
        let name = &now.service.name;
        if now.service.mode == ServiceMode::Global {
            let removal = ObjectStep::RemoveService { service: now.service.id.clone(), makes_way_for: None };
            return self.write_object(name, &removal, None).await;
        }
        let mut spec = now.spec.clone();
        set(&mut spec, REPLICAS, Some(0.into()));
        let what = format!("stopping {}", clean(name));
        self.post_body(&what, now, spec.to_string(), &UpdateCredentials::Stored, "").await.map(drop)
    }

    /// Sends the write for a step that creates, relabels or removes a Docker object, or posts a service's spec again.
    /// The plan does not contain the specs to write, so this client must already have them in memory. `stay` is the node on which a
    /// posted spec has to keep its service.
    pub(crate) async fn write_object(
        &self,
        name: &str,
        step: &ObjectStep,
        stay: Option<&NodeId>,
    ) -> Result<(), DockerError> {
        let what = |doing: &str| format!("{doing} {}", clean(name));
        match step {
            ObjectStep::Create { resource } => {
                let mut spec = self.held().resources.get(&(*resource, name.to_owned())).cloned().unwrap_or_default();
                if *resource == Resource::Network {
                    // Before Docker 25, the engine would otherwise create a second network with the same name.
                    spec["CheckDuplicate"] = true.into();
                }
                let path = format!("/{}s/create", resource.word());
                self.write(&what("creating"), Method::POST, &path, spec.to_string().into(), &[]).await.map(drop)
            }
            ObjectStep::Watch { .. } | ObjectStep::Verify => Ok(()),
            ObjectStep::Relabel { resource } => self.update_resource(*resource, name, true).await,
            ObjectStep::CreateService { .. } => {
                let mut spec = self.held().specs(name).pop().unwrap_or_default();
                self.resolve_ids(&mut spec).await?;
                let login = Vec::from_iter(
                    self.proposed_login(name).map(|login| ("x-registry-auth", login.reveal().to_owned())),
                );
                let (what, mut body) = (what("creating"), spec.to_string());
                if let Some(node) = stay {
                    let stay = TemporaryConstraint { node: node.clone(), index: 0 };
                    body = stay.added_to(&body).map_err(|refused| DockerError::bad(&what, refused))?;
                }
                self.write(&what, Method::POST, "/services/create", body.into(), &login).await.map(drop)
            }
            ObjectStep::Login { service } => {
                let now = self.get_for_update(service).await?.staying_on(stay);
                let login = self.proposed_login(name).map_or(UpdateCredentials::Stored, UpdateCredentials::Operator);
                let body = self.without_next_run(&now).await?;
                self.post_body(&what("sending the registry credentials for"), &now, body, &login, "").await.map(drop)
            }
            ObjectStep::Finish { service } => {
                let now = self.get_for_update(service).await?.staying_on(stay);
                let what = what("continuing the update of");
                self.post_body(&what, &now, now.raw.clone(), &UpdateCredentials::Stored, "").await.map(drop)
            }
            ObjectStep::RemoveService { service, .. } => {
                let path = format!("/services/{}", encoded(service));
                if_found(self.write(&what("removing"), Method::DELETE, &path, Bytes::new(), &[]).await).map(drop)
            }
        }
    }
}
