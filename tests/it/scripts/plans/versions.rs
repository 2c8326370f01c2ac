//! Findings about what a new version does to a product's data, in every kind of plan. Also covers specs that refer to a
//! removed secret or config.

mod builds;
mod no_way_back;
mod removed_secrets;

use std::fmt::Write as _;

use swarm_sim::edit_service;

use crate::scripts::*;

const NODE: &str = "settled = 600.0\n[[node]]\nname = 'node-1'\nmanager = true\n\
                    [[registry]]\nname = 'r.example:5000'\ninsecure = true\n";
const PG_DATA: &str = "/var/lib/postgresql/data";

/// The codes of the findings that compare two versions.
const CODES: [&str; 3] = ["major-jump", "downgrade", "family-change"];

/// Returns the scenario text of an image. `more` adds lines to the image's table.
fn image(name: &str, more: &str) -> String {
    format!("[[image]]\nref = '{HUB}/{name}'\n{more}\n")
}

/// Returns the scenario text of the service `db`, with a volume mounted at `data`.
fn service(image: &str, data: &str) -> String {
    format!(
        "[[service]]\nname = 'db'\nimage = '{HUB}/{image}'\npinned = true\n[service.spec.TaskTemplate.ContainerSpec]\n\
         Mounts = [{{ Type = 'volume', Source = 'data', Target = '{data}' }}]\n"
    )
}

async fn findings(operator: &Operator, verb: &[&str]) -> Vec<Value> {
    operator.run(&[verb, &["--json"]].concat()).await.json()["findings"].as_array().unwrap().clone()
}

/// Runs a command, and returns the severity and code of each finding that compares versions.
async fn verdict(operator: &Operator, verb: &[&str]) -> String {
    let found = findings(operator, verb).await;
    let found = found.iter().filter(|one| CODES.iter().any(|code| one["code"] == *code));
    let words = found.map(|one| format!("{} {}", one["severity"].as_str().unwrap(), one["code"].as_str().unwrap()));
    words.collect::<Vec<_>>().join(", ")
}

/// Changes the image of `db` from outside pinnace, then lets `seconds` pass.
async fn deploy(swarm: &Swarm, image: &str, seconds: u64) {
    let (_, pinned) = swarm.image(image);
    swarm.sim.with(|world| edit_service(world, "db", Some(&pinned), None)).unwrap();
    tokio::time::sleep(Duration::from_secs(seconds)).await;
}

/// Each case has a repository, the running tag, the tag to pin, and the expected findings.
const PAIRS: &[(&str, &str, &str, &str)] = &[
    ("postgres", "16", "17", "error major-jump"),
    ("postgres", "17", "16", "error major-jump"),
    ("postgres", "9.5", "9.6", "error major-jump"),
    ("postgres", "16.4-bookworm", "18rc1-bookworm", "error major-jump"),
    ("postgres", "16.4", "16.10", ""),
    ("postgres", "16.4-bookworm", "16.4-trixie", "warning family-change"),
    ("postgres", "16.4-bookworm", "16.10", "warning family-change"),
    ("bitnami/postgresql", "16.4.0-debian-11-r28", "16.4.0-debian-12-r2", "warning family-change"),
    ("bitnami/postgresql", "16.4.0-debian-12-r28", "16.4.0-debian-12-r2", "warning downgrade"),
    ("bitnami/postgresql", "16.4.0-debian-12-r2", "16.4.0-debian-12-r28", ""),
    ("timescale/timescaledb", "2.22.0-pg16", "2.22.0-pg17", "error major-jump"),
    ("timescale/timescaledb", "2.22.0-pg16", "2.16.0-pg16", "warning downgrade"),
    ("ha/patroni", "3.3.0", "4.0.4", ""),
    ("mysql", "8.0.39", "8.4.6", "warning major-jump"),
    ("mysql", "5.7.44", "8.4.6", "error major-jump"),
    ("mysql", "8.4.6", "8.0.39", "warning downgrade"),
    ("mysql", "8.0.39", "8.0.30", "warning downgrade"),
    ("mysql", "8.0.30", "8.0.39", ""),
    ("mariadb", "10.6.19", "10.11.14", "warning major-jump"),
    ("mariadb", "10.11.9-focal", "10.11.14-jammy", ""),
    ("mssql/server", "2019-latest", "2022-latest", "warning major-jump"),
    ("nextcloud", "29", "30", "warning major-jump"),
    ("nextcloud", "29.0.7-apache", "31.0.9-apache", "error major-jump"),
    ("mongo", "6.0", "7.0", "warning major-jump"),
    ("mongo", "6", "8", "error major-jump"),
    ("mongo", "2021.12.16", "2022.01.02", ""),
    ("mongo", "2021.12.16", "7.0.1", ""),
    ("mongo-express", "0.54.0", "1.0.2", ""),
    ("elasticsearch", "8.19.3", "9.1.3", "warning major-jump"),
    ("elasticsearch", "7.16.3", "8.1.0", "error major-jump"),
    ("elasticsearch", "8.17.4", "9.0.1", "error major-jump"),
    ("elasticsearch", "8.18.2", "9.0.1", "warning major-jump"),
    ("elasticsearch", "8.18.2", "9.1.3", "error major-jump"),
    ("elasticsearch", "8.17.0", "8.17.4", ""),
    ("mysql", "8.4.6", "26.7.0", "error major-jump"),
    ("mysql", "9.7.1", "26.10.0", "warning major-jump"),
    ("mongo", "8.0.4", "8.3.1", "warning major-jump"),
    ("mongo", "8.2.1", "9.0.0", "error major-jump"),
    ("mongo", "8.0.4", "9.0.0", "warning major-jump"),
    ("clickhouse", "24.12.1", "25.3.2", ""),
    ("clickhouse", "24.3.1", "25.8.2", "warning major-jump"),
    ("gitlab-ce", "14.0.12-ce.0", "14.9.5-ce.0", "error major-jump"),
    ("gitlab-ce", "14.0.12-ce.0", "14.3.6-ce.0", ""),
    ("spilo", "16", "17", ""),
    ("spilo", "17", "16", "warning downgrade"),
    ("spilo", "12", "17", "error major-jump"),
    ("pgedge-postgres", "17.12-spock5.0.14-standard-1", "17.12-spock6.0.0-beta2-standard-1", "error major-jump"),
    ("minio/minio", "RELEASE.2025-04-22T22-12-26Z", "RELEASE.2024-08-17T01-24-54Z", "warning downgrade"),
    ("eclipse-temurin", "21.0.8_9-jre", "8u462-b08-jre", "warning downgrade"),
    ("traefik", "v3.5.0", "v3.5.0-rc2", "warning downgrade"),
    ("python", "3.13.7", "3.9.23", "warning downgrade"),
    ("pihole/pihole", "2025.08.0", "2024.07.0", "warning downgrade"),
    ("jellyfin", "10.9.10", "2021.12.16", "warning downgrade"),
    ("jellyfin", "2021.12.16", "10.11.4", ""),
    ("jellyfin", "20.04.1", "10.11.4", ""),
    ("alpine", "20240923", "3.22.1", ""),
];

#[tokio::test(start_paused = true)]
async fn pairs_of_tags() {
    let mut wrong = String::new();
    for (repository, old, new, wanted) in PAIRS {
        let (old, new) = (format!("{repository}:{old}"), format!("{repository}:{new}"));
        let swarm = Swarm::of(&[NODE, &image(&old, ""), &image(&new, ""), &service(&old, "/srv")].concat());
        let (operator, pin) = (swarm.at("node-1"), format!("{HUB}/{new}"));
        for verb in ["check", "plan"] {
            let found = verdict(&operator, &[verb, "db", "--pin", &pin]).await;
            if found != *wanted {
                let _ = writeln!(wrong, "{verb} {old} to {new}: `{found}`, not `{wanted}`");
            }
        }
    }
    assert!(wrong.is_empty(), "{wrong}");
}

#[tokio::test(start_paused = true)]
async fn the_advice_is_the_products_own() {
    let swarm = Swarm::of(
        &[NODE, &image("mongo:6.0", ""), &image("mongo:7.0", ""), &service("mongo:6.0", "/data/db")].concat(),
    );
    let said = swarm.at("node-1").run(&["apply", "db", "--pin", &format!("{HUB}/mongo:7.0"), "--ack"]).await.exit(0);
    let text = format!("{}{}", said.out, said.err);
    assert!(text.contains("featureCompatibilityVersion") && !text.contains("pg_upgrade"), "{text}");
}

/// Returns a swarm in which `db` runs an image with the environment variable `old`. The tag has since moved to an image
/// with `new`.
fn moved(name: &str, data: &str, old: &str, new: &str) -> Swarm {
    let (old, new) = (format!("env = ['{old}']"), format!("env = ['{new}']\nlater = true"));
    Swarm::of(&[NODE, &image(name, &old), &image(name, &new), &service(name, data)].concat())
}

#[tokio::test(start_paused = true)]
async fn a_version_behind_a_tag_is_found_in_the_images_variables() {
    for (name, data, old, new, wanted) in [
        ("postgres:latest", PG_DATA, "PG_MAJOR=16", "PG_MAJOR=17", "error major-jump"),
        ("postgres:latest", PG_DATA, "PG_VERSION=16.4-1.pgdg120+2", "PG_VERSION=16.10-1.pgdg120+1", ""),
        ("mysql:8", "/var/lib/mysql", "MYSQL_MAJOR=8.0", "MYSQL_MAJOR=8.4", "warning major-jump"),
        ("acme/db:stable", PG_DATA, "PG_MAJOR=16", "PG_MAJOR=17", "error major-jump"),
        ("acme/db:1", "/var/lib/mysql", "MARIADB_VERSION=1:10.6.1", "MARIADB_VERSION=1:11.4.8", "warning major-jump"),
        // This image is based on the database's image only for the client tools.
        ("acme/nightly:stable", "/backups", "PG_MAJOR=16", "PG_MAJOR=17", ""),
    ] {
        let operator = moved(name, data, old, new).at("node-1");
        let pin = format!("{HUB}/{name}");
        assert_eq!(verdict(&operator, &["restart", "db", "--newest", "--dry-run"]).await, wanted, "{name} {new}");
        assert_eq!(verdict(&operator, &["plan", "db", "--pin", &pin]).await, wanted, "{name} {new}");
        assert_eq!(verdict(&operator, &["check", "db"]).await, wanted.replace("error", "warning"), "{name} {new}");
        assert_eq!(verdict(&operator, &["restart", "db", "--dry-run"]).await, "", "{name}: the digest stays");
        let advice = operator.run(&["check", "db"]).await.out.contains("pin the tag to run the new build");
        assert_eq!(advice, wanted.is_empty(), "{name} {new}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_new_build_whose_version_cannot_be_read_needs_consent() {
    let swarm = moved("mariadb:latest", "/var/lib/mysql", "MARIADB_VERSION=1:10.6.1", "MARIADB_VERSION=1:10.6.2");
    let newest = ["restart", "db", "--newest", "--dry-run"];
    let mut operator = swarm.at("node-1");
    assert_eq!(verdict(&operator, &newest).await, "");

    // Only Docker can reach the registry, and Docker reports nothing but the digest.
    let refuse = |uri: &http::Uri| Err(RegistryConnectError::Refused(uri.to_string(), "no route".to_owned()));
    operator.given.cluster =
        with_dial(operator.given.cluster.docker.clone(), RegistryTransport::Memory(Arc::new(refuse)));
    assert_eq!(verdict(&operator, &newest).await, "warning major-jump");
}

#[tokio::test(start_paused = true)]
async fn the_version_of_a_tag_without_a_digest_is_said_to_be_unknown() {
    let bare = service("postgres:latest", PG_DATA).replace("pinned = true\n", "");
    let world = [NODE, &image("postgres:latest", ""), &image("postgres:17", ""), &bare].concat();
    let operator = Swarm::of(&world).at("node-1");
    assert_eq!(verdict(&operator, &["plan", "db", "--pin", &format!("{HUB}/postgres:17")]).await, "warning major-jump");
}

#[tokio::test(start_paused = true)]
async fn a_rollback_warns_if_the_newer_server_ran_and_is_never_blocked() {
    for (old, new) in [("postgres:16", "postgres:17"), ("postgres:blue", "postgres:green")] {
        for (behaviour, wanted) in
            [("", true), ("behaviour = 'exit-after:4000:1'", true), ("behaviour = 'exit:1'", false)]
        {
            let newer = image(new, &format!("env = ['PG_MAJOR=17']\n{behaviour}"));
            let swarm =
                Swarm::of(&[NODE, &image(old, "env = ['PG_MAJOR=16']"), &newer, &service(old, PG_DATA)].concat());
            let operator = swarm.at("node-1");
            operator.run(&["record", "db"]).await.exit(0);
            deploy(&swarm, new, 4005).await;
            let back = ["rollback", "db", "--to", &swarm.image(old).1];
            let found = verdict(&operator, &[&back[..], &["--dry-run"]].concat()).await;
            assert_eq!(found, if wanted { "warning major-jump" } else { "" }, "{new} {behaviour}");
            operator.run(&[&back[..], &["--ack"]].concat()).await.exit(0);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn the_way_back_from_drift_warns_too() {
    let images = [("postgres:old", 16), ("postgres:blue", 16), ("postgres:green", 17)];
    let images = images.map(|(name, major)| image(name, &format!("env = ['PG_MAJOR={major}']"))).concat();
    let swarm = Swarm::of(&[NODE, &images, &service("postgres:old", PG_DATA)].concat());
    let operator = swarm.at("node-1");
    operator.run(&["apply", "db", "--pin", &format!("{HUB}/postgres:blue"), "--ack"]).await.exit(0);
    deploy(&swarm, "postgres:green", 60).await;
    assert_eq!(verdict(&operator, &["plan", "db", "--drift"]).await, "warning major-jump");
}
