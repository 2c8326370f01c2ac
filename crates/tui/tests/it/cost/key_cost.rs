//! Measures the cost of handling a key and drawing its frame. Valgrind's callgrind counts instructions, so that a slow
//! machine cannot fail the test.

use std::process::Command;

use pinnace_core::swarm::TaskState;
use pinnace_tui::app::State;
use pinnace_tui::app::update::{follow_up, is_behind};
use ratatui::Terminal;
use ratatui::backend::TestBackend;

use crate::fixture::{self, One, console, press, six_nodes};

/// The environment variable that marks the run under callgrind. Its value gives the number of services, and whether
/// they fail.
const WORLD: &str = "PINNACE_COUNTED_WORLD";

#[inline(never)]
fn counted_keys(state: &mut State) {
    let mut terminal = Terminal::new(TestBackend::new(120, 40)).unwrap();
    for key in ["j", "k"] {
        press(state, key);
        terminal.draw(|frame| pinnace_tui::app::view::view(frame, state)).unwrap();
    }
}

fn press_keys_in(services: usize, are_failing: bool) {
    let service = |at: usize| {
        // Names of equal length make the small and large swarms look alike on screen. Small groups expose any work that
        // is done per group.
        let stack = format!("s{:03}", at / 5);
        let one = One::new(&format!("{stack}_x{at:04}"), "r.example/app:1", 1).stack(&stack);
        if are_failing {
            one.task("mgr-1", TaskState::Rejected, 60, "No such image: r.example/app:1")
        } else {
            one.up("mgr-1", 3600)
        }
    };
    let mut state = console(120, 40, fixture::seen((1..=services).map(service).collect(), six_nodes(), Vec::new()));
    press(&mut state, "j j k");
    while is_behind(&state) {
        follow_up(&mut state);
    }
    counted_keys(&mut state);
}

/// Runs this test again under callgrind, and returns the number of instructions spent on the keys.
fn instructions(services: usize, are_failing: bool) -> u64 {
    let counted = Command::new("valgrind")
        .args(["--tool=callgrind", "--callgrind-out-file=/dev/null", "--toggle-collect=*::counted_keys"])
        .arg(std::env::current_exe().unwrap())
        .args(["--ignored", "key_cost::"])
        .env(WORLD, format!("{services} {are_failing}"))
        .output()
        .unwrap();
    let report = String::from_utf8_lossy(&counted.stderr);
    assert!(counted.status.success(), "{report}");
    report.lines().find_map(|line| line.split_once("Collected : ")).unwrap().1.parse().unwrap()
}

#[test]
#[ignore = "needs valgrind"]
fn ten_times_the_services_make_a_key_at_most_a_tenth_dearer() {
    if let Ok(world) = std::env::var(WORLD) {
        let (services, failing) = world.split_once(' ').unwrap();
        return press_keys_in(services.parse().unwrap(), failing.parse().unwrap());
    }
    for (failing, what) in [(false, "healthy"), (true, "failing")] {
        // Both swarms have more groups than the screen has lines.
        let (few, many) = (instructions(400, failing), instructions(4000, failing));
        println!("{what}: {few} instructions with 400 services, {many} with 4,000");
        assert!(few > 0 && many <= few + few / 10);
    }
}
