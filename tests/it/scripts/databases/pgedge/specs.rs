//! Tests that the deployed images match the plan, and that the spec stays as its owner would have written it.

use super::*;

/// The build of 17.9 that the manifest had when the database was created.
const FIRST: &str = "17.9-spock5.0.5-standard-1";

fn created_on_first_build() -> Operator {
    let text = scenario("v0.10.0", &format!("[[image]]\nref = '{}'\n", image(FIRST)));
    let swarm = Swarm::of(&text.replace(&format!("image = '{}'", image(OLD)), &format!("image = '{}'", image(FIRST))));
    with_manifest(swarm.at("node-1"))
}

fn own_versions(operator: &Operator) -> Vec<String> {
    let spec = spec(operator);
    let nodes = spec["nodes"].as_array().unwrap().iter();
    nodes
        .filter_map(|node| Some(format!("{} {}", node["name"].as_str()?, node["postgres_version"].as_str()?)))
        .collect()
}

#[tokio::test(start_paused = true)]
async fn no_edit_returns_to_the_build_that_the_control_plane_remembers() {
    let (newest, own) = (image(OLD), image(OWN));
    for (first, way, then) in [
        (&newest, "control-plane", &["--unpin", "."][..]),
        (&own, "control-plane", &["--unpin", "."]),
        (&own, "control-plane", &["--pin", "manifest"]),
        (&newest, "direct", &["--unpin", "."]),
        (&newest, "direct", &[]),
    ] {
        let operator = created_on_first_build();
        operator.run(&["apply", "shop", "--pin", first, "--via", way, "--ack"]).await.exit(0);
        let said = apply(&operator, then).await.exit(0);
        next_update(&operator).await;
        assert_eq!(runs(&operator), [OLD; 3], "{first} {way}: {said:?}");
        assert_eq!(pins(&operator), [OLD, "", ""], "{first} {way}: {said:?}");
        assert!(then.is_empty() || said.has(&format!("the control plane would deploy {FIRST}")), "{said:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_spec_without_the_pin_does_not_downgrade_by_either_way() {
    for way in ["direct", "control-plane"] {
        let operator = operator("v0.10.0", "");
        let file = operator.home().join("spec.json");
        std::fs::write(&file, spec(&operator).to_string()).unwrap();
        let said = operator.run(&["apply", "shop", &format!("--pin=n2={}", image(NEW)), "--ack"]).await.exit(0);
        assert!(last_lines(&said).iter().any(|line| line.contains("makes the change permanent")), "{said:?}");
        let said =
            operator.run(&["apply", "shop", "--pins", file.to_str().unwrap(), "--via", way, "--ack"]).await.exit(0);
        assert_eq!(runs(&operator), [OLD, OLD, NEW], "{said:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn another_build_than_the_planned_one_stops_at_the_first_db_node() {
    let other = "17.10-spock5.0.8-standard-1";
    let operator = operator("v0.10.0", &format!("[[image]]\nref = '{}'\n", image(other)));
    operator
        .wire
        .swarm
        .sim
        .with(|world| world.control_plane.as_mut().unwrap().manifest.insert("17.10".into(), image(other)));
    let file = operator.home().join("pins.toml");
    std::fs::write(&file, "postgres_version = '17.10'\nspock_version = '5'\nimage = 'manifest'\n").unwrap();
    let said = apply(&operator, &["--pins", file.to_str().unwrap()]).await.exit(1);
    says(&said, &format!("the control plane chose {other}, but the plan showed {NEW}"));
    assert_eq!((runs(&operator), has_had(&operator, INSTANCES[2], other)), ([OLD; 3].map(String::from), false));

    let advice = ["update", "database/shop", "--image", &image(NEW), "--via", "control-plane"];
    says(&said, &advice.join(" "));
    pass(60).await;
    operator.run(&advice).await.exit(0);
    assert_eq!(runs(&operator), [NEW; 3]);
}

#[tokio::test(start_paused = true)]
async fn only_a_db_node_that_went_ahead_keeps_a_version_and_is_seen_to_be_held_back() {
    let operator = operator("v0.10.1", "");
    let file = operator.home().join("pins.toml");
    std::fs::write(&file, "postgres_version = '17.10'\nspock_version = '5'\nimage = 'manifest'\n").unwrap();
    let said = apply(&operator, &["--pins", file.to_str().unwrap()]).await.exit(0);
    assert_eq!(own_versions(&operator), ["n1 17.10"]);
    assert!(last_lines(&said).iter().any(|line| line.contains("`postgres_version` for n1,")), "{said:?}");
    assert!(!operator.run(&["status", "shop"]).await.has("held-back"));

    edit_spec(&operator, |spec| spec["postgres_version"] = json!("17.11"));
    next_update(&operator).await;
    pass(60).await;
    assert_eq!(runs(&operator), [NEW, NEW, GUARDED]);
    says(&operator.run(&["status", "shop"]).await.exit(0), "n1 has its own `postgres_version`");
    says(&operator.run(&["pins", "shop"]).await, "held back: n1 has its own postgres_version, 17.10");

    edit_spec(&operator, |spec| spec["nodes"][0]["postgres_version"] = json!("17.11"));
    next_update(&operator).await;
    assert!(!operator.run(&["status", "shop"]).await.has("held-back"));
}

#[tokio::test(start_paused = true)]
async fn a_lost_request_is_sent_again_although_an_earlier_task_had_the_same_spec() {
    let first = operator("v0.10.0", "");
    let pin = format!("--pin=n2={}", image(OWN));
    apply(&first, &[&pin]).await.exit(0);
    first.run(&["rollback", "shop", "--ack"]).await.exit(0);
    let is_lost = std::sync::atomic::AtomicBool::new(false);
    let second = with_manifest(first.wire.swarm.behind("node-1", move |call, when| {
        let is_post = call.path.starts_with("/v1/databases") && call.nth.is_some() && when == When::Before;
        if is_post && !is_lost.swap(true, std::sync::atomic::Ordering::Relaxed) { Act::Cut } else { Act::Pass }
    }));
    let said = apply(&second, &[&pin]).await.exit(0);
    assert_eq!(runs(&second), [OLD, OLD, OWN], "{said:?}");
}

#[tokio::test(start_paused = true)]
async fn no_plan_advises_a_way_that_would_be_refused() {
    let operator = operator("v0.10.0", MCP);
    let said = operator.run(&["plan", "shop", "--pin", &image(OWN)]).await;
    assert!(
        said.has("this change cannot be stored in the database spec") && !said.has("makes the change permanent"),
        "{said:?}"
    );
}

#[tokio::test(start_paused = true)]
async fn a_mirror_needs_no_configuration_and_its_unlisted_builds_are_no_updates() {
    let swarm = Swarm::of(&scenario("v0.10.1", ""));
    let variable = format!("PGEDGE_DOCKER_SWARM__IMAGE_REPOSITORY_HOST={HUB}/pgedge");
    meddle(&swarm, "plane-1", |spec| spec["TaskTemplate"]["ContainerSpec"]["Env"] = json!([variable]));
    pass(60).await;
    let operator = swarm.at("node-1");
    let outdated = operator.run(&["outdated", "shop"]).await;
    says(&outdated, &format!("{UNLISTED} is not in pgEdge's version manifest"));
    apply(&operator, &["--update", "minor"]).await.exit(0);
    assert_eq!(runs(&operator), [GUARDED; 3]);
}

#[tokio::test(start_paused = true)]
async fn the_plan_in_a_log_mentions_the_outage_each_time() {
    let operator = operator("v0.10.0", "");
    for tag in [OWN, OTHER] {
        says(
            &apply(&operator, &["--pin", &image(tag)]).await.exit(0),
            "has no replica, so it is down while its instance is stopped",
        );
    }
}

#[tokio::test(start_paused = true)]
async fn a_direct_upgrade_names_the_db_nodes_that_get_a_version_of_their_own() {
    for (pin, kept) in [(format!("n2={}", image(NEW)), &["n2 17.10"][..]), (image(NEW), &[])] {
        let operator = operator("v0.10.0", "");
        let said = operator.run(&["apply", "shop", "--pin", &pin, "--ack"]).await.exit(0);
        operator.run(&["status", "shop"]).await;
        assert_eq!(own_versions(&operator), kept);
        assert_eq!(said.err.contains("`postgres_version` for n2,"), !kept.is_empty(), "{said:?}");
    }
}
