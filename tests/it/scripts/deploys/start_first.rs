//! Tests of whether a rollback uses start-first after a deploy has changed the update order.

use super::*;

#[tokio::test(start_paused = true)]
async fn a_mount_is_shared_only_with_a_target_that_was_start_first() {
    let mount = "spec.TaskTemplate.ContainerSpec.Mounts = [{ Type = 'volume', Source = 'media', Target = '/media' }]\n";
    for (mount, order, expected) in
        [(mount, "start-first", true), (mount, "stop-first", false), ("", "stop-first", true)]
    {
        let swarm = swarm(&["web"], &format!("{mount}spec.UpdateConfig = {{ Parallelism = 1, Order = '{order}' }}\n"));
        let operator = swarm.at("node-1");
        pass(700).await;
        run(&operator, &["releases", "enable"]).await.exit(0);
        let image = swarm.image("app:2").1;
        meddle(&swarm, "shop_web", |spec| {
            spec["TaskTemplate"]["ContainerSpec"]["Image"] = json!(image);
            spec["UpdateConfig"]["Order"] = json!("start-first");
        });
        // In the second round, the previous spec is overwritten, so only the release records the earlier order.
        for _ in 0..2 {
            pass(700).await;
            for target in ["--image-only", "--release=1"] {
                let plan = run(&operator, &["rollback", "shop", target, "--dry-run", "--json"]).await.exit(0).json();
                assert_eq!(plan["units"][0]["pace"]["start_first"], expected, "{mount} {order} {target}");
            }
            meddle(&swarm, "shop_web", |_| {});
        }
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_start_first_deploy_says_if_its_rollback_would_stop_first() {
    let web = |tag| {
        let mut web = app(
            tag,
            &[],
            &json!({ "update_config": { "order": if tag == "1" { "stop-first" } else { "start-first" } } }),
        );
        web["volumes"] = json!(["uploads:/uploads"]);
        json!({ "web": web })
    };
    let (_, operator) = deployed(&web("1")).await;
    for (tag, is_said) in [("2", true), ("3", false)] {
        let said = deploy(&operator, &web(tag), &["--ack"]).await.exit(0);
        assert_eq!(said.has("a rollback would be stop-first"), is_said, "{said:?}");
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_wait_that_would_cost_the_old_tasks_needs_a_sign_of_dependence() {
    for (action, ratio, uses_api, waits) in [
        ("pause", 0, false, true),
        ("continue", 0, false, false),
        ("pause", 1, false, false),
        ("continue", 0, true, true),
    ] {
        let policy = json!({ "order": "start-first", "failure_action": action, "max_failure_ratio": ratio });
        let link = if uses_api { "API_URL=http://api:8000" } else { "MODE=alone" };
        let stack = |tag, behaviour| {
            let mut web = app(tag, &[behaviour, link], &json!({ "update_config": policy }));
            web["healthcheck"] = json!({ "test": ["CMD", "true"], "interval": "1s", "retries": 2 });
            let mut api = app(tag, &["SIM_BEHAVIOUR=healthy-after:14"], &json!({}));
            api["healthcheck"] = json!({ "test": ["CMD", "true"], "interval": "1s", "retries": 20 });
            if uses_api {
                // Omit the health check, or `api` would be ready before the update of `web` begins.
                api = app(tag, &[], &json!({}));
            }
            json!({ "web": web, "api": api })
        };
        let (_, operator) = deployed(&stack("1", "SIM_BEHAVIOUR=healthy-after:1")).await;
        let said = deploy(&operator, &stack("2", "SIM_BEHAVIOUR=unhealthy"), &["--ack"]).await.exit(1);
        assert_eq!(said.has("shop_web: a task has failed;"), waits, "{action} {ratio} {uses_api}: {said:?}");
    }
}
