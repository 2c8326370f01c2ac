//! Tests of `pinnace logs` and `pinnace events` across several swarms, including one that hangs and one that is down.

use pinnace::cli::run_on_several;

use super::several_clusters::{cluster_at, hanging, refusing, run};
use crate::scripts::diagnosis::logs::CHATTY;
use crate::scripts::*;

fn clusters() -> (Vec<Operator>, Vec<(String, TestContext)>) {
    let swarms = ["eu", "us"].map(|name| (name, Swarm::of(&format!("seed = {}\n{CHATTY}", name.len())).at("node-1")));
    let mut given: Vec<_> = swarms.iter().map(|(name, one)| ((*name).to_owned(), one.given.clone())).collect();
    given.extend([("slow".to_owned(), cluster_at(vec![hanging()])), ("off".to_owned(), cluster_at(vec![refusing()]))]);
    (swarms.into_iter().map(|(_, operator)| operator).collect(), given)
}

/// Runs a command for at most `seconds`, and returns its output so far.
async fn printed(given: &[(String, TestContext)], args: &[&str], seconds: u64) -> (String, String) {
    let kept = Arc::default();
    let words = [&["pinnace"], args].concat();
    let verb = run_on_several(&words, Out::Kept(Arc::clone(&kept)), given.to_vec());
    let _ = tokio::time::timeout(Duration::from_secs(seconds), verb).await;
    kept.lock().unwrap().clone()
}

/// Checks that the lines of both clusters are interleaved in time order. Each line's timestamp follows the cluster
/// name.
fn assert_merged(out: &str) {
    let times: Vec<&str> = out.lines().map(|line| &line[4..22]).collect();
    assert!(times.is_sorted(), "{out}");
    let turns =
        out.lines().map(|line| &line[..2]).collect::<Vec<_>>().windows(2).filter(|two| two[0] != two[1]).count();
    assert!(turns > 5, "{turns} turns: {out}");
}

#[tokio::test(start_paused = true)]
async fn the_logs_of_several_clusters_are_merged_and_the_others_are_named() {
    let (_operators, given) = clusters();
    let logs = ["logs", "shop_web", "--since", "10s", "--all"];
    let (out, err) = printed(&given, &logs, 5).await;
    assert!(out.lines().count() > 50, "who hangs delays nobody: {out}");
    assert_merged(&out);
    assert!(err.contains("cluster off: ") && !err.contains("slow"), "{err}");
    let said = run(&given, &logs).await.exit(4);
    assert!(said.err.contains("cluster slow: ") && said.took < Duration::from_secs(20), "{said:?}");
    let none = run(&given[..2], &["logs", "nosuch", "--all"]).await.exit(2);
    assert!(none.err.contains("cluster eu: ") && none.err.contains("cluster us: "), "{}", none.err);
    let said = run(&given, &["logs", "shop_web", "--context", "eu", "--context", "us", "--json"]).await.exit(0);
    let lines: Vec<Value> = said.out.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    assert!(lines.iter().any(|line| line["cluster"] == "us" && line["service"] == "shop_web"), "{}", said.out);
    let (out, _) = printed(&given, &["logs", "shop_web", "--since", "1s", "--all", "--follow"], 30).await;
    assert!(out.lines().count() > 120, "{out}");
    assert_merged(&out);
}

#[tokio::test(start_paused = true)]
async fn the_events_of_several_clusters_are_merged_and_followed() {
    let (operators, given) = clusters();
    for (operator, tag) in operators.iter().zip(["1", "chatty"]) {
        let pin = format!("{HUB}/app:{tag}");
        operator.run(&["apply", "worker", "--pin", &pin, "--settle", "0", "--ack"]).await.exit(0);
    }
    let said = run(&given, &["events", "--all", "--since", "1h"]).await.exit(4);
    let place = |cluster: &str| said.out.lines().position(|line| line.starts_with(cluster) && line.contains("done"));
    assert!(place("eu").unwrap() < place("us").unwrap(), "{}", said.out);
    assert!(said.err.contains("cluster off: ") && said.err.contains("cluster slow: "), "{}", said.err);

    let follow = async {
        tokio::time::sleep(Duration::from_secs(20)).await;
        let pin = format!("{HUB}/app:loops");
        operators[1].run(&["apply", "quiet", "--pin", &pin, "--settle", "0", "--ack"]).await;
        std::future::pending::<()>().await;
    };
    let watch = printed(&given, &["events", "--all", "--follow", "--json"], 120);
    let (out, _) = tokio::select! { said = watch => said, () = follow => unreachable!() };
    let events: Vec<Value> = out.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    assert!(
        events.iter().any(|event| event["cluster"] == "us" && event["subject"].to_string().contains("quiet")),
        "{out}"
    );
}
