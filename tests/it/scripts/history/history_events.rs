//! Tests that the history keeps deploys by other tools, node drains, takeovers and operator orders, and words them the
//! same everywhere.

use serde_json::json;

use crate::scripts::keys::Desk;
use crate::scripts::*;

/// Returns the history's events, each as its kind and its service or node.
async fn events(operator: &Operator, args: &[&str]) -> Vec<(String, String)> {
    let view = operator.run(&[&["history", "--json"], args].concat()).await.exit(0).json();
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    let row = |one: &Value| (text(&one["event"]), text(&one["service"]) + &text(&one["node"]));
    view["events"].as_array().into_iter().flatten().map(row).collect()
}

fn row(event: &str, what: &str) -> (String, String) {
    (event.to_owned(), what.to_owned())
}

#[tokio::test(start_paused = true)]
async fn what_others_do_is_in_the_history_from_the_moment_it_is_seen() {
    let swarm = Swarm::start();
    let operator = swarm.at("node-1");
    let said = operator.run(&["history"]).await.exit(0);
    assert_eq!(said.out, "no changes yet\n");
    swarm.deploy("shop_a", "app:bad");
    tokio::time::sleep(Duration::from_secs(2)).await;
    assert_eq!(events(&operator, &[]).await, [row("deployed", "shop_a")]);
    tokio::time::sleep(Duration::from_secs(100)).await;
    swarm.fault(Fault::Node { name: "node-3".into(), to: "drain".into() });
    tokio::time::sleep(Duration::from_secs(2)).await;
    let all = [row("drained", "node-3"), row("deployed", "shop_a")];
    assert_eq!(events(&operator, &[]).await, all);
    assert_eq!(events(&operator, &["shop_a"]).await, all[1..]);
    assert_eq!(events(&operator, &["whole"]).await, []);

    // The console shows the same list. Opening the console twice records no duplicates.
    for _ in 0..2 {
        let mut desk = Desk::open(&operator, (120, 40));
        desk.wait("the first screen", 10, |text| text.contains("shop")).await;
        desk.press("h");
        desk.wait("the events", 10, |text| {
            text.contains(" 5 events ╮") && text.contains("a: bad (was 1)") && text.contains("drained")
        })
        .await;
        desk.pass(3000, |_| ()).await;
        desk.hang_up().await;
    }
    let log = std::fs::read_dir(&operator.given.state).unwrap().find_map(|file| {
        let path = file.unwrap().path();
        path.extension().is_some_and(|end| end == "jsonl").then(|| std::fs::read_to_string(path).unwrap())
    });
    assert_eq!(log.unwrap().matches(r#""kind":"happened""#).count(), 5, "with the trouble of three services");

    // Events stay in the history after they have been undone.
    swarm.fault(Fault::Node { name: "node-3".into(), to: "active".into() });
    swarm.deploy("shop_a", "app:2");
    tokio::time::sleep(Duration::from_secs(2)).await;
    let words: Vec<String> = events(&operator, &[]).await.into_iter().map(|(word, _)| word).collect();
    assert_eq!(words.len(), 4, "{words:?}");
    let text = operator.run(&["history"]).await.exit(0).out;
    assert!(text.contains("deployed  shop_a: 2 (was bad)"), "{text}");
    assert!(text.contains("drained   node-3: runs no tasks · by another tool"), "{text}");
}

#[tokio::test(start_paused = true)]
async fn a_change_of_ours_is_no_event_and_names_who_ordered_what() {
    let swarm = Swarm::start();
    let first = swarm.at("node-1");
    let pins = ["a", "b"].map(|member| format!("{member}={HUB}/app:2"));
    first.run(&["apply", "shop", "--pin", &pins[0], "--pin", &pins[1], "--settle", "0", "--step"]).await.exit(5);
    let second = swarm.at("node-2");
    let history = async || swarm.at("node-3").run(&["history", "shop", "--json"]).await.exit(0).json();
    let change = history().await["changes"][0]["id"].as_str().unwrap().to_owned();
    second.run(&["resume", &change, "--roll-back", "--settle", "0"]).await.exit(0);
    let view = history().await;
    let orders = view["changes"][0]["orders"].as_array().unwrap();
    let words: Vec<&str> = orders.iter().map(|one| one["order"].as_str().unwrap()).collect();
    assert_eq!(words, ["take over", "roll back"]);
    assert!(orders.iter().all(|one| one["by"] != json!("")), "{view:#}");
    assert_eq!(view.get("events"), None, "{view:#}");
    let text = swarm.at("node-3").run(&["history", "shop"]).await.exit(0).out;
    assert!(text.contains("rolled-back") && text.contains("take over by "), "{text}");
}

/// When a signal ends the console, its change stops, but the history must not record that as an operator's order.
#[tokio::test(start_paused = true)]
async fn a_signal_is_no_order_of_a_person() {
    let swarm = Swarm::start();
    let operator = swarm.at("node-1");
    let mut desk = Desk::open(&operator, (120, 40));
    desk.plan("2").await;
    desk.press("s a");
    desk.wait("the change", 30, |text| text.contains("◐ restarting")).await;
    desk.hang_up().await;
    let view = swarm.at("node-3").run(&["history", "storefront", "--json"]).await.exit(0).json();
    let orders = view["changes"][0]["orders"].as_array().unwrap();
    let stop = orders.iter().find(|one| one["order"] == "stop").unwrap();
    assert_eq!(stop["by"], "a signal, or the closed terminal", "{view:#}");
}
