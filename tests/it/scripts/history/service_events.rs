//! Tests that the timeline and the commands show when other tools scale, edit, create or remove a service.

use crate::scripts::keys::Desk;
use crate::scripts::*;

const MORE: &str = r#"
[[service]]
name = "db-proxy"
image = "r.example:5000/app:1"
replicas = 3
[service.spec.TaskTemplate.ContainerSpec]
Env = ["MODE=fast", "LOG_LEVEL=info", "PASSWORD=hunter2"]
[[service]]
name = "worker"
image = "r.example:5000/app:1"
"#;

fn swarm() -> Swarm {
    Swarm::of(&format!("{WORLD}\n{MORE}"))
}

/// Edits a service's spec, as another tool would.
fn edit(swarm: &Swarm, service: &str, change: impl FnOnce(&mut Value)) {
    swarm.sim.with(|world| {
        let found = world.find_service(service).unwrap();
        let (mut spec, version, id) = (found.spec.value.clone(), found.index, found.id.to_string());
        change(&mut spec);
        world.update_service(&id, swarm_sim::ServiceUpdate { version, spec, ..Default::default() }).unwrap();
    });
}

pub(crate) fn scale(swarm: &Swarm, service: &str, count: u64) {
    edit(swarm, service, |spec| spec["Mode"]["Replicated"]["Replicas"] = count.into());
}

/// Returns the kind and summary of each service event, oldest first. Leaves out health events.
async fn events(operator: &Operator) -> Vec<(String, String)> {
    let said = operator.run(&["events", "--json"]).await.exit(0).out;
    let events = said.lines().map(|line| serde_json::from_str::<Value>(line).unwrap());
    let text = |value: &Value| value.as_str().unwrap().to_owned();
    let known = ["scaled", "edited", "restarted", "created", "removed", "deployed"];
    let rows = events.map(|event| (text(&event["event"]), text(&event["summary"])));
    rows.filter(|(event, _)| known.contains(&event.as_str())).collect()
}

fn row(event: &str, summary: &str) -> (String, String) {
    (event.to_owned(), summary.to_owned())
}

#[tokio::test(start_paused = true)]
async fn the_last_edit_before_pinnace_was_started_is_known_from_the_engine() {
    let swarm = swarm();
    let operator = swarm.at("node-1");
    assert_eq!(events(&operator).await, []);
    scale(&swarm, "db-proxy", 0);
    edit(&swarm, "worker", |spec| spec["TaskTemplate"]["ContainerSpec"]["Env"] = serde_json::json!(["TOKEN=s3cret"]));
    tokio::time::sleep(Duration::from_secs(600)).await;
    let both = [
        row("scaled", "db-proxy: 3 replicas → 0 replicas (possibly earlier)"),
        row("edited", "worker: environment (TOKEN)"),
    ];
    assert_eq!(events(&operator).await, both);
    // A new leader rewrites every service, which must not count as an edit.
    swarm.fault(Fault::Elect { node: "node-2".into() });
    tokio::time::sleep(Duration::from_secs(600)).await;
    assert_eq!(events(&operator).await, both);
    let history = operator.run(&["history", "db-proxy", "--json"]).await.exit(0).json();
    let event = &history["events"][0];
    assert_eq!(
        (&event["event"], &event["edits"][0]["before"], &event["edits"][0]["after"]),
        (&"scaled".into(), &3.into(), &0.into())
    );
}

#[tokio::test(start_paused = true)]
async fn a_console_shows_all_that_others_do_to_services_once_and_no_value_of_a_variable() {
    let swarm = swarm();
    let operator = swarm.at("node-1");
    let mut desk = Desk::open(&operator, (120, 40));
    desk.wait("the first screen", 10, |text| text.contains("db-proxy")).await;
    desk.pass(5000, |_| ()).await;
    // Two edits within one second are both seen.
    scale(&swarm, "db-proxy", 1);
    desk.pass(400, |_| ()).await;
    edit(&swarm, "db-proxy", |spec| {
        spec["TaskTemplate"]["ContainerSpec"]["Env"] =
            serde_json::json!(["MODE=slow", "LOG_LEVEL=debug", "PASSWORD=hunter2"]);
    });
    desk.pass(30_000, |_| ()).await;
    edit(&swarm, "db-proxy", |spec| {
        spec["TaskTemplate"]["ForceUpdate"] = 1.into();
    });
    edit(&swarm, "shop_a", |spec| {
        spec["TaskTemplate"]["ContainerSpec"]["Image"] = format!("{HUB}/app:2").into();
        spec["Mode"]["Replicated"]["Replicas"] = 2.into();
    });
    desk.pass(30_000, |_| ()).await;
    swarm.sim.with(|world| {
        let mut spec = world.find_service("worker").unwrap().spec.value.clone();
        world.remove_service("worker").unwrap();
        spec["Name"] = "helper".into();
        world.create_service(&spec, None).unwrap();
    });
    desk.pass(5000, |_| ()).await;
    // A change by pinnace is listed only as a change, without a separate event.
    operator.run(&["scale", "helper=2", "--settle", "0"]).await.exit(0);
    desk.pass(5000, |_| ()).await;
    desk.press("v");
    let text = desk.text();
    for line in [
        ["removed", "worker", "last image was r.example:5000/app:1"],
        ["created", "helper", "with r.example:5000/app:1"],
        ["restarted", "db-proxy", "forced restart"],
        ["edited", "db-proxy", "environment (LOG_LEVEL, MODE)"],
        ["scaled", "db-proxy", "3 replicas → 1 replica"],
        ["deployed", "shop", "a: 2 (was 1); 1 replica → 2 replicas"],
    ] {
        assert!(text.lines().any(|shown| line.iter().all(|word| shown.contains(word))), "{line:?}\n{text}");
    }
    assert!(!text.lines().any(|row| row.contains(": 3") && row.contains("(possibly")), "{text}");
    desk.hang_up().await;

    let all = events(&operator).await;
    assert_eq!(all.len(), 6, "{all:?}");
    let mut desk = Desk::open(&operator, (120, 40));
    desk.pass(20_000, |_| ()).await;
    desk.hang_up().await;
    assert_eq!(events(&operator).await, all, "another console adds nothing");
    for file in std::fs::read_dir(&operator.given.state).unwrap() {
        let path = file.unwrap().path();
        let log = if path.is_file() { std::fs::read_to_string(&path).unwrap_or_default() } else { String::new() };
        assert!(!log.contains("hunter2") && !log.contains("=debug"), "{}", path.display());
    }
}

#[tokio::test(start_paused = true)]
async fn the_timeline_reads_the_changes_that_may_have_edited_a_service() {
    let swarm = swarm();
    let operator = swarm.at("node-1");
    operator.run(&["apply", "shop", "--pin", &format!("a={HUB}/app:2"), "--settle", "0", "--ack"]).await.exit(0);
    // Make more changes than fit on the screen.
    for nth in 0..30 {
        operator.run(&["scale", &format!("shop_b={}", 1 + nth % 2), "--settle", "0", "--ack"]).await;
    }
    scale(&swarm, "shop_a", 0);
    tokio::time::sleep(Duration::from_secs(600)).await;
    let mut desk = Desk::open(&swarm.at("node-2"), (120, 24));
    desk.pass(5000, |_| ()).await;
    desk.press("v");
    desk.wait("the edit", 10, |text| text.contains("a: 1 replica → 0 replicas (possibly earlier)")).await;
}

#[tokio::test(start_paused = true)]
async fn removals_and_scalings_that_nobody_watched_are_told_once() {
    let swarm = swarm();
    let operator = swarm.at("node-1");
    operator.run(&["scale", "db-proxy=4", "--settle", "0"]).await.exit(0);
    for count in [0, 2] {
        tokio::time::sleep(Duration::from_secs(30)).await;
        scale(&swarm, "db-proxy", count);
    }
    tokio::time::sleep(Duration::from_secs(30)).await;
    swarm.sim.with(|world| {
        world.remove_service("shop_b").unwrap();
    });
    tokio::time::sleep(Duration::from_secs(30)).await;
    let mut desk = Desk::open(&swarm.at("node-2"), (120, 40));
    desk.wait("the first screen", 10, |text| text.contains("db-proxy")).await;
    desk.press("v");
    desk.wait("the removal", 10, |text| text.contains("b: the whole service")).await;
    desk.hang_up().await;
    let all = [
        row("scaled", "db-proxy: 4 replicas → 0 replicas"),
        row("scaled", "db-proxy: 0 replicas → 2 replicas (possibly earlier)"),
        row("removed", "b: the whole service"),
    ];
    assert_eq!(events(&operator).await, all);
    assert_eq!(events(&operator).await, all, "the local log has them now");
    let report = operator.run(&["report"]).await.out;
    assert!(report.contains("b: the whole service"), "{report}");
}
