//! Tests that output with a limit says what it left out.

use super::logs::CHATTY;
use crate::scripts::*;

#[tokio::test(start_paused = true)]
async fn a_report_names_the_logs_that_it_leaves_out() {
    let service = |nth: u8| format!("[[service]]\nname = 'crash{nth}'\nimage = '{HUB}/app:loops'\n");
    let operator = Swarm::of(&(CHATTY.to_owned() + &(0..12).map(service).collect::<String>())).at("node-1");
    let said = operator.run(&["report", "--logs", "--json"]).await.exit(0);
    let logs = said.json()["logs"].as_object().unwrap().clone();
    let left_out = logs.values().filter(|lines| lines[0].as_str().unwrap().starts_with("(left out"));
    assert_eq!((logs.len(), left_out.count()), (13, 3), "{said:?}");

    let said = operator.run(&["logs", "nosuch"]).await.exit(2);
    assert!(said.err.contains(" more"), "{said:?}");
}

#[tokio::test(start_paused = true)]
async fn the_history_says_that_older_changes_were_dropped() {
    let operator = Swarm::of(CHATTY).at("node-1");
    for count in 1..=55 {
        operator.run(&["scale", &format!("shop_db={}", 1 + count % 2), "--ack"]).await.exit(0);
        if [2, 55].contains(&count) {
            for verb in ["history", "events"] {
                let said = operator.run(&[verb, "shop"]).await.exit(0);
                assert_eq!(said.err.contains("no longer has"), count == 55, "{verb}: {}", said.err);
            }
        }
    }
    assert_eq!(operator.run(&["events", "shop", "--since", "10s"]).await.exit(0).err, "");
}

/// On a real engine, the stream of a whole service stalls if one node has several tasks with long logs.
#[tokio::test(start_paused = true)]
async fn a_period_does_not_depend_on_the_stream_of_the_whole_service() {
    let swarm = Swarm::of(CHATTY);
    let operator = swarm.filtered("node-1", |call| {
        (call.path.contains("/services/") && call.path.ends_with("/logs")).then_some((200, ""))
    });
    let said = operator.run(&["logs", "shop_web", "--since", "30s"]).await.exit(0);
    assert!(["@node-1 ", "@node-2 ", "@node-3 "].iter().all(|node| said.out.contains(node)), "{said:?}");
}
