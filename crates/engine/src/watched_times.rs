//! Records on this machine's disk when pinnace was watching a cluster.
//!
//! Each watching process has an empty file in a folder next to the local log. The file's name holds the start time, and
//! its modification time is updated once a minute. Several consoles can therefore watch at once, and a crash leaves
//! nothing to repair.

use std::io;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use crate::clock;
use crate::cluster::Cluster;
use crate::journal::{LocalLogError, off_thread};
use crate::private_files::{private_file, private_folder};
use pinnace_core::journal::{UnwatchedTime, WatchedTime, unwatched};
use pinnace_core::time::Time;

/// How long a watcher's file is kept after its last update.
const KEPT: Duration = Duration::from_secs(30 * 86_400);

/// The suffix that a watcher appends to its file's name on a clean exit.
const ENDED: &str = "-ended";

/// The longest gap between two updates of a watcher's file. After a longer gap, the watcher starts a new file.
const PAUSE: Duration = Duration::from_secs(120);

impl Cluster {
    /// Records that this process is watching the cluster, and returns the periods in which no process on this machine
    /// was watching. Call this once a minute. Nothing is recorded in read-only mode or without a state folder.
    pub async fn record_watching(&self, swarm: &str) -> Result<Vec<UnwatchedTime>, LocalLogError> {
        let (folder, now) = (self.watched_folder(swarm), self.docker.clock().now());
        if let Some(folder) = folder.filter(|_| !self.docker.is_read_only()) {
            let process = self.docker.process().id();
            off_thread(move || record(&folder, process, now).map_err(|cause| failed("write", &folder, cause))).await?;
        }
        self.unwatched(swarm).await
    }

    /// Records that this process has stopped watching the cluster. Does nothing if the process was not watching.
    pub(crate) async fn end_watch(&self, swarm: &str) -> Result<(), LocalLogError> {
        let (folder, now) = (self.watched_folder(swarm), self.docker.clock().now());
        let Some(folder) = folder.filter(|_| !self.docker.is_read_only()) else { return Ok(()) };
        let process = self.docker.process().id();
        off_thread(move || record_end(&folder, process, now).map_err(|cause| failed("write", &folder, cause))).await
    }

    /// Returns the periods in which no process on this machine was watching the cluster. The list is empty if there is
    /// no state folder.
    pub async fn unwatched(&self, swarm: &str) -> Result<Vec<UnwatchedTime>, LocalLogError> {
        let Some(folder) = self.watched_folder(swarm) else { return Ok(Vec::new()) };
        let now = self.docker.clock().now();
        let files = off_thread(move || files(&folder).map_err(|cause| failed("read", &folder, cause))).await?;
        Ok(unwatched(files.into_iter().map(|(_, time)| time).collect(), now))
    }

    fn watched_folder(&self, swarm: &str) -> Option<PathBuf> {
        self.local_log(swarm).map(|log| log.path().with_extension("watched"))
    }
}

fn failed(doing: &'static str, folder: &Path, cause: io::Error) -> LocalLogError {
    LocalLogError::Io { doing, path: folder.to_owned(), cause }
}

/// Lists the watchers' files in `folder`, each with the period that the file records.
fn files(folder: &Path) -> io::Result<Vec<(PathBuf, WatchedTime)>> {
    let entries = match std::fs::read_dir(folder) {
        Ok(entries) => entries,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        Err(error) => return Err(error),
    };
    let mut files = Vec::new();
    for entry in entries {
        let entry = entry?;
        let name = entry.file_name();
        let Some(from) = name.to_str().and_then(|name| name.split_once('-')?.0.parse().ok()) else { continue };
        // Another process may have removed an old file meanwhile.
        let Ok(modified) = entry.metadata().and_then(|data| data.modified()) else { continue };
        let is_ended = name.to_str().is_some_and(|name| name.ends_with(ENDED));
        files.push((entry.path(), WatchedTime { from: Time(from), until: clock::at(modified), is_ended }));
    }
    Ok(files)
}

/// Notes that this process has watched the cluster until `now`. A watched period is a file whose name holds the start,
/// and whose modification time is the end. Creates this process's file if necessary, and removes expired files.
fn record(folder: &Path, process: u32, now: Time) -> io::Result<()> {
    private_folder(folder)?;
    let mut own = None;
    for (path, time) in files(folder)? {
        if is_own(&path, process, time, now) {
            own = Some(path);
        } else if now.since(time.until) > KEPT {
            // What cannot be removed, such as a folder of somebody else, must not keep this process from recording.
            let _ = std::fs::remove_file(path);
        }
    }
    let path = own.unwrap_or_else(|| folder.join(format!("{}-{process}", now.0)));
    private_file(&path)?.set_modified(system_time(now))
}

/// Extends this process's watched period to `now`, and marks the period as ended. Does nothing if the process has no
/// current file.
fn record_end(folder: &Path, process: u32, now: Time) -> io::Result<()> {
    let Some((path, _)) = files(folder)?.into_iter().find(|(path, time)| is_own(path, process, *time, now)) else {
        return Ok(());
    };
    private_file(&path)?.set_modified(system_time(now))?;
    let mut ended = path.clone().into_os_string();
    ended.push(ENDED);
    std::fs::rename(path, ended)
}

/// True if the file belongs to this process, and was updated recently enough to be continued.
fn is_own(path: &Path, process: u32, time: WatchedTime, now: Time) -> bool {
    let process = process.to_string();
    let is_of_process = path.to_string_lossy().rsplit_once('-').is_some_and(|(_, name)| name == process);
    is_of_process && now.since(time.until) <= PAUSE
}

fn system_time(at: Time) -> SystemTime {
    UNIX_EPOCH + Duration::from_millis(u64::try_from(at.0).unwrap_or(0))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_watcher_extends_its_file_and_begins_another_after_a_pause() {
        let home = tempfile::tempdir().unwrap();
        let folder = home.path().join("swarm.watched");
        assert_eq!(files(&folder).unwrap(), [], "no folder yet");
        let minute = |count: i64| Time(1_795_140_000_000 + count * 60_000);
        for at in [0, 1, 2, 3, 60, 61] {
            record(&folder, 7, minute(at)).unwrap();
        }
        let times = || {
            let mut times: Vec<WatchedTime> = files(&folder).unwrap().into_iter().map(|(_, time)| time).collect();
            times.sort();
            times
        };
        let time = |from, until| WatchedTime { from: minute(from), until: minute(until), is_ended: false };
        assert_eq!(times(), [time(0, 3), time(60, 61)]);
        record_end(&folder, 7, minute(62)).unwrap();
        record_end(&folder, 7, minute(63)).unwrap();
        record(&folder, 7, minute(63)).unwrap();
        let ended = WatchedTime { is_ended: true, ..time(60, 62) };
        assert_eq!(times(), [time(0, 3), ended, time(63, 63)]);
        // A file of something else is left alone.
        std::fs::write(folder.join("notes"), "").unwrap();
        let month = 31 * 24 * 60;
        record(&folder, 7, minute(month)).unwrap();
        assert_eq!(times(), [time(month, month)], "old ones are removed");
        assert!(folder.join("notes").exists());
    }
}
