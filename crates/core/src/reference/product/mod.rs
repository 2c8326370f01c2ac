//! Known products that store data, such as PostgreSQL: how to recognize one from an image or a mount, and how an
//! upgrade affects the data.
//!
//! Everything here is inferred from names, so any conclusion is a guess.
//!
//! Start at [`Product::of_image`]. `table.rs` lists the products, `layout.rs` finds their data directories, and
//! `release_lines.rs` knows which releases are short-lived or must not be skipped.

mod layout;
pub(crate) mod release_lines;
mod table;

use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::ops::RangeInclusive;

pub use layout::directory_setting;
use table::{POSTGRESQL, PRODUCTS, TOOLS};

use crate::reference::ImageRef;
use crate::reference::release::ReleaseTag;
use crate::reference::tag::{TagScheme, Version};

/// A known program, usually a database, whose data has to survive upgrades.
#[derive(Debug, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "each is an independent fact about the product")]
pub struct Product {
    /// The display name, such as `PostgreSQL`.
    pub name: &'static str,
    /// True if only one server at a time may use a data directory.
    pub is_database: bool,
    /// True if many people run the product without any data worth keeping, such as Redis as a cache.
    pub(crate) may_be_stateless: bool,
    /// True if the product stores its data in a folder that is named after the host, except in Bitnami's image.
    pub(crate) stores_by_host_name: bool,
    /// The words that identify the product in the last part of a repository's name. An entry that contains `/` is
    /// matched against the end of the whole path, so `/kafka` does not match `kafka-consumer`.
    names: &'static [&'static str],
    /// The mount targets that identify a mount as this product's data. Generic directories such as `/data` are left
    /// out.
    data_directories: &'static [&'static str],
    /// The exact directories that the product's images write to by default. The official image's directory comes first.
    default_directories: &'static [&'static str],
    /// The options and environment variables that change the data directory, in order of precedence.
    pub(crate) directory_settings: &'static [&'static str],
    /// The environment variables that hold the product's version in its images, the most reliable first.
    version_variables: &'static [&'static str],
    /// The prefix of the product's version in the tag of an image that bundles the product: `pg` in `2.17.2-pg16`.
    version_marker: Option<&'static str>,
    /// The plausible major versions. A number outside this range is a date, a build number or another program's
    /// version.
    majors: RangeInclusive<u64>,
    /// Which upgrades change the product's data. `None` if no upgrade is known to need care.
    pub(crate) data_step: Option<UpgradeRules>,
    /// The versions that introduced a new format for the product's dump file. A newer server reads all older dumps, but
    /// an older server refuses a newer dump. Every minor version after the last entry is assumed to be such a version.
    dump_formats: &'static [[u64; 2]],
    /// True if the product's indexes depend on how the C library sorts text.
    pub(crate) sorts_by_c_library: bool,
}

/// A product's upgrade rules: which version changes affect the data, and how the data is converted.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct UpgradeRules {
    /// The first major version in which a change of the second number does not affect the data. This is 10 for
    /// PostgreSQL, where 9.5 and 9.6 are incompatible, but 16.4 and 16.10 are compatible.
    minor_is_safe_from: u64,
    pub upgrade: Upgrade,
    /// Intermediate releases that only some upgrade paths must pass through.
    detours: &'static [Detour],
    refusal: OneWayUpdates,
    /// The product's own upgrade instructions, worded as the start of a hint.
    pub advice: &'static str,
}

/// A required intermediate release: an upgrade from version `from` or later to version `to` or later must pass through
/// version `through`.
#[derive(Debug, PartialEq, Eq)]
struct Detour {
    from: &'static [u64],
    through: &'static [u64],
    to: &'static [u64],
}

/// Which updates cannot be rolled back, because the older server refuses the data once the newer server has started on
/// it.
#[derive(Debug, PartialEq, Eq)]
enum OneWayUpdates {
    NotKnown,
    AnyUpdate,
    /// An update to another minor version within this major version cannot be rolled back.
    MinorOf(u64),
    /// Updates cannot be rolled back. The exception is a patch update that starts from one of these versions, or from a
    /// later patch of the same series.
    ExceptPatchesFrom(&'static [[u64; 3]]),
}

/// How a product's data is upgraded to a newer release series.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Upgrade {
    /// The data must be migrated first, because the newer server does not start on the old data.
    Migration,
    /// The newer server converts the data of any older version.
    InPlace,
    /// Versions are a year and a month. Versions up to twelve months apart share a data format, and beyond that the
    /// newer server converts the data.
    InPlaceAfterAYear,
    /// The newer server converts only the data of the previous major version.
    InPlaceByMajor,
    /// The newer server converts the data, unless the upgrade skips one of these release series.
    InPlaceThrough(&'static [&'static str]),
}

impl Product {
    /// Recognizes the product that an image runs from the repository's name. `None` for a tool such as
    /// `postgres-backup`.
    pub fn of_image(image: &ImageRef) -> Option<&'static Self> {
        if is_tool(image) {
            return None;
        }
        let words: Vec<&str> = plain_words(image).collect();
        let is_named = |name: &&str| {
            if name.contains('/') {
                return format!("/{}", image.path).ends_with(&format!("/{}", name.trim_start_matches('/')));
            }
            // Only long names match as a suffix: `mypostgres` runs PostgreSQL, but `phpredis` does not run Redis.
            words.iter().any(|word| word == name || (name.len() > 5 && word.ends_with(name)))
        };
        PRODUCTS.iter().find(|product| product.names.iter().any(is_named))
    }

    /// Iterates over the products whose data directory is `mount_target` or a parent of `mount_target`. Several
    /// products can match, because a fork keeps the directory of the original.
    pub(crate) fn all_of_data_directory(mount_target: &str) -> impl Iterator<Item = &'static Self> {
        PRODUCTS.iter().filter(move |product| product.keeps_data_in(mount_target))
    }

    pub(crate) fn named(name: &str) -> Option<&'static Self> {
        PRODUCTS.iter().find(|product| product.name == name)
    }

    /// Returns the entry for PostgreSQL, for services that are identified as PostgreSQL by their labels.
    pub(crate) fn postgresql() -> &'static Self {
        &POSTGRESQL
    }

    /// True if the update cannot be rolled back, because version `old` refuses the data once version `new` has started
    /// on it.
    pub(crate) fn is_one_way(&self, old: &Version, new: &Version) -> bool {
        // A tag such as `7` may stand for any minor version, so only the major versions on both sides are certain.
        let series =
            |version: &Version, unknown| [version.major(), version.numbers().get(1).copied().unwrap_or(unknown)];
        let (old_series, new_series) = (series(old, u64::MAX), series(new, 0));
        let is_unlisted = self.dump_formats.last().is_some_and(|last| *last < new_series);
        let has_new_dump = old_series < new_series
            && (is_unlisted || self.dump_formats.iter().any(|first| old_series < *first && *first <= new_series));
        has_new_dump || self.data_step.as_ref().is_some_and(|step| step.is_one_way(old, new))
    }

    /// True if the product stores its data in a dump file with a versioned format, as Redis does. Without a volume,
    /// such a product is a cache.
    pub(crate) fn has_dump_formats(&self) -> bool {
        !self.dump_formats.is_empty()
    }

    /// True if the table says where the product keeps its data.
    pub(crate) fn has_known_directory(&self) -> bool {
        self.is_database || !self.default_directories.is_empty()
    }

    /// True if one of the product's default data directories is `folder`, or is inside `folder`.
    pub(crate) fn writes_below(&self, folder: &str) -> bool {
        self.default_directories.iter().any(|directory| std::path::Path::new(directory).starts_with(folder))
    }

    fn keeps_data_in(&self, mount_target: &str) -> bool {
        let mut rests = self.data_directories.iter().filter_map(|folder| mount_target.strip_prefix(folder));
        rests.any(|rest| rest.is_empty() || rest.starts_with('/'))
    }

    /// Reads the product's version from an image's environment variables.
    pub(crate) fn configured_version(&self, variables: &BTreeMap<String, String>) -> Option<Version> {
        let names = self.version_variables.iter().chain([&BITNAMI_VERSION]);
        let versions = names.filter_map(|name| Some(Version::at_start(variables.get(*name)?)?.0));
        // Prefer the more precise version: `PG_MAJOR` is 16 where `PG_VERSION` is 16.4.
        let more_exact = |known: Version, next: Version| if next.has_prefix(&known) { next } else { known };
        versions.filter(|version| self.majors.contains(&version.major())).reduce(more_exact)
    }

    /// Reads the product's version from the image's tag, or else from the image's name (`spilo-16`), or else from the
    /// version `label`.
    pub(crate) fn named_version(&self, image: &ImageRef, label: Option<&str>) -> Option<Version> {
        let tag = image.tag.as_deref().unwrap_or_default();
        let marked = tag.split(['-', '_']).find_map(|word| Version::parse(word.strip_prefix(self.version_marker?)?));
        let leading = |text: &str| {
            // `20.04` is the date of a build, or the label that an image inherits from Ubuntu.
            let release = ReleaseTag::parse(text).filter(|release| release.scheme != TagScheme::ShortDate)?;
            text.trim_start_matches('v').starts_with(|c: char| c.is_ascii_digit()).then_some(release.version)
        };
        let label = label.and_then(leading);
        let mut found = [marked, leading(tag), name_words(image).find_map(Version::parse), label].into_iter().flatten();
        found.find(|version| self.majors.contains(&version.major()))
    }
}

/// Returns how many earlier PostgreSQL major versions an image can also run. Spilo runs whichever version wrote the
/// data (see `PGOLDVERSIONS` in the Dockerfile of zalando/spilo).
pub(crate) fn earlier_majors_in(image: &ImageRef) -> u64 {
    if name_words(image).any(|word| word == "spilo") { 4 } else { 0 }
}

/// True if the image's name suggests a tool for a product, such as `postgres-backup`, instead of the product itself.
pub(crate) fn is_tool(image: &ImageRef) -> bool {
    plain_words(image).any(|word| TOOLS.contains(&word))
}

/// Iterates over the words of a repository's name with trailing digits removed, so `postgres16` gives `postgres`.
fn plain_words(image: &ImageRef) -> impl Iterator<Item = &str> {
    name_words(image).map(|word| word.trim_end_matches(|c: char| c.is_ascii_digit()))
}

/// Splits the last part of a repository's path into words at `-`, `_` and `.`.
fn name_words(image: &ImageRef) -> impl Iterator<Item = &str> {
    image.path.rsplit('/').next().unwrap_or_default().split(['-', '_', '.'])
}

/// The label that holds an image's version (OCI image-spec, annotations).
pub(crate) const VERSION_LABEL: &str = "org.opencontainers.image.version";
/// The environment variable that holds the product's version in every Bitnami image. In other images the variable may
/// hold anything.
const BITNAMI_VERSION: &str = "APP_VERSION";
const BITNAMI_NAME: &str = "BITNAMI_APP_NAME";

/// True if the environment variable `name` holds the version of a known product. `all` lists the names of all
/// environment variables of the image.
pub fn is_version_variable(name: &str, all: &[String]) -> bool {
    PRODUCTS.iter().any(|product| product.version_variables.contains(&name))
        || (name == BITNAMI_VERSION && all.iter().any(|other| other == BITNAMI_NAME))
}

/// Extracts product versions from an image's environment (`NAME=value` entries), keyed by variable name. Only the
/// version number of each value is kept, and a value without a version becomes empty.
pub fn version_numbers(entries: &[String], names: &[String]) -> BTreeMap<String, String> {
    let entries = entries.iter().map(|entry| entry.split_once('=').unwrap_or((entry, "")));
    let numbers = |value: &str| {
        // A Debian package's version may begin with an epoch: `1:10.11.14+maria~ubu2204`.
        let value = value.split_once(':').map_or(value, |(_, rest)| rest);
        Version::at_start(value).map_or_default(|(version, _)| version.to_string())
    };
    let versions = entries.filter(|(name, _)| is_version_variable(name, names));
    versions.map(|(name, value)| (name.to_owned(), numbers(value))).collect()
}

impl UpgradeRules {
    /// Returns the part of a version that determines the data format: 16 for PostgreSQL 16.4, or 8.0 for `MySQL`
    /// 8.0.39.
    pub fn series(&self, version: &Version) -> Version {
        version.first(self.numbers(version))
    }

    /// True if the version is precise enough to determine the data format. The version in `mysql:8` is not.
    pub(crate) fn is_decided_by(&self, version: &Version) -> bool {
        version.numbers().len() >= if self.refusal == OneWayUpdates::NotKnown { self.numbers(version) } else { 3 }
    }

    /// True if the data must be converted or migrated between the two versions.
    pub(crate) fn separates(&self, one: &Version, other: &Version) -> bool {
        if self.upgrade == Upgrade::InPlaceAfterAYear {
            let months =
                |version: &Version| (12 * version.major()).saturating_add(*version.numbers().get(1).unwrap_or(&12));
            return months(one).abs_diff(months(other)) > 12;
        }
        self.series(one).compare(&self.series(other)).is_ne()
    }

    /// True if the update cannot be rolled back, because version `old` refuses the data once version `new` has started
    /// on it.
    fn is_one_way(&self, old: &Version, new: &Version) -> bool {
        // A server that is too new for the data does not touch it.
        if old.compare(new).is_ge() || self.skipped(old, new).is_some() {
            return false;
        }
        let is_patch = old.first(2) == new.first(2);
        match self.refusal {
            OneWayUpdates::NotKnown => false,
            OneWayUpdates::AnyUpdate => true,
            OneWayUpdates::MinorOf(major) => !is_patch && old.major() == major && new.major() == major,
            OneWayUpdates::ExceptPatchesFrom(firsts) => {
                let is_from = |first: &[u64; 3]| old.numbers().starts_with(&first[..2]) && old.numbers() >= &first[..];
                !(is_patch && firsts.iter().any(is_from))
            }
        }
    }

    fn numbers(&self, version: &Version) -> usize {
        if version.major() < self.minor_is_safe_from { 2 } else { 1 }
    }

    /// Returns the first required release series that a direct upgrade from `old` to `new` would skip.
    pub fn skipped(&self, old: &Version, new: &Version) -> Option<Version> {
        let is_between = |stop: &Version| (old.compare(stop), stop.compare(new)) == (Ordering::Less, Ordering::Less);
        for detour in self.detours {
            let [from, through, to] = [detour.from, detour.through, detour.to].map(Version::of);
            if old.compare(&from).is_ge() && new.compare(&to).is_ge() && is_between(&through) {
                return Some(through);
            }
        }
        match self.upgrade {
            Upgrade::Migration | Upgrade::InPlace | Upgrade::InPlaceAfterAYear => None,
            Upgrade::InPlaceByMajor => Some(Version::of(&[old.major() + 1])).filter(is_between),
            Upgrade::InPlaceThrough(stops) => stops.iter().filter_map(|stop| Version::parse(stop)).find(is_between),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn image(text: &str) -> ImageRef {
        ImageRef::parse(text).unwrap()
    }

    #[test]
    fn servers_are_known_by_name() {
        for (name, repositories) in [
            (
                "PostgreSQL",
                "postgres bitnami/postgresql-repmgr r.io/ha/patroni ghcr.io/zalando/spilo-16 postgis/postgis",
            ),
            ("PostgreSQL", "timescale/timescaledb-ha pgedge/pgedge-postgres acme/mypostgres acme/postgres16"),
            ("PostgreSQL", "percona/percona-distribution-postgresql pgvector/pgvector"),
            ("MySQL", "mysql mysql/mysql-server percona/percona-server percona/percona-xtradb-cluster"),
            ("MariaDB", "mariadb bitnami/mariadb-galera colinmollenhour/mariadb-galera-swarm"),
            ("MongoDB", "mongo mongodb/mongodb-community-server percona/percona-server-mongodb"),
            ("SQL Server", "mcr.microsoft.com/mssql/server r.io/mirror/mssql/server"),
            ("Redis", "redis redis/redis-stack-server bitnami/redis-cluster"),
            ("Neo4j", "neo4j"),
            ("ScyllaDB", "scylladb/scylla bitnami/scylladb"),
        ] {
            for repository in repositories.split(' ') {
                let found = Product::of_image(&image(repository)).map(|product| (product.name, product.is_database));
                assert_eq!(found, Some((name, true)), "{repository}");
            }
        }
        assert!(Product::of_image(&image("nextcloud:31")).is_some_and(|product| !product.is_database));
    }

    #[test]
    fn tools_for_a_product_are_not_the_product() {
        let tools = "mongo-express prom/mysqld-exporter oliver006/redis_exporter pgedge/postgres-mcp postgrest/postgrest \
        bitnami/pgbouncer crunchydata/postgres-pgbouncer mysql/mysql-router dpage/pgadmin4 phpmyadmin supabase/postgres-meta \
        rediscommander/redis-commander redis/redisinsight opensearchproject/opensearch-dashboards percona/percona-xtrabackup \
        prodrigestivill/postgres-backup-local zabbix/zabbix-server-mysql mcr.microsoft.com/mssql-tools acme/server \
        postgres/app acme/phpredis acme/kafka-consumer acme/rabbitmq-worker portainer/agent gitea/act_runner";
        for repository in tools.split(' ') {
            assert_eq!(Product::of_image(&image(repository)), None, "{repository}");
        }
    }

    #[test]
    fn updates_that_cannot_be_undone() {
        for (name, old, new, is_one_way) in [
            ("redis", "7.4.1", "8.4.0", false),
            ("redis", "8.6.2", "8.8.0", true),
            ("redis", "8.8.0", "8.10.1", true),
            ("redis", "8.10.0", "8.10.1", false),
            ("redis", "8.10.1", "8.12.0", true),
            ("portainer/portainer-ce", "2.33.1", "2.33.2", true),
            ("gitea/gitea", "1.23.7", "1.23.8", false),
            ("gitea/gitea", "1.23.8", "1.24.6", true),
        ] {
            let [old, new] = [old, new].map(|text| Version::parse(text).unwrap());
            assert_eq!(Product::of_image(&image(name)).unwrap().is_one_way(&old, &new), is_one_way, "{name} {new}");
        }
    }

    #[test]
    fn data_directories_are_whole_folders() {
        for (target, name) in [
            ("/var/lib/postgresql", Some("PostgreSQL")),
            ("/var/lib/postgresql/data/", Some("PostgreSQL")),
            ("/var/lib/mysql", Some("MySQL")),
            ("/var/lib/mysqlish", None),
            ("/data/db", Some("MongoDB")),
            ("/data", None),
        ] {
            assert_eq!(Product::all_of_data_directory(target).next().map(|product| product.name), name, "{target}");
        }
    }
}
