//! A rollback can restore a spec that refers to a secret or config that has since been removed.

use pinnace_tui::action::Action;
use serde_json::json;
use swarm_sim::{ConfigOrSecret, ServiceUpdate};

use super::*;
use crate::scripts::keys::Desk;

const STORES: [ConfigOrSecret; 2] = [ConfigOrSecret::Secrets, ConfigOrSecret::Configs];

fn create(swarm: &Swarm, store: ConfigOrSecret, name: &str) -> String {
    swarm.sim.with(|world| world.create_config(store, &json!({ "Name": name, "Data": "eA==" }))).unwrap().to_string()
}

/// Sets `members` in the container spec of `db`, or asks Docker for a rollback, and waits for the rollout.
async fn update(swarm: &Swarm, members: Value, rollback: bool) {
    let (_, body) = swarm.ask("node-1", Method::GET, "/services/db", &[]).await;
    let service: Value = serde_json::from_str(&body).unwrap();
    let (mut spec, version) = (service["Spec"].clone(), service["Version"]["Index"].as_u64().unwrap());
    for (key, value) in members.as_object().unwrap() {
        spec["TaskTemplate"]["ContainerSpec"][key] = value.clone();
    }
    let update = ServiceUpdate { version, spec, rollback, ..ServiceUpdate::default() };
    swarm.sim.with(|world| world.update_service("db", update)).unwrap();
    tokio::time::sleep(Duration::from_secs(400)).await;
}

/// Returns a swarm in which `db` uses a secret and a config, both named `old`.
async fn with_references() -> Swarm {
    let swarm = Swarm::of(&[NODE, &image("app:1", ""), &image("app:2", ""), &service("app:1", "/srv")].concat());
    let [secret, config] = STORES.map(|store| create(&swarm, store, "old"));
    let file = |name: &str, mode: u32| json!({ "Name": name, "UID": "0", "GID": "0", "Mode": mode });
    let members = json!({
        "Image": swarm.image("app:2").1,
        "Secrets": [{ "SecretID": secret, "SecretName": "old", "File": file("key", 0o400) }],
        "Configs": [{ "ConfigID": config, "ConfigName": "old", "File": file("/etc/app.conf", 0o444) }],
    });
    update(&swarm, members, false).await;
    swarm
}

/// Removes the references from the spec, deletes `old` from each of `stores`, and has Docker roll the service back.
async fn roll_back_without(swarm: &Swarm, stores: &[ConfigOrSecret]) {
    update(swarm, json!({ "Secrets": [], "Configs": [] }), false).await;
    for store in stores {
        swarm.sim.with(|world| world.remove_config(*store, "old")).unwrap();
    }
    update(swarm, json!({}), true).await;
}

async fn missing(operator: &Operator, verb: &[&str]) -> Option<Value> {
    findings(operator, verb).await.into_iter().find(|one| one["code"] == "secret-missing")
}

#[tokio::test(start_paused = true)]
async fn check_and_every_plan_name_what_was_removed() {
    let swarm = with_references().await;
    roll_back_without(&swarm, &STORES).await;
    // The spec refers to the secret by id, so a new secret with the same name does not help.
    create(&swarm, ConfigOrSecret::Secrets, "old");
    let (operator, (tag, first)) = (swarm.at("node-1"), swarm.image("app:1"));
    for verb in [
        &["check", "db"][..],
        &["plan", "db", "--pin", &tag],
        &["rollback", "db", "--to", &first, "--dry-run"],
        &["restart", "db", "--dry-run"],
        &["scale", "db=0", "--dry-run"],
    ] {
        let found = missing(&operator, verb).await.unwrap_or_else(|| panic!("{verb:?}"));
        assert_eq!(found["severity"], "error");
        assert!(found["message"].as_str().unwrap().contains("the secret old and the config old"), "{found}");
        let hint = found["hint"].as_str().unwrap();
        assert!(hint.contains("`docker service update --secret-rm old --config-rm old db`"), "{hint}");
        let add = "`--secret-add source=NAME,target=key,mode=0400 --config-add source=NAME,target=/etc/app.conf`";
        assert!(hint.contains(add), "{hint}");
    }
    operator.run(&["restart", "db", "--ack"]).await.exit(1);
    assert!(operator.writes().is_empty());

    update(&swarm, json!({ "Secrets": [], "Configs": [] }), false).await;
    operator.run(&["restart", "db", "--ack"]).await.exit(0);
}

#[tokio::test(start_paused = true)]
async fn only_a_rolled_back_spec_costs_calls_and_a_refusal_is_no_error() {
    let swarm = with_references().await;
    let operator = swarm.at("node-1");
    let asked = || operator.calls().iter().filter(|call| call.path.contains("/secrets")).count();
    assert_eq!((missing(&operator, &["check", "db"]).await, asked()), (None, 0));
    roll_back_without(&swarm, &[]).await;
    assert_eq!((missing(&operator, &["check", "db"]).await, asked()), (None, 1));

    roll_back_without(&swarm, &[ConfigOrSecret::Secrets]).await;
    for refusal in [(403, "Forbidden"), (404, "404 page not found")] {
        let behind = swarm.filtered("node-1", move |call| call.path.contains("/secrets").then_some(refusal));
        behind.run(&["restart", "db", "--dry-run"]).await.exit(0);
    }
}

#[tokio::test(start_paused = true)]
async fn the_console_asks_when_it_checks_and_again_after_another_rollback() {
    let swarm = with_references().await;
    roll_back_without(&swarm, &[]).await;
    let operator = swarm.at("node-1");
    let asked = || operator.calls().iter().filter(|call| call.path.contains("/secrets")).count();
    let mut desk = Desk::open(&operator, (120, 40));
    desk.wait("the service", 10, |text| text.contains("db")).await;
    assert_eq!(asked(), 0);
    desk.run_action(Action::Redeploy);
    desk.wait("the question about the secret", 30, |_| asked() == 1).await;
    // Wait for planning to finish, because only a complete plan can become stale.
    desk.idle(2).await;
    roll_back_without(&swarm, &[ConfigOrSecret::Secrets]).await;
    desk.wait("the stale plan", 60, |text| text.contains("is now blocked: the service uses the secret old")).await;
    desk.press("ctrl-r");
    desk.wait("the finding", 60, |text| {
        text.contains("✖ The service uses the secret old") && text.contains("--secret-rm") && text.contains("old db`")
    })
    .await;
}
