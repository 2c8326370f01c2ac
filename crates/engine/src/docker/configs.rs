//! Swarm configs, the storage of the journal.
//!
//! A name is claimed atomically across all managers, data is immutable, and labels change by compare-and-swap on the
//! version index (observed on 20.10.24 and 26.1). A failed write does not tell whether it was carried out, or still
//! will be: read the config again.

use std::collections::BTreeMap;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use http::Method;
use http_body_util::BodyExt as _;
use serde::Deserialize;
use serde_json::value::RawValue;
use serde_json::{Value, json};

use super::client::{Docker, encoded, filters};
use super::error::DockerError;
use super::json_list_splitter::JsonListSplitter;
use pinnace_core::swarm::secret_reference::SecretKind;
use pinnace_core::text::sanitize::clean;
use pinnace_core::time::{ClockOffset, Time};

/// The most milliseconds that a write may take to show the leader's clock.
const PROMPT_WRITE: i64 = 1000;
/// The time limit for a list of configs: it can be long.
const LIST: Duration = Duration::from_secs(30);

/// A stored config. Its labels are exact, not cleaned, as they are written back: clean them before they are shown.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConfigObject {
    pub id: String,
    /// The version index, for the compare-and-swap of label updates.
    pub index: u64,
    /// The creation time; `None` if it cannot be read.
    pub created: Option<Time>,
    /// The time of the last update; `None` if it cannot be read.
    pub updated: Option<Time>,
    pub name: String,
    pub labels: BTreeMap<String, String>,
    /// The decoded data.
    pub data: Vec<u8>,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct SwarmConfigJson {
    #[serde(rename = "ID")]
    id: String,
    #[serde(default)]
    version: Value,
    #[serde(default)]
    created_at: Value,
    #[serde(default)]
    updated_at: Value,
    spec: ConfigSpec,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct ConfigSpec {
    name: String,
    #[serde(default)]
    labels: Value,
    #[serde(default)]
    data: Value,
}

/// Reads a config; `None` without an id or a name. Whatever else is missing or of another type is left out of it, so that
/// the audit of the journal can name the config.
pub(super) fn config(raw: &RawValue, offset: ClockOffset) -> Option<ConfigObject> {
    let SwarmConfigJson { id, version, created_at, updated_at, spec } = serde_json::from_str(raw.get()).ok()?;
    let time = |value: &Value| offset.read(value.as_str()?);
    let labels = spec.labels.as_object().into_iter().flatten();
    let data = spec.data.as_str().unwrap_or_default();
    Some(ConfigObject {
        id,
        index: version.get("Index").and_then(Value::as_u64).unwrap_or(0),
        created: time(&created_at),
        updated: time(&updated_at),
        name: spec.name,
        labels: labels.filter_map(|(key, value)| Some((key.clone(), value.as_str()?.to_owned()))).collect(),
        data: STANDARD.decode(data).unwrap_or_else(|_| data.as_bytes().to_vec()),
    })
}

impl Docker {
    /// Lists the configs that have all these labels, each `key` or `key=value`. `read` takes what is needed of each.
    pub async fn configs<T>(
        &self,
        labels: &[&str],
        read: impl FnMut(ConfigObject) -> Option<T>,
    ) -> Result<Vec<T>, DockerError> {
        self.each_config(&filters(&[("label", labels)]), read).await
    }

    /// Lists the configs whose names begin with one of these prefixes. `read` takes what is needed of each.
    pub(crate) async fn configs_named<T>(
        &self,
        prefixes: &[&str],
        mut read: impl FnMut(ConfigObject) -> Option<T>,
    ) -> Result<Vec<T>, DockerError> {
        let is_meant = |name: &str| prefixes.iter().any(|prefix| name.starts_with(prefix));
        let of_prefixes = |config: ConfigObject| if is_meant(&config.name) { read(config) } else { None };
        self.each_config(&filters(&[("name", prefixes)]), of_prefixes).await
    }

    /// Reads a list config by config as it arrives: anybody may store many large ones, and they must not hide the others.
    async fn each_config<T>(
        &self,
        filters: &str,
        mut read: impl FnMut(ConfigObject) -> Option<T>,
    ) -> Result<Vec<T>, DockerError> {
        let what = "reading the journal's configs";
        let whole = async {
            let mut body = self.get_stream(what, &format!("/configs?{filters}")).await?;
            let (mut splitter, mut found, mut odd) = (JsonListSplitter::default(), Vec::new(), 0_usize);
            while let Some(frame) = body.frame().await {
                let frame = frame.map_err(|error| DockerError::Broken {
                    what: what.to_owned(),
                    address: self.address(),
                    why: clean(&error.to_string()),
                })?;
                let Some(part) = frame.data_ref() else { continue };
                splitter.take(part, |entry| {
                    match serde_json::from_slice(entry).ok().and_then(|raw| self.read_config(raw)) {
                        Some(config) => found.extend(read(config)),
                        None => odd += 1,
                    }
                });
            }
            if odd > 0 {
                tracing::warn!(what, odd, "entries that cannot be read were left out");
            }
            if splitter.is_complete() { Ok(found) } else { Err(DockerError::bad(what, "it is incomplete")) }
        };
        tokio::time::timeout(LIST, whole).await.unwrap_or_else(|_| Err(DockerError::timeout(what, LIST)))
    }

    /// Reads the config with this id or exact name.
    ///
    /// # Errors
    /// A fault if it cannot be read or does not exist ([`DockerError::is_not_found`]).
    pub async fn config(&self, id_or_name: &str) -> Result<ConfigObject, DockerError> {
        let what = "reading a config of the journal";
        let body = self.get_bytes(what, &format!("/configs/{}", encoded(id_or_name))).await?;
        let raw: &RawValue = serde_json::from_slice(&body).map_err(|error| DockerError::bad(what, error))?;
        self.read_config(raw).ok_or_else(|| DockerError::bad(what, "it is not a config"))
    }

    /// Decodes a config. If pinnace has just created it, its date shows the leader's clock.
    fn read_config(&self, raw: &RawValue) -> Option<ConfigObject> {
        let offset = self.clock_offset();
        let read = config(raw, offset)?;
        if let Some(created) = read.created {
            self.update_node_clocks(|clocks| clocks.learn_from_config(&read.id, offset.to_swarm(created)));
        }
        if self.clock_offset() == offset { Some(read) } else { config(raw, self.clock_offset()) }
    }

    /// Returns whether a secret or a config exists, by its id. The body of the answer is not read: a config's has its data.
    pub(crate) async fn has_secret(&self, kind: SecretKind, id: &str) -> Result<bool, DockerError> {
        let word = kind.word();
        match self.get_stream(&format!("looking for a {word}"), &format!("/{word}s/{}", encoded(id))).await {
            Ok(_) => Ok(true),
            // A proxy may answer 404 to a call that it does not pass on; these words are the engine's.
            Err(DockerError::Http { status: 404, message, .. })
                if message.contains(&format!("{word} {id} not found")) =>
            {
                Ok(false)
            }
            Err(fault) => Err(fault),
        }
    }

    /// Creates a config and returns its id. Data is 1 to 1,023,999 bytes, names up to 64 of `[a-zA-Z0-9-_.]`.
    ///
    /// # Errors
    /// [`DockerError::is_name_conflict`] if the name is taken. After a fault that is not [`DockerError::is_final`] the write may
    /// still be carried out.
    pub async fn create_config(
        &self,
        name: &str,
        labels: &BTreeMap<String, String>,
        data: &[u8],
    ) -> Result<String, DockerError> {
        #[derive(Deserialize)]
        struct CreatedConfig {
            #[serde(rename = "ID")]
            id: String,
        }
        let what = "writing to the journal";
        let body = json!({ "Name": name, "Labels": labels, "Data": STANDARD.encode(data) }).to_string();
        let sent = self.manager_time();
        let answer = self.write(what, Method::POST, "/configs/create", Bytes::from(body), &[]).await?;
        let made: CreatedConfig = serde_json::from_slice(&answer).map_err(|error| DockerError::bad(what, error))?;
        // After a slow write, it is not known when the leader dated the config.
        if self.manager_time().millis() - sent.millis() < PROMPT_WRITE {
            self.update_node_clocks(|clocks| clocks.note_created_config(&made.id, sent));
        }
        Ok(made.id)
    }

    /// Replaces a config's labels, if its version index is still `index`.
    ///
    /// # Errors
    /// [`DockerError::is_out_of_sequence`] if the index has moved. After a fault that is not [`DockerError::is_final`] the write
    /// may still be carried out.
    pub async fn update_config_labels(
        &self,
        id: &str,
        index: u64,
        name: &str,
        labels: &BTreeMap<String, String>,
    ) -> Result<(), DockerError> {
        let path = format!("/configs/{}/update?version={index}", encoded(id));
        let body = json!({ "Name": name, "Labels": labels }).to_string();
        self.write("writing to the journal", Method::POST, &path, Bytes::from(body), &[]).await.map(drop)
    }

    /// Removes a config; succeeds if it does not exist.
    pub async fn remove_config(&self, id_or_name: &str) -> Result<(), DockerError> {
        let path = format!("/configs/{}", encoded(id_or_name));
        match self.write("pruning the journal", Method::DELETE, &path, Bytes::new(), &[]).await {
            Err(fault) if fault.is_not_found() => Ok(()),
            other => other.map(drop),
        }
    }
}
