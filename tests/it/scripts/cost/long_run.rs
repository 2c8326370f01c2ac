//! Tests a console that stays open through hours of activity. Its memory use must stay bounded, and it must show the
//! same as a newly opened console.

use crate::scripts::keys::Desk;
use crate::scripts::*;

/// Returns the number of hours to simulate. Set `PINNACE_HOURS=24` to simulate a day.
fn hours() -> u64 {
    std::env::var("PINNACE_HOURS").ok().and_then(|text| text.parse().ok()).unwrap_or(2)
}

fn node(state: &str) -> Fault {
    Fault::Node { name: "node-3".to_owned(), to: state.to_owned() }
}

/// Simulates ten minutes with a deploy by another tool, a temporary node outage, and a broken event stream.
async fn ten_minutes(swarm: &Swarm, desk: &mut Desk, tag: &str) {
    let step = Duration::from_secs(3);
    swarm.deploy("shop_a", &format!("app:{tag}"));
    desk.idle_in_steps(40, step).await;
    swarm.fault(node("down"));
    desk.idle_in_steps(30, step).await;
    swarm.fault(node("up"));
    swarm.fault(Fault::EventsCut);
    desk.idle_in_steps(130, step).await;
}

#[tokio::test(start_paused = true)]
async fn a_console_that_is_open_for_hours_neither_grows_nor_goes_stale() {
    let swarm = Swarm::start();
    let operator = swarm.at("node-1");
    let mut desk = Desk::open(&operator, (120, 60));
    let mut sizes = Vec::new();
    for hour in 0..hours() {
        for tag in ["2", "1", "2", "bad", "2", "1"] {
            ten_minutes(&swarm, &mut desk, tag).await;
        }
        sizes.push(desk.size());
        assert!(hour == 0 || sizes[sizes.len() - 1] < sizes[0] * 11 / 10, "the state grows: {sizes:?}");
    }
    let mut fresh = Desk::open(&swarm.at("node-2"), (120, 60));
    // A console timestamps each message when it handles the message, so both consoles must keep running.
    tokio::join!(fresh.idle(60), desk.idle(60));
    desk.idle(1).await;
    assert_eq!(desk.services(), fresh.services());
}
