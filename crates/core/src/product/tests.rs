use super::*;

fn image(text: &str) -> ImageRef {
    ImageRef::parse(text).unwrap()
}

#[test]
fn servers_are_known_by_name() {
    for (name, repositories) in [
        ("PostgreSQL", "postgres bitnami/postgresql-repmgr r.io/ha/patroni ghcr.io/zalando/spilo-16 postgis/postgis"),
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
