//! Limits on the console's requests and drawing. The tests count calls and cells, so that a slow machine cannot fail
//! them.

use std::sync::atomic::{AtomicUsize, Ordering};

use swarm_sim::{WorldSize, synthetic_world};

use crate::scripts::keys::Desk;
use crate::scripts::*;

const SIZE: (u16, u16) = (200, 60);

/// Starts a healthy swarm with this number of services, each with ten tasks.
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
async fn a_console_that_nobody_uses_asks_twice_a_minute_and_for_a_fixed_number_of_logs() {
    let logs = std::sync::Arc::new(AtomicUsize::new(0));
    let counted = std::sync::Arc::clone(&logs);
    let operator = healthy(100).filtered("node-1", move |call| {
        counted.fetch_add(usize::from(call.path.ends_with("/logs")), Ordering::Relaxed);
        None
    });
    let mut desk = Desk::open(&operator, SIZE);
    desk.wait("the services", 10, |text| text.contains("stack-0")).await;
    desk.idle(180).await;
    assert!(desk.lines()[0].contains("polled every minute"), "{}", desk.text());
    let before = operator.calls().len();
    logs.store(0, Ordering::Relaxed);
    desk.idle(300).await;
    let calls = operator.calls();
    assert!(calls.len() - before <= 10, "in five minutes: {:?}", &calls[before..]);
    // A round may exceed 120 logs, because its last service may have up to eight. The open chart adds eight logs for
    // each of its rows.
    let logs = logs.load(Ordering::Relaxed);
    assert!((5 * 120..=6 * (127 + 16 * 8)).contains(&logs), "{logs} logs in five or six rounds");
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
    // The chart follows the clock, so only the rows above it are compared.
    let list = |desk: &Desk| {
        let rows = desk.lines().iter().position(|line| line.contains("LAST MINUTE")).unwrap();
        desk.buffer().content[..rows * usize::from(SIZE.0)].to_vec()
    };
    let (then, shown, calls) = (desk.state().model.now, list(&desk), operator.calls().len());
    desk.idle(30).await;
    assert!(operator.calls().len() > calls);
    // Turn the clock back, because the displayed time and ages are allowed to change.
    let mut state = desk.state();
    state.model.now = then;
    desk.go_back_to(&state);
    assert!(list(&desk) == shown, "{}", desk.text());
}
