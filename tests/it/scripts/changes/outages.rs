//! Tests of outages during a change: a daemon restart, a full disk, and writes that return status 500 but may still be
//! applied later. No update may be lost or sent twice.

use std::cell::RefCell;
use std::process::Command;

use serde_json::json;

use crate::scripts::keys::Desk;
use crate::scripts::*;
use crate::support::sample;

/// How long the daemon is down. A change gives up after two minutes.
const AWAY: Duration = Duration::from_secs(20);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Outage {
    /// The daemon restarts before it receives the write.
    RestartBefore,
    /// The daemon restarts after it receives the write, so the response is lost.
    RestartAfter,
    /// The write returns status 500, and is never applied.
    Refused,
    /// The write returns status 500, but is applied seconds later.
    Late,
    /// The managers lose quorum as the write arrives, and regain it later.
    QuorumLost,
    /// Another manager becomes the leader as the write arrives.
    LeaderMoved,
    /// For a while, the daemon stalls in the middle of each response.
    Stalled,
}

impl Outage {
    const ALL: [Self; 7] = [
        Self::RestartBefore,
        Self::RestartAfter,
        Self::Refused,
        Self::Late,
        Self::QuorumLost,
        Self::LeaderMoved,
        Self::Stalled,
    ];

    /// Returns the fault that starts this outage, and the fault that ends it, if one is needed. Restarts use no fault.
    fn faults(self) -> Option<(Fault, Option<Fault>)> {
        let stall = |path: &str| Fault::Stall { path: path.to_owned() };
        Some(match self {
            Self::RestartBefore | Self::RestartAfter => return None,
            Self::Refused => (Fault::WritesHang { seconds: 1.0, applied_after: None, count: Some(1) }, None),
            Self::Late => (Fault::WritesHang { seconds: 1.0, applied_after: Some(4.0), count: Some(1) }, None),
            Self::QuorumLost => (Fault::QuorumLost, Some(Fault::QuorumBack)),
            Self::LeaderMoved => (Fault::Elect { node: "node-2".to_owned() }, None),
            Self::Stalled => (stall("/"), Some(stall(""))),
        })
    }
}

/// Starts an operator whose daemon fails once, at this write.
fn behind(swarm: &Swarm, nth: usize, outage: Outage) -> Operator {
    behind_from(swarm, outage, move |call| call.nth == Some(nth))
}

/// Starts an operator whose daemon fails once, at the first call that matches `is_due`.
fn behind_from(swarm: &Swarm, outage: Outage, is_due: impl Fn(&Call) -> bool + Send + Sync + 'static) -> Operator {
    let (sim, back) = (swarm.clone(), Mutex::new(None::<Instant>));
    swarm.behind("node-1", move |call, when| {
        let mut back = back.lock().unwrap();
        if back.is_some_and(|back| Instant::now() < back) {
            return Act::Cut;
        }
        if !is_due(call) || back.is_some() {
            return Act::Pass;
        }
        if let Some((fault, end)) = outage.faults() {
            if when == When::Before {
                sim.fault(fault);
                *back = Some(Instant::now());
                if let Some(fault) = end {
                    let end = PlannedFault { after: AWAY.as_secs_f64(), fault };
                    sim.sim.with_faults(|world, faults| plan_fault(world, faults, end)).unwrap();
                }
            }
            return Act::Pass;
        }
        if (outage == Outage::RestartBefore) != (when == When::Before) {
            return Act::Pass;
        }
        *back = Some(Instant::now() + AWAY);
        Act::Cut
    })
}

#[tokio::test(start_paused = true)]
async fn a_change_survives_an_outage_at_every_write() {
    let pins = ["a", "b"].map(|member| format!("{member}={HUB}/app:2"));
    let apply = ["apply", "shop", "--pin", &pins[0], "--pin", &pins[1], "--settle", "0", "--json"];
    let undisturbed = Swarm::start().at("node-1");
    undisturbed.run(&apply).await.exit(0);
    let writes: Vec<String> = undisturbed.writes().iter().map(Call::what).collect();
    for ((at, write), outage) in sample::pairs(writes.iter().enumerate(), Outage::ALL, 6) {
        let swarm = Swarm::start();
        let old: Vec<String> = swarm.tasks(&["shop_a", "shop_b"]).await.into_iter().map(|(_, id, _)| id).collect();
        let operator = behind(&swarm, at + 1, outage);
        let said = operator.run(&apply).await;
        let context = format!("{outage:?} at write {} ({write}): {said:?}", at + 1);
        if at == 0 && said.code == Some(4) {
            // The record is written first. If that write fails, the change does not start.
            assert!(operator.calls().iter().all(|call| call.service().is_none()), "{context}");
            continue;
        }
        assert_eq!(said.code, Some(0), "{context}");
        assert_eq!(said.json()["units"], json!(["done", "done"]), "{context}");
        // The last write ends the change, possibly before the outage is over.
        tokio::time::sleep(AWAY).await;
        let (_, new) = swarm.image("app:2");
        for service in ["shop_a", "shop_b"] {
            // Expect the old task and its replacement. A second update would have left a third task.
            let filters = format!(r#"{{"service":["{service}"]}}"#);
            let (_, tasks) = swarm.ask("node-2", Method::GET, "/tasks", &[("filters", &filters)]).await;
            let tasks: Vec<Value> = serde_json::from_str(&tasks).unwrap();
            let fresh = tasks.iter().filter(|task| !old.iter().any(|id| task["ID"] == json!(id))).count();
            assert_eq!((tasks.len(), fresh), (2, 1), "{context}");
        }
        assert!(swarm.tasks(&["shop_a", "shop_b"]).await.iter().all(|(.., image)| *image == new), "{context}");
        let history = swarm.at("node-3").run(&["history", "shop", "--json"]).await.exit(0).json();
        assert_eq!(history["changes"][0]["outcome"], "done", "{context}");
        assert_eq!(history.get("events"), None, "all of it was ours: {context}");
    }
}

/// The phase of a change in which an outage begins.
#[derive(Clone, Copy, Debug)]
enum Phase {
    Claim,
    Update,
    Converge,
    Settle,
}

/// Updates a service from the console, with an outage that begins in `phase`. Returns every screen shown until the
/// change ends.
async fn screens_during(outage: Outage, phase: Phase) -> Vec<String> {
    let swarm = Swarm::start();
    let is_due = Arc::new(AtomicBool::new(false));
    let due = Arc::clone(&is_due);
    let operator = behind_from(&swarm, outage, move |call| match phase {
        Phase::Claim => call.what() == "claim",
        Phase::Update => call.service().is_some(),
        Phase::Converge | Phase::Settle => due.load(Ordering::SeqCst),
    });
    let mut desk = Desk::configured(&operator.given, (130, 24), "settle_seconds = 6\n");
    desk.wait("the first screen", 10, |text| text.contains("storefront")).await;
    desk.press("/");
    desk.type_in("shop_a");
    desk.press("enter g g G I");
    desk.wait("the tags", 10, |text| text.contains(" tags")).await;
    desk.type_in("2");
    desk.press("enter");
    desk.wait("the plan", 10, |text| text.contains("preview")).await;
    desk.press("w a");
    let sign = if matches!(phase, Phase::Settle) { " watching" } else { " restarting on" };
    let screens = RefCell::new(Vec::new());
    desk.wait("the outcome", 240, |text| {
        is_due.fetch_or(text.contains(sign), Ordering::SeqCst);
        screens.borrow_mut().push(text.to_owned());
        text.contains("Done.")
    })
    .await;
    let (_, new) = swarm.image("app:2");
    let tasks = swarm.tasks(&["shop_a"]).await;
    assert!(matches!(&tasks[..], [(.., image)] if *image == new), "{outage:?} in {phase:?}: {tasks:?}");
    let history = swarm.at("node-3").run(&["history", "shop", "--json"]).await.exit(0).json();
    assert_eq!(history["changes"][0]["outcome"], "done", "{outage:?} in {phase:?}");
    assert_eq!(history.get("events"), None, "an update without an entry: {outage:?} in {phase:?}");
    screens.into_inner()
}

#[tokio::test(start_paused = true)]
async fn the_screen_says_what_is_true_in_each_outage_and_phase() {
    let unconfirmed = "did not confirm the change";
    let outages = [
        (Outage::RestartBefore, "the connection to demo broke"),
        (Outage::RestartAfter, "the connection to demo broke"),
        (Outage::Refused, unconfirmed),
        (Outage::Late, unconfirmed),
        (Outage::QuorumLost, "this manager sees no leader"),
        (Outage::LeaderMoved, " live "),
        (Outage::Stalled, "no answer within"),
    ];
    let phases = [Phase::Claim, Phase::Update, Phase::Converge, Phase::Settle];
    for ((outage, said), phase) in sample::pairs(outages, phases, 5) {
        let screens = screens_during(outage, phase).await;
        let with = |words: &str| screens.iter().find(|text| text.contains(words));
        assert!(with(said).is_some(), "{outage:?} in {phase:?}: nothing says `{said}`");
        // These messages would be wrong: this console owns the change, and a stalled daemon does not answer reads
        // either.
        for wrong in ["running elsewhere", "unfinished", "answers reads but not writes"] {
            assert_eq!(with(wrong), None, "{outage:?} in {phase:?}");
        }
    }
}

/// The page size. On a full disk, a file can still grow to the end of its last page.
const PAGE: usize = 4096;

/// A small, separate file system. Creating one requires root.
struct SmallDisk(tempfile::TempDir);

impl SmallDisk {
    fn new() -> Option<Self> {
        let folder = tempfile::tempdir().unwrap();
        let mounted =
            Command::new("mount").args(["-t", "tmpfs", "-o", "size=64k", "tmpfs"]).arg(folder.path()).output();
        mounted.is_ok_and(|done| done.status.success()).then(|| Self(folder))
    }

    /// Fills the disk. Also pads the local log with a junk line, so that its last page has no room left.
    fn fill(folder: &Path) {
        for file in std::fs::read_dir(folder.join("state")).unwrap().map(|file| file.unwrap().path()) {
            if file.extension().is_some_and(|end| end == "jsonl") {
                let mut text = std::fs::read(&file).unwrap();
                text.resize(text.len().next_multiple_of(PAGE) + PAGE - 1, b'x');
                text.push(b'\n');
                std::fs::write(&file, text).unwrap();
            }
        }
        let mut size = 1 << 16;
        let mut text = Vec::new();
        while size > 0 {
            text.resize(text.len() + size, b'x');
            if std::fs::write(folder.join("fill"), &text).is_err() {
                text.truncate(text.len() - size);
                size /= 2;
            }
        }
    }
}

impl Drop for SmallDisk {
    fn drop(&mut self) {
        let _ = Command::new("umount").arg(self.0.path()).output();
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "needs root"]
async fn a_disk_that_fills_in_the_middle_loses_nothing() {
    let disk = SmallDisk::new().expect("a small disk can be mounted");
    let folder = disk.0.path().to_owned();
    let swarm = Swarm::start();
    let filled = folder.clone();
    let mut operator = swarm.behind("node-1", move |call, when| {
        if when == When::Before && call.service().is_some() && !filled.join("fill").exists() {
            SmallDisk::fill(&filled);
        }
        Act::Pass
    });
    operator.given.state = folder.join("state");
    let pins = ["a", "b"].map(|member| format!("{member}={HUB}/app:2"));
    let said = operator.run(&["apply", "shop", "--pin", &pins[0], "--pin", &pins[1], "--settle", "0"]).await.exit(0);
    assert!(said.out.contains("the change continues, but this machine cannot write its local log"), "{}", said.out);
    let updates = operator.calls().into_iter().filter(Call::landed).count();
    assert_eq!(updates, 2);

    // A change must be written to the journal before it starts, so no new change starts on a full disk.
    let back = ["rollback", "shop", "--settle", "0", "--ack"];
    let refused = operator.run(&back).await.exit(3);
    assert!(
        refused.err.contains("could not be recorded in the journal") && refused.err.contains("free some disk space"),
        "{}",
        refused.err
    );
    assert_eq!(operator.calls().into_iter().filter(Call::landed).count(), 2);

    std::fs::remove_file(folder.join("fill")).unwrap();
    operator.run(&["history", "shop"]).await.exit(0);
    let mut files = std::fs::read_dir(folder.join("state")).unwrap().map(|file| file.unwrap().path());
    assert!(files.all(|file| file.extension().is_none_or(|end| end != "torn")), "what did not fit left no torn line");
    operator.run(&back).await.exit(0);
}

#[tokio::test(start_paused = true)]
async fn a_torn_and_damaged_local_log_is_reported_and_loses_no_change() {
    let swarm = Swarm::start();
    let operator = swarm.at("node-1");
    let before = swarm.spec("shop_a").await;
    operator.run(&["apply", "shop", "--pin", &format!("a={HUB}/app:2"), "--settle", "0"]).await.exit(0);
    let files = std::fs::read_dir(&operator.given.state).unwrap().map(|file| file.unwrap().path());
    let log = files.into_iter().find(|file| file.extension().is_some_and(|end| end == "jsonl")).unwrap();
    let mut text = std::fs::read(&log).unwrap();
    text.truncate(text.len() - 20);
    text[40] ^= 1;
    std::fs::write(&log, text).unwrap();

    let checked = operator.run(&["journal", "check"]).await.exit(0);
    assert!(checked.err.contains("moved an incomplete last line"), "{checked:?}");
    assert!(checked.err.contains(".jsonl:1: line skipped"), "{checked:?}");
    let history = operator.run(&["history", "shop", "--json"]).await.exit(0);
    assert!(history.err.contains(".jsonl:1: line skipped"), "{history:?}");
    assert_eq!(history.json()["changes"][0]["outcome"], "done");
    operator.run(&["rollback", "shop", "--settle", "0", "--ack"]).await.exit(0);
    assert_eq!(swarm.spec("shop_a").await, before);
}
