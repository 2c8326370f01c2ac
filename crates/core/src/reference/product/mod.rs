//! Products that keep data: how an image or a mount is recognized as one, and what a new version does to the data.
//!
//! All of it is inferred from names, so whatever rests on it is a guess.

mod layout;
pub(crate) mod release_lines;
mod table;

use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::ops::RangeInclusive;

pub use layout::directory_setting;
use table::{POSTGRESQL, PRODUCTS, TOOLS};

use crate::reference::ImageRef;
use crate::reference::release::Release;
use crate::reference::tag::{TagScheme, Version};

/// A program that keeps data between its versions.
#[derive(Debug, PartialEq, Eq)]
pub struct Product {
    /// The name for people: `PostgreSQL`.
    pub name: &'static str,
    /// Set if only one server at a time may use a data directory.
    pub is_database: bool,
    /// The words by which the last part of a repository's name is recognized; one with a `/` is the end of a whole path.
    names: &'static [&'static str],
    /// The folders by which a mount is recognized as its data. A folder that any program may use, such as `/data`, is left out.
    data_directories: &'static [&'static str],
    /// The exact directories that its images write to by default, that of the official image first.
    default_directories: &'static [&'static str],
    /// The options and variables that move the data to another directory, the strongest first.
    pub(crate) directory_settings: &'static [&'static str],
    /// The variables of its images that hold its version, the most reliable first.
    version_variables: &'static [&'static str],
    /// The letters before its version in the tag of an image that bundles it: `pg` in `2.17.2-pg16`.
    version_marker: Option<&'static str>,
    /// The range of the first number of its versions. A number outside is a date, a build or another program's version.
    majors: RangeInclusive<u64>,
    /// The change of version that changes the data; `None` if none is known to need care.
    pub(crate) data_step: Option<DataStep>,
    /// The versions that introduced a new format of its dump. A newer server reads all older dumps, and an older one refuses a newer dump.
    dump_formats: &'static [[u64; 2]],
    /// Set if its indexes depend on how the C library sorts text.
    pub(crate) sorts_by_c_library: bool,
}

/// The change of version that changes a product's data.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct DataStep {
    /// The first major version whose second number leaves the data alone: 10 for PostgreSQL, where 9.5 and 9.6 differ, and
    /// 16.4 and 16.10 do not.
    minor_is_safe_from: u64,
    pub upgrade: Upgrade,
    /// The stops that only some versions have to make.
    detours: &'static [Detour],
    refusal: Refusal,
    /// The product's own instructions, as the beginning of a hint.
    pub advice: &'static str,
}

/// Data of `from` or later has to pass through a release on its way to `to` or later.
#[derive(Debug, PartialEq, Eq)]
struct Detour {
    from: &'static [u64],
    through: &'static [u64],
    to: &'static [u64],
}

/// The updates after which the older server refuses the data, as soon as the newer one has started on it.
#[derive(Debug, PartialEq, Eq)]
enum Refusal {
    NotKnown,
    AnyUpdate,
    /// Another second number within this major version.
    MinorOf(u64),
    /// Any but a patch from one of these versions, or from a later one of its series.
    ExceptPatchesFrom(&'static [[u64; 3]]),
}

/// The way in which data gets to a newer release series.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Upgrade {
    /// The newer server does not start on the old data.
    Migration,
    /// The newer server converts the data of any older one.
    InPlace,
    /// Like `InPlace`, but versions are year and month, and those within twelve months share their data.
    InPlaceAfterAYear,
    /// The newer server converts the data of the major version before it.
    InPlaceByMajor,
    /// The newer server converts the data, unless one of these series is skipped.
    InPlaceThrough(&'static [&'static str]),
}

impl Product {
    /// Returns the product whose server a repository holds, by its name. Tools for a product are none.
    pub fn of_image(image: &ImageRef) -> Option<&'static Self> {
        if is_tool(image) {
            return None;
        }
        let words: Vec<&str> = plain_words(image).collect();
        let is_named = |name: &&str| {
            if name.contains('/') {
                return format!("/{}", image.path).ends_with(&format!("/{name}"));
            }
            // `mypostgres` is a server; a short name ends too many other words, such as `phpredis`.
            words.iter().any(|word| word == name || (name.len() > 5 && word.ends_with(name)))
        };
        PRODUCTS.iter().find(|product| product.names.iter().any(is_named))
    }

    /// Returns each product that keeps its data in a folder of a container, or in a parent of it: a fork keeps the folder of its origin.
    pub(crate) fn all_of_data_directory(mount_target: &str) -> impl Iterator<Item = &'static Self> {
        PRODUCTS.iter().filter(move |product| product.keeps_data_in(mount_target))
    }

    pub(crate) fn named(name: &str) -> Option<&'static Self> {
        PRODUCTS.iter().find(|product| product.name == name)
    }

    /// Returns PostgreSQL, for a service that its labels make one.
    pub(crate) fn postgresql() -> &'static Self {
        &POSTGRESQL
    }

    /// True if `old` refuses the data once `new` has started on it.
    pub(crate) fn is_one_way(&self, old: &Version, new: &Version) -> bool {
        // A tag such as `7` may stand for any minor version, so only the major versions on both sides are certain.
        let series =
            |version: &Version, unknown| [version.major(), version.numbers().get(1).copied().unwrap_or(unknown)];
        let has_new_dump =
            self.dump_formats.iter().any(|first| series(old, u64::MAX) < *first && *first <= series(new, 0));
        has_new_dump || self.data_step.as_ref().is_some_and(|step| step.is_one_way(old, new))
    }

    /// True if only the format of its dump depends on its version. Without a volume, such a product is a cache.
    pub(crate) fn has_dump_formats(&self) -> bool {
        !self.dump_formats.is_empty()
    }

    fn keeps_data_in(&self, mount_target: &str) -> bool {
        let mut rests = self.data_directories.iter().filter_map(|folder| mount_target.strip_prefix(folder));
        rests.any(|rest| rest.is_empty() || rest.starts_with('/'))
    }

    /// Returns the product's version according to the variables of an image.
    pub(crate) fn configured_version(&self, variables: &BTreeMap<String, String>) -> Option<Version> {
        let names = self.version_variables.iter().chain([&BITNAMI_VERSION]);
        let versions = names.filter_map(|name| Some(Version::at_start(variables.get(*name)?)?.0));
        // `PG_MAJOR` says 16, and `PG_VERSION` adds the 4.
        let more_exact = |known: Version, next: Version| if next.has_prefix(&known) { next } else { known };
        versions.filter(|version| self.majors.contains(&version.major())).reduce(more_exact)
    }

    /// Returns the product's version according to an image's tag, else its name (`spilo-16`), else its label.
    pub(crate) fn named_version(&self, image: &ImageRef, label: Option<&str>) -> Option<Version> {
        let tag = image.tag.as_deref().unwrap_or_default();
        let marked = tag.split(['-', '_']).find_map(|word| Version::parse(word.strip_prefix(self.version_marker?)?));
        let leading = |text: &str| {
            // `20.04` is the date of a build, or the label that an image inherits from Ubuntu.
            let release = Release::parse(text).filter(|release| release.scheme != TagScheme::ShortDate)?;
            text.trim_start_matches('v').starts_with(|c: char| c.is_ascii_digit()).then_some(release.version)
        };
        let label = label.and_then(leading);
        let mut found = [marked, leading(tag), name_words(image).find_map(Version::parse), label].into_iter().flatten();
        found.find(|version| self.majors.contains(&version.major()))
    }
}

/// Returns how many PostgreSQL majors before its own an image can run. Spilo runs the one that wrote the data
/// (zalando/spilo, `PGOLDVERSIONS` in its Dockerfile).
pub(crate) fn earlier_majors_in(image: &ImageRef) -> u64 {
    if name_words(image).any(|word| word == "spilo") { 4 } else { 0 }
}

/// Returns whether the name of an image is that of a tool for a product, such as `postgres-backup`.
pub(crate) fn is_tool(image: &ImageRef) -> bool {
    plain_words(image).any(|word| TOOLS.contains(&word))
}

/// Returns the words of a repository's name without their version numbers: `postgres` of `postgres16`.
fn plain_words(image: &ImageRef) -> impl Iterator<Item = &str> {
    name_words(image).map(|word| word.trim_end_matches(|c: char| c.is_ascii_digit()))
}

/// Returns the words of the last part of a repository's name.
fn name_words(image: &ImageRef) -> impl Iterator<Item = &str> {
    image.path.rsplit('/').next().unwrap_or_default().split(['-', '_', '.'])
}

/// The label that holds an image's version (OCI image-spec, annotations).
pub(crate) const VERSION_LABEL: &str = "org.opencontainers.image.version";
/// The variable with the product's version in each of Bitnami's images. In other images it may hold anything.
const BITNAMI_VERSION: &str = "APP_VERSION";
const BITNAMI_NAME: &str = "BITNAMI_APP_NAME";

/// Returns whether a variable of an image holds the version of a known product; `all` are the names of its variables.
pub fn is_version_variable(name: &str, all: &[String]) -> bool {
    PRODUCTS.iter().any(|product| product.version_variables.contains(&name))
        || (name == BITNAMI_VERSION && all.iter().any(|other| other == BITNAMI_NAME))
}

/// Returns the version numbers in those entries of an image's environment (`NAME=value`) that hold a product's version, by
/// name. Nothing else of a value is kept; a value without a version becomes empty.
pub fn version_numbers(entries: &[String], names: &[String]) -> BTreeMap<String, String> {
    let entries = entries.iter().map(|entry| entry.split_once('=').unwrap_or((entry, "")));
    let numbers = |value: &str| {
        // A Debian package's version may begin with an epoch: `1:10.11.14+maria~ubu2204`.
        let value = value.split_once(':').map_or(value, |(_, rest)| rest);
        Version::at_start(value).map(|(version, _)| version.to_string()).unwrap_or_default()
    };
    let versions = entries.filter(|(name, _)| is_version_variable(name, names));
    versions.map(|(name, value)| (name.to_owned(), numbers(value))).collect()
}

impl DataStep {
    /// Returns the part of a version that decides about the data: 16 of PostgreSQL 16.4, 8.0 of `MySQL` 8.0.39.
    pub fn series(&self, version: &Version) -> Version {
        version.first(self.numbers(version))
    }

    /// Returns whether a version has all the numbers that decide about the data; `mysql:8` does not.
    pub(crate) fn is_decided_by(&self, version: &Version) -> bool {
        version.numbers().len() >= if self.refusal == Refusal::NotKnown { self.numbers(version) } else { 3 }
    }

    /// Returns whether the data has to be converted or migrated between two versions.
    pub(crate) fn separates(&self, one: &Version, other: &Version) -> bool {
        if self.upgrade == Upgrade::InPlaceAfterAYear {
            let months =
                |version: &Version| (12 * version.major()).saturating_add(*version.numbers().get(1).unwrap_or(&12));
            return months(one).abs_diff(months(other)) > 12;
        }
        self.series(one).compare(&self.series(other)).is_ne()
    }

    /// Returns whether `old` refuses the data once `new` has started on it.
    fn is_one_way(&self, old: &Version, new: &Version) -> bool {
        // A server that is too new for the data does not touch it.
        if old.compare(new).is_ge() || self.skipped(old, new).is_some() {
            return false;
        }
        let is_patch = old.first(2) == new.first(2);
        match self.refusal {
            Refusal::NotKnown => false,
            Refusal::AnyUpdate => true,
            Refusal::MinorOf(major) => !is_patch && old.major() == major && new.major() == major,
            Refusal::ExceptPatchesFrom(firsts) => {
                let is_from = |first: &[u64; 3]| old.numbers().starts_with(&first[..2]) && old.numbers() >= &first[..];
                !(is_patch && firsts.iter().any(is_from))
            }
        }
    }

    fn numbers(&self, version: &Version) -> usize {
        if version.major() < self.minor_is_safe_from { 2 } else { 1 }
    }

    /// Returns the first series between two that the data has to pass through, if any.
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
        postgres/app acme/phpredis";
        for repository in tools.split(' ') {
            assert_eq!(Product::of_image(&image(repository)), None, "{repository}");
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
