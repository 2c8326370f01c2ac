//! Rollbacks of a service on the current node, to an image that the registry no longer has.

use super::*;

#[tokio::test(start_paused = true)]
async fn the_engine_is_asked_whether_it_still_has_the_image() {
    for (is_pinned, is_pruned) in [(true, true), (true, false), (false, true), (false, false)] {
        let service = part("a", "node-1", "").replace("pinned = true", &format!("pinned = {is_pinned}"));
        let swarm = Swarm::of(&world("sleep", &service));
        let (tag, pinned) = swarm.image("app:1");
        let old = reference(&pinned).unwrap();
        let new = swarm.image("app:2").1;
        meddle(&swarm, "s_a", |spec| spec["TaskTemplate"]["ContainerSpec"]["Image"] = json!(new));
        tokio::time::sleep(Duration::from_secs(60)).await;
        swarm.sim.with(|world| {
            remove(world, &format!("{HUB}/app:1"));
            if is_pruned {
                world.prune(&old, old.digest.as_deref().unwrap());
            }
        });
        let operator = swarm.at("node-1");
        let target = if is_pinned { &pinned } else { &tag };
        let said = operator.run(&["rollback", "s_a", "--to", target, "--ack", "--unverified", "--settle=0"]).await;
        assert!(
            said.has(if is_pruned { "node-1 does not have the image" } else { "node-1 has the image" }),
            "{said:?}"
        );
        assert_eq!((said.code == Some(0), landed(&operator) > 0), (!is_pruned, !is_pruned), "{said:?}");
    }
}
