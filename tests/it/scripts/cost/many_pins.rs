//! Measures the cost of planning many pins, in instructions counted by Valgrind's callgrind.

use std::fmt::Write as _;
use std::process::Command;

use crate::scripts::databases::nodes_and_registry;
use crate::scripts::{HUB, Swarm};

/// The environment variable that marks the run under callgrind. Its value is the number of pins.
const PINS: &str = "PINNACE_COUNTED_PINS";

fn instructions(pins: usize) -> u64 {
    let counted = Command::new("valgrind")
        .args(["--tool=callgrind", "--callgrind-out-file=/dev/null"])
        .args(["--toggle-collect=*::text_edits::edit", "--toggle-collect=*::planner::plan"])
        .arg(std::env::current_exe().unwrap())
        .args(["--ignored", "many_pins::"])
        .env(PINS, pins.to_string())
        .output()
        .unwrap();
    let report = String::from_utf8_lossy(&counted.stderr);
    assert!(counted.status.success(), "{report}");
    report.lines().find_map(|line| line.split_once("Collected : ")).unwrap().1.parse().unwrap()
}

#[tokio::test(start_paused = true)]
#[ignore = "needs valgrind"]
async fn ten_times_the_pins_cost_about_ten_times_as_much() {
    if let Ok(pins) = std::env::var(PINS) {
        let mut text = nodes_and_registry(1);
        let _ = writeln!(text, "[[image]]\nref = '{HUB}/app:1.0'\n[[image]]\nref = '{HUB}/app:1.1'");
        for nth in 0..pins.parse::<usize>().unwrap() {
            let _ = writeln!(
                text,
                "[[service]]\nname = 'big_s{nth}'\nstack = 'big'\nimage = '{HUB}/app:1.0'\npinned = true"
            );
        }
        Swarm::of(&text).at("node-1").run(&["plan", "big", "--update", "minor"]).await.exit(0);
        return;
    }
    let (few, many) = (instructions(10), instructions(100));
    assert!(few > 0 && many < 13 * few, "{few} instructions for 10 pins, {many} for 100");
}
