//! The table of known products.
//!
//! The directories and environment variables are those of the products' official images and of Bitnami's images.
//! A comment above each upgrade rule gives its source. `docs/databases.md` summarizes the rules for users.

use super::{Detour, OneWayUpdates, Product, Upgrade, UpgradeRules};

/// The defaults for an entry in the table: a database without any upgrade rules.
const DATABASE: Product = Product {
    name: "",
    is_database: true,
    may_be_stateless: false,
    stores_by_host_name: false,
    names: &[],
    data_directories: &[],
    default_directories: &[],
    directory_settings: &[],
    version_variables: &[],
    version_marker: None,
    majors: 1..=30,
    data_step: None,
    dump_formats: &[],
    sorts_by_c_library: false,
};

/// The defaults for a program that keeps data, but gets none of the rules for database servers.
const PROGRAM: Product = Product { is_database: false, ..DATABASE };

const ALWAYS: u64 = 0;
const NEVER: u64 = u64::MAX;

const BY_MAJOR: UpgradeRules = UpgradeRules {
    minor_is_safe_from: ALWAYS,
    upgrade: Upgrade::InPlace,
    detours: &[],
    refusal: OneWayUpdates::NotKnown,
    advice: "",
};

pub(super) const POSTGRESQL: Product = Product {
    name: "PostgreSQL",
    names: &[
        "postgres",
        "postgresql",
        "postgis",
        "timescale",
        "timescaledb",
        "pgvector",
        "pgvecto",
        "spilo",
        "patroni",
    ],
    data_directories: &[
        "/var/lib/postgresql",
        "/var/lib/pgsql",
        "/opt/pgedge/data",
        "/home/postgres/pgdata",
        "/bitnami/postgresql",
    ],
    default_directories: &[
        "/var/lib/postgresql/data",
        "/var/lib/pgsql/data",
        "/opt/pgedge/data",
        "/home/postgres/pgdata/data",
        "/home/postgres/pgdata/pgroot",
        "/bitnami/postgresql/data",
    ],
    directory_settings: &[
        "data_directory",
        "-D",
        "PATRONI_POSTGRESQL_DATA_DIR",
        "POSTGRESQL_DATA_DIR",
        "POSTGRES_DATA_DIR",
        "POSTGRESQL_VOLUME_DIR",
        "PGDATA",
        "PGROOT",
    ],
    version_variables: &["PG_MAJOR", "PG_VERSION", "PGVERSION", "POSTGRESQL_VERSION"],
    version_marker: Some("pg"),
    majors: 8..=40,
    // Source: the PostgreSQL manual, and the entrypoint of the official image.
    data_step: Some(UpgradeRules {
        minor_is_safe_from: 10,
        upgrade: Upgrade::Migration,
        advice: "migrate the data first (pg_upgrade, or dump and restore)",
        ..BY_MAJOR
    }),
    sorts_by_c_library: true,
    ..DATABASE
};

/// All known products. The first match wins, so `percona-server-mongodb` matches MongoDB and not the `percona` of a
/// later entry.
pub(super) static PRODUCTS: &[Product] = &[
    POSTGRESQL,
    Product {
        name: "MongoDB",
        names: &["mongo", "mongod", "mongodb"],
        data_directories: &["/data/db", "/data/configdb", "/bitnami/mongodb"],
        default_directories: &["/data/db", "/bitnami/mongodb/data"],
        directory_settings: &["--dbpath"],
        version_variables: &["MONGO_VERSION", "MONGO_MAJOR"],
        majors: 2..=30,
        // Source: the MongoDB manual. The stop at 8.3 is inferred.
        data_step: Some(UpgradeRules {
            minor_is_safe_from: NEVER,
            upgrade: Upgrade::InPlaceThrough(&["3.4", "3.6", "4.0", "4.2", "4.4", "5.0", "6.0", "7.0", "8.0", "9.0"]),
            detours: &[Detour { from: &[8, 2], through: &[8, 3], to: &[9] }],
            advice: "back up, and check that featureCompatibilityVersion is the version that runs",
            ..BY_MAJOR
        }),
        ..DATABASE
    },
    Product {
        name: "MySQL",
        names: &["mysql", "percona"],
        data_directories: &["/var/lib/mysql", "/bitnami/mysql"],
        default_directories: &["/var/lib/mysql", "/bitnami/mysql/data"],
        directory_settings: &["--datadir"],
        version_variables: &["MYSQL_VERSION", "MYSQL_MAJOR"],
        majors: 5..=99,
        // Source: the MySQL manual, on upgrade paths and downgrades.
        data_step: Some(UpgradeRules {
            minor_is_safe_from: NEVER,
            upgrade: Upgrade::InPlaceThrough(&["5.6", "5.7", "8.0", "8.4", "9.7"]),
            // The number of a calendar version does not say whether its line has long-term support.
            refusal: OneWayUpdates::ExceptPatchesFrom(&[
                [5, 5, 0],
                [5, 6, 0],
                [5, 7, 0],
                [8, 0, 35],
                [8, 4, 0],
                [9, 7, 0],
            ]),
            advice: "back up, and run util.checkForServerUpgrade() in MySQL Shell first",
            ..BY_MAJOR
        }),
        ..DATABASE
    },
    Product {
        name: "MariaDB",
        names: &["mariadb"],
        data_directories: &["/var/lib/mysql", "/bitnami/mariadb"],
        default_directories: &["/var/lib/mysql", "/bitnami/mariadb/data"],
        directory_settings: &["--datadir"],
        version_variables: &["MARIADB_VERSION", "MARIADB_MAJOR"],
        majors: 5..=30,
        // Source: MariaDB's upgrade notes.
        data_step: Some(UpgradeRules {
            minor_is_safe_from: NEVER,
            upgrade: Upgrade::InPlace,
            advice: "back up first, and run mariadb-upgrade afterwards",
            ..BY_MAJOR
        }),
        ..DATABASE
    },
    Product {
        name: "SQL Server",
        names: &["mssql", "mssql/server", "mssql/rhel/server"],
        data_directories: &["/var/opt/mssql"],
        default_directories: &["/var/opt/mssql/data"],
        directory_settings: &["MSSQL_DATA_DIR"],
        majors: 2017..=2099,
        // Source: SQL Server's upgrade notes.
        data_step: Some(UpgradeRules { upgrade: Upgrade::InPlace, advice: "back up every database first", ..BY_MAJOR }),
        ..DATABASE
    },
    Product {
        name: "Elasticsearch",
        names: &["elasticsearch"],
        data_directories: &["/usr/share/elasticsearch/data", "/bitnami/elasticsearch"],
        default_directories: &["/usr/share/elasticsearch/data", "/bitnami/elasticsearch/data"],
        directory_settings: &["-Epath.data", "path.data"],
        // Source: Elasticsearch's own version check, and a third party for the stop at 8.19.
        data_step: Some(UpgradeRules {
            upgrade: Upgrade::InPlaceByMajor,
            detours: &[
                Detour { from: &[7], through: &[7, 17], to: &[8] },
                Detour { from: &[8], through: &[8, 19], to: &[9, 1] },
                Detour { from: &[8], through: &[8, 18], to: &[9] },
            ],
            refusal: OneWayUpdates::AnyUpdate,
            advice: "update to the last minor version, run the Upgrade Assistant and take a snapshot first",
            ..BY_MAJOR
        }),
        ..DATABASE
    },
    Product {
        name: "OpenSearch",
        names: &["opensearch"],
        data_directories: &["/usr/share/opensearch/data", "/bitnami/opensearch"],
        default_directories: &["/usr/share/opensearch/data", "/bitnami/opensearch/data"],
        directory_settings: &["-Epath.data", "path.data"],
        // Source: OpenSearch's own version check.
        data_step: Some(UpgradeRules {
            upgrade: Upgrade::InPlaceByMajor,
            refusal: OneWayUpdates::AnyUpdate,
            advice: "update to the last minor version and take a snapshot first",
            ..BY_MAJOR
        }),
        ..DATABASE
    },
    Product {
        name: "Cassandra",
        names: &["cassandra"],
        data_directories: &["/var/lib/cassandra", "/bitnami/cassandra"],
        default_directories: &["/var/lib/cassandra/data", "/bitnami/cassandra/data"],
        version_variables: &["CASSANDRA_VERSION"],
        // Source: Cassandra's upgrade notes.
        data_step: Some(UpgradeRules {
            upgrade: Upgrade::InPlaceByMajor,
            advice: "take a snapshot first, and run nodetool upgradesstables afterwards",
            ..BY_MAJOR
        }),
        ..DATABASE
    },
    Product {
        name: "ClickHouse",
        names: &["clickhouse"],
        data_directories: &["/var/lib/clickhouse", "/bitnami/clickhouse"],
        default_directories: &["/var/lib/clickhouse", "/bitnami/clickhouse/data"],
        majors: 18..=99,
        // Source: the ClickHouse manual, on upgrades.
        data_step: Some(UpgradeRules {
            minor_is_safe_from: NEVER,
            upgrade: Upgrade::InPlaceAfterAYear,
            advice: "back up, and read the backward incompatible changes in its changelog first",
            ..BY_MAJOR
        }),
        ..DATABASE
    },
    Product {
        name: "InfluxDB",
        names: &["influxdb"],
        data_directories: &["/var/lib/influxdb", "/var/lib/influxdb2", "/var/lib/influxdb3"],
        default_directories: &[
            "/var/lib/influxdb2",
            "/var/lib/influxdb/data",
            "/var/lib/influxdb3",
            "/home/influxdb3/.influxdb3",
            "/bitnami/influxdb",
        ],
        directory_settings: &[
            "--data-dir",
            "--engine-path",
            "INFLUXDB3_DB_DIR",
            "INFLUXD_ENGINE_PATH",
            "INFLUXDB_DATA_DIR",
        ],
        version_variables: &["INFLUXDB_VERSION"],
        // Source: the InfluxDB manual, on `influxd downgrade`.
        data_step: Some(UpgradeRules {
            upgrade: Upgrade::Migration,
            refusal: OneWayUpdates::MinorOf(2),
            advice: "migrate the data first (influxd upgrade, or export and import)",
            ..BY_MAJOR
        }),
        ..DATABASE
    },
    Product {
        name: "Nextcloud",
        names: &["nextcloud"],
        version_variables: &["NEXTCLOUD_VERSION"],
        majors: 9..=99,
        // Source: the entrypoint of the official image.
        data_step: Some(UpgradeRules {
            upgrade: Upgrade::InPlaceByMajor,
            refusal: OneWayUpdates::AnyUpdate,
            advice: "back up its database and its files first",
            ..BY_MAJOR
        }),
        ..PROGRAM
    },
    Product {
        name: "Portainer",
        names: &["/portainer", "/portainer-ce", "/portainer-ee"],
        // Source: Portainer's own version check.
        data_step: Some(UpgradeRules { refusal: OneWayUpdates::AnyUpdate, advice: "back up /data first", ..BY_MAJOR }),
        ..PROGRAM
    },
    Product {
        name: "Gitea",
        names: &["/gitea"],
        // Source: Gitea's own migration check.
        data_step: Some(UpgradeRules {
            refusal: OneWayUpdates::MinorOf(1),
            advice: "back up its database and its repositories first",
            ..BY_MAJOR
        }),
        ..PROGRAM
    },
    Product {
        name: "RabbitMQ",
        names: &["/rabbitmq"],
        stores_by_host_name: true,
        default_directories: &["/var/lib/rabbitmq/mnesia", "/bitnami/rabbitmq/mnesia"],
        directory_settings: &["RABBITMQ_MNESIA_BASE"],
        version_variables: &["RABBITMQ_VERSION"],
        ..PROGRAM
    },
    Product {
        name: "Kafka",
        names: &["/kafka", "/kafka-native"],
        default_directories: &["/tmp/kraft-combined-logs", "/tmp/kafka-logs", "/bitnami/kafka/data"],
        directory_settings: &["KAFKA_LOG_DIRS", "KAFKA_CFG_LOG_DIRS"],
        ..PROGRAM
    },
    Product {
        name: "Confluent's Kafka",
        names: &["/cp-kafka"],
        default_directories: &["/var/lib/kafka/data"],
        directory_settings: &["KAFKA_LOG_DIRS"],
        ..PROGRAM
    },
    Product {
        name: "Grafana",
        names: &["/grafana", "/grafana-oss", "/grafana-enterprise"],
        may_be_stateless: true,
        default_directories: &["/var/lib/grafana"],
        directory_settings: &["GF_PATHS_DATA"],
        ..PROGRAM
    },
    Product {
        name: "Redis",
        names: &["redis"],
        may_be_stateless: true,
        data_directories: &["/var/lib/redis", "/bitnami/redis"],
        default_directories: &["/data", "/var/lib/redis", "/bitnami/redis/data"],
        directory_settings: &["--dir", "REDIS_DATA_DIR"],
        version_variables: &["REDIS_VERSION"],
        // RDB versions 8 to 15.
        dump_formats: &[[4, 0], [5, 0], [7, 0], [7, 2], [7, 4], [8, 6], [8, 8], [8, 10]],
        ..DATABASE
    },
    Product {
        name: "Valkey",
        names: &["valkey"],
        may_be_stateless: true,
        data_directories: &["/bitnami/valkey"],
        default_directories: &["/data", "/bitnami/valkey/data"],
        directory_settings: &["--dir"],
        version_variables: &["VALKEY_VERSION"],
        // Source: the versions of the RDB format.
        dump_formats: &[[9, 0]],
        ..DATABASE
    },
    Product {
        name: "KeyDB",
        names: &["keydb"],
        may_be_stateless: true,
        default_directories: &["/data", "/bitnami/keydb/data"],
        directory_settings: &["--dir"],
        ..DATABASE
    },
    Product {
        name: "ScyllaDB",
        names: &["scylla", "scylladb"],
        data_directories: &["/var/lib/scylla"],
        default_directories: &["/var/lib/scylla/data", "/bitnami/scylladb/data"],
        directory_settings: &["--workdir"],
        ..DATABASE
    },
    Product {
        name: "etcd",
        names: &["etcd"],
        data_directories: &["/var/lib/etcd", "/bitnami/etcd"],
        directory_settings: &["--data-dir", "ETCD_DATA_DIR"],
        ..DATABASE
    },
    Product {
        name: "CouchDB",
        names: &["couchdb"],
        data_directories: &["/opt/couchdb/data"],
        default_directories: &["/opt/couchdb/data", "/bitnami/couchdb/data"],
        ..DATABASE
    },
    Product {
        name: "Couchbase",
        names: &["couchbase", "couchbase/server"],
        data_directories: &["/opt/couchbase/var"],
        default_directories: &["/opt/couchbase/var"],
        ..DATABASE
    },
    Product { name: "Oracle Database", data_directories: &["/opt/oracle/oradata"], ..DATABASE },
    Product {
        name: "Neo4j",
        names: &["neo4j"],
        default_directories: &["/data", "/bitnami/neo4j/data"],
        directory_settings: &["NEO4J_server_directories_data"],
        ..DATABASE
    },
    Product {
        name: "CockroachDB",
        names: &["cockroach", "cockroachdb"],
        data_directories: &["/cockroach/cockroach-data"],
        default_directories: &["/cockroach/cockroach-data"],
        directory_settings: &["--store"],
        majors: 19..=99,
        // Source: the CockroachDB manual.
        data_step: Some(UpgradeRules {
            minor_is_safe_from: NEVER,
            advice: "back up first, skip no regular release, and finalize the upgrade afterwards",
            ..BY_MAJOR
        }),
        ..DATABASE
    },
];

/// Words that mark an image as a tool or client for a product instead of the product itself, as in `postgres-exporter`.
#[rustfmt::skip]
pub(super) const TOOLS: &[&str] = &[
    // Monitoring.
    "exporter", "metrics", "monitor", "monitoring", "agent", "prometheus", "collector", "stat", "stats", "zabbix",
    // Poolers and proxies.
    "proxy", "pooler", "pool", "pgbouncer", "bouncer", "pgpool", "pgcat", "router", "haproxy", "proxysql", "maxscale",
    "sentinel", "gateway",
    // Interfaces.
    "express", "admin", "adminer", "pgadmin", "phpmyadmin", "commander", "insight", "ui", "gui", "webui", "web", "browser",
    "dashboard", "dashboards", "console", "studio", "workbench", "compass", "hq", "head", "manager", "viewer", "meta",
    "api", "rest", "mcp",
    // Clients and jobs.
    "client", "cli", "shell", "tool", "tools", "toolkit", "utils", "backup", "backups", "xtrabackup", "pgbackrest", "dump",
    "restore", "migrate", "migration", "migrations", "init", "seed", "sync", "curator", "reaper", "benchmark", "operator",
    "controller", "connector",
    // Programs that name the database that they were built for.
    "fluentd", "logstash", "php", "nginx", "aio",
];
