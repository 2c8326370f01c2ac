//! Tests that kill pinnace before and after each write of a deploy, and then recover from another manager.

use super::*;

const OPTIONS: [&str; 2] = ["--prune", "--ack"];

fn release(tag: &str) -> Value {
    let mut file =
        json!({ "api": service(tag), "web": service("1"), "mailer": service("1"), "secrets": { "pw": MARKER } });
    file["api"]["secrets"] = json!(["pw"]);
    file["web"]["environment"]["NEW"] = json!(MARKER);
    file["web"]["deploy"] = json!({ "replicas": 3, "labels": { "pinnace.probe": "http://:8080/" } });
    file
}

/// Kills a deploy of `file` at each write in turn. After each kill, calls `then` with the swarm and its original specs.
fn after_each_kill(file: &Value, then: &impl AsyncFn(&Swarm, BTreeMap<String, Value>)) {
    let mut old = shop();
    // The probe causes a canary, which overwrites Docker's previous spec.
    old["web"]["deploy"]["labels"] = json!({ "pinnace.probe": "http://:8080/" });
    for (nth, at) in (1..).flat_map(|nth| [(nth, When::Before), (nth, When::After)]) {
        println!("killed {at:?} write {nth}");
        // In a shared runtime, the swarms and killed processes of earlier rounds would keep running.
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().start_paused(true).build().unwrap();
        let was_killed = runtime.block_on(async {
            let (swarm, _) = deployed(&old).await;
            let before = specs(&swarm).await;
            let first = swarm.behind(
                "node-1",
                move |call, when| if call.nth == Some(nth) && when == at { Act::Kill } else { Act::Pass },
            );
            if deploy(&first, file, &OPTIONS).await.code.is_some() {
                return false;
            }
            then(&swarm, before).await;
            assert_no_marker(&swarm, &first).await;
            true
        });
        if !was_killed {
            return assert!(nth > 15);
        }
    }
}

/// Ends the open change, if there is one.
async fn resume(swarm: &Swarm, choice: &str) -> Said {
    let operator = swarm.at("node-2");
    let change = newest_change(&operator, "shop").await.unwrap();
    run(&operator, &["resume", change["id"].as_str().unwrap(), choice]).await
}

async fn is_finished_by_the_command(swarm: &Swarm) {
    let first = deploy(&swarm.at("node-2"), &release("2"), &OPTIONS).await.exit(0);
    let again = deploy(&swarm.at("node-3"), &release("2"), &OPTIONS).await.exit(0);
    assert!(again.has("nothing to do"), "{}{}{}", first.err, first.out, again.out);
    assert_eq!(specs(swarm).await.into_keys().collect::<Vec<_>>(), ["shop_api", "shop_mailer", "shop_web"]);
}

#[test]
#[ignore = "belongs to `tests/run kills`"]
fn the_same_command_finishes_it() {
    after_each_kill(&release("2"), &async |swarm, _| is_finished_by_the_command(swarm).await);
}

#[test]
#[ignore = "belongs to `tests/run kills`"]
fn another_manager_keeps_it() {
    after_each_kill(&release("2"), &async |swarm, _| {
        let templates = async || {
            specs(swarm)
                .await
                .into_iter()
                .filter(|(name, _)| name.starts_with("shop"))
                .map(|(_, mut spec)| spec["TaskTemplate"].take())
                .collect::<Vec<_>>()
        };
        let before = templates().await;
        let said = resume(swarm, "--keep").await;
        assert_eq!(templates().await, before);
        // `--keep` cannot end a change that is held at a canary.
        if said.has("Held: the canary") {
            resume(swarm, "--continue").await;
        }
        is_finished_by_the_command(swarm).await;
    });
}

#[test]
#[ignore = "belongs to `tests/run kills`"]
fn another_manager_rolls_it_back() {
    after_each_kill(&release("2"), &async |swarm, before| {
        let said = resume(swarm, "--roll-back").await;
        let now = specs(swarm).await;
        let was_done = said.has("has ended: done") && !now.contains_key("shop_worker");
        assert!(was_done || ["shop_api", "shop_web"].iter().all(|name| now[*name] == before[*name]), "{said:?}");
    });
}

#[test]
#[ignore = "belongs to `tests/run kills`"]
fn the_same_command_does_not_pass_over_a_failure() {
    after_each_kill(&release("crash"), &async |swarm, before| {
        deploy(&swarm.at("node-2"), &release("crash"), &OPTIONS).await.exit(1);
        let mut now = specs(swarm).await;
        now.remove("shop_mailer");
        assert_eq!(now, before);
    });
}
