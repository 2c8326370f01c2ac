//! Tests of `pinnace wait`.

use super::*;

fn update(swarm: &Swarm, name: &str, tag: &str, on_failure: &str) {
    let image = swarm.image(&format!("app:{tag}")).1;
    meddle(swarm, &format!("shop_{name}"), |spec| {
        spec["TaskTemplate"]["ContainerSpec"]["Image"] = json!(image);
        spec["UpdateConfig"] = json!({ "Parallelism": 1, "FailureAction": on_failure });
        spec["Labels"]["pinnace.probe"] = json!("http://:8080/");
    });
}

async fn wait(swarm: &Swarm, options: &[&str]) -> Said {
    run(&swarm.at("node-1"), &[&["wait", "shop"], options].concat()).await
}

#[tokio::test(start_paused = true)]
async fn a_good_deploy_is_awaited_and_recorded() {
    let swarm = swarm(&["api", "web"], "");
    update(&swarm, "api", "2", "pause");
    says(
        &wait(&swarm, &["--timeout", "2"]).await.exit(1),
        &["shop_api: timed out: 0 of 2", "the deploy failed (shop)"],
    );
    let said = wait(&swarm, &["--json"]).await.exit(0);
    assert!(
        said.took.as_secs() >= 10 && said.json()["recorded"].as_array().unwrap().contains(&json!("shop_api")),
        "{said:?}"
    );
    says(&run(&swarm.at("node-2"), &["record", "shop"]).await, &["nothing to record"]);
}

#[tokio::test(start_paused = true)]
async fn each_failure_is_told_and_taken_back_also_if_it_was_over() {
    let failures = [
        ("crash", "pause", "(exit 1)"),
        ("late", "continue", "(exit 1)"),
        ("crash", "rollback", "Docker rolled back"),
        ("500", "pause", "status 500"),
    ];
    for ((tag, on_failure, cause), delay) in failures.into_iter().flat_map(|failure| [(failure, 0), (failure, 40)]) {
        let swarm = swarm(&["api", "web"], "");
        pass(400).await;
        update(&swarm, "api", tag, on_failure);
        update(&swarm, "web", "2", "pause");
        pass(delay).await;
        let said = wait(&swarm, &["--rollback"]).await.exit(1);
        says(&said, &[cause]);
        let again = run(&swarm.at("node-1"), &["plan", "shop", &format!("--pin=web={HUB}/app:2")]).await;
        assert!(!again.has("failed-here"), "{again:?}");
        let tasks = swarm.tasks(&["shop_api", "shop_web"]).await;
        assert!(
            tasks.len() == 4 && tasks.iter().all(|task| task.2.contains("app:1@")),
            "{tag} {on_failure} {delay}\n{}{}",
            said.out,
            said.err
        );
    }
}

#[tokio::test(start_paused = true)]
async fn the_rollback_of_an_earlier_deploy_does_not_count() {
    for (pause, is_followed, exit) in [(20, true, 1), (130, true, 0), (700, false, 0)] {
        let swarm = swarm(&["api", "web"], "");
        update(&swarm, "api", "crash", "rollback");
        wait(&swarm, &[]).await.exit(1);
        pass(pause).await;
        if is_followed {
            update(&swarm, "web", "2", "pause");
        }
        wait(&swarm, &[]).await.exit(exit);
    }
}
