//! Tests with a proxy in front of Docker that refuses some requests. Reading still works, unreadable data is reported
//! as unknown instead of empty, and changes are refused before they start.

use crate::scripts::keys::Desk;
use crate::scripts::*;

const PAGE: &str = "<html><body><h1>403 Forbidden</h1>\nRequest forbidden by administrative rules.\n</body></html>";

/// Checks that the output neither contains the proxy's HTML nor claims that unreadable data is absent.
fn is_honest(said: &Said) {
    let text = format!("{}{}", said.out, said.err);
    for wrong in ["<", "no changes yet", "nothing is pinned", "has no pins"] {
        assert!(!text.contains(wrong), "`{wrong}` in {said:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn without_configs_the_journal_is_unknown() {
    for body in [PAGE, "Forbidden"] {
        let swarm = Swarm::start();
        let operator = swarm.filtered("node-1", move |call| call.path.contains("/configs").then_some((403, body)));
        let said = operator.run(&["status"]).await;
        assert!(said.out.contains("shop_a") && said.err.is_empty(), "{said:?}");
        let pin = format!("a={HUB}/app:2");
        for verb in [
            &["history"][..],
            &["history", "shop"],
            &["pins"],
            &["pins", "shop", "--permanent"],
            &["check", "shop"],
            &["plan", "shop", "--pin", &pin],
            &["apply", "shop", "--pin", &pin, "--ack"],
        ] {
            let said = operator.run(verb).await.exit(4);
            is_honest(&said);
            assert!(said.err.contains("GET /configs") && said.err.contains("--journal disk"), "{said:?}");
        }
        let said = operator.run(&["rollback", "shop_a", "--ack"]).await;
        is_honest(&said);
        assert!(said.code != Some(0) && format!("{}{}", said.out, said.err).contains("--journal disk"), "{said:?}");
        let fault = operator.run(&["restart", "shop_a", "--dry-run", "--json"]).await.json();
        assert!(fault["findings"].to_string().contains("journal-unreadable"), "{fault:#}");
        assert!(operator.writes().is_empty());
        // The suggested workaround succeeds.
        operator.run(&["apply", "shop", "--pin", &pin, "--ack", "--settle", "0", "--journal", "disk"]).await.exit(0);

        let mut desk = Desk::open(&operator, (120, 40));
        let unknown = |text: &str| text.contains("cannot read changes, pins or drift") && !text.contains('<');
        desk.wait("the banner", 30, unknown).await;
        for (key, wanted) in [
            ("h", "the history is unavailable"),
            ("B", "cannot read changes, pins or drift"),
            ("p", "the current pins are unavailable"),
        ] {
            desk.press(key);
            desk.wait(wanted, 30, |text| text.contains(wanted) && !text.contains("no change")).await;
            desk.press("esc");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn without_distribution_nothing_is_said_of_the_engine() {
    for body in [PAGE, "Forbidden"] {
        let swarm = Swarm::start();
        let operator = swarm.filtered("node-1", move |call| call.path.contains("/distribution").then_some((403, body)));
        let said = operator.run(&["plan", "shop", "--pin", &format!("a={HUB}/app:2"), "--json"]).await.exit(0);
        is_honest(&said);
        assert!(!said.out.contains("registry-engine-disagree"), "{}", said.out);
        down(&swarm, HUB);
        let said = operator.run(&["plan", "shop", "--pin", &format!("a={HUB}/app:3"), "--json"]).await;
        is_honest(&said);
        assert!(said.out.contains("registry-unreachable") && said.out.contains("GET /distribution"), "{}", said.out);
    }
}

#[tokio::test(start_paused = true)]
async fn without_writes_no_change_starts() {
    for (body, journal) in [(PAGE, "swarm"), ("Forbidden", "disk")] {
        let swarm = Swarm::start();
        let operator = swarm.filtered("node-1", move |call| (call.method == "POST").then_some((403, body)));
        let before = swarm.spec("shop_a").await;
        let pin = format!("a={HUB}/app:2");
        operator.run(&["plan", "shop", "--pin", &pin, "--journal", journal]).await.exit(0);
        let said = operator.run(&["apply", "shop", "--pin", &pin, "--ack", "--journal", journal]).await.exit(4);
        is_honest(&said);
        assert!(said.err.contains("not started") && said.err.contains("POST /services/"), "{said:?}");
        assert_eq!(swarm.spec("shop_a").await, before);
        let history = operator.run(&["history", "shop", "--json", "--journal", journal]).await.exit(0).json();
        assert_eq!(history["changes"].as_array().map(Vec::len), Some(0), "{history:#}");
    }
}

#[tokio::test(start_paused = true)]
async fn without_writes_no_change_is_taken_over() {
    let swarm = Swarm::start();
    let pins = ["a", "b"].map(|member| format!("{member}={HUB}/app:2"));
    let first = swarm.at("node-1");
    first.run(&["apply", "shop", "--pin", &pins[0], "--pin", &pins[1], "--settle", "0", "--step"]).await.exit(5);
    let history = first.run(&["history", "shop", "--json"]).await.exit(0).json();
    let change = history["changes"][0]["id"].as_str().unwrap();
    // This proxy refuses service updates, but allows config updates.
    let second = swarm.filtered("node-2", |call| {
        (call.method == "POST" && call.path.contains("/services/")).then_some((403, "Forbidden"))
    });
    let said = second.run(&["resume", change, "--continue", "--settle", "0"]).await.exit(4);
    assert!(said.err.contains("not started") && said.err.contains("POST /services/"), "{said:?}");
    assert!(second.writes().is_empty(), "{:?}", second.writes());
    second.run(&["resume", change, "--keep", "--settle", "0"]).await.exit(5);
}
