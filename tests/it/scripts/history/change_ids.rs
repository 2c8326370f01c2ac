//! Tests of referring to a change by group and number, or by an id prefix. Ids start with a timestamp, so consecutive
//! changes share a prefix.

use crate::scripts::*;

async fn pin(operator: &Operator, group: &str, pin: &str) -> Said {
    operator.run(&["apply", group, "--pin", pin, "--settle", "0", "--ack"]).await
}

/// Returns the ids of all changes, newest first, and their common prefix.
async fn ids(operator: &Operator) -> (Vec<String>, String) {
    let history = operator.run(&["history", "--json"]).await.exit(0).json();
    let changes = history["changes"].as_array().unwrap().iter();
    let ids: Vec<String> = changes.map(|change| change["id"].as_str().unwrap().to_owned()).collect();
    let shared = (1..=8).rev().map(|length| &ids[0][..length]).find(|it| ids.iter().all(|id| id.starts_with(it)));
    let shared = shared.unwrap().to_owned();
    (ids, shared)
}

/// Returns a swarm with a finished change of `shop`, and an unfinished change of another group.
async fn one_unfinished() -> Swarm {
    let swarm = Swarm::start();
    pin(&swarm.at("node-1"), "shop", &format!("a={HUB}/app:2")).await.exit(0);
    let kill = |call: &Call, when| if call.service().is_some() && when == When::After { Act::Kill } else { Act::Pass };
    assert_eq!(pin(&swarm.behind("node-1", kill), "whole", &format!("{HUB}/app:2")).await.code, None);
    swarm
}

#[tokio::test(start_paused = true)]
async fn resume_names_the_changes_of_an_ambiguous_id_and_takes_none() {
    let operator = one_unfinished().await.at("node-2");
    let (ids, shared) = ids(&operator).await;
    let said = operator.run(&["resume", &shared, "--roll-back", "--settle", "0"]).await.exit(2);
    for word in [&ids[0], &ids[1], "stack/shop", "service/whole", "2 changes"] {
        assert!(said.err.contains(word), "{word}: {}", said.err);
    }
    assert!(operator.writes().is_empty());
}

#[tokio::test(start_paused = true)]
async fn the_hint_of_status_names_one_change() {
    let operator = one_unfinished().await.at("node-2");
    let said = operator.run(&["status", "whole"]).await;
    let hint = said.err.split('`').find(|part| part.starts_with("pinnace resume")).unwrap();
    let offered = operator.run(&hint.split(' ').skip(1).collect::<Vec<_>>()).await;
    assert!(
        offered.out.contains("change whole#1 by") && offered.out.contains("--roll-back"),
        "{hint}: {}",
        offered.err
    );
}

#[tokio::test(start_paused = true)]
async fn a_rollback_names_the_changes_of_an_ambiguous_id_and_takes_none() {
    let swarm = Swarm::start();
    let operator = swarm.at("node-1");
    for service in ["a", "b"] {
        pin(&operator, "shop", &format!("{service}={HUB}/app:2")).await.exit(0);
    }
    let (ids, shared) = ids(&operator).await;
    let writes = operator.writes().len();
    let said = operator.run(&["rollback", "shop", "--to", &shared, "--ack"]).await;
    assert!(said.code != Some(0) && ids.iter().all(|id| said.out.contains(id)), "{}{}", said.out, said.err);
    assert_eq!(operator.writes().len(), writes);
    operator.run(&["rollback", "shop", "--to", &ids[0], "--settle", "0", "--ack"]).await.exit(0);
    assert!(swarm.spec("shop_b").await.contains("app:1") && swarm.spec("shop_a").await.contains("app:2"));
}

#[tokio::test(start_paused = true)]
async fn a_rollback_of_nodes_names_the_changes_of_an_ambiguous_id_and_takes_none() {
    let operator = Swarm::start().at("node-1");
    for node in ["node-2", "node-3"] {
        operator.run(&["node", "pause", node, "--ack"]).await.exit(0);
    }
    let (ids, shared) = ids(&operator).await;
    let writes = operator.writes().len();
    let said = operator.run(&["rollback", "swarm/nodes", "--to", &shared, "--ack"]).await;
    assert!(said.code != Some(0) && ids.iter().all(|id| said.out.contains(id)), "{}{}", said.out, said.err);
    assert_eq!(operator.writes().len(), writes);
}

#[tokio::test(start_paused = true)]
async fn a_name_stands_for_the_id() {
    let operator = one_unfinished().await.at("node-2");
    let (ids, _) = ids(&operator).await;
    for verb in [
        &["history"][..],
        &["status"],
        &["report"],
        &["resume", "whole#1"],
        &["resume", "service/whole#1"],
        &["restart", "whole"],
    ] {
        let said = operator.run(verb).await;
        let text = said.out + &said.err;
        assert!(text.contains("whole#1") && !text.contains(&ids[0][..8]), "{text}");
    }
    for name in ["whole#2", "stack/whole#1", "#1"] {
        operator.run(&["resume", name]).await.exit(2);
    }
    operator.run(&["rollback", "shop", "--to", "whole#1", "--ack"]).await;
    assert!(operator.writes().is_empty());
    operator.run(&["resume", "whole#1", "--roll-back"]).await.exit(0);
    let said = operator.run(&["rollback", "shop", "--to", "shop#1", "--ack"]).await.exit(0);
    assert!(said.out.contains("change shop#2"), "{}", said.out);
}
