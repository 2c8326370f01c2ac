//! Tests of migrations that run in a long-running service's entrypoint, while other services crash until the migration
//! is done.

use super::*;
use crate::support::sample;

/// A long-running service that migrates for `seconds` before it serves requests.
pub(super) fn migrating(tag: &str, seconds: u64, has_check: bool) -> Value {
    let mut variables = vec![format!("SIM_MIGRATES={tag}"), format!("SIM_STARTS={seconds}")];
    variables.extend(has_check.then(|| format!("SIM_BEHAVIOUR=healthy-after:{seconds}")));
    let mut web = server(tag, &variables.iter().map(String::as_str).collect::<Vec<_>>());
    if has_check {
        web["healthcheck"] = json!({ "test": "true", "interval": "1s", "start_period": "30m" });
    }
    web
}

fn scheduler(tag: &str, schema: &str) -> Value {
    server(tag, &[&format!("SIM_SCHEMA={schema}")])
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_scheduler_waits_for_the_migration_of_its_sibling() {
    for (has_check, comes_first) in sample::in_turns([true, false], &[false, true]) {
        let file = |tag, seconds| {
            let mut file = json!({ "web": migrating(tag, seconds, has_check), "beat": scheduler(tag, tag) });
            file["web"]["depends_on"] = json!(Vec::from_iter(comes_first.then_some("beat")));
            file
        };
        let (swarm, operator) = deployed(&file("1", 1)).await;
        says(&deploy(&operator, &file("2", 50), &[]).await.exit(0), &["shop_beat: a task has failed"]);
        assert_eq!(runs(&swarm, "web").await, "1 shutdown, 2 running");
        assert!(runs(&swarm, "beat").await.ends_with("2 failed, 2 running"));
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn a_crash_is_waited_out_only_while_a_part_may_still_bring_what_it_lacks() {
    let crashing = |behaviour: &str| server("2", &[&format!("SIM_BEHAVIOUR={behaviour}")]);
    for (web, beat, seconds) in [
        // The scheduler needs a migration that never runs. It gets one more start after `web` passes its health check.
        // Without a health check, the deploy waits for the stuck timeout.
        (migrating("2", 30, true), scheduler("2", "3"), 30..75),
        (migrating("2", 30, false), scheduler("2", "3"), 115..160),
        (migrating("2", 30, false), crashing("exit:1"), 0..30),
        (migrating("2", 30, false), crashing("exit:137"), 0..30),
        // Two crashing services do not excuse each other.
        (scheduler("2", "3"), scheduler("2", "3"), 0..35),
    ] {
        let (swarm, operator) = deployed(&json!({ "web": migrating("1", 1, true), "beat": scheduler("1", "1") })).await;
        let said = deploy(&operator, &json!({ "web": web, "beat": beat }), &[]).await.exit(1);
        assert!(seconds.contains(&said.took.as_secs()), "{said:?}");
        assert_eq!([tag(&swarm, "web").await, tag(&swarm, "beat").await], ["1", "1"]);
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn what_crashed_goes_back_at_once_and_a_migration_ends_first() {
    for (seconds, is_finished) in [(60, true), (600, false)] {
        let file = |tag, seconds, worker| {
            let mut web = migrating(tag, seconds, true);
            web["depends_on"] = json!(["db"]);
            let mut worker = server(tag, &[&format!("SIM_BEHAVIOUR={worker}")]);
            worker["depends_on"] = json!(["db"]);
            json!({ "db": database(tag, 0), "web": web, "worker": worker })
        };
        let (swarm, operator) = deployed(&file("1", 1, "run")).await;
        let said = deploy(&operator, &file("2", seconds, "exit-after:3:137"), &[]).await.exit(1);
        let places =
            ["shop_worker: rolling back", "may be migrating", "shop_web: rolling back", "shop_db: rolling back"];
        assert!(places.map(|text| said.out.find(text).unwrap()).is_sorted(), "{said:?}");
        assert!(said.took.as_secs() < 200, "{said:?}");
        assert_eq!(tag(&swarm, "web").await, "1");
        let needs_column = json!({ "report": scheduler("1", "2") });
        deploy(&operator, &needs_column, &[]).await.exit(i32::from(!is_finished));
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "needs docker"]
async fn an_old_version_that_refuses_the_new_schema_leads_forward() {
    let file = |tag, worker| {
        let web = server(tag, &[&format!("SIM_MIGRATES={tag}"), &format!("SIM_KNOWS={tag}"), "SIM_STARTS=1"]);
        json!({ "web": web, "worker": server(tag, &[&format!("SIM_BEHAVIOUR={worker}")]) })
    };
    let (_swarm, operator) = deployed(&file("1", "run")).await;
    let said = deploy(&operator, &file("2", "exit-after:5:137"), &[]).await.exit(5);
    says(
        &said,
        &["and so did the rollback of shop_web, which runs the newer version again", "has a migration that this"],
    );
    deploy(&operator, &file("3", "run"), &[]).await.exit(0);
}
