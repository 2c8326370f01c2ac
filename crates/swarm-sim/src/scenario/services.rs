//! The scenario entries that create services, and those that change services and nodes before the simulation starts.

use std::collections::BTreeMap;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE;
use serde::Deserialize;
use serde_json::{Value, json};

use super::step_times::MomentText;
use super::wrong;
use crate::faults::set_node;
use crate::world::images::reference;
use crate::world::{ApiError, Dependency, ServiceUpdate, Traffic, World, edit_service};

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
#[expect(clippy::struct_excessive_bools, reason = "each is a word of its own in the file")]
pub(super) struct ServiceText {
    name: String,
    image: String,
    /// If true, the image's digest is added to the image reference.
    pinned: bool,
    /// If true, the service is created without the credentials that its registry requires.
    without_credentials: bool,
    replicas: Option<u64>,
    global: bool,
    constraints: Vec<String>,
    /// Restricts the service's tasks to the named node, through a constraint on the node's id.
    on_node: Option<String>,
    /// The stack that the service belongs to. The service gets the labels that `docker stack deploy` would add.
    stack: Option<String>,
    labels: BTreeMap<String, String>,
    /// If true, the service's labels are also set on its containers.
    container_labels: bool,
    /// The service's overlay networks, which are created if necessary. In a stack, the service gets its short name as
    /// an alias on each network.
    networks: Vec<String>,
    env: Vec<String>,
    uses: Option<Dependency>,
    traffic: Option<Traffic>,
    /// Additional fields to merge into the generated service spec.
    spec: Option<Value>,
}

impl ServiceText {
    pub(super) fn create(&self, world: &mut World) -> Result<(), String> {
        for network in &self.networks {
            if world.find_network(network).is_none() {
                world.add_network(network, "overlay");
            }
        }
        if let Some(dependency) = &self.uses {
            world.dependencies.insert(self.name.clone(), dependency.clone());
        }
        world.traffic.extend(self.traffic.clone().map(|traffic| (self.name.clone(), traffic)));
        let (spec, auth) = self.spec(world).map_err(|why| wrong(format!("service {}: {why}", self.name)))?;
        let made = world.create_service(&spec, auth);
        made.map(drop).map_err(|refusal| wrong(format!("service {}: {}", self.name, refusal.message)))
    }

    /// Returns the service spec, and the encoded registry credentials if the image's registry requires any.
    fn spec(&self, world: &World) -> Result<(Value, Option<String>), String> {
        let image = if self.pinned { pinned(world, &self.image)? } else { self.image.clone() };
        let registry = reference(&image).and_then(|named| world.registries.get(&named.host));
        let login = registry.and_then(|registry| registry.login.as_ref()).filter(|_| !self.without_credentials);
        let auth = login
            .map(|(user, password)| URL_SAFE.encode(json!({ "username": user, "password": password }).to_string()));
        let mode = if self.global {
            json!({ "Global": {} })
        } else {
            json!({ "Replicated": { "Replicas": self.replicas.unwrap_or(1) } })
        };
        let mut labels = self.labels.clone();
        if let Some(stack) = &self.stack {
            labels.insert("com.docker.stack.namespace".to_owned(), stack.clone());
            labels.insert("com.docker.stack.image".to_owned(), image.clone());
        }
        let mut spec = json!({ "Name": self.name, "Labels": labels, "Mode": mode,
            "TaskTemplate": { "ContainerSpec": { "Image": image } } });
        if self.container_labels {
            spec["TaskTemplate"]["ContainerSpec"]["Labels"] = json!(labels);
        }
        if !self.env.is_empty() {
            spec["TaskTemplate"]["ContainerSpec"]["Env"] = json!(self.env);
        }
        if !self.networks.is_empty() {
            let alias = self.stack.as_ref().and_then(|stack| self.name.strip_prefix(stack)?.strip_prefix('_'));
            spec["TaskTemplate"]["Networks"] =
                self.networks.iter().map(|name| json!({ "Target": name, "Aliases": alias.as_slice() })).collect();
        }
        let mut constraints = self.constraints.clone();
        if let Some(name) = &self.on_node {
            let node = world.find_node(name).map_err(|refusal| refusal.message)?;
            constraints.push(format!("node.id=={}", node.id));
        }
        if !constraints.is_empty() {
            spec["TaskTemplate"]["Placement"] = json!({ "Constraints": constraints });
        }
        if let Some(over) = &self.spec {
            lay(&mut spec, over);
        }
        Ok((spec, auth))
    }
}

/// Appends the digest that an image's tag currently points to, as in `app:1.0@sha256:…`.
pub(crate) fn pinned(world: &World, image: &str) -> Result<String, String> {
    let named = reference(image);
    let found = named.and_then(|named| world.registries.get(&named.host)?.find(&named));
    found.map(|found| format!("{image}@{}", found.digest)).ok_or_else(|| "no such image".to_owned())
}

/// Merges `over` into `under`. JSON objects are merged recursively, and all other values are replaced.
pub(super) fn lay(under: &mut Value, over: &Value) {
    match (under, over) {
        (Value::Object(under), Value::Object(over)) => {
            for (key, value) in over {
                lay(under.entry(key.clone()).or_insert(Value::Null), value);
            }
        }
        (under, over) => *under = over.clone(),
    }
}

/// Updates a service by merging the fields of `over` into its spec, as another tool would.
///
/// # Errors
/// Returns the engine's error if the service does not exist or the resulting spec is invalid.
pub fn merge_spec(world: &mut World, service: &str, over: &Value) -> Result<(), ApiError> {
    let found = world.find_service(service)?;
    let (mut spec, version) = (found.spec.value.clone(), found.index);
    lay(&mut spec, over);
    world.update_service(service, ServiceUpdate { version, spec, ..ServiceUpdate::default() })
}

/// A `[[change]]` entry: a change that an operator made to a service or a node before the simulation starts.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(super) struct ChangeText {
    /// When the change is made. `None` means when the simulation starts.
    pub(super) at: Option<MomentText>,
    service: Option<String>,
    image: Option<String>,
    /// If true, the image's digest is added to the image reference.
    pinned: bool,
    /// A label to set on the service, `key=value`.
    label: Option<String>,
    /// Fields to merge into the service's spec. Cannot be combined with `label`.
    spec: Option<Value>,
    node: Option<String>,
    /// The node's new availability (`active`, `pause` or `drain`), or any other state that the `node` fault accepts,
    /// such as `down`.
    availability: Option<String>,
}

impl ChangeText {
    /// Returns the name of the changed service or node.
    pub(super) fn subject(&self) -> &str {
        self.service.as_ref().or(self.node.as_ref()).map_or("", String::as_str)
    }

    pub(super) fn make(&self, world: &mut World) -> Result<(), String> {
        let bad = |why: &str| wrong(format!("change {}: {why}", self.subject()));
        let image = match &self.image {
            Some(image) if self.pinned => Some(pinned(world, image).map_err(|why| bad(&why))?),
            image => image.clone(),
        };
        let done = match (&self.service, &self.node, &self.availability, &self.spec) {
            (Some(service), None, None, None) if self.image.is_some() || self.label.is_some() => {
                edit_service(world, service, image.as_deref(), self.label.as_deref())
            }
            (Some(service), None, None, Some(spec)) if self.label.is_none() => {
                let mut all =
                    image.map_or(json!({}), |image| json!({ "TaskTemplate": { "ContainerSpec": { "Image": image } } }));
                lay(&mut all, spec);
                merge_spec(world, service, &all)
            }
            (None, Some(node), Some(to), None) if self.image.is_none() && self.label.is_none() => {
                set_node(world, node, to)
            }
            _ => {
                return Err(bad("either a `service` with `image`, `label` or `spec`, or a `node` with `availability`"));
            }
        };
        done.map_err(|refusal| bad(&refusal.message))
    }
}
