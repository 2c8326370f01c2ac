//! Stores drafts of pin documents on disk, one per swarm and group. A draft holds edits that have not been applied yet.

use std::path::{Path, PathBuf};
use std::{fs, io};

use super::clock;
use super::private_files::{open_regular_file, private_folder, read_bytes, replace, safe_name};
use pinnace_core::swarm::GroupKey;
use pinnace_core::time::Time;
use tokio::task::spawn_blocking;

/// The maximum size of a draft, in bytes. A larger file cannot have been written by pinnace.
const MOST: u64 = 1 << 20;

/// The unapplied pin edits for one swarm, stored as one file per group.
#[derive(Clone, Debug)]
pub struct PinDraftStore {
    folder: PathBuf,
    read_only: bool,
}

impl PinDraftStore {
    /// Creates the store for a swarm below `folder` (`$XDG_STATE_HOME/pinnace`), without touching the disk.
    ///
    /// If `read_only` is true, saving and removing do nothing.
    pub fn new(folder: &Path, swarm: &str, read_only: bool) -> Self {
        Self { folder: folder.join("drafts").join(safe_name(swarm)), read_only }
    }

    /// Saves a group's draft atomically: the old draft stays in place until the new file is complete.
    pub async fn save(&self, group: &GroupKey, text: String) -> io::Result<()> {
        if self.read_only {
            return Ok(());
        }
        let (path, folder) = (self.path(group), self.folder.clone());
        off_thread(move || {
            private_folder(&folder)?;
            replace(&path, &text)
        })
        .await
    }

    /// Returns a group's draft and the time it was saved, or `None` if the group has no draft.
    pub async fn load(&self, group: &GroupKey) -> io::Result<Option<(String, Option<Time>)>> {
        let path = self.path(group);
        off_thread(move || match open_regular_file(fs::OpenOptions::new().read(true), &path) {
            Ok(file) => {
                let saved = file.metadata()?.modified().ok().map(clock::at);
                let text = String::from_utf8(read_bytes(file, MOST)?).map_err(io::Error::other)?;
                Ok(Some((text, saved)))
            }
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(error),
        })
        .await
    }

    /// Removes a group's draft. It is no error if the group has none.
    pub async fn remove(&self, group: &GroupKey) -> io::Result<()> {
        if self.read_only {
            return Ok(());
        }
        let path = self.path(group);
        off_thread(move || match fs::remove_file(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            other => other,
        })
        .await
    }

    fn path(&self, group: &GroupKey) -> PathBuf {
        self.folder.join(format!("{}.toml", group.hash()))
    }
}

async fn off_thread<T: Send + 'static>(work: impl FnOnce() -> io::Result<T> + Send + 'static) -> io::Result<T> {
    spawn_blocking(work).await.unwrap_or_else(|_| Err(io::Error::other("pinnace is shutting down")))
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;
    use pinnace_core::swarm::GroupKind;

    #[tokio::test]
    async fn saved_loaded_removed() {
        let home = tempfile::tempdir().unwrap();
        let drafts = PinDraftStore::new(home.path(), "swarm/../x", false);
        let group = GroupKey { kind: GroupKind::Database, name: "storefront".into() };
        assert_eq!(drafts.load(&group).await.unwrap(), None);
        drafts.save(&group, "image = \"pg:1\"".into()).await.unwrap();
        drafts.save(&group, "image = \"pg:2\"".into()).await.unwrap();
        assert_eq!(drafts.load(&group).await.unwrap().map(|kept| kept.0).as_deref(), Some("image = \"pg:2\""));
        let path = drafts.path(&group);
        assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
        assert_eq!(fs::read_dir(path.parent().unwrap()).unwrap().count(), 1, "nothing beside it");

        let reader = PinDraftStore::new(home.path(), "swarm/../x", true);
        reader.save(&group, "other".into()).await.unwrap();
        reader.remove(&group).await.unwrap();
        assert_eq!(reader.load(&group).await.unwrap().map(|kept| kept.0).as_deref(), Some("image = \"pg:2\""));

        drafts.remove(&group).await.unwrap();
        drafts.remove(&group).await.unwrap();
        assert_eq!(drafts.load(&group).await.unwrap(), None);
    }
}
