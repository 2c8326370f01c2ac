//! The credentials part of Docker's `config.json`, read as the Docker CLI reads it (docker/cli, `cli/config`): an empty
//! file and `null` count as nothing, and a name that is written exactly comes before the other ways to write it.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, STANDARD_NO_PAD};
use serde::Deserialize as _;
use serde_json::Value;

use super::{Redacted, RegistryCredential};

/// Docker's key for Docker Hub among credentials.
const HUB: &str = "https://index.docker.io/v1/";

/// The credentials part of `config.json`. Entries are read when they are needed: a broken one must not make the others
/// unusable.
#[derive(Clone, Default)]
pub(super) struct DockerCredentialConfig {
    auths: BTreeMap<String, Value>,
    helpers: BTreeMap<String, Value>,
    store: String,
}

/// The places of the credentials for one registry, or for a part of it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct CredentialLocation {
    /// The credential helper to ask first.
    pub helper: Option<String>,
    /// The key in `auths`.
    pub entry: Option<String>,
}

impl DockerCredentialConfig {
    /// Parses the file; the error is the reason, which quotes nothing of the file.
    pub fn parse(bytes: &[u8]) -> Result<Self, String> {
        if bytes.trim_ascii().is_empty() {
            return Ok(Self::default());
        }
        // What follows the first value is ignored, as in the Docker CLI.
        let value = Value::deserialize(&mut serde_json::Deserializer::from_slice(bytes));
        let value = value.map_err(|error| format!("invalid JSON at line {}", error.line()))?;
        let member = |name: &str| value.get(name).filter(|member| !member.is_null());
        let map = |name: &str| match member(name) {
            Some(Value::Object(map)) => Ok(map.iter().map(|(key, value)| (key.clone(), value.clone())).collect()),
            Some(_) => Err(format!("`{name}` is not an object")),
            None => Ok(BTreeMap::new()),
        };
        if !value.is_object() && !value.is_null() {
            return Err("the top level is not a JSON object".to_owned());
        }
        let store = match member("credsStore") {
            Some(Value::String(store)) => store.clone(),
            Some(_) => return Err("`credsStore` is not a string".to_owned()),
            None => String::new(),
        };
        Ok(Self { auths: map("auths")?, helpers: map("credHelpers")?, store })
    }

    /// Returns the places of the credentials for a repository; `path` is empty for those that serve the whole host.
    ///
    /// A helper for the registry comes before the general store, and an empty one switches the store off.
    pub(super) fn source_for(&self, host: &str, path: &str) -> CredentialLocation {
        let helper = best(self.helpers.keys(), host, path).and_then(|key| self.helpers.get(key));
        let helper = match helper {
            None => self.store.clone(),
            Some(Value::Null) => String::new(),
            Some(Value::String(name)) => name.clone(),
            // Not a name, so the helper's check reports it.
            Some(other) => other.to_string(),
        };
        // Else Docker uses an entry for any part of the host, but for Docker Hub (docker/cli, `file_store.go`).
        let of_part = || self.auths.keys().find(|key| host != "docker.io" && host_of(key) == host);
        let entry = best(self.auths.keys(), host, path).or_else(of_part).cloned();
        CredentialLocation { helper: Some(helper).filter(|name| !name.is_empty()), entry }
    }

    /// Reads one entry of `auths`. An empty one marks a registry whose credentials are in the store.
    pub fn entry(&self, key: &str) -> Result<Option<RegistryCredential>, String> {
        let entry = match self.auths.get(key) {
            Some(Value::Object(entry)) => entry,
            Some(Value::Null) | None => return Ok(None),
            Some(_) => return Err("the entry is not an object".to_owned()),
        };
        let text = |name: &str| match entry.get(name) {
            Some(Value::String(text)) => Ok(text.clone()),
            Some(Value::Null) | None => Ok(String::new()),
            Some(_) => Err(format!("`{name}` is not a string")),
        };
        let (identity, token) = (text("identitytoken")?, text("registrytoken")?);
        if !identity.is_empty() {
            return Ok(Some(RegistryCredential::Identity(Redacted::new(identity))));
        }
        if !token.is_empty() {
            return Ok(Some(RegistryCredential::Token(Redacted::new(token))));
        }
        let auth: String = text("auth")?.chars().filter(|c| !matches!(c, '\r' | '\n')).collect();
        if auth.is_empty() {
            let (user, password) = (text("username")?, Redacted::new(text("password")?));
            return Ok((!user.is_empty()).then_some(RegistryCredential::Basic { user, password }));
        }
        let bytes = STANDARD.decode(&auth).or_else(|_| STANDARD_NO_PAD.decode(&auth));
        let bytes = bytes.map_err(|_| "`auth` is not base64".to_owned())?;
        let text = String::from_utf8(bytes).map_err(|_| "`auth` is not text".to_owned())?;
        let (user, password) = text.split_once(':').ok_or("`auth` has no `:` between user and password")?;
        let password = Redacted::new(password.trim_matches('\0').to_owned());
        Ok(Some(RegistryCredential::Basic { user: user.to_owned(), password }))
    }
}

/// Returns the key that fits a repository best.
fn best<'a>(keys: impl Iterator<Item = &'a String>, host: &str, path: &str) -> Option<&'a String> {
    keys.filter_map(|key| Some((fit(key, host, path)?, key))).min().map(|(_, key)| key)
}

/// Returns how well a key fits a repository, the smallest best; `None` if it does not.
///
/// Docker's own key comes first, then the bare host, then the longest path above the repository, then the host with a
/// scheme or an API version.
fn fit(key: &str, host: &str, path: &str) -> Option<(u8, Reverse<usize>)> {
    if key == key_of(host) {
        return Some((0, Reverse(0)));
    }
    if key == host {
        return Some((1, Reverse(0)));
    }
    if host_of(key) != host {
        return None;
    }
    let (_, above) = without_scheme(key).split_once('/').unwrap_or_default();
    match above.trim_matches('/') {
        "" | "v1" | "v2" => Some((3, Reverse(0))),
        above => {
            let is_above = path.strip_prefix(above).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'));
            is_above.then_some((2, Reverse(above.len())))
        }
    }
}

/// Returns Docker's key for a host among credentials: the host, except for Docker Hub.
pub(super) fn key_of(host: &str) -> &str {
    if host == "docker.io" { HUB } else { host }
}

/// Returns the host of a key of `auths` or of a registry's name: without scheme and path, with one name for
/// Docker Hub.
pub(super) fn host_of(key: &str) -> &str {
    let key = without_scheme(key);
    match key.split('/').next().unwrap_or(key) {
        "index.docker.io" | "registry-1.docker.io" => "docker.io",
        host => host,
    }
}

fn without_scheme(key: &str) -> &str {
    key.strip_prefix("https://").or_else(|| key.strip_prefix("http://")).unwrap_or(key)
}
