//! The networks, secrets and configs that a release names by their ids, and that were removed since.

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
    /// Any of them may describe a network.
    releases: &'a StoredReleases,
    /// The requests for the networks that have to be created, by their names.
    networks: BTreeMap<String, Value>,
    pub lost: Vec<LostResource>,
}

impl<'a> Renewal<'a> {
    pub fn new(docker: &'a Docker, releases: &'a StoredReleases) -> Self {
        Self { docker, releases, networks: BTreeMap::new(), lost: Vec::new() }
    }

    /// Puts what has the same name in the place of each that was removed. That is no news if the service uses it `now`.
    pub(super) async fn renew_ids(
        &mut self,
        spec: &mut Value,
        now: Option<&ServiceRevision>,
    ) -> Result<(), DockerError> {
        let service = spec["Name"].as_str().unwrap_or_default().to_owned();
        let in_use = now.map(|now| ids(&now.spec)).unwrap_or_default();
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
                    // The step of the service looks up the id.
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
                            .map(|(request, successor)| lost_protection(request, &successor))
                            .unwrap_or_default(),
                    });
                }
            }
        }
        Ok(())
    }

    /// What has that id and another name is not what the release had.
    async fn exists(&self, resource: Resource, id: &str, name: Option<&str>) -> Result<bool, DockerError> {
        let word = resource.word();
        let read = self.docker.get(&format!("reading a {word}"), &format!("/{word}s/{}", encoded(id))).await;
        let found: Option<Value> = if_found(read)?;
        Ok(found.is_some_and(|found| name.is_none_or(|name| found["Spec"]["Name"] == name)))
    }

    /// Adds the steps that create networks, and returns the names of those that get another subnet.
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
