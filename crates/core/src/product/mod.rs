//! Products that keep data: how an image or a mount is recognized as one, and what a new version does to the data.
//!
//! All of it is inferred from names, so whatever rests on it is a guess.

mod table;
mod version;

use std::ops::RangeInclusive;

use crate::image::ImageRef;
use table::{POSTGRESQL, PRODUCTS, TOOLS};
pub use version::{is_version_variable, version_numbers};

/// A program that keeps data between its versions.
#[derive(Debug, PartialEq, Eq)]
pub struct Product {
    /// The name for people: `PostgreSQL`.
    pub name: &'static str,
    /// Set if only one server at a time may use a data directory.
    pub is_database: bool,
    /// The words by which the last part of a repository's name is recognized; one with a `/` is the end of a whole path.
    names: &'static [&'static str],
    /// The folders in which its images keep the data. A folder that any program may use, such as `/data`, is left out.
    data_directories: &'static [&'static str],
    /// The variables of its images that hold its version, the most reliable first.
    version_variables: &'static [&'static str],
    /// The letters before its version in the tag of an image that bundles it: `pg` in `2.17.2-pg16`.
    version_marker: Option<&'static str>,
    /// The range of the first number of its versions. A number outside is a date, a build or another program's version.
    majors: RangeInclusive<u64>,
    /// The change of version that changes the data; `None` if none is known to need care.
    pub(crate) data_step: Option<DataStep>,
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
    /// The product's own instructions, as the beginning of a hint.
    pub advice: &'static str,
}

/// The way in which data gets to a newer release series.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Upgrade {
    /// The newer server does not start on the old data.
    Migration,
    /// The newer server converts the data of any older one.
    InPlace,
    /// The newer server converts the data of the major version before it.
    InPlaceByMajor,
    /// The newer server converts the data, unless one of these series is skipped.
    InPlaceThrough(&'static [&'static str]),
}

impl Product {
    /// Returns the product whose server a repository holds, by its name. Tools for a product are none.
    pub fn of_image(image: &ImageRef) -> Option<&'static Self> {
        let words: Vec<&str> =
            name_words(image).map(|word| word.trim_end_matches(|c: char| c.is_ascii_digit())).collect();
        if words.iter().any(|word| TOOLS.contains(word)) {
            return None;
        }
        let is_named = |name: &&str| {
            if name.contains('/') {
                return format!("/{}", image.path).ends_with(&format!("/{name}"));
            }
            // `mypostgres` is a server; a short name ends too many other words, such as `phpredis`.
            words.iter().any(|word| word == name || (name.len() > 5 && word.ends_with(name)))
        };
        PRODUCTS.iter().find(|product| product.names.iter().any(is_named))
    }

    /// Returns the product that keeps its data in a folder of a container, or in a parent of it.
    pub(crate) fn of_data_directory(mount_target: &str) -> Option<&'static Self> {
        Self::all_of_data_directory(mount_target).next()
    }

    /// Returns each product that keeps its data there: a fork keeps the folder of its origin.
    pub(crate) fn all_of_data_directory(mount_target: &str) -> impl Iterator<Item = &'static Self> {
        PRODUCTS.iter().filter(move |product| product.keeps_data_in(mount_target))
    }

    /// Returns PostgreSQL, for a service that its labels make one.
    pub(crate) fn postgresql() -> &'static Self {
        &POSTGRESQL
    }

    fn keeps_data_in(&self, mount_target: &str) -> bool {
        let mut rests = self.data_directories.iter().filter_map(|folder| mount_target.strip_prefix(folder));
        rests.any(|rest| rest.is_empty() || rest.starts_with('/'))
    }
}

/// Returns the words of the last part of a repository's name.
fn name_words(image: &ImageRef) -> impl Iterator<Item = &str> {
    image.path.rsplit('/').next().unwrap_or_default().split(['-', '_', '.'])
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
            assert_eq!(Product::of_data_directory(target).map(|product| product.name), name, "{target}");
        }
    }
}
