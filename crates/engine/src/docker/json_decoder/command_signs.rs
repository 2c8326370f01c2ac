//! Infers from a spec's command and health check which kind of program the service runs. The arguments may contain
//! secrets, so only the conclusions are kept.

use pinnace_core::swarm::{Clustering, CommandSigns};
use pinnace_core::text::sanitize::clean;
use serde_json::Value;

use super::{list, member};

/// The commands that start a database server: program names, and the subcommands that the images' entrypoints accept.
const SERVERS: [&str; 24] = [
    "postgres",
    "patroni",
    "mysqld",
    "mysqld_safe",
    "mariadbd",
    "mongod",
    "sqlservr",
    "redis-server",
    "valkey-server",
    "keydb-server",
    "etcd",
    "influxd",
    "clickhouse-server",
    "elasticsearch",
    "eswrapper",
    "opensearch",
    "cassandra",
    "scylla",
    "couchdb",
    "couchbase-server",
    "neo4j",
    "start",
    "start-single-node",
    "run.sh",
];
const APP_SERVERS: [&str; 16] = [
    "apache2-foreground",
    "caddy",
    "daphne",
    "gunicorn",
    "haproxy",
    "httpd",
    "hypercorn",
    "nginx",
    "php-fpm",
    "puma",
    "sidekiq",
    "supervisord",
    "traefik",
    "unicorn",
    "uvicorn",
    "uwsgi",
];
const DUMPS: [&str; 5] = ["pg_dump", "pg_dumpall", "mysqldump", "mariadb-dump", "mongodump"];
/// The words in a shell command that are followed by the name of a program.
const STARTERS: [&str; 7] = ["-c", "-ec", "-ce", "exec", "&&", "&", "docker-entrypoint.sh"];

pub(super) fn read(spec: &Value) -> CommandSigns {
    let container = member(spec, "/TaskTemplate/ContainerSpec").unwrap_or(&Value::Null);
    let texts = |path| list(container, path).iter().filter_map(Value::as_str);
    CommandSigns {
        health_port: texts("/Healthcheck/Test").flat_map(str::split_whitespace).find_map(patroni_port),
        // Some images take the server's options from an environment variable, such as `REDIS_ARGS`.
        persists: asks_to_persist(texts("/Command").chain(texts("/Args")).chain(texts("/Env"))),
        ..of_command(&texts("/Command").chain(texts("/Args")).collect::<Vec<_>>())
    }
}

/// Returns the port if `word` is a local URL of Patroni's REST API, such as `http://localhost:8008/health`.
fn patroni_port(word: &str) -> Option<u16> {
    let (_, rest) = ["localhost:", "127.0.0.1:"].iter().find_map(|host| word.split_once(host))?;
    let (port, path) = rest.split_once('/')?;
    ["health", "liveness", "readiness", "patroni"].iter().find(|known| path.starts_with(**known))?;
    port.parse().ok()
}

/// True if the texts have an option that makes Redis write its data to disk.
fn asks_to_persist<'a>(texts: impl Iterator<Item = &'a str>) -> bool {
    let mut words =
        texts.flat_map(|text| text.split([' ', '\n', '=', '"', '\''])).filter(|word| !word.is_empty()).peekable();
    while let Some(option) = words.next() {
        let value = words.peek().copied().unwrap_or_default();
        match option {
            "--appendonly" | "REDIS_AOF_ENABLED" | "VALKEY_AOF_ENABLED" if value.eq_ignore_ascii_case("yes") => {
                return true;
            }
            "--save" if value.parse::<u64>().is_ok() => return true,
            _ => {}
        }
    }
    false
}

fn file_name(word: &str) -> &str {
    word.rsplit('/').next().unwrap_or(word)
}

fn of_command(texts: &[&str]) -> CommandSigns {
    let words: Vec<&str> = texts.iter().flat_map(|text| text.split_whitespace()).collect();
    let Some(first) = words.first() else { return CommandSigns::default() };
    let has = |known: &[&str]| words.iter().any(|word| known.contains(&file_name(word)));
    let follows_starter = |pair: &&[&str]| STARTERS.contains(&file_name(pair[0])) || pair[0].ends_with(';');
    let lines = texts.iter().flat_map(|text| text.lines().skip(1)).filter_map(|line| line.split_whitespace().next());
    let mut programs = words.windows(2).filter(follows_starter).map(|pair| pair[1]).chain([*first]).chain(lines);
    let set = words.iter().enumerate().find_map(|(at, word)| match word.strip_prefix("--replSet")? {
        "" => words.get(at + 1).copied(),
        rest => rest.strip_prefix('='),
    });
    CommandSigns {
        program: clean(file_name(first)),
        starts_patroni: has(&["patroni"]),
        health_port: None,
        dumps: has(&DUMPS),
        persists: false,
        starts_app_server: programs.clone().any(|word| APP_SERVERS.contains(&file_name(word))),
        // If the command starts with an option, the entrypoint passes it to the image's own server.
        starts_other_program: !first.starts_with('-') && !programs.any(|word| SERVERS.contains(&file_name(word))),
        clustering: if has(&["--sentinel", "redis-sentinel", "valkey-sentinel"]) {
            Some(Clustering::Sentinel)
        } else if has(&["--replicaof", "--slaveof", "--cluster-enabled"]) {
            Some(Clustering::Replicates)
        } else {
            set.map(|name| Clustering::ReplicaSet(clean(name)))
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_server_is_told_from_its_clients() {
        for (command, is_other) in [
            (&[][..], false),
            (&["-c", "max_connections=200"], false),
            (&["/usr/local/bin/etcd", "--name", "a"], false),
            (&["sh", "-c", "echo x >/tmp/conf; exec redis-server /tmp/conf"], false),
            (&["sh", "-c", "chown -R mysql /data\nmysqld --user mysql"], false),
            (&["docker-entrypoint.sh", "postgres"], false),
            (&["pg_dump", "-h", "postgres"], true),
            (&["sh", "-c", "while sleep 60; do mongodump --host mongod; done"], true),
        ] {
            assert_eq!(of_command(command).starts_other_program, is_other, "{command:?}");
        }
    }

    #[test]
    fn options_that_ask_for_persistence() {
        for (texts, persists) in [
            (&["redis-server", "--appendonly", "yes"][..], true),
            (&["sh", "-c", "exec redis-server --save 60 1"], true),
            (&["REDIS_ARGS=--appendonly yes"], true),
            (&["redis-server", "--save", "", "--appendonly", "no"], false),
            (&["REDIS_AOF_ENABLED=no"], false),
        ] {
            assert_eq!(asks_to_persist(texts.iter().copied()), persists, "{texts:?}");
        }
    }

    #[test]
    fn a_command_names_its_part_in_a_cluster() {
        let set = Some(Clustering::ReplicaSet("rs".to_owned()));
        for (command, part) in [
            ("mongod --replSet rs --bind_ip_all", set.clone()),
            ("--replSet=rs", set),
            ("redis-server /s.conf --sentinel", Some(Clustering::Sentinel)),
            ("redis-server --replicaof a 6379", Some(Clustering::Replicates)),
            ("redis-server --appendonly yes", None),
        ] {
            assert_eq!(of_command(&[command]).clustering, part, "{command}");
        }
    }
}
