//! Parses the credentials in Docker's `config.json` as the Docker CLI does (docker/cli, `cli/config`).
//!
//! An empty file and `null` mean that there are no credentials. A key that matches a registry exactly takes precedence
//! over other spellings.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, STANDARD_NO_PAD};
use serde::Deserialize as _;
use serde_json::Value;

use super::{Redacted, RegistryCredential};

/// The key under which Docker stores the credentials for Docker Hub.
const HUB: &str = "https://index.docker.io/v1/";

/// The credentials in `config.json`. Entries are parsed on demand, so that a broken entry does not make the others
/// unusable.
#[derive(Clone, Default)]
pub(super) struct DockerCredentialConfig {
    auths: BTreeMap<String, Value>,
    helpers: BTreeMap<String, Value>,
    store: String,
}

/// Where to look for the credentials of a registry, or of part of a registry.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct CredentialLocation {
    /// The name of the credential helper, which is tried before the entry in `auths`.
    pub helper: Option<String>,
    /// The key of the matching entry in the `auths` section of `config.json`.
    pub entry: Option<String>,
}

impl DockerCredentialConfig {
    /// Parses the content of `config.json`. The error message never quotes the file, which holds secrets.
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

    /// Returns where to look for a repository's credentials. Pass an empty `path` for the credentials of the whole
    /// registry.
    ///
    /// An entry in `credHelpers` takes precedence over `credsStore`, and an empty entry disables the store for that
    /// registry.
    pub(super) fn source_for(&self, host: &str, path: &str) -> CredentialLocation {
        let helper = best(self.helpers.keys(), host, path).and_then(|key| self.helpers.get(key));
        let helper = match helper {
            None => self.store.clone(),
            Some(Value::Null) => String::new(),
            Some(Value::String(name)) => name.clone(),
            // The value is not a string. Pass it on, so that the check of the helper's name reports it.
            Some(other) => other.to_string(),
        };
        // Without a better match, Docker uses an entry for any path on the host, except on Docker Hub (docker/cli,
        // `file_store.go`).
        let of_part = || self.auths.keys().find(|key| host != "docker.io" && host_of(key) == host);
        let entry = best(self.auths.keys(), host, path).or_else(of_part).cloned();
        CredentialLocation { helper: Some(helper).filter(|name| !name.is_empty()), entry }
    }

    /// Parses one entry of `auths`. Returns `None` for a missing or empty entry. Docker writes an empty entry when the
    /// credentials are in the credential store.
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

/// Returns the key of `auths` or `credHelpers` that best matches a repository.
fn best<'a>(keys: impl Iterator<Item = &'a String>, host: &str, path: &str) -> Option<&'a String> {
    keys.filter_map(|key| Some((fit(key, host, path)?, key))).min().map(|(_, key)| key)
}

/// Ranks how well a key matches a repository. A smaller rank is better, and `None` means no match.
///
/// Docker's own key comes first, then the bare host, then the longest parent path of the repository, then the host with
/// a scheme or an API version.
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

/// Returns the key under which Docker stores a registry's credentials. This is the host itself, except for Docker Hub.
pub(super) fn key_of(host: &str) -> &str {
    if host == "docker.io" { HUB } else { host }
}

/// Extracts the host from a key of `auths` or a registry name, by removing the scheme and the path. All names of Docker
/// Hub become `docker.io`.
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
