//! Tests of a failed task's last words: which log line is chosen, where the line must not be stored, and how many log
//! requests are needed.

use std::sync::atomic::AtomicUsize;

use super::*;
use crate::process::machine::{self, Machine};
use crate::scripts::keys::Desk;

#[tokio::test(start_paused = true)]
async fn they_are_the_error_without_its_trace_its_wrapper_or_secrets() {
    let operator = Incident::deaf_redis().await.swarm.at("node-1");
    for (service, wanted) in [
        (API, "Error: connect ECONNREFUSED"),
        (WORKER, "cannot reach redis://worker:***@redis:6379/0"),
        (WEB, "dial tcp"),
    ] {
        let found = diagnosis(&operator, service).await;
        let words = found["last_words"].as_str().unwrap_or_default();
        assert!(words.contains(wanted) && !words.contains(['{', '\n']), "{found:#}");
    }
    for args in [&["why", WORKER][..], &["why", WORKER, "--json"], &["status"], &["status", "--json"]] {
        let said = operator.run(args).await;
        assert!(said.has(WORKER) && !said.has("hunter22"), "{said:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_report_has_them_only_on_request() {
    let operator = Incident::deaf_redis().await.swarm.at("node-1");
    for args in [&["report"][..], &["report", "--json"], &["report", "--logs"]] {
        let said = operator.run(args).await;
        assert_eq!(said.has("ECONNREFUSED"), args.contains(&"--logs"), "{said:?}");
    }
}

#[test]
fn they_are_kept_in_no_journal_and_no_local_log() {
    let machine =
        Machine::of(&format!("{}[[service]]\nname = 'bad'\nimage = 'REGISTRY/app:crashes'\n", machine::WORLD));
    // The disk journal holds the same records as the swarm journal would, and can be searched with `grep`.
    let pinnace = "pinnace --journal disk --log program.log --log-level debug";
    machine.says(&format!("{pinnace} why bad"), 1, "giving up");
    machine.says(&format!("{pinnace} apply shop --pin a=$A:crashes --ack"), 1, "giving up");
    machine.says("grep -rl /logs .", 0, "program.log");
    machine.says("grep -rl app:crashes .", 0, ".local/state");
    assert_eq!(machine.shell("grep -r 'giving up' .").out, "");
}

/// Returns the number of log requests that `status` makes, and the number that a console makes in its first 30 seconds.
async fn log_calls(failing: usize) -> [usize; 2] {
    let mut world = SHOP.replace("settled = \"2d\"", "settled = 40");
    for nth in 0..failing {
        writeln!(world, "[[service]]\nname = 'bad-{nth}'\nimage = '{HUB}/app:{CRASHING}'").unwrap();
    }
    let calls = Arc::new(AtomicUsize::new(0));
    let counted = Arc::clone(&calls);
    let operator = Swarm::of(&world).filtered("node-1", move |call| {
        counted.fetch_add(usize::from(call.path.ends_with("/logs")), Ordering::Relaxed);
        None
    });
    operator.run(&["status"]).await;
    let of_status = calls.swap(0, Ordering::Relaxed);
    let mut desk = Desk::open(&operator, (120, 40));
    desk.idle(30).await;
    desk.hang_up().await;
    [of_status, calls.load(Ordering::Relaxed)]
}

#[tokio::test(start_paused = true)]
async fn calls_for_logs_do_not_grow_with_the_failing_services() {
    assert_eq!(
        log_calls(0).await,
        [14, 14 + 4],
        "one for each task that runs, and again for the chart of the first stack"
    );
    let (few, many) = (log_calls(40).await, log_calls(160).await);
    assert!((14 + 1..=14 + 12).contains(&many[0]) && (1..=few[1]).contains(&many[1]), "{few:?}, then {many:?}");
}
