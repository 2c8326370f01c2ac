//! Plans that become stale after planning, but before their change is claimed in the journal.

use pinnace_core::image::registry::{FactQuery, Facts};
use pinnace_core::pins::{PinScope, set};
use pinnace_core::plan::{Goal, Plan, PlanOptions};
use pinnace_core::world::selector;
use pinnace_engine::execute::StartRefusal;

use crate::scripts::safety::admission::carried_out;
use crate::scripts::*;

async fn planned(operator: &Operator, service: &str) -> Plan {
    let cluster = &operator.given.cluster;
    let mut world = cluster.world().await.unwrap();
    let group = selector::target(&world, "shop").unwrap().0;
    let text = set("", &PinScope::Service(service.to_owned()), &format!("{HUB}/app:2"));
    let goal = Goal::Pins { group, text, set: std::collections::BTreeSet::new() };
    cluster.draft(&goal, &PlanOptions::default(), &mut world, &mut Facts::default()).await.unwrap().plan
}

#[tokio::test(start_paused = true)]
async fn a_plan_that_another_change_overtook_is_stale() {
    for service in ["a", "b"] {
        let swarm = Swarm::start();
        let first =
            swarm.behind(
                "node-1",
                |call, when| {
                    if call.what() == "claim" && when == When::After { Act::Kill } else { Act::Pass }
                },
            );
        let pin = format!("a={HUB}/app:2");
        assert_eq!(first.run(&["apply", "shop", "--pin", &pin, "--settle", "0"]).await.code, None);
        let second = swarm.at("node-2");
        let plan = planned(&second, service).await;
        assert_eq!((plan.parent, plan.active().count()), (1, 1), "{plan:?}");

        let third = swarm.at("node-3");
        let changes = third.run(&["history", "shop", "--json"]).await.exit(0).json();
        let change = changes["changes"][0]["id"].as_str().unwrap().to_owned();
        third.run(&["resume", &change, "--continue", "--settle", "0"]).await.exit(0);
        let refused = carried_out(&second, plan).await;
        let Err(StartRefusal::Stale { moved: told }) = &refused else { panic!("{service}: {refused:?}") };
        assert!(told.ends_with(" changed the pins in the meantime"), "{service}: {told}");
        assert!(second.writes().is_empty());
    }
}

#[tokio::test(start_paused = true)]
async fn a_plan_that_another_client_carried_out_is_stale() {
    let swarm = Swarm::start();
    let operator = swarm.at("node-1");
    let plan = planned(&operator, "a").await;
    let (_, target) = swarm.image("app:2");
    swarm.deploy("shop_a", target.strip_prefix(&format!("{HUB}/")).unwrap());
    let refused = carried_out(&operator, plan).await;
    let Err(StartRefusal::Stale { moved }) = &refused else { panic!("{refused:?}") };
    assert!(moved.contains(&format!("shop_a runs {target} now")), "{moved}");
    assert!(operator.writes().is_empty());
}

#[tokio::test(start_paused = true)]
async fn no_plan_waits_for_the_tasks_of_a_service_that_was_removed_meanwhile() {
    let swarm = Swarm::start();
    let cluster = swarm.at("node-1").given.cluster.clone();
    let mut world = cluster.world().await.unwrap();
    let id = world.service_named("shop_a").unwrap().id.clone();
    assert!(!world.knows_history(&id));
    swarm.sim.with(|world| world.remove_service("shop_a")).unwrap();
    cluster.read(&mut world, [FactQuery::Tasks(id.clone())]).await.unwrap();
    assert!(world.knows_history(&id));
}
