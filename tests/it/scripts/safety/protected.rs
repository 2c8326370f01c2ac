//! On a protected cluster, a command must name the cluster and give a reason, unless it restores what ran before. The
//! console asks for the name and the reason.

use serde_json::json;

use crate::scripts::history::journal_faults::store;
use crate::scripts::keys::Desk;
use crate::scripts::*;

#[tokio::test(start_paused = true)]
async fn a_change_of_a_protected_cluster_names_it_with_a_reason() {
    let swarm = Swarm::start();
    let operator = swarm.at("node-1");
    let config = operator.home().join("config.toml");
    std::fs::write(&config, "[[guard]]\ncluster = '*'\nprotected = true\n").unwrap();
    let config = config.to_str().unwrap();
    let pin = format!("a={HUB}/app:2");
    let apply = ["apply", "shop", "--pin", &pin, "--ack", "--settle", "0", "--config", config];
    let refused = |said: Said, why: &str| {
        assert!(said.code == Some(3) && said.err.contains(why), "{said:?}");
        assert!(operator.writes().is_empty(), "{said:?}");
        said.err
    };
    let hint = refused(operator.run(&apply).await, "is protected");
    let name = hint.split("--ack-cluster ").nth(1).unwrap().trim().trim_end_matches('`').to_owned();
    refused(operator.run(&[&apply[..], &["--ack-cluster", "another", "--reason", "x"]].concat()).await, "is protected");
    refused(operator.run(&[&apply[..], &["--ack-cluster", &name]].concat()).await, "needs a reason");
    operator.run(&[&apply[..], &["--ack-cluster", &name, "--reason", "CVE"]].concat()).await.exit(0);
    operator.run(&["rollback", "shop", "--settle", "0", "--config", config]).await.exit(0);
}

#[tokio::test(start_paused = true)]
async fn what_else_writes_to_a_protected_cluster_names_it_too() {
    let swarm = Swarm::start();
    let operator = swarm.at("node-1");
    let config = operator.home().join("config.toml");
    std::fs::write(&config, "[[guard]]\ncluster = '*'\nprotected = true\n").unwrap();
    let config = ["--config", config.to_str().unwrap()];
    let run = async |args: &[&str], more: &[&str]| operator.run(&[args, &config, more].concat()).await;
    let refused = run(&["record"], &[]).await.exit(3).err;
    let name = refused.split("--ack-cluster ").nth(1).unwrap().trim().trim_end_matches('`').to_owned();
    assert!(operator.writes().is_empty(), "{refused}");
    let named = ["--ack-cluster", &name];
    run(&["record"], &named).await.exit(0);
    run(&["record"], &[]).await.exit(0);

    store(&swarm, "pinnace.r.x", &json!({}), "no record");
    run(&["journal", "repair", "--yes"], &[]).await.exit(3);
    run(&["journal", "check"], &[]).await.exit(1);
    run(&["journal", "repair", "--yes"], &named).await.exit(0);
    run(&["journal", "check"], &[]).await.exit(0);

    let pins = ["a", "b"].map(|member| format!("{member}={HUB}/app:2"));
    let step = ["apply", "shop", "--pin", &pins[0], "--pin", &pins[1], "--ack", "--settle", "0", "--step"];
    for (choice, needs_answers) in [("--continue", true), ("--roll-back", false), ("--keep", true)] {
        run(&step, &[&named[..], &["--reason", "CVE"]].concat()).await.exit(5);
        let newest = async || run(&["history", "shop", "--json"], &[]).await.exit(0).json()["changes"][0].clone();
        let change = newest().await["id"].as_str().unwrap().to_owned();
        let resume = ["resume", &change, choice, "--settle", "0"];
        if needs_answers {
            assert!(run(&resume, &[]).await.exit(3).err.contains("is protected"));
            assert!(run(&resume, &named).await.exit(3).err.contains("needs a reason"));
        }
        let answers = [&named[..], &["--reason", "the rest"]].concat();
        let done = run(&resume, if needs_answers { &answers } else { &[] }).await;
        assert!(matches!(done.code, Some(0 | 5)), "{done:?}");
        let why = newest().await["reason"].clone();
        assert_eq!(why, if needs_answers { "CVE; resumed: the rest" } else { "CVE" }, "{choice}");
        run(
            &["apply", "shop", "--pin", &format!("a={HUB}/app:1"), "--pin", &format!("b={HUB}/app:1")],
            &["--ack", "--settle", "0", "--ack-cluster", &name, "--reason", "again"],
        )
        .await
        .exit(0);
    }
}

#[tokio::test(start_paused = true)]
async fn the_console_asks_for_both_before_it_resumes_a_change() {
    let swarm = Swarm::start();
    let operator = swarm.at("node-1");
    let pins = ["a", "b"].map(|member| format!("{member}={HUB}/app:2"));
    let step = ["apply", "shop", "--pin", &pins[0], "--pin", &pins[1], "--ack", "--settle", "0", "--step"];
    operator.run(&[&step[..], &["--reason", "CVE"]].concat()).await.exit(5);
    let writes = operator.writes().len();
    let config = "settle_seconds = 0\n[[guard]]\ncluster = '*'\nprotected = true\n";
    let mut desk = Desk::configured(&operator.given, (80, 24), config);
    desk.wait("the unfinished change", 10, |text| text.contains("is unfinished")).await;
    desk.press("n n h");
    desk.wait("its plan", 10, |text| text.contains("C  set b to")).await;
    desk.press("C");
    assert!(desk.text().contains("cluster sim is protected: a change needs a reason"), "{}", desk.text());
    desk.key_in("the rest\n");
    assert!(desk.text().contains("protected: type sim,"), "{}", desk.text());
    desk.key_in("sim\n");
    assert!(desk.text().contains("Take over this change?"), "{}", desk.text());
    assert_eq!(operator.writes().len(), writes);
    desk.press("enter");
    desk.wait("the outcome", 60, |text| text.contains("Done.")).await;
    let newest = operator.run(&["history", "shop", "--json"]).await.exit(0).json()["changes"][0].clone();
    assert_eq!(newest["reason"], "CVE; resumed: the rest");
}
