//! Tests against several Docker versions, including a version change while pinnace is updating services.

use swarm_sim::Engine;

use crate::scripts::*;

const SHOP: [&str; 2] = ["shop_a", "shop_b"];

/// Updates a stack, rolls the stack back, and checks that every service has its old spec again.
async fn there_and_back(swarm: &Swarm, operator: &Operator) {
    let before = swarm.specs(&SHOP).await;
    let (text, pinned) = swarm.image("app:2");
    let pins = ["a", "b"].map(|member| format!("{member}={text}"));
    operator.run(&["apply", "shop", "--pin", &pins[0], "--pin", &pins[1], "--settle", "0", "--ack"]).await.exit(0);
    assert!(swarm.tasks(&SHOP).await.iter().all(|(_, _, image)| *image == pinned));
    operator.run(&["rollback", "shop", "--ack"]).await.exit(0);
    assert_eq!(swarm.specs(&SHOP).await, before);
}

#[tokio::test(start_paused = true)]
async fn no_engine_refuses_the_version_of_a_call() {
    for version in ["20.10.24", "26.1.5", "28.5.2", "29.0.4"] {
        let swarm = Swarm::of(&format!("engine = {{ version = \"{version}\" }}\n{WORLD}"));
        let operator = swarm.at("node-1");
        there_and_back(&swarm, &operator).await;
        let refused: Vec<_> =
            operator.calls().into_iter().filter(|call| call.reply.contains("client version")).collect();
        assert!(refused.is_empty(), "{version}: {refused:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn an_engine_is_replaced_in_the_middle_of_a_change() {
    for (first, second) in [("20.10.24", "29.0.4"), ("29.0.4", "28.5.2"), ("28.5.2", "29.0.4")] {
        let swarm = Swarm::of(&format!("engine = {{ version = \"{first}\" }}\n{WORLD}"));
        let sim = Arc::clone(&swarm.sim);
        let operator = swarm.behind("node-1", move |call, when| {
            if when == When::After && call.service().is_some() {
                sim.with(|world| world.engine = Engine::release(second));
            }
            Act::Pass
        });
        there_and_back(&swarm, &operator).await;
        let own = format!("/v1.{}/", Engine::release(second).minor);
        let last = operator.writes().pop().unwrap();
        assert!(last.path.starts_with(&own), "{first} to {second}: {}", last.path);
    }
}
