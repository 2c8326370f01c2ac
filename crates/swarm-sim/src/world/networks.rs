//! Creates, finds and removes the swarm's networks.

use serde_json::{Map, Value, json};

use super::model::{Id, Network};
use super::{ApiError, World};

/// The fields of a network create request that the engine stores and returns on inspection.
const SETTINGS: [&str; 6] = ["Attachable", "EnableIPv6", "IPAM", "Internal", "Labels", "Options"];

impl World {
    pub fn networks(&self) -> impl Iterator<Item = &Network> {
        self.networks.values()
    }

    /// Finds a network by name or id.
    pub fn find_network(&self, name: &str) -> Option<&Network> {
        self.networks().find(|network| network.name == name || network.id.as_ref() == name)
    }

    /// Adds a network for a scenario. A name such as `shop_default` labels the network as part of the stack `shop`.
    pub fn add_network(&mut self, name: &str, driver: &str) -> Id {
        let labels = name.rsplit_once('_').map(|(stack, _)| json!({ "com.docker.stack.namespace": stack }));
        self.insert_network(name, driver, labels.map(|labels| ("Labels".to_owned(), labels)).into_iter().collect())
    }

    /// Creates a network from the body of `POST /networks/create`. Fails if the name is taken.
    pub fn create_network(&mut self, request: &Value) -> Result<Id, ApiError> {
        let name = request["Name"].as_str().unwrap_or_default();
        if self.find_network(name).is_some() {
            return Err(ApiError::new(409, format!("network with name {name} already exists")));
        }
        let mut settings = request.as_object().cloned().unwrap_or_default();
        settings.retain(|key, value| SETTINGS.contains(&key.as_str()) && !value.is_null());
        Ok(self.insert_network(name, request["Driver"].as_str().unwrap_or("overlay"), settings))
    }

    pub fn remove_network(&mut self, name: &str) -> Result<(), ApiError> {
        let network = self.find_network(name).ok_or_else(|| ApiError::new(404, format!("network {name} not found")))?;
        let id = Id::clone(&network.id);
        for service in self.services.values() {
            let mut attachments = service.spec.value["TaskTemplate"]["Networks"].as_array().into_iter().flatten();
            if attachments.any(|attachment| attachment["Target"] == *id) {
                return Err(ApiError::rpc(
                    "FailedPrecondition",
                    format!("network {id} is in use by service {}", service.id),
                ));
            }
        }
        self.networks.remove(&id);
        self.bump();
        Ok(())
    }

    fn insert_network(&mut self, name: &str, driver: &str, settings: Map<String, Value>) -> Id {
        let id = self.dice.id();
        let network = Network {
            id: Id::clone(&id),
            name: name.to_owned(),
            driver: driver.to_owned(),
            created: self.now,
            settings,
        };
        self.networks.insert(Id::clone(&id), network);
        self.bump();
        id
    }
}
