//! Finds the directory in which a known program stores its data by default.

use std::path::Path;

use super::Product;
use super::table::{POSTGRESQL, PRODUCTS};
use crate::reference::ImageRef;

/// The volume of the official PostgreSQL image from version 18 on. Earlier versions declare the subdirectory `data` as
/// the volume.
const POSTGRESQL_HOME: &str = "/var/lib/postgresql";
const FIRST_IN_HOME: u64 = 18;

#[derive(Debug, Default)]
pub(crate) struct Layout {
    /// The directories in which the database may store its data, the most likely first.
    pub directories: Vec<String>,
    /// A guess at the image's `VOLUME` paths, for an image that could not be looked up. Otherwise empty.
    pub volumes: Vec<String>,
}

impl Product {
    /// Returns where an image of this product stores its data by default. `declared` lists the image's volumes if the
    /// image was looked up.
    pub(crate) fn layout(&self, image: &ImageRef, declared: Option<&[String]>) -> Layout {
        let volumes = declared.unwrap_or_default();
        let mut directories: Vec<String> = self.default_directories.iter().map(|path| (*path).to_owned()).collect();
        let mut official = directories.first().cloned().filter(|_| self.is_database);
        if *self == POSTGRESQL {
            let declares = |path: &str| volumes.iter().any(|volume| Path::new(volume) == Path::new(path));
            let major = self.named_version(image, None).map(|version| version.major());
            let is_in_home = major.map_or(declares(POSTGRESQL_HOME), |major| major >= FIRST_IN_HOME);
            if is_in_home && !declares(&directories[0]) {
                directories[0] = format!("{POSTGRESQL_HOME}/{}/docker", major.unwrap_or(FIRST_IN_HOME));
            }
            official = official.filter(|_| major.is_some() && !is_in_home);
        }
        if image.path.contains("linuxserver/") {
            return Layout { directories: vec!["/config".to_owned()], volumes: Vec::new() };
        }
        if image.path.contains("bitnami") {
            prefer(&mut directories, |directory| directory.starts_with("/bitnami"));
        }
        prefer(&mut directories, |directory| volumes.iter().any(|volume| directory.starts_with(volume)));
        Layout { directories, volumes: Vec::from_iter(official.filter(|_| declared.is_none())) }
    }
}

/// Removes the directories that do not match. If no directory matches, all directories are kept.
fn prefer(directories: &mut Vec<String>, matches: impl Fn(&Path) -> bool) {
    if directories.iter().any(|directory| matches(Path::new(directory))) {
        directories.retain(|directory| matches(Path::new(directory)));
    }
}

/// Returns `name` as a static string if it is an environment variable or option that sets a known database's data
/// directory.
pub fn directory_setting(name: &str) -> Option<&'static str> {
    PRODUCTS.iter().flat_map(|product| product.directory_settings).copied().find(|known| *known == name)
}
