//! Tests with two consoles on one group. The second console follows a change live, and takes over when the change's
//! owner is gone.

use serde_json::Value;
use swarm_sim::Fault;

use crate::scripts::keys::{DATABASE, Desk};
use crate::scripts::*;

async fn newest(operator: &Operator) -> (String, String) {
    let history = operator.run(&["history", "storefront", "--json"]).await.exit(0).json();
    let text = |key: &str| history["changes"][0][key].as_str().unwrap().to_owned();
    (text("id"), text("outcome"))
}

#[tokio::test(start_paused = true)]
async fn what_another_console_does_is_on_screen_and_taken_over_when_it_falls_silent() {
    let swarm = Swarm::start();
    let before = swarm.specs(&DATABASE).await;
    let (first, second) = (swarm.at("node-1"), swarm.at("node-2"));
    let mut mine = Desk::open(&second, (140, 40));
    mine.wait("first screen", 10, |text| text.contains("storefront")).await;
    let mut theirs = Desk::open(&first, (140, 40));
    theirs.plan("bad").await;
    theirs.press("a");
    mine.wait("that somebody changes it", 10, |text| text.contains("change by ") && text.contains(": 0 of 3 steps"))
        .await;
    mine.press("/");
    mine.type_in("storefront");
    mine.press("enter g g");
    mine.press("h");
    mine.wait("whose it is", 10, |text| text.contains("In progress, owned by")).await;
    mine.wait("the unit in work", 10, |text| text.contains(" unknown") || text.contains("✖")).await;
    theirs.wait("the question", 60, |text| text.contains("K  keep")).await;
    mine.wait("the question", 5, |text| text.contains("is waiting for its owner to answer: postgres-n1-a failed"))
        .await;

    // Freeze the other console, so that none of its requests reach the swarm.
    first.wire.dead.store(true, Ordering::SeqCst);
    let frozen = Instant::now();
    mine.wait("that nothing is heard of it", 60, |text| text.contains("Owner unresponsive: ")).await;
    assert!(frozen.elapsed() >= Duration::from_secs(27), "{:?}", frozen.elapsed());
    let asked = Instant::now();
    mine.press("R enter");
    mine.wait("the outcome", 60, |text| text.contains("The update was rolled back.")).await;
    assert!(asked.elapsed() < Duration::from_secs(25), "it was seen to be silent: {:?}", asked.elapsed());
    assert_eq!(swarm.specs(&DATABASE).await, before);
    assert_eq!(newest(&second).await.1, "rolled-back");
    let by = second.run(&["history", "storefront", "--json"]).await.json()["changes"][0]["operator"].clone();
    assert!(by.as_str().is_some_and(|by| !by.contains("begun by")), "one person: {by}");
}

/// Takes over the change from another manager and finishes it.
async fn finish(swarm: &Swarm) -> Value {
    let second = swarm.at("node-3");
    let (id, outcome) = newest(&second).await;
    assert_eq!(outcome, "detached");
    let began = Instant::now();
    let done = second.run(&["resume", &id, "--roll-back", "--settle", "0", "--json"]).await.exit(0).json();
    assert!(began.elapsed() < Duration::from_secs(25), "what was given up is not waited for");
    done
}

#[tokio::test(start_paused = true)]
async fn a_terminal_that_is_gone_ends_with_the_unit_in_work() {
    let swarm = Swarm::start();
    let before = swarm.specs(&DATABASE).await;
    let operator = swarm.at("node-1");
    let mut desk = Desk::open(&operator, (120, 40));
    desk.plan("2").await;
    desk.press("s a");
    desk.wait("the first unit in work", 10, |_| operator.calls().iter().any(Call::landed)).await;
    desk.hang_up().await;
    assert_eq!(operator.calls().iter().filter(|call| call.landed()).count(), 1, "the unit in work, and no other");
    assert_eq!(finish(&swarm).await["units"], serde_json::json!(["rolled-back", "untouched", "untouched"]));
    assert_eq!(swarm.specs(&DATABASE).await, before);
}

#[tokio::test(start_paused = true)]
async fn a_question_nobody_can_answer_any_more_gives_the_change_up() {
    let swarm = Swarm::start();
    let operator = swarm.at("node-1");
    let mut desk = Desk::open(&operator, (120, 40));
    desk.plan("bad").await;
    desk.press("a");
    desk.wait("the question", 60, |text| text.contains("K  keep")).await;
    desk.hang_up().await;
    assert_eq!(finish(&swarm).await["outcome"], "rolled-back");
}

#[tokio::test(start_paused = true)]
async fn the_tasks_from_before_a_redeploy_do_not_count_as_new() {
    let swarm = Swarm::start();
    let operator = swarm.at("node-1");
    let mut desk = Desk::open(&operator, (120, 40));
    desk.wait("the first screen", 10, |text| text.contains("storefront")).await;
    desk.press("/");
    desk.type_in("cron-box");
    desk.press("enter d");
    desk.wait("the plan", 20, |text| text.contains("preview")).await;
    desk.press("w a");
    desk.wait("the first task", 60, |text| text.contains("0 of 1 tasks ready;")).await;
    assert!(desk.text().contains("◐ restarting on") && !desk.text().contains("● restarting"), "{}", desk.text());
    desk.wait("the end", 120, |text| text.contains("Done.")).await;
}

/// A step that never finishes must not keep the process alive after the terminal is closed.
#[tokio::test(start_paused = true)]
async fn a_unit_that_takes_too_long_is_given_up_with_the_terminal() {
    let swarm = Swarm::start();
    let operator = swarm.at("node-1");
    let mut desk = Desk::configured(&operator.given, (120, 40), "settle_seconds = 3600\n");
    desk.plan("2").await;
    desk.press("s a");
    desk.wait("the first unit in work", 10, |_| operator.calls().iter().any(Call::landed)).await;
    let began = Instant::now();
    desk.hang_up().await;
    assert!(began.elapsed() < Duration::from_secs(600), "{:?}", began.elapsed());
    assert_eq!(newest(&swarm.at("node-3")).await.1, "detached");
}

#[tokio::test(start_paused = true)]
async fn a_console_without_terminal_and_engine_ends_within_six_minutes() {
    for fault in [Fault::DaemonGone, Fault::Stall { path: "/".to_owned() }] {
        let swarm = Swarm::start();
        let operator = swarm.at("node-1");
        let mut desk = Desk::open(&operator, (120, 40));
        desk.plan("2").await;
        desk.press("a");
        desk.wait("the first unit in work", 10, |_| operator.calls().iter().any(Call::landed)).await;
        swarm.fault(fault);
        assert!(tokio::time::timeout(Duration::from_secs(361), desk.hang_up()).await.is_ok());
    }
}
