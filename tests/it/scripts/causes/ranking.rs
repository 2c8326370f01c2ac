//! Tests of which suspect comes first when the evidence is weak or conflicting.

use swarm_sim::LogStyle;

use super::injection::Cause;
use super::*;

/// The worker had a harmless deploy a minute ago, and logs nothing useful when it loses Redis.
async fn vague_worker() -> Incident {
    let mut incident = Incident::of(SHOP);
    incident.swarm.sim.with(|world| world.dependencies.get_mut(WORKER).unwrap().logs = LogStyle::Vague);
    incident.deploy(WORKER, GOOD);
    pass(60).await;
    incident
}

#[tokio::test(start_paused = true)]
async fn an_error_that_names_nothing_is_linked_to_an_outage_and_not_to_a_change() {
    for cause in [Cause::RootImage, Cause::RootCrashes, Cause::RootScaledToZero, Cause::RootRemoved] {
        let mut incident = vague_worker().await;
        // Make the other client vague too, because a specific error would link the failures to Redis.
        incident.swarm.sim.with(|world| world.dependencies.get_mut(API).unwrap().logs = LogStyle::Vague);
        cause.inject(&mut incident, WORKER).await;
        // Docker still has the first failed task in the first round, but not in the second.
        for seconds in [15, 200] {
            pass(seconds).await;
            let found = diagnosis(&incident.swarm.at("node-1"), WORKER).await;
            let expected = if cause == Cause::RootImage { ["unknown", ""] } else { ["service", REDIS] };
            assert_eq!(first_suspect(&found), expected, "{cause:?} after {seconds} s: {found:#}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_later_restart_of_a_used_service_is_not_blamed_for_a_bad_deploy() {
    // Unless the update pauses, no evidence remains that the deploy's first task failed.
    for (on_failure, expected) in [("pause", ["deploy", API]), ("continue", ["unknown", ""])] {
        let mut incident = Incident::of(SHOP);
        incident.edit(API, &json!({ "UpdateConfig": { "Parallelism": 1, "FailureAction": on_failure } }));
        incident.deploy(API, CRASHING);
        pass(60).await;
        incident.edit_task(REDIS, &json!({ "ForceUpdate": 1 }));
        pass(120).await;
        let found = diagnosis(&incident.swarm.at("node-1"), API).await;
        assert_eq!(first_suspect(&found), expected, "{on_failure}: {found:#}");
    }
}

#[tokio::test(start_paused = true)]
async fn used_up_restarts_are_the_cause_and_a_deploy_that_ran_for_a_while_is_not() {
    let mut incident = Incident::of(SHOP);
    Cause::RestartsUsedUp.prepare(&mut incident, API);
    pass(3600).await;
    incident.deploy(API, GOOD);
    pass(30).await;
    Cause::RestartsUsedUp.inject(&mut incident, API).await;
    pass(60).await;
    let found = diagnosis(&incident.swarm.at("node-1"), API).await;
    assert_eq!([0, 1].map(|nth| found["suspects"][nth]["kind"].as_str()), [Some("restarts"), None], "{found:#}");
}

#[tokio::test(start_paused = true)]
async fn a_node_is_suspected_long_after_two_services_began_to_fail_there() {
    let mut incident = Incident::of(SHOP);
    incident.swarm.sim.with(|world| world.remove_service("shop_agent")).unwrap();
    incident.edit_task("blog_site", &json!({ "Placement": { "Constraints": ["node.hostname==node-3"] } }));
    pass(7200).await;
    incident.deploy("shop_files", GOOD);
    pass(60).await;
    incident.deploy("shop_docs", GOOD);
    incident.set_node_3("crashing");
    pass(300).await;
    let found = diagnosis(&incident.swarm.at("node-1"), "shop_files").await;
    assert_eq!(first_suspect(&found), ["node", "node-3"], "{found:#}");
}

#[tokio::test(start_paused = true)]
async fn a_later_change_of_a_used_service_is_not_blamed_for_what_may_never_have_worked() {
    let broken = format!(
        "{SHOP}\n[[service]]\nlike = 'shop'\nname = 'shop_new'\nimage = '{HUB}/app:{CRASHING}'\nenv = ['CACHE_HOST=redis']\n"
    );
    let mut incident = Incident::of(&broken.replace("settled = \"2d\"", "settled = \"2m\""));
    incident.edit_container(REDIS, &json!({ "Env": ["LOG_LEVEL=debug"] }));
    pass(90).await;
    let found = diagnosis(&incident.swarm.at("node-1"), "shop_new").await;
    assert_eq!([0, 1].map(|nth| found["suspects"][nth]["kind"].as_str()), [Some("unknown"), None], "{found:#}");
}

#[tokio::test(start_paused = true)]
async fn a_mended_root_stays_the_cause_and_is_blamed_no_further() {
    for (victim, is_scaled) in [(API, true), (API, false), (WORKER, true), (WORKER, false)] {
        let mut incident = vague_worker().await;
        if is_scaled {
            incident.scale(REDIS, 0);
        } else {
            incident.deploy(REDIS, DEAF);
        }
        pass(120).await;
        if is_scaled {
            incident.scale(REDIS, 1);
        } else {
            incident.deploy(REDIS, GOOD);
        }
        pass(10).await;
        let operator = incident.swarm.at("node-1");
        let found = diagnosis(&operator, victim).await;
        assert_eq!(found["suspects"][0]["text"], "shop_redis, which has since restarted", "{found:#}");
        assert_eq!(found["next"]["command"], "", "{found:#}");
        operator.run(&["why", REDIS]).await.exit(0);
    }
}

#[tokio::test(start_paused = true)]
async fn a_new_service_is_blamed_only_if_it_never_worked() {
    for (seconds, is_blamed) in [(0, true), (18, false)] {
        let mut incident = Incident::of(SHOP);
        incident.create_on_node_3("new");
        pass(seconds).await;
        incident.set_node_3("crashing");
        pass(20).await;
        let found = diagnosis(&incident.swarm.at("node-1"), "new").await;
        assert_eq!(found.to_string().contains("the service's spec or image"), is_blamed, "{found:#}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_root_that_waited_for_its_node_is_not_blamed_for_its_start() {
    for seconds in [0, 3600] {
        let mut incident = Incident::of(SHOP);
        incident.edit_task(REDIS, &json!({ "Placement": { "Constraints": ["node.hostname==node-3"] } }));
        pass(seconds).await;
        incident.set_node_3("drain");
        pass(60).await;
        incident.set_node_3("active");
        pass(10).await;
        let found = diagnosis(&incident.swarm.at("node-1"), API).await;
        assert_eq!(found["suspects"][0]["text"], "shop_redis, which has since restarted", "{found:#}");
    }
}

#[tokio::test(start_paused = true)]
async fn without_a_suspect_a_neighbour_that_was_just_scaled_is_named() {
    let mut incident = Incident::of(SHOP);
    for other in ["shop_agent", "shop_docs", "blog_site", WORKER] {
        incident.swarm.sim.with(|world| world.remove_service(other)).unwrap();
    }
    incident.scale(API, 0);
    incident.set_node_3("crashing");
    pass(20).await;
    let said = incident.swarm.at("node-1").run(&["why", "shop_files"]).await.exit(1);
    assert!(said.has("unknown") && said.has("shop_api was scaled from 1 to 0"), "{said:?}");
}

#[tokio::test(start_paused = true)]
async fn two_outages_whose_victims_share_a_node_are_not_blamed_on_it() {
    let client = "[[service]]\nlike = 'shop'\nname = 'shop_reader'\nenv = ['DOCS=http://docs:80']";
    // This service uses a different service that is also named `redis`.
    let stranger = "[[service]]\nlike = 'shop'\nname = 'blog_reader'\nstack = 'blog'\nnetworks = ['blog_default']\n\
                    env = ['REDIS_URL=redis://redis:6379/0']";
    let mut incident = Incident::of(&format!("{SHOP}\n{client}\n{stranger}"));
    incident.edit_task(WORKER, &json!({ "Placement": { "Constraints": ["node.hostname==node-3"] } }));
    pass(7200).await;
    incident
        .swarm
        .sim
        .with(|world| world.keep_crashing("shop_files", "ERROR connect to docs:81: Connection refused"))
        .unwrap();
    Cause::RootImage.inject(&mut incident, WORKER).await;
    pass(25).await;
    for (victim, expected) in [(WORKER, ["service", REDIS]), ("shop_files", ["unknown", ""])] {
        let found = diagnosis(&incident.swarm.at("node-1"), victim).await;
        assert_eq!(first_suspect(&found), expected, "{found:#}");
    }
}
