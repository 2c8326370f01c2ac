use super::*;
use crate::sample;
use crate::swarm::container_paths::{DataHostName, DirectorySetting};

/// Describes where the data of a service is. `declared` has the image's volumes and variables, or `?` if the image is not
/// known. `spec` has mounts (`/path`, or `/path:kind`), variables, options and labels.
fn place(image: &str, declared: &str, spec: &str) -> DataPlace {
    let mut service = sample::service("it", image);
    let (mounts, settings): (Vec<&str>, Vec<&str>) = spec.split_whitespace().partition(|word| word.starts_with('/'));
    for mount in mounts {
        let (target, option) = mount.split_once(':').unwrap_or((mount, ""));
        let kind = match option {
            "ro" => MountKind::ReadOnly,
            "tmpfs" => MountKind::Tmpfs,
            "anonymous" => MountKind::Anonymous,
            "nfs" => MountKind::Shared,
            _ => MountKind::Local,
        };
        service.mounts.push(Mount { kind, ..sample::mount("data", target) });
    }
    let value = |name: &str| settings.iter().find_map(|word| word.strip_prefix(name));
    service.labels.extend(value("pinnace.data=").map(|value| ("pinnace.data".to_owned(), value.to_owned())));
    service.names.data_host_name = DataHostName::of(value("hostname=").unwrap_or_default(), settings.iter().copied());
    service.names.command.persists = value("--appendonly").is_some();
    service.names.directory_settings = DirectorySetting::find_all(std::iter::empty(), settings.into_iter());
    let variables = declared.split(' ').filter_map(|word| word.split_once('='));
    let config = ImageConfig {
        volumes: declared.split(' ').filter(|word| word.starts_with('/')).map(str::to_owned).collect(),
        data_directories: variables.map(|(name, path)| (name.into(), path.into())).collect(),
        ..ImageConfig::default()
    };
    Data::of(&service).place(&World::default(), (declared != "?").then_some(&config))
}

fn loss(image: &str, declared: &str, spec: &str) -> String {
    let describe = |loss| match loss {
        DataLoss::NoMount => "no mount".into(),
        DataLoss::Uncovered(directory) => directory,
        DataLoss::UncoveredSetting(name) => name.into(),
        DataLoss::Hidden { volume, .. } => format!("hidden by {volume}"),
        DataLoss::HostName => "host name".into(),
    };
    match place(image, declared, spec) {
        DataPlace::InTask(loss) => describe(loss),
        DataPlace::PerhapsInTask(loss) => format!("perhaps {}", describe(loss)),
        DataPlace::Nowhere | DataPlace::OnOneNode | DataPlace::Shared => String::new(),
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
fn a_writable_mount_holds_data_unless_it_is_scratch_or_labelled() {
    for (image, spec, wanted) in [
        ("acme/app:1", "", DataPlace::Nowhere),
        ("acme/app:1", "/var/run/docker.sock /var/log/app /app/cache /srv:ro", DataPlace::Nowhere),
        ("acme/app:1", "/srv pinnace.data=disposable", DataPlace::Nowhere),
        ("acme/app:1", "/srv", DataPlace::OnOneNode),
        ("acme/app:1", "/etc/pihole", DataPlace::OnOneNode),
        ("acme/app:1", "/srv:nfs /uploads", DataPlace::OnOneNode),
        ("apache/kafka:4.1.0", "/tmp", DataPlace::OnOneNode),
        ("acme/app:1", "/srv:nfs", DataPlace::Shared),
        ("acme/app:1", "/srv pinnace.data=shared", DataPlace::Shared),
    ] {
        assert_eq!(place(image, "", spec), wanted, "{image} has `{spec}`");
    }
}

#[test]
fn a_lone_redis_may_be_a_cache_unless_it_has_a_mount_or_an_option_for_data() {
    assert_losses(&[
        ("redis:7", "/data", "", "perhaps no mount"),
        ("bitnami/redis:7", "", "", "perhaps no mount"),
        ("redis:7", "/data", "/usr/local/etc/redis/redis.conf", "perhaps no mount"),
        ("redis:7", "/data", "--appendonly=yes", "no mount"),
        ("redis:7", "/data", "--appendonly=yes pinnace.data=disposable", ""),
        ("redis:7", "/data", "/data", ""),
        ("redis:7", "/data", "/var/lib/redis", "/data"),
    ]);
}

#[test]
fn products_that_do_not_keep_their_data_where_it_seems() {
    const RABBIT: &str = "/var/lib/rabbitmq";
    const KAFKA: &str = "/var/lib/kafka/data";
    assert_losses(&[
        ("rabbitmq:4", RABBIT, "hostname=mq", "/var/lib/rabbitmq/mnesia"),
        ("rabbitmq:4", RABBIT, RABBIT, "host name"),
        ("rabbitmq:4", "?", RABBIT, "host name"),
        ("rabbitmq:4", RABBIT, "/var/lib/rabbitmq hostname=mq", ""),
        ("rabbitmq:4", RABBIT, "/var/lib/rabbitmq/mnesia RABBITMQ_NODENAME=rabbit@mq", ""),
        ("bitnami/rabbitmq:4", "", "/bitnami/rabbitmq/mnesia", ""),
        ("apache/kafka:4.1.0", KAFKA, KAFKA, "/tmp/kraft-combined-logs"),
        ("apache/kafka:4.1.0", KAFKA, "/var/lib/kafka/data KAFKA_LOG_DIRS=/var/lib/kafka/data", ""),
        ("apache/kafka:4.1.0", KAFKA, "/tmp/kraft-combined-logs", ""),
        ("confluentinc/cp-kafka:8.0.0", KAFKA, KAFKA, ""),
        ("bitnami/kafka:4", "", "/bitnami/kafka", ""),
        ("grafana/grafana:12.0.0", "", "", "perhaps /var/lib/grafana"),
        ("grafana/grafana:12.0.0", "", "/var/lib/grafana", ""),
        ("linuxserver/mariadb:11", "/config", "/config", ""),
        ("linuxserver/mariadb:11", "?", "/config", ""),
        ("linuxserver/mariadb:11", "/config", "", "no mount"),
        ("linuxserver/bookstack:25", "/config", "", "perhaps /config"),
    ]);
}

#[test]
fn other_programs_are_judged_by_their_declared_volumes() {
    assert_losses(&[
        ("prom/prometheus:v3", "/prometheus", "", "perhaps /prometheus"),
        ("prom/prometheus:v3", "/prometheus", "/promethues", "perhaps /prometheus"),
        ("prom/prometheus:v3", "/prometheus", "/prometheus", ""),
        ("prom/prometheus:v3", "?", "", ""),
        ("acme/app:1", "/data /uploads", "/uploads", "perhaps /data"),
        ("acme/app:1", "/data", "/data:anonymous", "perhaps /data"),
        ("acme/app:1", "/data", "/data:tmpfs", ""),
        ("acme/app:1", "/data", "/data:ro", ""),
        ("acme/app:1", "/tmp /var/cache/app /var/lib/app/cache /var/log/app", "/uploads", ""),
        ("acme/app:1", "/app/node_modules", "/app", ""),
        ("acme/db:1", PG_DATA, PG, PG_HIDDEN),
        ("acme/postgres-backup:17", "/backups /var/lib/postgresql/data", "/backups", ""),
    ]);
}

#[test]
fn caches_of_one_stack_are_lone_unless_their_names_tie_them() {
    for (names, is_certain) in [(["cache", "sessions"], false), (["redis-1", "redis-2"], true)] {
        let services = names.map(|name| {
            let mut service = sample::service(&format!("x_{name}"), "redis:7");
            service.labels.insert(crate::swarm::STACK.into(), "x".into());
            service
        });
        let mut world = World::default();
        world.apply(crate::world::Observation::Services(services.to_vec()), sample::NOW);
        let place = Data::of(&services[0]).place(&world, None);
        assert_eq!(matches!(place, DataPlace::InTask(_)), is_certain, "{names:?}");
    }
}
