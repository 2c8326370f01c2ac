//! Tests that the suggested command works, and that the diagnosis afterwards describes the problem as past.

use super::injection::Cause;
use super::*;

fn next_command(diagnosis: &Value) -> Vec<&str> {
    let words = diagnosis["next"]["command"].as_str().unwrap().split(' ');
    words.skip(1).collect()
}

#[tokio::test(start_paused = true)]
async fn a_rollback_is_advised_only_where_there_is_one() {
    let mut incident = Incident::of(SHOP);
    incident.swarm.sim.with(|world| [API, WEB].map(|name| world.remove_service(name).unwrap()));
    Cause::RootVariable.inject(&mut incident, WORKER).await;
    let operator = incident.swarm.at("node-1");
    for seconds in [15, 200] {
        pass(seconds).await;
        let found = diagnosis(&operator, WORKER).await;
        assert_eq!(first_suspect(&found), ["service", REDIS], "{found:#}");
        let plan = operator.run(&["rollback", REDIS, "--dry-run", "--json"]).await.json();
        let has_rollback = plan["units"][0]["action"] == "back";
        assert_eq!(next_command(&found)[0] == "rollback", has_rollback, "after {seconds} s: {found:#} {plan:#}");
    }
}

#[tokio::test(start_paused = true)]
async fn the_update_that_mended_a_service_is_not_blamed() {
    let mut incident = Incident::of(SHOP);
    Cause::LowerLimit.inject(&mut incident, "shop_files").await;
    pass(120).await;
    incident.edit_task("shop_files", &json!({ "Resources": { "Limits": { "MemoryBytes": 512 << 20 } } }));
    pass(60).await;
    let said = incident.swarm.at("node-3").run(&["why", "shop_files"]).await.exit(0);
    assert!(said.has("recovered") && said.has("ran out of memory"), "{said:?}");
    assert!(!said.has("limit 512") && !said.has("undone"), "{said:?}");
}

#[tokio::test(start_paused = true)]
async fn what_was_missing_is_told_in_the_past() {
    let mut incident = Incident::of(SHOP);
    Cause::BindVanished.prepare(&mut incident, API);
    pass(3600).await;
    Cause::BindVanished.inject(&mut incident, API).await;
    pass(30).await;
    incident.swarm.sim.with(|world| world.missing_paths.clear());
    pass(90).await;
    let said = incident.swarm.at("node-1").run(&["why", API]).await.exit(0);
    assert!(said.has("/srv/data did not exist on"), "{said:?}");
}

#[tokio::test(start_paused = true)]
async fn the_hint_for_a_login_needs_no_acknowledgement() {
    let mut incident = Incident::of(SHOP);
    Cause::NoLogin.inject(&mut incident, "shop_docs").await;
    pass(120).await;
    let found = diagnosis(&incident.swarm.at("node-1"), "shop_docs").await;
    assert_eq!(next_command(&found), ["restart", "shop_docs", "--newest", "--send-credentials"], "{found:#}");
}

#[tokio::test(start_paused = true)]
async fn a_scaling_that_lacks_a_login_names_a_command_that_sends_one() {
    let mut incident = Incident::of(SHOP);
    incident.scale("shop_docs", 0);
    pass(60).await;
    Cause::NoLogin.inject(&mut incident, "shop_docs").await;
    pass(60).await;
    let said = incident.swarm.at("node-1").run(&["scale", "shop_docs=1", "--ack"]).await.exit(1);
    assert!(said.err.contains("`pinnace set shop_docs --send-credentials"), "{said:#?}");
}
