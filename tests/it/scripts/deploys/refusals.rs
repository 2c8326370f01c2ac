//! Tests of how a plan reports values that Docker would refuse. `tests/it/changes/deploys/refusals.rs` checks the rules
//! against real Docker.

use super::*;

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_plan_names_every_refused_value_and_writes_nothing() {
    let swarm = swarm(&[], "");
    let mut api = app("1", &[&format!("GREETING={MARKER}{{{{name}}}}")], &json!({}));
    api["healthcheck"] = json!({ "test": "true", "interval": "30us" });
    api["hostname"] = json!("{{.Node.Name}}");
    let deploy_section = json!({
        "restart_policy": { "condition": "unless-stopped", "delay": "-90s" },
        "update_config": { "max_failure_ratio": 10 },
        "resources": { "limits": { "memory": "2M", "cpus": "0.0005" } },
        "placement": { "constraints": ["node.role == 'worker'"] },
    });
    let file = json!({ "api": api, "good": server("1", &[]), "web": app("1", &[], &deploy_section) });
    let before = specs(&swarm).await;
    let said = deploy(&swarm.at("node-1"), &file, &["--dry-run", "--json"]).await.exit(1).json();
    let refusals = said["findings"].as_array().unwrap().iter().filter(|finding| finding["code"] == "engine-refuses");
    let line = |finding: &Value| ["subject", "message", "hint"].map(|key| finding[key].as_str().unwrap()).join(" | ");
    insta::assert_snapshot!(refusals.map(line).collect::<Vec<_>>().join("\n"));
    deploy(&swarm.at("node-1"), &file, &["--ack"]).await.exit(1);
    assert_eq!(specs(&swarm).await, before);
}

#[tokio::test(start_paused = true)]
async fn a_hotfix_is_refused_in_its_dry_run() {
    let operator = swarm(&["api"], "").at("node-1");
    for (flag, refused, accepted) in [
        ("--env-add", "A={{name}}", "A={{.Task.Slot}}"),
        ("--constraint-add", "node.role!='worker'", "node.role!=worker"),
    ] {
        says(
            &run(&operator, &["set", "shop_api", "--dry-run", flag, refused]).await.exit(1),
            &["error engine-refuses"],
        );
        run(&operator, &["set", "shop_api", "--dry-run", flag, accepted]).await.exit(0);
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn an_unknown_label_is_named_and_does_not_stop_a_deploy() {
    let operator = swarm(&[], "").at("node-1");
    let file = json!({ "api": app("1", &[], &json!({ "labels": { "pinnace.refresh": "hold" } })) });
    says(&deploy(&operator, &file, &[]).await.exit(0), &["`pinnace.refresh` is not recognized"]);
}
