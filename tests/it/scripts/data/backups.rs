//! A backup runs exactly once, before the first step of its change.

use std::sync::atomic::{AtomicBool, Ordering};

use super::*;
use crate::support::sample;

const UPDATE: [&str; 6] = ["update", WIKI, "--image", "1.0.1", "--settle", "0"];

/// Starts a swarm whose wiki has a backup command. On `node-1` the command runs in the task, and elsewhere in a helper.
async fn backed_up(node: &str) -> Swarm {
    wiki(&format!("on_node = '{node}'\nlabels = {{ 'pinnace.backup' = 'exit 0' }}\n")).await.0
}

fn backups(operators: &[&Operator]) -> usize {
    let starts = |call: &Call| {
        let is_exec = call.path.contains("/exec/") && call.path.ends_with("/start");
        (200..300).contains(&call.status) && (is_exec || call.path.ends_with("/create") && call.body.contains("exit 0"))
    };
    operators.iter().flat_map(|operator| operator.calls()).filter(starts).count()
}

#[tokio::test(start_paused = true)]
async fn once_despite_a_kill_or_a_lost_response() {
    for node in ["node-1", "node-2"] {
        let undisturbed = backed_up(node).await.at("node-1");
        undisturbed.run(&UPDATE).await.exit(0);
        assert_eq!(backups(&[&undisturbed]), 1);
        // The first two writes begin the change.
        for moment in sample::moments(undisturbed.writes().len(), 1).filter(|(nth, _)| (3..9).contains(nth)) {
            let (swarm, is_cut) = (backed_up(node).await, AtomicBool::new(false));
            let operator = swarm.behind("node-1", move |call, when| {
                let is_now = call.nth.zip(Some(when)) == Some(moment) && !is_cut.swap(true, Ordering::SeqCst);
                if is_now { Act::Cut } else { Act::Pass }
            });
            operator.run(&UPDATE).await.exit(0);
            assert_eq!(backups(&[&operator]), 1, "{node}, cut at {moment:?}");

            let swarm = backed_up(node).await;
            let (first, second) = (killed_at(&swarm, moment), swarm.at("node-1"));
            assert_eq!(first.run(&UPDATE).await.code, None);
            second.run(&["resume", "shop", "--continue", "--settle", "0"]).await.exit(0);
            assert_eq!(backups(&[&first, &second]), 1, "{node}, killed at {moment:?}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn not_again_after_a_pause_between_two_steps() {
    let more = format!(
        "on_node = 'node-2'\nlabels = {{ 'pinnace.backup' = 'exit 0' }}\n\
         [[service]]\nname = 'shop_app'\nstack = 'shop'\nimage = '{HUB}/app:1.0.0'\npinned = true\n"
    );
    let swarm = wiki(&more).await.0;
    let operator = swarm.at("node-1");
    let pins = ["--pin", "app=1.0.1", "--pin", "wiki=1.0.1"];
    operator.run(&[&["apply", "shop", "--order", "shop_app,shop_wiki", "--step"][..], &pins].concat()).await;
    assert_eq!((backups(&[&operator]), running_tag(&swarm).await.as_str()), (1, "1.0.0"));
    operator.run(&["resume", "shop", "--continue"]).await.exit(0);
    assert_eq!((backups(&[&operator]), running_tag(&swarm).await.as_str()), (1, "1.0.1"));
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_label_counts_in_the_deploy_that_adds_it() {
    let swarm = Swarm::of(&scenario("app", ""));
    let operator = swarm.at("node-1");
    let file = |tag: &str, labels: Value| json!({ "wiki": { "image": format!("{HUB}/app:{tag}"), "deploy": { "labels": labels } } });
    deploy(&operator, "shop", &file("1.0.0", json!({})), &[]).await.exit(0);
    pass(400).await;
    let said = deploy(&operator, "shop", &file("1.0.1", json!({ "pinnace.backup": "exit 3" })), &[]).await.exit(1);
    says(&said, "exits with 3");
    assert_eq!(running_tag(&swarm).await, "1.0.0");
}
