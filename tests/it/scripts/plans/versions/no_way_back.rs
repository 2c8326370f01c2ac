//! Updates that cannot be rolled back, because the older version refuses the upgraded data.

use super::*;
use crate::support::sample;

const OLD: &str = "elasticsearch:8.17.0";
const NEW: &str = "elasticsearch:8.17.4";

fn swarm(old: &str, new: &str, behaviour: &str, more: &str) -> Swarm {
    let db = service(old, "/srv").replace("pinned", "stack = 's'\npinned");
    let volume = "volumes = ['/srv']";
    let images = image(old, volume) + &image(new, &format!("{volume}\nbehaviour = '{behaviour}'"));
    Swarm::of(&[NODE, &images, &db, more].concat())
}

#[tokio::test(start_paused = true)]
async fn a_failed_update_stays_if_the_newer_server_has_started() {
    let updates = [
        (OLD, NEW, "unhealthy", true),
        (OLD, NEW, "no-layer", false),
        ("opensearch:2.19.0", "opensearch:2.19.1", "exit:1", true),
        ("nextcloud:31.0.1", "nextcloud:31.0.2", "exit:1", true),
        ("mysql:8.0.30", "mysql:8.0.39", "exit:1", true),
        ("mysql:8.0.35", "mysql:8.0.39", "exit:1", false),
        ("mysql:9.0.0", "mysql:9.0.1", "exit:1", true),
        ("mysql:8.4.1", "mysql:8.4.6", "exit:1", false),
        ("influxdb:2.6.1", "influxdb:2.7.0", "exit:1", true),
        ("influxdb:2.7.0", "influxdb:2.7.1", "exit:1", false),
    ];
    for ((old, new, behaviour, stays), policy) in sample::in_turns(updates, &["roll-back-all", "roll-back-unit"]) {
        let swarm = swarm(old, new, behaviour, "");
        let pin = format!("--pin={HUB}/{new}");
        let said = swarm
            .at("node-1")
            .run(&["apply", "db", &pin, "--ack=one-way-update", "--no-pull-first", "--on-failure", policy])
            .await;
        assert_eq!(swarm.spec("db").await.contains(new), stays, "{said:#?}");
        assert_eq!(said.has("not rolled back, because"), stays, "{said:#?}");
        if stays {
            let back = ["rollback", "db", "--to", &swarm.image(old).1, "--dry-run"];
            assert_eq!(verdict(&swarm.at("node-1"), &back).await, "warning downgrade", "{new}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn another_services_failure_leaves_it() {
    let web = format!("[[service]]\nname = 'web'\nstack = 's'\nimage = '{HUB}/web:1'\npinned = true\n");
    let swarm = swarm(OLD, NEW, "sleep", &[web, image("web:1", ""), image("web:2", "behaviour = 'exit:1'")].concat());
    let pins = [format!("--pin=db={HUB}/{NEW}"), format!("--pin=web={HUB}/web:2")];
    let said = swarm.at("node-1").run(&["apply", "s", &pins[0], &pins[1], "--ack=one-way-update"]).await;
    assert!(said.has("no rollback to Elasticsearch 8.17.0"), "{said:#?}");
    assert!(swarm.spec("db").await.contains(NEW) && swarm.spec("web").await.contains("web:1"), "{said:#?}");
}

#[tokio::test(start_paused = true)]
async fn dockers_own_rollback_is_warned_of() {
    for action in ["rollback", "pause"] {
        let policy = format!("[service.spec.UpdateConfig]\nFailureAction = '{action}'\n");
        let said =
            swarm(OLD, NEW, "sleep", &policy).at("node-1").run(&["plan", "db", &format!("--pin={HUB}/{NEW}")]).await;
        assert_eq!(said.has("Docker rolls back to 8.17.0"), action == "rollback", "{said:#?}");
    }
}

#[tokio::test(start_paused = true)]
async fn there_is_time_for_a_backup() {
    let swarm = swarm(OLD, NEW, "sleep", "");
    let operator = swarm.at("node-1");
    let said = operator.run(&["apply", "s", "--update=patch", "--ack"]).await.exit(0);
    assert!(said.has("8.17.4 was skipped: it cannot be rolled back"), "{said:#?}");
    let said = operator.run(&["apply", "db", "--pin=8.17.4"]).await.exit(3);
    assert!(said.has("warning one-way-update") && said.has("back up the data first"), "{said:#?}");
    assert!(swarm.spec("db").await.contains(OLD));

    operator.run(&["apply", "db", "--pin=8.17.4", "--ack=one-way-update"]).await.exit(0);
    assert!(swarm.spec("db").await.contains(NEW));
}
