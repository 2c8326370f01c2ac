//! Tests of every state in which a swarm is unreachable or only partly working. The commands and the console must
//! distinguish the states, and say what to do.

use pinnace_core::world::Degradation;
use pinnace_tui::model::clusters::ClusterId;
use swarm_sim::Engine;

use crate::scripts::keys::Desk;
use crate::scripts::*;

/// The problem between the operator and the swarm.
#[derive(Clone)]
enum Trouble {
    /// The connection fails with this `errno`.
    Connect(i32),
    /// A server other than Docker answers every request with this status and body.
    Answer(u16, &'static str),
    /// Docker answers the ping, but answers every other request with this status and body.
    AfterPing(u16, &'static str),
    /// Docker has this version.
    Release(&'static str),
    /// The swarm itself has this fault.
    Swarm(Fault),
}

/// Returns each state's name, its cause, an excerpt of the error message, and an excerpt of the advice.
fn states() -> Vec<(&'static str, Trouble, &'static str, &'static str)> {
    use rustix::io::Errno;
    let connect = |errno: Errno| Trouble::Connect(errno.raw_os_error());
    vec![
        ("Docker is not installed, or the path is wrong", connect(Errno::NOENT), "does not exist", "installed"),
        ("you may not use the socket", connect(Errno::ACCESS), "permission denied for", "join the group"),
        ("the engine is stopped", connect(Errno::CONNREFUSED), "nothing is listening", "systemctl status docker"),
        ("the host does not answer", connect(Errno::HOSTUNREACH), "No route to host", "firewall"),
        (
            "another program listens there",
            Trouble::Answer(200, "<html>"),
            "not a Docker daemon",
            "another program listens",
        ),
        (
            "a web server answers there",
            Trouble::Answer(404, "<html>"),
            "not a Docker daemon",
            "another program listens",
        ),
        ("the engine is too old", Trouble::Release("19.03.15"), "is too old", "upgrade Docker"),
        (
            "the engine is too new",
            Trouble::AfterPing(
                400,
                r#"{"message":"client version 1.41 is too old. Minimum supported API version is 1.60"}"#,
            ),
            "no longer supports the API version",
            "update pinnace",
        ),
        (
            "a proxy or plugin filters the calls",
            Trouble::Answer(403, "Forbidden"),
            "is refused",
            "allow this call in the proxy",
        ),
        ("the engine is in no swarm", Trouble::Swarm(Fault::Inactive), "not in a swarm", "docker swarm init"),
        ("the engine is a worker", Trouble::Swarm(Fault::Worker), "is a worker", "connect to a manager"),
        ("the swarm is locked", Trouble::Swarm(Fault::Locked), "is locked", "docker swarm unlock"),
        (
            "the leader has just changed",
            Trouble::Answer(503, r#"{"message":"rpc error: code = Unavailable desc = node lost leader status"}"#),
            "just lost their leader",
            "pinnace tries again",
        ),
        ("the managers have no majority", Trouble::Swarm(Fault::QuorumLost), "sees no leader", "start managers"),
    ]
}

/// An operator whose swarm answers until the trouble begins.
struct Case {
    operator: Operator,
    trouble: Trouble,
    begun: Arc<AtomicBool>,
}

impl Case {
    fn new(trouble: Trouble) -> Self {
        let begun = Arc::new(AtomicBool::new(false));
        let (is_on, answer) = (Arc::clone(&begun), trouble.clone());
        let filter = move |call: &Call| match &answer {
            Trouble::AfterPing(..) if call.path.ends_with("/_ping") => None,
            Trouble::Answer(status, body) | Trouble::AfterPing(status, body) if is_on.load(Ordering::SeqCst) => {
                Some((*status, *body))
            }
            _ => None,
        };
        // A failure of the host or daemon also breaks connections that are already open.
        let (is_on, breaks) = (Arc::clone(&begun), matches!(trouble, Trouble::Connect(_)));
        let hook = move |_: &Call, _| if breaks && is_on.load(Ordering::SeqCst) { Act::Cut } else { Act::Pass };
        let mut operator = Swarm::start().connected("node-1", Box::new(hook), Box::new(filter));
        if let Trouble::Connect(errno) = trouble {
            let (wire, is_on) = (Arc::clone(&operator.wire), Arc::clone(&begun));
            let opener = Arc::new(move |_: &http::Uri| {
                if is_on.load(Ordering::SeqCst) { Err(io::Error::from_raw_os_error(errno)) } else { wire.connect() }
            });
            operator.given.cluster = cluster_at(&operator.wire.swarm.sim, EngineAddress::Memory(opener), false);
        }
        Self { operator, trouble, begun }
    }

    /// Starts the trouble, and cuts any open event streams.
    fn begin(&self) {
        self.begun.store(true, Ordering::SeqCst);
        let sim = &self.operator.wire.swarm.sim;
        if let Trouble::Release(version) = self.trouble {
            sim.with(|world| world.engine = Engine::release(version));
        }
        let fault = |fault| PlannedFault { after: 0.0, fault };
        let now = match &self.trouble {
            Trouble::Swarm(now) => now.clone(),
            Trouble::Connect(_) | Trouble::Answer(..) | Trouble::AfterPing(..) | Trouble::Release(_) => {
                Fault::EventsCut
            }
        };
        sim.with_faults(|world, faults| plan_fault(world, faults, fault(now))).unwrap();
        sim.with_faults(|world, faults| plan_fault(world, faults, fault(Fault::EventsCut))).unwrap();
    }
}

/// Removes line breaks and borders, so that a wrapped sentence can be matched.
fn flat(text: &str) -> String {
    text.split(|c: char| c.is_whitespace() || "│┃║".contains(c))
        .filter(|word| !word.is_empty())
        .collect::<Vec<_>>()
        .join(" ")
}

#[tokio::test(start_paused = true)]
async fn each_state_is_told_apart_with_what_to_do() {
    for (name, trouble, statement, advice) in states() {
        // If the trouble is there from the start, nothing is known about the swarm.
        let case = Case::new(trouble);
        case.begin();
        let said = case.operator.run(&["status"]).await.exit(4);
        assert!(said.err.contains(statement) && said.err.contains(advice), "{name}: {said:?}");
        assert_eq!(said.err.trim().lines().count(), 2, "{name}: one error and one hint: {said:?}");
        let mut desk = Desk::open(&case.operator, (120, 40));
        desk.wait(name, 60, |text| flat(text).contains(statement) && flat(text).contains(advice)).await;

        // If the trouble begins later, the console keeps showing the last data, with its age.
        let case = Case::new(case.trouble);
        let mut desk = Desk::open(&case.operator, (120, 40));
        desk.wait("first screen", 10, |text| text.contains("storefront")).await;
        desk.idle(30).await;
        case.begin();
        desk.wait(name, 90, |text| {
            let text = flat(text);
            text.contains("data is") && text.contains("storefront") && text.contains(statement)
        })
        .await;
    }
}

/// Returns the degradation that the console has detected in a responsive cluster, if any.
fn degradation(desk: &Desk) -> Option<Degradation> {
    desk.state().model.clusters[ClusterId::FIRST].world.degradation()
}

/// Waits until the header shows `label`, and checks that the banner describes the degradation without calling the data
/// stale.
async fn wait_for_limit(desk: &mut Desk, label: &str, seconds: u64) -> Degradation {
    desk.wait(label, seconds, |text| text.lines().next().is_some_and(|header| header.contains(label))).await;
    let limit = degradation(desk).unwrap_or_else(|| panic!("{}", desk.text()));
    let (text, said) = (flat(&desk.text()), limit.describe(0));
    assert!(text.contains(&said) && !text.contains("data is"), "no {said}:\n{text}");
    limit
}

/// Waits until the degradation is over, and checks that it does not return.
async fn wait_for_its_end(desk: &mut Desk, seconds: u64) {
    let began = Instant::now();
    while let Some(limit) = degradation(desk) {
        assert!(began.elapsed() < Duration::from_secs(seconds), "{limit:?}");
        desk.idle(1).await;
    }
    for _ in 0..60 {
        desk.idle(1).await;
        assert_eq!(degradation(desk), None, "{}", desk.text());
    }
}

/// A leader that has lost contact with the other managers still serves lists for a while, and no event reports the
/// loss.
async fn a_leader_is_cut_off() -> Degradation {
    let swarm = Swarm::start();
    let others = |to: &str| {
        for name in ["node-2", "node-3"] {
            swarm.fault(Fault::Node { name: name.to_owned(), to: to.to_owned() });
        }
    };
    let operator = swarm.at("node-1");
    let mut desk = Desk::open(&operator, (120, 40));
    desk.plan("2").await;
    let mut fleet = Desk::open(&swarm.at("node-1"), (200, 60));
    fleet.wait("first screen", 10, |text| text.contains("storefront")).await;
    others("down");
    let limit = wait_for_limit(&mut desk, "cut off", 13).await;
    fleet.wait("it beside the cluster too", 13, |text| text.matches("cut off").count() == 2).await;
    desk.press("s a");
    desk.wait("why it is not applied", 5, |text| text.matches("accepts no changes").count() >= 2).await;

    let said = operator.run(&["status"]).await.exit(1);
    assert!(
        said.out.contains("postgres-n1-a") && said.err.contains("cannot reach the managers node-2, node-3"),
        "{said:?}"
    );
    assert!(said.err.contains("connect to another manager") && said.err.contains("node-2 (10."), "{said:?}");
    assert_eq!(operator.run(&["status", "--json"]).await.exit(1).json()["degraded"]["state"], "cut off");
    let refused = operator.run(&["apply", "shop", "--pin", &format!("a={HUB}/app:2"), "--ack"]).await.exit(4);
    assert!(refused.err.contains("not started") && refused.err.contains("connect to another manager"), "{refused:?}");
    assert!(operator.writes().is_empty(), "nothing is sent that cannot work");

    // The leader steps down, and stops answering list requests.
    swarm.fault(Fault::QuorumLost);
    desk.wait("the end of the answers", 60, |text| {
        let text = flat(text);
        text.contains("data is") && text.contains("node-1 cannot reach the managers node-2, node-3, and has no leader")
    })
    .await;
    swarm.fault(Fault::QuorumBack);
    others("up");
    desk.idle(20).await;
    desk.wait("its answers", 20, |text| !text.contains("data is")).await;
    wait_for_its_end(&mut desk, 60).await;
    limit
}

/// The managers answer all list requests, but every write hangs.
async fn writes_hang() -> Degradation {
    let swarm = Swarm::start();
    let operator = swarm.at("node-1");
    let mut desk = Desk::open(&operator, (120, 40));
    desk.plan("2").await;
    swarm.fault(Fault::WritesHang { seconds: 20.0, applied_after: None, count: None });
    desk.idle(30).await;
    assert_eq!(degradation(&desk), None, "nobody knows it yet");
    desk.press("s a");
    let limit = wait_for_limit(&mut desk, "write failed", 60).await;
    desk.idle(120).await;
    assert_eq!(degradation(&desk).as_ref(), Some(&limit), "{}", desk.text());
    swarm.fault(Fault::WritesFine);
    // Another tool's edit arrives as an event, which proves that writes work again.
    swarm.deploy("shop_a", "app:2");
    wait_for_its_end(&mut desk, 5).await;
    limit
}

async fn answers_take_long() -> Degradation {
    let swarm = Swarm::start();
    let operator = swarm.at("node-1");
    let mut desk = Desk::open(&operator, (120, 40));
    desk.wait("first screen", 10, |text| text.contains("storefront")).await;
    desk.press("j");
    swarm.fault(Fault::SlowAnswers { seconds: 4.0 });
    let limit = wait_for_limit(&mut desk, "slow", 30).await;
    assert!(limit.describe(0).contains("responses have taken up to 4 s since"), "{limit:?}");
    let said = operator.run(&["status"]).await;
    assert!(said.err.contains("responses have taken up to 4 s since"), "{said:?}");
    // Even an idle console must drop the warning soon after the responses speed up.
    desk.idle(180).await;
    swarm.fault(Fault::SlowAnswers { seconds: 0.0 });
    wait_for_its_end(&mut desk, 30).await;
    limit
}

#[tokio::test(start_paused = true)]
async fn a_cluster_that_answers_says_what_it_cannot_do() {
    for (limit, statement, advice) in [
        (a_leader_is_cut_off().await, "accepts no changes", "connect to another manager"),
        (writes_hang().await, "did not confirm the change", "may still take effect"),
        (answers_take_long().await, "responses have taken up to", "check the load"),
    ] {
        assert!(limit.describe(0).contains(statement) && limit.hint().contains(advice), "{limit:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn answers_that_show_no_service_make_the_picture_no_younger() {
    let swarm = Swarm::start();
    let is_lost = Arc::new(AtomicBool::new(false));
    let lost = Arc::clone(&is_lost);
    let operator = swarm.filtered("node-1", move |call| {
        let is_own = call.path.ends_with("/info") || call.path.ends_with("/_ping");
        (lost.load(Ordering::SeqCst) && !is_own).then_some((503, r#"{"message":"The swarm does not have a leader."}"#))
    });
    let mut desk = Desk::open(&operator, (120, 40));
    desk.wait("first screen", 10, |text| text.contains("storefront")).await;
    is_lost.store(true, Ordering::SeqCst);
    desk.idle(130).await;
    assert!(desk.text().contains("data is 2m old") && desk.text().contains("nodes ???"), "{}", desk.text());
}

#[tokio::test(start_paused = true)]
async fn an_address_that_leads_to_another_swarm_later_is_refused() {
    let (first, second) = (Swarm::start(), Swarm::of(&format!("seed = 7\n{WORLD}")));
    let target = Arc::new(Mutex::new(Arc::clone(&first.sim)));
    let sim = Arc::clone(&target);
    let opener = Arc::new(move |_: &http::Uri| connect(&sim.lock().unwrap(), ServerKind::Engine(None)));
    let mut operator = first.at("node-1");
    operator.given.cluster = cluster_at(&first.sim, EngineAddress::Memory(opener), false);
    let mut desk = Desk::open(&operator, (200, 60));
    desk.wait("first screen", 10, |text| text.contains("storefront")).await;
    let shown = desk.services().len();
    *target.lock().unwrap() = Arc::clone(&second.sim);
    first.fault(serde_json::from_str(r#"{"kind":"daemon-gone"}"#).unwrap());
    desk.wait("the refusal", 60, |text| text.contains("belongs to a different swarm")).await;
    assert!(desk.services().len() == shown && !desk.text().contains("removed"), "{}", desk.text());
}

#[tokio::test(start_paused = true)]
async fn a_plan_for_a_cluster_that_does_not_answer_says_so_first() {
    let swarm = Swarm::start();
    swarm.deploy("shop_a", "app:nosuch");
    let mut desk = Desk::open(&swarm.at("node-1"), (80, 24));
    desk.wait("the failure", 60, |text| text.contains("No such image")).await;
    desk.press("/");
    desk.type_in("shop_a");
    desk.press("enter");
    desk.press("G");
    swarm.fault(Fault::QuorumLost);
    desk.wait("the end of the answers", 90, |text| text.contains("data is")).await;
    desk.press("R");
    desk.idle(30).await;
    assert!(desk.text().contains("Cluster sim is not responding; nothing can be applied now"), "{}", desk.text());
    desk.press("a");
    assert!(desk.text().contains("apply: cluster sim is not responding"), "{}", desk.text());
    swarm.fault(Fault::QuorumBack);
    desk.wait("the plan", 60, |text| text.contains("preview") && !text.contains("nothing can be applied")).await;
}
