//! Replaces a release's references to networks, secrets and configs that have been removed since the release was
//! stored.

use std::collections::BTreeMap;

use pinnace_core::plan::{LostResource, ObjectStep, Proposal, Resource};
use serde_json::{Value, json};

use super::objects::if_found;
use crate::docker::client::encoded;
use crate::docker::releases::StoredReleases;
use crate::docker::releases::networks::{is_subnet_taken, lost_protection};
use crate::docker::spec_parts::set;
use crate::docker::stored_form::{REFERENCES, ids, objects};
use crate::docker::{Docker, DockerError, ServiceRevision};

pub(super) struct Renewal<'a> {
    docker: &'a Docker,
    /// All releases of the group, because any of them may have the definition of a removed network.
    releases: &'a StoredReleases,
    /// The create requests for the networks that must be recreated, keyed by network name.
    networks: BTreeMap<String, Value>,
    pub lost: Vec<LostResource>,
}

impl<'a> Renewal<'a> {
    pub fn new(docker: &'a Docker, releases: &'a StoredReleases) -> Self {
        Self { docker, releases, networks: BTreeMap::new(), lost: Vec::new() }
    }

    /// Updates a stored spec that refers to networks, secrets or configs that have since been removed. Each stale id is
    /// replaced with the id of the current resource of the same name. If there is none, a network is planned for
    /// recreation where possible.
    ///
    /// Missing and replaced resources are added to `lost`, unless the running service already uses the replacement.
    pub(super) async fn renew_ids(
        &mut self,
        spec: &mut Value,
        now: Option<&ServiceRevision>,
    ) -> Result<(), DockerError> {
        let service = spec["Name"].as_str().unwrap_or_default().to_owned();
        let in_use = now.map_or_default(|now| ids(&now.spec));
        for ((path, member), resource) in
            REFERENCES.into_iter().zip([Resource::Network, Resource::Secret, Resource::Config])
        {
            for entry in objects(spec, path) {
                let id = entry[member].as_str().unwrap_or_default().to_owned();
                let name = entry["SecretName"].as_str().or(entry["ConfigName"].as_str());
                if in_use.contains(&id) || self.exists(resource, &id, name).await? {
                    continue;
                }
                let network_name = self.releases.contents().find_map(|content| content.networks.get(&id));
                let request = self.releases.contents().find_map(|content| content.own_networks.get(&id));
                let name = name.unwrap_or(network_name.unwrap_or(&id)).to_owned();
                let successor = self.docker.resource(resource, &name).await?;
                if let Some(found) = &successor {
                    entry[member] = found.get("Id").unwrap_or(&found["ID"]).clone();
                } else if let Some(request) = request {
                    // The network does not exist yet. The service's step resolves the name to an id later.
                    entry[member] = json!(name);
                    self.networks.insert(name, request.clone());
                    continue;
                }
                if in_use.iter().all(|id| entry[member] != **id) {
                    self.lost.push(LostResource {
                        service: service.clone(),
                        resource,
                        name,
                        is_replaced: successor.is_some(),
                        lost_protection: request
                            .zip(successor)
                            .map_or_default(|(request, successor)| lost_protection(request, &successor)),
                    });
                }
            }
        }
        Ok(())
    }

    /// True if the resource `id` still exists. If `name` is given, a resource with that id but another name does not
    /// count.
    async fn exists(&self, resource: Resource, id: &str, name: Option<&str>) -> Result<bool, DockerError> {
        let word = resource.word();
        let read = self.docker.get(&format!("reading a {word}"), &format!("/{word}s/{}", encoded(id))).await;
        let found: Option<Value> = if_found(read)?;
        Ok(found.is_some_and(|found| name.is_none_or(|name| found["Spec"]["Name"] == name)))
    }

    /// Adds steps that recreate the missing networks. Returns the names of the networks that get a new subnet because
    /// their old subnet is taken.
    pub(super) async fn propose_networks(&self, proposal: &mut Proposal) -> Result<Vec<String>, DockerError> {
        if self.networks.is_empty() {
            return Ok(Vec::new());
        }
        let present: Vec<Value> = self.docker.get("reading the networks", "/networks").await?;
        let mut moved = Vec::new();
        for (name, mut request) in self.networks.clone() {
            if is_subnet_taken(&request, &present) {
                set(&mut request, "/IPAM/Config", Some(json!([])));
                moved.push(name.clone());
            }
            proposal.resources.push((name.clone(), ObjectStep::Create { resource: Resource::Network }));
            self.docker.held().resources.insert((Resource::Network, name), request);
        }

        Ok(moved)
    }
}
