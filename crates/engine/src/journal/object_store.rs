//! Stores the journal's objects in either Docker configs or local files.
//!
//! An object has a name, labels and data. Names are unique, the data never changes, and the labels can be replaced only
//! at the version that was last read.

use std::collections::BTreeMap;

use super::file_store::FileStore;
use crate::docker::{ConfigObject, Docker, DockerError};

/// The journal's backend: the swarm's configs, or a local folder that behaves the same way.
#[derive(Clone, Debug)]
pub(super) enum JournalObjectStore {
    Swarm(Docker),
    Local(FileStore),
}

impl JournalObjectStore {
    /// Lists the objects that have all the given labels, each written as `key` or `key=value`. `read` converts each
    /// object, or returns `None` to skip it.
    pub(super) async fn labelled<T>(
        &self,
        labels: &[&str],
        read: impl FnMut(ConfigObject) -> Option<T>,
    ) -> Result<Vec<T>, DockerError> {
        match self {
            Self::Swarm(docker) => docker.configs(labels, read).await,
            Self::Local(store) => Ok(store.labelled(labels).await?.into_iter().filter_map(read).collect()),
        }
    }

    /// Lists the objects whose names start with any of the prefixes. `read` converts each object, or returns `None` to
    /// skip it.
    pub(super) async fn named<T>(
        &self,
        prefixes: &[&str],
        read: impl FnMut(ConfigObject) -> Option<T>,
    ) -> Result<Vec<T>, DockerError> {
        match self {
            Self::Swarm(docker) => docker.configs_named(prefixes, read).await,
            Self::Local(store) => Ok(store.named(prefixes).await?.into_iter().filter_map(read).collect()),
        }
    }

    /// Returns the object with this id or exact name. Fails if there is none.
    pub(super) async fn get(&self, id_or_name: &str) -> Result<ConfigObject, DockerError> {
        match self {
            Self::Swarm(docker) => docker.config(id_or_name).await,
            Self::Local(store) => store.get(id_or_name).await,
        }
    }

    /// Creates an object. Fails if the name is already taken.
    pub(super) async fn create(
        &self,
        name: &str,
        labels: &BTreeMap<String, String>,
        data: &[u8],
    ) -> Result<(), DockerError> {
        match self {
            Self::Swarm(docker) => docker.create_config(name, labels, data).await.map(drop),
            Self::Local(store) => store.create(name, labels, data).await,
        }
    }

    /// Replaces the labels of an object, if its version is still `index`.
    pub(super) async fn relabel(
        &self,
        id: &str,
        index: u64,
        name: &str,
        labels: &BTreeMap<String, String>,
    ) -> Result<(), DockerError> {
        match self {
            Self::Swarm(docker) => docker.update_config_labels(id, index, name, labels).await,
            Self::Local(store) => store.relabel(name, index, labels).await,
        }
    }

    /// Removes an object. Succeeds if the object does not exist.
    pub(super) async fn remove(&self, id: &str) -> Result<(), DockerError> {
        match self {
            Self::Swarm(docker) => docker.remove_config(id).await,
            Self::Local(store) => store.remove(id).await,
        }
    }
}
