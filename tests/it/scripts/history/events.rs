//! Tests of the cluster's event timeline, in the console and in `pinnace events`.

use crate::scripts::keys::Desk;
use crate::scripts::*;

#[tokio::test(start_paused = true)]
async fn trouble_the_change_that_ended_it_and_its_end_stand_in_order() {
    let swarm = Swarm::start();
    let operator = swarm.at("node-1");
    let mut desk = Desk::open(&operator, (120, 40));
    desk.pass(30_000, |_| ()).await;
    let image = swarm.image("app:1").0;
    assert_eq!(operator.run(&["apply", "loops", "--pin", &image, "--settle", "0", "--ack"]).await.code, Some(0));
    desk.pass(90_000, |_| ()).await;
    desk.press("v");
    let text = desk.text();
    let line = |words: &[&str]| {
        let is = |line: &&str| words.iter().all(|word| line.contains(word));
        text.lines().position(|line| is(&line)).unwrap_or_else(|| panic!("no line with {words:?}:\n{text}"))
    };
    let (well, done, bad) = (line(&["healthy", "loops"]), line(&["done", "loops"]), line(&["crash-loop", "loops"]));
    assert!(well < done && done < bad, "the newest first:\n{text}");
    // Enter opens the service of the selected event.
    desk.press("/");
    desk.type_in("healthy loops");
    desk.press("enter enter");
    desk.wait("the service", 5, |text| text.contains("╭ loops ")).await;

    let said = operator.run(&["events", "loops", "--since", "1h"]).await.exit(0).out;
    let at = |word: &str| said.lines().position(|line| line.contains(word)).unwrap_or_else(|| panic!("{word}: {said}"));
    assert!(at("crash-loop") < at("done") && at("done") < at("healthy"), "the newest last: {said}");
    let until = &said.lines().nth(at("done")).unwrap()[..19];
    let earlier = operator.run(&["events", "loops", "--until", until]).await.exit(0).out;
    assert!(earlier.contains("crash-loop") && !earlier.contains("healthy"), "{earlier}");
    let json = operator.run(&["events", "--json"]).await.exit(0).out;
    let events: Vec<Value> = json.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    assert!(events.iter().any(|event| event["event"] == "done" && event["change"].is_string()), "{json}");
    assert!(operator.run(&["events", "--since", "soon"]).await.exit(2).err.contains("use a duration"));
}

#[tokio::test(start_paused = true)]
async fn times_that_nobody_watched_are_gaps() {
    let swarm = Swarm::start();
    let operator = swarm.at("node-1");
    let gaps = async || {
        let said = operator.run(&["events", "--json"]).await.exit(0).out;
        let events = said.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
        events.filter(|event| event["event"] == "unwatched").collect::<Vec<_>>()
    };
    let first = gaps().await;
    assert!(first.len() == 1 && first[0]["at"].is_null(), "nobody ever watched: {first:?}");
    let mut desk = Desk::open(&operator, (120, 40));
    desk.idle(300).await;
    assert_eq!(gaps().await.len(), 1, "the console watches");
    desk.hang_up().await;
    tokio::time::sleep(Duration::from_secs(3600)).await;
    let ended = gaps().await;
    assert!(ended.len() == 2 && ended[1]["at"].is_string(), "nobody has watched since: {ended:?}");
    // `record --follow` watches without a console, and ends the gap.
    tokio::select! {
        said = operator.run(&["record", "--follow"]) => panic!("it ended: {said:?}"),
        () = tokio::time::sleep(Duration::from_secs(400)) => {}
    }
    let mut desk = Desk::open(&operator, (120, 40));
    desk.idle(20).await;
    desk.press("v");
    let text = desk.text();
    assert_eq!(text.matches("┆ unwatched").count(), 2, "{text}");
    assert!(gaps().await[1]["until"].as_str() < Some(&operator.given.cluster.docker.clock().now().to_string()));
}

#[tokio::test(start_paused = true)]
async fn following_prints_what_happens_and_records_it() {
    let swarm = Swarm::start();
    let operator = swarm.at("node-1");
    let other = swarm.at("node-2");
    let followed = operator.run(&["events", "--follow"]);
    let outage = async {
        tokio::time::sleep(Duration::from_secs(20)).await;
        let image = swarm.image("app:1").0;
        other.run(&["apply", "loops", "--pin", &image, "--settle", "0", "--ack"]).await;
        tokio::time::sleep(Duration::from_secs(60)).await;
    };
    tokio::select! {
        said = followed => panic!("it ended: {said:?}"),
        () = outage => {}
    }
    let said = operator.run(&["events"]).await.exit(0).out;
    assert!(said.contains("crash-loop") && said.contains("healthy"), "{said}");
}
