//! Tests of usage figures in the console, and of the lifecycle of their sampler.

use super::*;
use crate::scripts::keys::Desk;

async fn throttled() -> Incident {
    let mut incident = Incident::of(SHOP);
    let task =
        json!({ "ContainerSpec": { "Env": ["SIM_CPU=900"] }, "Resources": { "Limits": { "NanoCPUs": 250_000_000 } } });
    incident.edit_task("shop_files", &task);
    pass(60).await;
    incident
}

async fn sampling(operator: &Operator) -> Desk {
    let mut desk = Desk::configured(&operator.given, (80, 24), &format!("probe_image = '{HUB}/app:1.0.0'"));
    desk.wait("the list", 10, |text| text.contains("files")).await;
    desk.press("C a");
    desk.wait("the question", 5, |text| text.contains("app:1.0.0") && text.contains("/sys/fs/cgroup, read-only")).await;
    assert!(operator.writes().is_empty());
    desk.press("enter");
    desk.wait("all nodes", 30, |text| text.matches("41 %").count() == 3).await;
    desk
}

async fn samplers(operator: &Operator) -> usize {
    operator.given.cluster.docker.jobs().await.unwrap().len()
}

#[tokio::test(start_paused = true)]
async fn a_task_at_its_limit_leads_to_the_hotfix() {
    let incident = throttled().await;
    let mut desk = Desk::open(&incident.swarm.at("node-3"), (120, 40));
    desk.wait("the row", 10, |text| text.contains("at-limit")).await;
    desk.key_in("/files\n");
    desk.wait("the sparkline", 30, |text| text.contains("███") && text.contains("0.25 of 0.25")).await;
    assert!(desk.lines().last().unwrap().trim_start().starts_with("e env, limits"), "{}", desk.text());
    desk.press("e");
    desk.wait("the line", 10, |text| text.contains("the new limit in CPUs")).await;
    desk.key_in("1\n");
    desk.wait("the plan", 10, |text| text.contains("0.25 → 1")).await;
}

#[tokio::test(start_paused = true)]
async fn the_sampler_ends_with_its_console() {
    let incident = throttled().await;
    let operator = incident.swarm.at("node-1");
    let desk = sampling(&operator).await;
    insta::assert_snapshot!(desk.text());
    assert_eq!(samplers(&operator).await, 1);
    desk.hang_up().await;
    assert_eq!(samplers(&operator).await, 0);
}

#[tokio::test(start_paused = true)]
async fn the_sampler_of_an_open_console_ends_within_ten_minutes() {
    let incident = throttled().await;
    let operator = incident.swarm.at("node-1");
    let mut desk = sampling(&operator).await;
    desk.press("esc");
    desk.idle(570).await;
    assert_eq!(samplers(&operator).await, 0);
}

#[tokio::test(start_paused = true)]
async fn the_next_sampler_removes_one_that_was_left() {
    let incident = Incident::of(SHOP);
    for (seconds, count) in [(0, 1), (60, 2), (600, 1)] {
        pass(seconds).await;
        let operator = incident.swarm.at("node-1");
        operator.given.cluster.start_sampler(&format!("{HUB}/app:1.0.0"), Duration::from_secs(540)).await.unwrap();
        assert_eq!(samplers(&operator).await, count);
    }
}

#[tokio::test(start_paused = true)]
async fn an_idle_console_stops_measuring() {
    let incident = Incident::of(SHOP);
    let operator = incident.swarm.at("node-1");
    let reads = || operator.calls().iter().filter(|call| call.path.ends_with("/stats")).count();
    let mut desk = Desk::open(&operator, (120, 40));
    desk.idle(90).await;
    let at_first = reads();
    assert!(at_first > 0);
    desk.idle(600).await;
    assert_eq!(reads(), at_first);
}
