//! Paths inside a container: where the mounts are, and where environment variables and options put a database's data.

use std::path::{Component, Path};

use super::hash;
use crate::reference::product::directory_setting;

/// System folders that hold no data, whatever the image.
const SYSTEM_FOLDERS: [&str; 11] = [
    "/dev",
    "/etc",
    "/proc",
    "/run",
    "/sys",
    "/tmp",
    "/usr/local/etc",
    "/var/cache",
    "/var/log",
    "/var/run",
    "/var/tmp",
];

/// Folder names and file extensions that suggest something other than a program's data, such as backups or
/// configuration.
#[rustfmt::skip]
const BESIDE_DATA: &[&str] = &[
    // Copies of the data.
    "backup", "backups", "dump", "dumps",
    // Configuration. The `d` is that of `conf.d` and `docker-entrypoint-initdb.d`.
    "certs", "cfg", "cnf", "conf", "config", "configdb", "crt", "d", "ini", "json", "key", "pem", "sh", "sql", "ssl", "tls",
    "toml", "xml", "yaml", "yml",
    // What the program or its image can produce again.
    "cache", "log", "logs", "node_modules", "run", "sessions", "sock", "static", "temp", "tmp", "vendor",
];

/// True if the name of a path shows that it does not hold a program's data, such as `/var/cache/nginx`, `/backups` or
/// `/app/redis.conf`.
pub(crate) fn is_beside_data(path: &str) -> bool {
    let ending = path.trim_end_matches('/').rsplit(['/', '.']).next().unwrap_or_default();
    BESIDE_DATA.contains(&ending)
        || path.starts_with("/docker-entrypoint")
        || SYSTEM_FOLDERS.iter().any(|folder| Path::new(path).starts_with(folder))
}

/// An absolute path, kept as the hashes of the path and its parents. The text is not kept, because it may be the value
/// of an environment variable.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HashedPath(Vec<u64>);

impl HashedPath {
    pub(crate) fn of(path: &str) -> Self {
        let mut hashes = vec![0_u64];
        for component in Path::new(path).components() {
            match component {
                Component::Normal(name) => {
                    let parent = hashes.last().copied().unwrap_or_default().to_le_bytes();
                    hashes.push(hash(parent.into_iter().chain(name.as_encoded_bytes().iter().copied())));
                }
                Component::ParentDir if hashes.len() > 1 => drop(hashes.pop()),
                _ => {}
            }
        }
        Self(hashes)
    }

    /// Returns how many levels this path is below a folder: 0 for the folder itself, and `None` if the path is outside.
    pub(crate) fn levels_below(&self, folder: &str) -> Option<usize> {
        self.0.strip_prefix(Self::of(folder).0.as_slice()).map(<[u64]>::len)
    }

    pub(crate) fn is_in(&self, folder: &str) -> bool {
        self.levels_below(folder).is_some()
    }
}

/// An environment variable or option that sets the data directory of a known database, such as `PGDATA` or `--datadir`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DirectorySetting {
    pub name: &'static str,
    /// The data directory. `None` if the setting's value is not an absolute path, in which case the directory could be
    /// anywhere.
    pub directory: Option<HashedPath>,
}

impl DirectorySetting {
    /// Finds the data directory settings in environment variables (`NAME=value`) and in the words of a command, in
    /// order of appearance.
    pub fn find_all<'a>(variables: impl Iterator<Item = &'a str>, command: impl Iterator<Item = &'a str>) -> Vec<Self> {
        let words: Vec<&str> = command.flat_map(str::split_whitespace).collect();
        let options = words.iter().enumerate().filter_map(|(at, word)| match word.split_once('=') {
            Some(option) => Some(option),
            None => Some((*word, *words.get(at + 1)?)),
        });
        // The entrypoint of MongoDB's image gives a config server another default.
        let default = words.contains(&"--configsvr").then_some(("--dbpath", "/data/configdb"));
        let setting = |(name, value): (&str, &str)| {
            let name = directory_setting(name)?;
            let value = value.trim_matches(['"', '\'', ';']);
            Some(Self { name, directory: value.starts_with('/').then(|| HashedPath::of(value)) })
        };
        variables.filter_map(|entry| entry.split_once('=')).chain(default).chain(options).filter_map(setting).collect()
    }
}

/// What becomes of the files in a mount when the task ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MountKind {
    /// A bind mount, a named volume or a cluster volume, whose files outlast the task.
    Persistent,
    /// Swarm removes an anonymous volume with its task.
    Anonymous,
    Tmpfs,
    /// The task cannot write to the mount.
    ReadOnly,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MountPoint {
    /// The path in the container.
    pub target: String,
    pub kind: MountKind,
    /// True if an environment variable or an argument in the spec is a path inside this mount.
    pub is_named_in_spec: bool,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_are_compared_by_whole_folders() {
        for (path, folder, levels) in [
            ("/var/lib/mysql", "/var/lib/mysql/", Some(0)),
            ("/var//lib/./mysql/", "/var/lib", Some(1)),
            ("/data/db", "/", Some(2)),
            ("/database", "/data", None),
            ("/data", "/data/db", None),
            ("/data/../db", "/data", None),
        ] {
            assert_eq!(HashedPath::of(path).levels_below(folder), levels, "{path} in {folder}");
        }
    }

    #[test]
    fn names_that_hold_no_data() {
        for path in ["/etc/localtime", "/backups/", "/docker-entrypoint-initdb.d/a", "/app/redis.conf", "/app/.cache"] {
            assert!(is_beside_data(path), "{path}");
        }
        for path in ["/data", "/etcd-data", "/var/lib/mariadb", "/app/shop.db", "/catalog"] {
            assert!(!is_beside_data(path), "{path}");
        }
    }
}
