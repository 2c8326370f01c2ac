//! Plans and `why` for a service whose tasks all run on one node, because the other nodes rejected them.

use std::time::Duration;

use pinnace_engine::credentials::Redacted;

use crate::lab::Said;
use crate::scripts::rollouts::{meddle, node};
use crate::scripts::{Operator, Swarm};

const WORLD: &str = "
settled = 120.0
node = [{ name = 'node-1', manager = true }, { name = 'node-2', manager = true }, { name = 'node-3', manager = true }]
registry = [{ name = 'login.example', user = 'ops', password = 'secret' }]
image = [{ ref = 'login.example/web:1' }, { ref = 'login.example/web:2' }]
[[service]]
name = 'shop_web'
stack = 'shop'
image = 'login.example/web:1'
pinned = true
constraints = ['node.hostname==node-1']
";

/// Returns an operator on a swarm where the service's registry credentials expired hours ago. Only `node-1` had pulled
/// the image by then.
async fn piled_up() -> Operator {
    let swarm = Swarm::of(WORLD);
    swarm
        .sim
        .with(|world| world.registries.get_mut("login.example").unwrap().login = Some(("ops".into(), "new".into())));
    meddle(&swarm, "shop_web", |spec| {
        spec["TaskTemplate"]["Placement"]["Constraints"] = serde_json::json!([]);
        spec["Mode"]["Replicated"]["Replicas"] = 3.into();
    });
    // Docker avoids a node after five failures there. The simulator does not, so the other nodes are paused for a while.
    for availability in ["pause", "active"] {
        tokio::time::sleep(Duration::from_secs(30)).await;
        for name in ["node-2", "node-3"] {
            node(&swarm, name, availability);
        }
    }
    tokio::time::sleep(Duration::from_hours(3)).await;
    let operator = swarm.at("node-1");
    operator.given.cluster.login("login.example", "ops".into(), Redacted::new("new")).await;
    operator
}

const PLANS: [(&[&str], &str); 4] = [
    (&["node", "drain", "node-1"], "warning task-stranded"),
    (&["scale", "shop_web=4"], "warning node-rejects"),
    (&["restart", "shop_web"], "warning node-rejects"),
    (&["set", "shop_web", "--constraint-add", "node.hostname!=node-1"], "warning node-rejects"),
];

async fn dry_run(operator: &Operator, words: &[&str]) -> Said {
    operator.run(&[words, &["--dry-run"]].concat()).await
}

#[tokio::test(start_paused = true)]
async fn plans_warn_until_the_hint_was_followed() {
    let operator = piled_up().await;
    let mut printed = vec![operator.run(&["why", "shop"]).await.exit(0).out];
    for (words, warning) in PLANS {
        let said = dry_run(&operator, words).await;
        assert!(said.out.contains(warning), "{words:?}: {}{}", said.out, said.err);
        printed.push(said.out);
    }
    insta::assert_snapshot!(printed[..3].join("\n"));

    operator.run(&["set", "shop_web", "--send-credentials"]).await.exit(0);
    for (words, _) in PLANS {
        let said = dry_run(&operator, words).await.exit(0);
        assert!(!said.out.contains("warning"), "{words:?}: {}", said.out);
    }
    assert!(!operator.run(&["why", "shop_web"]).await.exit(0).out.contains("rejected"));
    operator.run(&["node", "drain", "node-1"]).await.exit(0);
}

#[tokio::test(start_paused = true)]
async fn a_plan_that_removes_the_cause_does_not_warn() {
    let operator = piled_up().await;
    for words in [
        &["restart", "shop_web", "--send-credentials"][..],
        &["apply", "shop_web", "--pin", "2"],
        &["set", "shop_web", "--constraint-add", "node.hostname==node-1"],
        &["scale", "shop_web=2"],
    ] {
        let said = dry_run(&operator, words).await.exit(0);
        assert!(!said.out.contains("node-rejects"), "{words:?}: {}", said.out);
    }
}
