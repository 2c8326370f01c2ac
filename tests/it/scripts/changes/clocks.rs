//! Tests with operators whose clocks differ from the managers' clock.

use pinnace_core::time::Time;
use pinnace_core::world::Observation;

use crate::scripts::rollouts::meddle;
use crate::scripts::*;

/// Offsets of the operator's clock, in seconds: too small to detect, large enough to detect, and hours.
const AHEAD: [i64; 7] = [0, 3, -3, 20, -20, 7200, -7200];

fn with_clock(mut operator: Operator, seconds: i64) -> Operator {
    let sim = &operator.wire.swarm.sim;
    let docker = operator.given.cluster.docker.clone().used_by(simulated::process_ahead(sim, seconds));
    operator.given.cluster = with_registries(docker, sim);
    operator
}

/// Returns an operator whose process is killed just before it writes these step states to the ticket.
fn killed_before(swarm: &Swarm, states: &'static str) -> Operator {
    swarm.behind("node-1", move |call, when| {
        let is_due = when == When::Before && call.what().starts_with(&format!("ticket running {states}"));
        if is_due { Act::Kill } else { Act::Pass }
    })
}

/// Returns the output of `resume` for a group's newest change.
async fn offer(operator: &Operator, group: &str) -> String {
    let history = operator.run(&["history", group, "--json"]).await.json();
    operator.run(&["resume", history["changes"][0]["id"].as_str().unwrap()]).await.exit(3).out
}

#[tokio::test(start_paused = true)]
async fn a_reversed_drain_is_named_whatever_the_clocks_say() {
    for seconds in AHEAD {
        let swarm = super::nodes::labelled();
        let first = with_clock(killed_before(&swarm, "dddp"), -seconds);
        assert_eq!(first.run(&["node", "drain", "node-3", "node-2", "--ack", "--settle", "0"]).await.code, None);
        let drained = if swarm.availability("node-3").await == "drain" { "node-3" } else { "node-2" };
        let second = with_clock(swarm.at("node-1"), seconds);
        assert!(!offer(&second, "swarm/nodes").await.contains("reverted"), "{seconds} s ahead");
        swarm.set_availability(drained, "active");
        let said = offer(&second, "swarm/nodes").await;
        assert!(said.contains("is no longer at drain: the update was reverted"), "{seconds} s ahead: {said}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_reversed_update_is_named_whatever_the_clocks_say() {
    for seconds in AHEAD {
        let swarm = Swarm::start();
        let before: Value = serde_json::from_str(&swarm.spec("shop_a").await).unwrap();
        let pins = ["a", "b"].map(|member| format!("--pin={member}={HUB}/app:2"));
        let first = with_clock(killed_before(&swarm, "dp"), -seconds);
        assert_eq!(first.run(&["apply", "shop", &pins[0], &pins[1], "--settle", "0"]).await.code, None);
        let second = with_clock(swarm.at("node-1"), seconds);
        assert!(!offer(&second, "shop").await.contains("reverted"), "{seconds} s ahead");
        meddle(&swarm, "shop_a", |spec| *spec = before);
        let said = offer(&second, "shop").await;
        assert!(said.contains("again: the update was reverted"), "{seconds} s ahead: {said}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_dead_owner_is_seen_after_thirty_seconds_through_any_manager() {
    for (node, seconds) in [("node-1", 0), ("node-1", 7200), ("node-2", 0), ("node-2", -7200)] {
        let swarm = Swarm::start();
        let pins = ["a", "b"].map(|member| format!("--pin={member}={HUB}/app:2"));
        let first = killed_before(&swarm, "dp");
        assert_eq!(first.run(&["apply", "shop", &pins[0], &pins[1], "--settle", "0"]).await.code, None);
        let second = with_clock(swarm.at(node), seconds);
        tokio::time::sleep(Duration::from_secs(20)).await;
        let said = second.run(&["status", "shop"]).await;
        assert!(said.err.contains("is running; wait for it"), "{node}, {seconds} s ahead: {said:?}");
        let mut desk = keys::Desk::open(&swarm.at(node), (160, 50));
        desk.wait("the dead owner", 15, |text| text.contains("unfinished")).await;
        tokio::time::sleep(Duration::from_secs(2)).await;
        let said = second.run(&["status", "shop"]).await;
        assert!(said.err.contains("stack/shop is unfinished"), "{node}, {seconds} s ahead: {said:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_live_owner_is_running_whatever_the_clocks_say() {
    let swarm = Swarm::start();
    let (owner, pin) = (swarm.at("node-1"), format!("--pin=a={HUB}/app:2"));
    let apply = ["apply", "shop", &pin, "--settle", "120"];
    let (applied, ()) = tokio::join!(owner.run(&apply), async {
        tokio::time::sleep(Duration::from_secs(40)).await;
        for seconds in AHEAD {
            for node in ["node-1", "node-2"] {
                let said = with_clock(swarm.at(node), seconds).run(&["status", "shop"]).await;
                assert!(said.err.contains("is running; wait for it"), "{node}, {seconds} s ahead: {said:?}");
            }
        }
        // The simulated managers share one clock, so set the timestamp by hand to imitate a leader that is an hour
        // behind.
        let follower = swarm.at("node-2");
        let cluster = &follower.given.cluster;
        let (mut world, now) = (cluster.world().await.unwrap(), cluster.docker.clock().now());
        let mut tickets = cluster.journal.tickets().await.unwrap();
        tickets[0].written = Some(Time(now.0 - 3_600_000));
        world.apply(Observation::Tickets(Vec::new()), now);
        world.apply(Observation::Tickets(tickets), now);
        cluster.check_owners(&mut world).await;
        assert_eq!(world.unfinished().next().unwrap().outcome(), "running");
    });
    applied.exit(0);
}
