//! How much the console asks and draws: counted in calls and cells, so that a slow machine fails nothing.

use swarm_sim::{WorldSize, synthetic_world};

use crate::scripts::keys::Desk;
use crate::scripts::*;

const SIZE: (u16, u16) = (200, 60);

/// Starts a healthy swarm with this number of services, of ten tasks each.
fn healthy(services: u64) -> Swarm {
    let world = synthetic_world(WorldSize { services, nodes: 10, tasks: services * 10 }, START);
    Swarm { sim: Sim::start(world, 1.0) }
}

fn paths(calls: &[Call]) -> Vec<&str> {
    calls.iter().map(|call| call.path.as_str()).collect()
}

#[tokio::test(start_paused = true)]
async fn the_checked_list_takes_five_calls_and_one_for_each_2000_tasks() {
    for services in [10, 300] {
        let swarm = healthy(services);
        let operator = swarm.at("node-1");
        let mut desk = Desk::open(&operator, SIZE);
        desk.wait("the services", 10, |text| text.contains("stack-0")).await;
        let calls = operator.calls();
        assert!(calls.len() as u64 <= 5 + services.div_ceil(200), "{services} services: {:?}", paths(&calls));
    }
}

#[tokio::test(start_paused = true)]
async fn a_console_that_nobody_uses_asks_twice_a_minute_and_for_sixty_logs() {
    let swarm = healthy(100);
    let operator = swarm.at("node-1");
    let mut desk = Desk::open(&operator, SIZE);
    desk.wait("the services", 10, |text| text.contains("stack-0")).await;
    desk.idle(180).await;
    assert!(desk.lines()[0].contains("read each minute"), "{}", desk.text());
    let before = operator.calls().len();
    desk.idle(300).await;
    let calls = operator.calls();
    // A log is read with its task, whose spec says what to mask.
    let (for_logs, lists): (Vec<_>, Vec<_>) = calls[before..].iter().partition(|call| call.path.contains("/tasks/"));
    assert!(lists.len() <= 10, "in five minutes: {lists:?}");
    assert!((5 * 60..=6 * 60).contains(&for_logs.len()), "{} logs in five or six rounds", for_logs.len());
    desk.press("down");
    assert!(desk.lines()[0].contains("live"), "{}", desk.text());
    desk.idle(11).await;
    assert!(operator.calls().len() >= calls.len() + 3, "after a key, tasks are read every 5 s and services every 10 s");
}

#[tokio::test(start_paused = true)]
async fn lists_without_news_change_no_cell() {
    let swarm = healthy(30);
    let operator = swarm.at("node-1");
    let mut desk = Desk::open(&operator, SIZE);
    desk.wait("the services", 10, |text| text.contains("stack-0")).await;
    desk.idle(30).await;
    let (then, shown, calls) = (desk.state().model.now, desk.buffer(), operator.calls().len());
    desk.idle(30).await;
    assert!(operator.calls().len() > calls);
    // Ages and the clock may change.
    let mut state = desk.state();
    state.model.now = then;
    desk.go_back_to(&state);
    assert_eq!(desk.buffer(), shown);
}
