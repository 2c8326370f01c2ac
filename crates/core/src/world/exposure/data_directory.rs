//! Where a program keeps its data, and whether a mount covers that directory.
//!
//! Docker puts an anonymous volume on each path that an image declares as `VOLUME`, unless the service has a mount at exactly that
//! path. Swarm removes that volume with the task. So a mount at a parent of a declared path does not protect the files below it.

use std::path::Path;

use crate::image::registry::ImageConfig;
use crate::reference::ImageRef;
use crate::reference::product::{Product, is_tool};
use crate::swarm::container_paths::{DirectorySetting, HashedPath, MountKind, MountPoint, is_beside_data};
use crate::swarm::{Database, Service, ServiceMode};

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
}

/// Iterates over the persistent mounts of a service, except those for configuration, backups and the like.
pub(super) fn data_mounts(service: &Service) -> impl Iterator<Item = &MountPoint> {
    let mounts = service.names.mount_points.iter();
    mounts.filter(|mount| mount.kind == MountKind::Persistent && !is_beside_data(&mount.target))
}

/// The mounts of a service together with the volumes that its image declares.
struct FileSystem<'a> {
    mounts: &'a [MountPoint],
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
            (Some((_, mount)), _) if mount.kind != MountKind::Persistent => MountCoverage::Uncovered,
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

fn data_volumes(config: Option<&ImageConfig>) -> impl Iterator<Item = &str> {
    config.into_iter().flat_map(|config| &config.volumes).map(String::as_str).filter(|path| !is_beside_data(path))
}

/// Returns why a database server loses its data when a task ends, if it does. `config` is `None` if the image could not
/// be looked up.
pub(super) fn of_database(service: &Service, database: Database<'_>, config: Option<&ImageConfig>) -> Option<DataLoss> {
    let product = database.product();
    let image = ImageRef::parse(service.image()).ok();
    let layout = product
        .zip(image.as_ref())
        .map(|(product, image)| product.layout(image, config.map(|config| config.volumes.as_slice())));
    let layout = layout.unwrap_or_default();
    let files = FileSystem {
        mounts: &service.names.mount_points,
        volumes: layout.volumes.iter().map(String::as_str).chain(data_volumes(config)).collect(),
    };
    let starts_patroni = starts_patroni(service, image.as_ref(), config);
    // Patroni ignores the `PGDATA` that its image inherits.
    let of_image = config.filter(|_| !starts_patroni).map(|config| image_settings(service, config)).unwrap_or_default();
    let setting = [&service.names.directory_settings, &of_image].into_iter().find_map(|all| in_force(product?, all));

    let has_mount = data_mounts(service).next().is_some();
    let loss = match setting {
        Some(DirectorySetting { name, directory: Some(directory) }) => match files.coverage(directory) {
            MountCoverage::Persistent => return None,
            MountCoverage::Hidden(loss) => Some(loss),
            // The value of a service's environment variable is not kept, but an image's value is public and can be
            // shown.
            MountCoverage::Uncovered => match config.and_then(|config| config.data_directories.get(*name)) {
                Some(path) if HashedPath::of(path) == *directory => Some(DataLoss::Uncovered(path.clone())),
                _ => Some(DataLoss::UncoveredSetting(name)),
            },
        },
        // The directory may be anywhere, so any data mount is accepted.
        Some(_) => None,
        None if starts_patroni => None,
        None => {
            let mut directories: Vec<&str> = layout.directories.iter().map(String::as_str).collect();
            if !directories.iter().any(|directory| files.volumes.iter().any(|path| is_in(directory, path))) {
                // The image was built with its own data directory.
                directories.splice(0..0, data_volumes(config));
            }
            files.loss(&directories)
        }
    };
    if has_mount { loss } else { Some(DataLoss::NoMount) }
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

/// True if the image's declared volumes can matter for a program that is not a known database.
///
/// The volumes do not matter for a service with several tasks and no data mount, which is stateless by design. They
/// also do not matter if the spec points the program to a mount, because the image's default directory is then unused.
pub(super) fn may_rely_on_volumes(service: &Service) -> bool {
    match data_mounts(service).next() {
        None => matches!(service.mode, ServiceMode::Replicated(0 | 1)),
        Some(_) => !data_mounts(service).any(|mount| mount.is_named_in_spec),
    }
}

/// Returns why a program that is not a known database loses its data, judging by the volumes that its image declares.
///
/// A data mount that misses all of those volumes counts as a mistake. Without any data mount, a volume counts only if
/// its name suggests data, such as `/data`, `/var/lib/rabbitmq`, or `/prometheus` in the image of that name.
pub(super) fn of_other_program(service: &Service, config: &ImageConfig) -> Option<DataLoss> {
    let mounts = &service.names.mount_points;
    // A backup tool inherits the volume of the database image that it is built on.
    let is_tool = ImageRef::parse(service.image()).is_ok_and(|image| is_tool(&image));
    let is_inherited = |volume: &str| is_tool && Product::all_of_data_directory(volume).next().is_some();
    // A tmpfs or a read-only mount says that there is nothing to keep.
    let is_waived = |volume: &str| {
        let mut on_volume = mounts.iter().filter(|mount| Path::new(&mount.target) == Path::new(volume));
        on_volume.any(|mount| matches!(mount.kind, MountKind::Tmpfs | MountKind::ReadOnly))
    };
    let mut volumes: Vec<&str> = data_volumes(Some(config)).collect();
    volumes.retain(|volume| !is_inherited(volume) && !is_waived(volume));
    if data_mounts(service).next().is_none() {
        volumes.retain(|volume| suggests_data(volume, service));
    }
    // Keeping only a part of a volume is a choice, such as `wp-content` of WordPress.
    if data_mounts(service).any(|mount| volumes.iter().any(|volume| is_in(&mount.target, volume))) {
        return None;
    }
    FileSystem { mounts, volumes: volumes.clone() }.loss(&volumes)
}

fn suggests_data(path: &str, service: &Service) -> bool {
    let is_named_after_image = ImageRef::parse(service.image())
        .is_ok_and(|image| image.path.rsplit('/').next() == path.strip_prefix('/').filter(|name| *name != "app"));
    let is_data = |word: &str| word.ends_with("data") || ["database", "db", "storage"].contains(&word);
    is_named_after_image || is_in(path, "/var/lib") || path.split(['/', '-', '_']).any(is_data)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sample;
    use crate::swarm::WritableMount;
    use crate::world::World;
    use crate::world::exposure::Exposure;

    /// Describes the loss of a service. `declared` has the image's volumes and variables, or `?` if the image is not known. `spec`
    /// has mounts (`/path`, or `/path:kind`), variables and options.
    fn loss(image: &str, declared: &str, spec: &str) -> String {
        let mut service = sample::service("it", image);
        let (mounts, settings): (Vec<&str>, Vec<&str>) =
            spec.split_whitespace().partition(|word| word.starts_with('/'));
        for mount in mounts {
            let (target, option) = mount.split_once(':').unwrap_or((mount, ""));
            let kind = match option {
                "ro" => MountKind::ReadOnly,
                "tmpfs" => MountKind::Tmpfs,
                "anonymous" => MountKind::Anonymous,
                _ => MountKind::Persistent,
            };
            let is_named_in_spec = option == "named";
            service.names.mount_points.push(MountPoint { target: target.into(), kind, is_named_in_spec });
            let stored = WritableMount { source: "data".into(), target: target.into() };
            service.storage.extend((kind == MountKind::Persistent).then_some(stored));
        }
        service.names.directory_settings = DirectorySetting::find_all(std::iter::empty(), settings.into_iter());
        let variables = declared.split(' ').filter_map(|word| word.split_once('='));
        let config = ImageConfig {
            volumes: declared.split(' ').filter(|word| word.starts_with('/')).map(str::to_owned).collect(),
            data_directories: variables.map(|(name, path)| (name.into(), path.into())).collect(),
            ..ImageConfig::default()
        };
        match Exposure::of(&World::default(), &service).data_loss(Some(&config).filter(|_| declared != "?")) {
            None => String::new(),
            Some(DataLoss::NoMount) => "no mount".into(),
            Some(DataLoss::Uncovered(directory)) => directory,
            Some(DataLoss::UncoveredSetting(name)) => name.into(),
            Some(DataLoss::Hidden { volume, .. }) => format!("hidden by {volume}"),
        }
    }

    fn assert_losses(rows: &[(&str, &str, &str, &str)]) {
        for (image, declared, spec, wanted) in rows {
            assert_eq!(loss(image, declared, spec), *wanted, "{image} declares `{declared}`, and has `{spec}`");
        }
    }

    const MYSQL: &str = "/var/lib/mysql";
    const PG: &str = "/var/lib/postgresql";
    const PG_DATA: &str = "/var/lib/postgresql/data";
    const PG_18: &str = "/var/lib/postgresql/18/docker";
    const PG_HIDDEN: &str = "hidden by /var/lib/postgresql/data";

    #[test]
    fn a_mount_has_to_cover_the_directory_of_a_database() {
        assert_losses(&[
            ("mariadb:11", MYSQL, MYSQL, ""),
            ("mariadb:11", "/var/lib/mysql/", "/var/lib/mysql/ /backups", ""),
            ("mariadb:11", MYSQL, "/var/lib/mariadb", MYSQL),
            ("mariadb:11", "", "/var/lib/mariadb", MYSQL),
            ("mariadb:11", "?", "/var/lib/mariadb", MYSQL),
            ("mariadb:11", MYSQL, "/var/lib/mysql/shop", MYSQL),
            ("mariadb:11", MYSQL, "/bitnami/mariadb", MYSQL),
            ("mariadb:11", MYSQL, "/etc/localtime /etc/mysql/my.cnf /docker-entrypoint-initdb.d /backup", "no mount"),
            ("mariadb:11", MYSQL, "/var/lib/mysql:ro", "no mount"),
            ("mariadb:11", MYSQL, "/var/lib/mysql:anonymous", "no mount"),
            ("mariadb:11", "", "/var/lib /var/lib/mysql:tmpfs", MYSQL),
            ("bitnami/mariadb:11", "", "/bitnami", ""),
            ("bitnami/mariadb:11", "", MYSQL, "/bitnami/mariadb/data"),
            ("acme/mariadb:11", "/srv/db", "/srv/db", ""),
            ("mongo:8", "/data/configdb /data/db", "/data/db", ""),
            ("mongo:8", "/data/configdb /data/db", "/data/configdb /archive", "/data/db"),
            ("mongo:8", "/data/configdb /data/db", "/data/configdb --configsvr", ""),
            ("mongo:8", "/data/configdb /data/db", "/data", "hidden by /data/db"),
            ("elasticsearch:9.1.0", "", "/usr/share/elasticsearch/date", "/usr/share/elasticsearch/data"),
        ]);
    }

    #[test]
    fn postgresql_18_has_another_volume() {
        assert_losses(&[
            ("postgres:17", PG_DATA, PG_DATA, ""),
            ("postgres:17", PG_DATA, PG, PG_HIDDEN),
            ("postgres:17", "?", PG, PG_HIDDEN),
            ("postgres:17", "", PG, ""),
            ("postgres:18", PG, PG, ""),
            ("postgres:18", "?", PG, ""),
            ("postgres:18", PG, PG_DATA, PG_18),
            ("postgres:18", "?", PG_DATA, PG_18),
            ("postgres:latest", PG, PG_DATA, PG_18),
            ("postgres:latest", "?", PG, ""),
            ("postgres:latest", "?", PG_DATA, ""),
        ]);
    }

    #[test]
    fn a_setting_moves_the_directory() {
        assert_losses(&[
            ("postgres:17", PG_DATA, "/pg PGDATA=/pg/data", ""),
            ("postgres:17", PG_DATA, "/var/lib/postgresql/data PGDATA=/pg", "PGDATA"),
            ("postgres:17", PG_DATA, "/var/lib/postgresql PGDATA=/var/lib/postgresql/17", ""),
            ("postgres:17", PG_DATA, "/var/lib/postgresql PGDATA=/var/lib/postgresql/data/17", PG_HIDDEN),
            ("postgres:18", PG, "/var/lib/postgresql/data PGDATA=/var/lib/postgresql/data", ""),
            ("postgres:17", PG_DATA, "/pg -D=/pg PGDATA=/other", ""),
            ("postgres:17", PG_DATA, "/pg PGDATA=$HOME/pg", ""),
            ("acme/postgres:17", "/var/lib/postgresql/data PGDATA=/pg", "/pg", ""),
            ("acme/postgres:17", "/var/lib/postgresql/data PGDATA=/pg", PG_DATA, "/pg"),
            ("acme/patroni:4", "/var/lib/postgresql/data PGDATA=/var/lib/postgresql/data", "/pg", ""),
            ("mysql:8.4", MYSQL, "/db --datadir=/db", ""),
            ("mysql:8.4", MYSQL, "/var/lib/mysql --datadir=/db", "--datadir"),
            ("mysql:8.4", MYSQL, "/db --dbpath=/db", MYSQL),
            ("etcd:3", "", "/etcd-data --data-dir=/etcd", "--data-dir"),
        ]);
    }

    #[test]
    fn a_lone_redis_is_a_cache_unless_it_has_a_mount_for_data() {
        assert_losses(&[
            ("redis:7", "/data", "", ""),
            ("redis:7", "/data", "/usr/local/etc/redis/redis.conf", ""),
            ("redis:7", "/data", "/data", ""),
            ("redis:7", "/data", "/var/lib/redis", "/data"),
        ]);
    }

    #[test]
    fn other_programs_are_judged_by_their_declared_volumes() {
        assert_losses(&[
            ("rabbitmq:4", "/var/lib/rabbitmq", "", "/var/lib/rabbitmq"),
            ("rabbitmq:4", "/var/lib/rabbitmq", "/var/lib/rabbitmq", ""),
            ("rabbitmq:4", "?", "/var/lib/rabbit", ""),
            ("prom/prometheus:v3", "/prometheus", "", "/prometheus"),
            ("acme/app:1", "/app", "", ""),
            ("prom/prometheus:v3", "/prometheus", "/promethues", "/prometheus"),
            ("minio/minio:1", "/data", "/mnt/disk:named", ""),
            ("acme/app:1", "/data /logs", "/logs", "/data"),
            ("acme/app:1", "/data", "/data:anonymous", "/data"),
            ("acme/app:1", "/data", "/data:tmpfs", ""),
            ("acme/app:1", "/data", "/data:ro", ""),
            ("acme/app:1", "/tmp /var/cache/app /var/lib/app/cache /var/log/app", "/uploads", ""),
            ("acme/app:1", "/app/node_modules", "/app", ""),
            ("acme/db:1", PG_DATA, PG, PG_HIDDEN),
            ("wordpress:6", "/var/www/html", "/var/www/html/wp-content", ""),
            ("acme/postgres-backup:17", "/backups /var/lib/postgresql/data", "/backups", ""),
        ]);
    }
}
