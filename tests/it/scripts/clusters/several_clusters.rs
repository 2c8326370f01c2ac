//! Tests of commands that run on several swarms at once. Some swarms hang, one is down, and one is reachable only
//! through its second manager.

use pinnace::cli::run_on_several;

use crate::scripts::keys::Desk;
use crate::scripts::*;

/// A swarm with two versions of an image, and a further image that has a base image and a package list.
const IMAGES: &str = r#"
[[node]]
name = "node-1"
manager = true
[[registry]]
name = "r.example:5000"
insecure = true
[[image]]
ref = "r.example:5000/debian:12"
[[image]]
ref = "r.example:5000/api:0"
[[image]]
ref = "r.example:5000/api:1"
platforms = ["linux/amd64", "linux/arm64/v8"]
packages = { openssl = "3.0.16", zlib1g = "1.2.13" }
[[image]]
ref = "r.example:5000/api:2"
base = "r.example:5000/debian:12"
annotate_base = true
packages = { openssl = "3.0.17" }
[[service]]
name = "shop_api"
image = "r.example:5000/api:0"
labels = { "com.docker.stack.namespace" = "shop" }
[[service]]
name = "shop_web"
image = "r.example:5000/debian:12"
labels = { "com.docker.stack.namespace" = "shop" }
"#;

/// Returns the test context for a cluster whose managers have these addresses.
pub(crate) fn cluster_at(openers: Vec<EngineAddress>) -> TestContext {
    let mut openers = openers.into_iter();
    let first = Endpoint { name: "sim".to_owned(), host: openers.next().unwrap() };
    let others: Vec<EngineAddress> = openers.collect();
    let docker = Docker::with_other_managers(first, &others, &http::HeaderMap::new(), false)
        .unwrap()
        .used_by(simulated::process_at_start());
    let state = tempfile::tempdir().unwrap().keep();
    TestContext { cluster: Cluster::new(docker, CredentialStore::default()), state }
}

/// An engine that accepts connections and never answers.
pub(crate) fn hanging() -> EngineAddress {
    let kept: Mutex<Vec<DuplexStream>> = Mutex::default();
    EngineAddress::Memory(Arc::new(move |_: &http::Uri| {
        let (near, far) = tokio::io::duplex(1 << 10);
        kept.lock().unwrap().push(far);
        Ok(near)
    }))
}

/// Returns an address that connects through the operator's wire, so that the wire's hook sees every call.
fn wired(operator: &Operator) -> EngineAddress {
    let wire = Arc::clone(&operator.wire);
    EngineAddress::Memory(Arc::new(move |_: &http::Uri| wire.connect()))
}

pub(crate) fn refusing() -> EngineAddress {
    EngineAddress::Memory(Arc::new(|_: &http::Uri| Err(io::ErrorKind::ConnectionRefused.into())))
}

fn engine(swarm: &Swarm, node: &'static str) -> EngineAddress {
    let sim = Arc::clone(&swarm.sim);
    EngineAddress::Memory(Arc::new(move |_: &http::Uri| connect(&sim, ServerKind::Engine(Some(node.to_owned())))))
}

pub(crate) async fn run(given: &[(String, TestContext)], args: &[&str]) -> Said {
    let kept = Arc::default();
    let began = Instant::now();
    let words = [&["pinnace"], args].concat();
    let exit = run_on_several(&words, Out::Kept(Arc::clone(&kept)), given.to_vec()).await;
    let (out, err) = kept.lock().unwrap().clone();
    Said { code: Some(exit as i32), out, err, args: args.join(" "), took: began.elapsed() }
}

/// Returns eight responsive swarms, three that hang, and one that is down. The first two run a different image from the
/// rest.
async fn twelve() -> Vec<(String, TestContext)> {
    let mut all = Vec::new();
    for nth in 1..=8 {
        let swarm = Swarm::of(&format!("seed = {nth}\n{IMAGES}"));
        let operator = swarm.at("node-1");
        let tag = if nth <= 2 { "2" } else { "1" };
        let pin = format!("api={HUB}/api:{tag}");
        operator.run(&["apply", "shop", "--pin", &pin, "--settle", "0", "--ack"]).await.exit(0);
        // Keep the folder, which must outlive the operator.
        let Operator { given, home, .. } = operator;
        let _ = home.keep();
        all.push((format!("eu-{nth}"), given));
    }
    all.extend((1..=3).map(|nth| (format!("slow-{nth}"), cluster_at(vec![hanging()]))));
    all.push(("off".to_owned(), cluster_at(vec![refusing()])));
    all
}

fn found(said: &Said, state: &str) -> Vec<String> {
    let all = said.json()["clusters"].as_array().unwrap().clone();
    let uses = |one: &Value| {
        let cluster = one["cluster"].as_str().unwrap().to_owned();
        let found = one["found"].as_array().unwrap().clone().into_iter().filter(|row| row["state"] == state);
        found.map(|row| format!("{cluster}/{}", row["service"].as_str().unwrap())).collect::<Vec<_>>()
    };
    all.iter().flat_map(uses).collect()
}

#[tokio::test(start_paused = true)]
async fn an_image_is_found_in_all_swarms_that_answer_and_the_others_are_named() {
    let all = twelve().await;
    let digest = all[0].1.cluster.image(&format!("{HUB}/api:2")).await.known().unwrap().digest.clone();
    let said = run(&all, &["where", digest.as_str(), "--json"]).await.exit(4);
    assert!(said.took < Duration::from_secs(40), "{:?}", said.took);
    assert_eq!(found(&said, "running"), ["eu-1/shop_api", "eu-2/shop_api"]);
    let clusters = said.json()["clusters"].as_array().unwrap().clone();
    let holes: Vec<&str> =
        clusters.iter().filter(|one| one["error"].is_string()).map(|one| one["cluster"].as_str().unwrap()).collect();
    assert_eq!(holes, ["slow-1", "slow-2", "slow-3", "off"]);
    // `shop_web` is undecided, because its image reference has no digest.
    let undecided =
        |one: &Value| one["undecided"].as_array().unwrap().iter().filter(|row| row["service"] == "shop_web").count();
    assert_eq!(clusters.iter().map(undecided).sum::<usize>(), 8);
    let first = &clusters[0]["found"][0];
    assert!(first["by"].is_string() && first["change"].is_string() && first["since"].is_string(), "{first}");
    assert_eq!(first["newer_build"], "no");

    let text = run(&all, &["where", &format!("{HUB}/api:2")]).await.exit(4).out;
    let row: Vec<&str> =
        text.lines().nth(1).unwrap().split("  ").map(str::trim).filter(|cell| !cell.is_empty()).collect();

    assert_eq!(row[..3], ["eu-1", "shop_api", "running"], "{text}");
    let origin = format!("; on node-1; by {}, change shop#1", first["by"].as_str().unwrap());
    assert!(text.lines().nth(2).unwrap().ends_with(&origin), "{text}");
    assert!(text.contains("runs in 2 of 12 clusters; "), "{text}");
    assert!(text.contains("no answer from slow-1, slow-2, slow-3, off"), "{text}");
}

#[tokio::test(start_paused = true)]
async fn by_platform_base_image_package_and_rollback() {
    let all = twelve().await;
    let all = &all[..3];
    let one = all[0].1.cluster.image(&format!("{HUB}/api:1")).await.known().unwrap().clone();
    let child = one.children.last().unwrap().to_string();
    let said = run(all, &["where", &child, "--json"]).await.exit(0);
    assert_eq!(found(&said, "running"), ["eu-3/shop_api"], "an index is the same image as its parts");
    let said = run(all, &["where", &format!("{HUB}/api"), "--json"]).await.exit(0);
    assert_eq!(found(&said, "running"), ["eu-1/shop_api", "eu-2/shop_api", "eu-3/shop_api"]);
    assert_eq!(found(&said, "earlier"), ["eu-1/shop_api", "eu-2/shop_api", "eu-3/shop_api"], "a rollback goes there");
    let said = run(all, &["where", "--base", &format!("{HUB}/debian:12"), "--json"]).await.exit(0);
    assert_eq!(found(&said, "running"), ["eu-1/shop_api", "eu-2/shop_api"]);
    let said = run(all, &["where", "--package", "openssl@3.0.16", "--json"]).await.exit(0);
    assert_eq!(found(&said, "running"), ["eu-3/shop_api"]);
    assert!(said.out.contains("openssl 3.0.16"), "{}", said.out);
}

#[tokio::test(start_paused = true)]
async fn the_console_finds_the_same_in_all_clusters() {
    let all = twelve().await;
    let one = all[0].1.cluster.image(&format!("{HUB}/api:1")).await.known().unwrap().clone();
    let given: Vec<_> = all[..3].iter().map(|(name, given)| (name.as_str(), given)).collect();
    for (term, clusters) in [
        (format!("digest:{}", one.children.last().unwrap()), &["eu-3"][..]),
        (format!("base:{HUB}/debian:12"), &["eu-1", "eu-2"]),
        ("package:openssl@3.0.17".to_owned(), &["eu-1", "eu-2"]),
    ] {
        let mut desk = Desk::over(&given, (120, 40), "");
        desk.wait("the first cluster", 10, |text| text.contains("2 services healthy")).await;
        desk.press("c /");
        desk.type_in(&format!("shop_api {term}"));
        desk.press("enter");
        desk.idle(10).await;
        let text = desk.text();
        let has_one = |name: &&str| text.contains(&format!("{name} cluster  1 service found"));
        assert_eq!(
            given.iter().map(|(name, _)| *name).filter(has_one).collect::<Vec<_>>(),
            clusters,
            "{term}:\n{text}"
        );
        // The image in `eu-3` does not name its base image, so a `base:` search cannot check that service.
        let open =
            text.lines().filter(|line| line.contains("││? ") || line.contains("eu-3 cluster  1 service not checked"));
        assert_eq!(open.count(), if term.starts_with("base:") { 2 } else { 0 }, "{term}:\n{text}");
    }
}

#[tokio::test(start_paused = true)]
async fn reading_commands_answer_for_each_cluster_and_writing_ones_refuse() {
    let all = twelve().await;
    let said = run(&all, &["status", "--context", "eu-1", "--context", "off", "--context", "slow-2"]).await.exit(4);
    let order: Vec<&str> = said.out.lines().filter(|line| line.starts_with("cluster ")).collect();
    assert_eq!(order.len(), 3, "{}", said.out);
    assert!(
        order[0].starts_with("cluster off: ") && order[1] == "cluster eu-1" && order[2].starts_with("cluster slow-2: ")
    );
    assert!(said.out.contains("no answer from 2 of 3 clusters: off, slow-2"), "{}", said.out);
    let json = run(&all, &["status", "--all", "--json"]).await.exit(4).json();
    assert_eq!(json["clusters"].as_array().unwrap().len(), 12);
    assert_eq!(json["clusters"][0]["output"]["services"].as_array().unwrap().len(), 2);
    let refused = run(&all, &["rollback", "shop_api", "--all"]).await.exit(2);
    assert!(
        refused.err.contains("this command works on one cluster at a time\nhint: run it once for each cluster"),
        "{}",
        refused.err
    );
    let none = run(&all[..2], &["check", "stack/none", "--all"]).await.exit(2);
    assert!(none.out.contains("cluster eu-1: "), "{}", none.out);
}

#[tokio::test(start_paused = true)]
async fn the_next_manager_is_used_when_one_hangs_is_gone_or_belongs_to_another_swarm() {
    let (swarm, other) = (Swarm::start(), Swarm::of(&format!("seed = 7\n{WORLD}")));
    for before in [hanging(), refusing()] {
        let given = [("prod".to_owned(), cluster_at(vec![before, engine(&swarm, "node-2")]))];
        let said = run(&given, &["status"]).await;
        assert!(said.out.contains("postgres-n1-a"), "{} {}", said.out, said.err);
        assert!(said.took < Duration::from_secs(5), "{:?}", said.took);
    }
    // Once the swarm's identity is known, a manager of another swarm is refused.
    let gone = Arc::new(AtomicBool::new(false));
    let (sim, is_gone) = (Arc::clone(&swarm.sim), Arc::clone(&gone));
    let first = EngineAddress::Memory(Arc::new(move |_: &http::Uri| {
        if is_gone.load(Ordering::SeqCst) {
            return Err(io::ErrorKind::ConnectionRefused.into());
        }
        connect(&sim, ServerKind::Engine(Some("node-1".to_owned())))
    }));
    let context = cluster_at(vec![first, engine(&other, "node-1")]);
    assert!(context.cluster.world().await.is_ok());
    gone.store(true, Ordering::SeqCst);
    tokio::time::sleep(Duration::from_secs(120)).await;
    let why = context.cluster.world().await.map(drop).unwrap_err().to_string();
    assert!(why.contains("refused; demo belongs to a different swarm"), "{why}");
}

#[tokio::test(start_paused = true)]
async fn a_change_is_finished_by_the_next_manager_when_the_first_one_dies_after_a_write() {
    let swarm = Swarm::start();
    let is_dead = AtomicBool::new(false);
    let operator = swarm.behind("node-1", move |call, when| {
        if call.service().is_some() && matches!(when, When::After) {
            is_dead.store(true, Ordering::SeqCst);
        }
        if is_dead.load(Ordering::SeqCst) { Act::Cut } else { Act::Pass }
    });
    let first = Endpoint { name: "sim".to_owned(), host: wired(&operator) };
    let docker =
        Docker::with_other_managers(first, &[engine(&swarm, "node-2")], &http::HeaderMap::new(), false).unwrap();
    let cluster = with_registries(docker.used_by(simulated::process(&swarm.sim)), &swarm.sim);
    let given = [("prod".to_owned(), TestContext { cluster, state: operator.home().join("state") })];
    let pins = [format!("a={HUB}/app:2"), format!("b={HUB}/app:2")];
    let args = ["apply", "shop", "--pin", &pins[0], "--pin", &pins[1], "--settle", "0", "--ack", "--json"];
    assert_eq!(run(&given, &args).await.exit(0).json()["outcome"], "done");
    let image = swarm.image("app:2").1;
    for spec in swarm.specs(&["shop_a", "shop_b"]).await {
        assert!(spec.contains(&image), "{spec}");
    }
    let updates = operator.writes().iter().filter(|call| call.service().is_some()).count();
    assert_eq!(updates, 1, "the second service was updated by the other manager");
}
