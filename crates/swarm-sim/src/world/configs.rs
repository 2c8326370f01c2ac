//! Stores configs and secrets. Names are unique, data is immutable, and labels are updated by compare-and-swap.

use std::collections::BTreeMap;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::Value;

use super::model::{Config, Id};
use super::{ApiError, World, validate};

/// Selects whether an operation applies to the swarm's configs or to its secrets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ConfigOrSecret {
    Configs,
    /// Unlike a config, a secret is returned by the API without its data.
    Secrets,
}

impl ConfigOrSecret {
    /// Returns `config` or `secret`, for use in the engine's errors and events.
    pub const fn word(self) -> &'static str {
        match self {
            Self::Configs => "config",
            Self::Secrets => "secret",
        }
    }
}

pub(super) fn labels(spec: &Value) -> BTreeMap<String, String> {
    let pairs = spec.get("Labels").and_then(Value::as_object).into_iter().flatten();
    pairs.map(|(key, value)| (key.clone(), value.as_str().unwrap_or_default().to_owned())).collect()
}

impl World {
    fn store(&self, store: ConfigOrSecret) -> &BTreeMap<Id, Config> {
        match store {
            ConfigOrSecret::Configs => &self.configs,
            ConfigOrSecret::Secrets => &self.secrets,
        }
    }

    fn store_mut(&mut self, store: ConfigOrSecret) -> &mut BTreeMap<Id, Config> {
        match store {
            ConfigOrSecret::Configs => &mut self.configs,
            ConfigOrSecret::Secrets => &mut self.secrets,
        }
    }

    pub fn configs(&self, store: ConfigOrSecret) -> impl Iterator<Item = &Config> {
        self.store(store).values()
    }

    /// Finds a config or secret by id, name or id prefix.
    pub fn find_config(&self, store: ConfigOrSecret, name: &str) -> Result<&Config, ApiError> {
        let all = self.store(store);
        let named = || all.values().find(|config| config.name == name);
        let begins = || all.values().find(|config| !name.is_empty() && config.id.starts_with(name));
        let missing = || ApiError::new(404, format!("{} {name} not found", store.word()));
        all.get(name).or_else(named).or_else(begins).ok_or_else(missing)
    }

    pub fn create_config(&mut self, store: ConfigOrSecret, spec: &Value) -> Result<Id, ApiError> {
        let (word, text) = (store.word(), |key: &str| spec.get(key).and_then(Value::as_str).unwrap_or_default());
        let name = text("Name").to_owned();
        if name.len() > 64 || validate::name(&name).is_err_and(|why| !why.contains("characters")) {
            let why = "invalid name, only 64 [a-zA-Z0-9-_.] characters allowed, and the start and end character must \
                       be [a-zA-Z0-9]";
            return Err(ApiError::rpc("InvalidArgument", why));
        }
        let data = text("Data").to_owned();
        let size = STANDARD.decode(&data).map_or(0, |bytes| bytes.len());
        let most = if store == ConfigOrSecret::Configs { 1_024_000 } else { 512_000 };
        if size == 0 || size >= most {
            let why = format!("{word} data must be larger than 0 and less than {most} bytes");
            return Err(ApiError::rpc("InvalidArgument", why));
        }
        if self.store(store).values().any(|config| config.name == name) {
            return Err(ApiError::rpc("AlreadyExists", format!("{word} {name} already exists")));
        }
        let id = self.dice.id();
        let config = Config {
            id: Id::clone(&id),
            index: self.bump(),
            created: self.now,
            updated: self.now,
            name: name.clone(),
            labels: labels(spec),
            data,
            templating: spec.get("Templating").filter(|value| !value.is_null()).cloned(),
        };
        self.store_mut(store).insert(Id::clone(&id), config);
        self.log.tell(self.now, word, "create", &id, [("name", name)]);
        Ok(id)
    }

    /// Replaces the labels of a config or secret. Fails if `version` is outdated, or if `spec` changes the name or the
    /// data.
    pub fn update_config(
        &mut self,
        store: ConfigOrSecret,
        name: &str,
        version: u64,
        spec: &Value,
    ) -> Result<(), ApiError> {
        let config = self.find_config(store, name)?;
        let id = Id::clone(&config.id);
        let given = |key: &str| spec.get(key).and_then(Value::as_str).unwrap_or_default();
        let (other_name, data) = (given("Name") != config.name, given("Data"));
        if other_name || (!data.is_empty() && data != config.data) {
            return Err(ApiError::rpc("InvalidArgument", "only updates to Labels are allowed"));
        }
        if config.index != version {
            return Err(ApiError::rpc("Unknown", "update out of sequence"));
        }
        let (index, now, labels) = (self.bump(), self.now, labels(spec));
        let Some(config) = self.store_mut(store).get_mut(&id) else { return Ok(()) };
        (config.index, config.updated, config.labels) = (index, now, labels);
        let name = config.name.clone();
        self.log.tell(now, store.word(), "update", &id, [("name", name)]);
        Ok(())
    }

    /// Removes a config or secret. Fails if a service still uses the object.
    pub fn remove_config(&mut self, store: ConfigOrSecret, name: &str) -> Result<(), ApiError> {
        let config = self.find_config(store, name)?;
        let (id, name) = (Id::clone(&config.id), config.name.clone());
        let word = store.word();
        let (list, key) =
            if store == ConfigOrSecret::Configs { ("Configs", "ConfigID") } else { ("Secrets", "SecretID") };
        let specs = self.services.values().map(|service| &service.spec);
        let users = specs.filter(|spec| spec.container_list(list).iter().any(|item| item[key] == *id));
        let used: Vec<&str> = users.map(|spec| spec.name.as_str()).collect();
        if !used.is_empty() {
            let many = if used.len() == 1 { "service" } else { "services" };
            let why = format!("{word} '{name}' is in use by the following {many}: {}", used.join(", "));
            return Err(ApiError::rpc("InvalidArgument", why));
        }
        self.bump();
        self.store_mut(store).remove(&id);
        self.log.tell(self.now, word, "remove", &id, [("name", name)]);
        Ok(())
    }
}
