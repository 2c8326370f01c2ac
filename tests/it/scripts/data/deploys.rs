//! Deploys and rollbacks that would put a service's data out of reach, or would convert it.

use super::*;

fn file(image: &str, volumes: &[&str]) -> Value {
    json!({ "wiki": { "image": format!("{HUB}/{image}"), "volumes": volumes } })
}

async fn deployed(scenario: &str, services: &Value) -> (Swarm, Operator) {
    let swarm = Swarm::of(scenario);
    let operator = swarm.at("node-1");
    deploy(&operator, "shop", services, &[]).await.exit(0);
    crowd_home(&swarm).await;
    (swarm, operator)
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_mount_with_data_is_dropped_only_by_name_and_a_rollback_returns_to_it() {
    let (pages, logs) = ("pages:/data", "/srv/logs:/var/log/wiki");
    let (swarm, operator) = deployed(&scenario("app", ""), &file("app:1.0.0", &[pages, logs])).await;
    for volumes in [&["renamed:/data"][..], &["pages:/srv"], &[], &[pages, "renamed:/data/db"]] {
        let said = deploy(&operator, "shop", &file("app:1.0.0", volumes), &["--ack"]).await.exit(3);
        says(&said, "`--ack=database-mounts:wiki`");
    }
    deploy(&operator, "shop", &file("app:1.0.0", &[pages]), &[]).await.exit(0);
    pass(400).await;

    deploy(&operator, "shop", &file("app:1.0.1", &["renamed:/data"]), &["--ack=database-mounts:wiki"]).await.exit(0);
    pass(400).await;
    operator.run(&["rollback", WIKI, "--with", "mounts"]).await.exit(0);
    assert!(swarm.spec(WIKI).await.contains("shop_pages"));
    assert_eq!(nodes_used(&swarm).await.len(), 1);
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_wrong_mount_is_refused_while_there_is_nothing_to_lose() {
    let operator = Swarm::of(&scenario("postgres", "volumes = ['/var/lib/postgresql/data']")).at("node-1");
    let said = deploy(&operator, "shop", &file("postgres:1.0.0", &["pages:/var/lib/postgresql"]), &["--ack"]).await;
    says(&said.exit(3), "mount a volume at /var/lib/postgresql/data");
    assert!(operator.writes().is_empty());
    deploy(&operator, "shop", &file("postgres:1.0.0", &["pages:/var/lib/postgresql/data"]), &[]).await.exit(0);
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_second_stack_does_not_take_the_name_of_a_service_with_data() {
    for (volumes, code) in [(&["pages:/data"][..], 3), (&[], 0)] {
        let mut services = file("app:1.0.0", volumes);
        services["wiki"]["networks"] = json!(["proxy"]);
        let operator = deployed(&scenario("app", ""), &services).await.1;
        let said = deploy(&operator, "staging", &services, &["--ack"]).await.exit(code);
        assert_eq!(said.has("takes the DNS name of shop_wiki"), code == 3, "{said:?}");
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_moved_tag_is_deployed_unless_it_is_held_or_a_major_version_for_data() {
    let (pages, hold) = (&["pages:/data"][..], json!({ "pinnace.update": "hold" }));
    for (new, volumes, labels, code, words) in [
        ("2.0.0", pages, &hold, 0, "keeps its build"),
        ("2.0.0", pages, &json!({}), 3, "has moved from 1.9.0 to 2.0.0"),
        ("1.10.0", pages, &json!({}), 0, "Done"),
        ("2.0.0", &[], &json!({}), 0, "Done"),
    ] {
        let mut text = scenario("app", "");
        write!(text, "[[image]]\nref = '{HUB}/wiki:1.9.0'\nalso = ['latest']\n[[image]]\nref = '{HUB}/wiki:{new}'\n")
            .unwrap();
        let mut services = file("wiki:latest", volumes);
        services["wiki"]["deploy"] = json!({ "labels": labels });
        let (swarm, operator) = deployed(&text, &services).await;
        let before = swarm.tasks(&[WIKI]).await;
        swarm.retag("latest", &format!("wiki:{new}"));
        let restart = operator.run(&["restart", WIKI, "--newest", "--dry-run"]).await;
        assert_eq!(restart.has("warning major-jump"), new == "2.0.0" && !volumes.is_empty(), "{restart:?}");
        says(&deploy(&operator, "shop", &services, &[]).await.exit(code), words);
        assert_eq!(swarm.tasks(&[WIKI]).await != before, words == "Done", "{new} {labels}");
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn an_older_major_version_does_not_get_migrated_data_unasked() {
    for (new, code) in [("2.0.0", 3), ("1.0.1", 0)] {
        let with_job = |tag: &str| {
            let mut services = file(&format!("app:{tag}"), &["pages:/data"]);
            services["migrate"] = json!({
                "image": format!("{HUB}/app:{tag}"),
                "environment": { "SIM_BEHAVIOUR": "oneshot" },
                "deploy": { "mode": "replicated-job", "restart_policy": { "condition": "none" } },
            });
            services
        };
        let text = scenario("app", "") + &format!("[[image]]\nref = '{HUB}/app:2.0.0'\n");
        let operator = deployed(&text, &with_job("1.0.0")).await.1;
        deploy(&operator, "shop", &with_job(new), &[]).await.exit(0);
        let said = operator.run(&["rollback", WIKI]).await.exit(code);
        assert_eq!(said.has("warning migrated-since"), code == 3, "{said:?}");
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_new_image_line_replaces_the_pin_of_a_refresh() {
    let undated = |tag: &str, more: &str| {
        format!("[[image]]\nref = '{HUB}/wiki:{tag}'\ncreated = '1970-01-01'\nsalt = '{tag}'\n{more}\n")
    };
    let text =
        scenario("app", "") + &undated("1.0.0", "also = ['latest']") + &undated("1.0.1", "") + &undated("1.1.0", "");
    let (swarm, operator) = deployed(&text, &file("wiki:latest", &["pages:/data"])).await;
    swarm.retag("latest", "wiki:1.0.1");
    says(&operator.run(&["refresh", "shop"]).await.exit(0), "1 updated");
    deploy(&operator, "shop", &file("wiki:1.1.0", &["pages:/data"]), &[]).await.exit(0);
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_removed_service_returns_to_its_data() {
    let (wiki, other) =
        (file("app:1.0.0", &["pages:/data"]), json!({ "web": { "image": format!("{HUB}/app:1.0.0") } }));
    for restores in [true, false] {
        let (swarm, operator) = deployed(&scenario("app", ""), &wiki).await;
        operator.run(&["releases", "enable"]).await.exit(0);
        operator.run(&["record", "shop"]).await.exit(0);
        let home = nodes_used(&swarm).await;
        deploy(&operator, "shop", &other, &["--prune", "--ack"]).await.exit(0);
        pass(60).await;
        if restores {
            operator.run(&["rollback", "shop", "--release", "1"]).await.exit(0);
        } else {
            deploy(&operator, "shop", &wiki, &[]).await.exit(0);
        }
        assert_eq!((nodes_used(&swarm).await, has_constraint(&swarm).await), (home, false));
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_renamed_service_does_not_leave_its_volume_unasked() {
    let old = file("app:1.0.0", &["pages:/data"]);
    let (swarm, operator) = deployed(&scenario("app", ""), &old).await;
    let mut new = json!({ "docs": old["wiki"] });
    says(&deploy(&operator, "shop", &new, &["--prune", "--ack"]).await.exit(3), "data-stays:docs");
    let home = nodes_used(&swarm).await.pop_first().unwrap();
    new["docs"]["deploy"] = json!({ "placement": { "constraints": [format!("node.id=={home}")] } });
    deploy(&operator, "shop", &new, &["--prune", "--ack"]).await.exit(0);
}
