//! Where a program keeps its data, and whether a mount covers that directory.
//!
//! Docker puts an anonymous volume on each path that an image declares as `VOLUME`, unless the service has a mount at exactly that
//! path. Swarm removes that volume with the task. So a mount at a parent of a declared path does not protect the files below it.

use std::path::Path;

use crate::image::registry::ImageConfig;
use crate::reference::ImageRef;
use crate::reference::product::{Product, is_tool};
use crate::swarm::container_paths::{DataHostName, DirectorySetting, HashedPath, is_beside_data, is_scratch};
use crate::swarm::{Mount, MountKind, Service};

/// Why a service loses its data when a task ends.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum DataLoss {
    /// A database has no mount that could hold its data.
    NoMount,
    /// No persistent mount covers this directory.
    Uncovered(String),
    /// No persistent mount covers the directory that this environment variable or option sets.
    UncoveredSetting(&'static str),
    /// The image declares a volume below the mount, so the data goes into an anonymous volume instead of the mount.
    Hidden { volume: String, mount: String },
    /// The data is in a folder that is named after the host, and each task has another host name.
    HostName,
}

/// True if the service has a persistent mount other than those for configuration, backups and the like.
pub(super) fn has_main_mount(service: &Service) -> bool {
    service.storage().any(|mount| !is_beside_data(&mount.target))
}

/// The mounts of a service together with the volumes that its image declares.
struct FileSystem<'a> {
    mounts: &'a [Mount],
    volumes: Vec<&'a str>,
}

enum MountCoverage {
    Persistent,
    Hidden(DataLoss),
    Uncovered,
}

impl FileSystem<'_> {
    /// Determines whether the files in a directory persist, which depends on the innermost mount or volume that
    /// contains the directory.
    fn coverage(&self, directory: &HashedPath) -> MountCoverage {
        let mounts = self.mounts.iter().filter_map(|mount| Some((directory.levels_below(&mount.target)?, mount)));
        let volumes = self.volumes.iter().filter_map(|volume| Some((directory.levels_below(volume)?, *volume)));
        match (mounts.min_by_key(|(levels, _)| *levels), volumes.min()) {
            (Some((_, mount)), _) if !mount.is_persistent() => MountCoverage::Uncovered,
            (Some((below_mount, mount)), Some((below_volume, volume))) if below_volume < below_mount => {
                MountCoverage::Hidden(DataLoss::Hidden { volume: volume.to_owned(), mount: mount.target.clone() })
            }
            (Some(_), _) => MountCoverage::Persistent,
            (None, _) => MountCoverage::Uncovered,
        }
    }

    /// Returns why a program loses its data, given its possible data directories, the most likely first. Returns `None`
    /// if any of them persists, or if the list is empty.
    fn loss(&self, directories: &[&str]) -> Option<DataLoss> {
        let mut hidden = None;
        for directory in directories {
            match self.coverage(&HashedPath::of(directory)) {
                MountCoverage::Persistent => return None,
                MountCoverage::Hidden(loss) => hidden = hidden.or(Some(loss)),
                MountCoverage::Uncovered => {}
            }
        }
        hidden.or_else(|| Some(DataLoss::Uncovered((*directories.first()?).to_owned())))
    }
}

/// Iterates over the volumes that an image declares, except those for sockets, logs and caches.
fn declared_volumes(config: Option<&ImageConfig>) -> impl Iterator<Item = &str> {
    config.into_iter().flat_map(|config| &config.volumes).map(String::as_str).filter(|path| !is_scratch(path))
}

/// Returns why a database server or another known program loses its data when a task ends, if it does. `product` is
/// `None` for a database that only a label identifies, and `config` is `None` if the image could not be looked up.
pub(super) fn of_known_program(
    service: &Service,
    product: Option<&Product>,
    config: Option<&ImageConfig>,
) -> Option<DataLoss> {
    let image = ImageRef::parse(service.image()).ok();
    let layout = product
        .zip(image.as_ref())
        .map(|(product, image)| product.layout(image, config.map(|config| config.volumes.as_slice())));
    let layout = layout.unwrap_or_default();
    let is_only = declared_volumes(config).count() == 1;
    let data_volumes = || declared_volumes(config).filter(|path| is_only || !is_beside_data(path));
    let files = FileSystem {
        mounts: &service.mounts,
        volumes: layout.volumes.iter().map(String::as_str).chain(data_volumes()).collect(),
    };
    let is_database = product.is_none_or(|product| product.is_database);
    let starts_patroni = starts_patroni(service, image.as_ref(), config);
    // Patroni ignores the `PGDATA` that its image inherits.
    let of_image = config.filter(|_| !starts_patroni).map_or_default(|config| image_settings(service, config));
    let setting = [&service.names.directory_settings, &of_image].into_iter().find_map(|all| in_force(product?, all));

    let loss = match setting {
        Some(DirectorySetting { name, directory: Some(directory) }) => match files.coverage(directory) {
            MountCoverage::Persistent => None,
            MountCoverage::Hidden(loss) => Some(loss),
            // The value of a service's environment variable is not kept, but an image's value is public and can be
            // shown.
            MountCoverage::Uncovered => match config.and_then(|config| config.data_directories.get(*name)) {
                Some(path) if HashedPath::of(path) == *directory => Some(DataLoss::Uncovered(path.clone())),
                _ => Some(DataLoss::UncoveredSetting(name)),
            },
        },
        // The directory may be anywhere, so any mount that could hold it is accepted.
        Some(_) => (!has_main_mount(service)).then_some(DataLoss::NoMount),
        None if starts_patroni => (!has_main_mount(service)).then_some(DataLoss::NoMount),
        None => {
            let mut directories: Vec<&str> = layout.directories.iter().map(String::as_str).collect();
            let is_declared = |directory: &&str| files.volumes.iter().any(|path| is_in(directory, path));
            if is_database && !directories.iter().any(is_declared) {
                // The image was built with its own data directory.
                directories.splice(0..0, data_volumes());
            }
            let is_unplaced = directories.is_empty() && !has_main_mount(service);
            files.loss(&directories).or(is_unplaced.then_some(DataLoss::NoMount))
        }
    };
    match loss {
        Some(_) if is_database && !has_main_mount(service) => Some(DataLoss::NoMount),
        None if stores_by_host_name(service) && service.names.data_host_name == DataHostName::OfTask => {
            Some(DataLoss::HostName)
        }
        loss => loss,
    }
}

/// True if the service's program looks for its data in a folder that is named after the host.
pub(super) fn stores_by_host_name(service: &Service) -> bool {
    let Ok(image) = ImageRef::parse(service.image()) else { return false };
    Product::of_image(&image).is_some_and(|product| product.stores_by_host_name) && !image.path.contains("bitnami")
}

fn is_in(path: &str, folder: &str) -> bool {
    Path::new(path).starts_with(folder)
}

/// True if the service or its image starts Patroni. Patroni has no default data directory, because its configuration
/// file names the directory.
fn starts_patroni(service: &Service, image: Option<&ImageRef>, config: Option<&ImageConfig>) -> bool {
    let command = config.into_iter().flat_map(|config| config.entrypoint.iter().chain(&config.cmd));
    let mut names = command.chain(image.map(|image| &image.path));
    service.names.command.starts_patroni || names.any(|name| name.contains("patroni"))
}

fn image_settings(service: &Service, config: &ImageConfig) -> Vec<DirectorySetting> {
    let variables: Vec<String> = config.data_directories.iter().map(|(name, path)| format!("{name}={path}")).collect();
    let command = config.entrypoint.iter().chain(config.cmd.iter().filter(|_| !service.own_command));
    DirectorySetting::find_all(variables.iter().map(String::as_str), command.map(String::as_str))
}

/// Returns the data directory setting that the product obeys. If a setting is repeated, the last occurrence counts.
fn in_force<'a>(product: &Product, settings: &'a [DirectorySetting]) -> Option<&'a DirectorySetting> {
    product.directory_settings.iter().find_map(|name| settings.iter().rfind(|setting| setting.name == *name))
}

/// Returns why the files in one of an unknown program's declared volumes are lost when a task ends. A volume that hides
/// a mount comes first.
pub(super) fn of_unknown_program(service: &Service, config: &ImageConfig) -> Option<DataLoss> {
    // A backup tool inherits the volume of the database image that it is built on.
    let is_tool = ImageRef::parse(service.image()).is_ok_and(|image| is_tool(&image));
    let is_inherited = |volume: &str| is_tool && Product::all_of_data_directory(volume).next().is_some();
    // A tmpfs or a read-only mount says that there is nothing to keep.
    let is_waived = |volume: &str| {
        let mut on_volume = service.mounts.iter().filter(|mount| Path::new(&mount.target) == Path::new(volume));
        on_volume.any(|mount| matches!(mount.kind, MountKind::Tmpfs | MountKind::ReadOnly))
    };
    let volumes = declared_volumes(Some(config)).filter(|volume| !is_inherited(volume) && !is_waived(volume));
    let files = FileSystem { mounts: &service.mounts, volumes: volumes.collect() };
    let losses = files.volumes.iter().filter_map(|volume| files.loss(&[volume]));
    losses.min_by_key(|loss| !matches!(loss, DataLoss::Hidden { .. }))
}
