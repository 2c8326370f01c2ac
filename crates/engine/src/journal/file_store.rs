//! Stores the journal in a folder on this machine, for swarms in which configs cannot be created. No other machine can
//! see this journal.
//!
//! Each object is a file, which is written under a temporary name and then renamed. All writes happen under one file
//! lock. This makes claims atomic: if two processes create the same name, only one succeeds.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use tokio::sync::OnceCell;

use crate::docker::{ConfigObject, Docker, DockerError};
use crate::private_files::{LOCK, lock, private_file, private_folder, safe_name};
use pinnace_core::time::Time;
use tokio::task::spawn_blocking;

#[derive(Serialize, Deserialize)]
struct StoredObject {
    index: u64,
    created: Time,
    labels: BTreeMap<String, String>,
    data: String,
}

/// A folder that holds one swarm's journal, and imitates the behaviour of Docker configs.
#[derive(Clone, Debug)]
pub(super) struct FileStore {
    docker: Docker,
    state: PathBuf,
    swarm: Arc<OnceCell<PathBuf>>,
}

impl FileStore {
    /// Creates a store under `state` (`$XDG_STATE_HOME/pinnace`) for the swarm that `docker` is connected to. No file
    /// is accessed yet.
    pub(super) fn new(docker: Docker, state: PathBuf) -> Self {
        Self { docker, state, swarm: Arc::default() }
    }

    /// Returns the journal's folder. The first call asks Docker for the swarm id, which is part of the folder's name.
    pub(super) async fn path(&self) -> Result<PathBuf, DockerError> {
        let make = || async {
            let swarm = self.docker.info().await?.engine.swarm;
            Ok(self.state.join(format!("{}.journal", safe_name(&swarm))))
        };
        self.swarm.get_or_try_init(make).await.cloned()
    }

    pub(super) async fn labelled(&self, labels: &[&str]) -> Result<Vec<ConfigObject>, DockerError> {
        let has = |config: &ConfigObject, label: &str| match label.split_once('=') {
            Some((key, value)) => config.labels.get(key).is_some_and(|found| found == value),
            None => config.labels.contains_key(label),
        };
        let carries = |config: &ConfigObject| labels.iter().all(|label| has(config, label));
        Ok(self.named(&[""]).await?.into_iter().filter(carries).collect())
    }

    pub(super) async fn named(&self, prefixes: &[&str]) -> Result<Vec<ConfigObject>, DockerError> {
        let folder = self.path().await?;
        let prefixes: Vec<String> = prefixes.iter().map(|prefix| (*prefix).to_owned()).collect();
        off_thread(move || all(&folder, &prefixes).map_err(|error| fault("reading the journal in", &folder, &error)))
            .await
    }

    pub(super) async fn get(&self, name: &str) -> Result<ConfigObject, DockerError> {
        let (folder, name) = (self.path().await?, name.to_owned());
        off_thread(move || read(&folder, &name)?.ok_or_else(|| missing(&name))).await
    }

    pub(super) async fn create(
        &self,
        name: &str,
        labels: &BTreeMap<String, String>,
        data: &[u8],
    ) -> Result<(), DockerError> {
        let (name, labels, data) = (name.to_owned(), labels.clone(), String::from_utf8_lossy(data).into_owned());
        let created = self.docker.clock().now();
        self.changed(move |folder| {
            if read(folder, &name)?.is_some() {
                let message = format!("{name} already exists");
                return Err(DockerError::Http { what: WRITING.to_owned(), status: 409, message });
            }
            write(folder, &name, &StoredObject { index: 1, created, labels, data })
        })
        .await
    }

    pub(super) async fn relabel(
        &self,
        name: &str,
        index: u64,
        labels: &BTreeMap<String, String>,
    ) -> Result<(), DockerError> {
        let (name, labels) = (name.to_owned(), labels.clone());
        self.changed(move |folder| {
            let old = read(folder, &name)?.ok_or_else(|| missing(&name))?;
            if old.index != index {
                let message = "update out of sequence".to_owned();
                return Err(DockerError::Http { what: WRITING.to_owned(), status: 500, message });
            }
            let data = String::from_utf8_lossy(&old.data).into_owned();
            write(
                folder,
                &name,
                &StoredObject { index: index + 1, created: old.created.unwrap_or_default(), labels, data },
            )
        })
        .await
    }

    pub(super) async fn remove(&self, name: &str) -> Result<(), DockerError> {
        let name = name.to_owned();
        self.changed(move |folder| match std::fs::remove_file(folder.join(file_name(&name))) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => {
                Err(fault("pruning the journal in", folder, &error))
            }
            _ => Ok(()),
        })
        .await
    }

    /// Runs `work` on a blocking thread while holding the journal's file lock. Fails in read-only mode.
    async fn changed(
        &self,
        work: impl FnOnce(&Path) -> Result<(), DockerError> + Send + 'static,
    ) -> Result<(), DockerError> {
        if self.docker.is_read_only() {
            return Err(DockerError::ReadOnly { what: WRITING.to_owned() });
        }
        let folder = self.path().await?;
        off_thread(move || {
            let held = || -> io::Result<File> {
                private_folder(&folder)?;
                let file = private_file(&folder.join(".lock"))?;
                if lock(&file, false)? {
                    return Ok(file);
                }
                Err(io::Error::other(format!("another process has held the journal's lock for {} s", LOCK.as_secs())))
            };
            let _held = held().map_err(|error| fault(WRITING, &folder, &error))?;
            work(&folder)
        })
        .await
    }
}

const WRITING: &str = "writing to the journal in";

fn fault(what: &str, folder: &Path, error: &io::Error) -> DockerError {
    DockerError::Disk { what: format!("{what} {}", folder.display()), why: error.to_string() }
}

fn missing(name: &str) -> DockerError {
    DockerError::Http { what: "reading the journal".to_owned(), status: 404, message: format!("{name} does not exist") }
}

/// Returns the file name for an object. Unusual names are sanitized so that they cannot point outside the folder.
fn file_name(name: &str) -> String {
    let plain = name.bytes().all(|b| b.is_ascii_alphanumeric() || matches!(b, b'-' | b'_' | b'.'));
    if plain && !name.starts_with('.') { format!("{name}.json") } else { format!("{}.json", safe_name(name)) }
}

fn config(name: &str, stored: StoredObject) -> ConfigObject {
    ConfigObject {
        id: name.to_owned(),
        index: stored.index,
        created: Some(stored.created),
        updated: None,
        name: name.to_owned(),
        labels: stored.labels,
        data: stored.data.into_bytes(),
    }
}

fn read(folder: &Path, name: &str) -> Result<Option<ConfigObject>, DockerError> {
    let path = folder.join(file_name(name));
    match std::fs::read(&path) {
        Ok(bytes) => {
            let stored =
                serde_json::from_slice(&bytes).map_err(|error| DockerError::bad(&path.display().to_string(), error))?;
            Ok(Some(config(name, stored)))
        }
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(fault("reading the journal in", folder, &error)),
    }
}

fn all(folder: &Path, prefixes: &[String]) -> io::Result<Vec<ConfigObject>> {
    let entries = match std::fs::read_dir(folder) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        entries => entries?,
    };
    let mut found = Vec::new();
    for entry in entries {
        let name = entry?.file_name().to_string_lossy().into_owned();
        let is_meant = |name: &&str| prefixes.iter().any(|prefix| name.starts_with(prefix));
        let Some(name) = name.strip_suffix(".json").filter(is_meant) else { continue };
        // An unreadable file gets no labels and no version, so only the journal audit lists it.
        let unreadable = || {
            let data = String::from_utf8_lossy(&std::fs::read(folder.join(file_name(name))).ok()?).into_owned();
            Some(config(name, StoredObject { index: 0, created: Time::default(), labels: BTreeMap::new(), data }))
        };
        found.extend(read(folder, name).unwrap_or_else(|_| unreadable()));
    }
    found.sort_by(|one, other| one.name.cmp(&other.name));
    Ok(found)
}

fn write(folder: &Path, name: &str, stored: &StoredObject) -> Result<(), DockerError> {
    let text = serde_json::to_vec(stored).map_err(|error| DockerError::bad(WRITING, error))?;
    let place = || -> io::Result<()> {
        let beside = folder.join(".new");
        let _ = std::fs::remove_file(&beside);
        let mut file = private_file(&beside)?;
        file.write_all(&text)?;
        file.sync_all()?;
        std::fs::rename(&beside, folder.join(file_name(name)))?;
        File::open(folder)?.sync_all()
    };
    place().map_err(|error| fault(WRITING, folder, &error))
}

/// Runs disk access on a blocking thread, so that a stalled disk does not freeze keyboard and network handling.
async fn off_thread<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, DockerError> + Send + 'static,
) -> Result<T, DockerError> {
    spawn_blocking(work).await.unwrap_or_else(|error| Err(DockerError::bad("the journal on disk", error)))
}
