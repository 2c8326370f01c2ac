//! A crash loop pushes the last copy of the revision that worked out of the engine's tasks.

use super::*;
use crate::scripts::keys::Desk;

/// Returns a swarm after a bad deploy and a harmless one, and the spec from before both.
async fn two_deploys() -> (Swarm, Value) {
    let swarm = swarm_of(&["web"], 1, "");
    let good = spec(&swarm, "web").await;
    meddle(&swarm, "web", crash);
    pass(4).await;
    meddle(&swarm, "web", |spec| set_variable(spec, "A", "2"));
    pass(4).await;
    (swarm, good)
}

#[tokio::test(start_paused = true)]
async fn a_console_restores_the_revision_that_it_offered() {
    for (before, after) in [("R", ""), ("", "R")] {
        let (swarm, good) = two_deploys().await;
        let operator = swarm.at("node-1");
        let mut desk = Desk::open(&operator, (120, 40));
        desk.wait("the offer", 10, |text| text.contains("R roll back A")).await;
        desk.press(before);
        desk.pass(90_000, |_| ()).await;
        desk.press(after);
        desk.wait("the plan", 10, |text| text.contains("SIM_BEHAVIOUR") && text.contains("a apply")).await;
        desk.press("a");
        desk.wait("the outcome", 120, |text| text.contains("Done.")).await;
        assert_eq!(spec(&swarm, "web").await, good);
        assert_no_marker(&swarm, &operator).await;
    }
}
