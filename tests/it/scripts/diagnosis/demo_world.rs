//! Tests that commands on the demo clusters show each kind of finding that a new user should see.

use pinnace_engine::version_manifest::VersionManifestLoader;
use swarm_sim::{HUB as REGISTRY, demo_world};

use crate::scripts::keys::Desk;
use crate::scripts::*;

/// Returns the demo's first cluster with an operator.
pub(crate) fn demo() -> (Swarm, Operator) {
    cluster(0, "mgr-1")
}

pub(crate) fn cluster(nth: usize, manager: &str) -> (Swarm, Operator) {
    let mut clusters = demo_world(START).unwrap();
    let swarm = Swarm { sim: Sim::start(clusters.remove(nth).world, 1.0) };
    let mut operator = swarm.at(manager);
    operator.given.cluster =
        operator.given.cluster.clone().with_versions(VersionManifestLoader::built_in(&format!("{REGISTRY}/pgedge")));
    (swarm, operator)
}

/// Runs `check` with these arguments, and returns the sorted codes of the findings.
async fn codes(operator: &Operator, args: &[&str]) -> Vec<String> {
    let said = operator.run(&[&["check"], args, &["--json"]].concat()).await;
    let found = said.json();
    let mut codes: Vec<String> =
        found["findings"].as_array().unwrap().iter().map(|it| it["code"].as_str().unwrap().to_owned()).collect();
    codes.sort();
    codes.dedup();
    codes
}

#[tokio::test(start_paused = true)]
async fn there_is_something_to_remark_in_the_demo_and_not_too_much() {
    let ((_prod, web), (_data, databases)) = (demo(), cluster(2, "mgr-1"));
    let pin = |image: &str| format!("n1={REGISTRY}/pgedge/{image}");
    let (good, extension) = (pin("pgedge-postgres:17.10-spock5.0.10-standard-1"), pin("pg_trickle-ext:0.2.0"));
    let all: &[(&[&str], &[&str])] = &[
        (
            &["ledger", "--pin", &good],
            &["equals-manifest", "newer-version", "spock-replication", "will-be-overwritten", "writes-stop"],
        ),
        (
            &["ledger", "--pin", &extension],
            &[
                "differs-from-manifest",
                "newer-version",
                "no-command",
                "spock-replication",
                "will-be-overwritten",
                "writes-stop",
            ],
        ),
        (&["ledger"], &["newer-version"]),
        (&["tickets"], &["newer-build", "newer-version"]),
        (&["storefront"], &["newer-version"]),
        (&["shop"], &["base-outdated", "data-ends", "runs-by-tag", "tag-moved"]),
        (&["backup"], &["digest-gone"]),
        (&["cron-box"], &[]),
    ];
    for (args, wanted) in all {
        let operator = if ["shop", "backup", "cron-box"].contains(&args[0]) { &web } else { &databases };
        assert_eq!(codes(operator, args).await, *wanted, "{args:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn no_rollback_fixes_the_second_incident_but_the_remedy_for_its_unmet_need_does() {
    let (_swarm, operator) = demo();
    let mut desk = Desk::open(&operator, (120, 40));
    desk.wait("the root", 10, |text| text.contains("likely breaks api, worker")).await;
    let why = operator.run(&["why", "support_redis", "--json"]).await.json();
    let needs = why["services"][0]["needs"].as_array().unwrap();
    let unmet: Vec<_> = needs.iter().filter(|need| need["state"] == "unmet").map(|need| &need["need"]).collect();
    assert_eq!(unmet, ["room"], "{why:#}");

    let (_other_swarm, other_operator) = demo();
    other_operator.run(&["rollback", "support_api", "--ack"]).await;
    assert!(other_operator.run(&["status", "support"]).await.exit(1).has("3 of 3 services need attention"));

    let remedy = why["services"][0]["diagnosis"]["next"]["command"].as_str().unwrap();
    operator.run(&remedy.split(' ').skip(1).collect::<Vec<_>>()).await.exit(0);
    crate::scripts::databases::pass(600).await;
    operator.run(&["status", "support"]).await.exit(0);
}

#[tokio::test(start_paused = true)]
async fn a_pin_to_the_image_that_crashes_in_another_database_warns() {
    let (_swarm, operator) = cluster(2, "mgr-1");
    let pin = format!("{REGISTRY}/pgedge/pgedge-postgres:17.10-spock5.0.10-debug-1");
    let plan = operator.run(&["plan", "tickets", "--pin", &pin, "--json"]).await.json();
    let found = plan["findings"].as_array().unwrap().iter().find(|it| it["code"] == "fails-elsewhere");
    let found = found.unwrap_or_else(|| panic!("{plan}"));
    assert_eq!(found["severity"], "warning");
    assert_eq!(found["message"], "17.10-spock5.0.10-debug-1 is failing in n2 of database/storefront");
}

#[tokio::test(start_paused = true)]
async fn a_pin_to_the_image_before_restarts_the_tasks_that_a_rollback_restarts() {
    let (_swarm, operator) = cluster(1, "edge-1");
    let pin = format!("board={REGISTRY}/metrics/board:11.1.0");
    let mut effects = Vec::new();
    for args in [&["rollback", "metrics", "--dry-run", "--json"][..], &["plan", "metrics", "--pin", &pin, "--json"]] {
        let plan = operator.run(args).await.json();
        let units = plan["units"].as_array().unwrap();
        let unit = units.iter().find(|unit| unit["service"] == "metrics_board").unwrap_or_else(|| panic!("{plan}"));
        effects.push((unit["effect"]["restarts"].as_u64(), unit["effect"]["stays"].as_u64()));
    }
    assert_eq!(effects, [(Some(2), Some(1)); 2]);
}

#[tokio::test(start_paused = true)]
async fn the_rollback_that_a_newcomer_tries_is_known_to_have_worked() {
    let (_swarm, operator) = demo();
    let plan = operator.run(&["rollback", "shop_api", "--dry-run", "--json"]).await.exit(0).json();
    let codes: Vec<_> =
        plan["findings"].as_array().unwrap().iter().map(|finding| finding["code"].as_str().unwrap()).collect();
    assert!(plan["units"][0]["action"] == "back" && !codes.contains(&"not-known-to-run"), "{plan:#}");
}
