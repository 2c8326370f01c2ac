//! The proposal that restores a release.

use std::collections::BTreeMap;

use pinnace_core::journal::ReleaseFault;
use pinnace_core::plan::{LostResource, Proposal, ProposedRelease, ReleaseChoice, Resource};
use pinnace_core::swarm::{FORCE, REPLICAS};
use pinnace_core::text::redacted::Redacted;
use serde_json::Value;

use super::objects::if_found;
use super::refusals;
use super::stored_form::{REFERENCES, objects};
use crate::docker::client::encoded;
use crate::docker::spec_parts::set;
use crate::docker::{Docker, DockerError};

#[derive(Debug, thiserror::Error)]
pub enum NotRestorable {
    #[error("there is no such release")]
    Unknown,
    #[error("{0}")]
    Unreadable(ReleaseFault),
    #[error("{}", .0.why())]
    Fault(#[from] DockerError),
}

impl Docker {
    /// Compares a release with the swarm as it is now.
    pub(crate) async fn propose_release(&self, choice: &ReleaseChoice) -> Result<Proposal, NotRestorable> {
        let stored =
            self.stored_releases(&choice.group).await?.0.remove(&choice.number).ok_or(NotRestorable::Unknown)?;
        let content = stored.content.map_err(NotRestorable::Unreadable)?;
        let mut proposal = Proposal { files: vec![format!("release {}", choice.number)], ..Proposal::default() };
        let mut lost = Vec::new();
        let has_ingress =
            content.services.iter().any(|service| refusals::uses_mesh(&service.spec)) && self.has_ingress().await?;
        for (stored, outline) in content.services.iter().zip(content.outline(None)) {
            let name = stored.name();
            let now = self.service_named(name).await?;
            let is_chosen = now
                .as_ref()
                .map_or(choice.scope.names(&outline.spec.short_name, name), |now| choice.scope.holds(&now.service));
            if !is_chosen || !outline.is_restored() {
                continue;
            }
            let mut spec = stored.spec.clone();
            let in_use = now.as_ref().map(|now| super::stored_form::ids(&now.spec)).unwrap_or_default();
            lost.extend(self.renew_ids(&mut spec, &content.networks, &in_use).await?);
            if let Some(now) = &now {
                set(&mut spec, FORCE, now.spec.pointer(FORCE).cloned());
                if spec.pointer(REPLICAS).is_some() {
                    set(&mut spec, REPLICAS, now.spec.pointer(REPLICAS).cloned());
                }
                self.force_if_needed(&mut spec, now).await?;
            }
            proposal
                .refusals
                .extend(refusals::of_service(&spec, has_ingress).map(|refusal| (name.to_owned(), refusal)));
            proposal.services.push(self.propose(now.as_ref(), spec)?);
            self.held().logins.remove(name);
        }
        if choice.prune {
            for service in self.specs_of(&choice.group).await?.into_iter().map(|now| now.service) {
                if choice.scope.holds(&service) && content.services.iter().all(|stored| stored.name() != service.name) {
                    proposal.removed.push(service.id);
                }
            }
        }
        proposal.release = Some(ProposedRelease { choice: choice.clone(), lost, without_login: Vec::new() });
        Ok(proposal)
    }

    /// Finds the networks, secrets and configs of a spec that were removed, and puts those of the same names in their places. That is
    /// no news if the service has such a one `in_use` already.
    async fn renew_ids(
        &self,
        spec: &mut Value,
        networks: &BTreeMap<String, String>,
        in_use: &[String],
    ) -> Result<Vec<LostResource>, DockerError> {
        let service = spec["Name"].as_str().unwrap_or_default().to_owned();
        let mut lost = Vec::new();
        for ((path, member), resource) in
            REFERENCES.into_iter().zip([Resource::Network, Resource::Secret, Resource::Config])
        {
            for entry in objects(spec, path) {
                let id = entry[member].as_str().unwrap_or_default().to_owned();
                let word = resource.word();
                if in_use.contains(&id)
                    || if_found(
                        self.get_bytes(&format!("reading a {word}"), &format!("/{word}s/{}", encoded(&id))).await,
                    )?
                    .is_some()
                {
                    continue;
                }
                let name = entry["SecretName"].as_str().or(entry["ConfigName"].as_str());
                let name = name.unwrap_or(networks.get(&id).unwrap_or(&id)).to_owned();
                let successor = self.resource(resource, &name).await?;
                if let Some(found) = &successor {
                    entry[member] = found.get("Id").unwrap_or(&found["ID"]).clone();
                }
                if in_use.iter().all(|id| entry[member] != **id) {
                    lost.push(LostResource {
                        service: service.clone(),
                        resource,
                        name,
                        is_replaced: successor.is_some(),
                    });
                }
            }
        }
        Ok(lost)
    }

    /// Lets the step of a proposed service send this login.
    pub(crate) fn propose_login(&self, service: &str, login: Redacted) {
        self.held().logins.insert(service.to_owned(), login);
    }
}
