//! Caches image manifests, image configurations and build dates on disk. None of these ever changes, and Docker Hub
//! counts each GET of a manifest as a pull (docs.docker.com, "Docker Hub pull usage and limits").
//!
//! The cache holds an object's content, but does not prove that the registry still has the object. For example, a
//! cleanup can delete the manifests of an index that keeps its tag. So a cached manifest is confirmed with a HEAD
//! request, which does not count as a pull.
//!
//! An unreadable or damaged file counts as a cache miss.

use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use pinnace_core::reference::ImageRef;
use pinnace_core::text::hash::hex;
use sha2::{Digest as _, Sha256};
use tokio::task::spawn_blocking;

use crate::private_files::{new_private_file, private_folder, read_own_text};

/// The maximum total size of the cache, in bytes. The oldest files are removed to stay below it.
const MOST: u64 = 32 << 20;
/// The maximum size of a cached object, in bytes.
const LARGEST: u64 = 1 << 20;
/// The assumed block size of the disk, in bytes. File sizes are rounded up to a multiple of it.
const BLOCK: u64 = 4096;
/// The timeout for a cache access. After one timeout the cache is no longer used, because the home folder may be on a
/// file server that is affected by the incident.
const DISK_TIMEOUT: Duration = Duration::from_secs(2);

/// A cache with one file for each object of each repository. A file holds a checksum, a line feed, and the object's
/// text.
#[derive(Debug, Default)]
pub(super) struct DiskCache {
    /// `None` disables the cache.
    folder: Option<PathBuf>,
    is_read_only: AtomicBool,
    is_slow: AtomicBool,
    /// The number of bytes that may be written before the folder is pruned again.
    room: AtomicU64,
}

impl DiskCache {
    pub(super) fn new(folder: Option<PathBuf>) -> Self {
        Self { folder, ..Self::default() }
    }

    pub(super) fn write_nothing(&self) {
        self.is_read_only.store(true, Ordering::Relaxed);
    }

    /// Returns the text cached under `key` for the image's repository. `None` if the file is missing or damaged.
    pub(super) async fn get(&self, image: &ImageRef, key: &str) -> Option<String> {
        self.get_all(image, [key]).await.pop()?
    }

    /// Returns the cached text for each key, in order. The list is empty if the cache is disabled or the disk times
    /// out.
    pub(super) async fn get_all(
        &self,
        image: &ImageRef,
        keys: impl IntoIterator<Item = impl AsRef<str>>,
    ) -> Vec<Option<String>> {
        let Some(folder) = self.folder.clone() else { return Vec::new() };
        let names: Vec<String> = keys.into_iter().map(|key| file_name(image, key.as_ref())).collect();
        let read = move |name: &String| {
            let stored = read_own_text(&folder.join(name), LARGEST + BLOCK).ok()?;
            let (sum, text) = stored.split_once('\n')?;
            (sum == checksum(name, text)).then(|| text.to_owned())
        };
        self.on_disk(move || names.iter().map(read).collect()).await.unwrap_or_default()
    }

    /// Caches `text` under `key` for the image's repository. Does nothing if the text is too large, and only logs a
    /// failed write.
    pub(super) async fn put(&self, image: &ImageRef, key: &str, text: &str) {
        let is_wanted = !self.is_read_only.load(Ordering::Relaxed) && text.len() as u64 <= LARGEST;
        let Some(folder) = self.folder.clone().filter(|_| is_wanted) else { return };
        let name = file_name(image, key);
        let stored = format!("{}\n{text}", checksum(&name, text));
        let size = (stored.len() as u64).next_multiple_of(BLOCK);
        let left = |room: u64| Some(room.checked_sub(size).unwrap_or(MOST / 8 - size));
        let is_full = self.room.try_update(Ordering::Relaxed, Ordering::Relaxed, left).is_ok_and(|room| room < size);
        let write = move || {
            private_folder(&folder)?;
            if is_full {
                prune(&folder, MOST - MOST / 8)?;
            }
            let path = folder.join(name);
            // A damaged file may already exist. A concurrent reader finds either no file or a wrong checksum, and both
            // are cache misses.
            let _ = std::fs::remove_file(&path);
            new_private_file(&path)?.write_all(stored.as_bytes())
        };
        if let Some(Err(error)) = self.on_disk(write).await {
            tracing::debug!(%error, "an image's metadata was not cached");
        }
    }

    async fn on_disk<T: Send + 'static>(&self, work: impl FnOnce() -> T + Send + 'static) -> Option<T> {
        if self.is_slow.load(Ordering::Relaxed) {
            return None;
        }
        let done = tokio::time::timeout(DISK_TIMEOUT, spawn_blocking(work)).await;
        self.is_slow.fetch_or(done.is_err(), Ordering::Relaxed);
        done.ok()?.ok()
    }
}

/// Returns the name of an object's cache file. The name depends on the pinnace version, because another version may
/// extract different fields from a configuration.
fn file_name(image: &ImageRef, key: &str) -> String {
    hex(&Sha256::digest(format!("{} {}/{}@{key}", env!("CARGO_PKG_VERSION"), image.host, image.path)))
}

fn checksum(name: &str, text: &str) -> String {
    hex(&Sha256::new().chain_update(name).chain_update(text).finalize())
}

/// Removes the oldest cache files until the rest take at most `most` bytes.
fn prune(folder: &Path, most: u64) -> io::Result<()> {
    let is_ours = |name: &str| name.len() == 64 && name.bytes().all(|byte| byte.is_ascii_hexdigit());
    let entries = std::fs::read_dir(folder)?.flatten().filter(|entry| entry.file_name().to_str().is_some_and(is_ours));
    let described = |entry: std::fs::DirEntry| {
        let file = entry.metadata().ok()?;
        Some((file.modified().ok()?, file.len().max(1).next_multiple_of(BLOCK), entry.path()))
    };
    let mut files: std::collections::BinaryHeap<_> = entries.filter_map(described).collect();
    let mut all = 0;
    while let Some((_, size, path)) = files.pop() {
        all += size;
        if all > most {
            // Another process may already have removed the file.
            let _ = std::fs::remove_file(path);
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::time::SystemTime;

    use super::*;

    #[tokio::test]
    async fn the_oldest_files_make_room_and_other_files_stay() {
        let folder = tempfile::tempdir().unwrap();
        let path = |at: u64| folder.path().join(if at == 0 { "notes".to_owned() } else { format!("{at:064}") });
        for at in 0..=40 {
            let file = std::fs::File::create(path(at)).unwrap();
            file.set_len(LARGEST).unwrap();
            file.set_modified(SystemTime::UNIX_EPOCH + Duration::from_secs(at)).unwrap();
        }
        let cache = DiskCache::new(Some(folder.path().to_owned()));
        let image = ImageRef::parse("r.example/app").unwrap();
        let digest = format!("sha256:{:064}", 1);
        cache.put(&image, &digest, "{}").await;
        assert_eq!(cache.get(&image, &digest).await.as_deref(), Some("{}"));
        let removed: Vec<u64> = (0..=40).filter(|at| !path(*at).exists()).collect();
        assert_eq!(removed, (1..=12).collect::<Vec<_>>());
    }
}
