//! Tests of `pinnace logs` and the logs screen, with several tasks, a hanging node and a crash loop.

use pinnace_core::wire::v1::LogLineOutput;

use crate::scripts::keys::Desk;
use crate::scripts::*;

/// A stack with three tasks that each write one line per second, and a service whose tasks fail.
pub(crate) const CHATTY: &str = r#"
settled = 60.0
[[node]]
name = "node-1"
manager = true
[[node]]
name = "node-2"
manager = true
[[node]]
name = "node-3"
manager = true
[[registry]]
name = "r.example:5000"
insecure = true
[[image]]
ref = "r.example:5000/app:1"
[[image]]
ref = "r.example:5000/app:chatty"
behaviour = "chatty:1"
[[image]]
ref = "r.example:5000/app:loops"
behaviour = "exit-after:11:1"
[[service]]
name = "shop_web"
image = "r.example:5000/app:chatty"
replicas = 3
stack = "shop"
[[service]]
name = "shop_db"
image = "r.example:5000/app:1"
stack = "shop"
[[service]]
name = "worker"
image = "r.example:5000/app:loops"
[[service]]
name = "quiet"
image = "r.example:5000/app:1"
[service.spec.TaskTemplate.LogDriver]
Name = "none"
"#;

/// Returns each line's prefix, which holds the time and the task.
fn times(out: &str) -> Vec<&str> {
    out.lines().map(|line| &line[..23]).collect()
}

#[tokio::test(start_paused = true)]
async fn the_lines_of_all_tasks_are_merged_in_time() {
    let swarm = Swarm::of(CHATTY);
    let operator = swarm.at("node-1");
    let said = operator.run(&["logs", "shop_web", "--since", "10s"]).await;
    assert_eq!((said.code, said.err.as_str()), (Some(0), ""));
    assert!(times(&said.out).is_sorted() && said.out.lines().count() > 25, "{}", said.out);
    for slot in 1..=3 {
        assert!(said.out.contains(&format!(" shop_web.{slot}.")) && said.out.contains("@node-"), "{}", said.out);
    }
    let said = operator.run(&["logs", "stack/shop", "--grep", "READY"]).await;
    assert!(said.out.lines().count() == 1 && said.out.contains(" shop_db.1."), "{}", said.out);
    let said = operator.run(&["logs", "shop_web.2", "--since", "5s", "--json"]).await;
    let lines: Vec<LogLineOutput> = said.out.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    assert!(lines.len() >= 4 && lines.iter().all(|line| line.slot == Some(2) && line.stream == "stdout"), "{lines:?}");
}

#[tokio::test(start_paused = true)]
async fn what_cannot_be_printed_is_named() {
    let swarm = Swarm::of(CHATTY);
    let operator = swarm.at("node-1");
    let said = operator.run(&["logs", "shop_db", "--grep", "nothing"]).await;
    assert_eq!((said.code, said.out.as_str(), said.err.as_str()), (Some(0), "", "no match in 2 lines\n"));
    let said = operator.run(&["logs", "quiet"]).await;
    let warning =
        "warning: lines missing from quiet (Docker cannot read logs from the `none` log driver)\nno log lines\n";
    assert_eq!(said.err, warning);
    let said = operator.run(&["logs", "shop_web", "--since", "soon"]).await;
    assert!(said.code == Some(2) && said.err.contains("`soon` is not a time"), "{}", said.err);
    assert_eq!(operator.run(&["logs", "nosuch.1"]).await.code, Some(2));
}

#[tokio::test(start_paused = true)]
async fn a_node_that_hangs_does_not_hold_up_the_others() {
    let swarm = Swarm::of(CHATTY);
    swarm.fault(Fault::Node { name: "node-3".into(), to: "frozen".into() });
    let operator = swarm.at("node-1");
    let said = operator.run(&["logs", "shop_web", "--since", "30s"]).await.exit(1);
    assert!(said.took < Duration::from_secs(15), "{:?}", said.took);
    assert_eq!(said.err, "warning: lines missing from node-3 (does not answer)\n");
    assert!(said.out.contains("@node-1 ") && said.out.contains("@node-2 ") && !said.out.contains("@node-3 "));
    tokio::time::sleep(Duration::from_secs(20)).await;
    let said = operator.run(&["logs", "shop_web", "--since", "30s"]).await;
    assert_eq!(said.err, "warning: lines missing from node-3 (down)\n");
}

#[tokio::test(start_paused = true)]
async fn a_log_is_followed_in_order() {
    let swarm = Swarm::of(CHATTY);
    let operator = swarm.at("node-1");
    let kept = Arc::default();
    let args = ["pinnace", "logs", "shop_web", "--follow", "--since", "2s"];
    let verb = run_on(&args, Out::Kept(Arc::clone(&kept)), operator.given.clone());
    assert!(tokio::time::timeout(Duration::from_secs(30), verb).await.is_err(), "it goes on");
    let (out, err) = kept.lock().unwrap().clone();
    assert!(times(&out).is_sorted() && out.lines().count() > 80, "{out}{err}");
    let mut lines: Vec<&str> = out.lines().collect();
    lines.sort_unstable();
    lines.dedup();
    assert_eq!(lines.len(), out.lines().count(), "no line is printed twice");
}

#[tokio::test(start_paused = true)]
async fn a_stream_that_breaks_during_a_cut_loses_no_line() {
    let swarm = Swarm::of(CHATTY);
    let kept = Arc::default();
    let operator = swarm.at("node-1");
    let args = ["pinnace", "logs", "shop_web", "--follow", "--tail", "1"];
    let verb = run_on(&args, Out::Kept(Arc::clone(&kept)), operator.given.clone());
    let node = |to: &str| Fault::Node { name: "node-3".into(), to: to.into() };
    let faults = async {
        for (seconds, fault) in [(7, node("down")), (6, Fault::DaemonGone), (1, Fault::DaemonBack), (0, node("up"))] {
            tokio::time::sleep(Duration::from_secs(seconds)).await;
            swarm.fault(fault);
        }
    };
    let (ended, ()) = tokio::join!(tokio::time::timeout(Duration::from_secs(40), verb), faults);
    assert!(ended.is_err(), "it goes on");
    let (out, _) = kept.lock().unwrap().clone();
    let [steady, cut] = ["@node-1 ", "@node-3 "].map(|node| out.matches(node).count());
    assert!((35..=42).contains(&steady) && steady.abs_diff(cut) <= 1, "{out}");
}

#[tokio::test(start_paused = true)]
async fn more_services_than_streams_are_followed() {
    let service = |at: usize| {
        format!("[[service]]\nname = \"many_{at}\"\nimage = \"r.example:5000/app:chatty\"\nstack = \"many\"\n")
    };
    let swarm = Swarm::of(&(CHATTY.to_owned() + &(0..20).map(service).collect::<String>()));
    let (open, most) = (Arc::new(Mutex::new(BTreeMap::<String, u32>::new())), 16);
    let count = Arc::clone(&open);
    let operator = swarm.behind("node-1", move |call, when| {
        if call.path.ends_with("/logs") && when == When::Before {
            *count.lock().unwrap().entry(call.path.clone()).or_default() += 1;
        }
        Act::Pass
    });
    let kept = Arc::default();
    let args = ["pinnace", "logs", "many", "--follow", "--since", "1s"];
    let verb = run_on(&args, Out::Kept(Arc::clone(&kept)), operator.given.clone());
    assert!(tokio::time::timeout(Duration::from_secs(60), verb).await.is_err(), "it goes on");
    let (out, _) = kept.lock().unwrap().clone();
    for at in 0..20 {
        let lines = out.lines().filter(|line| line.contains(&format!(" many_{at}.1."))).count();
        assert!(lines > 40, "{lines} lines of {at}");
    }
    let streams = open.lock().unwrap().values().filter(|requests| **requests == 1).count();
    assert!(streams < most, "{streams} services have a stream, and one is for the others");
}

#[tokio::test(start_paused = true)]
async fn the_log_of_the_task_that_failed_is_two_keys_away() {
    let swarm = Swarm::of(CHATTY);
    let operator = swarm.at("node-1");
    let mut desk = Desk::open(&operator, (120, 40));
    desk.wait("the failing service", 20, |screen| screen.contains("needs attention")).await;
    desk.press("n l [");
    desk.wait("its last words", 20, |screen| {
        screen.contains("fatal: giving up with code 1")
            && screen.contains(", failed at ")
            && !screen.contains("reading")
    })
    .await;
    desk.press("W");
    desk.wait("the saved lines", 20, |screen| screen.contains("2 lines saved to ")).await;
    desk.press("]");
    desk.wait("the task after it", 20, |screen| screen.contains(", running since ")).await;
}

#[tokio::test(start_paused = true)]
async fn the_task_that_failed_a_moment_ago_is_the_last_one() {
    let last_words = |text: &str| {
        let line = text.lines().rfind(|line| line.contains("fatal: giving up"))?;
        line.split_whitespace().find(|word| word.matches(':').count() == 2).map(str::to_owned)
    };
    let swarm = Swarm::of(CHATTY);
    let operator = swarm.at("node-1");
    let mut desk = Desk::open(&operator, (120, 40));
    desk.wait("the failing service", 20, |screen| screen.contains("needs attention")).await;
    desk.press("n l");
    for _ in 0..4 {
        desk.wait("a crash", 30, |text| last_words(text).is_some()).await;
        let before = last_words(&desk.text());
        desk.wait("the next crash", 30, |text| last_words(text) != before).await;
        let newest = last_words(&desk.text());
        desk.press("[");
        desk.wait("its log", 1, |text| text.contains(", failed at ") && last_words(text) == newest).await;
        desk.press("q l");
    }
}

#[tokio::test(start_paused = true)]
async fn a_change_shows_the_last_lines_of_the_task_that_failed_first() {
    let swarm = Swarm::start();
    let operator = swarm.at("node-1");
    let mut desk = Desk::open(&operator, (120, 40));
    desk.plan("bad").await;
    desk.press("s a");
    desk.wait("the last lines", 60, |text| {
        text.contains("slot 1 on node-1 failed first; last log lines:")
            && text.contains("! fatal: giving up with code 3")
    })
    .await;
}

/// Returns a swarm whose service `long` has two tasks that write a line of `length` bytes every ten seconds: `xx…xend`.
fn with_long_lines(length: usize) -> Swarm {
    let image = format!("[[image]]\nref = '{HUB}/app:long'\nbehaviour = 'long-lines:{length}'\n");
    Swarm::of(&format!("{CHATTY}{image}[[service]]\nname = 'long'\nimage = '{HUB}/app:long'\nreplicas = 2\n"))
}

/// Connects to the simulator directly, because only direct connections break when its daemon stops.
fn connected_directly(swarm: &Swarm) -> Operator {
    let (mut operator, sim) = (swarm.at("node-1"), Arc::clone(&swarm.sim));
    let host = EngineAddress::Memory(Arc::new(move |_: &http::Uri| connect(&sim, ServerKind::Engine(None))));
    operator.given.cluster = cluster_at(&swarm.sim, host, false);
    operator
}

fn parsed(out: &str) -> Vec<LogLineOutput> {
    out.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

#[tokio::test(start_paused = true)]
async fn a_long_line_is_whole_and_found_across_its_cuts() {
    // Docker splits lines every 16,384 bytes. The last split falls inside the word `end`, or just after it.
    for length in [3 * 16_384 + 2, 16_384] {
        let operator = with_long_lines(length).at("node-1");
        let said = operator.run(&["logs", "long", "--since", "20s", "--grep", "xend", "--json"]).await.exit(0);
        let lengths: Vec<usize> = parsed(&said.out).iter().map(|line| line.text.len()).collect();
        assert_eq!((lengths, said.err.as_str()), (vec![length; 4], ""));
    }
}

#[tokio::test(start_paused = true)]
async fn a_line_above_the_limit_says_where_it_is_cut() {
    let operator = with_long_lines(2_000_000).at("node-1");
    let said = operator.run(&["logs", "long.1", "--since", "10s"]).await.exit(0);
    assert!(said.out.ends_with("x… (cut at 1 MB; 2 MB in all)\n") && said.out.lines().count() == 1);
    let said = operator.run(&["logs", "long.1", "--since", "10s", "--grep", "xend"]).await.exit(0);
    assert!(said.out.is_empty() && said.err.contains("only the first 1 MB of each line was searched"), "{}", said.err);
}

#[tokio::test(start_paused = true)]
async fn long_lines_are_followed_through_a_reconnect_each_once() {
    let swarm = with_long_lines(50_000);
    let operator = connected_directly(&swarm);
    let kept = Arc::default();
    let args = ["pinnace", "logs", "long", "--follow", "--since", "20s", "--json"];
    let verb = run_on(&args, Out::Kept(Arc::clone(&kept)), operator.given.clone());
    let outage = async {
        for (seconds, fault) in [(15, Fault::DaemonGone), (25, Fault::DaemonBack)] {
            tokio::time::sleep(Duration::from_secs(seconds)).await;
            swarm.fault(fault);
        }
        tokio::time::sleep(Duration::from_secs(20)).await;
    };
    tokio::select! { exit = verb => panic!("{exit:?}"), () = outage => {} }
    let (out, err) = kept.lock().unwrap().clone();
    assert!(err.contains("lines missing from long"), "the stream broke: {err}");
    let lines = parsed(&out);
    assert!(lines.iter().all(|line| line.text.len() == 50_000));
    let times: Vec<i64> = lines.iter().filter(|line| line.slot == Some(1)).map(|line| line.at.unwrap().0).collect();
    let is_next = |pair: &[i64]| (9000..11_000).contains(&(pair[1] - pair[0]));
    assert!(times.len() >= 7 && times.windows(2).all(is_next), "{times:?}");
}

#[tokio::test(start_paused = true)]
async fn the_console_finds_a_word_across_the_cut_of_a_long_line() {
    let operator = with_long_lines(16_384 + 2).at("node-1");
    let mut desk = Desk::open(&operator, (120, 40));
    desk.wait("the service", 20, |screen| screen.contains("long")).await;
    desk.press("/");
    desk.key_in("long\n");
    desk.press("l &");
    desk.key_in("xend\n");
    desk.wait("the lines with the word", 20, |screen| screen.contains("xxxxxxxx…")).await;
    desk.press("w");
    desk.wait("the end of a line", 20, |screen| screen.replace([' ', '\n'], "").contains("xxend")).await;
}

/// Returns a swarm whose service `busy` has logged a line every 10 ms in each task for eleven minutes. Each task logged
/// one error near its start.
fn with_busy_log(replicas: u32) -> Swarm {
    let variables = "['SIM_LOGS_EVERY=10 GET /x 200', 'SIM_LOGS_EVERY_B=1000@20..21 payment failed']";
    let service =
        format!("[[service]]\nname = 'busy'\nimage = '{HUB}/app:1'\nreplicas = {replicas}\nenv = {variables}\n");
    Swarm::of(&(CHATTY.replace("settled = 60.0", "settled = 660.0") + &service))
}

#[tokio::test(start_paused = true)]
async fn a_period_is_read_in_full_however_many_lines_it_has() {
    for (replicas, range) in [(1, "--since=1h"), (2, "--tail=all")] {
        let said = with_busy_log(replicas).at("node-1").run(&["logs", "busy", range]).await.exit(0);
        assert_eq!((said.out.matches("payment failed").count(), said.err.as_str()), (replicas as usize, ""));
        assert!(times(&said.out).is_sorted() && said.out.lines().count() > 60_000 * replicas as usize);
    }
}

#[tokio::test(start_paused = true)]
async fn the_default_range_says_that_it_left_lines_out() {
    let operator = with_busy_log(1).at("node-1");
    let said = operator.run(&["logs", "busy", "--grep", "payment"]).await.exit(0);
    assert!(said.err.contains("only the last 1000 lines of each task were read"), "{}", said.err);
    assert_eq!(operator.run(&["logs", "busy", "--tail", "5"]).await.exit(0).err, "");

    let mut desk = Desk::open(&operator, (80, 24));
    desk.wait("the service", 20, |screen| screen.contains("busy")).await;
    desk.press("/");
    desk.key_in("busy\n");
    desk.press("l");
    desk.wait("the limit", 20, |screen| screen.contains("following · last 1")).await;
}

#[tokio::test(start_paused = true)]
async fn lines_that_a_long_break_lost_are_named() {
    for (seconds, is_lost) in [(4, false), (30, true)] {
        let swarm = with_busy_log(3);
        let kept = Arc::default();
        let args = ["pinnace", "logs", "busy", "--follow", "--tail", "1", "--grep", "payment"];
        let operator = connected_directly(&swarm);
        let verb = run_on(&args, Out::Kept(Arc::clone(&kept)), operator.given.clone());
        let outage = async {
            for (seconds, fault) in [(13, Fault::DaemonGone), (seconds, Fault::DaemonBack)] {
                tokio::time::sleep(Duration::from_secs(seconds)).await;
                swarm.fault(fault);
            }
            tokio::time::sleep(Duration::from_secs(20)).await;
        };
        tokio::select! { exit = verb => panic!("{exit:?}"), () = outage => {} }
        let (_, err) = kept.lock().unwrap().clone();
        assert_eq!(err.contains("lines missing from busy (only 1000 lines"), is_lost, "{seconds}: {err}");
    }
}
