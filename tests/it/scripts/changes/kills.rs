//! Tests that kill pinnace before or after each write, or drop a response. After a kill, another manager finishes the
//! change.

use serde_json::json;

use crate::scripts::*;
use crate::support::sample;

const SERVICES: [&str; 2] = ["shop_a", "shop_b"];

/// Applies the change under test, which updates the image of both services in a stack.
async fn apply(operator: &Operator) -> Said {
    let pins = ["a", "b"].map(|member| format!("{member}={HUB}/app:2"));
    operator.run(&["apply", "shop", "--pin", &pins[0], "--pin", &pins[1], "--settle", "0", "--json"]).await
}

/// Returns the writes of an undisturbed change.
async fn writes() -> Vec<String> {
    let swarm = Swarm::start();
    let operator = swarm.at("node-1");
    apply(&operator).await.exit(0);
    let writes: Vec<String> = operator.writes().iter().map(Call::what).collect();
    assert_eq!((writes[0].as_str(), writes[1].as_str()), ("record", "claim"));
    writes
}

/// Returns how many updates of each service were accepted.
fn landed(operators: &[&Operator]) -> Vec<usize> {
    let calls: Vec<Call> = operators.iter().flat_map(|operator| operator.calls()).filter(Call::landed).collect();
    let name = |call: &Call| serde_json::from_str::<Value>(&call.body).unwrap()["Name"].as_str().unwrap().to_owned();
    SERVICES.map(|service| calls.iter().filter(|call| name(call) == service).count()).to_vec()
}

async fn changes(operator: &Operator) -> Vec<(String, String)> {
    let history = operator.run(&["history", "shop", "--json"]).await.exit(0).json();
    let text = |value: &Value| value.as_str().unwrap().to_owned();
    history["changes"].as_array().unwrap().iter().map(|it| (text(&it["id"]), text(&it["outcome"]))).collect()
}

/// Kills pinnace at one write, and finishes the change from another manager.
async fn killed(nth: usize, at: When, writes: &[String]) {
    let swarm = Swarm::start();
    let before = swarm.specs(&SERVICES).await;
    let first = swarm.behind(
        "node-1",
        move |call, when| {
            if call.nth == Some(nth) && when == at { Act::Kill } else { Act::Pass }
        },
    );
    assert_eq!(apply(&first).await.code, None, "{nth} {at:?}");
    let known = if at == When::After { nth } else { nth - 1 };
    let place = |what: &str| writes.iter().position(|write| write.starts_with(what)).unwrap() + 1;
    let second = swarm.at("node-2");
    let told = changes(&second).await;
    let words: Vec<&str> = told.iter().map(|(_, outcome)| outcome.as_str()).collect();
    let context = format!("killed {at:?} write {nth} ({})", writes[nth - 1]);
    if known < place("claim") {
        assert!(words.is_empty() && swarm.specs(&SERVICES).await == before, "{context}: {words:?}");
        apply(&second).await.exit(0);
        assert_eq!(landed(&[&first, &second]), [1, 1], "{context}");
    } else if known >= place("ticket done") {
        assert_eq!((words, landed(&[&first])), (vec!["done"], vec![1, 1]), "{context}");
    } else {
        assert_eq!(words, ["running"], "{context}");
        let goes_on = nth % 2 == 1;
        let choice = if goes_on { "--continue" } else { "--roll-back" };
        let ended = second.run(&["resume", &told[0].0, choice, "--settle", "0", "--json"]).await.exit(0).json();
        assert_eq!(ended["outcome"], if goes_on { "done" } else { "rolled-back" }, "{context}");
        let counts = landed(&[&first, &second]);
        if goes_on {
            assert_eq!(counts, [1, 1], "{context}");
        } else {
            assert!(counts.iter().all(|count| [0, 2].contains(count)), "{context}: {counts:?}");
            assert_eq!(swarm.specs(&SERVICES).await, before, "{context}: to the letter");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn killed_at_every_write() {
    let writes = writes().await;
    assert!(writes.len() >= 9, "{writes:?}");
    for (nth, at) in sample::moments(writes.len(), 3) {
        killed(nth, at, &writes).await;
    }
}

/// A change survives a dropped connection before or after any write, and makes each update exactly once.
#[tokio::test(start_paused = true)]
async fn cut_once_at_every_write() {
    let writes = writes().await;
    for (nth, at) in sample::moments(writes.len(), 3) {
        let swarm = Swarm::start();
        let cut = std::sync::atomic::AtomicBool::new(false);
        let operator = swarm.behind("node-1", move |call, when| {
            let now = call.nth == Some(nth) && when == at && !cut.swap(true, Ordering::SeqCst);
            if now { Act::Cut } else { Act::Pass }
        });
        let said = apply(&operator).await;
        let context = format!("cut {at:?} write {nth} ({}): {} {}", writes[nth - 1], said.out, said.err);
        // If writing the record fails, the change does not start, and no service is updated.
        if nth == 1 && said.code == Some(4) {
            assert_eq!(landed(&[&operator]), [0, 0], "{context}");
            continue;
        }
        assert_eq!(said.code, Some(0), "{context}");
        assert_eq!(landed(&[&operator]), [1, 1], "{context}");
        assert_eq!(said.json()["units"], json!(["done", "done"]), "{context}");
    }
}

/// Applies the change, and kills pinnace between the first and second services. Returns the change's id.
async fn killed_half_way(swarm: &Swarm) -> String {
    let first = swarm.behind("node-1", |call, when| {
        if call.what().starts_with("ticket running dp") && when == When::Before { Act::Kill } else { Act::Pass }
    });
    assert_eq!(apply(&first).await.code, None);
    changes(&swarm.at("node-2")).await[0].0.clone()
}

/// If another tool reverts or changes a service after its update, the output names the service, and the outcome is not
/// `done`.
#[tokio::test(start_paused = true)]
async fn a_finished_unit_that_was_reversed_is_named_and_the_rest_goes_on() {
    for (image, says) in
        [("app:1", "a has 1 again: the update was reverted"), ("app:slow", "another tool has since changed shop_a")]
    {
        let swarm = Swarm::start();
        let change = killed_half_way(&swarm).await;
        swarm.deploy("shop_a", image);
        let second = swarm.at("node-2");
        let offer = second.run(&["resume", &change]).await.exit(3).out;
        assert!(offer.contains(says), "{offer}");
        assert!(offer.contains("--roll-back\n    end the change: nothing has the new image"), "{offer}");
        let resumed = second.run(&["resume", &change, "--continue", "--settle", "0", "--json"]).await.exit(5).json();
        let wanted = json!(["superseded", "done"]);
        assert_eq!((&resumed["outcome"], &resumed["units"]), (&json!("partial"), &wanted), "{resumed:#}");
        let why = resumed["failures"][0]["why"].as_str().unwrap();
        assert!(why.starts_with("after the update, another tool set") && why.contains(image), "{why}");
        assert!(swarm.spec("shop_a").await.contains(image) && swarm.spec("shop_b").await.contains("app:2"));
    }
}

/// Another tool changes a service that is still waiting for its update. `resume` never prompts, so it must explain that
/// `--continue` ends the change.
#[tokio::test(start_paused = true)]
async fn a_verb_offers_to_end_the_change_where_a_console_would_ask() {
    let swarm = Swarm::start();
    let change = killed_half_way(&swarm).await;
    swarm.deploy("shop_b", "app:slow");
    let second = swarm.at("node-2");
    let offer = second.run(&["resume", &change]).await.exit(3).out;
    assert!(offer.contains("--continue\n    end the change: another tool changed b"), "{offer}");
    let resumed = second.run(&["resume", &change, "--continue", "--settle", "0", "--json"]).await.exit(5).json();
    assert_eq!((&resumed["outcome"], &resumed["units"]), (&json!("partial"), &json!(["done", "superseded"])));
}

/// A running change is not taken over. The same command on another manager reports the change's owner instead.
#[tokio::test(start_paused = true)]
async fn one_change_at_a_time() {
    let swarm = Swarm::start();
    let first = Arc::new(swarm.at("node-1"));
    let running = tokio::spawn({
        let first = Arc::clone(&first);
        async move {
            let pin = format!("a={HUB}/app:slow");
            first.run(&["apply", "shop", "--pin", &pin, "--json"]).await
        }
    });
    while landed(&[&first]) == [0, 0] {
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    let second = swarm.at("node-2");
    let told = apply(&second).await;
    assert!(matches!(told.code, Some(1 | 3)), "{told:?}");
    let id = changes(&second).await[0].0.clone();
    let refused = second.run(&["resume", &id, "--roll-back"]).await.exit(3);
    assert!(refused.err.contains("is still running"), "{}", refused.err);
    assert!(second.calls().iter().all(|call| !call.is_write()));
    assert_eq!(running.await.unwrap().exit(0).json()["outcome"], "done");
}
