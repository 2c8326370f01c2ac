//! Tests that the automatic rollback after a failed step never returns a service to a failing image.

use serde_json::json;

use crate::scripts::*;
use crate::support::sample;

/// A stack whose first service is failing. The second service never pauses its updates, because a killed change with a
/// paused update could only be resumed forward.
const STACK: &str = r#"
[[service]]
name = "till_a"
image = "r.example:5000/app:bad"
labels = { "com.docker.stack.namespace" = "till" }
[[service]]
name = "till_b"
image = "r.example:5000/app:1"
labels = { "com.docker.stack.namespace" = "till" }
[service.spec.UpdateConfig]
Parallelism = 1
FailureAction = "continue"
"#;

/// Applies a change that fixes the first service and breaks the second.
async fn apply(operator: &Operator, more: &[&str]) -> Said {
    let pins = [format!("a={HUB}/app:2"), format!("b={HUB}/app:bad")];
    let args = ["apply", "till", "--pin", &pins[0], "--pin", &pins[1], "--settle", "0", "--ack"];
    operator.run(&[&args, more].concat()).await
}

async fn images(swarm: &Swarm) -> Vec<String> {
    let specs = swarm.specs(&["till_a", "till_b"]).await;
    let image = |spec: &String| {
        let spec: Value = serde_json::from_str(spec).unwrap();
        let image = spec["TaskTemplate"]["ContainerSpec"]["Image"].as_str().unwrap().to_owned();
        image.split('@').next().unwrap().to_owned()
    };
    specs.iter().map(image).collect()
}

#[tokio::test(start_paused = true)]
async fn a_repaired_service_stays_repaired() {
    let swarm = Swarm::of(&format!("{WORLD}{STACK}"));
    let said = apply(&swarm.at("node-1"), &[]).await.exit(5);
    assert!(
        said.out.contains("once running, this service is not rolled back if a later service fails"),
        "{}",
        said.out
    );
    let ended = "till_a: not rolled back, because the previous image was failing";
    assert!(said.out.contains(ended), "{}", said.out);
    assert!(said.err.contains("is partly applied") && !said.err.contains("pinnace rollback"), "{}", said.err);
    assert_eq!(images(&swarm).await, [format!("{HUB}/app:2"), format!("{HUB}/app:1")]);
}

/// A change that is killed at any write and resumed on another manager ends as it would have without the kill.
#[tokio::test(start_paused = true)]
async fn a_repaired_service_stays_repaired_after_a_kill() {
    let swarm = Swarm::of(&format!("{WORLD}{STACK}"));
    let operator = swarm.at("node-1");
    apply(&operator, &["--json"]).await.exit(5);
    let writes: Vec<String> = operator.writes().iter().map(Call::what).collect();
    let claim = writes.iter().position(|write| write == "claim").unwrap() + 1;
    let end = writes.iter().position(|write| write.starts_with("ticket left")).unwrap() + 1;
    for nth in (claim + 1..=end).step_by(sample::amount(3, 1)) {
        let swarm = Swarm::of(&format!("{WORLD}{STACK}"));
        let first =
            swarm.behind(
                "node-1",
                move |call, when| {
                    if call.nth == Some(nth) && when == When::Before { Act::Kill } else { Act::Pass }
                },
            );
        assert_eq!(apply(&first, &[]).await.code, None);
        let second = swarm.at("node-2");
        let history = second.run(&["history", "till", "--json"]).await.exit(0).json();
        let change = history["changes"][0]["id"].as_str().unwrap();
        let args = ["resume", change, "--continue", "--settle", "0", "--json"];
        let ended = second.run(&args).await.exit(5).json();
        let context = format!("killed before write {nth} ({}): {ended:#}", writes[nth - 1]);
        assert_eq!((&ended["outcome"], &ended["units"][0]), (&json!("partial"), &json!("done")), "{context}");
        // `--continue` accepts a failure that is already in the journal, so the failed service may then keep either
        // image.
        let is_named = writes[..nth - 1].iter().any(|write| write.starts_with("ticket running df"));
        let second = if is_named { images(&swarm).await.remove(1) } else { format!("{HUB}/app:1") };
        assert_eq!(images(&swarm).await, [format!("{HUB}/app:2"), second], "{context}");
    }
}
