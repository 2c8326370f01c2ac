//! Tests of the console's list of all clusters. A problem in a second swarm is shown, and is rolled back only in that
//! swarm. An image can also be replaced in all swarms at once.

use super::several_clusters::{cluster_at as cluster_of, hanging, refusing};
use crate::scripts::keys::Desk;
use crate::scripts::*;

/// A swarm with one service. Every swarm in these tests uses the same service name.
const SHOP: &str = r#"
settled = 120.0
[[node]]
name = "node-1"
manager = true
[[node]]
name = "node-2"
manager = true
[[registry]]
name = "r.example:5000"
insecure = true
[[image]]
ref = "r.example:5000/app:1"
[[image]]
ref = "r.example:5000/app:2"
[[service]]
name = "shop_web"
image = "r.example:5000/app:1"
pinned = true
labels = { "com.docker.stack.namespace" = "shop" }
"#;

#[tokio::test(start_paused = true)]
async fn trouble_in_another_cluster_is_seen_and_rolled_back_by_keys() {
    for size in [(80, 24), (120, 40)] {
        let (prod, edge) = (Swarm::of(SHOP), Swarm::of(&format!("seed = 2\n{SHOP}")));
        let (here, there) = (prod.at("node-1"), edge.at("node-1"));
        let before = [prod.spec("shop_web").await, edge.spec("shop_web").await];
        edge.deploy("shop_web", "app:nosuch");
        let given = [("prod", &here.given), ("edge", &there.given)];
        let mut desk = Desk::over(&given, size, "settle_seconds = 0\n");
        desk.wait("the first cluster", 10, |text| text.contains("1 service up")).await;
        assert!(!desk.text().contains("nosuch"), "{}", desk.text());
        desk.press("c");
        let is_listed = |text: &str| text.contains("edge cluster") && text.contains("No such image");
        desk.wait("the trouble in the other cluster", 30, is_listed).await;
        roll_back_the_next(&mut desk).await;
        desk.wait("both clusters", 30, |text| text.contains("prod cluster") && text.contains("edge cluster")).await;
        assert_eq!([prod.spec("shop_web").await, edge.spec("shop_web").await], before, "{size:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn the_flat_list_has_the_trouble_of_all_clusters_and_names_one_that_is_silent() {
    for size in [(80, 24), (120, 40)] {
        let [prod, edge] = swarms();
        let is_silent = Arc::new(AtomicBool::new(false));
        let silent = Arc::clone(&is_silent);
        let there = edge.behind("node-1", move |_, _| if silent.load(Ordering::SeqCst) { Act::Cut } else { Act::Pass });
        let here = prod.at("node-1");
        let before = [prod.spec("shop_web").await, edge.spec("shop_web").await];
        edge.deploy("shop_web", "app:nosuch");
        let given = [("prod", &here.given), ("edge", &there.given)];
        let mut desk = Desk::over(&given, size, "settle_seconds = 0\n");
        desk.wait("the first cluster", 10, |text| text.contains("1 service up")).await;
        desk.press("f");
        let has_row = |text: &str| text.lines().any(|line| line.contains("shop_web") && line.contains(" edge "));
        let is_listed =
            |text: &str| has_row(text) && text.contains("No such image") && text.contains("prod cluster  1");
        desk.wait("the trouble in the other cluster", 30, is_listed).await;
        roll_back_the_next(&mut desk).await;
        desk.wait("no trouble", 30, |text| text.matches("cluster  1 service healthy").count() == 2).await;
        assert_eq!([prod.spec("shop_web").await, edge.spec("shop_web").await], before, "{size:?}");
        is_silent.store(true, Ordering::SeqCst);
        desk.wait("the silence", 300, |text| text.contains("edge cluster  no answer for")).await;
    }
}

/// Returns a swarm with more stacks than fit on the screen, each with two services and a change by pinnace. In the last
/// stack, another tool has deleted one service, and moved the other service off its pinned image.
async fn with_a_deleted_service(stacks: usize) -> Swarm {
    let services = (10..10 + stacks).map(|at| {
        let service = |name: char| {
            format!(
                "[[service]]\nname = \"s{at}_{name}\"\nimage = \"r.example:5000/app:1\"\npinned = true\n\
                 labels = {{ \"com.docker.stack.namespace\" = \"s{at}\" }}\n"
            )
        };
        service('a') + &service('b')
    });
    let edge = Swarm::of(&format!("seed = 2\n{SHOP}{}", services.collect::<String>()));
    let there = edge.at("node-2");
    for at in 10..10 + stacks {
        let pins = ["--pin", "a=r.example:5000/app:2", "--pin", "b=r.example:5000/app:2"];
        let group = format!("s{at}");
        there.run(&[&["apply", &group, "--settle", "0", "--ack"], &pins[..]].concat()).await.exit(0);
    }
    let last = 9 + stacks;
    edge.deploy(&format!("s{last}_a"), "app:1");
    edge.ask("node-2", Method::DELETE, &format!("/services/s{last}_b"), &[]).await;
    tokio::time::sleep(Duration::from_secs(60)).await;
    edge
}

#[tokio::test(start_paused = true)]
async fn a_deleted_service_counts_in_a_cluster_whose_rows_are_not_on_the_screen() {
    let (prod, edge) = (Swarm::of(SHOP), with_a_deleted_service(12).await);
    for key in ["", "c", "f"] {
        let (here, there) = (prod.at("node-1"), edge.at("node-1"));
        let mut desk = Desk::over(&[("prod", &here.given), ("edge", &there.given)], (120, 30), "");
        desk.wait("the first cluster", 10, |text| text.contains("1 service up")).await;
        desk.press(key);
        desk.idle(2).await;
        desk.press("home");
        let is_counted = |text: &str| match key {
            "" => is_listed(text, "edge", "✖ 1"),
            "c" => text.contains("edge cluster  1 of 25 needs attention"),
            _ => text.lines().any(|line| line.contains("s21_b") && line.contains("missing")),
        };
        desk.wait("the deleted service", 10, is_counted).await;
        let calls = there.calls();
        let of_records = calls.iter().filter(|call| call.path.contains("/configs")).count();
        assert!(of_records <= 3, "{key}: {:?}", calls.iter().map(|call| &call.path).collect::<Vec<_>>());
    }
}

#[tokio::test(start_paused = true)]
async fn drift_counts_in_a_group_that_is_not_on_the_screen() {
    let edge = with_a_deleted_service(30).await;
    let there = edge.at("node-1");
    let mut desk = Desk::open(&there, (120, 24));
    desk.wait("the drift", 10, |text| text.contains("1 drifted")).await;
}

/// Rolls back the next failing service, and closes the change screen.
async fn roll_back_the_next(desk: &mut Desk) {
    desk.press("n");
    desk.wait("the way back", 10, |text| text.contains("R roll back to")).await;
    desk.press("R");
    desk.wait("the plan", 10, |text| text.contains("preview")).await;
    desk.press("w a");
    desk.wait("the outcome", 60, |text| text.contains("Done.")).await;
    desk.press("esc");
}

/// Starts swarms that have the same service.
fn swarms<const COUNT: usize>() -> [Swarm; COUNT] {
    std::array::from_fn(|at| Swarm::of(&format!("seed = {}\n{SHOP}", at + 1)))
}

/// Opens a console on these clusters, searches them all for an image, and picks another tag for every service that runs
/// the image.
async fn pick(given: &[(&str, &TestContext)], size: (u16, u16), settings: &str) -> Desk {
    let count = given.len();
    let mut desk = Desk::over(given, size, settings);
    desk.wait("the first cluster", 10, |text| text.contains("1 service up")).await;
    desk.press("c /");
    desk.type_in("image:app:1");
    let last = format!("{} cluster  1 service found", given[count - 1].0);
    desk.wait("the services of all clusters", 30, |text| text.contains(&last)).await;
    desk.press("enter * I");
    let title = format!("Image of {count} services");
    desk.wait("the tags", 10, |text| text.contains(&title) && text.contains("2 tags")).await;
    desk.type_in("2");
    desk.press("enter");
    let title = format!("{count} groups");
    desk.wait("the plans", 20, |text| text.contains(&title) && text.contains("preview")).await;
    desk
}

#[tokio::test(start_paused = true)]
async fn one_image_is_replaced_in_all_clusters() {
    for size in [(80, 24), (120, 40)] {
        let [prod, edge] = swarms();
        let (here, there) = (prod.at("node-1"), edge.at("node-1"));
        let mut desk = pick(&[("prod", &here.given), ("edge", &there.given)], size, "settle_seconds = 0\n").await;
        desk.press("w a");
        desk.wait("the first cluster", 30, |text| text.contains("[prod]") && text.contains("PROGRESS")).await;
        desk.wait("the second cluster", 60, |text| text.contains("[edge]") && text.contains("✓  web")).await;
        desk.wait("the end", 60, |text| text.contains("the changes of all 2 groups succeeded")).await;
        for swarm in [&prod, &edge] {
            assert!(swarm.spec("shop_web").await.contains("app:2@sha256:"), "{size:?}");
        }
        // Each cluster has its own change, and can be rolled back separately.
        here.run(&["rollback", "shop"]).await.exit(0);
        assert!(prod.spec("shop_web").await.contains("app:1"));
        assert!(edge.spec("shop_web").await.contains("app:2"));
    }
}

#[tokio::test(start_paused = true)]
async fn a_cluster_that_no_longer_answers_keeps_itself_and_the_next_ones_as_they_are() {
    let [prod, edge, lab] = swarms();
    let is_silent = Arc::new(AtomicBool::new(false));
    let silent = Arc::clone(&is_silent);
    let there = edge.behind("node-1", move |_, _| if silent.load(Ordering::SeqCst) { Act::Cut } else { Act::Pass });
    let (here, last) = (prod.at("node-1"), lab.at("node-1"));
    let before = [edge.spec("shop_web").await, lab.spec("shop_web").await];
    let given = [("prod", &here.given), ("edge", &there.given), ("lab", &last.given)];
    let mut desk = pick(&given, (120, 40), "settle_seconds = 60\n").await;
    desk.press("w a");
    desk.wait("the first cluster", 30, |text| text.contains("▌      ◐  web")).await;
    is_silent.store(true, Ordering::SeqCst);
    let said = "not applied to shop in edge, shop in lab: cluster edge is not responding";
    desk.wait("the reason", 300, |text| text.contains(said)).await;
    assert!(prod.spec("shop_web").await.contains("app:2@sha256:"));
    assert_eq!([edge.spec("shop_web").await, lab.spec("shop_web").await], before);
    assert!(there.writes().is_empty() && last.writes().is_empty());
}

/// The cost of a console's first screen.
struct FirstScreen {
    /// The simulated time until the screen was complete.
    after: Duration,
    /// The paths requested from each responsive cluster, starting with the active cluster.
    calls: Vec<Vec<String>>,
    /// The number of requests to each of these clusters a minute later.
    later: Vec<usize>,
    /// The size of the console's state after that minute, in bytes.
    size: usize,
}

/// Opens a console on `count` responsive swarms. `has_trouble` adds three swarms that hang, and one that is down.
async fn first_screen(count: usize, has_trouble: bool) -> FirstScreen {
    let swarms: Vec<Swarm> = (1..=count).map(|seed| Swarm::of(&format!("seed = {seed}\n{SHOP}"))).collect();
    let operators: Vec<Operator> = swarms.iter().map(|swarm| swarm.at("node-1")).collect();
    let troubled = if has_trouble { vec![hanging(), hanging(), hanging(), refusing()] } else { Vec::new() };
    let troubled: Vec<TestContext> = troubled.into_iter().map(|engine| cluster_of(vec![engine])).collect();
    let given: Vec<&TestContext> = operators.iter().map(|operator| &operator.given).chain(&troubled).collect();
    let names: Vec<String> = (1..=given.len()).map(|nth| format!("eu-{nth}")).collect();
    let given: Vec<(&str, &TestContext)> = names.iter().map(String::as_str).zip(given).collect();
    let calls = || operators.iter().map(|one| one.calls().iter().map(|call| call.path.clone()).collect()).collect();
    let began = Instant::now();
    let mut desk = Desk::over(&given, (120, 40), "");
    desk.wait("the first cluster", 10, |text| text.contains("1 service up")).await;
    let (after, calls): (_, Vec<Vec<String>>) = (began.elapsed(), calls());
    desk.idle(60).await;
    let later = operators.iter().map(|one| one.calls().len()).collect();
    FirstScreen { after, calls, later, size: desk.size() }
}

#[tokio::test(start_paused = true)]
async fn eleven_more_clusters_delay_nothing_and_cost_the_same_each() {
    let alone = first_screen(1, false).await;
    let two = first_screen(2, false).await;
    let twelve = first_screen(8, true).await;
    assert_eq!(alone.calls[0].len(), 6, "{:?}", alone.calls);
    assert!(twelve.after <= alone.after, "{:?} instead of {:?}", twelve.after, alone.after);
    let sorted = |calls: &Vec<String>| {
        let mut calls = calls.clone();
        calls.sort();
        calls
    };
    assert_eq!(sorted(&twelve.calls[0]), sorted(&alone.calls[0]));
    assert!(twelve.calls.iter().all(|calls| calls.len() <= alone.calls[0].len()), "{:?}", twelve.calls);
    assert!(twelve.later.iter().all(|count| *count <= alone.later[0]), "{:?}, {:?}", twelve.later, alone.later);
    let each = two.size - alone.size;
    assert!(twelve.size <= alone.size + 11 * each, "{} bytes, and {each} for each further cluster", twelve.size);
}

#[tokio::test(start_paused = true)]
async fn the_shown_cluster_is_read_first_but_holds_no_other_up() {
    let [prod, edge] = swarms();
    let here = Arc::new(prod.at("node-1"));
    let (first, was_first) = (Arc::clone(&here), Arc::new(AtomicBool::new(true)));
    let is_first = Arc::clone(&was_first);
    let there = edge.behind("node-1", move |_, _| {
        is_first.fetch_and(first.calls().iter().any(|call| call.path.ends_with("/services")), Ordering::SeqCst);
        Act::Pass
    });
    let mut desk = Desk::over(&[("prod", &here.given), ("edge", &there.given)], (120, 40), "");
    desk.wait("the other cluster", 1, |text| is_listed(text, "edge", "●")).await;
    assert!(was_first.load(Ordering::SeqCst));
    let mut desk = Desk::over(&[("prod", &cluster_of(vec![hanging()])), ("edge", &there.given)], (120, 40), "");
    desk.wait("the other cluster beside one that hangs", 1, |text| is_listed(text, "edge", "●")).await;
}

#[tokio::test(start_paused = true)]
async fn a_protected_cluster_is_changed_last_and_named_when_it_is_asked_for() {
    let [prod, edge] = swarms();
    let (here, there) = (prod.at("node-1"), edge.at("node-1"));
    let settings = "[[guard]]\ncluster = 'prod'\nprotected = true\n";
    let mut desk = pick(&[("prod", &here.given), ("edge", &there.given)], (80, 24), settings).await;
    assert!(desk.text().find("shop in edge").unwrap() < desk.text().find("shop in prod").unwrap(), "{}", desk.text());
    desk.press("w a");
    desk.key_in("new build\n");
    assert!(desk.text().contains("type prod, and press enter"), "{}", desk.text());
}

#[tokio::test(start_paused = true)]
async fn a_narrow_header_still_says_that_other_clusters_are_in_trouble() {
    let [prod] = swarms();
    prod.deploy("shop_web", "app:nosuch");
    let (here, down) = (prod.at("node-1"), cluster_of(vec![refusing()]));
    let settings = "[[guard]]\ncluster = 'prod*'\nprotected = true\n";
    let mut desk = Desk::over(&[("prod-eu", &here.given), ("prod-us", &down), ("edge", &down)], (80, 24), settings);
    desk.wait("both kinds of trouble", 30, |text| text.contains("[prod-eu] ✖1   ✖ 2 others")).await;
}

#[tokio::test(start_paused = true)]
async fn an_own_change_does_not_run_elsewhere_for_another_manager_of_its_swarm() {
    let [prod] = swarms();
    let (one, other) = (prod.at("node-1"), prod.at("node-2"));
    let mut desk = Desk::over(&[("one", &one.given), ("other", &other.given)], (200, 60), "settle_seconds = 3600\n");
    desk.wait("the first cluster", 10, |text| text.contains("1 service up")).await;
    desk.press("G d");
    desk.wait("the plan", 10, |text| text.contains("preview")).await;
    desk.press("w a");
    desk.idle(20).await;
    desk.press("esc c");
    let text = desk.text();
    assert!(text.contains("1 change running") && text.contains("other cluster"), "{text}");
    assert!(!text.contains("running elsewhere"), "{text}");
}

#[tokio::test(start_paused = true)]
async fn a_cluster_with_an_outdated_swarm_id_keeps_its_guard_under_another_address() {
    let [prod] = swarms();
    let (alias, named) = (prod.at("node-1"), prod.at("node-2"));
    named.given.cluster.docker.expect_swarm("w4vz1ka0f3qj8x5tn2ldy7hce");
    let settings = "[[guard]]\ncluster = 'prod'\nread_only = true\n";
    let mut desk = Desk::over(&[("alias", &alias.given), ("prod", &named.given)], (200, 60), settings);
    desk.wait("the refusal of the other cluster", 10, |text| {
        text.contains("1 service healthy") && is_listed(text, "prod", "✖")
    })
    .await;
    assert!(desk.lines()[0].to_lowercase().contains("read-only"), "{}", desk.text());
}

/// True if the list of clusters shows `cluster` with this sign.
pub(crate) fn is_listed(text: &str, cluster: &str, sign: &str) -> bool {
    let mut lists = text.lines().filter_map(|line| line.split('│').nth(1));
    lists.any(|line| line.contains(&format!(" {cluster} ")) && line.contains(sign))
}
